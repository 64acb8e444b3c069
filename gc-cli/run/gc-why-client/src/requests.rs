//! Answers the questions that need one request, or the pages of one list.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_client::{ApiResource, Client, Error, ListQuery};
use gc_why::Answer;
use serde_json::Value;

/// The answer to a question whose request has failed.
pub fn failed(error: &Error) -> Answer {
    match error {
        Error::Status(status) => Answer::Failed(status.code, status.message.clone()),
        error => Answer::Failed(0, error.to_string()),
    }
}

/// Reads a full object.
///
/// # Errors
///
/// If the request fails, and the failure does not prove that the object is absent.
pub fn get(client: &Client, resource: &ApiResource, namespace: &str, name: &str) -> Result<Answer, Error> {
    match client.read_object(resource, namespace, name) {
        Err(Error::Status(status)) if status.proves_absent(resource, name) => Ok(Answer::Absent),
        read => Ok(Answer::Objects(vec![typed(resource, read?)])),
    }
}

/// Lists full objects, or only the metadata of Secrets. `labels` and `fields` are selectors, and may be empty. `send`
/// reads all pages.
///
/// # Errors
///
/// That of `send`.
pub fn list(
    resource: &ApiResource,
    namespace: &str,
    labels: &str,
    fields: &str,
    send: impl FnOnce(ListQuery<'_>, &mut dyn FnMut(Value)) -> Result<(), Error>,
) -> Result<Answer, Error> {
    let is_secret = resource.kind == "Secret";
    let query =
        ListQuery { namespace, labels, fields, is_metadata_enough: is_secret, ..ListQuery::default() };
    let mut objects = Vec::new();
    // A list that starts again repeats objects.
    let mut seen = BTreeSet::new();
    send(query, &mut |mut object| {
        // The server may send more than the metadata.
        if is_secret && let Some(fields) = object.as_object_mut() {
            fields.retain(|key, _| ["apiVersion", "kind", "metadata"].contains(&key.as_str()));
        }
        let is_new = seen.insert([object.namespace().to_owned(), object.name().to_owned()]);
        if is_new {
            objects.push(object);
        }
    })?;
    Ok(Answer::Objects(objects))
}

/// An object that was read with a list has no kind.
fn typed(resource: &ApiResource, mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.insert("apiVersion".into(), resource.api_version().into());
        fields.insert("kind".into(), resource.kind.as_str().into());
    }
    object
}

//! Answers the questions that need one request, or the pages of one list.

use gc_api::{ApiResource, Error, ListQuery};
use gc_read::Api;
use gc_why::Answer;
use serde_json::Value;

/// The answer to a question whose request has failed.
pub fn failed(error: &Error) -> Answer {
    match error {
        Error::Status(status) => Answer::Failed(status.code, status.message.clone()),
        error => Answer::Failed(0, error.to_string()),
    }
}

/// Reads a full object. gc-why needs only the metadata of a Secret or a ConfigMap.
///
/// # Errors
///
/// If the request fails, and the failure does not prove that the object is absent.
pub fn get(api: &Api, resource: &ApiResource, namespace: &str, name: &str) -> Result<Answer, Error> {
    Ok(match api.find_without_data(resource, namespace, name).needed()? {
        Some(object) => Answer::Objects(vec![typed(resource, object)]),
        None => Answer::Absent,
    })
}

/// Lists full objects, or only the metadata of Secrets. `labels` and `fields` are selectors, and may be empty.
///
/// # Errors
///
/// If the list fails.
pub fn list(
    api: &Api,
    resource: &ApiResource,
    namespace: &str,
    labels: &str,
    fields: &str,
) -> Result<Answer, Error> {
    let is_secret = resource.kind == "Secret";
    let query =
        ListQuery { namespace, labels, fields, is_metadata_enough: is_secret, ..ListQuery::default() };
    let mut objects = api.list_whole(resource, query).needed()?;
    if is_secret {
        // The server may send more than the metadata.
        for fields in objects.iter_mut().filter_map(Value::as_object_mut) {
            fields.retain(|key, _| ["apiVersion", "kind", "metadata"].contains(&key.as_str()));
        }
    }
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

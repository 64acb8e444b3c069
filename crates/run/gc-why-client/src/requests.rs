//! Answers the questions that need one request, or the pages of one list.

use gc_api::escape_into;
use gc_client::{ApiResource, Client, Error, Request};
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

/// Lists full objects, or only the metadata of Secrets. `labels` and `fields` are selectors, and may be empty.
///
/// # Errors
///
/// If the request for a page fails, or its response is not JSON.
pub fn list(
    client: &Client,
    resource: &ApiResource,
    namespace: &str,
    labels: &str,
    fields: &str,
) -> Result<Answer, Error> {
    const METADATA: &str = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";
    let accept = if resource.kind == "Secret" { METADATA } else { "application/json" };
    let (mut objects, mut token) = (Vec::new(), String::new());
    loop {
        let mut path = resource.path(if resource.namespaced { namespace } else { "" }, "") + "?limit=500";
        let parameters = [("&labelSelector=", labels), ("&fieldSelector=", fields), ("&continue=", &token)];
        for (key, value) in parameters.into_iter().filter(|(_, value)| !value.is_empty()) {
            path.push_str(key);
            escape_into(&mut path, value);
        }
        let response = client.send_ok(&Request::get(&path, accept))?;
        let mut page: Value = serde_json::from_slice(&response.body)
            .map_err(|error| Error::Decode { request: format!("GET {path}"), cause: error.to_string() })?;
        let items = page.get_mut("items").and_then(Value::as_array_mut).map(std::mem::take);
        objects.extend(items.into_iter().flatten().map(|it| typed(resource, it)));
        match page["metadata"]["continue"].as_str().filter(|next| !next.is_empty() && *next != token) {
            Some(next) => token = next.to_owned(),
            None => return Ok(Answer::Objects(objects)),
        }
    }
}

/// The items of a list have no kind.
fn typed(resource: &ApiResource, mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.insert("apiVersion".into(), resource.api_version().into());
        fields.insert("kind".into(), resource.kind.as_str().into());
    }
    object
}

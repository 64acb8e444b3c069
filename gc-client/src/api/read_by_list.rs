//! Reads one object with a list of its name, for accounts that have the verb `list` but not `get`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::api::list_objects::ACCEPT_METADATA_JSON;
use crate::http::{ACCEPT_JSON, Client, Request, Response};
use crate::{ApiResource, Error, ListQuery, Status};

#[derive(Deserialize)]
struct List {
    /// May be null, but must be present: other JSON is not an empty list.
    #[serde(deserialize_with = "Option::deserialize")]
    items: Option<Vec<Box<RawValue>>>,
}

impl Client {
    /// A client that lists the name of an object if it may not get the object. An empty list becomes a 404 that names
    /// the object.
    #[must_use]
    pub fn listing_if_get_is_forbidden(&self) -> Client {
        let mut client = self.clone();
        client.reads_by_lists = Some(Arc::default());
        client
    }

    /// `get` is the usual request for the object.
    pub(crate) fn get_or_list(
        &self,
        has_listed: &AtomicBool,
        get: &Request<'_>,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Result<Response, Error> {
        let is_metadata_enough = get.accept != ACCEPT_JSON;
        let query = ListQuery { namespace, name, is_metadata_enough, ..ListQuery::default() };
        // After the first time, begin with the list. Otherwise each read would leave a 403 in the audit log.
        if has_listed.load(Ordering::Relaxed) {
            let listed = self.read_by_list(resource, query);
            return if is_refused(&listed) { self.send_without_waiting(get) } else { listed };
        }
        let got = self.send_without_waiting(get);
        if !is_refused(&got) {
            return got;
        }
        let listed = self.read_by_list(resource, query);
        if is_refused(&listed) {
            return got;
        }
        has_listed.store(true, Ordering::Relaxed);
        listed
    }

    pub(super) fn read_by_list(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
    ) -> Result<Response, Error> {
        let parameters = query.selector_parameters() + &query.version_parameters();
        let path = resource.path(query.namespace, "") + &parameters.replacen('&', "?", 1);
        let request =
            Request::get(&path, if query.is_metadata_enough { ACCEPT_METADATA_JSON } else { ACCEPT_JSON });
        let mut response = self.send_without_waiting(&request)?;
        let invalid = |cause: String| Error::Decode { request: request.label(), cause };
        let list: List = serde_json::from_str(&String::from_utf8_lossy(&response.body))
            .map_err(|cause| invalid(cause.to_string()))?;
        let mut items = Vec::new();
        for item in list.items.unwrap_or_default() {
            items.push(
                gc_api::parse_object(item.get().as_bytes()).map_err(|cause| invalid(cause.to_string()))?,
            );
        }
        // An aggregated API may ignore the selector.
        let found = items.into_iter().find(|item| item["metadata"]["name"] == query.name);
        let Some(Value::Object(mut object)) = found else { return Err(not_found(resource, query.name)) };
        // The items of a built-in kind lack these.
        object.entry("apiVersion").or_insert_with(|| resource.api_version().into());
        object.entry("kind").or_insert_with(|| resource.kind.as_str().into());
        response.body = Value::Object(object).to_string().into_bytes();
        Ok(response)
    }
}

/// Whether the account or the resource lacks the verb.
fn is_refused(result: &Result<Response, Error>) -> bool {
    matches!(result, Err(Error::Status(status)) if matches!(status.code, 403 | 405))
}

fn not_found(resource: &ApiResource, name: &str) -> Error {
    Error::from(Status {
        code: 404,
        is_status: true,
        reason: "NotFound".into(),
        message: format!("{resource} {name:?} not found"),
        name: name.into(),
        kind: resource.resource.clone(),
        group: resource.group.clone(),
        ..Status::default()
    })
}

//! Error responses: `Status` objects, and the plain-text errors for an unknown path or an unavailable APIService. They
//! match those of kube-apiserver, except for the wording of some messages.

use serde_json::{Value, json};

use super::object;
use super::request::Response;
use super::resources::Resource;

/// An error response.
#[derive(Clone, Debug)]
pub(crate) struct ApiError {
    pub code: u16,
    pub retry_after_s: Option<u32>,
    pub body: ErrorBody,
}

#[derive(Clone, Debug)]
pub(crate) enum ErrorBody {
    Status(Value),
    Plain(&'static str),
}

pub(crate) const OPTIMISTIC_LOCK: &str =
    "the object has been modified; please apply your changes to the latest version and try again";

impl ApiError {
    /// Builds an error with a `Status` body. An empty `reason` and null `details` are omitted.
    pub fn status(code: u16, reason: &str, message: &str, details: Value) -> ApiError {
        let mut body = json!({
            "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "message": message, "code": code,
        });
        if !reason.is_empty() {
            body["reason"] = reason.into();
        }
        object::set_top(&mut body, "details", details);
        ApiError { code, retry_after_s: None, body: ErrorBody::Status(body) }
    }

    /// Sets the header `Retry-After`.
    pub fn retry_after(self, seconds: u32) -> ApiError {
        ApiError { retry_after_s: Some(seconds), ..self }
    }

    /// The response for a path that is not served.
    pub fn page_not_found() -> ApiError {
        ApiError::status(404, "NotFound", "404 page not found", Value::Null)
    }

    /// The same before Kubernetes 1.38, and from many proxies.
    pub fn plain_page_not_found() -> ApiError {
        ApiError { code: 404, retry_after_s: None, body: ErrorBody::Plain("404 page not found\n") }
    }

    /// The 503 response to a request for a custom resource while the server is starting.
    pub fn paths_missing() -> ApiError {
        let message =
            "the request has been made before all known HTTP paths have been installed, please try again";
        ApiError::status(503, "ServiceUnavailable", message, json!({"retryAfterSeconds": 5})).retry_after(5)
    }

    /// The aggregator's response for an APIService that is unavailable.
    pub fn service_down() -> ApiError {
        ApiError { code: 503, retry_after_s: None, body: ErrorBody::Plain("service unavailable\n") }
    }

    pub fn resource_not_served() -> ApiError {
        ApiError::status(404, "NotFound", "the server could not find the requested resource", json!({}))
    }

    /// The response to an unsupported verb on the subresource `status` of a custom resource.
    pub fn not_supported(resource: &Resource, verb: &str) -> ApiError {
        let message = format!("{verb} is not supported on resources of kind \"{}\"", resource.qualified());
        let details = json!({"group": resource.group, "kind": resource.plural});
        ApiError::status(405, "MethodNotAllowed", &message, details)
    }

    pub fn method_not_allowed() -> ApiError {
        let message = "the server does not allow this method on the requested resource";
        ApiError::status(405, "MethodNotAllowed", message, json!({}))
    }

    pub fn not_found(resource: &Resource, name: &str) -> ApiError {
        let message = format!("{} {name:?} not found", resource.qualified());
        ApiError::status(404, "NotFound", &message, details(&resource.group, &resource.plural, name))
    }

    pub fn already_exists(resource: &Resource, name: &str) -> ApiError {
        let message = format!("{} {name:?} already exists", resource.qualified());
        ApiError::status(409, "AlreadyExists", &message, details(&resource.group, &resource.plural, name))
    }

    /// A 409 Conflict. Most conflicts name the resource (`configmaps`), but some name the kind (`ConfigMap`).
    pub fn conflict(resource: &Resource, named: Named, name: &str, why: &str) -> ApiError {
        let mut details = details(&resource.group, &resource.plural, name);
        let shown = match named {
            Named::Resource => resource.qualified(),
            Named::Kind => {
                details["kind"] = resource.kind.as_str().into();
                resource.qualified_kind()
            }
        };
        let message = format!("Operation cannot be fulfilled on {shown} {name:?}: {why}");
        ApiError::status(409, "Conflict", &message, details)
    }

    pub fn forbidden(resource: &Resource, name: &str, why: &str) -> ApiError {
        let message = format!("{} {name:?} is forbidden: {why}", resource.qualified());
        ApiError::status(403, "Forbidden", &message, details(&resource.group, &resource.plural, name))
    }

    /// A 422 for an object of this group and kind that failed validation.
    pub fn invalid(group: &str, kind: &str, name: &str, why: &str) -> ApiError {
        ApiError::status(
            422,
            "Invalid",
            &format!("{kind} {name:?} is invalid: {why}"),
            details(group, kind, name),
        )
    }

    pub fn bad_request(message: &str) -> ApiError {
        ApiError::status(400, "BadRequest", message, Value::Null)
    }

    pub fn not_acceptable(message: &str) -> ApiError {
        ApiError::status(406, "NotAcceptable", message, Value::Null)
    }

    pub fn expired(message: &str) -> ApiError {
        ApiError::status(410, "Expired", message, Value::Null)
    }

    /// The 504 response to a request for a resourceVersion that the server has not reached, for example after a
    /// restore.
    pub fn too_large_resource_version(requested: u64, current: u64) -> ApiError {
        let message = format!("Timeout: Too large resource version: {requested}, current: {current}");
        let causes = json!([{"reason": "ResourceVersionTooLarge", "message": "Too large resource version"}]);
        ApiError::status(504, "Timeout", &message, json!({"causes": causes, "retryAfterSeconds": 1}))
            .retry_after(1)
    }

    /// The `Status` object, or null for a plain text error.
    pub fn status_object(&self) -> Value {
        match &self.body {
            ErrorBody::Status(value) => value.clone(),
            ErrorBody::Plain(_) => Value::Null,
        }
    }

    pub fn into_response(self) -> Response {
        let mut response = match self.body {
            ErrorBody::Status(value) => Response::json(self.code, &value),
            ErrorBody::Plain(text) => Response::text(self.code, text),
        };
        response.retry_after_s = self.retry_after_s;
        response
    }
}

/// Whether an error message names the resource or its kind.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Named {
    Resource,
    Kind,
}

/// The `Status` of a completed deletion.
pub(crate) fn deleted(resource: &Resource, name: &str, last: &Value) -> Value {
    let mut details = details(&resource.group, &resource.plural, name);
    details["uid"] = object::uid(last).into();
    let metadata = json!({"resourceVersion": object::meta_text(last, "resourceVersion")});
    json!({"kind": "Status", "apiVersion": "v1", "metadata": metadata, "status": "Success", "details": details})
}

/// The `details` of a `Status`, without empty fields. In most responses, `kind` is the plural name of the resource.
pub(crate) fn details(group: &str, kind: &str, name: &str) -> Value {
    let fields = [("group", group), ("kind", kind), ("name", name)];
    fields.into_iter().filter(|(_, value)| !value.is_empty()).collect()
}

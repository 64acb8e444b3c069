//! Delegated authentication and authorization, with TokenReview and SubjectAccessReview.

use serde_json::{Value, json};

use crate::Error;
use crate::api::read::decode_object;
use crate::http::{Client, Method, Request, require_success};

/// The kind of review to create.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Review {
    /// A `TokenReview`, which authenticates a bearer token.
    Token,
    /// A `SubjectAccessReview`, which checks whether a user may perform an action.
    SubjectAccess,
}

impl Client {
    /// Creates a review with this `spec`, and returns its `status`, which has the answer.
    ///
    /// This needs no [`Writer`](crate::Writer), because the API server stores no reviews. A failed request is retried
    /// once, in case the server has just closed the connection or a credential was rotated.
    ///
    /// # Errors
    ///
    /// As [`Client::send_ok`], and [`Error::Decode`] if the response has no `status`.
    pub fn review(&self, review: Review, spec: &Value) -> Result<Value, Error> {
        let (api_version, kind) = match review {
            Review::Token => ("authentication.k8s.io/v1", "TokenReview"),
            Review::SubjectAccess => ("authorization.k8s.io/v1", "SubjectAccessReview"),
        };
        self.create_review(api_version, kind, spec)
    }

    /// Asks whether this client's own user may send the request that these `resourceAttributes` describe.
    ///
    /// # Errors
    ///
    /// As [`Client::review`].
    pub fn is_allowed(&self, attributes: &Value) -> Result<bool, Error> {
        Ok(self.review_own_access(attributes)?["allowed"] == true)
    }

    /// Like [`Client::is_allowed`], but returns the review's `status`, which also says whether an authorizer failed.
    ///
    /// # Errors
    ///
    /// As [`Client::review`].
    pub fn review_own_access(&self, attributes: &Value) -> Result<Value, Error> {
        let spec = json!({ "resourceAttributes": attributes });
        self.create_review("authorization.k8s.io/v1", "SelfSubjectAccessReview", &spec)
    }

    fn create_review(&self, api_version: &str, kind: &str, spec: &Value) -> Result<Value, Error> {
        let path = format!("/apis/{api_version}/{}s", kind.to_lowercase());
        let body = json!({ "apiVersion": api_version, "kind": kind, "spec": spec }).to_string();
        let request = Request::json(Method::POST, &path, body.as_bytes());
        let send = || require_success(self.send_write(&request, &|_| Ok(()))?);
        let answer = decode_object(&request, &send().or_else(|_| send())?)?;
        answer.get("status").cloned().ok_or_else(|| Error::Decode {
            request: request.label(),
            cause: format!("the {kind} has no status"),
        })
    }
}

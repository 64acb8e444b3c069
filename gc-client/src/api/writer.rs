//! Requests that change objects.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use gc_api::escape_into;
use serde_json::{Value, json};

use crate::api::delete_response::{ACCEPT_JSON_METADATA, terminating};
use crate::api::read::{ACCEPT_METADATA, check_segment, decode, decode_object, object_path};
use crate::http::{ACCEPT_JSON, Client, Method, Request, Response, require_success};
use crate::wire::Parts;
use crate::{ApiResource, Error, NamespaceFilter, ObjectMeta, PatchType, Propagation, Terminating};

/// The options of a delete request. The UID and the resourceVersion are always sent as preconditions, so the
/// server answers 409 if the object was recreated or changed after the caller decided to delete it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeleteOptions<'a> {
    /// The UID of the object that the caller decided to delete.
    pub uid: &'a str,
    /// The resourceVersion that the object had when the caller decided to delete it.
    pub resource_version: &'a str,
    /// What happens to the object's dependents.
    pub propagation_policy: Propagation,
}

/// Sends requests that change objects. A [`Client`] alone refuses them, so a program without a `Writer` cannot write.
///
/// Clones are cheap. A write is never retried, because the caller's decision to write may be stale by then.
#[derive(Clone)]
pub struct Writer {
    client: Client,
    permission: Arc<Permission>,
    namespaces: NamespaceFilter,
    audit_id: String,
}

/// A check that runs before each write. An error forbids the write and says why.
type Permission = dyn Fn() -> Result<(), String> + Send + Sync;

impl Writer {
    /// A writer that may always write.
    pub fn new(client: Client) -> Writer {
        Writer::with_permission(client, || Ok(()))
    }

    /// A writer that calls `permission` right before each write, after any wait for rate limits or credentials. If
    /// `permission` returns an error, the request is not sent. For example, an instance can use this to write only
    /// while it is the leader.
    pub fn with_permission(
        client: Client,
        permission: impl Fn() -> Result<(), String> + Send + Sync + 'static,
    ) -> Writer {
        let namespaces = NamespaceFilter::default();
        Writer { client, permission: Arc::new(permission), namespaces, audit_id: String::new() }
    }

    /// Returns a writer that refuses to patch, replace or delete an object outside of `namespaces`.
    /// [`send`](Writer::send) and [`send_ok`](Writer::send_ok) do not check this.
    #[must_use]
    pub fn limited_to(self, namespaces: NamespaceFilter) -> Writer {
        Writer { namespaces, ..self }
    }

    /// The namespaces whose objects this writer may change.
    pub fn namespaces(&self) -> &NamespaceFilter {
        &self.namespaces
    }

    /// Returns a clone that sends `audit_id` with its requests, for the API server's audit log. [`send`](Writer::send)
    /// and [`send_ok`](Writer::send_ok) use the ID in their `request` instead.
    #[must_use]
    pub fn with_audit_id(&self, audit_id: &str) -> Writer {
        Writer { audit_id: audit_id.to_owned(), ..self.clone() }
    }

    /// Returns a clone with a different timeout, like [`Client::with_response_timeout`]. The server may still carry out
    /// a request that has timed out.
    #[must_use]
    pub fn with_response_timeout(&self, timeout: Duration) -> Writer {
        Writer { client: self.client.with_response_timeout(timeout), ..self.clone() }
    }

    /// Sends a request and reads the response, like [`Client::send`]. Any HTTP status is `Ok`.
    ///
    /// # Errors
    ///
    /// As [`Client::send`], and [`Error::Invalid`] if the permission check fails.
    pub fn send(&self, request: &Request<'_>) -> Result<Response, Error> {
        self.client.send_write(request, &|request| {
            (self.permission)().map_err(|cause| Error::Invalid { request: request.label(), cause })
        })
    }

    /// Like [`send`](Writer::send), but an HTTP status of 300 or more becomes [`Error::Status`].
    ///
    /// # Errors
    ///
    /// As [`Writer::send`], and [`Error::Status`].
    pub fn send_ok(&self, request: &Request<'_>) -> Result<Response, Error> {
        require_success(self.send(request)?)
    }

    /// Patches an object and returns its updated metadata. `parts` selects which parts of the response are decoded.
    ///
    /// # Errors
    ///
    /// As [`Client::read`] and [`Writer::send_ok`].
    pub fn patch(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        patch_type: PatchType,
        body: &[u8],
        parts: Parts<'_>,
    ) -> Result<ObjectMeta, Error> {
        let path = self.allowed_path(&Method::PATCH, resource, namespace, name)?;
        let content_type = patch_type.content_type();
        let request = Request { content_type, ..self.request(Method::PATCH, &path, body) };
        Ok(decode(&request, &self.send_ok(&request)?, namespace, name, parts)?.0)
    }

    /// Replaces a subresource of an object, such as `status`, and returns the object after the change. The UID and the
    /// resourceVersion in `object` are preconditions.
    ///
    /// # Errors
    ///
    /// As [`Client::read`] and [`Writer::send_ok`].
    pub fn replace(
        &self,
        resource: &ApiResource,
        (namespace, name, subresource): (&str, &str, &str),
        object: &Value,
    ) -> Result<Value, Error> {
        let path = self.allowed_path(&Method::PUT, resource, namespace, name)?;
        let (path, body) = (format!("{path}/{subresource}"), object.to_string());
        let request = Request { accept: ACCEPT_JSON, ..self.request(Method::PUT, &path, body.as_bytes()) };
        decode_object(&request, &self.send_ok(&request)?)
    }

    /// Deletes one object if it still has the UID and the resourceVersion in `options`.
    ///
    /// # Errors
    ///
    /// As [`Client::read`] and [`Writer::send_ok`]. A failed precondition is [`Error::Status`] with code 409. If the
    /// UID or the resourceVersion in `options` is empty, returns [`Error::Invalid`] without sending a request.
    pub fn delete(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        options: &DeleteOptions<'_>,
    ) -> Result<(), Error> {
        self.delete_with_outcome(resource, namespace, name, options).map(drop)
    }

    /// Like [`delete`](Writer::delete), but returns what the object waits for, or `None` if it is gone.
    ///
    /// # Errors
    ///
    /// As [`Writer::delete`].
    pub fn delete_with_outcome(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        options: &DeleteOptions<'_>,
    ) -> Result<Option<Terminating>, Error> {
        self.send_delete(resource, (namespace, name), options, None)
    }

    /// Like [`delete_with_outcome`](Writer::delete_with_outcome), with a grace period of 0. The server then removes a
    /// pod without waiting until its kubelet has stopped the containers.
    ///
    /// # Errors
    ///
    /// As [`Writer::delete`].
    pub fn delete_without_grace_period(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        options: &DeleteOptions<'_>,
    ) -> Result<Option<Terminating>, Error> {
        self.send_delete(resource, (namespace, name), options, Some(0))
    }

    fn send_delete(
        &self,
        resource: &ApiResource,
        (namespace, name): (&str, &str),
        options: &DeleteOptions<'_>,
        grace_period_seconds: Option<u32>,
    ) -> Result<Option<Terminating>, Error> {
        let path = self.allowed_path(&Method::DELETE, resource, namespace, name)?;
        if options.uid.is_empty() || options.resource_version.is_empty() {
            let cause = "a delete needs the UID and the resourceVersion that it was decided for".to_owned();
            return Err(Error::Invalid { request: format!("{} {path}", Method::DELETE), cause });
        }
        let mut body = json!({
            "kind": "DeleteOptions",
            "apiVersion": "v1",
            "propagationPolicy": options.propagation_policy.as_str(),
            "preconditions": { "uid": options.uid, "resourceVersion": options.resource_version },
        });
        if let Some(seconds) = grace_period_seconds {
            body["gracePeriodSeconds"] = seconds.into();
        }
        let body = body.to_string();
        let request =
            Request { accept: ACCEPT_JSON_METADATA, ..self.request(Method::DELETE, &path, body.as_bytes()) };
        Ok(terminating(resource, &self.send_ok(&request)?.body))
    }

    /// Creates a core `v1` Event.
    ///
    /// # Errors
    ///
    /// As [`Writer::send_ok`].
    pub fn create_event(&self, namespace: &str, event: &Value) -> Result<(), Error> {
        let mut path = "/api/v1/namespaces/".to_owned();
        check_segment(&Method::POST, &path, namespace)?;
        escape_into(&mut path, namespace);
        path.push_str("/events");
        self.send_ok(&self.request(Method::POST, &path, event.to_string().as_bytes())).map(drop)
    }

    /// The path of an object, if this writer may change it.
    fn allowed_path(
        &self,
        method: &Method,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Result<String, Error> {
        let path = object_path(method, resource, namespace, name)?;
        if self.namespaces.has_object(resource, namespace, name) {
            return Ok(path);
        }
        let cause = "the object is outside of the chosen namespaces".to_owned();
        Err(Error::Invalid { request: format!("{method} {path}"), cause })
    }

    /// A request that sends JSON, and asks only for metadata in the response.
    fn request<'a>(&'a self, method: Method, path: &'a str, body: &'a [u8]) -> Request<'a> {
        Request { accept: ACCEPT_METADATA, audit_id: &self.audit_id, ..Request::json(method, path, body) }
    }
}

impl fmt::Debug for Writer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Writer").field(&self.client).finish()
    }
}

//! Requests and responses as plain data.

use std::time::Duration;

use ureq::http::Method;

use crate::wire::Format;
use crate::{Error, Status, parse_status};

/// The `Accept` header for plain JSON: discovery documents, and full objects instead of only their metadata.
pub(crate) const ACCEPT_JSON: &str = "application/json";

/// A request.
#[derive(Clone, Debug)]
pub struct Request<'a> {
    /// The method.
    pub method: Method,
    /// The path with its query. Starts with `/`.
    pub path: &'a str,
    /// The `Accept` header; empty for none.
    pub accept: &'a str,
    /// The `Content-Type` header; empty for none.
    pub content_type: &'a str,
    /// The request body; empty for none.
    pub body: &'a [u8],
    /// The ID of the request in the API server's audit log; if it is empty, the server chooses one.
    pub audit_id: &'a str,
}

impl<'a> Request<'a> {
    /// A GET without a body.
    pub fn get(path: &'a str, accept: &'a str) -> Request<'a> {
        Request { method: Method::GET, path, accept, content_type: "", body: &[], audit_id: "" }
    }

    /// A request that sends and accepts JSON.
    pub fn json(method: Method, path: &'a str, body: &'a [u8]) -> Request<'a> {
        Request { method, path, accept: ACCEPT_JSON, content_type: ACCEPT_JSON, body, audit_id: "" }
    }

    /// The method and the path without its query, for errors.
    pub(crate) fn label(&self) -> String {
        let path = self.path.split('?').next().unwrap_or_default();
        format!("{} {path}", self.method)
    }
}

/// A response with its whole body.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Response {
    /// The HTTP status code.
    pub code: u16,
    /// The `Content-Type` header; empty if absent.
    pub content_type: String,
    /// The `Retry-After` header, if it is a number of seconds.
    pub retry_after: Option<Duration>,
    /// The `Date` header, which is the server's time in whole seconds; empty if absent.
    pub date: String,
    /// The body, which has at most 16 MiB.
    pub body: Vec<u8>,
}

impl Response {
    /// Parses the body of an error response.
    pub fn status(&self) -> Status {
        parse_status(self.code, self.retry_after, &self.body)
    }

    /// The server's time in milliseconds since the Unix epoch, from the `Date` header.
    pub fn server_time_ms(&self) -> Option<i64> {
        let date = jiff::fmt::rfc2822::parse(&self.date).ok()?;
        Some(date.timestamp().as_millisecond())
    }
}

/// Turns a status of 300 or more into an error.
pub(crate) fn require_success(response: Response) -> Result<Response, Error> {
    if response.code >= 300 { Err(response.status().into()) } else { Ok(response) }
}

/// Returns the wire format for `content_type`. `request` describes the request in the error message.
pub(crate) fn format_of(content_type: &str, request: impl FnOnce() -> String) -> Result<Format, Error> {
    Format::from_content_type(content_type).ok_or_else(|| {
        let cause = format!("expected protobuf or JSON, found {content_type:.100?}");
        Error::Decode { request: request(), cause }
    })
}

pub(super) fn invalid(request: &Request<'_>, cause: &str) -> Error {
    Error::Invalid { request: request.label(), cause: cause.to_owned() }
}

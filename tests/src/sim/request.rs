//! HTTP requests and responses as plain data.

use std::time::Duration;

use serde_json::Value;

/// The HTTP methods that an API server supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Method {
    /// Read, list or watch.
    Get,
    /// Create.
    Post,
    /// Replace.
    Put,
    /// Patch.
    Patch,
    /// Delete one object or a collection.
    Delete,
}

impl Method {
    /// The name in an HTTP request, for example `GET`.
    pub fn name(self) -> &'static str {
        match self {
            Method::Get => "GET",
            Method::Post => "POST",
            Method::Put => "PUT",
            Method::Patch => "PATCH",
            Method::Delete => "DELETE",
        }
    }

    /// The method with this name, or `None` if API servers do not support it.
    pub fn parse(name: &str) -> Option<Method> {
        [Method::Get, Method::Post, Method::Put, Method::Patch, Method::Delete]
            .into_iter()
            .find(|m| m.name() == name)
    }
}

/// An HTTP request.
#[derive(Clone, Debug)]
pub struct Request {
    /// The HTTP method.
    pub method: Method,
    /// The path and query, percent-encoded. It starts with `/`.
    pub target: String,
    /// The header `Accept`. If it is empty, the response is JSON.
    pub accept: String,
    /// The header `Content-Type`. If it is empty, the body is JSON.
    pub content_type: String,
    /// The header `User-Agent`. Fault rules can match on it, and the server records it with each write.
    pub user_agent: String,
    /// The body; empty if there is none.
    pub body: Vec<u8>,
}

impl Request {
    /// Creates a request without a body.
    pub fn new(method: Method, target: &str) -> Request {
        Request {
            method,
            target: target.into(),
            accept: String::new(),
            content_type: String::new(),
            user_agent: "gc-tests".into(),
            body: Vec::new(),
        }
    }

    /// Creates a request that reads, lists or watches.
    pub fn get(target: &str) -> Request {
        Request::new(Method::Get, target)
    }

    /// Creates a DELETE request. Add `DeleteOptions` to the query or with [`Request::json`].
    pub fn delete(target: &str) -> Request {
        Request::new(Method::Delete, target)
    }

    /// Creates a POST request, which creates an object.
    pub fn post(target: &str, body: &Value) -> Request {
        Request::new(Method::Post, target).json(body)
    }

    /// Creates a PUT request, which replaces an object.
    pub fn put(target: &str, body: &Value) -> Request {
        Request::new(Method::Put, target).json(body)
    }

    /// Creates a PATCH request with a JSON merge patch.
    pub fn merge_patch(target: &str, body: &Value) -> Request {
        let mut request = Request::new(Method::Patch, target).json(body);
        request.content_type = "application/merge-patch+json".into();
        request
    }

    /// Sets a JSON body.
    pub fn json(mut self, body: &Value) -> Request {
        self.content_type = "application/json".into();
        self.body = body.to_string().into_bytes();
        self
    }

    /// Sets the header `Accept`.
    pub fn accepting(mut self, accept: &str) -> Request {
        self.accept = accept.into();
        self
    }

    /// Sets the header `User-Agent`.
    pub fn from_agent(mut self, user_agent: &str) -> Request {
        self.user_agent = user_agent.into();
        self
    }

    /// The path without the query, percent-encoded.
    pub fn path(&self) -> &str {
        self.target.split('?').next().unwrap_or_default()
    }

    /// The decoded value of a query parameter; the first one if there are several.
    pub fn query(&self, key: &str) -> Option<String> {
        let (_, query) = self.target.split_once('?')?;
        let (_, value) = form_urlencoded::parse(query.as_bytes()).find(|(name, _)| name == key)?;
        Some(value.into_owned())
    }

    /// Whether a boolean query parameter is present and has a value other than `false` or `0`.
    pub fn query_flag(&self, key: &str) -> bool {
        self.query(key).is_some_and(|v| v != "false" && v != "0")
    }
}

/// Identifies an open watch in calls such as [`ApiServer::poll_watch`](super::ApiServer::poll_watch).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct WatchId(pub(crate) u64);

/// The body of a response.
#[derive(Clone, Debug, PartialEq)]
pub enum Body {
    /// A complete body.
    Bytes(Vec<u8>),
    /// An open watch.
    Watch(WatchId),
    /// No response, because the connection is cut. The fault rule decides whether the request was carried out.
    Cut,
}

/// An HTTP response.
#[derive(Clone, Debug, PartialEq)]
pub struct Response {
    /// The HTTP status code; 0 if the connection is cut.
    pub code: u16,
    /// The header `Content-Type`.
    pub content_type: String,
    /// The header `Retry-After`, in seconds.
    pub retry_after_s: Option<u32>,
    /// The header `Date`; empty if there is none.
    pub date: String,
    /// The body.
    pub body: Body,
    /// How long the HTTP server should delay the response. A fault rule sets this.
    pub delay: Duration,
    /// Makes the HTTP server cut the connection after this many bytes of the body. A fault rule sets this.
    pub truncate_after_bytes: Option<usize>,
}

impl Response {
    pub(crate) fn bytes(code: u16, content_type: &str, body: Vec<u8>) -> Response {
        Response {
            code,
            content_type: content_type.into(),
            retry_after_s: None,
            date: String::new(),
            body: Body::Bytes(body),
            delay: Duration::ZERO,
            truncate_after_bytes: None,
        }
    }

    pub(crate) fn json(code: u16, value: &Value) -> Response {
        let mut body = value.to_string().into_bytes();
        body.push(b'\n');
        Response::bytes(code, "application/json", body)
    }

    pub(crate) fn text(code: u16, text: &str) -> Response {
        Response::bytes(code, "text/plain; charset=utf-8", text.into())
    }

    pub(crate) fn cut() -> Response {
        Response { body: Body::Cut, ..Response::bytes(0, "", Vec::new()) }
    }

    /// The body as JSON, or null if it is not JSON.
    pub fn value(&self) -> Value {
        serde_json::from_slice(self.body_bytes()).unwrap_or_default()
    }

    /// The bytes of the body; empty if there are none.
    pub fn body_bytes(&self) -> &[u8] {
        match &self.body {
            Body::Bytes(bytes) => bytes,
            Body::Watch(_) | Body::Cut => &[],
        }
    }

    /// The watch that this response opened, if any.
    pub fn watch(&self) -> Option<WatchId> {
        match self.body {
            Body::Watch(id) => Some(id),
            Body::Bytes(_) | Body::Cut => None,
        }
    }
}

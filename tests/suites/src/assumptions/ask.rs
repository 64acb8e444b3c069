//! Sends single requests and opens watches. Objects and lists are parsed as plain JSON, so that a bug in gc-client's
//! metadata decoders cannot affect them.

use std::fmt;
use std::io::{ErrorKind, Read};
use std::time::Duration;

use gc_client::{ApiResource, Error, Method, Propagation, Status, Stream};
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::failure::{Failure, Result};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};

/// The maximum number of tries for a write request that the server answers with 504 (timeout).
const TRIES_MAX: usize = 3;
/// The timeout of a GET request. It must exceed the 3 s that an API server waits for a stale watch cache to catch up.
/// It also limits how long `list` retries.
const GET_TIMEOUT: Duration = Duration::from_secs(10);
/// How long `Watch::next` waits for an event. The wait is short, so that the caller can check its own deadline often.
const WATCH_READ_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a check waits for anything that a server does in the background.
pub const DEADLINE: Duration = Duration::from_secs(60);

const JSON: &str = "application/json";
const MERGE_PATCH: &str = "application/merge-patch+json";

/// The outcome of a request.
#[derive(Debug)]
pub enum Reply {
    /// Success. A body that is not JSON becomes a string.
    Ok(Value),
    /// The server responded with an error status.
    Refused(Box<Status>),
    /// No complete response arrived, or every try timed out with 504. The server may or may not have acted.
    NoAnswer(String),
}

impl Reply {
    /// The body of a successful response.
    pub fn ok(self) -> Option<Value> {
        match self {
            Reply::Ok(value) => Some(value),
            Reply::Refused(_) | Reply::NoAnswer(_) => None,
        }
    }

    /// Returns the body of a successful response, or else an error that is prefixed with `what`.
    pub fn expect(self, what: &str) -> Result<Value> {
        match self {
            Reply::Ok(value) => Ok(value),
            other => Err(Failure::new(format!("{what}: {other}"))),
        }
    }

    /// Converts the reply for a polling loop: `Done` on success, otherwise `NotYet`.
    pub fn poll(self) -> Result<Poll<Value>> {
        Ok(match self {
            Reply::Ok(value) => Poll::Done(value),
            other => Poll::NotYet(other.to_string()),
        })
    }

    /// Whether the server rejected the request with one of the HTTP status codes in `codes`.
    pub fn is_refused_with(&self, codes: &[u16]) -> bool {
        matches!(self, Reply::Refused(status) if codes.contains(&status.code))
    }

    /// Whether the collector would accept this reply as proof that the object does not exist.
    pub fn proves_absent(&self, resource: &ApiResource, name: &str) -> bool {
        matches!(self, Reply::Refused(status) if status.proves_absent(resource, name))
    }
}

impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reply::Ok(_) => f.write_str("the server answered with success"),
            Reply::Refused(status) => status.fmt(f),
            Reply::NoAnswer(cause) => write!(f, "no answer: {cause}"),
        }
    }
}

/// Lists a collection. Retries on 429, which a server returns while it initializes the resource's watch cache.
pub fn list(api: &Api, collection: &str) -> Result<Value> {
    eventually(&format!("a list of {collection}"), GET_TIMEOUT, || match get(api, collection) {
        Reply::Ok(list) => Ok(Poll::Done(list)),
        reply if reply.is_refused_with(&[429]) => Ok(Poll::NotYet(reply.to_string())),
        reply => Err(Failure::new(format!("{collection}: {reply}"))),
    })
}

/// Sends a GET request, without retries.
pub fn get(api: &Api, path: &str) -> Reply {
    get_as(api, path, JSON)
}

/// Like [`get`], with `accept` as the `Accept` header.
pub fn get_as(api: &Api, path: &str, accept: &str) -> Reply {
    let mut stream = match api.client().open(path, accept, GET_TIMEOUT) {
        Ok(stream) => stream,
        Err(Error::Status(status)) => return Reply::Refused(status),
        Err(error) => return Reply::NoAnswer(error.to_string()),
    };
    let mut body = Vec::new();
    match stream.read_to_end(&mut body) {
        Ok(_) => Reply::Ok(parse(&body)),
        Err(error) => Reply::NoAnswer(error.to_string()),
    }
}

fn parse(body: &[u8]) -> Value {
    serde_json::from_slice(body).unwrap_or_else(|_| String::from_utf8_lossy(body).into_owned().into())
}

pub fn create(api: &Api, collection: &str, object: &Value) -> Reply {
    send(api, &Method::POST, collection, JSON, object)
}

/// Creates a minimal object of `resource` (see [`object`]).
pub fn create_named(api: &Api, resource: &ApiResource, namespace: &str, name: &str) -> Reply {
    create(api, &resource.path(namespace, ""), &object(resource, name, Value::Null))
}

/// Replaces an object.
pub fn put(api: &Api, path: &str, object: &Value) -> Reply {
    send(api, &Method::PUT, path, JSON, object)
}

/// Sends a JSON merge patch.
pub fn patch(api: &Api, path: &str, body: &Value) -> Reply {
    send(api, &Method::PATCH, path, MERGE_PATCH, body)
}

/// Sends a patch with the given content type.
pub fn patch_as(api: &Api, path: &str, content_type: &str, body: &Value) -> Reply {
    send(api, &Method::PATCH, path, content_type, body)
}

/// Sends a DELETE request. `preconditions` may be null.
pub fn delete(api: &Api, path: &str, policy: Propagation, preconditions: &Value) -> Reply {
    let options = json!({
        "apiVersion": "v1",
        "kind": "DeleteOptions",
        "propagationPolicy": format!("{policy:?}"),
        "preconditions": preconditions,
    });
    send(api, &Method::DELETE, path, JSON, &options)
}

/// Sends a request, and retries on a 504 timeout, which happens on a busy machine.
fn send(api: &Api, method: &Method, path: &str, content_type: &str, body: &Value) -> Reply {
    let is_timeout = |reply: &Reply| matches!(reply, Reply::Refused(status) if status.code == 504);
    let mut replies = (0..TRIES_MAX).map(|_| send_once(api, method.clone(), path, content_type, body));
    replies.find(|reply| !is_timeout(reply)).unwrap_or_else(|| Reply::NoAnswer("504 each time".into()))
}

fn send_once(api: &Api, method: Method, path: &str, content_type: &str, body: &Value) -> Reply {
    match api.send(method, path, JSON, content_type, body.to_string().as_bytes()) {
        Ok(response) if response.code < 300 => Reply::Ok(parse(&response.body)),
        Ok(response) => Reply::Refused(Box::new(response.status())),
        Err(error) => Reply::NoAnswer(error.to_string()),
    }
}

/// The resourceVersion of an object or a list as a number; 0 if it is not a number.
pub fn version_of(object: &Value) -> u64 {
    object.meta("resourceVersion").parse().unwrap_or(0)
}

/// An open watch.
pub struct Watch {
    stream: Stream,
    unparsed: Vec<u8>,
}

/// The result of waiting for a watch event.
#[derive(Debug)]
pub enum Next {
    /// An event: its type and its object.
    Event(String, Value),
    /// There was no event for a second.
    Quiet,
    /// The server ended the watch without an error.
    End,
    /// The connection broke.
    Broken,
}

impl Watch {
    /// Opens a watch with bookmarks. The watch begins at resourceVersion `from` and lasts for `timeout_s` seconds.
    pub fn open(api: &Api, collection: &str, from: u64, timeout_s: u64) -> Result<Watch, Error> {
        let query = format!("watch=true&allowWatchBookmarks=true&resourceVersion={from}");
        let path = format!("{collection}?{query}&timeoutSeconds={timeout_s}");
        let stream = api.client().open_watch(&path, JSON, WATCH_READ_TIMEOUT)?;
        Ok(Watch { stream, unparsed: Vec::new() })
    }

    /// Waits up to a second for the next event.
    pub fn next(&mut self) -> Next {
        loop {
            if let Some(end) = self.unparsed.iter().position(|byte| *byte == b'\n') {
                let event = parse(&self.unparsed[..end]);
                self.unparsed.drain(..=end);
                let kind = event["type"].text().to_owned();
                return Next::Event(kind, event["object"].clone());
            }
            let mut piece = [0; 4 << 10];
            match self.stream.read(&mut piece) {
                Ok(0) => return Next::End,
                Ok(count) => self.unparsed.extend_from_slice(&piece[..count]),
                Err(error) if error.kind() == ErrorKind::TimedOut => return Next::Quiet,
                Err(_) => return Next::Broken,
            }
        }
    }
}

/// Builds a minimal valid object of `resource`. `metadata` may be null.
pub fn object(resource: &ApiResource, name: &str, metadata: Value) -> Value {
    let mut object = json!({});
    if resource.resource == "customresourcedefinitions" {
        let defined = kinds::namespaced(&format!("{name}.assume.example"), "v1", "somethings", "Something");
        object = kinds::simple_definition(&defined);
    }
    let name = match object.meta("name") {
        "" => name.to_owned(),
        of_definition => of_definition.to_owned(),
    };
    object["apiVersion"] = resource.api_version().into();
    object["kind"] = resource.kind.as_str().into();
    object["metadata"] = if metadata.is_null() { json!({}) } else { metadata };
    object["metadata"]["name"] = name.into();
    match resource.resource.as_str() {
        "services" => object["spec"] = json!({ "ports": [{ "port": 80 }] }),
        // Assign the Pod to a node, so that its deletion waits for a kubelet.
        "pods" => {
            object["spec"] = json!({ "nodeName": "none", "containers": [{ "name": "c", "image": "none" }] });
        }
        _ => {}
    }
    object
}

//! Simulated failures: rules that replace, delay or truncate responses, or cut the connection.

use std::time::Duration;

use serde_json::Value;

use super::request::{Method, Request, Response};
use super::resources::qualify;
use super::route::{self, Route, Target};
use super::status::{ApiError, details};

/// A rule that injects a failure into matching requests.
///
/// The first rule that matches a request applies. An empty `path` or `user_agent` matches all requests.
#[derive(Clone, Debug)]
pub struct FaultRule {
    /// The HTTP method of matching requests. `None` matches all.
    pub method: Option<Method>,
    /// A pattern for the request path, where `*` matches any text. If the pattern contains `?`, it is matched against
    /// the path together with the query.
    pub path: String,
    /// Text that the `User-Agent` must contain.
    pub user_agent: String,
    /// How many more requests the rule applies to. `None` means no limit.
    pub count: Option<u32>,
    /// How the requests fail.
    pub effect: Effect,
}

/// How a request fails.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Returns a `Status`. The request is not carried out.
    Status {
        /// The HTTP status code.
        code: u16,
        /// For example `TooManyRequests`.
        reason: String,
        /// The human-readable `message` of the `Status`.
        message: String,
        /// The header `Retry-After`, in seconds.
        retry_after_s: Option<u32>,
    },
    /// Returns `404 page not found` in plain text, as Kubernetes 1.37 does for a path that is not served. The request is not carried out.
    PlainNotFound,
    /// Returns 404 with a `Status` that names the object, although it may exist (kubernetes/kubernetes#98471). The
    /// request is not carried out.
    NotFound,
    /// Returns this document with the code 201, for example to answer a TokenReview. The request is not carried out.
    Json(Value),
    /// Cuts the connection. The request is not carried out.
    CutBefore,
    /// Carries out the request, then cuts the connection without a response.
    CutAfter,
    /// Changes a label of the requested object, as if another client had won a race, and then carries out the request.
    ChangeBefore,
    /// Carries out the request at once, but delays the response.
    Delay(Duration),
    /// Carries out the request, and sets the response's `Date` header to this value, to simulate a server whose clock
    /// is wrong.
    Date(String),
    /// Carries out the request, but cuts the connection after this many bytes of the response body.
    Truncate(usize),
}

impl FaultRule {
    /// Creates a rule that applies to every request whose path matches the pattern `path`.
    pub fn new(path: &str, effect: Effect) -> FaultRule {
        FaultRule { method: None, path: path.into(), user_agent: String::new(), count: None, effect }
    }

    /// Limits the rule to one method.
    pub fn for_method(mut self, method: Method) -> FaultRule {
        self.method = Some(method);
        self
    }

    /// Limits the rule to a number of requests.
    pub fn times(mut self, count: u32) -> FaultRule {
        self.count = Some(count);
        self
    }

    /// Whether the rule applies to this request. If so, decrements the rule's remaining `count`.
    pub(crate) fn takes(&mut self, request: &Request) -> bool {
        let subject = if self.path.contains('?') { request.target.as_str() } else { request.path() };
        let fits = self.method.is_none_or(|m| m == request.method)
            && (self.path.is_empty() || glob(self.path.as_bytes(), subject.as_bytes()))
            && request.user_agent.contains(&self.user_agent)
            && self.count != Some(0);
        if fits && let Some(count) = &mut self.count {
            *count -= 1;
        }
        fits
    }
}

impl Effect {
    /// Returns the response to send instead of carrying out the request, or `None` if this effect lets the server carry
    /// out the request.
    pub(crate) fn instead(&self, request: &Request) -> Option<Response> {
        match self {
            Effect::Status { code, reason, message, retry_after_s } => {
                let mut error = ApiError::status(*code, reason, message, Value::Null);
                error.retry_after_s = *retry_after_s;
                Some(error.into_response())
            }
            Effect::PlainNotFound => Some(ApiError::plain_page_not_found().into_response()),
            Effect::NotFound => Some(not_found(request).into_response()),
            Effect::Json(document) => Some(Response::json(201, document)),
            Effect::CutBefore => Some(Response::cut()),
            Effect::ChangeBefore
            | Effect::CutAfter
            | Effect::Delay(_)
            | Effect::Date(_)
            | Effect::Truncate(_) => None,
        }
    }

    /// Applies `CutAfter`, `Delay`, `Date` or `Truncate` to the response after the request was carried out. The other
    /// effects leave the response unchanged.
    pub(crate) fn afterwards(&self, mut response: Response) -> Response {
        match self {
            Effect::CutAfter => return Response::cut(),
            Effect::Delay(delay) => response.delay = *delay,
            Effect::Date(date) => response.date.clone_from(date),
            Effect::Truncate(after_bytes) => response.truncate_after_bytes = Some(*after_bytes),
            Effect::Status { .. }
            | Effect::PlainNotFound
            | Effect::NotFound
            | Effect::Json(_)
            | Effect::ChangeBefore
            | Effect::CutBefore => {}
        }
        response
    }
}

fn not_found(request: &Request) -> ApiError {
    let segments = route::segments(request.path());
    let Route::Objects(Target { group, plural, name, .. }) = Route::parse(&segments) else {
        return ApiError::page_not_found();
    };
    let message = format!("{} {name:?} not found", qualify(plural, group));
    ApiError::status(404, "NotFound", &message, details(group, plural, name))
}

/// Matches a pattern in which `*` stands for any text. It backtracks only to the last `*`, so it needs at most
/// `pattern.len() * text.len()` steps.
fn glob(pattern: &[u8], text: &[u8]) -> bool {
    let (mut p, mut t) = (0, 0);
    let mut star: Option<(usize, usize)> = None;
    while t < text.len() {
        if pattern.get(p) == Some(&b'*') {
            star = Some((p, t));
            p += 1;
        } else if pattern.get(p) == text.get(t) {
            p += 1;
            t += 1;
        } else if let Some((star_p, star_t)) = star {
            p = star_p + 1;
            t = star_t + 1;
            star = Some((star_p, star_t + 1));
        } else {
            return false;
        }
    }
    pattern.get(p..).unwrap_or_default().iter().all(|b| *b == b'*')
}

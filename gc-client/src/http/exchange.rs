//! Sends one request once, reads its response, and classifies a failure.

use std::io::{self, Read};
use std::time::{Duration, Instant};

use ureq::config::AutoHeaderValue;
use ureq::http::{self, Method};

use super::body::Body;
use super::message::{Request, Response, invalid};
use crate::http::warnings::Warnings;
use crate::login::session::Snapshot;
use crate::{Error, RequestCounts};

/// The size limit for a body that is not streamed. An object has a few megabytes at most, and the discovery document
/// for a thousand custom resources has about 10 MB.
const BODY_BYTES_MAX: u64 = 16 << 20;

/// The timeout for reading a whole non-streamed body. Otherwise a server that sends a byte now and then could occupy a
/// worker for days.
const BODY_TIMEOUT: Duration = Duration::from_secs(60);

/// The name by which log filters select the lines about requests.
const LOG_TARGET: &str = "gc_client::http";

/// The header that carries [`Request::audit_id`].
const AUDIT_ID: http::HeaderName = http::HeaderName::from_static("audit-id");

/// A response whose body has not been read yet.
pub(super) type Head = http::Response<ureq::Body>;

/// A request that failed without a complete response. `kind` determines whether it can be retried.
pub(super) struct Failure {
    pub(super) kind: FailureKind,
    pub(super) error: Error,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FailureKind {
    /// The connection was closed, perhaps while it was idle.
    Closed,
    /// The client or the server does not trust the other's certificate.
    Untrusted,
    /// An open connection has not answered in time.
    TimedOut,
    Other,
}

/// How the body of a response arrives.
#[derive(Clone, Copy)]
pub(super) enum Delivery {
    Whole,
    /// As the events of a watch. They must not wait in a compressor, or count against the user's time limit.
    Events,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure { kind: FailureKind::Other, error }
    }
}

/// The server's address, and what the exchanges with it have counted and collected.
pub(super) struct Server {
    /// The URL without a slash at the end.
    pub(super) base: String,
    /// See `Config::is_command`.
    pub(super) is_command: bool,
    pub(super) counts: RequestCounts,
    pub(super) warnings: Warnings,
}

impl Server {
    pub(super) fn exchange(
        &self,
        current: &Snapshot,
        request: &Request<'_>,
        agent: &ureq::Agent,
        within: Duration,
    ) -> Result<Response, Failure> {
        self.finish(self.start(current, request, agent, within, Delivery::Whole)?, request)
    }

    /// Sends the request and waits for the response headers. `within` is the timeout for the headers, and for each read
    /// of the body.
    pub(super) fn start(
        &self,
        current: &Snapshot,
        request: &Request<'_>,
        agent: &ureq::Agent,
        within: Duration,
        delivery: Delivery,
    ) -> Result<Head, Failure> {
        // The path is appended to the server's URL, so without a leading slash it could change the host.
        if !request.path.starts_with('/') {
            return Err(invalid(request, "the path does not start with '/'").into());
        }
        let mut builder = http::Request::builder()
            .method(request.method.clone())
            .uri(format!("{}{}", self.base, request.path));
        for (name, value) in [
            (http::header::ACCEPT, request.accept),
            (http::header::CONTENT_TYPE, request.content_type),
            (AUDIT_ID, request.audit_id),
        ] {
            if !value.is_empty() {
                builder = builder.header(name, value);
            }
        }
        for (name, value) in current.headers.iter() {
            builder = builder.header(name, value);
        }
        let started = Instant::now();
        self.counts.begin();
        let invalid_header = |error: http::Error| invalid(request, &error.to_string());
        let sent = if request.body.is_empty() {
            run(agent, builder.body(()).map_err(invalid_header)?, within, delivery)
        } else {
            run(agent, builder.body(request.body).map_err(invalid_header)?, within, delivery)
        };
        self.counts.add(&request.method, sent.as_ref().ok().map(Head::status));
        let head = sent.map_err(|error| self.failure(request, &error));
        if log::log_enabled!(target: LOG_TARGET, log::Level::Trace) {
            let ms = started.elapsed().as_millis();
            match &head {
                // With the query, which shows selectors and whether a write is a dry run.
                Ok(head) => {
                    log::trace!(
                        target: LOG_TARGET,
                        "{} {}: {} after {ms} ms",
                        request.method,
                        request.path,
                        head.status().as_u16()
                    );
                }
                Err(failure) => log::trace!(target: LOG_TARGET, "{} after {ms} ms", failure.error),
            }
        }
        head
    }

    /// Reads the whole body, so that the connection can be reused.
    pub(super) fn finish(&self, response: Head, request: &Request<'_>) -> Result<Response, Failure> {
        // Warnings about reads concern deprecated APIs, which a search through all resources cannot avoid.
        if self.is_command && request.method != Method::GET {
            self.warnings.add(response.headers());
        }
        let code = response.status().as_u16();
        let content_type = header(&response, http::header::CONTENT_TYPE);
        let retry_after = retry_after(&header(&response, http::header::RETRY_AFTER));
        let date = header(&response, http::header::DATE);
        let reader = Body::new(response, BODY_BYTES_MAX);
        let body = read_within(reader, BODY_TIMEOUT).map_err(|error| self.failure(request, &error))?;
        Ok(Response { code, content_type, retry_after, date, body })
    }

    fn failure(&self, request: &Request<'_>, error: &ureq::Error) -> Failure {
        use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
        let is_closed =
            |kind| matches!(kind, UnexpectedEof | ConnectionReset | BrokenPipe | ConnectionAborted);
        let kind = match error {
            // The user's time limit covers the request as a whole, so no other connection is tried.
            ureq::Error::Timeout(ureq::Timeout::Global) => FailureKind::Other,
            _ if crate::tls::connector::is_untrusted(error) => FailureKind::Untrusted,
            // A connection that cannot be opened says nothing about those that are open.
            ureq::Error::Timeout(ureq::Timeout::Connect) => FailureKind::Other,
            ureq::Error::Timeout(_) => FailureKind::TimedOut,
            ureq::Error::Io(error) if is_timeout(error) => FailureKind::TimedOut,
            ureq::Error::Io(error) if is_closed(error.kind()) => FailureKind::Closed,
            _ => FailureKind::Other,
        };
        let (label, cause) = (request.label(), crate::tls::connector::explain(error));
        let too_large = match error {
            ureq::Error::BodyExceedsLimit(_) => Some("the answer is larger than 16 MiB"),
            ureq::Error::LargeResponseHeader(..) => Some("the headers of the answer are larger than 8 KiB"),
            // Match the message, because ureq's parser has no public error type.
            ureq::Error::Protocol(error) if error.to_string().contains("too many headers") => {
                Some("the answer has more than 128 headers")
            }
            _ => None,
        };
        let error = match too_large {
            Some(cause) => Error::Decode { request: label, cause: cause.to_owned() },
            None => self.transport_error(&label, cause),
        };
        Failure { kind, error }
    }

    pub(super) fn transport_error(&self, request: &str, cause: String) -> Error {
        let behind_scheme = self.base.split_once("://").map_or(&*self.base, |(_, rest)| rest);
        let host_and_port = behind_scheme.split('/').next().unwrap_or_default();
        Error::Transport { request: format!("{request} at {host_and_port}"), cause }
    }
}

/// Sends a request. `within` is the timeout for the response headers, and for each read of the body.
fn run<B: ureq::AsSendBody>(
    agent: &ureq::Agent,
    request: http::Request<B>,
    within: Duration,
    delivery: Delivery,
) -> Result<Head, ureq::Error> {
    let request = agent.configure_request(request);
    let request = request.timeout_recv_response(Some(within)).timeout_per_read(Some(within));
    let request = match delivery {
        Delivery::Whole => request,
        Delivery::Events => request.accept_encoding(AutoHeaderValue::None).timeout_global(None),
    };
    agent.run(request.build())
}

/// Parses `Retry-After` as a number of seconds. API servers do not use the form with a date. Values that overflow a
/// `u32` are ignored.
fn retry_after(header: &str) -> Option<Duration> {
    header.trim().parse::<u32>().ok().map(|s| Duration::from_secs(u64::from(s)))
}

fn read_within(mut reader: impl Read, within: Duration) -> Result<Vec<u8>, ureq::Error> {
    let started = Instant::now();
    let (mut body, mut piece) = (Vec::new(), [0; 8 << 10]);
    loop {
        let n = reader.read(&mut piece)?;
        if n == 0 {
            return Ok(body);
        }
        body.extend_from_slice(&piece[..n]);
        if started.elapsed() > within {
            return Err(ureq::Error::Timeout(ureq::Timeout::RecvBody));
        }
    }
}

pub(super) fn header(response: &Head, name: http::HeaderName) -> String {
    response.headers().get(name).and_then(|v| v.to_str().ok()).unwrap_or_default().to_owned()
}

/// Whether `error` is a timeout. This includes ureq's own timeouts, which ureq wraps in an error of kind `Other`.
pub(super) fn is_timeout(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::TimedOut || matches!(ureq_error(error), Some(ureq::Error::Timeout(_)))
}

pub(super) fn ureq_error(error: &io::Error) -> Option<&ureq::Error> {
    error.get_ref()?.downcast_ref()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn r7_dripping_body_times_out() {
        let error = read_within(io::repeat(b'x'), Duration::ZERO).unwrap_err();
        assert!(matches!(error, ureq::Error::Timeout(ureq::Timeout::RecvBody)), "{error}");
        assert_eq!(read_within(&b"whole"[..], Duration::from_secs(60)).unwrap(), b"whole");
    }

    proptest! {
        #[test]
        fn retry_after_is_a_number_of_seconds(header in prop_oneof!["\\PC{0,12}", "[ +-]{0,2}[0-9]{0,12} ?"]) {
            let digits = header.trim().trim_start_matches('+');
            let seconds = digits.parse::<u32>().ok().filter(|_| digits.bytes().all(|byte| byte.is_ascii_digit()));
            let is_signed_twice = header.trim().len() > digits.len() + 1;
            let expected = seconds.filter(|_| !is_signed_twice).map(|s| Duration::from_secs(u64::from(s)));
            prop_assert_eq!(retry_after(&header), expected);
        }
    }
}

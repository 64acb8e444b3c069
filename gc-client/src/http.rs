//! Sends requests, and opens streams for lists and watches.

use std::fmt;
use std::io::{self, Read};
use std::sync::Arc;
use std::time::{Duration, Instant};

use ureq::http;
pub use ureq::http::{Method, StatusCode};

use crate::api::ACCEPT_JSON;
use crate::config::{Config, ConfigError};
use crate::gate::{Gate, Permit};
use crate::outages::Outages;
use crate::retry::Retry;
use crate::session::{self, Agents, Session, Snapshot};
use crate::warnings::Warnings;
use crate::wire::Format;
use crate::{Error, RequestCounts, Status, parse_status};

/// The size limit for a body that is not streamed. An object has a few megabytes at most, and the discovery document
/// for a thousand custom resources has about 10 MB.
const BODY_BYTES_MAX: u64 = 16 << 20;

/// The default of [`Options::response_timeout`]. It is slightly longer than the API server's default request timeout of
/// 60 s, so that the server times out first.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(65);

/// The timeout for reading a whole non-streamed body. Otherwise a server that sends a byte now and then could occupy a
/// worker for days.
const BODY_TIMEOUT: Duration = Duration::from_secs(60);

/// The stack size of a thread that opens a stream. A TLS handshake needs less than a twentieth of it.
const OPENER_STACK_BYTES: usize = 1 << 20;

/// The header that carries [`Request::audit_id`].
const AUDIT_ID: http::HeaderName = http::HeaderName::from_static("audit-id");

/// The options of a [`Client`]. The server and the credentials are in [`Config`].
#[derive(Clone, Debug)]
pub struct Options {
    /// The maximum number of requests in flight; 0 is treated as 1. Lists and watches do not count against this limit.
    pub max_in_flight: usize,
    /// The maximum number of requests per second, like `--kube-api-qps` of kube-controller-manager; 0 for no limit.
    pub qps: f32,
    /// The number of requests that may be sent at once before `qps` limits the rate, like `--kube-api-burst` of
    /// kube-controller-manager.
    pub burst: u32,
    /// The timeout for the response headers, and for each read of the body. Lists and watches have separate timeouts.
    pub response_timeout: Duration,
    /// The `User-Agent` header, which appears in the audit log. The API server uses the part before the first `/` as
    /// the field manager of patches.
    pub user_agent: String,
}

impl Default for Options {
    /// 64 requests in flight, no rate limit, 65 s for a response, the user agent `gc-client/VERSION`.
    fn default() -> Options {
        Options {
            max_in_flight: 64,
            qps: 0.0,
            burst: 0,
            response_timeout: RESPONSE_TIMEOUT,
            user_agent: concat!("gc-client/", env!("CARGO_PKG_VERSION")).into(),
        }
    }
}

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

/// A blocking client for one API server.
///
/// Clones are cheap and share connections, limits and credentials. Any number of threads can use a client at once.
#[derive(Clone)]
pub struct Client {
    inner: Arc<Inner>,
    response_timeout: Duration,
}

struct Inner {
    base: String,
    gate: Gate,
    session: Session,
    outages: Outages,
    counts: RequestCounts,
    warnings: Warnings,
    /// The limit for [`Client::with_response_timeout`].
    response_timeout_max: Duration,
    /// See [`Config::is_command`].
    is_command: bool,
}

impl Client {
    /// Prepares a client. It sends nothing yet.
    ///
    /// # Errors
    ///
    /// If certificates, keys, token files or the proxy's address are invalid.
    pub fn new(config: &Config, options: &Options) -> Result<Client, ConfigError> {
        let gate = Gate::new(options.max_in_flight, options.qps, options.burst);
        let session = Session::new(config, options)?;
        session::warn_of_risks(config);
        let (base, outages) = (config.server().to_owned(), Outages::default());
        let response_timeout = options.response_timeout.max(config.request_timeout.unwrap_or_default());
        let inner = Inner {
            base,
            gate,
            session,
            outages,
            counts: RequestCounts::default(),
            warnings: Warnings::default(),
            response_timeout_max: response_timeout,
            is_command: config.is_command,
        };
        Ok(Client { inner: Arc::new(inner), response_timeout })
    }

    /// Returns a handle to the same client with a different [`Options::response_timeout`]. `timeout` is capped at the
    /// value that the client was created with.
    #[must_use]
    pub fn with_response_timeout(&self, timeout: Duration) -> Client {
        let response_timeout = timeout.min(self.inner.response_timeout_max);
        Client { inner: Arc::clone(&self.inner), response_timeout }
    }

    /// Sends a request and reads the response. Any HTTP status is `Ok`.
    ///
    /// A GET is retried in these cases:
    ///
    /// - after a 429 or 503 with a `Retry-After`, at most five times, and with at most 30 s of waiting in total;
    /// - once after a 401 or an untrusted certificate, if reloading yields new credentials or certificates;
    /// - once if the server has just closed the connection.
    ///
    /// With a configuration from [`Config::load_like_kubectl`], it is retried as by kubectl: up to ten times, after a
    /// closed connection or after a 429 or 5xx with a `Retry-After`.
    ///
    /// All other methods are refused with [`Error::Invalid`]: only a [`Writer`](crate::Writer) may change objects.
    ///
    /// # Errors
    ///
    /// [`Error::Transport`], [`Error::Decode`], [`Error::Credentials`], [`Error::Invalid`] and [`Error::ShutDown`].
    pub fn send(&self, request: &Request<'_>) -> Result<Response, Error> {
        self.send_with(request, self.retry(), &reads_only)
    }

    /// Sends a write and never retries it, even if the server certainly did not execute it. A retry may have to wait
    /// for an exec plugin or a `Retry-After`, and by then the decision to write may be stale. The caller has to decide
    /// again.
    pub(crate) fn send_write(
        &self,
        request: &Request<'_>,
        permission: &dyn Fn() -> Result<(), String>,
    ) -> Result<Response, Error> {
        self.send_with(request, Retry::default(), permission)
    }

    /// Like [`send_ok`](Client::send_ok), but returns a 429 or 503 at once instead of waiting and retrying. Meant for
    /// callers that have other work to do. A command has none, so with a configuration from
    /// [`Config::load_like_kubectl`] this is the same as `send_ok`.
    pub fn send_without_waiting(&self, request: &Request<'_>) -> Result<Response, Error> {
        let retry = if self.inner.is_command { Retry::like_kubectl() } else { Retry::without_waiting() };
        require_success(self.send_with(request, retry, &reads_only)?)
    }

    /// Sends a request, with retries for GETs. For any other method, calls `permission` right before sending, and does
    /// not send the request if that call fails.
    fn send_with(
        &self,
        request: &Request<'_>,
        mut retry: Retry,
        permission: &dyn Fn() -> Result<(), String>,
    ) -> Result<Response, Error> {
        let _permit = self.inner.gate.acquire()?;
        loop {
            let current = self.inner.session.current(&self.inner.gate)?;
            if request.method != Method::GET {
                permission().map_err(|cause| Error::Invalid { request: request.label(), cause })?;
            }
            match self.inner.exchange(&current, request, &current.agents.api, self.response_timeout) {
                Ok(response) => match self.inner.after_answer(&mut retry, &current, request, &response)? {
                    Some(wait) => self.inner.gate.pause(wait)?,
                    None => return Ok(response),
                },
                Err(_) if self.inner.gate.is_closed() => return Err(Error::ShutDown),
                Err(failure) => {
                    let can_retry = self.inner.can_retry(&mut retry, &current, &failure)?;
                    if !can_retry || request.method != Method::GET {
                        return Err(failure.error);
                    }
                }
            }
        }
    }

    /// Like [`send`](Client::send), but an HTTP status of 300 or more becomes [`Error::Status`]. This includes
    /// redirects, which the client does not follow.
    pub fn send_ok(&self, request: &Request<'_>) -> Result<Response, Error> {
        require_success(self.send(request)?)
    }

    /// Opens a stream for a list or another long response.
    ///
    /// `within` is the timeout for the response headers, and for each read. The body has no overall deadline. Streams
    /// do not count against `max_in_flight` and `qps`. The request is retried once after a 401, an untrusted
    /// certificate or a closed connection, as in [`Client::send`].
    ///
    /// # Errors
    ///
    /// As [`Client::send`], and [`Error::Status`] for a status of 300 or more.
    pub fn open(&self, path: &str, accept: &str, within: Duration) -> Result<Stream, Error> {
        self.open_in(|agents| &agents.list, path, accept, within)
    }

    /// Opens a stream for a watch. The connection uses smaller buffers than for a list, because watches are idle most
    /// of the time.
    ///
    /// # Errors
    ///
    /// As [`Client::open`].
    pub fn open_watch(&self, path: &str, accept: &str, within: Duration) -> Result<Stream, Error> {
        self.open_in(|agents| &agents.watch, path, accept, within)
    }

    fn open_in(
        &self,
        pool: fn(&Agents) -> &ureq::Agent,
        path: &str,
        accept: &str,
        within: Duration,
    ) -> Result<Stream, Error> {
        let request = Request::get(path, accept);
        let mut retry = self.retry();
        loop {
            let current = self.inner.session.current(&self.inner.gate)?;
            let sent_at = Instant::now();
            let start = || self.inner.start(&current, &request, pool(&current.agents), within);
            let response = match on_own_thread(&request, start) {
                Ok(response) => response,
                Err(_) if self.inner.gate.is_closed() => return Err(Error::ShutDown),
                Err(failure) if self.inner.can_retry(&mut retry, &current, &failure)? => continue,
                Err(failure) => {
                    self.inner.outages.unanswered(sent_at);
                    return Err(failure.error);
                }
            };
            self.inner.outages.answered();
            if response.status().is_success() {
                let content_type = header(&response, http::header::CONTENT_TYPE);
                let reader = response.into_body().into_reader();
                return Ok(Stream { reader, content_type, client: self.clone(), _agents: current.agents });
            }
            let response = self.inner.finish(response, &request).map_err(|failure| failure.error)?;
            if response.code == 401 && self.inner.renew(&mut retry, &current)? {
                continue;
            }
            return Err(response.status().into());
        }
    }

    /// Sends a GET and checks whether the open connections still work. They can die silently if a load balancer or a
    /// firewall drops them.
    ///
    /// The request reuses the connection of the previous probe. If the request times out after `within`, but succeeds
    /// on a new connection, the client considers all older connections dead and closes them. Requests and streams on
    /// them fail with [`Error::Transport`], and their callers try again. If the new connection gets no response either,
    /// the server is slow or down, and the connections stay open. (HTTP/2 detects dead connections with pings, but
    /// HTTP/1.1 cannot send anything on a connection that a stream occupies.)
    ///
    /// # Errors
    ///
    /// As [`Client::send`].
    pub fn probe(&self, request: &Request<'_>, within: Duration) -> Result<Response, Error> {
        if request.method != Method::GET {
            reads_only().map_err(|cause| invalid(request, &cause))?;
        }
        let current = self.inner.session.current(&self.inner.gate)?;
        let mut outcome = self.inner.exchange(&current, request, &current.agents.probe, within);
        if let Err(Failure { kind: FailureKind::TimedOut, error: slow }) = outcome {
            let new = self.inner.session.unconnected()?;
            outcome = self.inner.exchange(&new, request, &new.agents.probe, within);
            match &outcome {
                Ok(_) => {
                    log::warn!("{slow}; a new connection works, so all others are replaced");
                    self.inner.session.reconnect(&new);
                }
                Err(_) if self.inner.gate.is_closed() => return Err(Error::ShutDown),
                Err(_) => return Err(slow),
            }
        }
        match outcome {
            Ok(response) if response.code < 300 => Ok(response),
            // The probe has failed without a timeout. Fall back to `send`, which retries and renews credentials.
            _ => self.send(request),
        }
    }

    /// Aborts all requests and streams. From now on every call returns [`Error::ShutDown`].
    pub fn shut_down(&self) {
        self.inner.gate.close();
        self.inner.session.shut_down();
    }

    /// Returns the retry state for a new read.
    pub(crate) fn retry(&self) -> Retry {
        if self.inner.is_command { Retry::like_kubectl() } else { Retry::default() }
    }

    /// The timeout for the response headers of a command's list, or `None` for a controller.
    pub(crate) fn command_timeout(&self) -> Option<Duration> {
        self.inner.is_command.then_some(self.response_timeout)
    }

    /// Returns the server's warnings about changes since the last call, for example those of an admission policy. Only
    /// a client with a configuration from [`Config::load_like_kubectl`] keeps them.
    pub fn take_warnings(&self) -> Vec<String> {
        self.inner.warnings.take()
    }

    /// The counters of this client's HTTP requests.
    pub fn request_counts(&self) -> RequestCounts {
        self.inner.counts.clone()
    }

    pub(crate) fn gate(&self) -> &Gate {
        &self.inner.gate
    }

    pub(crate) fn list_permit(&self) -> Result<Permit<'_>, Error> {
        self.inner.gate.acquire_list()
    }

    /// How many times lists and watches have seen the server recover from an outage.
    pub(crate) fn ended_outages(&self) -> u64 {
        self.inner.outages.ended()
    }

    /// Returns an [`Error::Transport`] for `request` that names the server.
    pub(crate) fn transport_error(&self, request: &str, cause: String) -> Error {
        self.inner.transport_error(request, cause)
    }

    pub(crate) fn is_shut_down(&self) -> bool {
        self.inner.gate.is_closed()
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("server", &self.inner.base).finish_non_exhaustive()
    }
}

fn reads_only() -> Result<(), String> {
    Err("this client only reads; changes need a Writer".to_owned())
}

/// A response whose body has not been read yet.
type Head = http::Response<ureq::Body>;

/// A request that failed without a complete response. `kind` determines whether it can be retried.
struct Failure {
    kind: FailureKind,
    error: Error,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum FailureKind {
    /// The connection was closed, perhaps while it was idle.
    Closed,
    /// The client or the server does not trust the other's certificate.
    Untrusted,
    TimedOut,
    Other,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure { kind: FailureKind::Other, error }
    }
}

impl Inner {
    fn exchange(
        &self,
        current: &Snapshot,
        request: &Request<'_>,
        agent: &ureq::Agent,
        within: Duration,
    ) -> Result<Response, Failure> {
        self.finish(self.start(current, request, agent, within)?, request)
    }

    /// Sends the request and waits for the response headers. `within` is the timeout for the headers, and for each read
    /// of the body.
    fn start(
        &self,
        current: &Snapshot,
        request: &Request<'_>,
        agent: &ureq::Agent,
        within: Duration,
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
        let invalid_header = |error: http::Error| invalid(request, &error.to_string());
        let sent = if request.body.is_empty() {
            run(agent, builder.body(()).map_err(invalid_header)?, within)
        } else {
            run(agent, builder.body(request.body).map_err(invalid_header)?, within)
        };
        self.counts.add(&request.method, sent.as_ref().ok().map(Head::status));
        let head = sent.map_err(|error| self.failure(request, &error));
        if log::log_enabled!(log::Level::Trace) {
            let ms = started.elapsed().as_millis();
            match &head {
                // With the query, which shows selectors and whether a write is a dry run.
                Ok(head) => {
                    log::trace!(
                        "{} {}: {} after {ms} ms",
                        request.method,
                        request.path,
                        head.status().as_u16()
                    );
                }
                Err(failure) => log::trace!("{} after {ms} ms", failure.error),
            }
        }
        head
    }

    /// Whether a GET can be retried after `failure`. After a closed connection, `retry` decides, and this may sleep.
    /// After a certificate error, a request is retried once if reloading yields new certificates or credentials.
    fn can_retry(&self, retry: &mut Retry, current: &Snapshot, failure: &Failure) -> Result<bool, Error> {
        match failure.kind {
            FailureKind::Closed => {
                retry.after_closed().map_or(Ok(false), |wait| self.gate.pause(wait).map(|()| true))
            }
            // If `renew` fails, drop its error, so that the caller reports the original certificate error.
            FailureKind::Untrusted => match self.renew(retry, current) {
                Err(Error::ShutDown) => Err(Error::ShutDown),
                renewed => Ok(renewed.unwrap_or(false)),
            },
            FailureKind::TimedOut | FailureKind::Other => Ok(false),
        }
    }

    /// Reloads the credentials and CA certificates, at most once per request. Returns whether they have changed.
    fn renew(&self, retry: &mut Retry, current: &Snapshot) -> Result<bool, Error> {
        if std::mem::replace(&mut retry.refreshed, true) {
            return Ok(false);
        }
        self.session.refresh(&self.gate, current.generation)
    }

    /// Reads the whole body, so that the connection can be reused.
    fn finish(&self, response: Head, request: &Request<'_>) -> Result<Response, Failure> {
        // Warnings about reads concern deprecated APIs, which a search through all resources cannot avoid.
        if self.is_command && request.method != Method::GET {
            self.warnings.add(response.headers());
        }
        let code = response.status().as_u16();
        let content_type = header(&response, http::header::CONTENT_TYPE);
        let retry_after = retry_after(&header(&response, http::header::RETRY_AFTER));
        let date = header(&response, http::header::DATE);
        let reader = response.into_body().into_with_config().limit(BODY_BYTES_MAX).reader();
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
            _ if crate::tls::is_untrusted(error) => FailureKind::Untrusted,
            ureq::Error::Timeout(_) => FailureKind::TimedOut,
            ureq::Error::Io(error) if is_timeout(error) => FailureKind::TimedOut,
            ureq::Error::Io(error) if is_closed(error.kind()) => FailureKind::Closed,
            _ => FailureKind::Other,
        };
        let (label, cause) = (request.label(), crate::tls::explain(error));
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

    fn transport_error(&self, request: &str, cause: String) -> Error {
        let behind_scheme = self.base.split_once("://").map_or(&*self.base, |(_, rest)| rest);
        let host_and_port = behind_scheme.split('/').next().unwrap_or_default();
        Error::Transport { request: format!("{request} at {host_and_port}"), cause }
    }

    /// Returns the delay before a retry, or `None` if the response is final. After a 401, also renews the credentials.
    fn after_answer(
        &self,
        retry: &mut Retry,
        current: &Snapshot,
        request: &Request<'_>,
        response: &Response,
    ) -> Result<Option<Duration>, Error> {
        let is_read = request.method == Method::GET;
        if response.code == 401 && !retry.refreshed {
            let is_renewed = self.renew(retry, current)?;
            return Ok((is_renewed && is_read).then_some(Duration::ZERO));
        }
        Ok(retry.after_status(response.code, response.retry_after).filter(|_| is_read))
    }
}

/// Opens a stream on a short-lived thread. A TLS handshake uses 40 KB of the stack, which would otherwise stay
/// allocated in each of the hundreds of threads that read a watch.
fn on_own_thread(
    request: &Request<'_>,
    start: impl Fn() -> Result<Head, Failure> + Sync,
) -> Result<Head, Failure> {
    let panicked = |_| invalid(request, "bug: the thread that sends it has panicked");
    std::thread::scope(|scope| {
        let name = std::thread::current().name().unwrap_or("stream").to_owned();
        let opener = std::thread::Builder::new().name(name).stack_size(OPENER_STACK_BYTES);
        match opener.spawn_scoped(scope, &start) {
            Ok(opener) => opener.join().map_err(panicked)?,
            // If no thread can be spawned, open the stream on the calling thread.
            Err(_) => start(),
        }
    })
}

/// Turns a status of 300 or more into an error.
pub(crate) fn require_success(response: Response) -> Result<Response, Error> {
    if response.code >= 300 { Err(response.status().into()) } else { Ok(response) }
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

fn header(response: &Head, name: http::HeaderName) -> String {
    response.headers().get(name).and_then(|v| v.to_str().ok()).unwrap_or_default().to_owned()
}

fn invalid(request: &Request<'_>, cause: &str) -> Error {
    Error::Invalid { request: request.label(), cause: cause.to_owned() }
}

/// Returns the wire format for `content_type`. `request` describes the request in the error message.
pub(crate) fn format_of(content_type: &str, request: impl FnOnce() -> String) -> Result<Format, Error> {
    Format::from_content_type(content_type).ok_or_else(|| {
        let cause = format!("expected protobuf or JSON, found {content_type:.100?}");
        Error::Decode { request: request(), cause }
    })
}

/// The streamed response body of a list or a watch.
///
/// A read fails with [`io::ErrorKind::TimedOut`] after the timeout that was passed to [`Client::open`]. No byte is
/// lost, and the caller can continue to read. A truncated body fails with [`io::ErrorKind::UnexpectedEof`], and after
/// [`Client::shut_down`] each read fails with [`io::ErrorKind::ConnectionAborted`].
pub struct Stream {
    reader: ureq::BodyReader<'static>,
    content_type: String,
    client: Client,
    /// Keeps the connection pool alive, so that `shut_down` can close this stream even after the credentials have
    /// changed.
    _agents: Arc<Agents>,
}

impl Stream {
    /// The `Content-Type` header; empty if absent.
    pub fn content_type(&self) -> &str {
        &self.content_type
    }
}

impl Read for Stream {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let result = self.reader.read(buf);
        // A shutdown can look like the end of the body. Return an error, so that a partial body does not appear
        // complete.
        let has_ended = result.as_ref().map_or(true, |count| *count == 0 && !buf.is_empty());
        if has_ended && self.client.is_shut_down() {
            return Err(io::Error::new(io::ErrorKind::ConnectionAborted, Error::ShutDown.to_string()));
        }
        match result {
            // Not `TimedOut`, after which the caller would read again.
            Err(error) if matches!(ureq_error(&error), Some(ureq::Error::Timeout(ureq::Timeout::Global))) => {
                Err(io::Error::other(crate::tls::explain(&error.into())))
            }
            Err(error) if is_timeout(&error) => Err(io::Error::new(io::ErrorKind::TimedOut, "timed out")),
            result => result,
        }
    }
}

impl fmt::Debug for Stream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Stream").field("content_type", &self.content_type).finish_non_exhaustive()
    }
}

/// Sends a request. `within` is the timeout for the response headers, and for each read of the body.
fn run<B: ureq::AsSendBody>(
    agent: &ureq::Agent,
    request: http::Request<B>,
    within: Duration,
) -> Result<Head, ureq::Error> {
    let request = agent.configure_request(request);
    agent.run(request.timeout_recv_response(Some(within)).timeout_per_read(Some(within)).build())
}

/// Whether `error` is a timeout. This includes ureq's own timeouts, which ureq wraps in an error of kind `Other`.
fn is_timeout(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::TimedOut || matches!(ureq_error(error), Some(ureq::Error::Timeout(_)))
}

fn ureq_error(error: &io::Error) -> Option<&ureq::Error> {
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

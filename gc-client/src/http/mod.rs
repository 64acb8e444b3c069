//! The minimal client: [`Client`] sends requests within its limits, and retries reads. It knows nothing about
//! resources.

mod body;
mod exchange;
mod message;
mod outages;
mod overload;
mod ping;
pub(crate) mod rate_token;
pub(crate) mod request_counts;
pub(crate) mod retry;
mod stream;
pub(crate) mod timeout_reader;
mod upgrade;
mod warnings;

use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

pub use ureq::http::{HeaderMap, Method, StatusCode};

use self::exchange::{Failure, FailureKind, Server};
use self::message::invalid;
pub(crate) use self::message::{ACCEPT_JSON, format_of, require_success};
pub use self::message::{Request, Response};
pub use self::stream::Stream;
use crate::http::outages::Outages;
use crate::http::retry::Retry;
use crate::http::warnings::Warnings;
use crate::limits::gate::Gate;
use crate::limits::options::Options;
use crate::login::config::Config;
use crate::login::session::{self, Session, Snapshot};
use crate::settings::error::ConfigError;
use crate::{Error, RequestCounts};

/// A blocking client for one API server.
///
/// Clones are cheap and share connections, limits and credentials. Any number of threads can use a client at once.
#[derive(Clone)]
pub struct Client {
    inner: Arc<Inner>,
    response_timeout: Duration,
    /// `None` unless [`Client::listing_if_get_is_forbidden`] was called. True once a list has stood in for a GET.
    pub(crate) reads_by_lists: Option<Arc<AtomicBool>>,
    /// `None` unless [`Client::checking_cached_reads`] was called.
    pub(crate) read_source: Option<Arc<Mutex<ReadSource>>>,
    /// Whether the requests check an earlier read. A wait for the rate limit would look like a slow answer to that.
    pub(crate) continues_read: bool,
    /// See [`Client::urgent`].
    is_urgent: bool,
}

/// What the server's version says about its answers to a GET.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum ReadSource {
    #[default]
    Unknown,
    Storage {
        asked_at: Instant,
    },
    /// This stays, because during an upgrade, each request can reach another version.
    Cache,
}

struct Inner {
    server: Server,
    gate: Gate,
    session: Session,
    outages: Outages,
    has_tls: bool,
    /// Whether a discovery has shown one of Kubernetes' own API groups.
    has_seen_kubernetes_group: AtomicBool,
    clock_skew_s: AtomicI64,
    watched_namespace: String,
    /// The limit for [`Client::with_response_timeout`].
    response_timeout_max: Duration,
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
        let server = Server {
            base: config.server().to_owned(),
            is_command: config.is_command,
            counts: RequestCounts::default(),
            warnings: Warnings::default(),
        };
        let response_timeout = options.response_timeout.max(config.request_timeout.unwrap_or_default());
        let inner = Inner {
            server,
            gate,
            session,
            outages: Outages::default(),
            has_tls: !config.tls.is_plain,
            has_seen_kubernetes_group: AtomicBool::new(false),
            clock_skew_s: AtomicI64::new(0),
            watched_namespace: config.watched_namespace().into(),
            response_timeout_max: response_timeout,
        };
        Ok(Client {
            inner: Arc::new(inner),
            response_timeout,
            reads_by_lists: None,
            read_source: None,
            continues_read: false,
            is_urgent: false,
        })
    }

    pub(crate) fn has_seen_kubernetes_group(&self) -> &AtomicBool {
        &self.inner.has_seen_kubernetes_group
    }

    /// For how many seconds the server's clock was ahead of the local one at the last [discovery](crate::discover).
    /// It is 0 until a discovery has told the time.
    pub fn clock_skew_s(&self) -> i64 {
        self.inner.clock_skew_s.load(Ordering::Relaxed)
    }

    pub(crate) fn measure_clock(&self, response: &Response) {
        if let Some(server_ms) = response.server_time_ms() {
            let local_s = jiff::Timestamp::now().as_second();
            self.inner.clock_skew_s.store(server_ms / 1_000 - local_s, Ordering::Relaxed);
        }
    }

    pub(crate) fn watched_namespace(&self) -> &str {
        &self.inner.watched_namespace
    }

    /// Returns a handle to the same client with a different [`Options::response_timeout`]. `timeout` is capped at the
    /// value that the client was created with.
    #[must_use]
    pub fn with_response_timeout(&self, timeout: Duration) -> Client {
        let response_timeout = timeout.min(self.inner.response_timeout_max);
        Client { response_timeout, ..self.clone() }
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
    /// closed connection or after a 429 or 5xx with a `Retry-After`. Without that header, a 429, 500, 502 or 503 is
    /// retried twice.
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
        permission: Permission<'_>,
    ) -> Result<Response, Error> {
        self.send_with(request, Retry::default(), permission)
    }

    /// Like [`send_ok`](Client::send_ok), but returns a 429 or 503 at once instead of waiting and retrying. Meant for
    /// callers that have other work to do. A command has none, so with a configuration from
    /// [`Config::load_like_kubectl`] this is the same as `send_ok`.
    pub fn send_without_waiting(&self, request: &Request<'_>) -> Result<Response, Error> {
        let retry =
            if self.inner.server.is_command { Retry::like_kubectl() } else { Retry::without_waiting() };
        require_success(self.send_with(request, retry, &reads_only)?)
    }

    /// Sends a request, with retries for GETs. For any other method, calls `permission` right before sending, and does
    /// not send the request if that call fails.
    fn send_with(
        &self,
        request: &Request<'_>,
        mut retry: Retry,
        permission: Permission<'_>,
    ) -> Result<Response, Error> {
        let _permit =
            if self.continues_read { self.gate().acquire_in_advance()? } else { self.gate().acquire()? };
        loop {
            let seat = self.take_seat()?;
            let current = self.inner.session.current(&self.inner.gate)?;
            if request.method != Method::GET {
                permission(request)?;
            }
            let outcome =
                self.inner.server.exchange(&current, request, &current.agents.api, self.response_timeout);
            if let Ok(response) = &outcome {
                self.adjust_seats(request, response.code, &response.content_type);
            }
            drop(seat);
            match outcome {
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
            reads_only(request)?;
        }
        let current = self.inner.session.current(&self.inner.gate)?;
        let mut outcome = self.inner.server.exchange(&current, request, &current.agents.probe, within);
        if let Err(Failure { kind: FailureKind::TimedOut, error: slow }) = outcome {
            let new = self.inner.session.unconnected()?;
            outcome = self.inner.server.exchange(&new, request, &new.agents.probe, within);
            match &outcome {
                Ok(_) => self.replace_connections(&new, &slow),
                Err(_) if self.inner.gate.is_closed() => return Err(Error::ShutDown),
                Err(_) => return Err(slow),
            }
        }
        match outcome {
            Ok(response) if response.code < 300 => Ok(response),
            // The probe has failed in another way. Fall back to `send`, which retries and renews credentials.
            _ => self.send(request),
        }
    }

    fn replace_connections(&self, new: &Snapshot, cause: &Error) {
        log::warn!("{cause}; a new connection works, so all others are replaced");
        self.inner.session.reconnect(new);
    }

    /// Aborts all requests and streams. From now on every call returns [`Error::ShutDown`].
    pub fn shut_down(&self) {
        self.inner.gate.close();
        self.inner.session.shut_down();
    }

    /// Returns the retry state for a new read.
    pub(crate) fn retry(&self) -> Retry {
        if self.inner.server.is_command { Retry::like_kubectl() } else { Retry::default() }
    }

    /// The timeout for the response headers of a command's list, or `None` for a controller.
    pub(crate) fn command_timeout(&self) -> Option<Duration> {
        self.inner.server.is_command.then_some(self.response_timeout)
    }

    /// Returns the server's warnings about changes since the last call, for example those of an admission policy. Only
    /// a client with a configuration from [`Config::load_like_kubectl`] keeps them.
    pub fn take_warnings(&self) -> Vec<String> {
        self.inner.server.warnings.take()
    }

    /// When the client certificate in use expires. `None` if there is none, or if the client has other credentials,
    /// such as a token or an exec plugin.
    pub fn certificate_expiry(&self) -> Option<jiff::Timestamp> {
        self.inner.session.certificate_expiry()
    }

    /// The counters of this client's HTTP requests.
    pub fn request_counts(&self) -> RequestCounts {
        self.inner.server.counts.clone()
    }

    pub(crate) fn gate(&self) -> &Gate {
        &self.inner.gate
    }

    /// How many times lists and watches have seen the server recover from an outage.
    pub(crate) fn ended_outages(&self) -> u64 {
        self.inner.outages.ended()
    }

    /// Returns an [`Error::Transport`] for `request` that names the server.
    pub(crate) fn transport_error(&self, request: &str, cause: String) -> Error {
        self.inner.server.transport_error(request, cause)
    }

    pub(crate) fn is_shut_down(&self) -> bool {
        self.inner.gate.is_closed()
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("server", &self.inner.server.base).finish_non_exhaustive()
    }
}

/// Decides whether a request other than a GET may be sent.
type Permission<'p> = &'p dyn Fn(&Request<'_>) -> Result<(), Error>;

fn reads_only(request: &Request<'_>) -> Result<(), Error> {
    Err(invalid(request, "this client only reads; changes need a Writer"))
}

impl Inner {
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

//! Opens and reads the long responses of lists and watches.

use std::fmt;
use std::io::{self, Read};
use std::sync::Arc;
use std::time::{Duration, Instant};

use ureq::http;

use super::Client;
use super::body::Body;
use super::exchange::{Delivery, Failure, Head, header, is_timeout, ureq_error};
use super::message::{Request, invalid};
use crate::Error;
use crate::login::session::Agents;

/// The stack size of a thread that opens a stream. A TLS handshake needs less than a twentieth of it.
const OPENER_STACK_BYTES: usize = 1 << 20;

impl Client {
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
        self.open_in(Delivery::Whole, path, accept, within)
    }

    /// Opens a stream for a watch. The connection uses smaller buffers than for a list, because watches are idle most
    /// of the time.
    ///
    /// # Errors
    ///
    /// As [`Client::open`].
    pub fn open_watch(&self, path: &str, accept: &str, within: Duration) -> Result<Stream, Error> {
        self.urgent().open_in(Delivery::Events, path, accept, within)
    }

    fn open_in(
        &self,
        delivery: Delivery,
        path: &str,
        accept: &str,
        within: Duration,
    ) -> Result<Stream, Error> {
        let request = Request::get(path, accept);
        let mut retry = self.retry();
        loop {
            // The server has done most of its work when it sends the headers.
            let _seat = self.take_seat()?;
            let current = self.inner.session.current(&self.inner.gate)?;
            let sent_at = Instant::now();
            let pool = match delivery {
                Delivery::Whole => &current.agents.list,
                Delivery::Events => &current.agents.watch,
            };
            let start = || self.inner.server.start(&current, &request, pool, within, delivery);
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
            let content_type = header(&response, http::header::CONTENT_TYPE);
            self.adjust_seats(&request, response.status().as_u16(), &content_type);
            if response.status().is_success() {
                let reader = Body::new(response, u64::MAX);
                return Ok(Stream { reader, content_type, client: self.clone(), _agents: current.agents });
            }
            let response = self.inner.server.finish(response, &request).map_err(|failure| failure.error)?;
            if response.code == 401 && self.inner.renew(&mut retry, &current)? {
                continue;
            }
            return Err(response.status().into());
        }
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

/// The streamed response body of a list or a watch.
///
/// A read fails with [`io::ErrorKind::TimedOut`] after the timeout that was passed to [`Client::open`]. No byte is
/// lost, and the caller can continue to read. A truncated body fails with [`io::ErrorKind::UnexpectedEof`], and after
/// [`Client::shut_down`] each read fails with [`io::ErrorKind::ConnectionAborted`].
pub struct Stream {
    reader: Body,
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
                Err(io::Error::other(crate::tls::connector::explain(&error.into())))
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

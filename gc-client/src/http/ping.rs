//! Detects that one of several API servers behind a load balancer has stopped answering.
//!
//! A watch on such a server looks like a watch without changes, and HTTP/1.1 cannot send a ping on its connection. The
//! client therefore pings some spare connections, which the balancer spreads over the same servers as the watches.

use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, bounded};
use ureq::http::{HeaderValue, header};

use super::exchange::FailureKind;
use super::{Client, Request};
use crate::Error;
use crate::login::session::{PING_CONNECTIONS, Snapshot};

/// By default, every user may read this path, and API Priority and Fairness does not queue the request. Without the
/// check of etcd, even a busy server answers soon. Upstream's audit policy drops `/healthz`, but not `/livez`.
const PING_PATH: &str = "/healthz?exclude=etcd";

/// After this many intervals, a ping has timed out.
const TIMEOUT_INTERVALS: u32 = 5;

/// For this many intervals after a replacement, no ping leads to another. A balancer that chooses a server for each
/// request can lose pings on any connection, so more replacements would only add load.
const PAUSE_INTERVALS: u32 = 30;

/// One of this many pings closes its connection, so that a server that was added later gets pings too. With this
/// number, the connections are closed in turns.
const PINGS_PER_RENEWAL: usize = 2 * PING_CONNECTIONS + 1;

impl Client {
    /// Pings one of eight spare connections after each `interval`, until the client is shut down.
    ///
    /// If a ping gets no response for five intervals, although a later ping on a new connection succeeds, the client
    /// replaces all connections, as in [`Client::probe`]. A server that is slow or down keeps its connections. Pings do
    /// not count against `max_in_flight` and `qps`.
    ///
    /// Without TLS, this returns at once: only a handshake shows that a connection has ever reached a running server.
    pub fn ping_connections(&self, interval: Duration) {
        if !self.can_ping() {
            return;
        }
        let mut replaced_at: Option<Instant> = None;
        for number in 1.. {
            if self.gate().pause(interval).is_err() {
                return;
            }
            let may_replace =
                replaced_at.is_none_or(|at| interval.saturating_mul(PAUSE_INTERVALS) <= at.elapsed());
            if let Some(error) = self.find_dead_connection(number, interval)
                && may_replace
                && let Ok(new) = self.inner.session.unconnected()
            {
                self.replace_connections(&new, &error);
                replaced_at = Some(Instant::now());
            }
        }
    }

    /// Whether [`Client::ping_connections`] sends pings. If so, a running server answers some request every few
    /// intervals, which [`Client::request_counts`] shows.
    pub fn can_ping(&self) -> bool {
        self.inner.has_tls
    }

    /// Sends the ping with this number, and returns its error if the connection is dead. Other errors are ignored,
    /// because the requests that do the work report them too.
    fn find_dead_connection(&self, number: usize, interval: Duration) -> Option<Error> {
        let mut current = self.inner.session.current(self.gate()).ok()?;
        if number.is_multiple_of(PINGS_PER_RENEWAL) {
            let close = (header::CONNECTION, HeaderValue::from_static("close"));
            current.headers = current.headers.iter().cloned().chain([close]).collect();
        }
        let agent = &current.agents.pings[number % PING_CONNECTIONS];
        let timeout = interval.saturating_mul(TIMEOUT_INTERVALS);
        let (in_flight, ended) = bounded(0);
        // Both pings must be in flight together. Otherwise the end of a server's pause would look like a new connection
        // that works better than the old one.
        thread::scope(|scope| {
            let builder = thread::Builder::new().name("ping".into());
            let second =
                builder.spawn_scoped(scope, || self.is_overtaken(&current, &ended, interval)).ok()?;
            let outcome = self.inner.server.exchange(&current, &Request::get(PING_PATH, ""), agent, timeout);
            drop(in_flight);
            let is_overtaken = second.join().ok()?;
            let failure = outcome.err()?;
            (failure.kind == FailureKind::TimedOut && is_overtaken).then_some(failure.error)
        })
    }

    /// Pings new connections while the first ping is late. Returns whether one has succeeded while the first ping still
    /// had a whole interval left. Several are tried, because the balancer may still choose the server that has stopped.
    fn is_overtaken(&self, current: &Snapshot, ended: &Receiver<()>, interval: Duration) -> bool {
        let began = Instant::now();
        let request = Request::get(PING_PATH, "");
        let intervals_max = TIMEOUT_INTERVALS - 1;
        for intervals in 1..intervals_max {
            let wait = interval.saturating_mul(intervals).saturating_sub(began.elapsed());
            if ended.recv_timeout(wait) != Err(RecvTimeoutError::Timeout) {
                return false;
            }
            let outcome = self.inner.server.exchange(current, &request, &current.agents.unpooled, interval);
            if outcome.is_ok_and(|response| response.code < 300) {
                return began.elapsed() <= interval.saturating_mul(intervals_max);
            }
        }
        false
    }
}

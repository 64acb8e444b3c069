//! Runs the decisions of [`Handshakes`] for the threads of one client.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use ureq::http::Uri;
use ureq::http::uri::Authority;

use crate::limits::handshakes::{HandshakeEnd, HandshakeId, Handshakes, Limited};

/// The one budget for the new connections of requests, watches, pings and hedges.
#[derive(Debug)]
pub(crate) struct ConnectionBudget {
    /// The host and port of the API server.
    server: Option<Authority>,
    handshakes: Mutex<Handshakes>,
    ended: Condvar,
    start: Instant,
}

/// Permission for one handshake. It counts as failed unless [`HandshakePermit::connected`] is called.
pub(super) struct HandshakePermit<'a> {
    budget: &'a ConnectionBudget,
    id: HandshakeId,
    end: HandshakeEnd,
}

impl ConnectionBudget {
    pub(crate) fn new(server_url: &str, limited: Limited) -> ConnectionBudget {
        ConnectionBudget {
            server: server_url.parse().ok().and_then(|url: Uri| url.authority().cloned()),
            handshakes: Mutex::new(Handshakes::new(limited)),
            ended: Condvar::new(),
            start: Instant::now(),
        }
    }

    /// Whether `uri` leads to the API server, and not to a proxy.
    pub(super) fn covers(&self, uri: &Uri) -> bool {
        uri.authority() == self.server.as_ref()
    }

    /// Blocks until the first handshake of a connection may begin. `None` if that takes longer than `within`.
    pub(super) fn wait(&self, within: Duration) -> Option<HandshakePermit<'_>> {
        let asked_at = Instant::now();
        let mut handshakes = self.lock();
        loop {
            if let Some(id) = handshakes.begin(self.start.elapsed()) {
                drop(handshakes);
                // The end of one handshake can let several others begin.
                self.ended.notify_one();
                return Some(self.permit(id));
            }
            let remaining = within.checked_sub(asked_at.elapsed())?;
            handshakes =
                self.ended.wait_timeout(handshakes, remaining).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    fn permit(&self, id: HandshakeId) -> HandshakePermit<'_> {
        HandshakePermit { budget: self, id, end: HandshakeEnd::Failed }
    }

    fn lock(&self) -> MutexGuard<'_, Handshakes> {
        self.handshakes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<'a> HandshakePermit<'a> {
    /// The permit for a hedge of this late handshake, if one is available now.
    pub(super) fn hedge(&self) -> Option<HandshakePermit<'a>> {
        let id = self.budget.lock().begin_hedge(self.id, self.budget.start.elapsed())?;
        Some(self.budget.permit(id))
    }

    pub(super) fn connected(mut self) {
        self.end = HandshakeEnd::Connected;
    }
}

impl Drop for HandshakePermit<'_> {
    fn drop(&mut self) {
        self.budget.lock().end(self.id, self.end, self.budget.start.elapsed());
        self.budget.ended.notify_one();
    }
}

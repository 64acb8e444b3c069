//! Counts the HTTP requests of a client.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use crate::{Method, StatusCode};

/// The method of a request, and the status of its response. The status is `None` if there was no response.
type Outcome = (Method, Option<StatusCode>);

/// The number of HTTP requests that a [`Client`](crate::Client) and its clones have sent. Lists, watches and each retry
/// count. Clones refer to the same counters.
#[derive(Clone, Debug, Default)]
pub struct RequestCounts {
    outcomes: Arc<Mutex<Vec<(Outcome, u64)>>>,
    begun: Arc<AtomicU64>,
}

impl RequestCounts {
    pub(crate) fn begin(&self) {
        self.begun.fetch_add(1, Ordering::Relaxed);
    }

    /// The number of all requests, including those that still wait for a connection or a response.
    pub fn begun(&self) -> u64 {
        self.begun.load(Ordering::Relaxed)
    }

    pub(crate) fn add(&self, method: &Method, status: Option<StatusCode>) {
        let mut counts = self.outcomes.lock().unwrap_or_else(PoisonError::into_inner);
        let outcome = (method.clone(), status);
        match counts.iter_mut().find(|(it, _)| *it == outcome) {
            Some((_, count)) => *count += 1,
            None => counts.push((outcome, 1)),
        }
    }

    /// The current counts by method and status. The status is `None` for requests that got no response.
    pub fn snapshot(&self) -> Vec<((Method, Option<StatusCode>), u64)> {
        self.outcomes.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

//! Counts the HTTP requests of a client.

use std::sync::{Arc, Mutex, PoisonError};

use crate::{Method, StatusCode};

/// The method of a request, and the status of its response. The status is `None` if there was no response.
type Outcome = (Method, Option<StatusCode>);

/// The number of HTTP requests that a [`Client`](crate::Client) and its clones have sent. Lists, watches and each retry
/// count. Clones refer to the same counters.
#[derive(Clone, Debug, Default)]
pub struct RequestCounts(Arc<Mutex<Vec<(Outcome, u64)>>>);

impl RequestCounts {
    pub(crate) fn add(&self, method: &Method, status: Option<StatusCode>) {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let outcome = (method.clone(), status);
        match counts.iter_mut().find(|(it, _)| *it == outcome) {
            Some((_, count)) => *count += 1,
            None => counts.push((outcome, 1)),
        }
    }

    /// The current counts by method and status. The status is `None` for requests that got no response.
    pub fn snapshot(&self) -> Vec<((Method, Option<StatusCode>), u64)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

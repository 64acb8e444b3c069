//! Finds out whether the API server can read its storage. If etcd hangs, watches stay open and are only silent.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use gc_client::{Client, Request};
use gc_threads::lock;

/// Together, these let the live page notice an outage within 15 s, and keep its events less than 10 s apart.
const PAUSE: Duration = Duration::from_secs(4);
const TIMEOUT: Duration = Duration::from_secs(5);

/// All open pages share the result of one request.
#[derive(Default)]
pub(crate) struct StorageProbe {
    next_at: Mutex<Option<Instant>>,
    has_failed: AtomicBool,
}

impl StorageProbe {
    /// `namespace` is the only one that is watched, or empty.
    pub(crate) fn is_readable(&self, client: &Client, namespace: &str) -> bool {
        let mut next_at = lock(&self.next_at);
        if *next_at <= Some(Instant::now()) {
            *next_at = Some(Instant::now() + TIMEOUT + PAUSE);
            drop(next_at);
            // Without a resourceVersion, even a list from the watch cache asks etcd for its present version.
            let namespace = if namespace.is_empty() { "default" } else { namespace };
            let path = format!(
                "/api/v1/namespaces/{namespace}/configmaps?fieldSelector=metadata.name%3Dgc-daemon-probe"
            );
            let reply = client.with_response_timeout(TIMEOUT).send(&Request::get(&path, "application/json"));
            // A refusal says nothing about the storage.
            self.has_failed.store(!reply.is_ok_and(|response| response.code < 500), Ordering::Relaxed);
            *lock(&self.next_at) = Some(Instant::now() + PAUSE);
        }
        !self.has_failed.load(Ordering::Relaxed)
    }
}

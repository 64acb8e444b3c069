//! What the namespace controller adds to `/metrics` and `/status`.

use gc_graph::Uid;
use gc_queue::{Queue, Snapshot};
use gc_telemetry::reporter::Reporter;

/// The queue of terminating namespaces. It is reported even if the controller does not run.
#[derive(Debug, Default)]
pub struct NamespaceQueue(pub(crate) Queue<Uid>);

impl Reporter for NamespaceQueue {
    fn cache_entries(&self) -> Option<(&'static str, usize)> {
        Some(("terminating_namespaces", self.0.items_len()))
    }

    fn queue(&self) -> Option<(&'static str, Snapshot)> {
        Some(("namespace", self.0.metrics()))
    }
}

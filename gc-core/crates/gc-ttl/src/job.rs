//! The identity of a job.

use std::fmt;

use gc_api::MetaRef;
use gc_graph::Uid;
use serde::{Deserialize, Serialize};

/// A finished object that waits for its TTL. [`Engine::take_due`](crate::Engine::take_due) returns it for an
/// [`Attempt`](crate::Attempt).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Job {
    /// Empty for a cluster-scoped object.
    pub namespace: String,
    /// The object's name.
    pub name: String,
    /// The object's UID. Another object with the same name is a different job.
    pub uid: Uid,
    /// When the job is due as last observed, in Unix milliseconds, or `None` if the due time is unknown.
    pub due_ms: Option<i64>,
}

impl Job {
    pub(crate) fn new(meta: &MetaRef<'_>) -> Job {
        let (namespace, name, uid) = (meta.namespace.into(), meta.name.into(), Uid::new(meta.uid));
        Job { namespace, name, uid, due_ms: None }
    }
}

impl fmt::Display for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

//! The properties that the simulation checks.

/// A property that the simulation checks. Each variant describes its violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Check {
    /// An object was deleted although it has no owner references, or an owner is neither absent nor in foreground
    /// deletion.
    LiveOwner,
    /// A dependent was deleted although its owner was deleted with the Orphan policy.
    OrphanDeleted,
    /// An owner's `orphan` finalizer was removed while a dependent still referenced the owner. The collector had
    /// observed that reference.
    OrphanedTooEarly,
    /// Like `OrphanedTooEarly`, but the collector had not observed the reference yet.
    OrphanedBeforeShown,
    /// An owner has left the orphan record although it had lost its finalizer, and still had a dependent.
    RecordClearedTooEarly,
    /// An owner's `foregroundDeletion` finalizer was removed although the collector knew of a blocking dependent, or
    /// before the initial lists were complete.
    ForegroundTooEarly,
    /// The collector wrote to a malformed object (S9).
    MalformedWritten,
    /// The collector removed or reordered another controller's finalizer, removed a garbage collection finalizer
    /// from an object that is not terminating, or sent a DELETE with another policy than the finalizers ask for.
    Finalizers,
    /// An owner reference was removed although the owner is not absent, and not in foreground or Orphan deletion.
    ReferenceRemoved,
    /// A DELETE or PATCH lacks a required precondition: the UID or the resourceVersion.
    Precondition,
    /// The collector made a forbidden write that no other check covers, for example to a CRD.
    OtherWrite,
    /// An object that should have been deleted still exists.
    NotCollected,
    /// An object still has a finalizer of the collector, although nothing blocks its deletion.
    FinalizerLeft,
    /// An owner reference that should have been removed still exists.
    ReferenceLeft,
    /// A Job was deleted although it had not finished, had no TTL, or its TTL had not expired.
    ExpiredTooEarly,
    /// A Job whose TTL has expired still exists, and is not being deleted.
    ExpiredLeft,
    /// A claim or a volume lost its protection while it was in use, or a pod its grace period while its Node existed.
    InUseReleased,
    /// A deleted claim, volume or pod still waits although nothing blocks it, or a claim or a volume is not protected.
    InUseLeft,
    /// The collector never finishes its work.
    NoRest,
    /// The graph differs from the objects on the server.
    Graph,
    /// The graph has leaked a virtual node (a placeholder for an owner that was not observed).
    VirtualLeft,
    /// In an idle cluster, the collector starts an attempt, writes, or sends too many requests.
    Idle,
    /// The program panicked.
    Panic,
}

/// A check that failed.
#[derive(Clone, Debug)]
pub struct Violation {
    /// The property that was violated.
    pub check: Check,
    /// A description of what happened.
    pub what: String,
}

impl Check {
    pub(super) fn fail<T>(self, what: impl Into<String>) -> Result<T, Violation> {
        Err(Violation::new(self, what))
    }
}

impl Violation {
    pub(super) fn new(check: Check, what: impl Into<String>) -> Violation {
        Violation { check, what: what.into() }
    }
}

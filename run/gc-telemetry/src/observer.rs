//! How an optional part observes the collector. An observer only reads the state. It returns nothing but an audit ID,
//! so it cannot change a request or its reply.

use std::fmt::Debug;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use gc_api::{MetaBatch, Reply, Request, WatchEvent};
use gc_core::watches::{GraphBuilder, Input};
use gc_core::{AttemptStep, Reason, State, ttl};
use gc_fair::{Ending, RequestEnd};
use gc_graph::{SourceId, Uid};

/// A part of the program that observes the controllers. Its methods must be quick, because they delay the caller.
pub trait Observer: Debug + Send + Sync {
    /// Takes note of an event.
    fn observe(&self, event: &Event<'_>);

    /// Is called before each write, and can give it an ID. [`Event::Written`] follows.
    fn before_write(&self, _request: &Request, _reason: Option<Reason<'_>>) -> Option<AuditId> {
        None
    }

    /// Whether the observer needs [`Event::Step`] and [`Event::JobDecision`], which cost a copy of each reply.
    fn needs_decisions(&self) -> bool {
        false
    }
}

/// The value of the header `Audit-ID`, by which a write can be found in the API server's audit log.
#[derive(Debug)]
pub struct AuditId {
    /// The value of the header.
    pub text: String,
    /// The observer's own number for the write.
    pub number: u64,
}

/// Locks the state and sets its clock.
pub type LockState<'a> = &'a dyn Fn() -> MutexGuard<'a, State>;

/// What the controllers tell their observers. An event with a `state` comes while the state is locked.
#[allow(missing_docs, reason = "the comment of each variant explains its fields")]
pub enum Event<'a> {
    /// The event loop has started, or the leader has changed. `is_collecting` says whether this instance is the
    /// cluster's garbage collector.
    RoleChanged { is_standby: bool, is_collecting: bool },
    /// A watch event is about to be applied to the state.
    Watch { state: &'a State, source: SourceId, event: &'a WatchEvent<MetaBatch> },
    /// An input has been applied to the state.
    Applied { state: &'a State, input: &'a Input },
    /// An attempt of the garbage collector has made a step.
    Step { state: &'a State, step: &'a AttemptStep },
    /// The garbage collector has checked whether to delete an object.
    DeleteAttemptEnded { lock_state: LockState<'a>, uid: &'a Uid, ending: &'a Ending },
    /// A TTL controller has made a decision.
    JobDecision { input: &'a ttl::Input, decision: &'a str },
    /// A write has ended, or was skipped in a dry run.
    Written {
        request: &'a Request,
        reason: Option<Reason<'a>>,
        audit_id: Option<&'a AuditId>,
        reply: &'a Reply,
        end: RequestEnd,
    },
    /// The log has summarized the deletions of this period, instead of naming each.
    DeletionsSummarized(Duration),
    /// The event loop has started, or a second has passed.
    Tick { lock_state: LockState<'a>, builder: &'a GraphBuilder },
    /// The shutdown begins. The watches still run.
    Stopping,
    /// All controllers have stopped.
    Stopped,
}

/// All observers of one daemon.
#[derive(Debug, Default)]
pub struct Observers(pub Vec<Arc<dyn Observer>>);

impl Observers {
    /// Passes an event to each observer.
    pub fn notify(&self, event: &Event<'_>) {
        for observer in &self.0 {
            observer.observe(event);
        }
    }

    /// The ID of the first observer that gives the write one.
    pub fn before_write(&self, request: &Request, reason: Option<Reason<'_>>) -> Option<AuditId> {
        self.0.iter().find_map(|observer| observer.before_write(request, reason))
    }

    /// See [`Observer::needs_decisions`].
    pub fn need_decisions(&self) -> bool {
        self.0.iter().any(|observer| observer.needs_decisions())
    }
}

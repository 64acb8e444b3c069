//! What the event loop and the workers share.

use std::fmt::Display;
use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use crossbeam_channel::Sender;
use gc_api::{Finding, HUGE_OBJECT_THRESHOLD, Reply, Request, Target};
use gc_client::wire::Parts;
use gc_core::orphan_record::RecordEvent;
use gc_core::recording::{AttemptStep, Entry};
use gc_core::watches::Input;
use gc_core::{Reason, State};
use gc_fair::{Class, Job, Work, WriteGroup};
use gc_graph::Uid;
use gc_queue::Queue;
use gc_telemetry::failures::Failures;
use gc_telemetry::health::Health;
use gc_telemetry::sources::GraphChanges;
use gc_threads::lock;

use super::record_signals::RecordSignals;
use super::shared_reads::Reads;
use crate::context::Context;
use crate::not_sent::NotSent;
use crate::pause::Pause;
use crate::scheduler::{PermitGuard, SharedScheduler};
use crate::scheduling::Scheduling;
use crate::searches::Searches;
use crate::send::send_unless_paused;
use crate::state::{ControllerState, Reports};

/// The maximum number of owners in the orphan record. They take 40 to 140 KB, and an object's annotations may have 256.
const RECORDED_OWNERS_MAX: usize = 1_000;
/// How long a worker waits for the orphan record before it begins an attempt that may have to be repeated.
const RECORD_WAIT_MAX: Duration = Duration::from_secs(1);

/// What the event loop and the workers share.
#[derive(Debug)]
pub(crate) struct Shared {
    /// Metrics and pages read the state and the queues too.
    pub state: Arc<Mutex<State>>,
    pub to_delete: Queue<Uid>,
    pub to_orphan: Queue<Uid>,
    /// The origin of [`Shared::now`].
    pub start: Instant,
    pub health: Arc<Health>,
    pub failures: Arc<Failures>,
    pub changes: Arc<GraphChanges>,
    /// The limits on requests and searches.
    pub scheduling: Arc<Scheduling>,
    /// What the garbage collector shares with the other controllers.
    pub context: Arc<Context>,
    pub searches: Searches,
    pub pause: Pause,
    pub record_signals: RecordSignals,
    /// The last term of this instance as the leader that the state knows of.
    term: AtomicU64,
    /// Sends findings to the event loop, which applies them to the graph.
    pub(super) findings: Sender<Finding>,
    pub(super) owner_reads: Reads,
    /// Hashes a namespace name to its flow ID for fair queuing.
    hasher: RandomState,
}

impl Shared {
    /// Creates the shared state. `findings` is the channel from the workers to the event loop.
    pub(crate) fn new(owned: ControllerState, context: Arc<Context>, findings: Sender<Finding>) -> Shared {
        let ControllerState { state, to_delete, to_orphan, scheduling, start, reports, .. } = owned;
        let Reports { health, failures, changes } = reports;
        Shared {
            searches: Searches::new(
                context.clone(),
                state.clone(),
                to_orphan.clone(),
                scheduling.waiting_owners.clone(),
            ),
            state,
            to_delete,
            to_orphan,
            start,
            health,
            failures,
            changes,
            scheduling,
            context,
            pause: Pause::default(),
            record_signals: RecordSignals::new(),
            term: AtomicU64::new(0),
            findings,
            owner_reads: Reads::default(),
            hasher: RandomState::new(),
        }
    }

    /// The time since the daemon started, which is what `gc_core` uses as the current time.
    pub(crate) fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// Locks the state and sets the current time. Never hold this lock during a request.
    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        let mut state = lock(&self.state);
        state.set_now(self.now());
        // A worker can notice an election before the event loop does, and must not decide with the old orphan record.
        let term = self.context.leadership.term();
        if self.term.swap(term, Ordering::SeqCst) != term {
            let event = RecordEvent::Elected { capacity: RECORDED_OWNERS_MAX };
            state.apply_record_event(&event, &mut Vec::new());
            self.record(&state, || Input::OrphanRecord(event).into());
            self.record_signals.wake();
        }
        state
    }

    /// Blocks for a moment if the orphan record has to be read. This only saves requests: attempts check it too.
    pub(super) fn wait_for_record(&self) {
        let state = self.state();
        if state.is_record_unread() {
            self.record_signals.wake();
            drop(
                self.record_signals
                    .changed
                    .wait_timeout_while(state, RECORD_WAIT_MAX, |it| it.is_record_unread()),
            );
        }
    }

    /// Adds a state change to the recording, if `--record` is set. The caller must still hold the state lock.
    pub(crate) fn record(&self, state: &State, what: impl FnOnce() -> Entry) {
        if let Some(recording) = &self.context.recording {
            recording.record(state.now(), what());
        }
    }

    /// Runs one step of an attempt while the state is locked. With `--record`, also records the reply that the step
    /// received and its decision.
    pub(super) fn step<D: Display>(
        &self,
        recorded: AttemptStep,
        reply: Option<Reply>,
        step: impl FnOnce(&mut State, Duration, Option<Reply>) -> D,
    ) -> D {
        self.step_and_record_if(|_| true, recorded, reply, step)
    }

    /// Like [`Shared::step`], but records the step only if `is_recorded` returns true for its decision.
    pub(super) fn step_and_record_if<D: Display>(
        &self,
        is_recorded: impl FnOnce(&D) -> bool,
        recorded: AttemptStep,
        reply: Option<Reply>,
        step: impl FnOnce(&mut State, Duration, Option<Reply>) -> D,
    ) -> D {
        let copy = self.context.recording.as_ref().and_then(|_| reply.clone());
        let mut state = self.state();
        let now = state.now();
        let decision = step(&mut state, now, reply);
        if is_recorded(&decision) {
            self.record(&state, || {
                Entry::Step(Box::new(AttemptStep { reply: copy, decision: decision.to_string(), ..recorded }))
            });
        }
        decision
    }

    /// The flow ID of each object. Every namespace is a flow, and flows share the workers equally (F2).
    pub(super) fn flows<'u>(&self, uids: impl Iterator<Item = Option<&'u Uid>>) -> Vec<u64> {
        let state = lock(&self.state);
        let namespace = |uid| {
            let node = state.graph().get(uid)?;
            // A cluster-scoped owner that is known only from references uses the flow of its first dependent. Any
            // tenant can make up such owners, and their retries must not delay real cluster-scoped objects.
            let is_only_named = node.is_virtual() && node.namespace().is_empty();
            Some(node.dependents().next().filter(|_| is_only_named).unwrap_or(node).namespace())
        };
        uids.map(|uid| uid.and_then(namespace).map_or(0, |namespace| self.hasher.hash_one(namespace)))
            .collect()
    }

    pub(super) fn flow(&self, object: &Uid) -> u64 {
        self.flows([Some(object)].into_iter()).first().copied().unwrap_or_default()
    }

    pub(super) fn write_group(&self, resource: impl Hash, namespace: &str) -> WriteGroup {
        WriteGroup { resource: self.hasher.hash_one(resource), namespace: self.hasher.hash_one(namespace) }
    }

    /// Whether this object has more than [`HUGE_OBJECT_THRESHOLD`] owner references, according to the graph.
    pub(super) fn is_huge(&self, object: &Uid) -> bool {
        let state = lock(&self.state);
        state.graph().get(object).is_some_and(|node| node.named_owners().nth(HUGE_OBJECT_THRESHOLD).is_some())
    }

    /// Whether `--namespaces` excludes this object. An owner that is known only from references is never excluded,
    /// because its dependents need to know whether it exists.
    pub(super) fn is_excluded(&self, object: &Uid) -> bool {
        let Some(filter) = self.context.namespace_filter().filter(|it| !it.is_unlimited()) else {
            return false;
        };
        let state = lock(&self.state);
        state.graph().get(object).filter(|node| !node.is_virtual()).is_some_and(|node| {
            let is_namespace = (node.api_version(), node.kind()) == ("v1", "Namespace");
            !filter.has_namespace(if is_namespace { node.name() } else { node.namespace() })
        })
    }

    pub(crate) fn scheduler(&self) -> &SharedScheduler {
        &self.scheduling.scheduler
    }

    /// Takes a slot for the namespace of `object`. The error is the retry delay.
    pub(super) fn take_slot(&self, class: Class, object: &Uid) -> Result<PermitGuard<'_>, Duration> {
        self.scheduler().admit(Work::Slow { class, namespace: self.flow(object), name: 0 })
    }

    /// Takes the only slot of `class` for this name. The error is the retry delay.
    pub(super) fn take_slot_for_name(
        &self,
        class: Class,
        name: &Target,
    ) -> Result<PermitGuard<'_>, Duration> {
        let namespace = self.hasher.hash_one(&name.namespace);
        self.scheduler().admit(Work::Slow { class, namespace, name: self.hasher.hash_one(name) })
    }

    pub(super) fn queue(&self, job: Job) -> &Queue<Uid> {
        match job {
            Job::Delete => &self.to_delete,
            Job::Orphan => &self.to_orphan,
        }
    }

    pub(super) fn read(&self, target: &Target, parts: Parts<'_>) -> Result<Reply, NotSent> {
        // The reason is a placeholder: reads are not recorded in the journal.
        self.send(&Request::Read(target.clone()), Reason::DependentsDone, parts)
    }

    pub(super) fn send(
        &self,
        request: &Request,
        reason: Reason<'_>,
        parts: Parts<'_>,
    ) -> Result<Reply, NotSent> {
        send_unless_paused(&self.context, self.scheduler(), &self.pause, request, reason, parts)
    }

    /// Tells the workers to exit after their current request.
    pub(crate) fn stop(&self) {
        self.context.begin_stop();
        self.pause.end();
        self.to_delete.shut_down();
        self.to_orphan.shut_down();
    }
}

pub(super) fn parts_to_read(needs_owner_references: bool) -> Parts<'static> {
    if needs_owner_references { Parts::Metadata } else { Parts::WithoutOwners }
}

/// Whether the reply makes an attempt read the object again and start over.
pub(super) fn is_conflict(reply: &Reply) -> bool {
    matches!(reply, Reply::Conflict | Reply::Invalid(_))
}

//! The workers of the garbage collector: each takes a UID from a queue, runs an attempt and sends its requests.

use std::cell::Cell;
use std::fmt::Display;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crossbeam_channel::Sender;
use gc_client::RateToken;
use gc_client::wire::Parts;
use gc_core::journal::Reason;
use gc_core::recording::{AttemptId, AttemptStep, Entry};
use gc_core::{
    DeleteAttempt, Finding, OrphanAttempt, OrphanStep, Outcome, ReleaseAttempt, Reply, Request, RequestEnd,
    State, Step, Target, Why,
};
use gc_graph::{Effect, Node, Uid};
use gc_queue::Queue;
use gc_telemetry::failures::FAILURES_MIN;
use gc_telemetry::sources::Sources;
use gc_threads::{in_parallel, lock};
use hashbrown::{HashMap, HashSet};
use log::{debug, info, trace, warn};

use super::shared_reads::{LongAttempt, LongAttempts, Reads, SharedRead, ThreadShares};
use crate::context::Context;
use crate::scheduling::Scheduling;
use crate::searches::{Owner, Searches};
use crate::send;

/// The number of threads that orphan dependents, divided equally among the namespaces. An attempt's share is fixed when
/// it starts a batch of dependents. kube-controller-manager has no such limit, and needs a gigabyte of memory for 5,000
/// dependents.
const RELEASES_IN_PARALLEL: usize = 16;
/// How long a worker may spend orphaning one owner's dependents while other owners wait (F2).
const ORPHAN_TURN: Duration = Duration::from_secs(1);

/// The check of an owner scans all references to it. An owner with many references is therefore requeued with this
/// delay per reference, so that the scans take about 1% of the time at most.
const DELAY_PER_REFERENCE: Duration = Duration::from_micros(30);
/// The minimum retry delay for an owner with many references. Each different coordinate in these references needs its
/// own check, so the checks must be infrequent.
const RECHECK_DELAY_MIN: Duration = Duration::from_secs(10);
/// An owner with fewer incoming references than this gets the queue's normal back-off instead of `DELAY_PER_REFERENCE`.
const DELAYED_REFERENCES_MIN: usize = 1_000;

/// An attempt that reads more owners than this counts as long, and is limited by `LongAttempts`.
const OWNER_READS_MAX: usize = 16;
/// A long attempt prefetches owners in batches of this size, with [`OWNER_READERS`] threads. A proof of absence is
/// valid for only a few seconds, so the first proofs would expire if thousands of owners were read one by one.
const OWNERS_AT_ONCE: usize = 64;
const OWNER_READERS: usize = 8;
/// How long an attempt keeps its slot in `Shared::brief_attempts` if other namespaces wait for one. This is enough to
/// read hundreds of ordinary owners.
const BRIEF_TIME_MAX: Duration = Duration::from_secs(1);
/// Limits the retries after conflicts, because each retry may read all owners again (F2). The limit applies to long
/// delete attempts, and to orphan attempts that must yield their worker. The first retry is cheap, because it uses the
/// cached proofs of absence.
const LONG_CONFLICTS_MAX: usize = 1;
/// An object with more owner references than this is large, and uses the slots in `Shared::large_attempts`. A response
/// with such an object takes up to 15 MB (F3), and reading its owners can take minutes (F2).
const REFERENCES_MAX: usize = 1_000;

/// The retry delay for an orphaning owner that cannot join a search for dependents, because `Searches` has reached a
/// limit on waiting owners or their memory.
const SEARCH_DELAY: Duration = Duration::from_secs(1);
/// An orphaning owner is requeued when the search for its dependents ends, or after this timeout.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(60);

/// The retry delay for delete attempts while the event loop has not yet loaded the previous leader's held cascades.
const INHERIT_DELAY: Duration = Duration::from_secs(1);

/// A queue is purged of stale items, whose objects have left the graph, once its length exceeds twice the size of the
/// graph plus this number.
const STALE_ITEMS_KEPT: usize = 10_000;

/// [`Shared::apply`] frees the caller's buffer of effects if its capacity exceeds this number.
const EFFECTS_KEPT: usize = 4_096;

/// What the event loop and the workers share.
#[derive(Debug)]
pub(crate) struct Shared {
    /// The state and the queues. Metrics and the debug graph read them too.
    pub sources: Sources,
    /// The limits on requests and searches.
    pub scheduling: Arc<Scheduling>,
    /// What the garbage collector shares with the other controllers.
    pub context: Arc<Context>,
    /// Sends findings to the event loop, which applies them to the graph.
    findings: Sender<Finding>,
    owner_reads: Reads,
    /// The reads in flight that check whether a virtual node (an owner known only from references) exists. Many virtual
    /// nodes can share a name, so only one read per name runs at a time (F2).
    item_reads: Reads,
    /// For each object that is retried only to poll an owner, the number of its attempts up to the last successful
    /// poll. These attempts increase the back-off, but do not count as failures.
    polls: Mutex<HashMap<Uid, u32>>,
    pub searches: Searches,
    /// While this is true, no worker begins an attempt.
    paused: Mutex<bool>,
    resumed: Condvar,
    /// Hashes a namespace name to its flow ID for fair queuing.
    hasher: RandomState,
    long_attempts: LongAttempts,
    /// Slots with a time limit. An attempt falls back to these because `long_attempts` can stay full for minutes.
    brief_attempts: LongAttempts,
    /// Separate slots for large objects, so that other long attempts do not wait for them.
    large_attempts: LongAttempts,
    /// Limits how many owners may keep a worker for longer than [`ORPHAN_TURN`].
    long_orphanings: LongAttempts,
    /// Divides the [`RELEASES_IN_PARALLEL`] threads that orphan dependents: first among namespaces, then among the
    /// owners in each namespace (F2).
    releasing_owners: ThreadShares,
}

impl Shared {
    /// Creates the shared state. `findings` is the channel from the workers to the event loop.
    pub(crate) fn new(
        sources: Sources,
        scheduling: Arc<Scheduling>,
        context: Arc<Context>,
        findings: Sender<Finding>,
    ) -> Shared {
        let workers = context.settings.concurrent_gc_syncs;
        Shared {
            searches: Searches::new(context.clone(), &sources, scheduling.waiting_owners.clone()),
            long_attempts: LongAttempts::new(workers),
            brief_attempts: LongAttempts::new(workers).with_time_limit(BRIEF_TIME_MAX),
            large_attempts: LongAttempts::new(workers / 2),
            long_orphanings: LongAttempts::new(workers),
            sources,
            scheduling,
            context,
            findings,
            owner_reads: Reads::default(),
            item_reads: Reads::default(),
            polls: Mutex::default(),
            paused: Mutex::new(false),
            resumed: Condvar::new(),
            hasher: RandomState::new(),
            releasing_owners: ThreadShares::default(),
        }
    }

    /// Locks the state and sets the current time. Never hold this lock during a request.
    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        let mut state = lock(&self.sources.state);
        state.set_now(self.now());
        state
    }

    /// Adds a state change to the recording, if `--record` is set (R5d). The caller must still hold the state lock.
    pub(crate) fn record(&self, state: &State, what: impl FnOnce() -> Entry) {
        if let Some(recording) = &self.context.recording {
            recording.record(state.now(), what());
        }
    }

    /// Runs one step of an attempt while the state is locked. With `--record`, also records the reply that the step
    /// received and its decision.
    fn step<D: Display>(
        &self,
        recorded: AttemptStep,
        reply: Option<Reply>,
        step: impl FnOnce(&mut State, Duration, Option<Reply>) -> D,
    ) -> D {
        let copy = self.context.recording.as_ref().and_then(|_| reply.clone());
        let mut state = self.state();
        let now = state.now();
        let decision = step(&mut state, now, reply);
        self.record(&state, || {
            Entry::Step(Box::new(AttemptStep { reply: copy, decision: decision.to_string(), ..recorded }))
        });
        decision
    }

    /// Drains `effects`: queues the affected objects, and posts Kubernetes Events.
    pub(crate) fn apply(&self, effects: &mut Vec<Effect>) {
        let flows = self.flows(effects.iter().map(|effect| match effect {
            Effect::AttemptToDelete(uid)
            | Effect::AttemptToDeleteRateLimited(uid)
            | Effect::AttemptToOrphan(uid) => Some(uid),
            Effect::InvalidOwnerReference(_) | Effect::Absent(_) => None,
        }));
        for (effect, flow) in effects.drain(..).zip(flows) {
            match effect {
                Effect::AttemptToDelete(uid) => self.sources.to_delete.add_to_flow(uid, flow),
                Effect::AttemptToDeleteRateLimited(uid) => self.queue_rate_limited(uid, flow),
                Effect::AttemptToOrphan(uid) => self.sources.to_orphan.add_to_flow(uid, flow),
                Effect::InvalidOwnerReference(invalid) => {
                    debug!(
                        "{} names {} {}, which lives in namespace {:?}: such a reference never reaches its owner",
                        invalid.dependent,
                        invalid.reference.kind,
                        invalid.reference.name,
                        invalid.owner_namespace
                    );
                    self.context.recorder.invalid_owner_reference(&invalid);
                }
                // `gc_core::State` handles this effect itself.
                Effect::Absent(_) => {}
            }
        }
        if effects.capacity() > EFFECTS_KEPT {
            // Free the buffer after a spike, such as the deletion of an owner with 100,000 dependents.
            *effects = Vec::new();
        }
    }

    fn queue_deletes(&self, uids: &[Uid]) {
        for (uid, flow) in uids.iter().zip(self.flows(uids.iter().map(Some))) {
            self.sources.to_delete.add_to_flow(uid.clone(), flow);
        }
    }

    /// Queues an owner whose check may scan all references to it. A tenant can cause such checks again and again, so
    /// the delay grows with the number of references (F2).
    fn queue_rate_limited(&self, owner: Uid, flow: u64) {
        let references =
            lock(&self.sources.state).graph().get(&owner).map_or(0, Node::incoming_references_len);
        if references < DELAYED_REFERENCES_MIN {
            return self.sources.to_delete.add_rate_limited_to_flow(owner, flow);
        }
        let references = u32::try_from(references).unwrap_or(u32::MAX);
        let delay = DELAY_PER_REFERENCE.saturating_mul(references).max(RECHECK_DELAY_MIN);
        self.sources.to_delete.add_after_to_flow(owner, delay, flow);
    }

    /// The flow ID of each object. Every namespace is a flow, and flows share the workers equally (F2).
    fn flows<'u>(&self, uids: impl Iterator<Item = Option<&'u Uid>>) -> Vec<u64> {
        let state = lock(&self.sources.state);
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

    /// Takes one of the `slots` for the namespace of `object`. If none is available, returns the retry delay as the
    /// error.
    fn begin_long<'s>(&self, slots: &'s LongAttempts, object: &Uid) -> Result<LongAttempt<'s>, Duration> {
        slots.begin(self.flow(object), self.now())
    }

    /// Takes a slot in `long_attempts`. If other namespaces occupy all of those slots, takes one in `brief_attempts`.
    fn begin_long_or_brief(&self, object: &Uid) -> Result<LongAttempt<'_>, Duration> {
        let (long, brief) = (&self.long_attempts, &self.brief_attempts);
        let (flow, now) = (self.flow(object), self.now());
        // A namespace that has a brief slot must not also take a long one.
        if brief.is_running(flow) {
            return brief.begin(flow, now);
        }
        match long.begin(flow, now) {
            Err(delay) if !long.is_running(flow) => brief.begin(flow, now).map_err(|it| it.min(delay)),
            slot => slot,
        }
    }

    fn flow(&self, object: &Uid) -> u64 {
        self.flows([Some(object)].into_iter()).first().copied().unwrap_or_default()
    }

    /// Whether this object has more than `REFERENCES_MAX` owner references, according to the graph.
    fn is_large(&self, object: &Uid) -> bool {
        let state = lock(&self.sources.state);
        state.graph().get(object).is_some_and(|node| node.named_owners().nth(REFERENCES_MAX).is_some())
    }

    /// Drops old search results. If a queue is too long, also drops the items whose objects have left the graph (F3).
    /// Without this purge, an object whose owner references keep changing would fill the queue with the UIDs of its
    /// former owners.
    pub(crate) fn drop_stale_items(&self) {
        for queue in [&self.sources.to_delete, &self.sources.to_orphan] {
            let state = lock(&self.sources.state);
            if STALE_ITEMS_KEPT + 2 * state.graph().len() < queue.items_len() {
                queue.retain(|uid| state.graph().get(uid).is_some());
                lock(&self.polls).retain(|uid, _| state.graph().get(uid).is_some());
            }
        }
        self.searches.drop_old_results(lock(&self.sources.state).graph());
    }

    /// Tells the workers to exit after their current request.
    pub(crate) fn stop(&self) {
        self.context.begin_stop();
        self.resume();
        self.sources.to_delete.shut_down();
        self.sources.to_orphan.shut_down();
    }

    /// Pauses the workers: no attempt begins until [`Shared::resume`] is called.
    pub(crate) fn pause(&self) {
        *lock(&self.paused) = true;
    }

    /// Lets the workers continue.
    pub(crate) fn resume(&self) {
        *lock(&self.paused) = false;
        self.resumed.notify_all();
    }

    /// Whether the workers are paused.
    pub(crate) fn is_paused(&self) -> bool {
        *lock(&self.paused)
    }

    fn wait_while_paused(&self) {
        drop(self.resumed.wait_while(lock(&self.paused), |paused| *paused));
    }

    /// The time since the daemon started, which is what `gc_core` uses as the current time.
    pub(crate) fn now(&self) -> Duration {
        self.sources.journal.now()
    }

    fn read(&self, target: &Target, parts: Parts<'_>) -> Reply {
        // The reason is a placeholder: reads are not recorded in the journal.
        self.send(&Request::Read(target.clone()), Reason::DependentsDone, parts)
    }

    /// Checks whether the object of a virtual node exists. Postpones the attempt if another worker is reading the same
    /// name, because waiting for that read could occupy all workers.
    fn read_item(&self, item: &Target, parts: Parts<'_>) -> Reply {
        let Some(_reading) = self.item_reads.try_begin(item) else {
            let retry_after = self.item_reads.postpone(&item.namespace, self.now());
            let message = format!("{item} is being read for another UID");
            return Reply::TooManyRequests { retry_after, message };
        };
        self.read(item, parts)
    }

    /// Whether the request goes to the API server. The writes of a dry run do not.
    fn is_sent(&self, request: &Request) -> bool {
        matches!(request, Request::Read(_)) || self.context.writer.is_some()
    }

    fn send(&self, request: &Request, reason: Reason<'_>, parts: Parts<'_>) -> Reply {
        // Wait for the rate limit before taking a permit. Otherwise the circuit breaker would count the wait as the
        // server's response time.
        let Ok(_token) = self.is_sent(request).then(|| self.context.client.wait_for_token()).transpose()
        else {
            return Reply::Failed("not sent: the program stops".into());
        };
        let permit = match self.scheduling.permits.acquire(request) {
            Ok(permit) => permit,
            Err(not_sent) => return not_sent,
        };
        // The event loop may have paused the workers while this one waited for the permit. Do not send the write,
        // because the decision behind it may be stale (S7).
        if !matches!(request, Request::Read(_)) && self.is_paused() {
            permit.finish(RequestEnd::NotSent);
            return Reply::Failed("not sent: collection is paused".into());
        }
        let watch_lag = &self.context.metrics.watch_lag;
        if let Request::Delete { uid, .. } = request {
            watch_lag.delete_sent(uid, Instant::now());
        }
        let (reply, end) = send::send(&self.context, request, reason, parts, permit.response_timeout);
        permit.finish(end);
        if let Request::Delete { uid, .. } = request {
            watch_lag.delete_answered(uid, reply == Reply::Deleted, Instant::now());
        }
        match (request, &reply) {
            // `send::send` has already logged the deletion with its reason.
            (Request::Delete { .. }, Reply::Deleted | Reply::DryRun) => {}
            (Request::Patch { target, body, .. }, Reply::DryRun) => info!("would patch {target}: {body}"),
            (Request::Patch { target, body, .. }, Reply::Object(_)) => debug!("patched {target}: {body}"),
            _ => trace!("{request:?} -> {reply:?}"),
        }
        reply
    }
}

/// Starts workers until there are `wanted`, alternating between the two queues. Can be retried after an error.
///
/// # Errors
///
/// Returns the error of `spawn`, which is called with each thread's name and body.
pub(crate) fn start_missing(
    workers: &mut Vec<JoinHandle<()>>,
    wanted: usize,
    spawn: impl Fn(&str, fn(&Shared)) -> Result<JoinHandle<()>, String>,
) -> Result<(), String> {
    for i in workers.len()..wanted {
        let (queue, body): (_, fn(&Shared)) = match i % 2 {
            0 => ("delete", |shared| work(shared, &shared.sources.to_delete, attempt_to_delete)),
            _ => ("orphan", |shared| {
                work(shared, &shared.sources.to_orphan, |shared, uid, _| attempt_to_orphan(shared, uid));
            }),
        };
        workers.push(spawn(&format!("{queue}-{}", i / 2), body)?);
    }
    Ok(())
}

/// The worker loop. `attempt` returns `None` if the program stops before there is an outcome. It sets its last
/// parameter to [`DeleteAttempt::polls_owner`].
fn work(shared: &Shared, queue: &Queue<Uid>, attempt: fn(&Shared, &Uid, &mut bool) -> Option<Outcome>) {
    // The event loop starts the workers while collection is still paused.
    shared.wait_while_paused();
    shared.context.run_worker(queue, |item| {
        if shared.is_paused() {
            // Requeue the item, so that it does not count as being processed during the pause.
            item.requeue_after(Duration::ZERO);
            return shared.wait_while_paused();
        }
        let mut polls_owner = false;
        let Some(outcome) = attempt(shared, &item, &mut polls_owner) else { return };
        if polls_owner {
            trace!("{}: {outcome}", *item);
            let attempts = item.num_requeues() + 1;
            shared.sources.failures.record(&item, attempts, None);
            lock(&shared.polls).insert(Uid::clone(&item), attempts);
            item.retry();
            return;
        }
        let polls = lock(&shared.polls).get(&*item).copied().unwrap_or_default();
        let attempts = (item.num_requeues() + 1).saturating_sub(polls);
        log_outcome(&item, &outcome, attempts);
        match outcome {
            Outcome::Retry(reason) => {
                shared.sources.failures.record(&item, attempts, Some(&reason));
                item.retry();
            }
            // Do not clear the last error from the status page: the object is only postponed, and may fail again.
            Outcome::RetryAfter(delay, _) => item.requeue_after(delay),
            outcome => {
                shared.sources.failures.record(&item, attempts, None);
                lock(&shared.polls).remove(&*item);
                item.finish_ok();
                match outcome {
                    // Sending fails only when the program is stopping, so ignore the error.
                    Outcome::Found(finding) => _ = shared.findings.send(finding),
                    Outcome::Enqueue(uids) => shared.queue_deletes(&uids),
                    _ => {}
                }
            }
        }
    });
}

fn log_outcome(uid: &Uid, outcome: &Outcome, attempts: u32) {
    match outcome {
        Outcome::Retry(reason) if attempts.is_multiple_of(FAILURES_MIN) => {
            warn!("{uid} has failed {attempts} times and will be tried again: {reason}");
        }
        Outcome::Retry(_) | Outcome::RetryAfter(..) => debug!("{uid}: {outcome}"),
        _ => trace!("{uid}: {outcome}"),
    }
}

fn attempt_to_delete(shared: &Shared, uid: &Uid, polls_owner: &mut bool) -> Option<Outcome> {
    // An instance that is elected leader again can still have items queued from its last term. Postpone them until the
    // event loop has loaded the cascades that the previous leader held (R5g).
    if !shared.context.leadership.inherited_cascades().is_empty() {
        return Some(Outcome::RetryAfter(INHERIT_DELAY, "the held cascades are not known yet".into()));
    }
    let mut turn = None;
    // With a rate limit, the first request can wait for many seconds. A trial step shows whether there is a request.
    // The real attempt begins after the wait, so that its decision is fresh (S7).
    if shared.context.settings.is_rate_limited {
        let trial = |state: &mut State, now, reply| DeleteAttempt::new(uid.clone()).step(state, now, reply);
        match shared.step(AttemptStep::first(AttemptId::Delete(uid.clone())), None, trial) {
            Step::Done(outcome) => return Some(outcome),
            Step::Call(request) if !shared.is_sent(&request) => {}
            Step::Call(_) => turn = Some(shared.context.client.wait_for_turn().ok()?),
        }
    }
    run_delete(shared, uid, turn, polls_owner)
}

/// Runs a delete attempt. Its first request spends `turn`.
fn run_delete(
    shared: &Shared,
    uid: &Uid,
    mut turn: Option<RateToken<'_>>,
    polls_owner: &mut bool,
) -> Option<Outcome> {
    let mut attempt = DeleteAttempt::new(uid.clone());
    let (mut reply, mut reading, mut has_waited) = (None, None, false);
    let (mut budget, mut conflicts) = (ReadBudget::default(), 0);
    let mut read_ahead: HashMap<Target, (Duration, Reply)> = HashMap::new();
    let mut recorded = AttemptStep::first(AttemptId::Delete(uid.clone()));
    loop {
        let step = shared.step(recorded, reply.take(), |state, now, reply| attempt.step(state, now, reply));
        recorded = AttemptStep::next(AttemptId::Delete(uid.clone()));
        // If this worker has just read an owner, the step above has stored the result in the state. Wake the workers
        // that wait for that read.
        drop(reading.take());
        *polls_owner = attempt.polls_owner();
        let request = match step {
            Step::Done(outcome) => return Some(outcome),
            Step::Call(_) if shared.context.is_stopping() => return None,
            Step::Call(request) => request,
        };
        // Wait for another worker's read only once. If the owner is still unknown afterwards, this worker reads it.
        let has_waited_before = std::mem::take(&mut has_waited);
        if matches!(request, Request::Read(_))
            && !has_waited_before
            && let Err(delay) = budget.add_read(shared, &attempt)
        {
            return Some(wait_for_slot(delay));
        }
        if let Request::Read(owner) = &request
            && attempt.reads_owner()
            && !has_waited_before
        {
            if let Some(slot) = &mut budget.slot {
                if !read_ahead.contains_key(owner) {
                    // Other threads may send all of these reads, so do not keep other attempts waiting for the turn.
                    drop(turn.take());
                    match prefetch(shared, &attempt, slot) {
                        Ok(replies) => read_ahead = replies,
                        Err(outcome) => return Some(outcome),
                    }
                }
                // Keep the reply in the map: another reference may have the same name with a different UID.
                if let Some((sent_at, answer)) = read_ahead.get(owner).cloned() {
                    attempt.was_sent_at(sent_at);
                    recorded.sent_at = Some(sent_at);
                    reply = Some(answer);
                    continue;
                }
            }
            match shared.owner_reads.begin(owner) {
                SharedRead::Ended => {
                    has_waited = true;
                    continue;
                }
                SharedRead::Late => {
                    reply = Some(shared.scheduling.permits.postpone(&owner.resource));
                    continue;
                }
                SharedRead::Send(begun) => reading = Some(begun),
            }
        }
        // Discard the prefetched replies. If this request leads to a conflict, the attempt decides again and needs
        // fresh reads.
        read_ahead.clear();
        let parts = parts_to_read(attempt.needs_owner_references());
        reply = Some(match &request {
            // `read_item` allows one read per name at a time. Do not use it for cluster-scoped items: a tenant could
            // then delay other namespaces by referring to the same name.
            Request::Read(item) if attempt.reads_virtual_item() && !item.namespace.is_empty() => {
                shared.read_item(item, parts)
            }
            _ => shared.send(&request, attempt.reason(), parts),
        });
        conflicts += usize::from(matches!(reply, Some(Reply::Conflict | Reply::Invalid(_))));
        if budget.slot.is_some() && LONG_CONFLICTS_MAX < conflicts {
            return Some(Outcome::Retry("it keeps changing while its owners are read".into()));
        }
    }
}

fn parts_to_read(needs_owner_references: bool) -> Parts<'static> {
    if needs_owner_references { Parts::Metadata } else { Parts::WithoutOwners }
}

/// Counts the owner reads of one attempt, and holds its slot. An attempt needs a slot in a `LongAttempts` if it reads
/// many owners or if its object is large (F2).
#[derive(Default)]
struct ReadBudget<'s> {
    owner_reads: usize,
    slot: Option<LongAttempt<'s>>,
    is_large: bool,
}

impl<'s> ReadBudget<'s> {
    /// Counts the attempt's next read, and takes a slot if the attempt is long or its object is large. If no slot is
    /// available, returns the retry delay as the error.
    fn add_read(&mut self, shared: &'s Shared, attempt: &DeleteAttempt) -> Result<(), Duration> {
        let (uid, owners_len) = (attempt.uid(), attempt.owners_len());
        if !self.is_large && owners_len.map_or_else(|| shared.is_large(uid), |len| REFERENCES_MAX < len) {
            self.slot = Some(shared.begin_long(&shared.large_attempts, uid)?);
            self.is_large = true;
        }
        if self.slot.is_some() || !attempt.reads_owner() {
            return Ok(());
        }
        self.owner_reads += 1;
        // At the first owner read, count the reads that will follow, so that a long attempt can be postponed before it
        // reads any owner.
        let reads = match self.owner_reads {
            1 => attempt.next_owner_reads(&mut shared.state(), OWNER_READS_MAX + 1).len(),
            reads => reads,
        };
        if OWNER_READS_MAX < reads {
            self.slot = Some(shared.begin_long_or_brief(uid)?);
        }
        Ok(())
    }
}

/// Reads the attempt's next batch of owners in parallel, and stops early if the attempt must give up its slot. Returns
/// each reply with the time at which its request was sent. `Err` is the outcome with which the attempt must end.
#[expect(clippy::result_large_err, reason = "a network request is slower than any copy")]
fn prefetch<'s>(
    shared: &'s Shared,
    attempt: &DeleteAttempt,
    slot: &mut LongAttempt<'s>,
) -> Result<HashMap<Target, (Duration, Reply)>, Outcome> {
    if shared.state().graph().get(attempt.uid()).is_none() {
        return Err(Outcome::Forget(Why::LeftGraph));
    }
    // Only brief slots expire. Move to a long slot, or yield if another namespace waits.
    if slot.is_expired(shared.now()) {
        match shared.begin_long(&shared.long_attempts, attempt.uid()) {
            Ok(unlimited) => *slot = unlimited,
            Err(delay) if slot.must_yield(shared.now()) => return Err(wait_for_slot(delay)),
            Err(_) => {}
        }
    }
    let mut owners = attempt.next_owner_reads(&mut shared.state(), OWNERS_AT_ONCE);
    // Deduplicate without reordering. If the slot expires during the batch, the owners that remain unread are then
    // those that the attempt needs last.
    let mut seen = HashSet::new();
    owners.retain(|owner| seen.insert(owner.clone()));
    let read = |owner: &Target| {
        let sent_at = shared.now();
        let read = || (owner.clone(), (sent_at, shared.read(owner, Parts::WithoutOwners).trimmed()));
        (!slot.must_yield(sent_at)).then(read)
    };
    Ok(in_parallel(&owners, OWNER_READERS, "owner", read).into_iter().flatten().collect())
}

fn attempt_to_orphan(shared: &Shared, uid: &Uid) -> Option<Outcome> {
    let id = || AttemptId::Orphan(uid.clone());
    let (mut attempt, mut recorded) = match shared.searches.take(uid) {
        Owner::New => (OrphanAttempt::new(uid.clone()), AttemptStep::first(id())),
        Owner::Waits => return Some(wait_for_search()),
        Owner::Searched(attempt) => {
            let found = shared.context.recording.as_ref().and(attempt.found()).cloned();
            (*attempt, AttemptStep { found, ..AttemptStep::next(id()) })
        }
    };
    let turn_ends_at = shared.now() + ORPHAN_TURN;
    // An attempt that yields its worker forgets which dependents it has orphaned, and repeats that work if the graph is
    // stale. To guarantee progress, an attempt with a slot in `long_orphanings` never yields.
    let slot = OnceLock::new();
    let take_slot = || shared.begin_long(&shared.long_orphanings, uid);
    let must_yield = || {
        turn_ends_at <= shared.now()
            && !shared.sources.to_orphan.is_empty()
            && slot.get_or_init(take_slot).is_err()
    };
    let mut reply = None;
    loop {
        let step = shared.step(recorded, reply.take(), |state, now, reply| attempt.step(state, now, reply));
        recorded = AttemptStep::next(id());
        match step {
            OrphanStep::Done(outcome) => return Some(outcome),
            _ if shared.context.is_stopping() => return None,
            OrphanStep::Call(request) => match send_for_owner(shared, uid, &request) {
                Ok(answer) => reply = Some(answer),
                Err(delay) => return Some(wait_for_slot(delay)),
            },
            OrphanStep::Search(search) => {
                return Some(if shared.searches.wait(search, attempt) {
                    wait_for_search()
                } else {
                    Outcome::RetryAfter(SEARCH_DELAY, "other owners are searched first".into())
                });
            }
            OrphanStep::Release(releases) => {
                let outcomes = release_all(shared, uid, &releases, must_yield);
                if outcomes.len() < releases.len() {
                    return Some(after_yield(outcomes));
                }
                for (uid, outcome) in outcomes {
                    attempt.released(&uid, outcome);
                }
            }
        }
    }
}

/// Reads an orphaning owner, or removes its finalizer. Returns the retry delay if a large owner gets no slot (F3).
fn send_for_owner(shared: &Shared, owner: &Uid, request: &Request) -> Result<Reply, Duration> {
    let Request::Read(target) = request else {
        // This is the patch that removes the finalizer. It takes no slot: without a free slot, the attempt would be
        // requeued and lose the result of its search for dependents.
        return Ok(shared.send(request, Reason::DependentsDone, Parts::WithoutOwners));
    };
    let _slot =
        shared.is_large(owner).then(|| shared.begin_long(&shared.large_attempts, owner)).transpose()?;
    // Decode the owner references too: if one is malformed, the object must not be patched (S9).
    Ok(shared.read(target, Parts::Metadata))
}

/// The outcome for an owner that has yielded its worker: an immediate retry, unless a release failed or was postponed.
fn after_yield(releases: Vec<(Uid, Outcome)>) -> Outcome {
    let mut outcomes = releases.into_iter().map(|(_, outcome)| outcome);
    let failure = outcomes.find(|it| matches!(it, Outcome::Retry(_) | Outcome::RetryAfter(..)));
    failure.unwrap_or_else(|| Outcome::RetryAfter(Duration::ZERO, "other owners have their turn".into()))
}

fn wait_for_slot(delay: Duration) -> Outcome {
    Outcome::RetryAfter(delay, "other objects with many owners are being processed".into())
}

fn wait_for_search() -> Outcome {
    Outcome::RetryAfter(SEARCH_TIME_MAX, "its dependents are being searched".into())
}

/// Orphans the dependents in parallel (O1), and returns their outcomes. Dependents are skipped while `must_yield` is
/// true, and are missing from the result.
fn release_all(
    shared: &Shared,
    owner: &Uid,
    releases: &[ReleaseAttempt],
    must_yield: impl Fn() -> bool + Sync,
) -> Vec<(Uid, Outcome)> {
    let release = |it: &&ReleaseAttempt| {
        (!must_yield()).then(|| (it.uid().clone(), run_release(shared, (*it).clone(), &must_yield)))
    };
    let (large, small): (Vec<_>, Vec<_>) = releases.iter().partition(|it| shared.is_large(it.uid()));
    // Namespaces share the threads, so that one tenant cannot occupy all connections for a resource (F2).
    let share = shared.releasing_owners.begin(shared.flow(owner));
    let mut outcomes = in_parallel(&small, share.thread_limit(RELEASES_IN_PARALLEL), "orphan", release);
    drop(share);
    // Large dependents share one slot and are released one after the other, to limit memory (F3).
    match large.first().map(|first| shared.begin_long(&shared.large_attempts, first.uid())) {
        Some(Err(delay)) => {
            outcomes.extend(large.iter().map(|it| Some((it.uid().clone(), wait_for_slot(delay)))));
        }
        Some(Ok(_slot)) => outcomes.extend(large.iter().map(release)),
        None => {}
    }
    outcomes.into_iter().flatten().collect()
}

fn run_release(shared: &Shared, mut release: ReleaseAttempt, must_yield: impl Fn() -> bool) -> Outcome {
    let owner = release.owner().clone();
    let id = AttemptId::Release(owner.clone(), release.uid().clone());
    let parts = Cell::new(Parts::Metadata);
    let mut conflicts = 0;
    let step = |reply: Option<Reply>| {
        // After a conflict, the release starts again and may read other owners, which can take seconds each time (F2).
        let is_conflict = matches!(reply, Some(Reply::Conflict | Reply::Invalid(_)));
        conflicts += usize::from(is_conflict);
        if is_conflict && LONG_CONFLICTS_MAX < conflicts && must_yield() {
            return Step::Done(Outcome::Retry("it keeps changing while other owners wait".into()));
        }
        let recorded = AttemptStep { is_new: reply.is_none(), ..AttemptStep::next(id.clone()) };
        let step = shared.step(recorded, reply, |state, now, reply| release.step(state, now, reply));
        parts.set(parts_to_read(release.needs_owner_references()));
        step
    };
    let send = |request: &Request| shared.send(request, Reason::Orphaned(&owner), parts.get());
    let outcome = shared.context.run_attempt(step, send);
    if let Some(Outcome::Enqueue(uids)) = &outcome {
        shared.queue_deletes(uids);
    }
    outcome.unwrap_or_else(|| Outcome::Retry("the program stops".into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn f4_workers_without_a_thread_start_later() {
        let mut workers = Vec::new();
        let spawn = |name: &str, _| gc_threads::spawn(name, || ()).map_err(|error| error.to_string());
        let spawn_only_one = |name: &str, body| match name {
            "delete-0" => spawn(name, body),
            _ => Err("no more threads".to_owned()),
        };
        assert!(start_missing(&mut workers, 4, spawn_only_one).is_err());
        assert_eq!(workers.len(), 1);
        assert_eq!(start_missing(&mut workers, 4, spawn), Ok(()));
        let names: Vec<_> = workers.iter().filter_map(|worker| worker.thread().name()).collect();
        assert_eq!(names, ["delete-0", "orphan-0", "delete-1", "orphan-1"]);
    }
}

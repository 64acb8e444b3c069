//! [`WorkQueue`], the single-threaded core of the queue. It reads no clock: the caller passes the current time.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash};
use std::time::Duration;

use hashbrown::{DefaultHashBuilder, HashTable, hash_table};

use crate::add_options::{AddOptions, Delay};
use crate::custom_limiter::{CustomLimiter, Retry};
use crate::flows::{self, Flows};
use crate::metrics::Snapshot;
use crate::priorities;
use crate::rate_limiter::RateLimiter;
use crate::remembered::RequeueHistory;
use crate::time::{Nanos, to_nanos, to_seconds};
use crate::timers::Timers;

/// The work queue as a pure state machine: no lock, no thread, no clock.
///
/// Methods that need the time take `now`, which is the time since any fixed start. Time never goes backwards: if `now`
/// is earlier than in a previous call, the latest time applies.
///
/// An item is in one of these states, and never has more than one entry in the queue.
///
/// | state | entered by | left by |
/// |---|---|---|
/// | absent | `done`, if the item was not added again | any add |
/// | waiting | an add with a delay | its due time or an immediate add: ready |
/// | ready | `add`, its due time | `get`: processing |
/// | processing | `get` | `done` |
/// | processing, and waiting | an add with a delay while processing | `done`: waiting; its due time: pending again |
/// | processing, and pending again | `add` while processing | `done`: ready, at the back of its flow |
///
/// So an item is in the queue at most once, with the earliest due time that was requested.
///
/// ```
/// use gc_queue::WorkQueue;
/// use std::time::Duration;
///
/// let second = Duration::from_secs(1);
/// let mut queue = WorkQueue::default();
/// queue.add_after(Duration::ZERO, "later", 10 * second);
/// queue.add(second, "now");
/// assert_eq!(queue.get(second), Some("now"));
/// assert_eq!(queue.get(second), None);
/// assert_eq!(queue.next_ready(second), Some(10 * second));
/// assert_eq!(queue.get(10 * second), Some("later"));
/// ```
///
/// # Limits
///
/// The queue has no configurable capacity, because a refused item would be lost. It ignores new items only if it
/// already holds 2³² − 1. The number of requeue counts for items outside the queue is limited: see
/// [`MAX_REMEMBERED_ITEMS`](crate::MAX_REMEMBERED_ITEMS). After a burst, memory is freed when most of the items have
/// left the queue and none is being processed.
#[derive(Debug)]
pub struct WorkQueue<T> {
    /// Finds an item's entry by its hash. There is one table for all states, so an operation hashes its item once.
    table: HashTable<Place>,
    hasher: DefaultHashBuilder,
    entries: Vec<Entry<T>>,
    free: Vec<u32>,
    ready: Flows,
    waiting: Timers,
    custom_limiter: Option<CustomLimiter<T>>,
    /// The items that are being processed, in no particular order. `Entry::processing_at` is an index into this vector.
    processing: Vec<Processing>,
    pending_again: usize,
    remembered: RequeueHistory<T>,
    /// The totals and the histograms. The other metrics are calculated when they are read.
    counters: Snapshot,
    timing: bool,
    shutting_down: bool,
    /// The part of `counters.dropped_total` that is not caused by the shutdown.
    dropped_by_retain: u64,
    now: Nanos,
}

/// An element of `WorkQueue::table`. `slot` is an index into `WorkQueue::entries`. Storing the hash here lets the table
/// grow, and reject most mismatches, without reading the entries.
#[derive(Clone, Copy, Debug)]
struct Place {
    hash: Hash32,
    slot: u32,
}

/// An item's hash, truncated to 32 bits to save memory. `spread` extends it to the 64 bits that the hash table expects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Hash32(u32);

#[derive(Debug)]
struct Entry<T> {
    /// `None` if the entry is free.
    item: Option<T>,
    hash: Hash32,
    /// When the item was added or became due. The time spent waiting for a worker is measured from here.
    added_at: Nanos,
    /// The index in `processing`, or [`NOT_PROCESSING`].
    processing_at: u32,
    flow: u32,
    /// The number of rate-limited adds since the item was last forgotten. It saturates at 16 bits, which keeps the
    /// entry small.
    requeues: u16,
    /// How many of the item's rate-limited delays have expired, rather than being cancelled by another add. With
    /// `RateLimiter::ignoring_early_retries`, the back-off depends on this count instead of `requeues`.
    elapsed_delays: u16,
    /// Set if the item is ready, or if it was added again while being processed ("pending again").
    pending: bool,
    /// Set while the item waits for a rate-limited delay. The item has then taken a token from the rate limiter's
    /// bucket, and the token is given back if the delay is cancelled.
    holds_token: bool,
    /// Set if the item's last back-off was shortened by a cap. Its end then does not count in `elapsed_delays`.
    is_capped: bool,
}

impl<T> Entry<T> {
    fn is_processing(&self) -> bool {
        self.processing_at != NOT_PROCESSING
    }

    fn forget(&mut self) {
        (self.requeues, self.elapsed_delays) = (0, 0);
    }
}

/// An item that a worker holds. These fields are not in [`Entry`], because few items need them.
#[derive(Debug)]
struct Processing {
    slot: u32,
    started_at: Nanos,
    /// The priority with which the item was handed out.
    priority: i32,
    /// Whether `forget` was called for the item during this processing.
    is_forgotten: bool,
}

/// An item that was handed out.
pub(crate) struct Started<T> {
    pub(crate) item: T,
    pub(crate) slot: u32,
    pub(crate) priority: i32,
}

/// What to do with an item before it is marked as done.
#[derive(Clone, Copy)]
pub(crate) enum LastStep {
    Nothing,
    Forget,
    AddAfter(Duration),
    ForgetAndAddAfter(Duration),
    AddRateLimited,
    /// The worker has not said how the processing ended. Like `AddRateLimited`, unless it has called `forget`.
    RetryUnlessForgotten,
    /// Rate-limited, with the maximum of the back-off.
    AddCapped(Duration),
    /// Counts a requeue, and adds the item after this delay instead of that of the rate limiter.
    CountAndAddAfter(Duration),
}

impl LastStep {
    pub(crate) fn adds_again(self) -> bool {
        !matches!(self, LastStep::Nothing | LastStep::Forget)
    }
}

const NOT_PROCESSING: u32 = u32::MAX;

/// The queue shrinks only if its capacity exceeds this many entries. A healthy queue is often empty, and repeated
/// reallocation would cost more than it saves.
const ENTRIES_KEPT: usize = 1024;

impl<T: Eq + Hash + Clone> Default for WorkQueue<T> {
    fn default() -> Self {
        Self::new(RateLimiter::default())
    }
}

impl<T: Eq + Hash + Clone> WorkQueue<T> {
    /// Creates an empty queue with this rate limiter.
    pub fn new(rate_limiter: RateLimiter) -> Self {
        Self {
            table: HashTable::new(),
            hasher: DefaultHashBuilder::default(),
            entries: Vec::new(),
            free: Vec::new(),
            ready: Flows::new(rate_limiter),
            waiting: Timers::default(),
            custom_limiter: None,
            processing: Vec::new(),
            pending_again: 0,
            remembered: RequeueHistory::default(),
            counters: Snapshot::default(),
            timing: true,
            shutting_down: false,
            dropped_by_retain: 0,
            now: 0,
        }
    }

    /// Turns off the measurement of waiting and processing times. The histograms and the gauges that measure time stay
    /// zero, but the counters still work. The parameter `now` then has to be accurate only for delays.
    pub(crate) fn without_timing(mut self) -> Self {
        self.timing = false;
        self
    }

    /// Lets `limiter` choose the delay of each rate-limited add. See
    /// [`Queue::with_custom_limiter`](crate::Queue::with_custom_limiter).
    pub(crate) fn with_custom_limiter(
        mut self,
        limiter: impl FnMut(Retry<'_, T>) -> Duration + Send + Sync + 'static,
    ) -> Self {
        self.custom_limiter = Some(CustomLimiter::new(Box::new(limiter)));
        self
    }

    /// Adds an item, to be processed as soon as possible. It is handed out once, no matter how often it was added.
    ///
    /// If the item was delayed, the delay is cancelled, and its rate-limit token is given back. If the item is being
    /// processed, it becomes ready when it is done. The call is ignored if the queue is shutting down.
    ///
    /// Returns whether this call has made the item ready.
    pub fn add(&mut self, now: Duration, item: T) -> bool {
        self.add_to_flow(now, item, flows::DEFAULT)
    }

    /// Like [`add`](Self::add), for an item of a flow, for example of one tenant. [Flows](crate#flows) take turns, and
    /// each has its own rate limiter.
    ///
    /// Any number identifies a flow. Methods without a `flow` parameter add to flow 0. An item that is already in
    /// another flow moves to the end of `flow`, unless `flow` is 0. If the item was ready, the last item of its old
    /// flow and priority fills the gap.
    pub fn add_to_flow(&mut self, now: Duration, item: T, flow: u64) -> bool {
        let hash = Hash32::of(&self.hasher, &item);
        self.add_hashed(now, item, hash, flow, priorities::DEFAULT)
    }

    /// Adds an item with any combination of a [priority](crate#priorities), a flow and a delay.
    ///
    /// Returns whether this call has made the item ready.
    #[inline]
    pub fn add_with(&mut self, now: Duration, item: T, options: AddOptions) -> bool {
        let hash = Hash32::of(&self.hasher, &item);
        let Some(slot) = self.admit(now, item, hash, options.flow) else { return false };
        if options.priority == priorities::DEFAULT && options.delay != Delay::None {
            self.keep_priority(slot);
        } else {
            self.request_priority(slot, options.priority);
        }
        match options.delay {
            Delay::None => self.make_pending(slot, self.now),
            Delay::For(delay) => self.delay_slot(slot, delay),
            Delay::RateLimited => self.rate_limit_slot(slot, Duration::MAX),
        }
    }

    /// Adds the item after a delay. If the item is already delayed, the earlier due time applies. If the item is ready,
    /// or will be ready when its worker is done, nothing changes. A delay of zero is an immediate add. The call is
    /// ignored if the queue is shutting down.
    ///
    /// Returns whether this call has made the item ready.
    pub fn add_after(&mut self, now: Duration, item: T, delay: Duration) -> bool {
        self.add_with(now, item, AddOptions { delay: Delay::For(delay), ..AddOptions::default() })
    }

    /// Adds the item after the delay that the rate limiter returns. This is for retries of a failed item, not for
    /// events about an item (kubernetes#75577). Use [`add`](Self::add) for those.
    ///
    /// As in client-go, every call counts as a requeue until the item is forgotten. Unlike in client-go, a call that
    /// leaves the item's due time unchanged takes no token from the rate limiter's bucket (controller-runtime#1594).
    /// This is the case if the item is ready, will be ready when its worker is done, or already has an earlier due
    /// time.
    ///
    /// Returns whether this call has made the item ready.
    pub fn add_rate_limited(&mut self, now: Duration, item: T) -> bool {
        self.add_with(now, item, AddOptions { delay: Delay::RateLimited, ..AddOptions::default() })
    }

    /// Like [`add_after`](Self::add_after), but always replaces the due time of a delayed item, even with a later time
    /// (client-go#1104). If the item is ready, or will be ready when its worker is done, nothing changes. The item
    /// keeps its flow and its priority. The call is ignored if the queue is shutting down.
    ///
    /// Returns whether this call has made the item ready.
    pub fn reschedule_after(&mut self, now: Duration, item: T, delay: Duration) -> bool {
        let hash = Hash32::of(&self.hasher, &item);
        let Some(slot) = self.admit(now, item, hash, flows::DEFAULT) else { return false };
        self.keep_priority(slot);
        self.reschedule_slot(slot, delay)
    }

    /// Returns the first ready item of the [flow](crate#flows) whose turn it is, in the highest priority. The item is
    /// not handed out again before [`done`](Self::done). Returns `None` if no item is ready. If
    /// [`is_shutting_down`](Self::is_shutting_down) is also true, later calls can return only items that were re-added
    /// while being processed.
    pub fn get(&mut self, now: Duration) -> Option<T> {
        self.start_next(now).map(|started| started.item)
    }

    /// Ends the processing of an item. If the item was added again while it was being processed, it is requeued at the
    /// back of its flow.
    ///
    /// Returns false, and does nothing, if the item was not being processed.
    pub fn done<Q: Eq + Hash + ?Sized>(&mut self, now: Duration, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        let slot = self.find(item).filter(|&slot| self.entries[slot as usize].is_processing());
        let Some(slot) = slot else { return false };
        self.done_slot(now, slot, LastStep::Nothing, priorities::DEFAULT);
        true
    }

    /// Resets the item's requeue count, after a success or when the caller gives up.
    pub fn forget<Q: Eq + Hash + ?Sized>(&mut self, item: &Q)
    where
        T: Borrow<Q>,
    {
        if let Some(slot) = self.find(item) {
            let entry = &mut self.entries[slot as usize];
            entry.forget();
            if entry.is_processing() {
                self.processing[entry.processing_at as usize].is_forgotten = true;
            }
        } else {
            self.remembered.take(item);
        }
    }

    /// Number of times that the item was added with a rate limit since it was last forgotten.
    ///
    /// As in a `HashMap`, `item` can be a borrowed form of the item type:
    ///
    /// ```
    /// # use std::time::Duration;
    /// let mut queue = gc_queue::WorkQueue::<String>::default();
    /// queue.add_rate_limited(Duration::ZERO, "default/web".to_owned());
    /// assert_eq!(queue.num_requeues("default/web"), 1);
    /// queue.forget("default/web");
    /// assert_eq!(queue.num_requeues("default/web"), 0);
    /// ```
    pub fn num_requeues<Q: Eq + Hash + ?Sized>(&self, item: &Q) -> u32
    where
        T: Borrow<Q>,
    {
        match self.find(item) {
            Some(slot) => u32::from(self.entries[slot as usize].requeues),
            None => self.remembered.get(item).unwrap_or(0),
        }
    }

    /// Drops the items for which `keep` returns false, except those that are being processed. Use it for items that
    /// have become obsolete.
    pub fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        let is_dropped =
            |entry: &Entry<T>| !entry.is_processing() && entry.item.as_ref().is_some_and(|item| !keep(item));
        let dropped: Vec<bool> = self.entries.iter().map(is_dropped).collect();
        self.ready.rebuild(|slot| (!dropped[slot as usize]).then_some(slot));
        for slot in (0..index(dropped.len())).filter(|&slot| dropped[slot as usize]) {
            self.release_token(slot);
            self.waiting.remove(slot);
            self.entries[slot as usize].requeues = 0;
            self.release(slot);
            self.counters.dropped_total += 1;
            self.dropped_by_retain += 1;
        }
        self.shrink();
    }

    /// Number of items in the queue: ready, delayed, or being processed.
    pub fn items_len(&self) -> usize {
        self.table.len()
    }

    /// Number of ready items at the latest known time (see [`advance_to`](Self::advance_to)).
    pub fn len(&self) -> usize {
        self.ready.len()
    }

    /// Number of ready items for each priority that has any.
    pub fn len_by_priority(&self) -> BTreeMap<i32, usize> {
        self.ready.len_by_priority()
    }

    /// Whether no item is ready. Items can still be delayed or being processed; see [`items_len`](Self::items_len).
    pub fn is_empty(&self) -> bool {
        self.ready.is_empty()
    }

    /// Number of delayed items.
    #[doc(hidden)]
    pub fn waiting_len(&self) -> usize {
        self.waiting.len()
    }

    /// Number of items that are being processed.
    #[doc(hidden)]
    pub fn processing_len(&self) -> usize {
        self.processing.len()
    }

    /// The latest time that was passed to the queue.
    pub(crate) fn now(&self) -> Duration {
        Duration::from_nanos(self.now)
    }

    /// Moves the queue's time forward to `now`, and makes due items ready. The other methods that take `now` do this
    /// too, unless they ignore the call.
    #[inline]
    pub fn advance_to(&mut self, now: Duration) {
        self.now = self.now.max(to_nanos(now));
        if self.waiting.len() > 0 {
            self.make_due_items_pending();
        }
    }

    fn make_due_items_pending(&mut self) {
        while let Some((slot, at)) = self.waiting.pop_due(self.now) {
            let entry = &mut self.entries[slot as usize];
            if std::mem::take(&mut entry.holds_token) && !entry.is_capped {
                entry.elapsed_delays = entry.elapsed_delays.saturating_add(1);
            }
            self.make_pending(slot, at);
        }
    }

    /// Returns when [`get`](Self::get) will next return an item: `now` if an item is ready, otherwise the earliest due
    /// time. Returns `None` if no item is ready or delayed. The caller needs only one timer, set to this time.
    pub fn next_ready(&mut self, now: Duration) -> Option<Duration> {
        self.advance_to(now);
        if self.ready.is_empty() { self.next_waiting() } else { Some(self.now()) }
    }

    /// Stops the queue. Ready items are still handed out, and so are items that were added again without a delay while
    /// being processed. Delayed items and later adds are dropped, and counted in [`Snapshot::dropped_total`].
    ///
    /// To drain the queue, continue with `get` and `done` until [`is_drained`](Self::is_drained) returns true.
    pub fn shut_down(&mut self) {
        self.shutting_down = true;
        for slot in self.waiting.drain() {
            let entry = &mut self.entries[slot as usize];
            entry.holds_token = false;
            self.counters.dropped_total += 1;
            if !entry.is_processing() {
                // The item will not be retried, so its requeue count is not needed.
                entry.requeues = 0;
                self.ready.set_priority(slot, priorities::DEFAULT);
                self.release(slot);
            }
        }
    }

    /// Whether [`shut_down`](Self::shut_down) was called.
    pub fn is_shutting_down(&self) -> bool {
        self.shutting_down
    }

    /// Whether the queue was shut down and no item is ready or being processed.
    pub fn is_drained(&self) -> bool {
        self.shutting_down && !self.is_busy()
    }

    /// The metrics at the time `now`.
    pub fn metrics(&mut self, now: Duration) -> Snapshot {
        self.advance_to(now);
        self.remembered.expire(self.now);
        let age_ns = |since: Nanos| if self.timing { u128::from(self.now - since) } else { 0 };
        let running_ns = self.processing.iter().map(|item| age_ns(item.started_at));
        let waits_ns = self.ready.fronts().map(|slot| age_ns(self.entries[slot as usize].added_at));
        Snapshot {
            depth: self.ready.len(),
            pending_again: self.pending_again,
            waiting: self.waiting.len(),
            processing: self.processing.len(),
            remembered: self.remembered.len(),
            unfinished_work_seconds: to_seconds(running_ns.clone().sum()),
            longest_running_processor_seconds: to_seconds(running_ns.max().unwrap_or(0)),
            longest_wait_seconds: to_seconds(waits_ns.max().unwrap_or(0)),
            ..self.counters.clone()
        }
    }
}

/// Operations on hashes and slots, for [`Queue`](crate::Queue). An item keeps its slot while it is being processed.
impl<T: Eq + Hash + Clone> WorkQueue<T> {
    pub(crate) fn hasher(&self) -> DefaultHashBuilder {
        self.hasher.clone()
    }

    pub(crate) fn add_hashed(
        &mut self,
        now: Duration,
        item: T,
        hash: Hash32,
        flow: u64,
        priority: i32,
    ) -> bool {
        let Some(slot) = self.admit(now, item, hash, flow) else { return false };
        self.request_priority(slot, priority);
        self.make_pending(slot, self.now)
    }

    /// Whether adding the item would change nothing: it is already pending, and would keep its flow and its priority.
    #[inline]
    pub(crate) fn is_pending(&self, item: &T, hash: Hash32, flow: u64, priority: i32) -> bool {
        let Some(slot) = self.find_hashed(item, hash) else { return false };
        let entry = &self.entries[slot as usize];
        entry.pending && self.ready.stays(entry.flow, flow) && priority <= self.ready.priority(slot)
    }

    /// Whether an item is ready or being processed.
    pub(crate) fn is_busy(&self) -> bool {
        !self.ready.is_empty() || !self.processing.is_empty()
    }

    /// Whether no item will be handed out any more.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.shutting_down && self.ready.is_empty() && self.pending_again == 0
    }

    pub(crate) fn dropped_by_shutdown(&self) -> u64 {
        self.counters.dropped_total - self.dropped_by_retain
    }

    /// The earliest due time of a delayed item.
    pub(crate) fn next_waiting(&self) -> Option<Duration> {
        self.waiting.first().map(Duration::from_nanos)
    }

    pub(crate) fn start_next(&mut self, now: Duration) -> Option<Started<T>> {
        self.advance_to(now);
        let turn = self.ready.next()?;
        let slot = turn.slot;
        let entry = &mut self.entries[slot as usize];
        // Clone the item before anything else changes, so that a panic in `clone` leaves it in the queue. A ready entry
        // always has an item.
        let item = entry.item.clone()?;
        self.ready.start(turn);
        entry.pending = false;
        entry.processing_at = index(self.processing.len());
        if self.timing {
            self.counters.queue_duration_seconds.add(self.now - entry.added_at, 1);
        }
        self.processing.push(Processing {
            slot,
            started_at: self.now,
            priority: turn.priority,
            is_forgotten: false,
        });
        Some(Started { item, slot, priority: turn.priority })
    }

    /// Carries out `last_step`, and marks the item in this slot as done. The item must have been handed out. `priority`
    /// applies if `last_step` adds the item again.
    pub(crate) fn done_slot(&mut self, now: Duration, slot: u32, last_step: LastStep, priority: i32) {
        self.advance_to(now);
        if matches!(last_step, LastStep::Forget | LastStep::ForgetAndAddAfter(_)) {
            self.entries[slot as usize].forget();
        }
        if last_step.adds_again() {
            self.add_again(slot, last_step, priority);
        }
        let entry = &mut self.entries[slot as usize];
        let place = std::mem::replace(&mut entry.processing_at, NOT_PROCESSING);
        let (pending, flow) = (entry.pending, entry.flow);
        self.ready.finish(flow);
        let Processing { started_at, .. } = self.processing.swap_remove(place as usize);
        if let Some(moved) = self.processing.get(place as usize) {
            self.entries[moved.slot as usize].processing_at = place;
        }
        if self.timing {
            self.counters.work_duration_seconds.add(self.now - started_at, 1);
        }
        if pending {
            self.pending_again -= 1;
            self.ready.push(flow, slot);
        } else if self.waiting.deadline(slot).is_none() {
            self.release(slot);
            self.shrink();
        }
    }

    fn add_again(&mut self, slot: u32, last_step: LastStep, priority: i32) {
        let processing = &self.processing[self.entries[slot as usize].processing_at as usize];
        if matches!(last_step, LastStep::RetryUnlessForgotten) && processing.is_forgotten {
            return;
        }
        if self.shutting_down {
            return self.refuse(Some(slot));
        }
        self.request_priority(slot, priority);
        match last_step {
            LastStep::Nothing | LastStep::Forget => {}
            LastStep::AddAfter(delay) | LastStep::ForgetAndAddAfter(delay) => {
                _ = self.delay_slot(slot, delay);
            }
            LastStep::AddRateLimited | LastStep::RetryUnlessForgotten => {
                _ = self.rate_limit_slot(slot, Duration::MAX);
            }
            LastStep::AddCapped(back_off_max) => _ = self.rate_limit_slot(slot, back_off_max),
            LastStep::CountAndAddAfter(delay) => {
                let entry = &mut self.entries[slot as usize];
                entry.requeues = entry.requeues.saturating_add(1);
                self.delay_slot(slot, delay);
            }
        }
    }

    /// Counts an add during the shutdown as dropped, unless its item is going to be handed out anyway.
    #[cold]
    fn refuse(&mut self, slot: Option<u32>) {
        if !slot.is_some_and(|slot| self.entries[slot as usize].pending) {
            self.counters.dropped_total += 1;
        }
    }

    /// Whether the item is pending or delayed.
    fn is_added(&self, slot: u32) -> bool {
        self.entries[slot as usize].pending || self.waiting.deadline(slot).is_some()
    }

    /// For an add that names no priority. Only an item that is being processed does not have its priority any more.
    #[inline]
    fn keep_priority(&mut self, slot: u32) {
        let entry = &self.entries[slot as usize];
        if entry.is_processing() && !self.is_added(slot) {
            self.ready.set_priority(slot, self.processing[entry.processing_at as usize].priority);
        }
    }

    /// Applies the priority of an add. The caller must then make the item pending or delayed.
    #[inline]
    fn request_priority(&mut self, slot: u32, priority: i32) {
        if priority != self.ready.priority(slot) {
            self.request_other_priority(slot, priority);
        }
    }

    #[inline(never)]
    fn request_other_priority(&mut self, slot: u32, priority: i32) {
        let entry = &self.entries[slot as usize];
        if self.is_added(slot) && priority < self.ready.priority(slot) {
            return;
        }
        if entry.pending && !entry.is_processing() {
            self.ready.move_to_priority(entry.flow, slot, priority);
        } else {
            self.ready.set_priority(slot, priority);
        }
    }

    fn rate_limit_slot(&mut self, slot: u32, back_off_max: Duration) -> bool {
        self.counters.retries_total += 1;
        let entry = &mut self.entries[slot as usize];
        let (requeues, elapsed_delays, flow) = (entry.requeues, entry.elapsed_delays, entry.flow);
        entry.requeues = requeues.saturating_add(1);
        if entry.pending {
            return false;
        }
        // If the item holds a token from an earlier rate-limited add, give that token back first. Otherwise the item
        // would use up two tokens, and could get a longer delay.
        let held_token = self.release_token(slot);
        let rate_limiter = self.ready.rate_limiter(flow);
        let counted = if rate_limiter.ignores_early_retries { elapsed_delays } else { requeues };
        let now = Duration::from_nanos(self.now);
        let mut delay = rate_limiter.when_capped(now, u32::from(counted), back_off_max);
        self.entries[slot as usize].is_capped = back_off_max < rate_limiter.back_off(u32::from(counted));
        if let Some(limiter) = &mut self.custom_limiter
            && let Some(item) = &self.entries[slot as usize].item
        {
            let flow = self.ready.key(flow);
            delay =
                limiter.when(Retry { item, flow, requeues: requeues.into(), now, suggested_delay: delay });
        }
        if delay.is_zero() {
            self.entries[slot as usize].elapsed_delays = elapsed_delays.saturating_add(1);
            return self.make_pending(slot, self.now);
        }
        let at = self.now.saturating_add(to_nanos(delay));
        let earlier = self.waiting.deadline(slot).is_some_and(|deadline| deadline <= at);
        if earlier && !held_token {
            self.ready.rate_limiter(flow).give_back();
            return false;
        }
        if !earlier {
            self.waiting.set(slot, at);
        }
        self.entries[slot as usize].holds_token = true;
        false
    }

    fn delay_slot(&mut self, slot: u32, delay: Duration) -> bool {
        let at = self.now.saturating_add(to_nanos(delay));
        if self.waiting.deadline(slot).is_some_and(|deadline| deadline <= at) {
            self.counters.retries_total += 1;
            return false;
        }
        self.reschedule_slot(slot, delay)
    }

    fn reschedule_slot(&mut self, slot: u32, delay: Duration) -> bool {
        self.counters.retries_total += 1;
        if self.entries[slot as usize].pending {
            return false;
        }
        if delay.is_zero() {
            return self.make_pending(slot, self.now);
        }
        self.release_token(slot);
        self.waiting.set(slot, self.now.saturating_add(to_nanos(delay)));
        false
    }

    /// Advances the time, finds or creates the item's entry, and returns its slot. The caller must then make the item
    /// pending or delayed. Returns `None` if the queue is shutting down or has no slots left.
    fn admit(&mut self, now: Duration, item: T, hash: Hash32, flow: u64) -> Option<u32> {
        if self.shutting_down {
            self.refuse(self.find_hashed(&item, hash));
            return None;
        }
        self.advance_to(now);
        let entries = &self.entries;
        let place = self.table.entry(
            hash.spread(),
            |place| place.hash == hash && entries[place.slot as usize].item.as_ref() == Some(&item),
            |place| place.hash.spread(),
        );
        let vacant = match place {
            hash_table::Entry::Occupied(occupied) => {
                let slot = occupied.get().slot;
                self.move_to_flow(slot, flow);
                return Some(slot);
            }
            hash_table::Entry::Vacant(vacant) => vacant,
        };
        // `take` calls the item's `Hash` and `Eq`, which may panic, so it runs before the table changes.
        let requeues = self.remembered.take(&item).unwrap_or(0).try_into().unwrap_or(u16::MAX);
        let slot = match self.free.pop() {
            Some(slot) => slot,
            // `u32::MAX` is reserved for "no slot".
            None => u32::try_from(self.entries.len()).ok().filter(|&slot| slot != u32::MAX)?,
        };
        vacant.insert(Place { hash, slot });
        let entry = Entry {
            requeues,
            elapsed_delays: 0,
            flow: self.ready.join(flow),
            item: Some(item),
            hash,
            added_at: 0,
            processing_at: NOT_PROCESSING,
            pending: false,
            holds_token: false,
            is_capped: false,
        };
        match self.entries.get_mut(slot as usize) {
            Some(free) => *free = entry,
            None => self.entries.push(entry),
        }
        Some(slot)
    }

    fn move_to_flow(&mut self, slot: u32, key: u64) {
        let from = self.entries[slot as usize].flow;
        if self.ready.stays(from, key) {
            return;
        }
        if !self.ready.shares_rate_limiter() {
            self.release_token(slot);
        }
        let to = self.ready.join(key);
        let entry = &mut self.entries[slot as usize];
        entry.flow = to;
        if entry.is_processing() {
            self.ready.move_processing(from, to);
        } else if entry.pending {
            self.ready.swap_remove(from, slot);
            self.ready.push(to, slot);
        }
        self.ready.leave(self.now, from);
    }

    /// Makes the entry ready. If it is being processed, marks it to be requeued when it is done. Returns whether it has
    /// become ready.
    fn make_pending(&mut self, slot: u32, at: Nanos) -> bool {
        self.release_token(slot);
        self.waiting.remove(slot);
        let entry = &mut self.entries[slot as usize];
        if entry.pending {
            return false;
        }
        entry.pending = true;
        entry.added_at = at;
        self.counters.adds_total += 1;
        if entry.is_processing() {
            self.pending_again += 1;
            return false;
        }
        self.ready.push(entry.flow, slot);
        true
    }

    /// Gives the item's rate-limit token back to its flow's limiter. Returns whether the item held a token.
    fn release_token(&mut self, slot: u32) -> bool {
        let entry = &mut self.entries[slot as usize];
        let held = std::mem::take(&mut entry.holds_token);
        if held {
            self.ready.rate_limiter(entry.flow).give_back();
        }
        held
    }

    /// Frees an entry that is neither pending nor delayed nor being processed.
    fn release(&mut self, slot: u32) {
        let entry = &mut self.entries[slot as usize];
        let (hash, flow, requeues, item) = (entry.hash, entry.flow, entry.requeues, entry.item.take());
        if let Ok(occupied) = self.table.find_entry(hash.spread(), |place| place.slot == slot) {
            occupied.remove();
        }
        self.free.push(slot);
        self.ready.leave(self.now, flow);
        if let Some(item) = item.filter(|_| requeues > 0) {
            self.remembered.put(self.now, item, u32::from(requeues));
        }
    }

    /// Compacts the entries when less than a quarter of them is in use. Workers refer to their items by slot, so this
    /// must not happen while an item is being processed.
    fn shrink(&mut self) {
        let is_sparse = self.entries.capacity() > ENTRIES_KEPT && self.table.len() < self.entries.len() / 4;
        if !is_sparse || !self.processing.is_empty() {
            return;
        }
        let mut new_slots = vec![u32::MAX; self.entries.len()];
        let mut entries = Vec::with_capacity(self.table.len());
        self.table = HashTable::with_capacity(self.table.len());
        for (new, entry) in new_slots.iter_mut().zip(std::mem::take(&mut self.entries)) {
            if entry.item.is_some() {
                *new = index(entries.len());
                let place = Place { hash: entry.hash, slot: *new };
                self.table.insert_unique(entry.hash.spread(), place, |place| place.hash.spread());
                entries.push(entry);
            }
        }
        self.ready.rebuild(|slot| Some(new_slots[slot as usize]));
        self.waiting.renumber(&new_slots, entries.len());
        (self.entries, self.free, self.processing) = (entries, Vec::new(), Vec::new());
    }

    fn find<Q: Eq + Hash + ?Sized>(&self, item: &Q) -> Option<u32>
    where
        T: Borrow<Q>,
    {
        self.find_hashed(item, Hash32::of(&self.hasher, item))
    }

    fn find_hashed<Q: Eq + Hash + ?Sized>(&self, item: &Q, hash: Hash32) -> Option<u32>
    where
        T: Borrow<Q>,
    {
        let is_item = |place: &Place| {
            place.hash == hash && self.entries[place.slot as usize].item.as_ref().map(T::borrow) == Some(item)
        };
        self.table.find(hash.spread(), is_item).map(|place| place.slot)
    }
}

impl Hash32 {
    #[expect(clippy::cast_possible_truncation, reason = "half of a good hash is a good hash")]
    pub(crate) fn of<T: Hash + ?Sized>(hasher: &DefaultHashBuilder, item: &T) -> Self {
        Self(hasher.hash_one(item) as u32)
    }

    /// Extends the hash to 64 bits by repeating it. hashbrown uses both ends of a hash: the lowest bits select the
    /// bucket, and the highest bits filter the candidates.
    fn spread(self) -> u64 {
        u64::from(self.0) << 32 | u64::from(self.0)
    }
}

/// Converts an index into `processing` or `entries` to `u32`. It always fits, because `admit` limits the number of
/// slots.
#[expect(clippy::cast_possible_truncation, reason = "see above")]
fn index(len: usize) -> u32 {
    len as u32
}

#[cfg(test)]
mod tests;

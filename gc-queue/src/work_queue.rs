//! [`WorkQueue`], the single-threaded core of the queue. It reads no clock: the caller passes the current time.

mod shutdown;

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash};
use std::ops::Range;
use std::time::Duration;

use hashbrown::{DefaultHashBuilder, HashMap, HashTable, hash_table};

use crate::add_options::{AddOptions, Delay};
use crate::custom_limiter::{CustomLimiter, Retry};
use crate::delays::{Delays, Due};
use crate::flows::{self, Flows};
use crate::in_progress::{InProgress, Processing, Ticket};
use crate::metrics::Snapshot;
use crate::priorities;
use crate::rate_limiter::RateLimiter;
use crate::remembered::RequeueHistory;
use crate::time::{Nanos, to_nanos, to_seconds};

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
/// already holds 2³² − 1. The number of retry counts for items outside the queue is limited: see
/// [`MAX_REMEMBERED_ITEMS`](crate::MAX_REMEMBERED_ITEMS). After a burst, memory is freed when most of the items have
/// left the queue.
#[derive(Debug)]
pub struct WorkQueue<T> {
    /// Finds an item's entry by its hash. There is one table for all states, so an operation hashes its item once.
    table: HashTable<Place>,
    hasher: DefaultHashBuilder,
    entries: Vec<Entry<T>>,
    free: Vec<u32>,
    ready: Flows,
    waiting: Delays,
    rate_limiter: RateLimiter,
    custom_limiter: Option<CustomLimiter<T>>,
    processing: InProgress,
    pending_again: usize,
    remembered: RequeueHistory<T>,
    /// The totals and the histograms. The other metrics are calculated when they are read.
    counters: Snapshot,
    timing: bool,
    shutting_down: bool,
    /// The part of `counters.dropped_total` that is not caused by the shutdown.
    removed_total: u64,
    /// The items that the shutdown has dropped, each with a number that gives their order.
    dropped: HashMap<T, u64>,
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
    /// The ticket of the item's processing, or [`NOT_PROCESSING`].
    ticket: Ticket,
    flow: u32,
    /// The number of rate-limited adds since the item was last forgotten. It saturates at 16 bits, which keeps the
    /// entry small.
    requeues: u16,
    /// How many of the item's rate-limited delays have expired, rather than being cancelled by another add. With
    /// `RateLimiter::ignoring_early_retries`, the back-off depends on this count instead of `requeues`.
    elapsed_delays: u16,
    /// Set if the item is ready, or if it was added again while being processed ("pending again").
    pending: bool,
    /// Set if the item's last back-off was shortened by a cap. Its end then does not count in `elapsed_delays`.
    is_capped: bool,
}

impl<T> Entry<T> {
    fn is_processing(&self) -> bool {
        self.ticket != NOT_PROCESSING
    }

    fn forget(&mut self) {
        (self.requeues, self.elapsed_delays) = (0, 0);
    }
}

/// An item that was handed out.
pub(crate) struct Started<T> {
    pub(crate) item: T,
    pub(crate) ticket: Ticket,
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
    /// Rate-limited, with the maximum of the back-off.
    AddCapped(Duration),
    /// Increases the retry count, and adds the item after this delay instead of that of the rate limiter.
    CountAndAddAfter(Duration),
}

impl LastStep {
    pub(crate) fn adds_again(self) -> bool {
        !matches!(self, LastStep::Nothing | LastStep::Forget)
    }
}

const NOT_PROCESSING: Ticket = Ticket::MAX;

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
            ready: Flows::default(),
            waiting: Delays::new(&rate_limiter),
            rate_limiter,
            custom_limiter: None,
            processing: InProgress::default(),
            pending_again: 0,
            remembered: RequeueHistory::default(),
            counters: Snapshot::default(),
            timing: true,
            shutting_down: false,
            removed_total: 0,
            dropped: HashMap::new(),
            now: 0,
        }
    }

    /// Limits the items of one flow that are processed at once. See
    /// [`Config::max_workers_per_flow`](crate::Config::max_workers_per_flow).
    #[must_use]
    pub fn with_max_workers_per_flow(mut self, workers: usize) -> Self {
        self.ready.workers_max = u32::try_from(workers).unwrap_or(u32::MAX).max(1);
        self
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
    /// If the item was delayed, the delay is cancelled. If the item is being processed, it becomes ready when it is
    /// done. The call is ignored if the queue is shutting down.
    ///
    /// Returns whether this call has made the item ready.
    pub fn add(&mut self, now: Duration, item: T) -> bool {
        self.add_to_flow(now, item, flows::DEFAULT)
    }

    /// Like [`add`](Self::add), for an item of a flow, for example of one tenant. [Flows](crate#flows) take turns, and
    /// each has its own token bucket.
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

    /// Adds the item after its back-off, when the rate limiter has a token for it. This is for retries of a failed item,
    /// not for events about an item (kubernetes#75577). Use [`add`](Self::add) for those.
    ///
    /// As in client-go, every call increases the retry count. Unlike in client-go, a call takes no token if the item
    /// becomes ready for another reason first (controller-runtime#1594).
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
        self.waiting.cancel(slot);
        self.delay_slot(slot, delay)
    }

    /// Returns the first ready item of the [flow](crate#flows) whose turn it is, in the highest priority. The item is
    /// not handed out again before [`done`](Self::done). Returns `None` if no item is ready, or if their flows may have
    /// no further worker. After a shutdown, go on until [`is_drained`](Self::is_drained) returns true.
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
        let entry = self.find(item).map(|slot| &self.entries[slot as usize]);
        let Some(entry) = entry.filter(|entry| entry.is_processing()) else { return false };
        self.finish(now, entry.ticket, LastStep::Nothing, priorities::DEFAULT);
        true
    }

    /// Resets the item's retry count, after a success or when the caller gives up.
    pub fn forget<Q: Eq + Hash + ?Sized>(&mut self, item: &Q)
    where
        T: Borrow<Q>,
    {
        if let Some(slot) = self.find(item) {
            self.entries[slot as usize].forget();
        } else {
            self.remembered.take(item);
        }
    }

    /// The retry count: how often the item was added with a rate limit since it was last forgotten.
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

    /// Drops an item that is ready or delayed, with its retry count. Use it for an item that has become obsolete.
    ///
    /// Returns false, and does nothing, if the item is not in the queue or is being processed.
    pub fn remove<Q: Eq + Hash + ?Sized>(&mut self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        let slot = self.find(item).filter(|&slot| !self.entries[slot as usize].is_processing());
        let Some(slot) = slot else { return false };
        self.remove_slot(slot);
        self.shrink();
        true
    }

    /// [Removes](Self::remove) the items for which `keep` returns false, except those that are being processed.
    pub fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        for slot in self.slots() {
            let entry = &self.entries[slot as usize];
            if !entry.is_processing() && entry.item.as_ref().is_some_and(|item| !keep(item)) {
                self.remove_slot(slot);
            }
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
    pub fn waiting_len(&self) -> usize {
        self.waiting.len()
    }

    /// Number of items that are being processed.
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
        if self.depends_on_time() {
            self.make_due_items_pending();
        }
    }

    fn make_due_items_pending(&mut self) {
        while let Some(Due { slot, at, has_backed_off }) = self.waiting.pop_due(self.now) {
            let entry = &mut self.entries[slot as usize];
            if has_backed_off && !entry.is_capped {
                entry.elapsed_delays = entry.elapsed_delays.saturating_add(1);
            }
            self.make_pending(slot, at);
        }
    }

    /// Returns when [`get`](Self::get) will next return an item: `now` if one is available, otherwise the earliest due
    /// time. Returns `None` if no item is available or delayed. The caller needs only one timer, set to this time.
    pub fn next_ready(&mut self, now: Duration) -> Option<Duration> {
        self.advance_to(now);
        if self.can_start() { Some(self.now()) } else { self.next_waiting() }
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

/// Operations on hashes, slots and tickets. [`Queue`](crate::Queue) uses some of them.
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
        !self.ready.is_empty() || self.processing.len() > 0
    }

    /// Whether an item is delayed, or a token bucket still refills.
    pub(crate) fn depends_on_time(&self) -> bool {
        !self.waiting.is_idle()
    }

    /// Whether an item is ready whose flow may have another worker.
    pub(crate) fn can_start(&self) -> bool {
        self.ready.next().is_some()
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
        entry.ticket =
            self.processing.insert(Processing { slot, started_at: self.now, priority: turn.priority });
        if self.timing {
            self.counters.queue_duration_seconds.add(self.now - entry.added_at, 1);
        }
        Some(Started { item, ticket: entry.ticket, priority: turn.priority })
    }

    /// Carries out `last_step`, and ends the processing that has this ticket. `priority` applies if `last_step` adds
    /// the item again.
    pub(crate) fn finish(&mut self, now: Duration, ticket: Ticket, last_step: LastStep, priority: i32) {
        self.advance_to(now);
        let Processing { slot, started_at, .. } = self.processing.get(ticket);
        if matches!(last_step, LastStep::Forget | LastStep::ForgetAndAddAfter(_)) {
            self.entries[slot as usize].forget();
        }
        if last_step.adds_again() {
            self.add_again(slot, last_step, priority);
        }
        let entry = &mut self.entries[slot as usize];
        entry.ticket = NOT_PROCESSING;
        let (pending, flow) = (entry.pending, entry.flow);
        self.ready.finish(flow);
        self.processing.remove(ticket);
        if self.timing {
            self.counters.work_duration_seconds.add(self.now - started_at, 1);
        }
        if pending {
            self.pending_again -= 1;
            self.ready.push(flow, slot);
        } else if !self.waiting.contains(slot) {
            self.release(slot);
            self.shrink();
        }
    }

    fn add_again(&mut self, slot: u32, last_step: LastStep, priority: i32) {
        if self.shutting_down {
            if let Some(item) = self.entries[slot as usize].item.clone() {
                self.refuse(item, Some(slot));
            }
            return;
        }
        self.request_priority(slot, priority);
        match last_step {
            LastStep::Nothing | LastStep::Forget => {}
            LastStep::AddAfter(delay) | LastStep::ForgetAndAddAfter(delay) => {
                _ = self.delay_slot(slot, delay);
            }
            LastStep::AddRateLimited => _ = self.rate_limit_slot(slot, Duration::MAX),
            LastStep::AddCapped(back_off_max) => _ = self.rate_limit_slot(slot, back_off_max),
            LastStep::CountAndAddAfter(delay) => {
                let entry = &mut self.entries[slot as usize];
                entry.requeues = entry.requeues.saturating_add(1);
                self.delay_slot(slot, delay);
            }
        }
    }

    fn remove_slot(&mut self, slot: u32) {
        self.cancel_add(slot);
        self.counters.dropped_total += 1;
        self.removed_total += 1;
    }

    fn slots(&self) -> Range<u32> {
        0..index(self.entries.len())
    }

    /// Whether the item is pending or delayed.
    fn is_added(&self, slot: u32) -> bool {
        self.entries[slot as usize].pending || self.waiting.contains(slot)
    }

    /// For an add that names no priority. Only an item that is being processed does not have its priority any more.
    #[inline]
    fn keep_priority(&mut self, slot: u32) {
        let entry = &self.entries[slot as usize];
        if entry.is_processing() && !self.is_added(slot) {
            self.ready.set_priority(slot, self.processing.get(entry.ticket).priority);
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
        let requeues = entry.requeues;
        entry.requeues = requeues.saturating_add(1);
        if entry.pending {
            return false;
        }
        let flow = self.ready.key(entry.flow);
        let counted = if self.rate_limiter.ignores_early_retries { entry.elapsed_delays } else { requeues };
        let back_off = self.rate_limiter.back_off(counted.into());
        let mut delay = self.rate_limiter.cap_and_add_jitter(back_off.min(back_off_max));
        if let Some(limiter) = &mut self.custom_limiter
            && let Some(item) = &entry.item
        {
            let now = Duration::from_nanos(self.now);
            delay =
                limiter.when(Retry { item, flow, requeues: requeues.into(), now, suggested_delay: delay });
        }
        if self.waiting.set_retry(slot, flow, self.now.saturating_add(to_nanos(delay))) {
            entry.is_capped = back_off_max < back_off;
        }
        if let Some(longest_wait) = self.rate_limiter.longest_wait() {
            self.waiting.set_timer(slot, self.now.saturating_add(to_nanos(longest_wait.max(delay))));
        }
        // Without a back-off, the item is due at once if there is a token.
        self.make_due_items_pending();
        let entry = &self.entries[slot as usize];
        entry.pending && !entry.is_processing()
    }

    fn delay_slot(&mut self, slot: u32, delay: Duration) -> bool {
        self.counters.retries_total += 1;
        if self.entries[slot as usize].pending {
            return false;
        }
        if delay.is_zero() {
            return self.make_pending(slot, self.now);
        }
        self.waiting.set_timer(slot, self.now.saturating_add(to_nanos(delay)));
        false
    }

    /// Advances the time, finds or creates the item's entry, and returns its slot. The caller must then make the item
    /// pending or delayed. Returns `None` if the queue is shutting down or has no slots left.
    fn admit(&mut self, now: Duration, item: T, hash: Hash32, flow: u64) -> Option<u32> {
        if self.shutting_down {
            let slot = self.find_hashed(&item, hash);
            self.refuse(item, slot);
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
            ticket: NOT_PROCESSING,
            pending: false,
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
        self.waiting.move_to_flow(slot, key, self.now);
        let to = self.ready.join(key);
        let entry = &mut self.entries[slot as usize];
        entry.flow = to;
        if entry.is_processing() {
            self.ready.move_processing(from, to);
        } else if entry.pending {
            self.ready.swap_remove(from, slot);
            self.ready.push(to, slot);
        }
        self.leave_flow(from);
    }

    #[inline]
    fn leave_flow(&mut self, flow: u32) {
        if let Some(key) = self.ready.leave(flow) {
            self.waiting.end_flow(key);
        }
    }

    /// Makes the entry ready. If it is being processed, marks it to be requeued when it is done. Returns whether it has
    /// become ready.
    fn make_pending(&mut self, slot: u32, at: Nanos) -> bool {
        self.waiting.cancel(slot);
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

    /// Frees an entry that is neither pending nor delayed nor being processed.
    fn release(&mut self, slot: u32) {
        let entry = &mut self.entries[slot as usize];
        let (hash, flow, requeues, item) = (entry.hash, entry.flow, entry.requeues, entry.item.take());
        if let Ok(occupied) = self.table.find_entry(hash.spread(), |place| place.slot == slot) {
            occupied.remove();
        }
        self.free.push(slot);
        self.leave_flow(flow);
        if let Some(item) = item.filter(|_| requeues > 0) {
            self.remembered.put(self.now, item, u32::from(requeues));
        }
    }

    /// Frees memory when less than a quarter of the entries is in use.
    #[inline]
    fn shrink(&mut self) {
        if self.entries.capacity() > ENTRIES_KEPT && self.table.len() < self.entries.len() / 4 {
            self.compact();
        }
    }

    #[cold]
    fn compact(&mut self) {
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
        let new_flows = self.ready.renumber(&new_slots);
        for entry in &mut entries {
            entry.flow = new_flows[entry.flow as usize];
        }
        self.waiting.renumber(&new_slots, entries.len());
        self.processing.renumber(&new_slots);
        (self.entries, self.free) = (entries, Vec::new());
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

/// Converts an index into `entries` to `u32`. It always fits, because `admit` limits the number of slots.
#[expect(clippy::cast_possible_truncation, reason = "see above")]
fn index(len: usize) -> u32 {
    len as u32
}

#[cfg(test)]
mod tests;

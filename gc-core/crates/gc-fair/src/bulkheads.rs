//! One bulkhead for each class of slow work. Counts the slots that each namespace holds, and applies the table of limits.

use std::hash::Hash;
use std::time::Duration;

use hashbrown::HashMap;

use crate::limits::{Class, Limit, Retry, Share};
use crate::postponed::Postponed;

/// A namespace loses its place in [`Pool::waiting`] if its retry is overdue by this long. The retry may never come, for
/// example if the waiting object has been deleted.
const RETRY_LATE_MAX: Duration = Duration::from_secs(3);
/// The maximum number of namespaces in [`Pool::retries_of`]. The map is cleared when it is full. This is harmless: some
/// retries just happen earlier.
const POSTPONED_NAMESPACES_MAX: usize = 1_000;

/// Decides whether a namespace may take one more slot of a [`Class`]. `N` identifies a namespace, for example by
/// its name or by a hash of it.
#[derive(Clone, Debug)]
pub struct Bulkheads<N> {
    workers: usize,
    pools: HashMap<Class, Pool<N>>,
}

/// A slot that is taken. Pass it to [`Bulkheads::release`] when the work has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use = "the slot stays taken until it is released"]
pub struct Slot {
    class: Class,
    number: u64,
    expires_at: Duration,
}

/// The slots of one class.
#[derive(Clone, Debug)]
struct Pool<N> {
    class: Class,
    limit: Limit,
    holders: Vec<Holder<N>>,
    next_number: u64,
    /// The namespaces that wait for their turn, oldest first, each with the time of its next retry.
    waiting: Vec<(N, Duration)>,
    /// The retry times for [`Retry::InTurn`].
    retries: Postponed,
    /// The retry times for [`Retry::PerNamespace`].
    retries_of: HashMap<N, Postponed>,
}

#[derive(Clone, Debug)]
struct Holder<N> {
    number: u64,
    namespace: N,
    object: u64,
    counts_until: Duration,
}

impl<N: Clone + Eq + Hash> Bulkheads<N> {
    /// Creates the slots for queues that each have this number of workers.
    pub fn new(workers: usize) -> Bulkheads<N> {
        Bulkheads { workers, pools: HashMap::new() }
    }

    /// Lowers the number of slots of a class, for example if the process may open only a few files. Each call replaces
    /// the previous one. The number never exceeds that in the table of limits.
    pub fn cap(&mut self, class: Class, total: usize) {
        self.pool(class).limit.total = class.limit(self.workers).total.min(total);
    }

    /// Whether [`Bulkheads::take`] would succeed. Asking reserves nothing.
    pub fn is_free(&self, class: Class, namespace: &N, now: Duration) -> bool {
        let pool = self.pools.get(&class);
        pool.is_none_or(|pool| !pool.is_held_by(namespace, 0) && pool.has_room_for(namespace, now))
    }

    /// Takes a slot for `namespace`.
    ///
    /// # Errors
    ///
    /// Returns the retry delay if the namespace may not hold another slot of this class, or if all slots are taken or
    /// reserved for namespaces that have waited longer.
    pub fn take(&mut self, class: Class, namespace: &N, now: Duration) -> Result<Slot, Duration> {
        self.take_for_object(class, namespace, 0, now)
    }

    /// Like [`Bulkheads::take`], for a class that has one slot for each object. `object` identifies the object within its
    /// namespace, for example by a hash of its resource and name.
    ///
    /// # Errors
    ///
    /// Returns the retry delay.
    pub fn take_for_object(
        &mut self,
        class: Class,
        namespace: &N,
        object: u64,
        now: Duration,
    ) -> Result<Slot, Duration> {
        self.pool(class).take(namespace, object, now)
    }

    /// Takes a slot of `class`, or one of `fallback` if other namespaces occupy all slots of `class`. A namespace does
    /// not get one of each this way.
    ///
    /// # Errors
    ///
    /// Returns the retry delay.
    pub fn take_or(
        &mut self,
        class: Class,
        fallback: Class,
        namespace: &N,
        now: Duration,
    ) -> Result<Slot, Duration> {
        if self.pool(fallback).is_held_by(namespace, 0) {
            return self.take(fallback, namespace, now);
        }
        match self.take(class, namespace, now) {
            Err(delay) if !self.pool(class).is_held_by(namespace, 0) => {
                self.take(fallback, namespace, now).map_err(|it| it.min(delay))
            }
            slot => slot,
        }
    }

    /// Frees a slot. Releasing it a second time does nothing.
    pub fn release(&mut self, slot: Slot) {
        self.pool(slot.class).holders.retain(|holder| holder.number != slot.number);
    }

    /// Whether the holder must give up its slot: the slot has expired, and more namespaces wait than slots are free.
    pub fn must_yield(&self, slot: Slot, now: Duration) -> bool {
        let is_contended = |pool: &Pool<N>| pool.limit.total < pool.taken(now) + pool.waiting(now).count();
        slot.is_expired(now) && self.pools.get(&slot.class).is_some_and(is_contended)
    }

    fn pool(&mut self, class: Class) -> &mut Pool<N> {
        self.pools.entry(class).or_insert_with(|| Pool {
            class,
            limit: class.limit(self.workers),
            holders: Vec::new(),
            next_number: 0,
            waiting: Vec::new(),
            retries: Postponed::default(),
            retries_of: HashMap::new(),
        })
    }
}

impl Slot {
    /// Whether the slot has reached the time limit of its class. Most classes have none.
    pub fn is_expired(self, now: Duration) -> bool {
        self.expires_at <= now
    }
}

impl<N: Clone + Eq + Hash> Pool<N> {
    fn take(&mut self, namespace: &N, object: u64, now: Duration) -> Result<Slot, Duration> {
        if self.is_held_by(namespace, object) {
            return Err(self.postpone(namespace, now));
        }
        self.waiting.retain(|(_, retry_at)| !is_overdue(*retry_at, now));
        if !self.has_room_for(namespace, now) {
            return Err(self.wait_for_turn(namespace, now));
        }
        self.waiting.retain(|(it, _)| it != namespace);
        let (number, counts_until) = (self.next_number, now.saturating_add(self.limit.counts_for));
        self.next_number += 1;
        self.holders.push(Holder { number, namespace: namespace.clone(), object, counts_until });
        Ok(Slot { class: self.class, number, expires_at: now.saturating_add(self.limit.expires_after) })
    }

    /// Whether the only slot that this namespace or object may hold is taken.
    fn is_held_by(&self, namespace: &N, object: u64) -> bool {
        let mut own = self.holders.iter().filter(|holder| holder.namespace == *namespace);
        match self.limit.share {
            Share::One => own.next().is_some(),
            Share::OnePerObject => own.any(|holder| holder.object == object),
            Share::Most => false,
        }
    }

    /// Whether a slot is left after those that are taken, and those for namespaces that have waited longer.
    fn has_room_for(&self, namespace: &N, now: Duration) -> bool {
        if let Share::Most = self.limit.share {
            let own = self.holders.iter().filter(|holder| holder.namespace == *namespace).count();
            let left_by_others = self.limit.total.saturating_sub(self.holders.len() - own);
            return own == 0 || own < left_by_others - left_by_others.div_ceil(5);
        }
        self.taken(now) + self.waiting(now).take_while(|it| *it != namespace).count() < self.limit.total
    }

    fn taken(&self, now: Duration) -> usize {
        self.holders.iter().filter(|holder| now < holder.counts_until).count()
    }

    fn waiting(&self, now: Duration) -> impl Iterator<Item = &N> {
        self.waiting.iter().filter(move |(_, retry_at)| !is_overdue(*retry_at, now)).map(|(it, _)| it)
    }

    /// Reserves a turn for a namespace, if the class has turns. Returns the retry delay.
    fn wait_for_turn(&mut self, namespace: &N, now: Duration) -> Duration {
        let Retry::InTurn { delay, .. } = self.limit.retry else { return self.postpone(namespace, now) };
        // One object of each waiting namespace is retried after the minimum delay, so that a free slot is taken soon.
        // The namespace's other objects get longer, staggered delays.
        match self.waiting.iter_mut().find(|(it, _)| it == namespace) {
            Some((_, retry_at)) if now < *retry_at => return self.postpone(namespace, now),
            Some((_, retry_at)) => *retry_at = now + delay,
            // All slots are idle, but reserved for waiting namespaces. Do not add this namespace to the waiting list.
            // Otherwise, a series of namespaces that never retry could keep the slots idle forever.
            None if self.holders.is_empty() => {}
            None => self.waiting.push((namespace.clone(), now + delay)),
        }
        delay
    }

    /// Schedules a retry without reserving a turn. Returns the delay.
    fn postpone(&mut self, namespace: &N, now: Duration) -> Duration {
        match self.limit.retry {
            Retry::InTurn { delay, step } => self.retries.delay(now, delay, step),
            Retry::PerNamespace { delay, step } => {
                if POSTPONED_NAMESPACES_MAX <= self.retries_of.len() {
                    self.retries_of.clear();
                }
                self.retries_of.entry(namespace.clone()).or_default().delay(now, delay, step)
            }
            Retry::ByCaller { delay } => delay,
        }
    }
}

fn is_overdue(retry_at: Duration, now: Duration) -> bool {
    retry_at + RETRY_LATE_MAX <= now
}

//! [`gc_fair::Slots`] for threads: adds a lock and a clock, and releases a slot when its guard is dropped.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use gc_fair::{Class, Slot, Slots};
use gc_threads::lock;

use crate::open_files;

/// The slots that all workers share. A namespace is identified by its flow ID. Each error is the retry delay.
#[derive(Debug)]
pub(crate) struct SharedSlots {
    slots: Mutex<Slots<u64>>,
    start: Instant,
}

/// A slot that is taken. Dropping the guard releases it.
#[derive(Debug)]
pub(crate) struct SlotGuard<'s> {
    shared: &'s SharedSlots,
    slot: Slot,
}

impl SharedSlots {
    pub(crate) fn new(workers: usize) -> SharedSlots {
        // Without additional connections, the threads use those that the workers leave.
        let connections = open_files::for_slow_releases(open_files::limit(), workers);
        let mut slots = Slots::new(workers);
        slots.cap(Class::ReleaseThread, connections.max(workers));
        SharedSlots { slots: Mutex::new(slots), start: Instant::now() }
    }

    /// See [`Slots::take`].
    pub(crate) fn take(&self, class: Class, flow: u64) -> Result<SlotGuard<'_>, Duration> {
        self.guard(|slots, now| slots.take(class, &flow, now))
    }

    /// See [`Slots::take_or`].
    pub(crate) fn take_or(
        &self,
        class: Class,
        fallback: Class,
        flow: u64,
    ) -> Result<SlotGuard<'_>, Duration> {
        self.guard(|slots, now| slots.take_or(class, fallback, &flow, now))
    }

    /// See [`Slots::take_for_object`].
    pub(crate) fn take_for_object(
        &self,
        class: Class,
        flow: u64,
        object: u64,
    ) -> Result<SlotGuard<'_>, Duration> {
        self.guard(|slots, now| slots.take_for_object(class, &flow, object, now))
    }

    fn guard(
        &self,
        take: impl FnOnce(&mut Slots<u64>, Duration) -> Result<Slot, Duration>,
    ) -> Result<SlotGuard<'_>, Duration> {
        let slot = take(&mut lock(&self.slots), self.start.elapsed())?;
        Ok(SlotGuard { shared: self, slot })
    }
}

impl SlotGuard<'_> {
    /// See [`Slot::is_expired`].
    pub(crate) fn is_expired(&self) -> bool {
        self.slot.is_expired(self.shared.start.elapsed())
    }

    /// See [`Slots::must_yield`].
    pub(crate) fn must_yield(&self) -> bool {
        lock(&self.shared.slots).must_yield(self.slot, self.shared.start.elapsed())
    }
}

impl Drop for SlotGuard<'_> {
    fn drop(&mut self) {
        lock(&self.shared.slots).release(self.slot);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r7_slot_is_released_after_a_panic() {
        let slots = SharedSlots::new(4);
        let attempt = std::panic::catch_unwind(|| {
            let _slot = slots.take(Class::ManyOwners, 1).unwrap();
            panic!("for the test");
        });
        assert!(attempt.is_err() && slots.take(Class::ManyOwners, 1).is_ok());
    }
}

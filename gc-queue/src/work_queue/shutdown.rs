//! Shutting a [`WorkQueue`] down, and the work that this drops.

use std::hash::Hash;

use super::WorkQueue;
use crate::priorities;

impl<T: Eq + Hash + Clone> WorkQueue<T> {
    /// Stops the queue. Ready items are still handed out, and so are items that were added again without a delay while
    /// being processed. Delayed items and later adds are dropped, and counted in
    /// [`Snapshot::dropped_total`](crate::Snapshot::dropped_total).
    ///
    /// To drain the queue, continue with `get` and `done` until [`is_drained`](Self::is_drained) returns true.
    pub fn shut_down(&mut self) {
        self.shutting_down = true;
        if self.waiting.len() > 0 {
            self.drop_adds(|queue, slot| queue.waiting.contains(slot));
        }
    }

    /// Stops the queue so that it hands out nothing more. Returns each item whose work is not done, in no particular
    /// order. See [`Queue::shut_down_now`](crate::Queue::shut_down_now).
    pub fn shut_down_now(&mut self) -> Vec<T> {
        self.shutting_down = true;
        self.drop_adds(Self::is_added);
        let mut dropped: Vec<(T, u64)> = std::mem::take(&mut self.dropped).into_iter().collect();
        // The order of a hash map would make a simulation differ from run to run.
        dropped.sort_unstable_by_key(|(_, sequence)| *sequence);
        dropped.into_iter().map(|(item, _)| item).collect()
    }

    /// Whether the queue was shut down.
    pub fn is_shutting_down(&self) -> bool {
        self.shutting_down
    }

    /// Whether the queue was shut down and no item is ready or being processed.
    pub fn is_drained(&self) -> bool {
        self.shutting_down && !self.is_busy()
    }

    /// Whether no item will be handed out any more.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.shutting_down && self.ready.is_empty() && self.pending_again == 0
    }

    pub(crate) fn dropped_by_shutdown(&self) -> u64 {
        self.counters.dropped_total - self.removed_total
    }

    /// Drops an add during the shutdown, unless its item is going to be handed out anyway.
    #[cold]
    pub(super) fn refuse(&mut self, item: T, slot: Option<u32>) {
        if !slot.is_some_and(|slot| self.entries[slot as usize].pending) {
            self.counters.dropped_total += 1;
            self.dropped.insert(item, self.counters.dropped_total);
        }
    }

    fn drop_adds(&mut self, is_dropped: impl Fn(&Self, u32) -> bool) {
        for slot in self.slots() {
            if is_dropped(self, slot)
                && let Some(item) = self.entries[slot as usize].item.clone()
            {
                self.refuse(item, None);
                self.cancel_add(slot);
            }
        }
        self.shrink();
    }

    /// Takes back the add of an item that is pending or delayed. The item leaves the queue unless a worker holds it.
    pub(super) fn cancel_add(&mut self, slot: u32) {
        self.waiting.cancel(slot);
        let entry = &mut self.entries[slot as usize];
        let is_processing = entry.is_processing();
        match (std::mem::take(&mut entry.pending), is_processing) {
            (true, true) => self.pending_again -= 1,
            (true, false) => self.ready.remove(entry.flow, slot),
            (false, _) => {}
        }
        self.ready.set_priority(slot, priorities::DEFAULT);
        if !is_processing {
            // The item will not be retried, so its retry count is not needed.
            entry.forget();
            self.release(slot);
        }
    }
}

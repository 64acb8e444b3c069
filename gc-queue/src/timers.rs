//! The items that become ready at a fixed time.
//!
//! Each item has at most one entry, so an item that is rescheduled a million times takes no more memory.

use std::collections::BTreeSet;

use crate::time::Nanos;

/// A time, and a number that keeps equal times in the order in which they were set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Deadline {
    pub(crate) at: Nanos,
    pub(crate) sequence: u64,
}

/// Slots (indices into `WorkQueue::entries`) sorted by deadline.
#[derive(Debug, Default)]
pub(crate) struct Timers {
    queue: BTreeSet<(Deadline, u32)>,
    /// A slot without a deadline has the value [`ABSENT`] or is beyond the end of the vector.
    by_slot: Vec<Deadline>,
}

const ABSENT: Deadline = Deadline { at: Nanos::MAX, sequence: u64::MAX };

impl Timers {
    /// The earliest deadline.
    pub(crate) fn first(&self) -> Option<Deadline> {
        self.queue.first().map(|(deadline, _)| *deadline)
    }

    #[inline]
    pub(crate) fn deadline(&self, slot: u32) -> Option<Deadline> {
        self.by_slot.get(slot as usize).copied().filter(|deadline| *deadline != ABSENT)
    }

    /// Sets the slot's deadline, replacing any previous deadline.
    pub(crate) fn set(&mut self, slot: u32, deadline: Deadline) {
        self.remove(slot);
        if self.by_slot.len() <= slot as usize {
            self.by_slot.resize(slot as usize + 1, ABSENT);
        }
        self.by_slot[slot as usize] = deadline;
        self.queue.insert((deadline, slot));
    }

    pub(crate) fn remove(&mut self, slot: u32) {
        if let Some(deadline) = self.deadline(slot) {
            self.by_slot[slot as usize] = ABSENT;
            self.queue.remove(&(deadline, slot));
        }
    }

    /// Removes the earliest deadline, and returns its slot.
    pub(crate) fn pop_first(&mut self) -> Option<u32> {
        let (_, slot) = self.queue.pop_first()?;
        self.by_slot[slot as usize] = ABSENT;
        Some(slot)
    }

    /// Updates the slots after the queue has compacted its entries. `new_slots[old]` is the new slot of the item that
    /// was in slot `old`, and `len` is the new number of slots.
    pub(crate) fn renumber(&mut self, new_slots: &[u32], len: usize) {
        let old = std::mem::take(&mut self.queue);
        self.queue = old.into_iter().map(|(deadline, slot)| (deadline, new_slots[slot as usize])).collect();
        self.by_slot = vec![ABSENT; if self.queue.is_empty() { 0 } else { len }];
        for &(deadline, slot) in &self.queue {
            self.by_slot[slot as usize] = deadline;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Compares `Timers` with a plain list as the reference model.
        #[test]
        fn timers_match_a_simple_list(
            steps in prop::collection::vec((0u8..4, 0u32..100, 0u64..50), 0..400)
        ) {
            let mut timers = Timers::default();
            let mut list: Vec<(Deadline, u32)> = Vec::new();
            for (sequence, (step, slot, at)) in (0u64..).zip(steps) {
                match step {
                    0 | 1 => {
                        timers.set(slot, Deadline { at, sequence });
                        list.retain(|entry| entry.1 != slot);
                        list.push((Deadline { at, sequence }, slot));
                    }
                    2 => {
                        timers.remove(slot);
                        list.retain(|entry| entry.1 != slot);
                    }
                    _ => {
                        list.sort_unstable_by(|a, b| b.cmp(a));
                        prop_assert_eq!(timers.pop_first(), list.pop().map(|entry| entry.1));
                    }
                }
                prop_assert_eq!(timers.first(), list.iter().map(|entry| entry.0).min());
                let expected = list.iter().find(|entry| entry.1 == slot).map(|entry| entry.0);
                prop_assert_eq!(timers.deadline(slot), expected);
            }
        }
    }

    #[test]
    fn rescheduling_one_item_keeps_one_timer() {
        let mut timers = Timers::default();
        for at in 0..1_000 {
            timers.set(7, Deadline { at, sequence: at });
        }
        assert_eq!((timers.queue.len(), timers.by_slot.len()), (1, 8));
    }
}

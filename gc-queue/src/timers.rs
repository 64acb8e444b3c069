//! The delayed items, sorted by deadline.
//!
//! Each item has at most one entry, so an item that is rescheduled a million times takes no more memory.

use std::collections::BTreeSet;

use crate::time::Nanos;

/// Slots (indices into `WorkQueue::entries`) sorted by deadline. Equal deadlines keep the order in which they were set.
#[derive(Debug, Default)]
pub(crate) struct Timers {
    /// The deadline, the sequence number and the slot.
    queue: BTreeSet<(Nanos, u64, u32)>,
    /// The deadline and the sequence number of each slot. A slot without a deadline has the value [`ABSENT`] or is
    /// beyond the end of the vector.
    by_slot: Vec<(Nanos, u64)>,
    next_sequence: u64,
}

const ABSENT: (Nanos, u64) = (Nanos::MAX, u64::MAX);

impl Timers {
    pub(crate) fn len(&self) -> usize {
        self.queue.len()
    }

    /// The earliest deadline.
    pub(crate) fn first(&self) -> Option<Nanos> {
        self.queue.first().map(|(at, ..)| *at)
    }

    pub(crate) fn deadline(&self, slot: u32) -> Option<Nanos> {
        let entry = self.by_slot.get(slot as usize).filter(|entry| **entry != ABSENT);
        entry.map(|(at, _)| *at)
    }

    /// Sets the slot's deadline, replacing any previous deadline.
    pub(crate) fn set(&mut self, slot: u32, at: Nanos) {
        self.remove(slot);
        if self.by_slot.len() <= slot as usize {
            self.by_slot.resize(slot as usize + 1, ABSENT);
        }
        self.by_slot[slot as usize] = (at, self.next_sequence);
        self.queue.insert((at, self.next_sequence, slot));
        self.next_sequence += 1;
    }

    /// Removes the slot's deadline. Returns false if it had none.
    pub(crate) fn remove(&mut self, slot: u32) -> bool {
        // Most slots have no deadline. They need no search in the tree.
        let Some(entry) = self.by_slot.get_mut(slot as usize).filter(|entry| **entry != ABSENT) else {
            return false;
        };
        let (at, sequence) = std::mem::replace(entry, ABSENT);
        self.queue.remove(&(at, sequence, slot))
    }

    /// If the earliest deadline is at or before `now`, removes it and returns its slot and the deadline.
    pub(crate) fn pop_due(&mut self, now: Nanos) -> Option<(u32, Nanos)> {
        if now < self.first()? {
            return None;
        }
        let (at, _, slot) = self.queue.pop_first()?;
        self.by_slot[slot as usize] = ABSENT;
        Some((slot, at))
    }

    /// Removes all deadlines and returns their slots, in no particular order.
    pub(crate) fn drain(&mut self) -> impl Iterator<Item = u32> + use<> {
        self.by_slot = Vec::new();
        std::mem::take(&mut self.queue).into_iter().map(|(.., slot)| slot)
    }

    /// Updates the slots after the queue has compacted its entries. `new_slots[old]` is the new slot of the item that
    /// was in slot `old`, and `len` is the new number of slots.
    pub(crate) fn renumber(&mut self, new_slots: &[u32], len: usize) {
        self.by_slot = vec![ABSENT; if self.queue.is_empty() { 0 } else { len }];
        let old = std::mem::take(&mut self.queue);
        self.queue =
            old.into_iter().map(|(at, sequence, slot)| (at, sequence, new_slots[slot as usize])).collect();
        for &(at, sequence, slot) in &self.queue {
            self.by_slot[slot as usize] = (at, sequence);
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
            let mut list: Vec<(u64, u64, u32)> = Vec::new();
            for (sequence, (step, slot, at)) in (0u64..).zip(steps) {
                match step {
                    0 | 1 => {
                        timers.set(slot, at);
                        list.retain(|entry| entry.2 != slot);
                        list.push((at, sequence, slot));
                    }
                    2 => {
                        let had = list.iter().any(|entry| entry.2 == slot);
                        list.retain(|entry| entry.2 != slot);
                        prop_assert_eq!(timers.remove(slot), had);
                    }
                    _ => {
                        list.sort_unstable();
                        let due = list.first().copied().filter(|entry| entry.0 <= at);
                        list.retain(|entry| Some(entry.2) != due.map(|entry| entry.2));
                        prop_assert_eq!(timers.pop_due(at), due.map(|entry| (entry.2, entry.0)));
                    }
                }
                prop_assert_eq!(timers.len(), list.len());
                prop_assert_eq!(timers.first(), list.iter().map(|entry| entry.0).min());
                let expected = list.iter().find(|entry| entry.2 == slot).map(|entry| entry.0);
                prop_assert_eq!(timers.deadline(slot), expected);
            }
        }
    }

    #[test]
    fn rescheduling_one_item_keeps_one_timer() {
        let mut timers = Timers::default();
        for at in 0..1_000_000 {
            timers.set(7, at);
        }
        assert_eq!((timers.len(), timers.by_slot.len()), (1, 8));
    }
}

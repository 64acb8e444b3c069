//! Arrays whose indexes serve as IDs.

use crate::pages::Pages;

/// Sentinel index that means "no node", "no edge" or "no ID".
pub(crate) const NONE: u32 = u32::MAX;

/// An array of slots with a free list. A value's index is its ID.
#[derive(Clone, Debug, Default)]
pub(crate) struct Slab<T> {
    pub(crate) slots: Pages<T>,
    pub(crate) free: Vec<u32>,
}

impl<T> Slab<T> {
    pub(crate) fn insert(&mut self, value: T) -> u32 {
        if let Some(index) = self.free.pop() {
            self.slots[index as usize] = value;
            return index;
        }
        let index = u32::try_from(self.slots.len()).unwrap_or(NONE);
        self.slots.push(value);
        index
    }

    pub(crate) fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.slots.memory_bytes() + self.free.capacity() * size_of::<u32>()
    }

    /// Removes the free slots, keeping the order of the others. Returns the new indexes, indexed by the old ones, with
    /// [`NONE`] for each removed slot.
    pub(crate) fn compact(&mut self, in_use: impl Fn(&T) -> bool) -> Vec<u32> {
        let mut next = 0;
        let number = |slot: &T| {
            let index = if in_use(slot) { next } else { NONE };
            next += u32::from(in_use(slot));
            index
        };
        let moved = self.slots.iter().map(number).collect();
        self.slots.retain(&in_use);
        self.free = Vec::new();
        moved
    }
}

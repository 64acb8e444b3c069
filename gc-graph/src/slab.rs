//! Arrays whose indexes serve as IDs, and how they grow.

/// Sentinel index that means "no node", "no edge" or "no ID".
pub(crate) const NONE: u32 = u32::MAX;

/// An array of slots with a free list. A value's index is its ID.
#[derive(Clone, Debug, Default)]
pub(crate) struct Slab<T> {
    pub(crate) slots: Vec<T>,
    pub(crate) free: Vec<u32>,
}

impl<T> Slab<T> {
    pub(crate) fn insert(&mut self, value: T) -> u32 {
        if let Some(index) = self.free.pop() {
            self.slots[index as usize] = value;
            return index;
        }
        let index = u32::try_from(self.slots.len()).unwrap_or(NONE);
        reserve_one_eighth(&mut self.slots, 1);
        self.slots.push(value);
        index
    }

    pub(crate) fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.slots.capacity() * size_of::<T>() + self.free.capacity() * size_of::<u32>()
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
        self.slots.shrink_to_fit();
        self.free = Vec::new();
        moved
    }
}

/// Ensures capacity for `more` additional values, growing by at least an eighth of the length. Doubling would leave up
/// to half of the largest buffers unused.
pub(crate) fn reserve_one_eighth<T>(vec: &mut Vec<T>, more: usize) {
    if vec.capacity() - vec.len() < more {
        vec.reserve_exact(more.max(vec.len() / 8).max(64));
    }
}

//! Interns values that many objects share. Each value is stored once, reference-counted, and removed when it is no
//! longer used.

use hashbrown::HashTable;

use crate::slab::Slab;

/// A set of reference-counted values, each identified by a `u32` ID.
#[derive(Clone, Debug, Default)]
pub(crate) struct Interner<T> {
    entries: Slab<Entry<T>>,
    table: HashTable<u32>,
    /// Caches the most recently interned ID. Consecutive objects in a list often have the same kind and namespace.
    last: u32,
}

#[derive(Clone, Debug, Default)]
struct Entry<T> {
    hash: u64,
    /// The reference count. It has 64 bits, because the number of nodes plus edges can overflow a `u32`.
    count: u64,
    value: T,
}

impl<T: Default> Interner<T> {
    pub(crate) fn get(&self, id: u32) -> &T {
        &self.entries.slots[id as usize].value
    }

    /// Returns the ID of the stored value that matches the predicate `is`. Does not change its reference count.
    pub(crate) fn find(&self, hash: impl FnOnce() -> u64, is: impl Fn(&T) -> bool) -> Option<u32> {
        let entries = &self.entries.slots;
        if let Some(entry) = entries.get(self.last as usize)
            && entry.count > 0
            && is(&entry.value)
        {
            return Some(self.last);
        }
        self.table.find(hash(), |&id| is(&entries[id as usize].value)).copied()
    }

    /// Returns the ID of a value and increments its reference count. Creates the value if it is not interned yet.
    pub(crate) fn intern(
        &mut self,
        hash: impl Fn() -> u64,
        is: impl Fn(&T) -> bool,
        make: impl FnOnce() -> T,
    ) -> u32 {
        if let Some(id) = self.find(&hash, is) {
            self.add_use(id);
            self.last = id;
            return id;
        }
        let hash = hash();
        let id = self.entries.insert(Entry { hash, count: 1, value: make() });
        let entries = &self.entries.slots;
        self.table.insert_unique(hash, id, |&id| entries[id as usize].hash);
        self.last = id;
        id
    }

    pub(crate) fn add_use(&mut self, id: u32) {
        self.entries.slots[id as usize].count += 1;
    }

    /// Decrements the reference count of a value. If the count reaches zero, removes and returns the value.
    pub(crate) fn release(&mut self, id: u32) -> Option<T> {
        let entry = &mut self.entries.slots[id as usize];
        entry.count -= 1;
        if entry.count > 0 {
            return None;
        }
        if let Ok(found) = self.table.find_entry(entry.hash, |&other| other == id) {
            found.remove();
        }
        self.entries.free.push(id);
        Some(std::mem::take(&mut self.entries.slots[id as usize]).value)
    }

    /// Number of stored values.
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn count(&self, id: u32) -> u64 {
        self.entries.slots[id as usize].count
    }

    /// Number of IDs, including free ones. Used by `check_invariants`.
    #[cfg(any(test, feature = "fixture"))]
    pub(crate) fn slots(&self) -> usize {
        self.entries.slots.len()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.entries.memory_bytes() + self.table.allocation_size()
    }

    /// Removes the free slots and renumbers the values, keeping their order. Returns the new IDs, indexed by the old
    /// ones.
    pub(crate) fn compact(&mut self) -> Vec<u32> {
        let moved = self.entries.compact(|entry| entry.count > 0);
        self.last = 0;
        self.fill_table();
        moved
    }

    /// Rewrites and rehashes the values after [`Interner::compact`]. This is needed if they contain IDs from another
    /// interner that was also compacted.
    pub(crate) fn update(&mut self, mut change: impl FnMut(&mut T), hash: impl Fn(&T) -> u64) {
        for entry in self.entries.slots.iter_mut() {
            change(&mut entry.value);
            entry.hash = hash(&entry.value);
        }
        self.fill_table();
    }

    fn fill_table(&mut self) {
        self.table = HashTable::with_capacity(self.entries.len());
        let entries = &self.entries.slots;
        for (id, entry) in (0..).zip(entries.iter()) {
            self.table.insert_unique(entry.hash, id, |&id| entries[id as usize].hash);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hold(interner: &mut Interner<String>, text: &str) -> u32 {
        interner.intern(|| text.len() as u64, |held| held == text, || text.to_owned())
    }

    /// The helper `hold` uses a string's length as its hash. All values here collide, so the interner must compare the
    /// values themselves.
    #[test]
    fn released_values_leave_the_table() {
        let mut interner = Interner::default();
        let ids: Vec<u32> = ["aa", "bb", "cc"].map(|text| hold(&mut interner, text)).into();
        assert_eq!(hold(&mut interner, "bb"), ids[1]);
        assert_eq!(interner.release(ids[1]), None, "it is held twice");
        assert_eq!(interner.release(ids[1]).as_deref(), Some("bb"));
        assert_eq!((interner.len(), interner.table.len(), interner.slots()), (2, 2, 3));
        let find = |interner: &Interner<String>, text: &str| interner.find(|| 2, |held| held == text);
        assert_eq!(["aa", "bb", "cc"].map(|text| find(&interner, text)), [Some(ids[0]), None, Some(ids[2])]);
        let moved = interner.compact();
        assert_eq!((moved, interner.slots()), (vec![0, u32::MAX, 1], 2));
        assert_eq!(["aa", "bb", "cc"].map(|text| find(&interner, text)), [Some(0), None, Some(1)]);
    }
}

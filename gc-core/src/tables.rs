//! Keeps the hash tables of caches at a constant size (R12).

use std::hash::Hash;

use hashbrown::HashMap;

/// Shrinks a table, but leaves room for 25% more entries, so that rehashing is rare. Call this after each change.
/// Otherwise the tombstones of removed entries make a table that is more than half full double in size, even if its
/// length stays the same.
pub(crate) fn shrink<K: Eq + Hash, V>(table: &mut HashMap<K, V>) {
    table.shrink_to(table.len() + table.len() / 4);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r12_table_with_constant_length_does_not_grow() {
        let mut table: HashMap<u32, ()> = (0..700).map(|key| (key, ())).collect();
        let bytes = table.allocation_size();
        for key in 0..100_000 {
            table.remove(&key);
            table.insert(key + 700, ());
            shrink(&mut table);
        }
        assert_eq!(table.allocation_size(), bytes);
    }
}

//! Keeps the hash tables of caches at a constant size (R12).

use std::hash::Hash;

use hashbrown::HashMap;

/// Shrinks a table to its length plus 25%, which keeps rehashing rare. Call it after changing the table. Otherwise the
/// tombstones of removed entries eventually double a table that is more than half full, even if its length stays the
/// same.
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

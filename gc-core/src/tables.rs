//! Keeps the hash tables of caches from growing while their number of entries stays the same (R12).

use std::hash::Hash;

use hashbrown::HashMap;

/// Shrinks a table, but keeps 25% spare capacity, so that rehashing is rare. Call this regularly: removed entries leave
/// tombstones, which make a table that is more than half full double in size, even if its number of entries is
/// constant.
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

    #[test]
    fn r12_shrunk_table_keeps_spare_capacity() {
        let mut table: HashMap<u32, ()> = (0..4_000).map(|key| (key, ())).collect();
        table.retain(|key, ()| *key < 800);
        shrink(&mut table);
        assert!((1_000..2_000).contains(&table.capacity()), "{}", table.capacity());
    }
}

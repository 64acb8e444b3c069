//! Bounds the memory that the entries of caches take (R12).

use std::hash::Hash;

use hashbrown::HashMap;

/// The length at which strings are truncated. Most object names have at most 253 bytes, but an owner reference can
/// contain any text.
const TEXT_BYTES_MAX: usize = 253;

/// Truncates untrusted text that is kept in memory.
pub fn shorten(text: &str) -> Box<str> {
    gc_api::truncate(text, TEXT_BYTES_MAX).into()
}

/// Shrinks a table, but keeps 25% spare capacity, so that rehashing is rare. Call this regularly: removed entries leave
/// tombstones, which make a table that is more than half full double in size, even if its number of entries is
/// constant.
pub fn shrink<K: Eq + Hash, V>(table: &mut HashMap<K, V>) {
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

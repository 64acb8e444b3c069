//! Keeps the hash tables of caches at a constant size (R12).

use std::hash::Hash;

use hashbrown::HashMap;

/// Undoes growth that is caused by tombstones; call it after an insertion. With constant insertions and removals, a
/// table that is more than half full eventually doubles. The 25% headroom keeps rehashing rare.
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

//! A bounded cache that maps object coordinates to values.

use std::cell::Cell;

use gc_fair::Shares;
use gc_fair::memory::shrink;
use gc_graph::{Coordinate, Uid};
use hashbrown::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

/// The maximum number of coordinates with the same UID. A lookup scans them linearly, and a tenant can refer to one UID
/// under thousands of names.
const COORDINATES_OF_UID_MAX: usize = 100;
/// The maximum name length of most kinds. Roles and a few other kinds allow longer names.
const USUAL_NAME_BYTES_MAX: usize = 253;
/// The total memory budget for names longer than `USUAL_NAME_BYTES_MAX` (F3).
const LONG_NAMES_BYTES_MAX: usize = 1 << 20;

/// A least-recently-used cache.
///
/// The key is the whole coordinate, not only the UID: if one dependent names its owner with a wrong namespace, the
/// other dependents must not be affected (kubernetes/kubernetes#65200).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct CoordinateCache<V> {
    /// Keyed by UID, so that a lookup needs no owned coordinate. A UID has several coordinates only if an owner
    /// reference is wrong or names another API version.
    by_uid: HashMap<Uid, Vec<Entry<V>>>,
    len: usize,
    capacity: usize,
    /// A logical clock that advances with each insertion and each cache hit.
    uses: Cell<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Entry<V> {
    coordinate: Coordinate,
    value: V,
    /// The value of [`CoordinateCache::uses`] when this entry was last used.
    used: Cell<u64>,
}

impl<V> CoordinateCache<V> {
    pub(crate) fn new(capacity: usize) -> CoordinateCache<V> {
        CoordinateCache { by_uid: HashMap::new(), len: 0, capacity: capacity.max(1), uses: Cell::new(0) }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(crate) fn get(&self, coordinate: &Coordinate) -> Option<&V> {
        self.find(&coordinate.uid, |known| known == coordinate)
    }

    /// Looks up `coordinate`, ignoring the version in its apiVersion.
    pub(crate) fn get_in_any_version(&self, coordinate: &Coordinate) -> Option<&V> {
        self.find(&coordinate.uid, |known| known.is_same_object(coordinate))
    }

    fn find(&self, uid: &Uid, is_wanted: impl Fn(&Coordinate) -> bool) -> Option<&V> {
        let entry = self.by_uid.get(uid)?.iter().find(|entry| is_wanted(&entry.coordinate))?;
        entry.used.set(self.next_use());
        Some(&entry.value)
    }

    fn next_use(&self) -> u64 {
        self.uses.set(self.uses.get() + 1);
        self.uses.get()
    }

    /// Whether the cache has any coordinate with this UID.
    pub(crate) fn contains_uid(&self, uid: &Uid) -> bool {
        self.by_uid.contains_key(uid)
    }

    /// Adds a coordinate, or replaces its value.
    pub(crate) fn insert(&mut self, coordinate: Coordinate, value: V) {
        if USUAL_NAME_BYTES_MAX < coordinate.name.len() {
            self.limit_long_names();
        }
        let entry = Entry { coordinate, value, used: Cell::new(self.next_use()) };
        if let Some(entries) = self.by_uid.get_mut(&entry.coordinate.uid) {
            let is_full = COORDINATES_OF_UID_MAX <= entries.len();
            let present = entries.iter().position(|it| it.coordinate == entry.coordinate);
            let oldest = (0..entries.len()).filter(|_| is_full).min_by_key(|at| entries[*at].used.get());
            if let Some(replaced) = present.or(oldest) {
                entries[replaced] = entry;
                return;
            }
        }
        if self.capacity <= self.len {
            self.remove_oldest();
        }
        self.len += 1;
        // Allocate one entry instead of the default four, because nearly every UID has only one coordinate.
        let uid = entry.coordinate.uid.clone();
        self.by_uid.entry(uid).or_insert_with(|| Vec::with_capacity(1)).push(entry);
        shrink(&mut self.by_uid);
    }

    /// If long names exceed their budget, evicts them from the namespace in which they use the most memory.
    fn limit_long_names(&mut self) {
        let is_long = |entry: &Entry<V>| USUAL_NAME_BYTES_MAX < entry.coordinate.name.len();
        let long = self.by_uid.values().flatten().filter(|entry| is_long(entry));
        let bytes: Shares<&str> =
            long.map(|it| (&*it.coordinate.namespace, it.coordinate.name.len())).collect();
        let is_full = LONG_NAMES_BYTES_MAX < bytes.total();
        let largest = bytes.largest().filter(|_| is_full).map(ToString::to_string);
        drop(bytes);
        if let Some(largest) = largest {
            self.retain(|entry| !is_long(entry) || entry.coordinate.namespace != largest);
        }
    }

    /// Evicts up to about an eighth of the entries, least recently used first. Evicting many at once amortizes the cost
    /// of the scan. Namespaces with few entries are exempt, so that no tenant can evict the entries of others.
    fn remove_oldest(&mut self) {
        let mut used = self.uses_in_large_namespaces();
        // Evict at most about half of the candidates.
        let last = (self.len / 8).min(used.len() / 2);
        let (_, &mut newest_removed, _) = used.select_nth_unstable(last);
        let removed: HashSet<u64> = used.into_iter().filter(|used| *used <= newest_removed).collect();
        self.retain(|entry| !removed.contains(&entry.used.get()));
    }

    /// The time of last use of each entry in a large namespace. A namespace is large if it has at least half as many
    /// entries as the largest one.
    fn uses_in_large_namespaces(&self) -> Vec<u64> {
        let entries = || self.by_uid.values().flatten();
        let lens: Shares<&str> = entries().map(|entry| (&*entry.coordinate.namespace, 1)).collect();
        entries()
            .filter(|entry| lens.is_large(&&*entry.coordinate.namespace))
            .map(|entry| entry.used.get())
            .collect()
    }

    fn retain(&mut self, stays: impl Fn(&Entry<V>) -> bool) {
        let mut len = 0;
        self.by_uid.retain(|_, entries| {
            entries.retain(&stays);
            len += entries.len();
            !entries.is_empty()
        });
        self.len = len;
    }

    pub(crate) fn remove_uid(&mut self, uid: &Uid) {
        if let Some(removed) = self.by_uid.remove(uid) {
            self.len -= removed.len();
        }
    }

    pub(crate) fn clear(&mut self) {
        *self = CoordinateCache::new(self.capacity);
    }

    /// The values of all coordinates with this UID.
    pub(crate) fn values_of(&self, uid: &Uid) -> impl Iterator<Item = &V> {
        self.by_uid.get(uid).into_iter().flatten().map(|entry| &entry.value)
    }

    pub(crate) fn values_mut_of(&mut self, uid: &Uid) -> impl Iterator<Item = &mut V> {
        self.by_uid.get_mut(uid).into_iter().flatten().map(|entry| &mut entry.value)
    }

    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.by_uid.values_mut().flatten().map(|entry| &mut entry.value)
    }

    /// The coordinates whose values match `filter`, in ascending order.
    #[cfg(any(test, feature = "fixture"))]
    pub(crate) fn sorted_keys(&self, filter: impl Fn(&V) -> bool) -> Vec<&Coordinate> {
        let entries = self.by_uid.values().flatten().filter(|entry| filter(&entry.value));
        let mut keys: Vec<_> = entries.map(|entry| &entry.coordinate).collect();
        keys.sort();
        keys
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(namespace: &str, uid: &str) -> Coordinate {
        let (kind, api_version) = ("ConfigMap".into(), "apps/v1".into());
        Coordinate {
            kind,
            api_version,
            namespace: namespace.into(),
            name: "owner".into(),
            uid: Uid::new(uid),
        }
    }

    fn cache(capacity: usize, uids: &[&str]) -> CoordinateCache<()> {
        let mut cache = CoordinateCache::new(capacity);
        uids.iter().for_each(|uid| cache.insert(at("a", uid), ()));
        cache
    }

    #[test]
    fn g10_cache_key_includes_all_coordinates() {
        let cache = cache(10, &["u"]);
        assert!(cache.get(&at("a", "u")).is_some());
        assert!(cache.get(&at("b", "u")).is_none(), "kubernetes/kubernetes#65200");
        assert!(cache.get(&at("", "u")).is_none() && cache.contains_uid(&Uid::new("u")));
        assert!(!cache.contains_uid(&Uid::new("other")));
    }

    #[test]
    fn g10_least_recently_used_entry_is_evicted_first() {
        let mut cache = cache(3, &["1", "2", "3"]);
        assert!(cache.get(&at("a", "1")).is_some());
        cache.insert(at("a", "4"), ());
        let left = ["1", "2", "3", "4"].map(|uid| cache.get(&at("a", uid)).is_some());
        assert_eq!(left, [true, false, true, true]);
    }

    #[test]
    fn g10_full_cache_evicts_one_eighth() {
        let mut cache = cache(80, &[]);
        for i in 0..10_000 {
            cache.insert(at("a", &i.to_string()), ());
            assert!(cache.len() <= 80 && (i < 80 || 70 <= cache.len()), "{} after {i}", cache.len());
        }
        assert_eq!(cache.len(), cache.sorted_keys(|()| true).len());
        cache.remove_uid(&Uid::new("9999"));
        assert_eq!(cache.len(), cache.sorted_keys(|()| true).len());
    }

    #[test]
    fn f3_tenant_cannot_remove_the_entries_of_others() {
        let mut cache = cache(80, &[]);
        (0..9).for_each(|i| cache.insert(at(&format!("other-{i}"), &i.to_string()), ()));
        (10..10_000).for_each(|i| cache.insert(at("hostile", &i.to_string()), ()));
        assert!((0..9).all(|i| cache.contains_uid(&Uid::new(&i.to_string()))));
    }

    /// Only the namespace `hostile` may lose entries. The namespace `busy` has more entries than the average, but far
    /// fewer than `hostile`, so it must keep them.
    #[test]
    fn f3_only_the_largest_namespaces_lose_entries() {
        let mut cache = cache(5_000, &[]);
        (0..200).for_each(|i| cache.insert(at(&format!("idle-{i}"), &format!("idle-{i}")), ()));
        (0..35).for_each(|i| cache.insert(at("busy", &i.to_string()), ()));
        (35..10_000).for_each(|i| cache.insert(at("hostile", &i.to_string()), ()));
        assert!((0..35).all(|i| cache.contains_uid(&Uid::new(&i.to_string()))));
    }

    #[test]
    fn g10_large_namespaces_lose_only_their_older_half() {
        let mut cache = cache(80, &[]);
        (0..4).for_each(|i| cache.insert(at("large", &i.to_string()), ()));
        (4..11).for_each(|i| cache.insert(at("largest", &i.to_string()), ()));
        (11..81).for_each(|i| cache.insert(at(&format!("small-{i}"), &i.to_string()), ()));
        assert!((0..81).filter(|i| !cache.contains_uid(&Uid::new(&i.to_string()))).eq(0..6));
    }

    #[test]
    fn f3_usual_names_do_not_count_as_long() {
        let mut cache = cache(5_000, &[]);
        let (usual, long) = (USUAL_NAME_BYTES_MAX, LONG_NAMES_BYTES_MAX);
        let lens = [usual, long, usual + 1, usual, usual + 1].map(|bytes| {
            cache.insert(Coordinate { name: "n".repeat(bytes), ..at("a", &cache.len().to_string()) }, ());
            cache.len()
        });
        assert_eq!(lens, [1, 2, 3, 4, 3], "only the last name evicts the two long ones");
    }

    #[test]
    fn f3_memory_of_long_names_is_limited() {
        let mut cache = cache(5_000, &["usual"]);
        cache.insert(Coordinate { name: "n".repeat(300), ..at("other", "long") }, ());
        for i in 0..100 {
            cache.insert(Coordinate { name: "n".repeat(250_000), ..at("a", &i.to_string()) }, ());
            assert!(cache.len() <= 7);
        }
        assert!(["usual", "long", "99"].iter().all(|uid| cache.contains_uid(&Uid::new(uid))));
    }

    #[test]
    fn f2_coordinates_of_one_uid_are_limited() {
        let mut cache = cache(5_000, &["other"]);
        let named = |i: usize| Coordinate { name: i.to_string(), ..at("hostile", "1") };
        (0..5_000).for_each(|i| cache.insert(named(i), ()));
        assert_eq!(cache.len(), 1 + COORDINATES_OF_UID_MAX);
        assert_eq!(cache.len(), cache.sorted_keys(|()| true).len());
        assert!(cache.get(&named(4_999)).is_some() && cache.get(&named(0)).is_none());
    }

    #[test]
    fn g10_lookup_can_ignore_the_api_version() {
        let cache = cache(10, &["1"]);
        let known = at("a", "1");
        assert!(
            cache
                .get_in_any_version(&Coordinate { api_version: "apps/v2".into(), ..known.clone() })
                .is_some()
        );
        for other in [
            Coordinate { api_version: "v1".into(), ..known.clone() },
            Coordinate { api_version: "example.com/v1".into(), ..known.clone() },
            Coordinate { kind: "Other".into(), ..known.clone() },
            Coordinate { namespace: "b".into(), ..known.clone() },
            Coordinate { name: "other".into(), ..known.clone() },
        ] {
            assert!(cache.get_in_any_version(&other).is_none(), "{other}");
        }
    }
}

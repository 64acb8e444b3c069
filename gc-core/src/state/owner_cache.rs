//! Bounded caches of what reads and watches have reported about owners.

use std::time::Duration;

use gc_graph::{Coordinate, Graph, Node, Observation, Uid};
use hashbrown::HashMap;
use serde::{Deserialize, Serialize};

use super::coordinate_cache::CoordinateCache;
use crate::Options;

/// Size of the cache of owners in foreground deletion. The dependents of one owner are processed together, so few
/// entries are in use at a time.
const WAITING_OWNERS_MAX: usize = 1_000;
/// Size of the cache of owners that were deleted with the Orphan policy. It protects dependents that are observed late.
const ORPHANED_OWNERS_MAX: usize = 5_000;
/// Size of the cache of absences that wait for a second read to confirm them (D16).
const UNCONFIRMED_MAX: usize = 10_000;
/// Size of the cache of owners whose reads fail.
const FAILING_OWNERS_MAX: usize = 10_000;
/// How long the reads of another owner are retried before a dependent is released without an answer. A single error
/// must not hide that this owner is gone.
const FAILING_READS_RETRIED_FOR: Duration = Duration::from_secs(1);

/// The minimum time between a read that finds no object and the second read that confirms the absence. The delay
/// gives a lagging watch time to report the deletion.
pub(crate) const CONFIRM_DELAY: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct OwnerCache {
    /// When each owner was proved absent (G10).
    absent: CoordinateCache<Duration>,
    /// When each owner was last read in foreground deletion.
    waiting: CoordinateCache<Duration>,
    /// Owners that were deleted with the Orphan policy. Their dependents must survive even if they are observed late.
    orphaned: CoordinateCache<Orphaned>,
    /// Objects whose absence a second read must still confirm (D16), with the time of the first read.
    unconfirmed: CoordinateCache<Duration>,
    /// The other owners of orphaned dependents whose reads fail, with the time of the first failure (O1).
    #[serde(default = "no_failing_owners")]
    failing: CoordinateCache<Duration>,
    /// The progress of the checks of each virtual node that has too many coordinates for `absent` (G9). The size is
    /// bounded by that of the graph.
    #[serde(default)]
    pub(crate) absent_prefixes: HashMap<Uid, AbsentPrefix>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Orphaned {
    /// The latest resourceVersion at which the owner had the Orphan policy. 0 if it is unknown or not a number.
    version: u64,
    /// Whether the policy was later changed to Foreground. A restore from a backup can undo this change.
    is_replaced: bool,
    /// Whether the release of a dependent has failed or was put off. Only this entry keeps that dependent, so Foreground
    /// cannot replace the policy any more (O2).
    #[serde(default)]
    is_policy_final: bool,
}

/// Says that a virtual node is absent at the first `len` of its readable coordinates, in sorted order.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct AbsentPrefix {
    /// A hash of all readable coordinates. If they change, the prefix no longer applies.
    pub(super) hash: u64,
    pub(super) len: usize,
    pub(super) oldest_proof: Duration,
}

/// Absent owners.
impl OwnerCache {
    pub(crate) fn new(options: &Options) -> OwnerCache {
        OwnerCache {
            absent: CoordinateCache::new(options.absent_owners_max),
            waiting: CoordinateCache::new(WAITING_OWNERS_MAX),
            orphaned: CoordinateCache::new(ORPHANED_OWNERS_MAX),
            unconfirmed: CoordinateCache::new(UNCONFIRMED_MAX),
            failing: no_failing_owners(),
            absent_prefixes: HashMap::new(),
        }
    }

    /// Records that `owner` was absent at `since`, unless a newer proof is cached.
    pub(crate) fn record_absent(&mut self, owner: Coordinate, since: Duration) {
        let since = self.absent_since(&owner).map_or(since, |cached| cached.max(since));
        self.absent.insert(owner, since);
    }

    /// When this owner was last proved absent.
    pub(crate) fn absent_since(&self, owner: &Coordinate) -> Option<Duration> {
        self.absent.get(owner).copied()
    }

    /// When this owner was last proved absent, in any version of its API group.
    pub(crate) fn absent_since_in_any_version(&self, owner: &Coordinate) -> Option<Duration> {
        self.absent.get_in_any_version(owner).copied()
    }

    /// Records that a read has found no object. Returns true if this confirms the absence, because an earlier read
    /// found no object either, at least [`CONFIRM_DELAY`] ago.
    pub(crate) fn confirms_absence(&mut self, coordinate: &Coordinate, now: Duration) -> bool {
        if let Some(first_read) = self.unconfirmed.get(coordinate) {
            return CONFIRM_DELAY <= now.saturating_sub(*first_read);
        }
        self.unconfirmed.insert(coordinate.clone(), now);
        false
    }

    /// Whether a read has found no object at least [`CONFIRM_DELAY`] ago, and nothing has confirmed that. Within this
    /// delay, a reply with the object can be older than the 404.
    pub(crate) fn is_confirmation_due(&self, uid: &Uid, now: Duration) -> bool {
        self.unconfirmed.values_of(uid).any(|first_read| *first_read + CONFIRM_DELAY <= now)
    }

    /// Clears an unconfirmed absence, because the object exists after all, or because a read or a watch has confirmed
    /// that it is gone.
    pub(crate) fn forget_unconfirmed(&mut self, uid: &Uid) {
        self.unconfirmed.remove_uid(uid);
    }

    /// Clears a proof of absence, because a read has found the object. The proof may have come from a stale watch.
    pub(crate) fn forget_absent(&mut self, uid: &Uid) {
        self.absent.remove_uid(uid);
        self.absent_prefixes.remove(uid);
    }
}

fn no_failing_owners() -> CoordinateCache<Duration> {
    CoordinateCache::new(FAILING_OWNERS_MAX)
}

/// Owners that cannot be read.
impl OwnerCache {
    /// Records a failed read. Returns whether the reads of this owner have been retried for long enough.
    pub(crate) fn record_failed_read(&mut self, owner: &Coordinate, now: Duration) -> bool {
        if let Some(first_failure) = self.failing.get(owner) {
            return FAILING_READS_RETRIED_FOR <= now.saturating_sub(*first_failure);
        }
        self.failing.insert(owner.clone(), now);
        false
    }

    pub(crate) fn forget_failed_reads(&mut self, owner: &Uid) {
        self.failing.remove_uid(owner);
    }
}

/// Owners in foreground deletion.
impl OwnerCache {
    /// Records whether a read at `since` found the owner in foreground deletion.
    pub(crate) fn record_waiting(&mut self, owner: Coordinate, is_waiting: bool, since: Duration) {
        if is_waiting {
            self.waiting.insert(owner, since);
        } else {
            self.waiting.remove_uid(&owner.uid);
        }
    }

    /// When a read last found `owner` in foreground deletion.
    pub(crate) fn waiting_since(&self, owner: &Coordinate) -> Option<Duration> {
        self.waiting.get(owner).copied()
    }

    #[cfg(any(test, feature = "fixture"))]
    pub(crate) fn is_waiting(&self, uid: &Uid) -> bool {
        self.waiting.contains_uid(uid)
    }
}

/// Owners that were deleted with the Orphan policy.
impl OwnerCache {
    /// Records that an owner has the Orphan policy at this resourceVersion. The version is needed to recognize stale
    /// watch events that still show an earlier policy.
    pub(crate) fn record_orphaned(&mut self, owner: Coordinate, resource_version: &str) {
        let version: u64 = resource_version.parse().unwrap_or(0);
        let before = self.orphaned.get(&owner).filter(|before| !before.is_replaced);
        let version = before.map_or(version, |before| before.version.max(version));
        let is_policy_final = before.is_some_and(|before| before.is_policy_final);
        self.orphaned.insert(owner, Orphaned { version, is_replaced: false, is_policy_final });
    }

    pub(crate) fn make_policy_final(&mut self, owner: &Uid) {
        for orphaned in self.orphaned.values_mut_of(owner) {
            orphaned.is_policy_final = true;
        }
    }

    pub(crate) fn is_policy_final(&self, owner: &Uid) -> bool {
        self.orphaned.values_of(owner).any(|orphaned| orphaned.is_policy_final)
    }

    pub(crate) fn is_orphaned(&self, owner: &Coordinate) -> bool {
        self.orphaned.get_in_any_version(owner).is_some_and(|orphaned| !orphaned.is_replaced)
    }

    pub(crate) fn is_uid_orphaned(&self, uid: &Uid) -> bool {
        self.orphaned.values_of(uid).any(|orphaned| !orphaned.is_replaced)
    }
}

impl OwnerCache {
    /// Invalidates the entries that an observed object contradicts. The object is no longer cached as absent. Its
    /// Orphan policy no longer applies if a user has changed the policy to Foreground, or if a restore has undone the
    /// deletion.
    ///
    /// Call this before `graph` gets the observation.
    pub(crate) fn observe(&mut self, seen: &Observation<'_>, graph: &Graph) {
        if self.absent.is_empty() && self.orphaned.is_empty() && self.unconfirmed.is_empty() {
            return;
        }
        let uid = Uid::new(seen.uid);
        self.unconfirmed.remove_uid(&uid);
        self.absent_prefixes.remove(&uid);
        if seen.being_deleted && seen.has_foreground_finalizer && !seen.has_orphan_finalizer {
            // The object is in foreground deletion. This replaces the Orphan policy, unless the event is older than the
            // version that had the Orphan policy. A version that is not a number counts as newer.
            let version = seen.resource_version.parse().unwrap_or(u64::MAX);
            for orphaned in self.orphaned.values_mut_of(&uid) {
                orphaned.is_replaced |= orphaned.version <= version && !orphaned.is_policy_final;
            }
        }
        // If an orphaning owner no longer has a deletion timestamp, it was restored from a backup, so forget its Orphan
        // policy. Keep the policy if the owner is served under two kinds. Such an owner has two watches, and this event
        // may come from the one that lags behind.
        if !seen.being_deleted
            && self.orphaned.contains_uid(&uid)
            && self.orphaned.get_in_any_version(&seen.coordinate()).is_some()
            && !graph.get(&uid).is_some_and(Node::has_two_kinds)
        {
            self.orphaned.remove_uid(&uid);
        }
        if self.absent.contains_uid(&uid) && graph.get(&uid).is_none_or(Node::is_virtual) {
            self.absent.remove_uid(&uid);
        }
    }

    /// Clears the caches after a restore from a backup. `orphaned` is kept, because its entries can only prevent
    /// deletions. Unless only an aggregated API was restored, the `version` and `is_replaced` of each entry are reset,
    /// because the restore may have rolled them back.
    pub(crate) fn begin_epoch(&mut self, is_aggregated: bool) {
        self.absent.clear();
        self.absent_prefixes.clear();
        self.waiting.clear();
        self.unconfirmed.clear();
        self.failing.clear();
        if !is_aggregated {
            for orphaned in self.orphaned.values_mut() {
                orphaned.version = 0;
                orphaned.is_replaced = false;
            }
        }
    }

    pub(crate) fn absent_len(&self) -> usize {
        self.absent.len()
    }

    /// The number of entries in each cache, with the name that metrics use.
    pub(crate) fn entries(&self) -> [(&'static str, usize); 4] {
        [
            ("absent_owners", self.absent.len()),
            ("orphaned_owners", self.orphaned.len()),
            ("waiting_owners", self.waiting.len()),
            ("unconfirmed_absences", self.unconfirmed.len()),
        ]
    }

    /// The contents without times and versions, in a stable order.
    #[cfg(any(test, feature = "fixture"))]
    pub(crate) fn print(&self) -> String {
        let orphaned = self.orphaned.sorted_keys(|orphaned| !orphaned.is_replaced);
        let for_good = self.orphaned.sorted_keys(|orphaned| orphaned.is_policy_final);
        let [absent, waiting, unconfirmed] =
            [&self.absent, &self.waiting, &self.unconfirmed].map(|cache| cache.sorted_keys(|_| true));
        format!(
            "absent {absent:?}\norphaned {orphaned:?} {for_good:?}\nwaiting {waiting:?}\nunconfirmed {unconfirmed:?}\n"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gc_graph::SourceId;

    const ALIVE: Observation<'_> = Observation::new(SourceId(0), "", "", "", "o", "u");

    fn owner(name: &str) -> Coordinate {
        Coordinate { name: name.into(), uid: Uid::new("u"), ..Coordinate::default() }
    }

    #[test]
    fn d16_reads_close_together_confirm_nothing() {
        let mut cache = OwnerCache::new(&Options::default());
        let mut confirms = |second| cache.confirms_absence(&owner("o"), Duration::from_secs(second));
        assert_eq!([10, 11, 12, 13].map(&mut confirms), [false, false, true, true]);
        cache.forget_unconfirmed(&Uid::new("u"));
        assert!(!cache.confirms_absence(&owner("o"), Duration::from_secs(14)));
    }

    /// A stale event with an older policy must not override the Orphan policy. If a restore undoes a later policy
    /// change, Orphan must apply again. The simulation found both cases.
    #[test]
    fn kubernetes_131307_only_a_newer_policy_replaces_orphaning() {
        let mut cache = OwnerCache::new(&Options::default());
        cache.record_orphaned(owner("o"), "10");
        cache.record_orphaned(owner("o"), "8");
        let mut is_orphaned_after = |version| {
            let seen = Observation {
                resource_version: version,
                being_deleted: true,
                has_foreground_finalizer: true,
                ..ALIVE
            };
            cache.observe(&seen, &Graph::new());
            cache.is_orphaned(&owner("o"))
        };
        assert_eq!(["9", "10"].map(&mut is_orphaned_after), [true, false]);
        cache.begin_epoch(false);
        assert!(cache.is_orphaned(&owner("o")) && cache.is_uid_orphaned(&Uid::new("u")));
    }

    /// If an owner is served under two kinds, a stale event from one of its watches must not clear its Orphan policy.
    #[test]
    fn kubernetes_131307_late_watch_of_second_kind_keeps_orphaning() {
        let mut cache = OwnerCache::new(&Options::default());
        cache.record_orphaned(owner("o"), "10");
        let mut graph = Graph::new();
        for (source, kind) in [(SourceId(0), "Namespace"), (SourceId(1), "Project")] {
            graph.observe(&Observation { source, kind, ..ALIVE }, &mut Vec::new());
        }
        cache.observe(&ALIVE, &graph);
        assert!(cache.is_orphaned(&owner("o")));
        cache.observe(&ALIVE, &Graph::new());
        assert!(!cache.is_orphaned(&owner("o")), "it was restored from a backup");
    }
}

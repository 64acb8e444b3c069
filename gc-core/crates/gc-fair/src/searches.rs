//! Decides when the dependents of owners that are deleted with the Orphan policy are searched (O3).
//!
//! A search has to list every kind, and a cluster may have hundreds. So the lists are shared, in three stages:
//!
//! 1. *Pending.* The owners of one namespace join one search.
//! 2. *In a round.* A round takes the pending searches of all namespaces, and lists each kind once for all of them. Only
//!    one round runs at a time. Nobody joins it later, because a list counts only if it began after the owner joined.
//! 3. *Ready*, then *running*. Each search lists the kinds that the round has not ruled out, in its own namespace. These
//!    lists may be large or may hang, so they need [`Bulkheads`], and delay no other namespace for long (F2).

mod owners;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

use gc_api::ApiResource;
use hashbrown::{HashMap, HashSet};

use crate::bulkheads::{Bulkheads, Slot};
use crate::limits::Class;
pub use owners::SearchStatus;
use owners::WaitingOwners;

/// On average, rounds send one list in this time. While a round waits, more owners can share it.
const LIST_INTERVAL: Duration = Duration::from_millis(10);
/// Rounds may be this far ahead of [`LIST_INTERVAL`], so that an occasional deletion does not wait.
const LIST_BURST: Duration = Duration::from_secs(10);
/// A search counts as repeated if its namespace was searched within this time.
const REPEATED_WITHIN: Duration = Duration::from_secs(30);
/// The maximum number of owners in a search.
const OWNERS_MAX: usize = 1_000;
/// The memory limit for the attempts that wait for one search. A limit on their number is not enough, because an owner
/// can have many long finalizers.
const ATTEMPT_BYTES_MAX: usize = 1 << 20;

/// The schedule of searches. `K` identifies an owner. `A` is the owner's attempt, which is kept here during the search
/// and occupies no worker.
#[derive(Debug)]
pub struct SearchSchedule<K, A> {
    owners: WaitingOwners<K, A>,
    /// At most one search for each namespace, oldest first.
    pending: Vec<Search<K>>,
    /// Empty if no round is running.
    in_round: Vec<Search<K>>,
    /// At most one search for each namespace, oldest first.
    ready: VecDeque<Search<K>>,
    /// The slots of the running search of each namespace.
    running: HashMap<String, [Slot; 2]>,
    slots: Bulkheads<String>,
    /// The start time of the latest search in each namespace, kept for `REPEATED_WITHIN`. Namespaces without an entry
    /// have priority, so that one tenant's repeated searches cannot starve them (F2).
    recent: HashMap<String, Duration>,
    /// When the lists of all rounds would have ended at one list per `LIST_INTERVAL`.
    lists_paced_until: Duration,
}

/// What to list for some owners.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Search<K> {
    /// Empty for all namespaces.
    pub namespace: String,
    /// The owners whose dependents are searched.
    pub owners: Vec<K>,
    /// In the order in which to list them.
    pub resources: Vec<Arc<ApiResource>>,
}

impl<K: Clone + Eq + Hash, A> Default for SearchSchedule<K, A> {
    fn default() -> Self {
        SearchSchedule {
            owners: WaitingOwners::default(),
            pending: Vec::new(),
            in_round: Vec::new(),
            ready: VecDeque::new(),
            running: HashMap::new(),
            // The limits for searches do not depend on the number of workers.
            slots: Bulkheads::new(1),
            recent: HashMap::new(),
            lists_paced_until: Duration::ZERO,
        }
    }
}

impl<K: Clone + Eq + Hash, A> SearchSchedule<K, A> {
    /// The number of owners that wait for a search, or for a worker to take its result.
    pub fn waiting_len(&self) -> usize {
        self.owners.len()
    }

    /// Adds an owner to the pending search of its namespace. `bytes` is the memory of its attempt. Returns false if a
    /// limit on owners or memory is reached.
    pub fn join(
        &mut self,
        owner: K,
        namespace: String,
        mut resources: Vec<Arc<ApiResource>>,
        attempt: A,
        bytes: usize,
    ) -> bool {
        if !self.owners.has_room_for(bytes) {
            return false;
        }
        if let Some(search) = self.pending.iter_mut().find(|search| search.namespace == namespace) {
            let all_bytes = bytes + self.owners.bytes_of(&search.owners);
            if OWNERS_MAX <= search.owners.len() || ATTEMPT_BYTES_MAX < all_bytes {
                return false;
            }
            search.owners.push(owner.clone());
            // The resources differ if a kind was discovered after the first owner joined.
            if search.resources != resources {
                resources.retain(|resource| !search.resources.contains(resource));
                search.resources.extend(resources);
            }
        } else {
            self.pending.push(Search { namespace, owners: vec![owner.clone()], resources });
        }
        self.owners.insert(owner, attempt, bytes);
        true
    }

    /// Starts a round, if one may start now. The caller lists resources of the result, and then calls
    /// [`SearchSchedule::end_round`].
    pub fn start_round(&mut self, now: Duration) -> Option<Search<K>> {
        if !self.in_round.is_empty() || now + LIST_BURST < self.lists_paced_until {
            return None;
        }
        let may_join = |search: &mut Search<K>| self.ready.iter().all(|it| it.namespace != search.namespace);
        self.in_round = self.pending.extract_if(.., may_join).collect();
        let (first, others) = self.in_round.split_first()?;
        Some(Search {
            namespace: if others.is_empty() { first.namespace.clone() } else { String::new() },
            owners: self.in_round.iter().flat_map(|search| &search.owners).cloned().collect(),
            // A search that has more resources than the first one lists them itself.
            resources: first.resources.clone(),
        })
    }

    /// Ends the round, which has sent `lists` lists. A resource is `ruled_out` if its list was complete, and no object
    /// in it refers to any owner of the round.
    pub fn end_round(&mut self, ruled_out: &HashSet<Arc<ApiResource>>, lists: u32, now: Duration) {
        self.lists_paced_until = self.lists_paced_until.max(now) + LIST_INTERVAL * lists;
        for mut search in self.in_round.drain(..) {
            search.resources.retain(|resource| !ruled_out.contains(resource));
            self.ready.push_back(search);
        }
    }

    /// Starts the next ready search that the limits allow. At most `running_max` searches run at once. The caller lists
    /// all resources of the result, and then calls [`SearchSchedule::end`].
    pub fn start(&mut self, running_max: usize, now: Duration) -> Option<Search<K>> {
        self.slots.cap(Class::Search, running_max);
        self.recent.retain(|_, at| now.saturating_sub(*at) < REPEATED_WITHIN);
        self.owners.forget_taken_results();
        let classes = |namespace: &str| {
            let is_repeated = self.recent.contains_key(namespace);
            [Class::Search, if is_repeated { Class::RepeatedSearch } else { Class::FirstSearch }]
        };
        let may_start = |Search { namespace, .. }: &Search<K>| {
            classes(namespace).iter().all(|class| self.slots.is_free(*class, namespace, now))
                && !self.owners.has_large_results(namespace)
        };
        let startable = self.ready.iter().enumerate().filter(|(_, search)| may_start(search));
        let (place, Search { namespace, .. }) =
            startable.min_by_key(|(_, search)| self.recent.get(&search.namespace))?;
        let [any, own] = classes(namespace).map(|class| self.slots.take(class, namespace, now));
        self.running.insert(namespace.clone(), [any.ok()?, own.ok()?]);
        self.recent.insert(namespace.clone(), now);
        self.ready.remove(place)
    }

    /// Ends a search. `store_result` stores the result in an owner's attempt, and returns whether it has dependents. If
    /// it returns `None`, the owner is forgotten and starts again with a new attempt.
    pub fn end(
        &mut self,
        search: &Search<K>,
        now: Duration,
        mut store_result: impl FnMut(&K, &mut A) -> Option<bool>,
    ) {
        self.running
            .remove(&search.namespace)
            .into_iter()
            .flatten()
            .for_each(|slot| self.slots.release(slot));
        for owner in &search.owners {
            self.owners.end_search(owner, &search.namespace, now, |attempt| store_result(owner, attempt));
        }
    }

    /// Returns the status of an owner that a worker has taken from the queue. Forgets the owner if its search has ended.
    pub fn take(&mut self, owner: &K, now: Duration) -> SearchStatus<A> {
        self.owners.take(owner, now)
    }

    /// Drops the results that have expired, or whose owners no longer exist.
    pub fn drop_old_results(&mut self, now: Duration, exists: impl Fn(&K) -> bool) {
        self.owners.drop_old_results(now, exists);
    }
}

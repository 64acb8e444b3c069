//! Keeps the attempts of owners during their search, and until a worker takes the result. Limits their memory (F3).

use std::hash::Hash;
use std::time::Duration;

use hashbrown::HashMap;

/// An attempt counts as large if it takes more memory than this. A typical attempt takes less than a kilobyte.
const LARGE_ATTEMPT_BYTES: usize = 1 << 16;
/// The approximate memory limit for all large attempts together, so that a tenant with many namespaces cannot exhaust
/// the memory.
const LARGE_BYTES_MAX: usize = 16 << 20;
/// A result counts as large if it has dependents, or if its attempt takes more memory than this.
const LARGE_RESULT_BYTES: usize = 4 << 10;
/// A result expires at this age, but only if no worker has taken an owner from the queue for just as long, for example
/// after a change of leader. Otherwise, in a long queue, every result could expire before it is used, and no owner would
/// ever finish.
pub(super) const RESULT_VALID_FOR: Duration = Duration::from_secs(30);

/// The status of an owner's search.
#[derive(Debug)]
pub enum SearchStatus<A> {
    /// The owner is not waiting for a search.
    New,
    /// The search has not ended yet.
    Waits,
    /// The search has ended, so this attempt can resume.
    Searched(A),
}

#[derive(Debug)]
pub(super) struct WaitingOwners<K, A> {
    owners: HashMap<K, WaitingOwner<A>>,
    /// The owners with a large result that no worker has taken yet, by namespace. No search starts in a namespace while
    /// it is in this map, so large results cannot pile up.
    large_results: HashMap<String, Vec<K>>,
    /// When a worker last took an owner from the queue.
    taken_at: Option<Duration>,
}

#[derive(Debug)]
struct WaitingOwner<A> {
    attempt: A,
    bytes: usize,
    /// When the owner's search ended.
    searched_at: Option<Duration>,
}

impl<K, A> Default for WaitingOwners<K, A> {
    fn default() -> Self {
        WaitingOwners { owners: HashMap::new(), large_results: HashMap::new(), taken_at: None }
    }
}

impl<K: Clone + Eq + Hash, A> WaitingOwners<K, A> {
    pub(super) fn len(&self) -> usize {
        self.owners.len()
    }

    /// False if an attempt of this size is large, and [`LARGE_BYTES_MAX`] is already exceeded.
    pub(super) fn has_room_for(&self, bytes: usize) -> bool {
        let large = self.owners.values().map(|owner| owner.bytes).filter(|it| LARGE_ATTEMPT_BYTES < *it);
        bytes <= LARGE_ATTEMPT_BYTES || large.sum::<usize>() <= LARGE_BYTES_MAX
    }

    /// The memory of the attempts of these owners.
    pub(super) fn bytes_of(&self, owners: &[K]) -> usize {
        owners.iter().filter_map(|owner| self.owners.get(owner)).map(|owner| owner.bytes).sum()
    }

    pub(super) fn insert(&mut self, owner: K, attempt: A, bytes: usize) {
        self.owners.insert(owner, WaitingOwner { attempt, bytes, searched_at: None });
    }

    pub(super) fn end_search(
        &mut self,
        owner: &K,
        namespace: &str,
        now: Duration,
        store_result: impl FnOnce(&mut A) -> Option<bool>,
    ) {
        let Some(waiting) = self.owners.get_mut(owner) else { return };
        let Some(has_dependents) = store_result(&mut waiting.attempt) else {
            self.owners.remove(owner);
            return;
        };
        waiting.searched_at = Some(now);
        if has_dependents || LARGE_RESULT_BYTES < waiting.bytes {
            self.large_results.entry_ref(namespace).or_default().push(owner.clone());
        }
    }

    /// Call this before [`WaitingOwners::has_large_results`].
    pub(super) fn forget_taken_results(&mut self) {
        self.large_results.retain(|_, owners| {
            owners.retain(|owner| self.owners.get(owner).is_some_and(|it| it.searched_at.is_some()));
            !owners.is_empty()
        });
    }

    pub(super) fn has_large_results(&self, namespace: &str) -> bool {
        self.large_results.contains_key(namespace)
    }

    pub(super) fn take(&mut self, owner: &K, now: Duration) -> SearchStatus<A> {
        self.drop_expired(now);
        self.taken_at = Some(now);
        if self.owners.get(owner).is_some_and(|it| it.searched_at.is_none()) {
            return SearchStatus::Waits;
        }
        self.owners.remove(owner).map_or(SearchStatus::New, |it| SearchStatus::Searched(it.attempt))
    }

    pub(super) fn drop_old_results(&mut self, now: Duration, exists: impl Fn(&K) -> bool) {
        self.drop_expired(now);
        self.owners.retain(|owner, waiting| waiting.searched_at.is_none() || exists(owner));
    }

    fn drop_expired(&mut self, now: Duration) {
        let is_old = |at: Duration| RESULT_VALID_FOR < now.saturating_sub(at);
        if self.taken_at.is_none_or(is_old) {
            self.owners.retain(|_, owner| !owner.searched_at.is_some_and(is_old));
        }
    }
}

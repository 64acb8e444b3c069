//! A bulkhead for the writes in flight, so that those that wait for a webhook cannot occupy all threads (F1).

use std::collections::VecDeque;
use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, Target};
use hashbrown::HashSet;

use crate::breaker::LATE_AFTER;

/// Counts the writes in flight, and keeps the objects that wait for a slot. `T` identifies an object.
///
/// | Writes to the same resource in flight | A write may begin if there are fewer than | With 20 workers |
/// |---|---|---|
/// | In the same namespace | `workers` of those, and one and a half times as many in all | 20 and 30 |
/// | Only in other namespaces | seven quarters of `workers` in all | 35 |
/// | None | Always | |
///
/// The caller starts twice as many threads as `workers`, so that some remain for other resources.
#[derive(Clone, Debug)]
pub struct WriteBulkhead<T> {
    workers: usize,
    in_flight: Vec<Group>,
    /// The groups that have waiting objects, in the order of their turns.
    turns: VecDeque<Turn<T>>,
    /// The objects in `turns`.
    waiting: HashSet<T>,
}

/// The objects of one resource in one namespace.
#[derive(Clone, Debug)]
struct Group {
    resource: Arc<ApiResource>,
    namespace: String,
}

#[derive(Clone, Debug)]
struct Turn<T> {
    group: Group,
    objects: VecDeque<T>,
}

impl Group {
    fn of(target: &Target) -> Group {
        Group { resource: Arc::clone(&target.resource), namespace: target.namespace.clone() }
    }

    fn has(&self, target: &Target) -> bool {
        self.namespace == target.namespace && self.resource == target.resource
    }
}

impl<T: Clone + Eq + Hash> WriteBulkhead<T> {
    /// Creates the slots for this number of workers.
    pub fn new(workers: usize) -> WriteBulkhead<T> {
        let workers = workers.max(1);
        WriteBulkhead { workers, in_flight: Vec::new(), turns: VecDeque::new(), waiting: HashSet::new() }
    }

    /// Takes a slot for a write to `target`, and returns whether one was free.
    pub fn take(&mut self, target: &Target) -> bool {
        let is_free = self.is_free(&target.resource, &target.namespace);
        if is_free {
            self.in_flight.push(Group::of(target));
        }
        is_free
    }

    /// Frees the slot of a write that has taken this long.
    pub fn release(&mut self, target: &Target, took: Duration) {
        if let Some(index) = self.in_flight.iter().position(|group| group.has(target)) {
            self.in_flight.swap_remove(index);
        }
        // A quick write does not end its group's turn. Otherwise each object of a healthy namespace would wait for all
        // the slow namespaces.
        if took < LATE_AFTER
            && let Some(index) = self.turns.iter().position(|turn| turn.group.has(target))
            && let Some(turn) = self.turns.remove(index)
        {
            self.turns.push_front(turn);
        }
    }

    /// Keeps an object that has found no slot, until [`WriteBulkhead::next_waiting`] returns it.
    pub fn add_waiting(&mut self, target: &Target, object: T) {
        if !self.waiting.insert(object.clone()) {
            return;
        }
        match self.turns.iter_mut().find(|turn| turn.group.has(target)) {
            Some(turn) => turn.objects.push_back(object),
            // A new group goes first, so that a healthy namespace need not wait for all the slow ones.
            None => self.turns.push_front(Turn { group: Group::of(target), objects: [object].into() }),
        }
    }

    /// Removes a waiting object for which a slot is free. Call this after each attempt, whether it has written or not,
    /// because a returned object may need no write any more.
    pub fn next_waiting(&mut self) -> Option<T> {
        let index = self.turns.iter().position(|it| self.is_free(&it.group.resource, &it.group.namespace))?;
        let mut turn = self.turns.remove(index)?;
        let object = turn.objects.pop_front()?;
        if !turn.objects.is_empty() {
            self.turns.push_back(turn);
        }
        self.waiting.remove(&object);
        Some(object)
    }

    /// Drops the waiting objects for which `is_kept` returns false, and frees their memory.
    pub fn retain_waiting(&mut self, is_kept: impl Fn(&T) -> bool) {
        self.waiting.retain(|object| is_kept(object));
        self.waiting.shrink_to_fit();
        for turn in &mut self.turns {
            turn.objects.retain(|object| self.waiting.contains(object));
        }
        self.turns.retain(|turn| !turn.objects.is_empty());
    }

    fn is_free(&self, resource: &Arc<ApiResource>, namespace: &str) -> bool {
        let of_resource = self.in_flight.iter().filter(|group| group.resource == *resource);
        match of_resource.clone().filter(|group| group.namespace == namespace).count() {
            0 => of_resource.count() == 0 || self.in_flight.len() < (self.workers * 7).div_ceil(4),
            own => own < self.workers && self.in_flight.len() < self.workers * 3 / 2,
        }
    }
}

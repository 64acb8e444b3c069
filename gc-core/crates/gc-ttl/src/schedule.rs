//! Decides which job is processed next. Namespaces take turns (F2).

use std::collections::{BTreeMap, BTreeSet};

use gc_graph::Uid;
use hashbrown::HashMap;

/// The jobs that wait, each with the time at which it is processed next, in Unix milliseconds.
///
/// A namespace with many due jobs cannot starve the others: each time one of its jobs is taken, the namespace moves
/// behind all other namespaces that have a due job.
#[derive(Clone, Debug, Default)]
pub(crate) struct Schedule {
    namespaces: HashMap<String, Namespace>,
    /// The namespaces in the order of their turns.
    turns: BTreeMap<Turn, String>,
    /// The sequence number of the most recently created turn.
    turns_given: u64,
    last_taken_ms: Option<i64>,
}

/// The earliest time at which `take` returns a namespace's next job, and a sequence number that breaks ties.
type Turn = (i64, u64);

#[derive(Clone, Debug)]
struct Namespace {
    jobs: BTreeSet<(i64, Uid)>,
    /// The namespace's key in `turns`. `None` only during an update.
    next_turn: Option<Turn>,
    last_taken_ms: i64,
}

impl Schedule {
    pub(crate) fn insert(&mut self, namespace: &str, at_ms: i64, uid: Uid) {
        // A new namespace goes behind the namespaces that are already waiting for their turn, even if its job has been
        // due for longer than theirs.
        let last_taken_ms = self.last_taken_ms.unwrap_or(i64::MIN);
        let new = || Namespace { jobs: BTreeSet::new(), next_turn: None, last_taken_ms };
        self.namespaces.entry_ref(namespace).or_insert_with(new).jobs.insert((at_ms, uid));
        self.update_turn(namespace);
    }

    pub(crate) fn remove(&mut self, namespace: &str, at_ms: i64, uid: &Uid) {
        if let Some(in_namespace) = self.namespaces.get_mut(namespace)
            && in_namespace.jobs.remove(&(at_ms, uid.clone()))
        {
            self.update_turn(namespace);
        }
    }

    /// The earliest time at which `take` returns a job.
    pub(crate) fn next_ms(&self) -> Option<i64> {
        self.turns.first_key_value().map(|((at_ms, _), _)| *at_ms)
    }

    /// Removes and returns the next job, if it is due.
    pub(crate) fn take(&mut self, now_ms: i64) -> Option<Uid> {
        let first = self.turns.first_entry().filter(|turn| turn.key().0 <= now_ms)?;
        let namespace = first.remove();
        self.last_taken_ms = Some(now_ms);
        let in_namespace = self.namespaces.get_mut(&namespace)?;
        (in_namespace.next_turn, in_namespace.last_taken_ms) = (None, now_ms);
        let (_, uid) = in_namespace.jobs.pop_first()?;
        self.update_turn(&namespace);
        Some(uid)
    }

    /// Forgets when each namespace last had a turn. These times are invalid after the clock was set back.
    pub(crate) fn forget_turns(&mut self) {
        self.last_taken_ms = None;
        self.namespaces.values_mut().for_each(|namespace| namespace.last_taken_ms = i64::MIN);
        let namespaces: Vec<String> = self.namespaces.keys().cloned().collect();
        namespaces.iter().for_each(|namespace| self.update_turn(namespace));
    }

    fn update_turn(&mut self, namespace: &str) {
        let Some(in_namespace) = self.namespaces.get_mut(namespace) else { return };
        let at_ms = in_namespace.jobs.first().map(|(at_ms, _)| (*at_ms).max(in_namespace.last_taken_ms));
        if at_ms.is_some() && at_ms == in_namespace.next_turn.map(|(at_ms, _)| at_ms) {
            return;
        }
        let name = in_namespace.next_turn.take().and_then(|turn| self.turns.remove(&turn));
        let Some(at_ms) = at_ms else {
            self.namespaces.remove(namespace);
            if self.namespaces.is_empty() {
                *self = Schedule::default();
            }
            return;
        };
        self.turns_given += 1;
        let turn = (at_ms, self.turns_given);
        in_namespace.next_turn = Some(turn);
        self.turns.insert(turn, name.unwrap_or_else(|| namespace.into()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn f2_old_due_times_do_not_starve_others() {
        let mut schedule = Schedule::default();
        schedule.insert("other", 50, Uid::new("other"));
        let taken = ["old-1", "old-2"].map(|job| {
            schedule.insert("tenant", 1, Uid::new(job));
            schedule.take(100).unwrap().to_string()
        });
        assert_eq!(taken, ["old-1", "other"]);
    }
}

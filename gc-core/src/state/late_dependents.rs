//! *Late* dependents: those that a watch shows while their owner is already being deleted with Orphan (O1).
//!
//! Most come from an operator that still works on the owner, and that would replace each one that is released. So they
//! never cause an attempt of their owner. If the owner waits for a search, they are released last.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_graph::{Effect, Node, Observation, Uid};
use hashbrown::HashSet;
use serde::{Deserialize, Serialize};

use super::State;
use super::lookup::is_orphaning_in;

/// Less than a minute, and a prime, so that the retries do not keep step with an outage that comes and goes.
const UNRECORDED_BACK_OFF_MAX: Duration = Duration::from_secs(53);

/// The late dependents by their owner. The size is bounded by that of the graph.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LateDependents {
    /// Has each orphaning owner whose releases have begun.
    of_orphaning: BTreeMap<Uid, BTreeMap<Uid, Arrival>>,
}

/// How a dependent has got its reference to an owner that is deleted with Orphan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Arrival {
    Created,
    /// The object has existed without the reference.
    PutBack,
    /// Its watch was behind, so the reference may be older than the deletion.
    Unknown,
}

impl LateDependents {
    /// From now on, new dependents of this orphaning owner are late.
    pub(crate) fn begin_releases(&mut self, owner: &Uid) {
        self.of_orphaning.entry(owner.clone()).or_default();
    }

    pub(crate) fn is_late(&self, owner: &Uid, dependent: Node<'_>) -> bool {
        self.of_orphaning.get(owner).is_some_and(|late| late.contains_key(&dependent.uid()))
    }

    /// Whether a caught-up watch has shown the creation of this dependent during the owner's releases.
    pub(crate) fn is_replacement(&self, owner: &Uid, dependent: &Uid) -> bool {
        self.of_orphaning.get(owner).and_then(|late| late.get(dependent)) == Some(&Arrival::Created)
    }

    /// The part on which attempts depend.
    #[cfg(any(test, feature = "fixture"))]
    pub(super) fn print(&self) -> String {
        format!("late {:?}\n", self.of_orphaning)
    }

    pub(super) fn forget(&mut self, owner: &Uid) {
        self.of_orphaning.remove(owner);
    }
}

impl State {
    /// Notes whether `seen` is a late dependent, or an owner that has lost the finalizer `orphan`. Call this before the
    /// graph gets the observation.
    pub(super) fn observe_late(&mut self, seen: &Observation<'_>, effects: &mut Vec<Effect>) {
        if !(self.late.of_orphaning.is_empty() || seen.being_deleted && seen.has_orphan_finalizer) {
            let owner = Uid::new(seen.uid);
            for (dependent, arrival) in self.late.of_orphaning.remove(&owner).unwrap_or_default() {
                if self.needs_release(&owner, arrival) {
                    effects.push(Effect::AttemptToDelete(dependent));
                }
            }
        }
        let owners = seen.owner_references.iter().filter_map(|it| self.graph.get_by_text(it.uid));
        // A terminating dependent matters only to an owner that has to release it.
        let terminating: Vec<Node<'_>> =
            owners.filter(|it| it.is_orphaning() || it.is_being_deleted() && !seen.being_deleted).collect();
        if terminating.is_empty() {
            return;
        }
        let dependent = Uid::new(seen.uid);
        let before = self.graph.get(&dependent).filter(|node| !node.is_virtual());
        let owners_before: HashSet<Uid> = before.into_iter().flat_map(Node::owners).map(Node::uid).collect();
        let arrival = match before {
            _ if !self.watches.is_caught_up(seen.source, self.now()) => Arrival::Unknown,
            Some(_) => Arrival::PutBack,
            None => Arrival::Created,
        };
        for owner in terminating {
            let uid = owner.uid();
            if owners_before.contains(&uid) {
                continue;
            }
            if self.was_orphaned(&owner) && self.needs_release(&uid, arrival) {
                effects.push(Effect::AttemptToDelete(dependent.clone()));
            } else if is_orphaning_in(owner, seen.namespace) {
                match self.late.of_orphaning.get_mut(&uid) {
                    Some(late) => {
                        late.insert(dependent.clone(), arrival);
                        self.owners.make_policy_final(&uid);
                    }
                    None => effects.push(Effect::AttemptToOrphan(uid)),
                }
            }
        }
    }

    /// Whether this orphaning owner has got a dependent since its releases began. If so, an operator is likely to replace
    /// each one that an attempt releases.
    pub fn has_late_dependents(&self, owner: &Uid) -> bool {
        self.late.of_orphaning.get(owner).is_some_and(|late| !late.is_empty())
    }

    /// The longest back-off of an orphaning owner that is not in the orphan record. Only the record tells the next
    /// process that late dependents must stay, so without it they must not wait long for their release.
    pub fn back_off_limit(&self, owner: &Uid) -> Option<Duration> {
        let is_orphaning = self.graph.get(owner).is_some_and(Node::is_orphaning);
        (is_orphaning && !self.orphan_record.is_stored(owner)).then_some(UNRECORDED_BACK_OFF_MAX)
    }

    /// Whether a late dependent loses its reference while another finalizer keeps the orphaned owner. Otherwise it loses
    /// it when the owner is gone.
    fn needs_release(&self, owner: &Uid, arrival: Arrival) -> bool {
        match arrival {
            Arrival::Created => false,
            // Without a record, the owner's policy would be unknown after a restart.
            Arrival::PutBack => !self.orphan_record.is_stored(owner),
            Arrival::Unknown => true,
        }
    }

    /// Whether new dependents of this orphaning owner count as late.
    #[cfg(any(test, feature = "fixture"))]
    pub fn tracks_late_dependents(&self, owner: &Uid) -> bool {
        self.late.of_orphaning.contains_key(owner)
    }

    /// Frees the memory for late dependents and owners that have left the graph. Call this now and then.
    pub fn prune_late_dependents(&mut self) {
        let graph = &self.graph;
        self.late.of_orphaning.retain(|owner, _| graph.get(owner).is_some_and(Node::is_orphaning));
        for late in self.late.of_orphaning.values_mut() {
            late.retain(|dependent, _| graph.get(dependent).is_some());
        }
    }
}

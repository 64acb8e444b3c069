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

/// With the retry that follows it, the longest pause is still shorter than kube-controller-manager's back-off of 1,000 s.
const RECORDED_PAUSE_MAX: Duration = Duration::from_secs(15 * 60);
/// Without a record, the next process would not know that the late dependents must stay. So the pause ends before the
/// owner's back-off of a minute does.
const UNRECORDED_PAUSE_MAX: Duration = Duration::from_secs(45);

/// The late dependents by their owner. The size is bounded by that of the graph.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LateDependents {
    /// Has each orphaning owner whose releases have begun.
    of_orphaning: BTreeMap<Uid, BTreeMap<Uid, Arrival>>,
    /// Has each owner that has stayed after a release of its late dependents.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pauses: BTreeMap<Uid, Pause>,
}

/// The time in which the late dependents of an owner are released only if that can end its deletion.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Pause {
    /// The dependents whose releases have failed.
    failed: Vec<Uid>,
    began_at: Duration,
    /// When the owner's first pause began.
    stuck_since: Duration,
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

    fn has_any(&self, owner: &Uid) -> bool {
        self.of_orphaning.get(owner).is_some_and(|late| !late.is_empty())
    }

    /// Whether a caught-up watch has shown the creation of this dependent during the owner's releases.
    pub(crate) fn is_replacement(&self, owner: &Uid, dependent: &Uid) -> bool {
        self.of_orphaning.get(owner).and_then(|late| late.get(dependent)) == Some(&Arrival::Created)
    }

    /// Begins a pause, because an operator may replace the released dependents again and again while the `failed` ones
    /// keep the owner.
    pub(crate) fn pause(&mut self, owner: &Uid, failed: Vec<Uid>, now: Duration) {
        let stuck_since = self.pauses.get(owner).map_or(now, |pause| pause.stuck_since);
        self.pauses.insert(owner.clone(), Pause { failed, began_at: now, stuck_since });
    }

    /// The part on which attempts depend.
    #[cfg(any(test, feature = "fixture"))]
    pub(super) fn print(&self) -> String {
        format!("late {:?} {:?}\n", self.of_orphaning, self.pauses)
    }

    pub(super) fn forget(&mut self, owner: &Uid) {
        self.of_orphaning.remove(owner);
        self.pauses.remove(owner);
    }
}

impl State {
    /// Notes whether `seen` is a late dependent, or an owner that has lost the finalizer `orphan`. Call this before the
    /// graph gets the observation.
    pub(super) fn observe_late(&mut self, seen: &Observation<'_>, effects: &mut Vec<Effect>) {
        if !(self.late.of_orphaning.is_empty() || seen.being_deleted && seen.has_orphan_finalizer) {
            let owner = Uid::new(seen.uid);
            self.late.pauses.remove(&owner);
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
                // The change may have repaired a dependent whose release has failed. But an attempt also releases the
                // late dependents, which an operator would replace again, so such an owner waits for its back-off.
                if is_orphaning_in(owner, seen.namespace) && !self.late.has_any(&uid) {
                    effects.push(Effect::AttemptToOrphan(uid));
                }
            } else if self.was_orphaned(&owner) && self.needs_release(&uid, arrival) {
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

    /// The dependents that have caused the owner's pause. Empty if it has none, or if that is over. A pause lasts as long
    /// as the owner has been stuck before it.
    pub(crate) fn paused_by(&self, owner: &Uid) -> &[Uid] {
        let Some(pause) = self.late.pauses.get(owner) else { return &[] };
        let is_recorded = self.orphan_record.is_stored(owner);
        let length_max = if is_recorded { RECORDED_PAUSE_MAX } else { UNRECORDED_PAUSE_MAX };
        let stuck_for = pause.began_at.saturating_sub(pause.stuck_since);
        let ends_at = pause.began_at + length_max.min(stuck_for);
        if self.now() < ends_at { &pause.failed } else { &[] }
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

    /// Always `None`.
    #[cfg(any(test, feature = "fixture"))]
    #[deprecated(note = "late dependents have no deadline")]
    pub fn next_overdue(&self) -> Option<Duration> {
        None
    }

    /// Calls [`State::prune_late_dependents`], and queues nothing.
    #[deprecated(note = "late dependents have no deadline; use `prune_late_dependents`")]
    pub fn queue_overdue(&mut self, _effects: &mut Vec<Effect>) {
        self.prune_late_dependents();
    }

    /// Frees the memory for late dependents and owners that have left the graph. Call this now and then.
    pub fn prune_late_dependents(&mut self) {
        let graph = &self.graph;
        self.late.of_orphaning.retain(|owner, _| graph.get(owner).is_some_and(Node::is_orphaning));
        self.late.pauses.retain(|owner, _| self.late.of_orphaning.contains_key(owner));
        for late in self.late.of_orphaning.values_mut() {
            late.retain(|dependent, _| graph.get(dependent).is_some());
        }
    }
}

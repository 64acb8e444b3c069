//! The deletions that the watches show, and whether gc-daemon would have left their objects.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, MetaRef, Propagation, policy_of_finalizers};
use gc_core::State;
use gc_graph::{Coordinate, Node, Uid};
use gc_loss::Stake;
use hashbrown::HashMap;
use serde::Serialize;

use crate::NAMED_MAX;
use crate::decisions::Decision;

/// How long a deletion waits for its judgment. The watch of an owner or of the namespace can be behind its own.
const WATCH_LAG: Duration = Duration::from_secs(10);

/// Why gc-daemon would have left an object whose owners are gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protection {
    Held,
    Orphaned,
    Malformed,
}

/// How a deletion by others compares with gc-daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Judgment {
    /// gc-daemon would have deleted the object too, or the deletion is not that of a garbage collector.
    NoDifference,
    WouldHaveLeft(Protection),
    /// It is unknown what gc-daemon would have done.
    Undecided,
}

/// The number of deleted objects that had dependents, by their propagation policy.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Policies {
    pub background: usize,
    pub foreground: usize,
    pub orphan: usize,
}

/// An object that others have deleted after its owners, and that gc-daemon would have left.
#[derive(Debug)]
pub(crate) struct Difference {
    pub at: Duration,
    pub object: Coordinate,
    pub protection: Protection,
}

/// The deletions of objects for which the dry run had not decided on a DELETE.
#[derive(Debug, Default)]
pub(crate) struct Deletions {
    unjudged: HashMap<Uid, Deletion>,
    /// The objects that have recently stopped keeping their dependents: they are gone or in foreground deletion.
    departures: HashMap<Uid, Departure>,
    /// The terminating namespaces and CRDs, by name. Only the name of a CRD has a dot.
    containers: HashMap<String, (Uid, Departure)>,
    pub policies: Policies,
    /// The first [`NAMED_MAX`] of `differences_len`.
    pub differences: Vec<Difference>,
    pub differences_len: usize,
    /// The number of deletions with [`Judgment::Undecided`].
    pub undecided: usize,
}

/// When an owner stopped keeping its dependents, or a namespace or CRD began to terminate.
#[derive(Clone, Copy, Debug)]
struct Departure {
    seen_at: Duration,
    /// The resourceVersion at which it began.
    version: u64,
}

#[derive(Debug)]
struct Deletion {
    at: Duration,
    version: u64,
    object: Coordinate,
    resource: Arc<ApiResource>,
    /// Each owner, with the resourceVersion of its departure if that was known already. 0 stands for long ago.
    owners: Vec<(Uid, Option<u64>)>,
    protection: Option<Protection>,
    has_failed: bool,
}

/// An object that a watch event shows as terminating or gone.
pub(crate) struct Seen<'a> {
    pub resource: &'a Arc<ApiResource>,
    pub meta: &'a MetaRef<'a>,
    pub is_gone: bool,
}

impl Seen<'_> {
    fn version(&self) -> u64 {
        self.meta.resource_version.parse().unwrap_or(0)
    }

    fn policy(&self) -> Propagation {
        policy_of_finalizers(|finalizer| self.meta.finalizers.contains(&finalizer))
    }
}

impl Deletions {
    /// Records the facts by which the deletions of other objects are judged.
    pub(crate) fn observe_departure(&mut self, now: Duration, seen: &Seen<'_>) {
        let uid = Uid::new(seen.meta.uid);
        let departure = Departure { seen_at: now, version: seen.version() };
        let ApiResource { kind, group, .. } = &**seen.resource;
        if seen.meta.namespace.is_empty()
            && let Some(Stake::Namespace | Stake::Definition) = Stake::of(kind, group, [])
            && self.containers.get(seen.meta.name).is_none_or(|(known, _)| *known != uid)
        {
            self.containers.insert(seen.meta.name.to_owned(), (uid.clone(), departure));
        }
        if seen.is_gone || seen.policy() == Propagation::Foreground {
            self.departures.entry(uid).or_insert(departure);
        }
    }

    /// Records the first event that shows the deletion of `node`.
    pub(crate) fn begin(
        &mut self,
        now: Duration,
        state: &State,
        node: Node<'_>,
        seen: &Seen<'_>,
        decision: Option<&Decision>,
    ) {
        if node.has_dependents() {
            match seen.policy() {
                Propagation::Background => self.policies.background += 1,
                Propagation::Foreground => self.policies.foreground += 1,
                Propagation::Orphan => self.policies.orphan += 1,
            }
        }
        if seen.meta.owner_references.is_empty() || decision == Some(&Decision::Delete) {
            return;
        }
        let owners = seen.meta.owner_references.iter().map(|reference| {
            let owner = Uid::new(reference.uid);
            let departed_at = self.departed_at(state, &owner, node.namespace());
            (owner, departed_at)
        });
        let protection = if node.is_malformed() {
            Some(Protection::Malformed)
        } else {
            state.hold_of(&node.uid()).map(|_| Protection::Held)
        };
        let deletion = Deletion {
            at: now,
            version: seen.version(),
            object: node.coordinate(),
            resource: Arc::clone(seen.resource),
            owners: owners.collect(),
            protection,
            has_failed: matches!(decision, Some(Decision::Failed(_))),
        };
        self.unjudged.insert(node.uid(), deletion);
    }

    fn departed_at(&self, state: &State, owner: &Uid, namespace: &str) -> Option<u64> {
        if let Some(departure) = self.departures.get(owner) {
            return Some(departure.version);
        }
        let has_departed = match state.graph().get(owner) {
            None => true,
            // A virtual owner may exist, unless its deletion with Orphan was seen before this dependent appeared.
            Some(node) if node.is_virtual() => state.is_uid_orphaned(owner, namespace),
            Some(node) => node.is_in_foreground_deletion(),
        };
        has_departed.then_some(0)
    }

    /// Forgets a deletion, because the report of an attempt that had decided on it has arrived after the event.
    pub(crate) fn forget(&mut self, uid: &Uid) {
        self.unjudged.remove(uid);
    }

    /// Judges the deletions that have waited for [`WATCH_LAG`], and forgets the facts that no deletion needs any more.
    pub(crate) fn tick(&mut self, now: Duration, state: &State) {
        let due = self.unjudged.extract_if(|_, deletion| deletion.at + WATCH_LAG <= now);
        let mut due: Vec<Deletion> = due.map(|(_, deletion)| deletion).collect();
        due.sort_unstable_by_key(|deletion| deletion.version);
        for deletion in due {
            match self.judge(state, &deletion) {
                Judgment::NoDifference => {}
                Judgment::Undecided => self.undecided += 1,
                Judgment::WouldHaveLeft(protection) => {
                    self.differences_len += 1;
                    if self.differences.len() < NAMED_MAX {
                        self.differences.push(Difference {
                            at: deletion.at,
                            object: deletion.object,
                            protection,
                        });
                    }
                }
            }
        }
        let is_needed = |departure: &Departure| now < departure.seen_at + 2 * WATCH_LAG;
        self.departures.retain(|_, departure| is_needed(departure));
        self.containers.retain(|_, (uid, departure)| {
            if state.graph().get(uid).is_some_and(|node| !node.is_virtual()) {
                departure.seen_at = now;
            }
            is_needed(departure)
        });
        self.unjudged.shrink_to_fit();
        self.departures.shrink_to_fit();
    }

    /// The judgments that the latest deletions would get now. A watch that is behind can still change them.
    pub(crate) fn provisional<'a>(&'a self, state: &'a State) -> impl Iterator<Item = Judgment> + 'a {
        self.unjudged.values().map(|deletion| self.judge(state, deletion))
    }

    fn judge(&self, state: &State, deletion: &Deletion) -> Judgment {
        let Deletion { version, object, resource, owners, .. } = deletion;
        let was_terminating =
            |name: &str| self.containers.get(name).is_some_and(|(_, it)| it.version < *version);
        let is_of_crd = !resource.group.is_empty() && was_terminating(&resource.to_string());
        if was_terminating(&object.namespace) || is_of_crd {
            return Judgment::NoDifference;
        }
        let has_departed_earlier = |(owner, departed_at): &(Uid, Option<u64>)| {
            let departed_at = departed_at.or_else(|| Some(self.departures.get(owner)?.version));
            departed_at.is_some_and(|it| it < *version)
        };
        if !owners.iter().all(has_departed_earlier) {
            return if deletion.has_failed { Judgment::Undecided } else { Judgment::NoDifference };
        }
        let is_orphaned = owners.iter().any(|(owner, _)| state.is_uid_orphaned(owner, &object.namespace));
        match deletion.protection.or(is_orphaned.then_some(Protection::Orphaned)) {
            Some(protection) => Judgment::WouldHaveLeft(protection),
            // Others were faster than the attempt that would have checked whether the limit holds this object.
            None if state.has_cascade_limit() => Judgment::Undecided,
            None => Judgment::NoDifference,
        }
    }
}

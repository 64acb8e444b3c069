//! A *sweep* is one search for the dependents of all recorded owners. Its result decides who leaves the record.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, MetaRef, is_possible_name};
use gc_graph::{Coordinate, Effect, Graph, Node, Uid};
use hashbrown::HashSet;
use serde::{Deserialize, Serialize};

use super::{Access, Entry, OrphanRecord};
use crate::watches::WatchProgress;

/// The time between two sweeps, each of which can list hundreds of kinds.
const INTERVAL: Duration = Duration::from_secs(60);
/// The time between two sweeps if the record would be full before [`INTERVAL`] is over.
const BUSY_INTERVAL: Duration = Duration::from_secs(5);
/// The time for a watch to show that the owner is gone. An earlier sweep would have to be repeated.
const SETTLE_TIME: Duration = Duration::from_secs(1);
/// The maximum number of dependents that one sweep returns, which bounds memory. The next sweep finds the rest.
const DEPENDENTS_MAX: usize = 5_000;
/// After this many attempts in vain, whose back-off adds up to more than a second, a stop does not wait for the release
/// of a dependent. Its owner stays recorded.
const FAILED_RELEASES_MAX: u32 = 9;

/// The parts of the state on which sweeps depend.
pub(crate) struct View<'a> {
    pub graph: &'a Graph,
    pub watches: &'a WatchProgress,
    pub now: Duration,
    pub orphan_wait_limit: Option<Duration>,
}

impl View<'_> {
    fn is_terminating(&self, owner: &Uid) -> bool {
        self.graph.get(owner).is_some_and(Node::is_being_deleted)
    }

    fn shows_reference(&self, dependent: &Uid, owner: &Uid) -> bool {
        self.is_terminating(owner)
            && self.graph.get(dependent).into_iter().flat_map(Node::owners).any(|it| it.uid() == *owner)
    }

    fn has_dependents(&self, owner: &Uid, entry: &Entry) -> bool {
        let mut dependents = self.graph.get(owner).into_iter().flat_map(Node::dependents);
        dependents
            .any(|it| entry.reaches(it.namespace()) && !it.is_being_deleted() && is_possible_name(it.name()))
    }
}

/// What the record remembers of earlier sweeps.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Sweeps {
    ended_at: Option<Duration>,
    /// The end of the last sweep that has listed all kinds. The small sweeps for a dependent that cannot be released
    /// must not delay those for new owners.
    #[serde(default)]
    full_ended_at: Option<Duration>,
    /// The resources that have no dependent of any searched owner. While an API is down, only the others are listed.
    ruled_out: HashSet<Arc<ApiResource>>,
}

impl Sweeps {
    pub(super) fn hurry(&mut self) {
        self.ended_at = None;
        self.full_ended_at = None;
    }
}

impl Entry {
    /// Lets a stop wait for the next attempt, because that may have other dependents to release.
    fn allow_another_attempt(&mut self) {
        self.failed_releases = self.failed_releases.min(FAILED_RELEASES_MAX - 1);
    }
}

/// What the last sweep has shown about an owner.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Searched {
    /// Another finalizer kept the owner. Its operator can put references back until it is gone.
    was_terminating: bool,
    has_dependents: bool,
    /// Whether each expected kind has been listed.
    is_complete: bool,
}

/// One list of a [`Sweep`]. It must be a consistent read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SweepList {
    /// What to list.
    pub resource: Arc<ApiResource>,
    /// Empty for all namespaces.
    pub namespace: String,
}

/// The lists of one sweep, and what they have shown so far.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Sweep {
    began_at: Duration,
    owners: BTreeMap<Uid, SweptOwner>,
    unfinished: Vec<SweepList>,
    /// The resources that were watched when the sweep began.
    resources: HashSet<Arc<ApiResource>>,
    with_dependents: HashSet<Arc<ApiResource>>,
    has_missing_kinds: bool,
    /// Whether it lists all kinds for some owner.
    #[serde(default)]
    is_full: bool,
    dependents_len: usize,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct SweptOwner {
    namespace: String,
    is_terminating: bool,
    /// Whether the owner is no longer being deleted, as after a restore from a backup.
    is_restored: bool,
    dependents: Vec<Coordinate>,
    /// Whether a dependent is malformed, or did not fit into `dependents`.
    has_more: bool,
}

impl Sweep {
    /// The lists that have not been passed to [`Sweep::finish`].
    pub fn unfinished(&self) -> &[SweepList] {
        &self.unfinished
    }

    /// Notes that all objects of a list were passed to [`Sweep::add`].
    pub fn finish(&mut self, list: &SweepList) {
        self.unfinished.retain(|other| other != list);
    }

    /// Examines an object of a list.
    pub fn add(&mut self, list: &SweepList, object: &MetaRef<'_>) {
        if let Some(owner) = self.owners.get_mut(&Uid::new(object.uid)) {
            owner.is_restored = object.malformed.is_none() && !object.being_deleted;
            owner.is_terminating = true;
        }
        // No collector sends a DELETE for these.
        if object.being_deleted || !is_possible_name(object.name) {
            return;
        }
        for reference in object.owner_references {
            let Some(owner) = self.owners.get_mut(&Uid::new(reference.uid)) else { continue };
            if !["", object.namespace].contains(&owner.namespace.as_str()) {
                continue;
            }
            self.with_dependents.insert(Arc::clone(&list.resource));
            let dependent = Coordinate {
                kind: list.resource.kind.clone(),
                api_version: list.resource.api_version(),
                namespace: object.namespace.into(),
                name: object.name.into(),
                uid: Uid::new(object.uid),
            };
            if object.malformed.is_some() || DEPENDENTS_MAX <= self.dependents_len {
                owner.has_more = true;
            } else if owner.dependents.last() != Some(&dependent) {
                self.dependents_len += 1;
                owner.dependents.push(dependent);
            }
        }
    }

    fn has_listed_all_for(&self, entry: &Entry) -> bool {
        let mut failed = self.unfinished.iter().filter(|list| can_own(entry, &list.resource));
        !failed.any(|list| list.namespace.is_empty() || entry.reaches(&list.namespace))
    }
}

/// Which resources a sweep has to list for an owner.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Need {
    Nothing,
    /// Those that no earlier sweep has ruled out.
    Remaining,
    All,
}

fn need(owner: &Uid, entry: &Entry, view: &View<'_>) -> Need {
    if !entry.is_relied_on && view.graph.get(owner).is_some_and(Node::is_orphaning) {
        // The finalizer still protects the dependents.
        return Need::Nothing;
    }
    match entry.searched {
        None => Need::All,
        Some(Searched { was_terminating: true, .. }) if !view.is_terminating(owner) => Need::All,
        Some(Searched { was_terminating: true, is_complete: true, has_dependents: false }) => Need::Nothing,
        // A dependent has appeared since the last sweep, maybe in a resource that was ruled out. If its reference names
        // a version that is not served, only a sweep releases it.
        Some(Searched { has_dependents: false, was_terminating: false, .. })
            if view.has_dependents(owner, entry) =>
        {
            Need::All
        }
        Some(_) => Need::Remaining,
    }
}

fn can_own(entry: &Entry, resource: &ApiResource) -> bool {
    resource.namespaced || entry.namespace.is_empty()
}

impl OrphanRecord {
    /// When the next sweep is due. `None` if no owner needs one.
    pub(crate) fn next_sweep(&self, view: &View<'_>) -> Option<Duration> {
        let needing =
            |wanted| self.entries.iter().filter(move |(uid, entry)| need(uid, entry, view) == wanted);
        let unsearched = needing(Need::All).count();
        let (most_urgent, ended_at) = match unsearched {
            0 => (Need::Remaining, self.sweeps.ended_at),
            _ => (Need::All, self.sweeps.full_ended_at),
        };
        let oldest = needing(most_urgent).map(|(_, entry)| entry.since).min()?;
        let interval = if self.capacity / 4 < unsearched { BUSY_INTERVAL } else { INTERVAL };
        let allowed_at = ended_at.map_or(Duration::ZERO, |ended_at| ended_at + interval);
        Some(if self.is_closing { allowed_at } else { allowed_at.max(oldest + SETTLE_TIME) })
    }

    pub(crate) fn due_sweep(&self, view: &View<'_>) -> Option<Sweep> {
        if self.is_unread() || view.now < self.next_sweep(view)? {
            return None;
        }
        let mut owners = BTreeMap::new();
        let mut all_namespaces = BTreeSet::new();
        let mut unsearched_namespaces = BTreeSet::new();
        for (uid, entry) in &self.entries {
            match need(uid, entry, view) {
                Need::Nothing => continue,
                Need::Remaining => {}
                Need::All => _ = unsearched_namespaces.insert(entry.namespace.as_str()),
            }
            all_namespaces.insert(entry.namespace.as_str());
            let owner = SweptOwner {
                namespace: entry.namespace.clone(),
                is_terminating: view.is_terminating(uid),
                ..SweptOwner::default()
            };
            owners.insert(uid.clone(), owner);
        }
        // The resources that fail come last, so that their timeouts delay no other list.
        let resources = view.watches.resources();
        let separate = view.watches.best_listed_by_namespace(all_namespaces.len(), view.graph);
        let mut unfinished = Vec::new();
        for resource in resources.iter().rev() {
            let is_ruled_out = self.sweeps.ruled_out.contains(resource);
            let namespaces = if is_ruled_out { &unsearched_namespaces } else { &all_namespaces };
            unfinished.extend(lists(resource, namespaces, separate.contains(resource)));
        }
        Some(Sweep {
            began_at: view.now,
            owners,
            unfinished,
            resources: resources.into_iter().collect(),
            with_dependents: HashSet::new(),
            has_missing_kinds: 0 < view.watches.missing_kinds_len(),
            is_full: !unsearched_namespaces.is_empty(),
            dependents_len: 0,
        })
    }

    pub(super) fn end_sweep(&mut self, sweep: &Sweep, view: &View<'_>, effects: &mut Vec<Effect>) {
        // The owners that this sweep does not cover cannot wait if the next collector may not get them.
        let is_urgent = self.is_closing || self.access == Access::Unusable;
        let is_overtaken = self.entries.values().any(|entry| sweep.began_at <= entry.since);
        self.sweeps.ended_at = Some(view.now);
        if is_urgent && is_overtaken {
            self.sweeps.hurry();
        } else if sweep.is_full {
            self.sweeps.full_ended_at = Some(view.now);
        }
        self.sweeps.ruled_out = &sweep.resources - &sweep.with_dependents;
        for list in &sweep.unfinished {
            self.sweeps.ruled_out.remove(&list.resource);
        }
        let knew_all_kinds = !sweep.has_missing_kinds
            && view.watches.missing_kinds_len() == 0
            && view.watches.resources().iter().all(|resource| sweep.resources.contains(resource));
        for (uid, swept) in &sweep.owners {
            let Some(entry) = self.entries.get_mut(uid).filter(|it| it.since < sweep.began_at) else {
                continue;
            };
            entry.allow_another_attempt();
            entry.missed.clone_from(&swept.dependents);
            // An orphaning owner releases these itself, when its back-off has ended.
            let is_orphaning = view.graph.get(uid).is_some_and(Node::is_orphaning);
            if is_orphaning || swept.is_terminating && entry.has_released {
                // The owner's operator would replace these after each release. They keep the owner in the record.
                entry.missed.retain(|dependent| !view.shows_reference(&dependent.uid, uid));
            }
            let has_dependents = swept.has_more || !entry.missed.is_empty();
            let is_complete = knew_all_kinds && sweep.has_listed_all_for(entry);
            let is_needed = swept.is_terminating || has_dependents || view.has_dependents(uid, entry);
            if swept.is_restored || is_complete && !is_needed {
                self.remove(uid);
                continue;
            }
            entry.searched =
                Some(Searched { was_terminating: swept.is_terminating, has_dependents, is_complete });
            if !entry.missed.is_empty() {
                effects.push(Effect::AttemptToOrphan(uid.clone()));
            }
        }
        self.evict(view);
    }

    /// Keeps half of the record free while an API is down or owners are stuck. It drops only owners that would have
    /// lost their finalizer without a record too, the oldest first.
    fn evict(&mut self, view: &View<'_>) {
        let mut evictable = Vec::new();
        for (uid, entry) in &self.entries {
            let Some(searched) = entry.searched else { continue };
            let has_waited =
                view.orphan_wait_limit.is_some_and(|it| entry.since.saturating_add(it) <= view.now);
            if (searched.is_complete || has_waited)
                && !searched.has_dependents
                && !view.has_dependents(uid, entry)
            {
                evictable.push((entry.since, uid.clone()));
            }
        }
        evictable.sort_unstable();
        evictable.truncate(self.entries.len().saturating_sub(self.capacity / 2));
        for (_, uid) in evictable {
            self.remove(&uid);
        }
    }

    /// The dependents of `owner` that a sweep has found, and that are not released yet.
    pub(crate) fn missed(&self, owner: &Uid) -> &[Coordinate] {
        self.entries.get(owner).map_or(&[], |entry| &entry.missed)
    }

    /// Whether a dependent is not released yet, and is worth waiting for.
    pub(crate) fn has_missed(&self) -> bool {
        self.entries
            .values()
            .any(|entry| !entry.missed.is_empty() && entry.failed_releases < FAILED_RELEASES_MAX)
    }

    pub(crate) fn count_failed_release(&mut self, owner: &Uid) {
        if let Some(entry) = self.entries.get_mut(owner) {
            entry.failed_releases = entry.failed_releases.saturating_add(1);
        }
    }

    /// Notes that these dependents of [`OrphanRecord::missed`] were released.
    pub(crate) fn released(&mut self, owner: &Uid, dependents: &HashSet<Uid>) {
        let Some(entry) = self.entries.get_mut(owner) else { return };
        entry.allow_another_attempt();
        entry.missed.retain(|dependent| !dependents.contains(&dependent.uid));
        if entry.missed.is_empty() && !entry.has_released {
            entry.has_released = true;
            if self.is_closing {
                self.sweeps.hurry();
            }
        }
    }
}

/// The lists of `resource` that cover the owners in `namespaces`.
fn lists(resource: &Arc<ApiResource>, namespaces: &BTreeSet<&str>, is_separate: bool) -> Vec<SweepList> {
    let listed = if namespaces.contains("") {
        vec![""]
    } else if !resource.namespaced {
        Vec::new()
    } else if is_separate || namespaces.len() <= 1 {
        namespaces.iter().copied().collect()
    } else {
        vec![""]
    };
    listed.into_iter().map(|it| SweepList { resource: Arc::clone(resource), namespace: it.into() }).collect()
}

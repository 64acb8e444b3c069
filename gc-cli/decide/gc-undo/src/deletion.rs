//! Groups deleted objects into the deletions that a user chooses from.

use std::collections::BTreeSet;

use gc_api::Reference;

use crate::clock::Clock;
use crate::links::Links;
use crate::record::{Period, Record, Records};

/// Two deletions can be of one command, such as `kubectl delete --all`, if they are known to be at most this far apart.
/// In the quietest cluster, a Lease tells the time every 10 s.
const KNOWN_GAP_MAX_S: i64 = 22;
/// They are not if they are known to be further apart than this.
const PROVED_GAP_MAX_S: i64 = 2;
/// A root joins one of this many latest deletions. The limit keeps the time linear.
const OPEN_BATCHES_MAX: usize = 200;

pub(crate) fn are_close(earlier: Period, later: Period) -> bool {
    later.latest_s - earlier.earliest_s <= KNOWN_GAP_MAX_S
        && later.earliest_s - earlier.latest_s <= PROVED_GAP_MAX_S
}

/// One or more objects that somebody has deleted, and what went with them.
#[derive(Clone, Debug)]
pub struct Deletion<'a> {
    /// The first of `roots`.
    pub first: &'a Record,
    /// The objects that follow no other, in the order of their deletion.
    pub roots: Vec<&'a Record>,
    /// The roots and their followers.
    pub members: Vec<&'a Record>,
    /// When the first root was deleted.
    pub period: Period,
}

impl<'a> Deletion<'a> {
    /// The root that says most about the deletion. What is still missing comes first.
    pub fn headline(&self) -> &'a Record {
        self.roots
            .iter()
            .copied()
            .min_by_key(|root| (root.is_routine, root.is_recreated, root.importance()))
            .unwrap_or(self.first)
    }

    /// Whether another object has the name of each root.
    pub fn is_recreated(&self) -> bool {
        self.roots.iter().all(|root| root.is_recreated)
    }

    /// A root, or else a member that no controller derives, that can be taken back and has not come back.
    pub fn missing(&self) -> Option<&'a Record> {
        let members = self.members.iter().filter(|member| !member.is_routine);
        self.roots.iter().chain(members).copied().find(|record| record.is_missing())
    }

    /// Whether no source has any of its objects.
    pub fn is_name_only(&self) -> bool {
        self.members.iter().all(|member| member.is_name_only)
    }

    /// Whether it is probably the work of a program, such as a pod of a pipeline, or a namespace without contents.
    pub(crate) fn is_incidental(&self) -> bool {
        self.roots.iter().all(|root| root.is_incidental || was_empty_namespace(root, &self.members))
    }
}

/// A terminating namespace may only look empty.
fn was_empty_namespace(root: &Record, members: &[&Record]) -> bool {
    root.is_core("Namespace") && root.gone_by.is_some() && !members.iter().any(|member| member.is_content())
}

/// Which roots can form one deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Grouping {
    /// Those of one kind, as after `kubectl delete TYPE --all`.
    ByKind,
    /// Those of one namespace, with cluster-scoped ones, as after `kubectl delete -f DIR`.
    ByCommand,
}

/// The roots of a deletion that later ones may still join.
struct Batch<'a> {
    roots: Vec<&'a Record>,
    last: &'a Record,
    names: BTreeSet<&'a Reference>,
    /// Empty as long as all roots are cluster-scoped.
    home: &'a str,
    is_closed: bool,
}

impl<'a> Batch<'a> {
    fn new(root: &'a Record) -> Batch<'a> {
        Batch { roots: vec![root], last: root, names: [&root.id].into(), home: root.home(), is_closed: false }
    }

    fn push(&mut self, root: &'a Record) {
        self.roots.push(root);
        self.last = root;
        self.names.insert(&root.id);
        if self.home.is_empty() {
            self.home = root.home();
        }
    }

    /// Whether one command can have deleted `next` too, whatever the time.
    fn fits(&self, next: &Record, grouping: Grouping) -> bool {
        let last = self.last;
        if last.release.is_some() || next.release.is_some() || self.names.contains(&next.id) {
            return false;
        }
        let is_same_kind = last.id.group == next.id.group && last.id.kind == next.id.kind;
        if grouping == Grouping::ByKind {
            return is_same_kind && last.home() == next.home();
        }
        if last.is_incidental || next.is_incidental {
            return is_same_kind && last.is_incidental == next.is_incidental && last.home() == next.home();
        }
        self.home.is_empty() || ["", self.home].contains(&next.home())
    }
}

/// Two deletions can count as one command if at most this many other writes came between them.
const OTHER_WRITES_MAX: u64 = 10;

/// Whether `next` was deleted so soon after `last` that one command can have done both.
pub(crate) fn comes_next(last: &Record, next: &Record, clock: &Clock, now_s: i64) -> bool {
    // The versions of the journal's records do not say whether they came before or after the others.
    if last.noted_s.is_some() != next.noted_s.is_some() {
        return false;
    }
    let earlier = clock.deletion(last, now_s);
    let later = clock.deletion(next, now_s);
    // A tenant's clock is coarse, so the versions have to tell. Other clients write between two requests of kubectl.
    let between = next.intact_at.zip(last.gone_by).and_then(|(next, last)| next.checked_sub(last));
    let is_next_write = next.is_exact()
        && last.gone_by == last.deleted_by
        && between.is_some_and(|it| it <= OTHER_WRITES_MAX);
    are_close(earlier, later) || is_next_write && later.earliest_s <= earlier.latest_s
}

/// The deletions of the wanted objects, the newest first. The roots of each are of one kind.
pub fn deletions<'a>(
    records: &'a Records,
    is_wanted: &dyn Fn(&Record) -> bool,
    clock: &Clock,
    now_s: i64,
) -> Vec<Deletion<'a>> {
    group(&Links::new(records), is_wanted, Grouping::ByKind, clock, now_s)
}

pub(crate) fn group<'a>(
    links: &Links<'a>,
    is_wanted: &dyn Fn(&Record) -> bool,
    grouping: Grouping,
    clock: &Clock,
    now_s: i64,
) -> Vec<Deletion<'a>> {
    let mut batches: Vec<Batch<'_>> = Vec::new();
    for root in roots(links, is_wanted) {
        // Pipelines delete empty namespaces all day. Such a one must not give its name to cluster-scoped objects.
        let is_empty = root.is_core("Namespace") && was_empty_namespace(root, &links.members([&*root.uid]));
        let recent = batches.iter_mut().rev().take(OPEN_BATCHES_MAX);
        let recent = recent.filter(|batch| !batch.is_closed && (!is_empty || batch.home == root.home()));
        let fitting = recent.filter(|it| it.fits(root, grouping) && comes_next(it.last, root, clock, now_s));
        // A root stays with its own namespace, even if a cluster-scoped object went in between.
        match fitting.max_by_key(|batch| (batch.home == root.home(), batch.last.deleted_by)) {
            Some(batch) => batch.push(root),
            None => batches.push(Batch { is_closed: is_empty, ..Batch::new(root) }),
        }
    }
    let mut deletions = Vec::new();
    for Batch { roots, .. } in batches.into_iter().rev() {
        let Some(&first) = roots.first() else { continue };
        let members = links.members(roots.iter().map(|root| &*root.uid));
        deletions.push(Deletion { first, roots, members, period: clock.deletion(first, now_s) });
    }
    deletions
}

/// The wanted objects that follow no other wanted object, the oldest first.
fn roots<'a>(links: &Links<'a>, is_wanted: &dyn Fn(&Record) -> bool) -> Vec<&'a Record> {
    let mut roots =
        Vec::from_iter(links.records().filter(|record| record.deleted_by.is_some() && is_wanted(record)));
    roots.sort_by_key(|record| record.deleted_by);
    let mut followers = BTreeSet::new();
    for root in &roots {
        if !followers.contains(&root.uid) {
            let members = links.members([&*root.uid]).into_iter().map(|member| &member.uid);
            followers.extend(members.filter(|uid| **uid != root.uid));
        }
    }
    roots.retain(|root| !followers.contains(&root.uid));
    roots
}

/// How precisely a command line says what to take back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intent {
    /// At most a namespace is given. Even if only one deletion is found, the one that is meant may have expired.
    Open,
    /// A type, labels or a release.
    Matching,
    /// Each object is named.
    Named,
    /// Everything that matches and was deleted at or after this time, in seconds since the Unix epoch.
    Since(i64),
}

impl Intent {
    /// Whether the user means all of `deletions`, so that nobody has to choose.
    pub fn means_all(self, deletions: &[Deletion<'_>]) -> bool {
        let mut names = BTreeSet::new();
        let is_each_once =
            deletions.iter().flat_map(|deletion| &deletion.roots).all(|root| names.insert(&root.id));
        match self {
            Intent::Open => false,
            Intent::Matching => {
                let mut kinds = BTreeSet::new();
                deletions.iter().all(|it| kinds.insert((&it.first.id.group, &it.first.id.kind)))
                    && deletions.array_windows().all(|[last, next]| are_close(next.period, last.period))
            }
            Intent::Named => is_each_once,
            Intent::Since(time_s) => {
                is_each_once && deletions.iter().all(|it| time_s <= it.period.earliest_s)
            }
        }
    }
}

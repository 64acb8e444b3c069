//! Groups deleted objects into the deletions that a user chooses from.

use std::collections::{BTreeMap, BTreeSet};

use crate::clock::{Clock, Period};
use crate::links::Links;
use crate::record::{Record, Records};

/// Two deletions can be of one command, such as `kubectl delete --all`, if they are known to be at most this far apart.
/// In the quietest cluster, a Lease tells the time every 10 s.
const KNOWN_GAP_MAX_S: i64 = 22;
/// They are not if they are known to be further apart than this.
const PROVED_GAP_MAX_S: i64 = 2;

fn are_close(earlier: Period, later: Period) -> bool {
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

/// The deletions of the wanted objects, the newest first.
pub fn deletions<'a>(
    records: &'a Records,
    is_wanted: &dyn Fn(&Record) -> bool,
    clock: &Clock,
    now_s: i64,
) -> Vec<Deletion<'a>> {
    let (links, mut batches) = (Links::new(records), Vec::<Vec<&Record>>::new());
    let mut open: BTreeMap<[&str; 3], (usize, &Record, BTreeSet<&str>)> = BTreeMap::new();
    let is_close = |last: &Record, next: &Record| {
        let [earlier, later] = [last, next].map(|record| clock.deletion(record, now_s));
        let is_adjacent =
            next.is_exact() && last.gone_by == next.intact_at && last.gone_by == last.deleted_by;
        let stands_alone = last.release.is_some() || next.release.is_some() || next.is_core("Namespace");
        !stands_alone && (are_close(earlier, later) || is_adjacent && later.earliest_s <= earlier.latest_s)
    };
    for root in roots(records, &links, is_wanted) {
        let (place, name) = ([&*root.id.group, &*root.id.kind, &*root.id.namespace], &*root.id.name);
        match open.get_mut(&place).filter(|(_, last, names)| is_close(last, root) && !names.contains(name)) {
            Some((index, last, names)) => {
                batches[*index].push(root);
                names.insert(name);
                *last = root;
            }
            None => {
                open.insert(place, (batches.len(), root, [name].into()));
                batches.push(vec![root]);
            }
        }
    }
    let deletion = |roots: Vec<&'a Record>| {
        let (first, members) = (*roots.first()?, links.members(roots.iter().map(|root| &*root.uid)));
        Some(Deletion { first, roots, members, period: clock.deletion(first, now_s) })
    };
    batches.into_iter().rev().filter_map(deletion).collect()
}

/// The wanted objects that follow no other wanted object, the oldest first.
fn roots<'a>(
    records: &'a Records,
    links: &Links<'a>,
    is_wanted: &dyn Fn(&Record) -> bool,
) -> Vec<&'a Record> {
    let mut roots =
        Vec::from_iter(records.values().filter(|record| record.deleted_by.is_some() && is_wanted(record)));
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
                    && deletions.windows(2).all(|pair| are_close(pair[1].period, pair[0].period))
            }
            Intent::Named => is_each_once,
            Intent::Since(time_s) => {
                is_each_once && deletions.iter().all(|it| time_s <= it.period.earliest_s)
            }
        }
    }
}

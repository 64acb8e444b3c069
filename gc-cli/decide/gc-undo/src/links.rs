//! Finds what went with an object.

use std::collections::{BTreeMap, BTreeSet};

use crate::link::Link;
use crate::record::{Record, Records};

/// What a history has from the journal, by UID.
#[derive(Debug, Default)]
pub(crate) struct Notes {
    /// The objects of which only the journal knows.
    pub(crate) records: Records,
    /// The UID of each root cause.
    pub(crate) causes: BTreeMap<String, String>,
    pub(crate) exact_times_s: BTreeMap<String, i64>,
}

/// The possible followers of each link.
pub struct Links<'a> {
    records: &'a Records,
    /// The objects that only the journal knows.
    noted: Option<&'a Records>,
    followers: BTreeMap<Link, Vec<&'a Record>>,
}

impl<'a> Links<'a> {
    /// Indexes the records.
    pub fn new(records: &'a Records) -> Links<'a> {
        let wanted: BTreeSet<&Link> = records.values().flat_map(|record| &record.leads).collect();
        let mut followers: BTreeMap<Link, Vec<&Record>> = BTreeMap::new();
        for record in records.values() {
            let Record { id, owners, follows, .. } = record;
            let by_name = [
                Link::Namespace(id.namespace.clone()),
                Link::Kind(id.group.clone(), id.kind.clone()),
                Link::Listed(id.clone()),
            ];
            // The objects of a deleted definition cannot be read, so their dependents follow the definition.
            let by_owner = owners.iter().map(|owner| match records.contains_key(&owner.uid) {
                true => Link::Owner(owner.uid.clone()),
                false => owner.kind.clone(),
            });
            let by_name = by_name.into_iter().filter(|link| wanted.contains(link));
            for link in by_name.chain(by_owner).chain(follows.iter().cloned()) {
                followers.entry(link).or_default().push(record);
            }
        }
        Links { records, noted: None, followers }
    }

    /// Adds the objects and the causes in the journal.
    pub(crate) fn with_journal(mut self, notes: &'a Notes) -> Links<'a> {
        self.noted = Some(&notes.records);
        for (uid, cause) in &notes.causes {
            let follower = self.get(uid);
            self.followers.entry(Link::Cause(cause.clone())).or_default().extend(follower);
        }
        self
    }

    /// The objects of all sources.
    pub(crate) fn records(&self) -> impl Iterator<Item = &'a Record> {
        self.records.values().chain(self.noted.into_iter().flat_map(Records::values))
    }

    fn get(&self, uid: &str) -> Option<&'a Record> {
        self.records.get(uid).or_else(|| self.noted?.get(uid))
    }

    /// The objects with the UIDs `roots`, and those that went or are about to go with them, sorted by UID.
    pub fn members<'r>(&self, roots: impl IntoIterator<Item = &'r str>) -> Vec<&'a Record> {
        let mut open: Vec<&Record> = roots.into_iter().filter_map(|uid| self.get(uid)).collect();
        let mut members = BTreeMap::new();
        while let Some(leader) = open.pop() {
            if members.insert(&leader.uid, leader).is_some() {
                continue;
            }
            // The journal has seen the order of events itself.
            open.extend(self.of(&Link::Cause(leader.uid.clone())));
            // An owner that was not read may be gone.
            let stays = |uid: &String| {
                !members.contains_key(uid)
                    && self.records.get(uid).is_some_and(|owner| owner.deleted_by.is_none())
            };
            let release = leader.release_links();
            let owner = (!leader.orphans).then(|| Link::Owner(leader.uid.clone()));
            for link in leader.leads.iter().chain(&release).chain(&owner) {
                let is_kept = |follower: &Record| {
                    matches!(link, Link::Owner(_)) && follower.owners.iter().any(|owner| stays(&owner.uid))
                };
                open.extend(
                    self.of(link).filter(|follower| follows(follower, link, leader) && !is_kept(follower)),
                );
            }
        }
        members.into_values().collect()
    }

    /// The objects that outlive an owner among `members`, and so lose their reference to it.
    pub fn survivors(&self, members: &[&Record]) -> Vec<&'a Record> {
        let dependents = members.iter().flat_map(|member| self.of(&Link::Owner(member.uid.clone())));
        let mut survivors: BTreeMap<&String, &Record> = dependents
            .filter(|record| record.deleted_by.is_none())
            .map(|record| (&record.uid, record))
            .collect();
        for member in members {
            survivors.remove(&member.uid);
        }
        survivors.into_values().collect()
    }

    fn of<'s>(&'s self, link: &Link) -> impl Iterator<Item = &'a Record> + use<'a, 's> {
        self.followers.get(link).into_iter().flatten().copied()
    }
}

/// Whether the order of events allows that `follower` goes because of `leader`.
fn follows(follower: &Record, link: &Link, leader: &Record) -> bool {
    let went_earlier = match (leader.intact_at, follower.deleted_s.zip(leader.deleted_s)) {
        (None, Some((follower_s, leader_s))) => follower_s < leader_s,
        _ => follower.deleted_by.is_some_and(|version| version <= leader.before()),
    };
    let has_outlived = leader.gone_by.is_some_and(|gone| {
        follower.deleted_by.is_none() || follower.intact_at.is_some_and(|intact| gone <= intact)
    });
    // These leaders stay until they have deleted their followers, and a later one can have the same name.
    let leader_waits = match link {
        Link::Namespace(_) | Link::Release(..) | Link::Records(..) | Link::Listed(_) => true,
        Link::Kind(group, kind) => (group, kind) == (&follower.id.group, &follower.id.kind),
        Link::Owner(_)
        | Link::Claim(_)
        | Link::Account(_)
        | Link::Service(..)
        | Link::Labelled(_)
        | Link::Cause(_) => false,
    };
    // A later object of the same name gives its claims the same label.
    let is_of_successor = matches!(link, Link::Labelled(_))
        && leader.trashed_s.is_some_and(|(_, latest_s)| Some(latest_s) < follower.created_s);
    !(went_earlier || is_of_successor || leader_waits && has_outlived)
}

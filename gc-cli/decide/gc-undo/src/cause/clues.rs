//! Collects what the history and the journal say about one deletion.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use super::{Leader, Owner, OwnerState};
use crate::history::History;
use crate::record::Record;

/// What is known about the deletion of one object. The caller adds the journal, reads the
/// [owners](Clues::unread_owners), and then asks for the [cause](Clues::cause).
#[derive(Clone, Debug, Default)]
pub struct Clues {
    pub(super) leader: Option<Leader>,
    /// Of the first object that went. It is null if only the journal knows that object.
    pub(super) last_state: Value,
    /// The latest time at which the deletion of that object has begun, in seconds since the Unix epoch.
    pub(super) deleted_by_s: i64,
    /// The owners of that object.
    pub(super) owners: Vec<Owner>,
    pub(super) are_owners_known: bool,
    /// The UID of an owner that the journal has found absent, without having seen its deletion.
    pub(super) absent_owner: Option<String>,
    /// See [`JournalClues::cleared_owners`].
    pub(super) cleared_owners: Vec<String>,
    pub(super) is_known_expired: bool,
    /// The UIDs of the deleted objects whose part in this deletion the history has judged.
    judged: Vec<String>,
}

/// What the journal of gc-daemon says about the deletion of one object.
#[derive(Clone, Debug, Default)]
pub struct JournalClues {
    /// The first of the deletions that were seen to lead to it.
    pub root: Option<ObjectId>,
    /// An owner of the root, or else of the object, that was absent although its deletion was not seen.
    pub absent_owner: Option<ObjectId>,
    /// Whether gc-daemon has deleted it because its time to live was over.
    pub is_expired: bool,
    /// Its owners, if the journal names them.
    pub owners: Option<Vec<ObjectId>>,
    /// The UIDs of those whose state the journal knew at that time. Unless it names them as a cause, they are none.
    pub cleared_owners: Vec<String>,
}

impl Clues {
    /// The clues in a history about one of its records. `root` is the first object of that record's deletion.
    pub fn of(history: &History, record: &Record, root: &Record) -> Clues {
        let is_stale = history.has_stale_owners(record);
        let first = if is_stale { record } else { root };
        let last_state = first.object().unwrap_or_default();
        let owners = last_state.owners().iter().map(|reference| past_owner(history, first, reference));
        let leader = Leader { id: first.object_id(), release: first.release.clone() };
        Clues {
            leader: (first.uid != record.uid || first.release.is_some()).then_some(leader),
            owners: owners.collect(),
            are_owners_known: first.has_object(),
            deleted_by_s: history.period(first).latest_s,
            judged: history.ancestors(record),
            last_state,
            ..Clues::default()
        }
    }

    /// Adds the journal's entry for the object.
    pub fn add_journal(&mut self, journal: JournalClues) {
        // The journal sees only metadata, so the history knows better what Helm or a sync has taken along. But the
        // journal can reach further back.
        if let Some(root) = journal.root.filter(|root| !self.judged.contains(&root.uid)) {
            let leader = Some(Leader { id: root, release: None });
            *self = Clues { leader, are_owners_known: true, ..Clues::default() };
        }
        if self.leader.is_none() {
            self.is_known_expired = journal.is_expired;
            self.cleared_owners = journal.cleared_owners;
            if let Some(owners) = journal.owners.filter(|_| !self.are_owners_known) {
                self.owners = owners.into_iter().map(unread).collect();
                self.are_owners_known = true;
            }
        }
        if let Some(absent) = journal.absent_owner {
            self.absent_owner = Some(absent.uid.clone());
            if self.owners.iter().all(|owner| owner.id.uid != absent.uid) {
                self.owners = vec![unread(absent)];
            }
        }
    }

    /// The owners whose state the caller has to set, as they are now.
    pub fn unread_owners(&mut self) -> impl Iterator<Item = &mut Owner> {
        self.owners.iter_mut().filter(|owner| owner.state == OwnerState::Unknown)
    }

    /// Adds that the garbage collector has reported an owner in another namespace, which a tenant cannot find.
    pub fn add_invalid_namespace(&mut self) {
        if let [owner] = &mut self.owners[..]
            && !matches!(owner.state, OwnerState::Exists | OwnerState::Elsewhere(_))
        {
            owner.state = OwnerState::Elsewhere(String::new());
        }
    }
}

impl History {
    /// Whether an object was created after its owners had gone, as from a backup. It is among the members of their
    /// deletion, although that has not taken it along.
    pub fn has_stale_owners(&self, record: &Record) -> bool {
        let owners = Vec::from_iter(record.owners.iter().filter_map(|it| self.found.records.get(&it.uid)));
        let was_gone = |owner: &&Record| match (owner.gone_by, record.created_at) {
            (Some(gone_by), Some(created_at)) => gone_by < created_at,
            (Some(gone_by), None) if Some(gone_by) == owner.deleted_by => {
                Some(self.period(owner).latest_s) < record.created_s
            }
            _ => false,
        };
        !owners.is_empty() && owners.iter().all(was_gone)
    }

    /// The UIDs of the deleted objects that the journal can name as the cause of a record: its owners at any depth,
    /// and all namespaces, definitions and claims.
    fn ancestors(&self, record: &Record) -> Vec<String> {
        let containers = self.found.records.values().filter(|it| !it.leads.is_empty());
        let mut uids = Vec::from_iter(containers.map(|container| container.uid.clone()));
        let mut open = vec![record];
        while let Some(dependent) = open.pop() {
            for owner in dependent.owners.iter().filter_map(|it| self.found.records.get(&it.uid)) {
                if !uids.contains(&owner.uid) {
                    uids.push(owner.uid.clone());
                    open.push(owner);
                }
            }
        }
        uids
    }
}

fn unread(id: ObjectId) -> Owner {
    Owner { id, state: OwnerState::Unknown }
}

/// An owner of `dependent`. If it was deleted later, only the history can show that it has existed.
fn past_owner(history: &History, dependent: &Record, reference: &Value) -> Owner {
    let namespace = &dependent.id.namespace;
    let [api_version, kind, name, uid] = ["apiVersion", "kind", "name", "uid"].map(|it| reference.text(it));
    let id = ObjectId::new(api_version, kind, namespace, name, uid);
    let named = history.found.records.get(uid).filter(|it| it.id.kind == kind && it.id.name == name);
    let state = match named {
        Some(owner) if !["", namespace].contains(&&*owner.id.namespace) => {
            OwnerState::Elsewhere(owner.id.namespace.clone())
        }
        Some(owner) if owner.orphans || dependent.deleted_by <= Some(owner.before()) => OwnerState::Exists,
        _ => OwnerState::Unknown,
    };
    Owner { id, state }
}

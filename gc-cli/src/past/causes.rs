//! Reads what [`gc_undo::cause`] needs to say why objects were deleted.

use std::collections::BTreeMap;
use std::sync::Mutex;

use gc_api::{ObjectExt, ObjectId};
use gc_client::{ApiResource, ListQuery, OwnerReference};
use gc_core::Class;
use gc_journal::OwnerState;
use gc_journal::journal::{self, DeletedObject, Deletions, ReasonName};
use gc_threads::lock;
use gc_undo::cause::{Clues, JournalClues};
use gc_why_client::{self as live, read_owner};

use crate::cluster::{Cluster, map_in_parallel};

/// Reads the owners that the clues lack, each once.
pub(crate) fn read_owners(cluster: &Cluster, all: &mut [Clues]) {
    let unread = all.iter_mut().flat_map(Clues::unread_owners);
    let mut wanted = Vec::from_iter(unread.map(|owner| owner.id.clone()));
    wanted.sort_unstable();
    wanted.dedup();
    let states = Mutex::new(BTreeMap::new());
    map_in_parallel(wanted, |id| {
        let state = state_of(cluster, &id);
        lock(&states).insert(id, state);
    });
    let states = lock(&states);
    for owner in all.iter_mut().flat_map(Clues::unread_owners) {
        owner.state = states.get(&owner.id).cloned().unwrap_or(OwnerState::Unknown);
    }
}

/// The namespace of `owner` is that of its dependent.
fn state_of(cluster: &Cluster, owner: &ObjectId) -> OwnerState {
    let reference = OwnerReference {
        api_version: owner.api_version.clone(),
        kind: owner.kind.clone(),
        name: owner.name.clone(),
        uid: owner.uid.clone(),
        controller: None,
        block_owner_deletion: None,
    };
    let lost = match read_owner(cluster, &reference, &owner.namespace) {
        live::OwnerState::Absent(_) => OwnerState::Missing,
        live::OwnerState::Replaced => OwnerState::Replaced,
        state if matches!(state.class(), Some(Class::Solid | Class::Orphaned)) => return OwnerState::Exists,
        _ => return OwnerState::Unknown,
    };
    let resource = cluster.kinds.resolve(&owner.api_version, &owner.kind).filter(|it| it.namespaced);
    resource.and_then(|it| other_namespace(cluster, it, owner)).map_or(lost, OwnerState::Elsewhere)
}

/// The namespace that has the owner. If the list fails, the owner is still lost for the garbage collector.
fn other_namespace(cluster: &Cluster, resource: &ApiResource, owner: &ObjectId) -> Option<String> {
    let query = ListQuery { name: &owner.name, is_metadata_enough: true, ..ListQuery::default() };
    let namesakes = cluster.list_whole(resource, query).for_advice()?;
    Some(namesakes.iter().find(|object| object.uid() == owner.uid)?.namespace().into())
}

/// The clues in the journal's whole entry for one object.
pub(crate) fn of_entry(cluster: &Cluster, entry: &journal::Record) -> JournalClues {
    let mut clues = JournalClues::default();
    // The causes go from the direct one to the first.
    for cause in &entry.causes {
        let is_namespaced =
            cluster.kinds.resolve(&cause.api_version, &cause.kind).is_none_or(|it| it.namespaced);
        let namespace = if is_namespaced || !cause.was_observed { &*entry.namespace } else { "" };
        let id = ObjectId::new(&cause.api_version, &cause.kind, namespace, &cause.name, &cause.uid);
        if cause.was_observed {
            clues.root = Some(id);
        } else {
            clues.absent_owner = Some(id);
        }
    }
    let owners = entry.owners.iter();
    let owners =
        owners.map(|it| ObjectId::new(&it.api_version, &it.kind, &entry.namespace, &it.name, &it.uid));
    let owners = Vec::from_iter(owners);
    if entry.causes.is_empty() && entry.reason == ReasonName::Owners {
        clues.absent_owner = owners.first().cloned();
    }
    if entry.causes.is_empty() && entry.reason == ReasonName::NamespaceDeleted {
        clues.root = Some(ObjectId::new("v1", "Namespace", "", &entry.namespace, ""));
    }
    let judged = entry.owners.iter().filter(|owner| owner.state.is_some());
    clues.cleared_owners = judged.map(|owner| owner.uid.clone()).collect();
    clues.owners = Some(owners);
    clues.is_expired = entry.reason == ReasonName::Expired;
    clues
}

/// The clues in the journal's list of deletions, by UID.
pub(crate) fn of_list(deletions: &Deletions) -> BTreeMap<&str, JournalClues> {
    let roots: BTreeMap<&str, &DeletedObject> =
        deletions.causes.iter().map(|cause| (&*cause.object.uid, &cause.object)).collect();
    let mut by_uid = BTreeMap::new();
    for object in &deletions.objects {
        let mut clues =
            JournalClues { is_expired: object.reason == ReasonName::Expired, ..JournalClues::default() };
        if let Some(root) = roots.get(&*object.cause) {
            let namespace = if root.was_observed { &root.namespace } else { &object.namespace };
            let id = ObjectId::new(&root.api_version, &root.kind, namespace, &root.name, &root.uid);
            if root.was_observed {
                clues.root = Some(id);
            } else {
                clues.absent_owner = Some(id);
            }
        }
        by_uid.insert(&*object.uid, clues);
    }
    by_uid
}

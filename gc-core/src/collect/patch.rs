//! Patches of an object's owner references (D12). Each has the object's UID as a precondition, so that it cannot change
//! a recreated object with the same name.
//!
//! Dependents get strategic merge patches if possible, because these leave the rest of the object as it is stored. For
//! a JSON patch, the API server converts the object to JSON and back. If a ConfigMap has binary data in a text field,
//! that conversion replaces all bytes that are not valid UTF-8.

use std::collections::BTreeSet;

use gc_api::json_patch::{EDITS_MAX, json_array, json_patch, remove, replace, test};
use gc_api::{ObjectMeta, OwnerReference, PatchType, PatchedField, Request, Target};
use gc_graph::{Coordinate, Node, OwnerState, Uid};
use serde_json::{Value, json};

use crate::State;
use crate::state::is_orphaning_in;

/// An object with more owner references than this gets JSON patches. To apply any strategic merge patch, the API server
/// compares all references with each other, which takes half a minute for 10,000 references.
const STRATEGIC_REFERENCES_MAX: usize = 500;
/// A change of an owner reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Edit {
    Remove,
    Unblock,
}

/// The orphaning owners that one patch removes from a dependent's owner references (O1).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OrphaningOwners {
    releasing: Uid,
    /// Sorted for a binary search, because an object may have 100,000 references.
    others: Vec<Uid>,
}

impl OrphaningOwners {
    pub(crate) fn only(releasing: Uid) -> OrphaningOwners {
        OrphaningOwners { releasing, others: Vec::new() }
    }

    /// The owner `releasing`, and all other owners that the graph shows as orphaning the dependent. Removing them all
    /// in one patch saves requests (F2).
    pub(crate) fn all(state: &State, releasing: Uid, dependent: &Coordinate) -> OrphaningOwners {
        let Some(dependent) = state.graph().get(&dependent.uid) else {
            return OrphaningOwners::only(releasing);
        };
        let orphaning = dependent.owners().filter(|owner| is_orphaning_in(*owner, dependent.namespace()));
        let mut others: Vec<Uid> = orphaning.map(Node::uid).filter(|uid| *uid != releasing).collect();
        others.sort_unstable();
        OrphaningOwners { releasing, others }
    }

    pub(crate) fn contains(&self, owner: &Uid) -> bool {
        self.releasing == *owner || self.others.binary_search(owner).is_ok()
    }
}

/// Creates a patch that edits the owner references of `live`, and applies only to the version that was read (D12).
/// `edits` has one element per reference; `None` leaves the reference unchanged.
pub(crate) fn edit_references(
    state: &State,
    target: &Target,
    live: &ObjectMeta,
    edits: impl Iterator<Item = Option<Edit>>,
) -> Request {
    let edits: Vec<_> = edits.collect();
    let (uid, version) = (Uid::new(&live.uid), Some(live.resource_version.as_str()));
    let references = live.owner_references.iter().zip(edits.iter().copied());
    if state.supports_strategic_merge(&target.resource) && can_merge(&live.owner_references, &edits) {
        let edits = references.filter_map(|(reference, edit)| Some(merge_one(&reference.uid, edit?)));
        return strategic(target, uid, version, edits.collect());
    }
    if edits.iter().flatten().count() <= EDITS_MAX {
        // Edit in reverse order, because a removal shifts the later indexes.
        let operations = (0..edits.len()).rev().filter_map(|i| Some(edit_one(i, edits[i]?)));
        return json_patch(target, uid, version, PatchedField::OwnerReferences, operations);
    }
    let unblocked = |it: &OwnerReference| OwnerReference { block_owner_deletion: Some(false), ..it.clone() };
    // Serialize each reference immediately, because `Value`s would take ten times as much memory.
    let edited = references.filter_map(|(reference, edit)| match edit {
        None => Some(json!(reference).to_string()),
        Some(Edit::Unblock) => Some(json!(unblocked(reference)).to_string()),
        Some(Edit::Remove) => None,
    });
    let operation =
        format!(r#"{{"op":"replace","path":"/metadata/ownerReferences","value":{}}}"#, json_array(edited));
    json_patch(target, uid, version, PatchedField::OwnerReferences, [operation])
}

/// Whether a strategic merge patch can make these edits. Such a patch is slow if there are many references. It
/// identifies references by UID, so it can only keep or remove all references with the same UID.
fn can_merge(references: &[OwnerReference], edits: &[Option<Edit>]) -> bool {
    if STRATEGIC_REFERENCES_MAX < references.len() {
        return false;
    }
    let mut edits: Vec<_> = references.iter().zip(edits).map(|(it, edit)| (&it.uid, *edit)).collect();
    edits.sort_unstable_by_key(|(uid, _)| *uid);
    let mut duplicates = edits.windows(2).filter(|pair| pair[0].0 == pair[1].0);
    duplicates.all(|pair| pair[0].1 == pair[1].1 && pair[0].1 != Some(Edit::Unblock))
}

fn merge_one(owner: &str, edit: Edit) -> Value {
    match edit {
        Edit::Remove => json!({"$patch": "delete", "uid": owner}),
        Edit::Unblock => json!({"uid": owner, "blockOwnerDeletion": false}),
    }
}

/// Creates a strategic merge patch of owner references. `version` is an optional resourceVersion precondition.
fn strategic(target: &Target, uid: Uid, version: Option<&str>, edits: Vec<Value>) -> Request {
    let mut patch = json!({"metadata": {"uid": uid.to_string()}});
    let metadata = &mut patch["metadata"];
    metadata["ownerReferences"] = edits.into();
    if let Some(version) = version {
        metadata["resourceVersion"] = version.into();
    }
    let (target, change, kind) = (target.clone(), PatchedField::OwnerReferences, PatchType::StrategicMerge);
    Request::Patch { target, uid, change, kind, body: patch.to_string() }
}

fn edit_one(index: usize, edit: Edit) -> String {
    match edit {
        Edit::Remove => remove(&format!("/metadata/ownerReferences/{index}")),
        Edit::Unblock => replace(&format!("/metadata/ownerReferences/{index}/blockOwnerDeletion"), false),
    }
}

/// Uses the graph to create a patch that removes the dependent's references to `owners`. `version` is an optional
/// resourceVersion precondition. Even without it, a JSON patch fails if the references have moved within the list.
///
/// Returns `None` if the dependent must be read first: either the graph lacks the reference to `owners.releasing`, or
/// there are too many references to remove.
pub(crate) fn remove_owners(
    state: &State,
    target: &Target,
    dependent: &Uid,
    version: Option<u64>,
    owners: &OrphaningOwners,
) -> Option<Request> {
    let version = version.map(|it| it.to_string());
    let references = || state.graph().get(dependent).into_iter().flat_map(Node::named_owners).enumerate();
    let owner_uids = references().filter_map(|(i, (_, state))| match state {
        OwnerState::Observed(owner) | OwnerState::Virtual(owner) => Some((i, owner.uid())),
        _ => None,
    });
    let removed: Vec<_> = owner_uids.filter(|(_, uid)| owners.contains(uid)).take(EDITS_MAX + 1).collect();
    if EDITS_MAX < removed.len() || !removed.iter().any(|(_, uid)| *uid == owners.releasing) {
        return None;
    }
    let has_few_owners = references().nth(STRATEGIC_REFERENCES_MAX).is_none();
    if state.supports_strategic_merge(&target.resource) && has_few_owners {
        let owners: BTreeSet<String> = removed.iter().map(|(_, owner)| owner.to_string()).collect();
        let edits = owners.iter().map(|owner| merge_one(owner, Edit::Remove));
        return Some(strategic(target, dependent.clone(), version.as_deref(), edits.collect()));
    }
    // Remove in reverse order, because a removal shifts the later indexes.
    let operations = removed.into_iter().rev().flat_map(|(i, owner)| {
        let path = format!("/metadata/ownerReferences/{i}/uid");
        [test(&path, &owner.to_string()), edit_one(i, Edit::Remove)]
    });
    Some(json_patch(target, dependent.clone(), version.as_deref(), PatchedField::OwnerReferences, operations))
}

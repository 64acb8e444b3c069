//! Patches of an object's metadata (D12, D13). Each has the object's UID as a precondition, so that it cannot change a
//! recreated object with the same name.
//!
//! Dependents get strategic merge patches if possible, because these leave the rest of the object as it is stored. For
//! a JSON patch, the API server converts the object to JSON and back. If a ConfigMap has binary data in a text field,
//! that conversion replaces all bytes that are not valid UTF-8.

use std::collections::BTreeSet;

use gc_graph::{Node, OwnerState, Uid};
use serde_json::{Value, json};

use crate::classify::is_orphaning_in;
use crate::{ObjectMeta, OwnerReference, PatchType, PatchedField, Request, State, Target};

/// An object with more owner references than this gets JSON patches. To apply any strategic merge patch, the API server
/// compares all references with each other, which takes half a minute for 10,000 references.
const STRATEGIC_REFERENCES_MAX: usize = 500;
/// The maximum number of owner references or finalizers that a JSON patch edits one by one. For more edits, the whole
/// list is replaced. API servers accept at most 10,000 operations, and copy the list for each operation.
const EDITS_MAX: usize = 1_000;

/// A change of an owner reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Edit {
    Remove,
    Unblock,
}

/// The owners whose references one release removes from a dependent (O1).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OrphaningOwners {
    pub(crate) releasing: Uid,
    /// Sorted for a binary search, because an object may have 100,000 references.
    others: Vec<Uid>,
}

impl OrphaningOwners {
    pub(crate) fn only(releasing: Uid) -> OrphaningOwners {
        OrphaningOwners { releasing, others: Vec::new() }
    }

    /// `releasing`, and all other owners that are orphaning the dependent according to the graph (F2).
    pub(crate) fn all(releasing: Uid, dependent: Node<'_>) -> OrphaningOwners {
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
/// `edit` gets each reference with its index, and returns `None` to leave the reference unchanged.
pub(crate) fn edit_references(
    state: &State,
    target: &Target,
    live: &ObjectMeta,
    edit: impl Fn(usize, &OwnerReference) -> Option<Edit>,
) -> Request {
    let references = live.owner_references.iter().enumerate();
    let edits: Vec<(usize, Edit)> =
        references.clone().filter_map(|(i, reference)| Some((i, edit(i, reference)?))).collect();
    if state.supports_strategic_merge(&target.resource) && can_merge(&live.owner_references, &edit) {
        let edits =
            references.filter_map(|(i, reference)| Some(merge_one(&reference.uid, edit(i, reference)?)));
        return strategic(target, Uid::new(&live.uid), &live.resource_version, edits);
    }
    let operations = if EDITS_MAX < edits.len() {
        let unblocked =
            |it: &OwnerReference| OwnerReference { block_owner_deletion: Some(false), ..it.clone() };
        // Serialize each reference immediately, because `Value`s would take ten times as much memory.
        let edited: Vec<String> = references
            .filter_map(|(i, reference)| match edit(i, reference) {
                None => Some(json!(reference).to_string()),
                Some(Edit::Unblock) => Some(json!(unblocked(reference)).to_string()),
                Some(Edit::Remove) => None,
            })
            .collect();
        vec![format!(
            r#"{{"op":"replace","path":"/metadata/ownerReferences","value":[{}]}}"#,
            edited.join(",")
        )]
    } else {
        // Edit in reverse order, because a removal shifts the later indexes.
        edits.into_iter().rev().map(|(i, edit)| edit_one(i, edit)).collect()
    };
    at_version(target, live, PatchedField::OwnerReferences, operations)
}

/// Whether a strategic merge patch can make these edits. Such a patch is slow if there are many references. It
/// identifies references by UID, so it can only keep or remove all references with the same UID.
fn can_merge(references: &[OwnerReference], edit: impl Fn(usize, &OwnerReference) -> Option<Edit>) -> bool {
    if STRATEGIC_REFERENCES_MAX < references.len() {
        return false;
    }
    let mut edits: Vec<_> = references.iter().enumerate().map(|(i, it)| (&it.uid, edit(i, it))).collect();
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

/// Creates a strategic merge patch of owner references. If `resource_version` is empty, the patch applies to any
/// version of the object.
fn strategic(
    target: &Target,
    uid: Uid,
    resource_version: &str,
    edits: impl Iterator<Item = Value>,
) -> Request {
    let mut metadata = json!({"uid": uid.to_string()});
    metadata["ownerReferences"] = edits.collect();
    if !resource_version.is_empty() {
        metadata["resourceVersion"] = resource_version.into();
    }
    let (target, change, kind) = (target.clone(), PatchedField::OwnerReferences, PatchType::StrategicMerge);
    Request::Patch { target, uid, change, kind, body: json!({ "metadata": metadata }).to_string() }
}

fn edit_one(index: usize, edit: Edit) -> String {
    let path = format!("/metadata/ownerReferences/{index}");
    let operation = match edit {
        Edit::Remove => json!({"op": "remove", "path": path}),
        Edit::Unblock => json!({"op": "replace", "path": path + "/blockOwnerDeletion", "value": false}),
    };
    operation.to_string()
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
    let removed = references().filter_map(|(i, (_, state))| match state {
        OwnerState::Observed(it) | OwnerState::Virtual(it) if owners.contains(&it.uid()) => {
            Some((i, it.uid()))
        }
        _ => None,
    });
    let removed: Vec<(usize, Uid)> = removed.take(EDITS_MAX + 1).collect();
    if EDITS_MAX < removed.len() || !removed.iter().any(|(_, uid)| *uid == owners.releasing) {
        return None;
    }
    let has_few_owners = references().nth(STRATEGIC_REFERENCES_MAX).is_none();
    if state.supports_strategic_merge(&target.resource) && has_few_owners {
        let owners: BTreeSet<String> = removed.iter().map(|(_, owner)| owner.to_string()).collect();
        let edits = owners.iter().map(|owner| merge_one(owner, Edit::Remove));
        return Some(strategic(target, dependent.clone(), &version.unwrap_or_default(), edits));
    }
    // Remove in reverse order, because a removal shifts the later indexes.
    let operations = removed.into_iter().rev().flat_map(|(i, owner)| {
        let path = format!("/metadata/ownerReferences/{i}/uid");
        [test(&path, &owner.to_string()), edit_one(i, Edit::Remove)]
    });
    let operations = version.as_deref().map(require_version).into_iter().chain(operations);
    Some(json_patch(target, dependent.clone(), PatchedField::OwnerReferences, operations))
}

/// Removes one finalizer at the version that was read, and keeps the order of the others (D13).
pub(crate) fn remove_finalizer(target: &Target, live: &ObjectMeta, finalizer: &str) -> Request {
    let places = live.finalizers.iter().enumerate().filter(|(_, held)| *held == finalizer);
    let removals =
        places.map(|(i, _)| json!({"op": "remove", "path": format!("/metadata/finalizers/{i}")}).to_string());
    let mut operations: Vec<String> = removals.rev().take(EDITS_MAX + 1).collect();
    if EDITS_MAX < operations.len() {
        // Replace the whole list. A tenant can add the same finalizer so many times that removing each copy would
        // exceed the server's limit on patch operations.
        let others: Vec<&String> = live.finalizers.iter().filter(|held| *held != finalizer).collect();
        operations =
            vec![json!({"op": "replace", "path": "/metadata/finalizers", "value": others}).to_string()];
    }
    at_version(target, live, PatchedField::Finalizers, operations)
}

fn at_version(target: &Target, live: &ObjectMeta, change: PatchedField, operations: Vec<String>) -> Request {
    json_patch(
        target,
        Uid::new(&live.uid),
        change,
        [require_version(&live.resource_version)].into_iter().chain(operations),
    )
}

/// A JSON patch operation that acts as a resourceVersion precondition. If `version` is stale, the server answers 409,
/// or 422 if the patch no longer applies.
fn require_version(version: &str) -> String {
    json!({"op": "replace", "path": "/metadata/resourceVersion", "value": version}).to_string()
}

fn json_patch(
    target: &Target,
    uid: Uid,
    change: PatchedField,
    operations: impl Iterator<Item = String>,
) -> Request {
    let operations: Vec<String> =
        [test("/metadata/uid", &uid.to_string())].into_iter().chain(operations).collect();
    let (target, kind) = (target.clone(), PatchType::Json);
    Request::Patch { target, uid, change, kind, body: format!("[{}]", operations.join(",")) }
}

fn test(path: &str, value: &str) -> String {
    json!({"op": "test", "path": path, "value": value}).to_string()
}

//! Finds the live objects that are about to be deleted. An object that is restored below one of them would go too.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_api::json::text;
use serde_json::Value;

use crate::key::Key;
use crate::live::cluster::{Live, Seen};
use crate::object::is_same;
use crate::saved::archive::Archive;

/// The live objects that are terminating, and those that go with them or that have lost all owners.
///
/// A reference to an owner that is gone does not count as lost if `is_repaired` is true for the owner. The contents of a
/// namespace or definition go with it if `container_goes` is true for it.
pub(crate) fn endangered<'a>(
    archive: &Archive,
    live: &'a Live,
    is_repaired: &dyn Fn(&Key) -> bool,
    container_goes: &dyn Fn(&Key) -> bool,
) -> BTreeSet<&'a Key> {
    let mut found = Vec::new();
    let mut owners_left: BTreeMap<&Key, usize> = BTreeMap::new();
    let mut dependents: BTreeMap<Key, Vec<&Key>> = BTreeMap::new();
    let mut contents: BTreeMap<&Key, Vec<&Key>> = BTreeMap::new();
    for (key, object) in live.objects() {
        let mut left = object.owners().len();
        for reference in object.owners() {
            let Some(owner) = archive.owner_key(key, reference) else { continue };
            if !is_stale(archive, live, &owner, reference) {
                dependents.entry(owner).or_default().push(key);
            } else if !is_repaired(&owner) {
                left -= 1;
            }
        }
        let is_garbage = left == 0 && !object.owners().is_empty();
        if object.is_terminating() || is_garbage || awaited_operator(archive, live, key).is_some() {
            found.push(key);
        }
        owners_left.insert(key, left);
        archive.containers(key).for_each(|it| contents.entry(&archive.items[it].key).or_default().push(key));
    }
    let mut endangered = BTreeSet::new();
    while let Some(key) = found.pop() {
        if !endangered.insert(key) {
            continue;
        }
        found.extend(contents.get(key).filter(|_| container_goes(key)).into_iter().flatten());
        for dependent in dependents.get(key).into_iter().flatten() {
            let left = owners_left.entry(dependent).or_default();
            *left = left.saturating_sub(1);
            if *left == 0 {
                found.push(dependent);
            }
        }
    }
    endangered
}

/// The deleted custom resource whose operator has yet to delete this claim or Secret. That can take minutes, and nothing
/// shows whether it is configured to keep them, so the user says that by naming the custom resource.
pub(crate) fn awaited_operator(archive: &Archive, live: &Live, key: &Key) -> Option<Key> {
    let item = archive.item(key)?;
    let leader =
        item.labelled_for().filter(|it| archive.find(it).is_some() && !archive.named.contains(it))?;
    let is_deleted = match live.get(&leader) {
        Seen::Present(object) => object.is_terminating(),
        // With a finalizer, the operator's work has ended with the object. Without one, it only begins then.
        Seen::Absent => archive.item(&leader).is_some_and(|saved| !has_own_finalizer(&saved.object)),
        Seen::Unserved | Seen::Unknown(_) => false,
    };
    (is_deleted && is_same(&item.object, live.object(key)?)).then_some(leader)
}

fn has_own_finalizer(object: &Value) -> bool {
    object.finalizers().any(|name| name != "orphan" && name != "foregroundDeletion")
}

/// Whether the object that `reference` names is gone. `owner` is its key.
pub(crate) fn is_stale(archive: &Archive, live: &Live, owner: &Key, reference: &Value) -> bool {
    match live.get(owner) {
        Seen::Present(object) => object.uid() != text(&reference["uid"]),
        Seen::Absent => true,
        // A garbage collector waits until the kind is served, which the restore is about to bring about.
        Seen::Unserved => archive.find(owner).is_some(),
        Seen::Unknown(_) => false,
    }
}

//! Finds the *deployer* of each saved object: the object, such as an Application of Argo CD, that has applied it and can
//! prune it.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{ObjectExt, Reference};
use gc_assess::{listed_by, pruned_by, prunes_elsewhere, pruning_finalizer};
use gc_deployers::Deployer;
use gc_deployers::helm::Release;
use serde_json::Value;

use crate::key::{Key, is_custom};
use crate::live::cluster::Live;
use crate::live::findings::DeployerFinding;
use crate::saved::archive::{Archive, Item};

/// The deployer that the labels or annotations name. Controllers copy those to their dependents, where they mean nothing.
pub(crate) fn mark(item: &Item) -> Option<Deployer<'_>> {
    Deployer::suspected(&item.object).filter(|_| item.controller().is_none())
}

/// Sets [`Item::deployer`]. `live` names the deployers in the cluster.
pub(crate) fn assign(archive: &mut Archive, live: &[Reference]) {
    let saved = archive.items.iter().filter(|item| is_custom(&item.key)).map(|item| item.key.reference());
    let mut by_name: BTreeMap<String, BTreeSet<Reference>> = BTreeMap::new();
    for candidate in saved.chain(live.iter().cloned()) {
        by_name.entry(candidate.name.clone()).or_default().insert(candidate);
    }
    let mut listed = listed_items(archive);
    for (index, item) in archive.items.iter_mut().enumerate() {
        let marked = mark(item).and_then(|mark| resolve(mark, &by_name));
        item.deployer = marked.or(listed.remove(&index)).filter(|deployer| *deployer != item.key);
    }
}

fn resolve(mark: Deployer<'_>, by_name: &BTreeMap<String, BTreeSet<Reference>>) -> Option<Key> {
    let named = mark.reference();
    if !named.namespace.is_empty() {
        return Some(Key::of_reference(&named));
    }
    let mut candidates = by_name.get(&named.name)?.iter().filter(|candidate| mark.can_be(candidate));
    let first = candidates.next()?;
    candidates.next().is_none().then(|| Key::of_reference(first))
}

/// The items that the inventory or the Helm release of a saved object has, each with that object.
fn listed_items(archive: &Archive) -> BTreeMap<usize, Key> {
    let mut listed = BTreeMap::new();
    for holder in archive.items.iter().filter(|item| pruning_finalizer(&item.object).is_some()) {
        let (entries, _) = pruned_by(&holder.object);
        for entry in entries {
            let key = Key::of_reference(&entry);
            // An inventory does not say whether a kind has namespaces.
            let index = archive.find(&key).or_else(|| archive.find(&Key::new(key.kind(), "", &key.name)));
            listed.extend(index.map(|index| (index, holder.key.clone())));
        }
        let Some(release) = Release::uninstalled_by(&holder.object) else { continue };
        for (index, item) in archive.items.iter().enumerate() {
            if release.has_deployed(&item.object) {
                listed.insert(index, holder.key.clone());
            }
        }
    }
    listed
}

/// Whether a live object is deleting what it has deployed. Argo CD then also deletes what is created meanwhile.
pub(crate) fn is_pruning(object: &Value) -> bool {
    object.is_terminating() && pruning_finalizer(object).is_some()
}

/// The deployer that is about to delete `item`, or its namespace or definition.
pub(crate) fn pruner_of<'a>(archive: &'a Archive, live: &Live, item: &'a Item) -> Option<&'a Key> {
    let containers = archive.containers(&item.key).map(|index| &archive.items[index]);
    let mut deployers = [item].into_iter().chain(containers).filter_map(|it| it.deployer.as_ref());
    deployers.find(|key| live.object(key).is_some_and(is_pruning))
}

/// Why a saved deployer of another cluster is not created before the user names it.
pub(crate) fn remote_objection(archive: &Archive, item: &Item) -> Option<DeployerFinding> {
    let was_deleted = !item.object.uid().is_empty();
    (was_deleted && prunes_elsewhere(&item.object) && !archive.named.contains(&item.key))
        .then_some(DeployerFinding::OtherCluster)
}

/// The objects that show whether a saved deployer has a successor. Deployers often share cluster-scoped ones.
pub(crate) fn inventory(item: &Item) -> impl Iterator<Item = Key> + use<> {
    let leaves_marks = matches!(&*item.key.kind, "Kustomization" | "Application");
    let listed = if leaves_marks { listed_by(&item.object) } else { Vec::new() };
    listed.into_iter().filter(|entry| !entry.namespace.is_empty()).map(|entry| Key::of_reference(&entry))
}

/// The finding for a saved deployer whose objects have the mark of another one now, as after a move in Git.
pub(crate) fn successor(live: &Live, item: &Item) -> Option<DeployerFinding> {
    inventory(item).find_map(|key| {
        let mark = Deployer::of(live.object(&key)?).filter(|mark| !mark.can_be(&item.key.reference()))?;
        Some(DeployerFinding::HasSuccessor { successor: Key::of_reference(&mark.reference()), object: key })
    })
}

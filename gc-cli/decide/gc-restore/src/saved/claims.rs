//! Finds the claims in which a saved object keeps its data, and their volumes.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_api::json::{items, text};
use gc_claims::{ClaimSource, Snapshot, VolumeClaim, WantedSnapshot};
use gc_loss::{Class, Rule};
use gc_uninstall::references::required_by_pods;
use gc_volumes::Volume;
use serde_json::Value;

use crate::key::{CLAIM, Key, SNAPSHOT, SNAPSHOT_CONTENT, STATEFUL_SET, VOLUME, is_custom};
use crate::saved::archive::{Archive, Item};
use crate::saved::body::GUARDED_VOLUME;

/// How many replicas of a StatefulSet are checked for their claims.
const REPLICAS_MAX: u64 = 100;

/// The volume that a saved claim names, unless the user has chosen other data.
pub(crate) fn volume_of(item: &Item) -> Option<Key> {
    let name = VolumeClaim::new(&item.object).volume?;
    (item.key.kind() == CLAIM && !item.has_other_source).then(|| Key::new(VOLUME, "", name))
}

/// The content to which a user's own saved snapshot was bound, or that its manifest names.
pub(crate) fn content_of(item: &Item) -> Option<Key> {
    Some(Key::new(SNAPSHOT_CONTENT, "", content_name(item)?))
}

fn content_name(item: &Item) -> Option<&str> {
    let snapshot = Snapshot::new(&item.object);
    let is_own = item.key.kind() == SNAPSHOT && item.object.annotation(GUARDED_VOLUME).is_none();
    snapshot.bound_content().or(snapshot.source_content()).filter(|_| is_own)
}

/// What the files say about a user's own snapshot. The caller adds the present one.
pub(crate) fn wanted_snapshot<'a>(archive: &'a Archive, item: &'a Item) -> Option<WantedSnapshot<'a>> {
    Some(WantedSnapshot {
        namespace: &item.key.namespace,
        name: &item.key.name,
        uid: item.object.uid(),
        content: content_name(item)?,
        saved_content: archive.item(&content_of(item)?).map(|saved| &saved.object),
        is_in_group: item.object["status"]["volumeGroupSnapshotName"].is_string(),
        present: None,
    })
}

/// The claim that a volume names. It may be gone.
pub(crate) fn claim_of(volume: &Value) -> Option<Key> {
    let claim = Volume::new(volume).claim.filter(|claim| !claim.name.is_empty())?;
    Some(Key::new(CLAIM, claim.namespace, claim.name))
}

/// The name of the snapshot or claim from which a claim is filled, or an empty text. Other sources are no choice of the
/// user: KubeVirt generates a new one for each claim.
pub(crate) fn source_of(claim: &Value) -> &str {
    VolumeClaim::new(claim).source().map_or("", ClaimSource::name)
}

/// The claims of each custom resource that has some: those that it or its dependents own or mount, and those with its
/// operator's label. They need not be saved.
pub(crate) fn of_custom_resources(archive: &Archive) -> BTreeMap<Key, BTreeSet<Key>> {
    let mut by_name: BTreeMap<&str, Vec<&Item>> = BTreeMap::new();
    for item in archive.items.iter().filter(|item| is_custom(&item.key)) {
        by_name.entry(&item.key.name).or_default().push(item);
    }
    let mut disks: BTreeMap<Key, BTreeSet<Key>> = BTreeMap::new();
    for item in &archive.items {
        let claims = own_claims(archive, item);
        if claims.is_empty() {
            continue;
        }
        let mut holders = with_owners(archive, item);
        if item.key.kind() == CLAIM {
            let values = labels(&item.object).map(|(_, value)| text(value));
            let named = values.filter_map(|name| by_name.get(name)).flatten();
            holders.extend(
                named.filter(|holder| is_labelled_for(&item.object, holder)).map(|holder| &holder.key),
            );
        }
        for holder in holders.into_iter().filter(|key| is_custom(key)) {
            disks.entry(holder.clone()).or_default().extend(claims.iter().cloned());
        }
    }
    disks
}

/// The names of the claims that the first `replicas` of a StatefulSet have.
pub(crate) fn claims_of_replicas(set: &Item, replicas: u64) -> BTreeSet<Key> {
    let spec = &set.object["spec"];
    let first = spec["ordinals"]["start"].as_u64().unwrap_or(0);
    let mut claims = BTreeSet::new();
    for template in items(&spec["volumeClaimTemplates"]) {
        for ordinal in first..first.saturating_add(replicas.min(REPLICAS_MAX)) {
            let name = format!("{}-{}-{ordinal}", template.name(), set.key.name);
            claims.insert(Key::new(CLAIM, &set.key.namespace, &name));
        }
    }
    claims
}

/// Whether a claim names `holder` in a label of its operator's domain, such as `strimzi.io/cluster`.
pub(crate) fn is_labelled_for(claim: &Value, holder: &Item) -> bool {
    let Key { namespace, group, kind, name } = &holder.key;
    if gc_assess::deleted_by_label_with(claim) == Some(holder.key.reference()) {
        return true;
    }
    let naming = labels(claim).filter(|(_, value)| *value == name);
    let mut domains = naming.filter_map(|(key, _)| Some(key.split_once('/')?.0));
    // Flux labels what it deploys in the same way, but keeps no data there.
    let mut rules = Rule::of_object(kind, group, holder.object.finalizers());
    claim.namespace() == namespace
        && domains.any(|domain| group.ends_with(domain))
        && rules.all(|rule| rule.class != Class::Objects)
}

fn labels(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.labels()
}

/// The item itself if it is a claim, or else the claims that its pods mount.
pub(crate) fn own_claims(archive: &Archive, item: &Item) -> Vec<Key> {
    if item.key.kind() == CLAIM {
        return vec![item.key.clone()];
    }
    let mounted = required_by_pods(&item.object).into_iter().filter(|(kind, _)| *kind == CLAIM.1);
    let mut claims: Vec<Key> = mounted.map(|(_, name)| Key::new(CLAIM, &item.key.namespace, &name)).collect();
    if item.key.kind() == STATEFUL_SET {
        claims.extend(claims_of(archive, item).into_iter().map(|index| archive.items[index].key.clone()));
    }
    claims
}

/// Whether the pods of a workload mount PVCs. These need not be saved.
pub(crate) fn has_claims(archive: &Archive, workload: &Item) -> bool {
    !items(&workload.object["spec"]["volumeClaimTemplates"]).is_empty()
        || !own_claims(archive, workload).is_empty()
}

/// The item, its saved owners, their owners, and so on.
pub(crate) fn with_owners<'a>(archive: &'a Archive, item: &'a Item) -> BTreeSet<&'a Key> {
    let mut found = BTreeSet::new();
    let mut open = vec![item];
    while let Some(item) = open.pop() {
        if found.insert(&item.key) {
            open.extend(item.owners.iter().flatten().filter_map(|owner| archive.item(owner)));
        }
    }
    found
}

/// The saved claims from the templates of a StatefulSet. They are called `TEMPLATE-SET-NUMBER`.
pub(crate) fn claims_of(archive: &Archive, set: &Item) -> Vec<usize> {
    let mut claims = Vec::new();
    for template in items(&set.object["spec"]["volumeClaimTemplates"]) {
        let prefix = format!("{}-{}-", template.name(), set.key.name);
        let first = Key::new(CLAIM, &set.key.namespace, &prefix);
        let items = archive.items.iter().enumerate().skip(archive.items.partition_point(|it| it.key < first));
        let suffixes = items.map_while(|(index, Item { key, .. })| {
            let is_near = key.kind() == CLAIM && key.namespace == first.namespace;
            Some((index, key.name.strip_prefix(&prefix).filter(|_| is_near)?))
        });
        claims.extend(suffixes.filter(|(_, suffix)| suffix.parse::<u32>().is_ok()).map(|(index, _)| index));
    }
    claims
}

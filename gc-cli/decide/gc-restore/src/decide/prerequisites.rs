//! Finds what a workload needs, and is neither restored nor in the cluster. `kubectl get all` leaves out Secrets,
//! ConfigMaps, service accounts and claims.

use std::collections::BTreeSet;

use gc_api::json::items;
use gc_api::{Derived, ObjectExt};
use gc_uninstall::references::required_by_pods;
use serde_json::Value;

use crate::decide::field_managers::HELM_RELEASE;
use crate::decide::findings::{ObjectFinding, Prerequisite};
use crate::key::{Key, SECRET, STATEFUL_SET};
use crate::live::cluster::Seen;
use crate::live::view::View;
use crate::saved::archive::{Archive, Item};
use crate::saved::claims::claims_of_replicas;

/// The objects whose absence leads to a finding about `item`.
pub(crate) fn to_read(archive: &Archive, item: &Item) -> impl Iterator<Item = Key> + use<> {
    required(item)
        .into_iter()
        .chain(pull_secrets(item))
        .chain(earlier_claims(item))
        .chain(release_record(archive, item))
}

fn workload(item: &Item) -> &Value {
    item.object.pointer("/spec/jobTemplate").unwrap_or(&item.object)
}

fn pull_secrets(item: &Item) -> BTreeSet<Key> {
    let pod = workload(item).pointer("/spec/template").unwrap_or(&item.object);
    let names = items(&pod["spec"]["imagePullSecrets"]).iter().filter_map(|it| it["name"].as_str());
    names.map(|name| Key::new(SECRET, &item.key.namespace, name)).collect()
}

/// The Secret with the latest revision of the Helm release of `item`, if it is saved but not selected.
fn release_record(archive: &Archive, item: &Item) -> Option<Key> {
    let prefix = format!("sh.helm.release.v1.{}.v", item.object.annotation(HELM_RELEASE)?);
    let release = archive.unselected_releases.iter().find(|release| release.has_deployed(&item.object));
    let target = item.object.annotation("meta.helm.sh/release-namespace")?;
    let first = Key::new(SECRET, release.map_or(target, |release| &release.storage_namespace), &prefix);
    let records = archive.unselected.range(&first..).map_while(|key| {
        let is_near = key.kind() == SECRET && key.namespace == first.namespace;
        Some((key.name.strip_prefix(&prefix).filter(|_| is_near)?.parse::<u32>().ok(), key))
    });
    records.filter(|(revision, _)| revision.is_some()).max().map(|(_, key)| key.clone())
}

/// The objects without which the Pods of `item` do not start.
fn required(item: &Item) -> BTreeSet<Key> {
    let is_automatic = |(kind, name): &(&str, String)| match *kind {
        "ServiceAccount" => name == "default",
        _ => Derived::of("", kind, name) == Some(Derived::Always),
    };
    let required = required_by_pods(workload(item)).into_iter().filter(|it| !is_automatic(it));
    required.map(|(kind, name)| Key::new(("", kind), &item.key.namespace, &name)).collect()
}

/// The claims that the replicas of a StatefulSet had when it was saved.
fn earlier_claims(item: &Item) -> BTreeSet<Key> {
    match item.object["status"]["replicas"].as_u64() {
        Some(replicas) if item.key.kind() == STATEFUL_SET => claims_of_replicas(item, replicas),
        _ => BTreeSet::new(),
    }
}

/// What `item` needs, and the cluster lacks.
pub(crate) fn missing(view: &View<'_>, item: &Item) -> Vec<ObjectFinding> {
    let (unselected, unsaved): (Vec<Key>, Vec<Key>) =
        absent(view, required(item)).partition(|key| view.archive.unselected.contains(key));
    let pull_secrets = absent(view, pull_secrets(item)).collect();
    let record = absent(view, release_record(view.archive, item).into_iter().collect()).collect();
    let cases = [
        lacks(Prerequisite::Unsaved, unsaved),
        lacks(Prerequisite::Unselected, unselected),
        lacks(Prerequisite::PullSecret, pull_secrets),
        lacks(Prerequisite::HelmRecord, record),
    ];
    cases.into_iter().flatten().collect()
}

/// The objects of [`earlier_claims`] that the cluster lacks. This is valid only before the StatefulSet is created.
pub(crate) fn missing_claims(view: &View<'_>, item: &Item) -> Option<ObjectFinding> {
    lacks(Prerequisite::Claim, absent(view, earlier_claims(item)).collect())
}

fn lacks(prerequisite: Prerequisite, keys: Vec<Key>) -> Option<ObjectFinding> {
    (!keys.is_empty()).then_some(ObjectFinding::Lacks(prerequisite, keys))
}

fn absent(view: &View<'_>, keys: BTreeSet<Key>) -> impl Iterator<Item = Key> {
    keys.into_iter().filter(|key| {
        view.archive.find(key).is_none() && (matches!(view.live.get(key), Seen::Absent) || view.is_going(key))
    })
}

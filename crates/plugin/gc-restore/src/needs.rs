//! Finds what a workload needs, and is neither restored nor in the cluster. `kubectl get all` leaves out Secrets,
//! ConfigMaps, service accounts and claims.

use std::collections::BTreeSet;

use gc_uninstall::references::required_by_pods;

use crate::archive::Item;
use crate::key::{CLAIM, Key, STATEFUL_SET};
use crate::live::Seen;
use crate::object::{elements, text};
use crate::path;
use crate::plan::Remark;
use crate::skip::ROOT_CERTIFICATES;
use crate::view::View;

/// How many replicas of a StatefulSet are checked for their claims.
const REPLICAS_MAX: u64 = 100;

/// The objects without which the Pods of `item` do not start.
pub(crate) fn required(item: &Item) -> BTreeSet<Key> {
    let workload = item.object.pointer("/spec/jobTemplate").unwrap_or(&item.object);
    let is_automatic = |(kind, name): &(&str, String)| match *kind {
        "ServiceAccount" => name == "default",
        "ConfigMap" => ROOT_CERTIFICATES.contains(&name.as_str()),
        _ => false,
    };
    let required = required_by_pods(workload).into_iter().filter(|it| !is_automatic(it));
    required.map(|(kind, name)| Key::new(("", kind), &item.key.namespace, &name)).collect()
}

/// The claims that the replicas of a StatefulSet had when it was saved.
pub(crate) fn earlier_claims(item: &Item) -> BTreeSet<Key> {
    let (spec, Key { namespace, name, .. }) = (&item.object["spec"], &item.key);
    let replicas = item.object["status"]["replicas"].as_u64().filter(|_| item.key.kind() == STATEFUL_SET);
    let first = spec["ordinals"]["start"].as_u64().unwrap_or(0);
    let ordinals = first..first.saturating_add(replicas.unwrap_or(0).min(REPLICAS_MAX));
    let templates = elements(&spec["volumeClaimTemplates"]).iter().map(|it| text(&it["metadata"]["name"]));
    let names =
        templates.flat_map(|template| ordinals.clone().map(move |it| format!("{template}-{name}-{it}")));
    names.map(|name| Key::new(CLAIM, namespace, &name)).collect()
}

/// Warnings about the objects of [`required`].
pub(crate) fn missing(view: &View<'_>, item: &Item) -> Vec<Remark> {
    let (unselected, unsaved): (Vec<Key>, Vec<Key>) =
        absent(view, required(item)).partition(|key| view.archive.unselected.contains(key));
    let cases = [(unsaved, "neither saved nor in the cluster"), (unselected, "saved, but not selected")];
    let remark = |(keys, cause): (Vec<Key>, &str)| {
        Some(Remark::warning("NeedsMissing", format!("needs what is {cause}: {}", names(keys)?)))
    };
    cases.into_iter().filter_map(remark).collect()
}

/// A warning about the objects of [`earlier_claims`]. It is valid only before the StatefulSet is created.
pub(crate) fn missing_claims(view: &View<'_>, item: &Item) -> Option<Remark> {
    let claims = names(absent(view, earlier_claims(item)))?;
    let message =
        format!("starts with new claims, because these are neither saved nor in the cluster: {claims}");
    Some(Remark::warning("ClaimsMissing", message))
}

fn absent(view: &View<'_>, keys: BTreeSet<Key>) -> impl Iterator<Item = Key> {
    keys.into_iter().filter(|key| {
        view.archive.find(key).is_none() && (matches!(view.live.get(key), Seen::Absent) || view.is_going(key))
    })
}

fn names(keys: impl IntoIterator<Item = Key>) -> Option<String> {
    let names: Vec<String> = keys.into_iter().map(|key| key.to_string()).collect();
    (!names.is_empty()).then(|| path::list(&names))
}

//! The syncs that would create or delete an object again, and the patches that pause and resume them.

use std::collections::BTreeSet;

use gc_api::json::Json;
use gc_api::{ObjectExt, Reference};
use gc_loss::Deployer;
use serde_json::{Map, Value, json};

const ARGO: &str = "argoproj.io";
const HELM_CONTROLLER: &str = "helm.toolkit.fluxcd.io";
const KUSTOMIZE_CONTROLLER: &str = "kustomize.toolkit.fluxcd.io";
/// On a sync that was paused with [`Switch::pause`]: the settings that the pause has removed.
const PAUSED: &str = "kubectl-gc/paused";

/// How one sync is turned off and on.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Switch {
    /// The object to patch.
    pub sync: Reference,
    /// The merge patch that pauses it. `None` if that has been applied.
    pub pause: Option<Value>,
    /// The merge patch that gives it its settings back.
    pub resume: Value,
}

/// The syncs that the marks or the controller of an object name. An empty namespace is unknown.
pub fn deployers_of(object: &Value) -> Vec<Reference> {
    // Controllers copy their own marks to their dependents, where those mean nothing.
    if let Some(controller) = object.controller() {
        let set = reference(ARGO, "ApplicationSet", object.namespace(), controller.text("name"));
        return Vec::from_iter(controller.is(ARGO, "ApplicationSet").then_some(set));
    }
    let release = object.label("helm.toolkit.fluxcd.io/name").map(|name| {
        let namespace = object.label("helm.toolkit.fluxcd.io/namespace").unwrap_or_default();
        reference(HELM_CONTROLLER, "HelmRelease", namespace, name)
    });
    Deployer::suspected(object).map(|mark| mark.reference()).into_iter().chain(release).collect()
}

fn reference(group: &str, kind: &str, namespace: &str, name: &str) -> Reference {
    Reference { group: group.into(), kind: kind.into(), namespace: namespace.into(), name: name.into() }
}

/// The programs that have written the `spec` of a whole object, apart from the plugin.
pub fn authors_of(object: &Value) -> impl Iterator<Item = &str> {
    let entries = object.managers().iter().filter(|entry| entry["fieldsV1"]["f:spec"].is_object());
    entries.map(|entry| entry.text("manager")).filter(|name| !name.starts_with("kubectl-gc"))
}

/// The switches of these whole syncs, in the order in which they are paused.
pub fn switches(syncs: &[Value]) -> Vec<Switch> {
    let mut needed = Vec::from_iter(syncs);
    // The patch of a set's template pauses its Applications, and the set would revert a patch of their own.
    needed.retain(|sync| !sync.is_terminating() && !parents(sync, syncs).any(dictates_sync_policy));
    needed.sort_by_cached_key(|sync| (ancestor_count(sync, syncs), sync.reference()));
    needed.into_iter().filter_map(switch).collect()
}

fn parents<'a>(sync: &Value, syncs: &'a [Value]) -> impl Iterator<Item = &'a Value> + use<'a> {
    let named = deployers_of(sync);
    syncs.iter().filter(move |other| {
        named.iter().any(|it| {
            other.is(&it.group, &it.kind)
                && other.name() == it.name
                && ["", other.namespace()].contains(&&*it.namespace)
        })
    })
}

/// The sync itself counts too, because the root of Flux deploys itself.
fn ancestor_count(sync: &Value, syncs: &[Value]) -> usize {
    let mut seen = BTreeSet::new();
    let mut open = vec![sync];
    while let Some(next) = open.pop() {
        if seen.insert(next.reference()) {
            open.extend(parents(next, syncs));
        }
    }
    seen.len()
}

/// Whether this is an ApplicationSet whose template turns the automatic sync of its Applications off and on.
fn dictates_sync_policy(set: &Value) -> bool {
    set.is(ARGO, "ApplicationSet")
        && switch(set).is_some()
        && set.items("spec.ignoreApplicationDifferences").is_empty()
        && !matches!(set.text("spec.syncPolicy.applicationsSync"), "create-only" | "create-delete")
}

fn switch(sync: &Value) -> Option<Switch> {
    match (sync.group(), sync.kind()) {
        (ARGO, "Application") => argo_switch(sync, "spec.syncPolicy.automated"),
        (ARGO, "ApplicationSet") => argo_switch(sync, "spec.template.spec.syncPolicy.automated"),
        (HELM_CONTROLLER | KUSTOMIZE_CONTROLLER, _) => flux_switch(sync),
        _ => None,
    }
}

/// The pause removes `automated`, because versions before 3.1 lack its field `enabled`.
fn argo_switch(sync: &Value, path: &str) -> Option<Switch> {
    let automated = sync.at(path);
    if automated.is_null() {
        let pairs = sync.annotation(PAUSED)?.split(',').filter_map(|pair| pair.split_once('='));
        let settings: Map<String, Value> =
            pairs.map(|(key, value)| (key.into(), (value == "true").into())).collect();
        return Some(Switch {
            sync: sync.reference(),
            pause: None,
            resume: patch(path, settings.into(), None),
        });
    }
    let settings = Vec::from_iter(sync.entries(path).map(|(key, value)| format!("{key}={value}"))).join(",");
    (automated["enabled"] != false).then(|| Switch {
        sync: sync.reference(),
        pause: Some(patch(path, Value::Null, Some(&settings))),
        resume: patch(path, automated.clone(), None),
    })
}

fn flux_switch(sync: &Value) -> Option<Switch> {
    let is_active = sync["spec"]["suspend"] != true;
    (is_active || sync.annotation(PAUSED).is_some()).then(|| Switch {
        sync: sync.reference(),
        pause: is_active.then(|| patch("spec.suspend", true.into(), Some("true"))),
        resume: patch("spec.suspend", Value::Null, None),
    })
}

/// Sets one field, and the annotation [`PAUSED`].
fn patch(path: &str, value: Value, annotation: Option<&str>) -> Value {
    let mut patch = path.rsplit('.').fold(value, |inner, key| json!({ key: inner }));
    patch["metadata"] = json!({"annotations": {PAUSED: annotation}});
    patch
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kustomization(name: &str, parent: &str) -> Value {
        let labels = json!({"kustomize.toolkit.fluxcd.io/name": parent});
        json!({"apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization", "metadata": {"name": name, "labels": labels}})
    }

    #[test]
    fn parent_is_paused_before_its_child() {
        let syncs = [kustomization("a", "b"), kustomization("b", "root"), kustomization("root", "root")];
        assert_eq!(Vec::from_iter(switches(&syncs).into_iter().map(|it| it.sync.name)), ["root", "b", "a"]);
    }

    #[test]
    fn pause_of_another_person_is_not_resumed() {
        let mut suspended = kustomization("a", "b");
        suspended["spec"] = json!({"suspend": true});
        let manual = json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Application"});
        let mut disabled = manual.clone();
        disabled["spec"] = json!({"syncPolicy": {"automated": {"enabled": false}}});
        assert!(switches(&[suspended, manual, disabled]).is_empty());
    }
}

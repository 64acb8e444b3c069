//! The syncs that would create or delete an object again, and the patches that pause and resume them.

use std::collections::BTreeSet;

use gc_api::json::Json;
use gc_api::{ObjectExt, Reference};
use serde_json::{Value, json};

use crate::Deployer;

pub(crate) const ARGO: &str = "argoproj.io";
const HELM_CONTROLLER: &str = "helm.toolkit.fluxcd.io";
const KUSTOMIZE_CONTROLLER: &str = "kustomize.toolkit.fluxcd.io";
/// On a sync that was paused with [`Switch::pause`]: its settings before the pause.
const PAUSED: &str = "kubectl-gc/paused";
/// Makes Argo CD look into Git before it compares an Application.
const REFRESH: &str = "argocd.argoproj.io/refresh";

/// How one sync is turned off and on.
#[derive(Clone, Debug)]
pub struct Switch {
    /// The object to patch.
    pub sync: Reference,
    /// The merge patch that pauses it. `None` if that has been applied.
    pub pause: Option<Value>,
    /// The merge patch that gives it its settings back.
    pub resume: Value,
    /// Whether `resume` also makes Argo CD forget a sync that has not succeeded. The next one then runs its hooks again.
    pub restarts: bool,
    /// When that sync began, in seconds since the Unix epoch, if it is not tried again.
    stalled_since_s: Option<i64>,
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

/// How some syncs are paused.
#[derive(Clone, Debug, Default)]
pub struct Pausing {
    /// In the order in which they are paused.
    pub switches: Vec<Switch>,
    /// The parents that would take the pause of a sync back, and that no known patch pauses.
    pub unpausable: BTreeSet<Reference>,
}

/// The switches of these whole syncs, in the order in which they are paused.
pub fn switches(syncs: &[Value]) -> Vec<Switch> {
    pausing(syncs, None).switches
}

/// Like [`switches`]. `definition` is the whole CustomResourceDefinition of Argo CD's Applications, if it can be read.
pub fn pausing(syncs: &[Value], definition: Option<&Value>) -> Pausing {
    let style = if definition.is_some_and(has_enabled_field) { Style::Toggle } else { Style::Remove };
    let mut sorted = Vec::from_iter(syncs.iter().filter(|sync| !sync.is_terminating()));
    sorted.sort_by_cached_key(|sync| (ancestor_count(sync, syncs), sync.reference()));
    let mut pausing = Pausing::default();
    for sync in sorted {
        let set = parents(sync, syncs).find(|parent| parent.is(ARGO, "ApplicationSet"));
        // A set removes the annotations of its Applications, so it keeps the record of their pauses too.
        let record = sync.annotation(PAUSED).or_else(|| set?.annotation(&record_key(sync)));
        let own = switch(sync, record, style);
        if let Some(set) = set.filter(|set| overwrites_sync_policy(set)) {
            let is_active = own.is_some_and(|own| own.pause.is_some());
            let template = switch(set, set.annotation(PAUSED), style);
            let has_effect =
                template.is_some_and(|it| it.pause.is_some() || set.text("spec.templatePatch").is_empty());
            if has_effect {
                // The set pauses the Application, but leaves its operations and its cached revision alone.
                pausing
                    .switches
                    .push(Switch::new(sync, is_active.then(|| json!({})), json!({})).with_operations(sync));
            } else if is_active {
                pausing.unpausable.insert(set.reference());
            }
            continue;
        }
        let Some(own) = own else { continue };
        if let Some(owner) = sync.controller().filter(|_| set.is_none() && own.pause.is_some()) {
            pausing.unpausable.insert(reference(
                owner.group(),
                owner.kind(),
                sync.namespace(),
                owner.text("name"),
            ));
        }
        if let Some(of_set) =
            pausing.switches.iter_mut().find(|it| set.is_some_and(|set| set.reference() == it.sync))
        {
            of_set.record(sync, &own);
        }
        pausing.switches.push(own);
    }
    pausing
}

impl Switch {
    fn new(sync: &Value, pause: Option<Value>, resume: Value) -> Switch {
        Switch { sync: sync.reference(), pause, resume, restarts: false, stalled_since_s: None }
    }

    /// Argo CD tries a failed sync again for minutes, whatever `automated` says. After one that has not succeeded, it
    /// heals nothing until the next commit. The phase Terminating would end the retries too, but an attempt overwrites it.
    fn with_operations(mut self, application: &Value) -> Switch {
        if let Some(pause) = &mut self.pause {
            pause["operation"] = Value::Null;
        }
        // Otherwise it syncs its cached revision first, and so repeats a prune whose commit has been reverted.
        self.resume["metadata"]["annotations"][REFRESH] = "normal".into();
        let last = application.at("status.operationState");
        if last.is_object() && last["phase"] != "Succeeded" {
            self.restarts = true;
            self.resume["status"] = json!({"operationState": null});
            self.stalled_since_s = last.time_s("startedAt").filter(|_| application["operation"].is_null());
        }
        self
    }

    /// What an Application that is not paused still needs, if its self-heal has been off since `time_s` or longer.
    pub fn restart(&self, time_s: i64) -> Option<Switch> {
        self.stalled_since_s.filter(|since_s| *since_s <= time_s)?;
        let resume =
            json!({"metadata": {"annotations": {REFRESH: "normal"}}, "status": {"operationState": null}});
        Some(Switch { pause: None, resume, ..self.clone() })
    }

    /// The field manager for both patches, if kubectl's own will not do. flux-operator reverts what that has written.
    pub fn field_manager(&self) -> Option<&'static str> {
        [HELM_CONTROLLER, KUSTOMIZE_CONTROLLER]
            .contains(&&*self.sync.group)
            .then_some("flux-client-side-apply")
    }

    /// Lets the patches of a set also add and remove the record of its `application`, whose switch is `own`.
    fn record(&mut self, application: &Value, own: &Switch) {
        let key = record_key(application);
        if let Some((pause, own_pause)) = self.pause.as_mut().zip(own.pause.as_ref()) {
            pause["metadata"]["annotations"][&key] = own_pause["metadata"]["annotations"][PAUSED].clone();
        }
        self.resume["metadata"]["annotations"][&key] = Value::Null;
    }
}

/// The annotation of a set that stands for [`PAUSED`] on this Application. The name is the prefix of the key,
/// because the rest of a key has at most 63 characters.
fn record_key(application: &Value) -> String {
    format!("{}.{PAUSED}", application.name())
}

/// How the automatic sync of Argo CD is turned off.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Style {
    /// Sets `automated.enabled`. The other fields keep their managers, so a later server-side apply meets no conflict.
    Toggle,
    /// Removes `automated`, because versions before 3.1 lack that field.
    Remove,
}

fn has_enabled_field(definition: &Value) -> bool {
    let path = "schema.openAPIV3Schema.properties.spec.properties.syncPolicy.properties.automated.properties.enabled";
    definition.items("spec.versions").iter().any(|version| version.at(path).is_object())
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

/// Whether an ApplicationSet takes back a change of its Applications.
fn overwrites_sync_policy(set: &Value) -> bool {
    set.items("spec.ignoreApplicationDifferences").is_empty()
        && !matches!(set.text("spec.syncPolicy.applicationsSync"), "create-only" | "create-delete")
}

/// `record` is the value of [`PAUSED`].
fn switch(sync: &Value, record: Option<&str>, style: Style) -> Option<Switch> {
    match (sync.group(), sync.kind()) {
        (ARGO, "Application") => {
            argo_switch(sync, "spec.syncPolicy.automated", record, style).map(|it| it.with_operations(sync))
        }
        (ARGO, "ApplicationSet") => {
            argo_switch(sync, "spec.template.spec.syncPolicy.automated", record, style)
        }
        (HELM_CONTROLLER | KUSTOMIZE_CONTROLLER, _) => flux_switch(sync),
        _ => None,
    }
}

fn argo_switch(sync: &Value, path: &str, record: Option<&str>, style: Style) -> Option<Switch> {
    let automated = sync.at(path);
    if automated.is_null() || automated["enabled"] == false {
        let pairs = record?.split(',').filter_map(|pair| pair.split_once('='));
        let settings: Value = pairs.map(|(key, value)| (key, value == "true")).collect();
        let earlier = if automated.is_null() { settings } else { json!({"enabled": settings["enabled"]}) };
        return Some(Switch::new(sync, None, patch(path, earlier, None)));
    }
    let settings = Vec::from_iter(sync.entries(path).map(|(key, value)| format!("{key}={value}"))).join(",");
    let [off, on] = match style {
        Style::Toggle => [json!({"enabled": false}), json!({"enabled": automated["enabled"]})],
        Style::Remove => [Value::Null, automated.clone()],
    };
    Some(Switch::new(sync, Some(patch(path, off, Some(&settings))), patch(path, on, None)))
}

fn flux_switch(sync: &Value) -> Option<Switch> {
    let is_active = sync["spec"]["suspend"] != true;
    let pause = is_active.then(|| patch("spec.suspend", true.into(), Some("true")));
    let resume = patch("spec.suspend", Value::Null, None);
    (is_active || sync.annotation(PAUSED).is_some()).then(|| Switch::new(sync, pause, resume))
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
    fn field_enabled_is_toggled_where_it_exists() {
        let path = "schema.openAPIV3Schema.properties.spec.properties.syncPolicy.properties.automated.properties.enabled";
        let version = path.rsplit('.').fold(json!({}), |inner, key| json!({ key: inner }));
        let definition = json!({"spec": {"versions": [version]}});
        let mut application = json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Application"});
        for earlier in [Value::Null, true.into()] {
            application["spec"] = json!({"syncPolicy": {"automated": {"prune": true, "enabled": earlier}}});
            let active = pausing(std::slice::from_ref(&application), Some(&definition)).switches.remove(0);
            let pause = active.pause.unwrap();
            assert_eq!(pause["spec"], json!({"syncPolicy": {"automated": {"enabled": false}}}));
            assert_eq!(active.resume["spec"], json!({"syncPolicy": {"automated": {"enabled": earlier}}}));
        }
        application["spec"]["syncPolicy"]["automated"]["enabled"] = false.into();
        application["metadata"] = json!({"annotations": {PAUSED: "prune=true"}});
        let paused = switches(&[application]).remove(0);
        assert_eq!(paused.resume["spec"], json!({"syncPolicy": {"automated": {"enabled": null}}}));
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

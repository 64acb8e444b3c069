//! Whether the sync that manages an object shows that it wants it. No setting that turns pruning off is believed.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use crate::Deployer;
use crate::sync::{ARGO, deployers_of};

/// Whether a whole object has the annotation, label or field manager of a sync, of whatever vendor.
pub fn is_managed(object: &Value) -> bool {
    // Controllers copy their own marks to their dependents, where those mean nothing.
    if object.controller().is_some() {
        return !deployers_of(object).is_empty();
    }
    // The form is APPLICATION:GROUP/KIND:NAMESPACE/NAME. Argo CD ignores a copy from another object.
    let is_marked = match object.annotation("argocd.argoproj.io/tracking-id") {
        Some(id) => {
            id.contains(&format!("/{}:", object.kind())) && id.ends_with(&format!("/{}", object.name()))
        }
        None => Deployer::of(object).is_some(),
    };
    // Argo CD applies the namespace of `CreateNamespace=true` without a label, and never prunes it.
    let is_untracked = object.kind() == "Namespace" && object.label("app.kubernetes.io/instance").is_none();
    let is_applied =
        Deployer::is_applied_by_argo(object) || object.managers().iter().any(is_applying_program);
    is_marked || object.label("helm.toolkit.fluxcd.io/name").is_some() || is_applied && !is_untracked
}

/// kubectl and Helm act only when somebody runs them.
fn is_applying_program(entry: &Value) -> bool {
    let name = entry.text("manager");
    let applies_spec = entry["operation"] == "Apply" && entry["fieldsV1"]["f:spec"].is_object();
    applies_spec && !name.starts_with("kubectl") && name != "helm"
}

/// Whether one of these whole `syncs` lists `object` as unwanted, or it [is managed](is_managed) and none lists it.
pub fn is_in_doubt(object: &Value, syncs: &[Value]) -> bool {
    let current = syncs.iter().filter(|sync| has_current_list(sync));
    let entries = Vec::from_iter(current.filter_map(|sync| Deployer::entry_for(sync, object)));
    // A hook is never among the objects that Argo CD keeps, and its deletion is intended.
    let is_unwanted = entries.iter().any(|entry| entry["requiresPruning"] == true && entry["hook"] != true);
    is_unwanted || entries.is_empty() && is_managed(object)
}

/// Argo CD compares with Git even while it is paused. Flux only lists what it has applied last.
fn has_current_list(sync: &Value) -> bool {
    let is_ready = sync.items("status.conditions").iter().any(|it| {
        it["type"] == "Ready"
            && it["status"] == "True"
            && it["observedGeneration"] == sync["metadata"]["generation"]
    });
    !sync.is_terminating() && (sync.group() == ARGO || is_ready && sync["spec"]["suspend"] != true)
}

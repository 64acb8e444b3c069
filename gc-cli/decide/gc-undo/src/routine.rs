//! The objects that a cluster deletes all day. They would hide the one deletion that a user looks for.

use gc_api::{Derived, ObjectExt};
use gc_loss::is_named_after_pod;
use serde_json::Value;

/// Whether a controller derives the object from others, or the object has served its purpose.
pub(crate) fn is_routine(json: &Value) -> bool {
    let is_controlled = json.controller().is_some();
    match Derived::of(json.group(), json.kind(), json.name()) {
        Some(Derived::FromController) => return is_controlled,
        Some(Derived::Always | Derived::FromService) => return true,
        _ => {}
    }
    match (json.group(), json.kind()) {
        ("", "Pod") => {
            is_controlled || matches!(json["status"]["phase"].as_str(), Some("Succeeded" | "Failed"))
        }
        ("batch", "Job") => is_controlled || has_ended(json),
        ("certificates.k8s.io", "CertificateSigningRequest") => true,
        // A StatefulSet that scales down also gives a claim its pod as the owner, but that claim has data.
        ("", "PersistentVolumeClaim") => {
            owning_pod(json).is_some_and(|pod| is_named_after_pod(json.name(), pod))
        }
        _ => owning_pod(json).is_some() || json.helm_status() == Some("superseded"),
    }
}

/// Whether a program has probably deleted the object: an operator controls it, or it is a pod that runs once. Unlike a
/// routine deletion, this one is still listed.
pub(crate) fn is_incidental(json: &Value) -> bool {
    if json.is("", "Pod") {
        let is_applied = json.annotation("kubectl.kubernetes.io/last-applied-configuration").is_some();
        return json["spec"]["restartPolicy"] == "Never" && !is_applied;
    }
    let has_data = json.is("", "Secret") || json.is("", "PersistentVolumeClaim");
    json.controller().is_some() && !has_data
}

fn has_ended(job: &Value) -> bool {
    let mut conditions = job["status"]["conditions"].as_array().into_iter().flatten();
    conditions.any(|it| matches!(it["type"].as_str(), Some("Complete" | "Failed")) && it["status"] == "True")
}

/// The name of the only owner, if that is a pod.
fn owning_pod(object: &Value) -> Option<&str> {
    match object.owners() {
        [owner] if owner["apiVersion"] == "v1" && owner["kind"] == "Pod" => owner["name"].as_str(),
        _ => None,
    }
}

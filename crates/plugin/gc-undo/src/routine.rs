//! The objects that a cluster deletes all day. They would hide the one deletion that a user looks for.

use gc_loss::Reference;
use serde_json::Value;

use crate::object::{elements, release_status, text};

/// Whether a controller derives the object from others, or the object has served its purpose.
pub(crate) fn is_routine(id: &Reference, object: &Value) -> bool {
    let (owners, status) = (elements(&object["metadata"]["ownerReferences"]), &object["status"]);
    let is_controlled = owners.iter().any(|owner| owner["controller"] == true);
    let has_ended = |condition: &Value| {
        matches!(text(&condition["type"]), "Complete" | "Failed") && condition["status"] == "True"
    };
    match (&*id.group, &*id.kind) {
        ("", "Pod") => is_controlled || matches!(text(&status["phase"]), "Succeeded" | "Failed"),
        ("batch", "Job") => is_controlled || elements(&status["conditions"]).iter().any(has_ended),
        ("apps", "ReplicaSet" | "ControllerRevision") | ("discovery.k8s.io", "EndpointSlice") => {
            is_controlled
        }
        ("", "Endpoints")
        | ("networking.k8s.io", "IPAddress")
        | ("storage.k8s.io", "VolumeAttachment" | "CSIStorageCapacity")
        | ("certificates.k8s.io", "CertificateSigningRequest") => true,
        ("", "ConfigMap") if id.name == "kube-root-ca.crt" => true,
        // A StatefulSet that scales down also gives a claim its pod as the owner, but that claim has data.
        ("", "PersistentVolumeClaim") => {
            matches!(owners, [pod] if pod["kind"] == "Pod" && id.name.starts_with(&format!("{}-", text(&pod["name"]))))
        }
        _ => {
            let is_of_pod =
                matches!(owners, [owner] if owner["apiVersion"] == "v1" && owner["kind"] == "Pod");
            is_of_pod || release_status(object) == Some("superseded")
        }
    }
}

//! Annotations, labels and fields that tell a controller to leave an object alone.

use serde_json::{Value, json};

use crate::command::Command;
use crate::facts::Facts;
use crate::json::Json;
use crate::object::{ObjectId, is_built_in};

pub(crate) struct Pause {
    /// For example "spec.paused is true".
    pub(crate) text: String,
    pub(crate) undo: Command,
    /// False if the controller is known to finish a deletion in spite of the pause.
    pub(crate) may_block: bool,
}

/// The pauses of an object. Cluster API also leaves the objects of a paused Cluster alone.
pub(crate) fn find(facts: &Facts, object: &Value) -> Vec<Pause> {
    let mut pauses = own(object);
    let cluster = object.label("cluster.x-k8s.io/cluster-name");
    if let Ok(cluster) = facts.get("clusters.cluster.x-k8s.io", object.namespace(), cluster)
        && cluster.at("metadata.uid") != object.at("metadata.uid")
    {
        let name = ObjectId::of(cluster).shown(object.namespace());
        pauses
            .extend(own(cluster).into_iter().map(|it| Pause { text: format!("{name}: {}", it.text), ..it }));
    }
    pauses
}

fn own(object: &Value) -> Vec<Pause> {
    let id = ObjectId::of(object);
    // Flux removes its finalizer from a suspended object, and keeps what the object has deployed.
    let may_block =
        |key: &str| ![id.group(), key].iter().any(|it| it.contains("fluxcd.io") || it.contains("keda.sh"));
    let mut pauses = Vec::new();
    for (path, noun, verb) in
        [("metadata.annotations", "annotation", "annotate"), ("metadata.labels", "label", "label")]
    {
        for (key, value) in object.entries(path).filter(|(key, value)| is_pause(key, value.text(""))) {
            let undo = Command::on(verb, &id).word(&format!("{key}-"));
            pauses.push(Pause {
                text: format!("it has the {noun} {key}={}", value.text("")),
                undo,
                may_block: may_block(key),
            });
        }
    }
    for field in ["paused", "pause", "suspend", "suspended", "pauseReconciliation", "unmanaged"] {
        if object["spec"][field] == true && !is_built_in(id.group()) {
            let undo = Command::on("patch", &id).merging(&json!({"spec": {field: false}}));
            pauses.push(Pause { text: format!("spec.{field} is true"), undo, may_block: may_block(field) });
        }
    }
    pauses
}

fn is_pause(key: &str, value: &str) -> bool {
    let name = key.rsplit(['/', '.']).next().unwrap_or_default().to_lowercase().replace(['-', '_'], "");
    let value = value.to_lowercase();
    match name.as_str() {
        "pause"
        | "paused"
        | "suspend"
        | "suspended"
        | "skipreconcile"
        | "skipreconciliation"
        | "pausereconcile"
        | "pausereconciliation"
        | "reconcilepaused"
        | "reconciliationpaused"
        | "pausedreconciliation" => value != "false",
        "reconcile" | "reconciliationloop" | "reconciliation" => {
            ["disabled", "false", "paused"].contains(&value.as_str())
        }
        "managed" => value == "false" && key.contains("elastic.co"),
        _ => false,
    }
}

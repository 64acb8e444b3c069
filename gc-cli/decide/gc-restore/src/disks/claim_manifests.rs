//! Makes the manifests of claims that are in no file: from the template of a StatefulSet, or from their volume.

use gc_api::ObjectExt;
use gc_api::json::{items, text};
use serde_json::{Value, json};

use crate::key::{CLAIM, Key, STATEFUL_SET, kind_of};
use crate::object::set;
use crate::saved::body::FROM_TEMPLATE;
use crate::saved::claims::claim_of;

/// The claims that the StatefulSets among `objects` have or had according to `volumes`, and that `objects`
/// lacks. Restore them together with `objects`. `namespace` is that of objects that name none.
pub fn claims_of_templates(objects: &[Value], volumes: &[Value], namespace: &str) -> Vec<Value> {
    let key_of = |object: &Value, name: &str| {
        let own = Some(object.namespace()).filter(|own| !own.is_empty());
        Key::new(CLAIM, own.unwrap_or(namespace), name)
    };
    let saved = objects.iter().filter(|object| kind_of(object) == CLAIM);
    let saved: Vec<Key> = saved.map(|claim| key_of(claim, claim.name())).collect();
    let unsaved: Vec<Key> =
        volumes.iter().filter_map(claim_of).filter(|claim| !saved.contains(claim)).collect();
    let mut claims = Vec::new();
    for owner in objects.iter().filter(|object| kind_of(object) == STATEFUL_SET) {
        let spec = &owner["spec"];
        let first = spec["ordinals"]["start"].as_u64().unwrap_or(0);
        // Without a number, an autoscaler decides.
        let ordinals = first..first.saturating_add(spec["replicas"].as_u64().unwrap_or(u64::MAX));
        for template in items(&spec["volumeClaimTemplates"]) {
            let prefix = format!("{}-{}-", template.name(), owner.name());
            let is_meant = |claim: &&Key| {
                let ordinal = claim.name.strip_prefix(&prefix).and_then(|suffix| suffix.parse().ok());
                ordinal.is_some_and(|ordinal| ordinals.contains(&ordinal))
                    && key_of(owner, &claim.name) == **claim
            };
            claims.extend(unsaved.iter().filter(is_meant).map(|key| from_template(key, template, spec)));
        }
    }
    claims
}

/// The claim as the controller of a StatefulSet with this `spec` would create it.
fn from_template(key: &Key, template: &Value, spec: &Value) -> Value {
    let mut claim = json!({"apiVersion": "v1", "kind": CLAIM.1, "metadata": template["metadata"]});
    set(&mut claim, &["spec"], template["spec"].clone());
    set(&mut claim, &["metadata", "namespace"], key.namespace.as_str());
    set(&mut claim, &["metadata", "name"], key.name.as_str());
    set(&mut claim, &["metadata", "annotations", FROM_TEMPLATE], "true");
    for (label, value) in spec["selector"]["matchLabels"].as_object().into_iter().flatten() {
        set(&mut claim, &["metadata", "labels", label], value.clone());
    }
    claim
}

/// A manifest for the claim that a whole volume has lost, for a user who has no file. It lacks the labels and the owners
/// of that claim. `None` if the volume names no claim.
pub fn claim_for(volume: &Value) -> Option<Value> {
    let claim = claim_of(volume)?;
    let spec = &volume["spec"];
    Some(json!({
        "apiVersion": "v1", "kind": CLAIM.1, "metadata": {"namespace": claim.namespace, "name": claim.name},
        "spec": {
            "volumeName": volume.name(), "accessModes": spec["accessModes"], "resources": {"requests": spec["capacity"]},
            "storageClassName": text(&spec["storageClassName"]), "volumeMode": spec["volumeMode"].as_str().unwrap_or("Filesystem"),
        },
    }))
}

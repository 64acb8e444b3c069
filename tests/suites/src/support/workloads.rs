//! Pods with a node, and the claims that they mount.

use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::kinds;

/// A claim that no provisioner serves, without metadata.
pub fn claim_body() -> Value {
    let resources = json!({ "requests": { "storage": "1Gi" } });
    json!({ "spec": { "accessModes": ["ReadWriteOnce"], "resources": resources, "storageClassName": "" } })
}

/// The volumes of a pod that mounts one claim.
pub fn mount(claim: &str) -> Value {
    json!([{ "name": "data", "persistentVolumeClaim": { "claimName": claim } }])
}

/// A pod without metadata. With an empty `node`, it is not scheduled.
pub fn pod_body(node: &str, volumes: &Value) -> Value {
    let containers = json!([{ "name": "c", "image": "example.invalid/none" }]);
    json!({ "spec": { "nodeName": node, "restartPolicy": "Never", "containers": containers, "volumes": volumes } })
}

/// Creates what a test of an operator leaves behind: a claim, a pod that mounts it on a Node that does not exist, a
/// Service and a Job.
pub fn create_workloads(api: &Api, namespace: &str) -> Result<()> {
    let objects = [
        (kinds::claim(), claim_body()),
        (kinds::pod(), pod_body("no-such-node", &mount("app"))),
        (kinds::service(), json!({ "spec": { "ports": [{ "port": 80 }] } })),
        (kinds::job(), json!({ "spec": { "suspend": true, "template": pod_body("", &Value::Null) } })),
    ];
    objects.into_iter().try_for_each(|(resource, mut object)| {
        object["metadata"] = json!({ "name": "app" });
        api.create(&resource.path(namespace, ""), &object).map(drop)
    })
}

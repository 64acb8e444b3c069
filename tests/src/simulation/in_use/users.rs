//! What users, the scheduler, kubelets and the volume binder do.

use serde_json::{Value, json};

use super::{Cluster, NAMESPACE};
use crate::sim::Request;

const OTHER_FINALIZER: &str = "example.com/hold";

/// Sends one random request, and describes it. The server refuses many of them, for example if a name is taken.
pub(super) fn act(cluster: &mut Cluster<'_>) -> String {
    let request = choose(cluster);
    let code = cluster.server.handle(cluster.time(), &request).code;
    let body = String::from_utf8_lossy(&request.body);
    format!("user: {} {} {body} -> {code}", request.method.name(), request.path())
}

fn choose(cluster: &mut Cluster<'_>) -> Request {
    let Cluster { server, random, .. } = cluster;
    let (node, pod, volume) =
        (random.one_of(&["n", "m"]), random.one_of(&["p", "q"]), random.one_of(&["v", "w"]));
    // The second name is that of an ephemeral claim of the pod `p`.
    let claim = random.one_of(&["c", "p-scratch"]);
    let [pods, claims] =
        ["pods", "persistentvolumeclaims"].map(|name| format!("/api/v1/namespaces/{NAMESPACE}/{name}"));
    let (nodes, volumes) = ("/api/v1/nodes", "/api/v1/persistentvolumes");
    let (pod_path, claim_path, volume_path) =
        (format!("{pods}/{pod}"), format!("{claims}/{claim}"), format!("{volumes}/{volume}"));
    let get = |resource, namespace, name| server.object(resource, namespace, name).unwrap_or_default();
    let finalizers = if random.permille(200) { json!([OTHER_FINALIZER]) } else { json!([]) };
    let metadata = |name| json!({ "name": name, "finalizers": finalizers });
    match random.below(20) {
        0 | 1 => Request::post(nodes, &json!({ "metadata": { "name": node } })),
        2 => Request::delete(&format!("{nodes}/{node}")),
        3..=5 => {
            let source = match random.below(3) {
                0 => json!({ "name": "scratch", "ephemeral": {} }),
                _ => json!({ "name": "data", "persistentVolumeClaim": { "claimName": claim } }),
            };
            let spec =
                json!({ "nodeName": if random.permille(800) { node } else { "" }, "volumes": [source] });
            Request::post(&pods, &json!({ "metadata": metadata(pod), "spec": spec }))
        }
        6 if get("pods", NAMESPACE, pod)["spec"]["nodeName"] == "" => {
            Request::merge_patch(&pod_path, &json!({ "spec": { "nodeName": node } }))
        }
        6..=8 => Request::delete(&pod_path),
        9 => Request::delete(&format!("{pod_path}?gracePeriodSeconds=0")),
        10 | 11 => {
            let (mut metadata, uid) =
                (metadata(claim), get("pods", NAMESPACE, "p")["metadata"]["uid"].clone());
            if uid.is_string() && random.permille(700) {
                let owner =
                    json!({ "apiVersion": "v1", "kind": "Pod", "name": "p", "uid": uid, "controller": true });
                metadata["ownerReferences"] = json!([owner]);
            }
            Request::post(&claims, &json!({ "metadata": metadata }))
        }
        12 | 13 => Request::delete(&claim_path),
        14 => {
            let uid = get("persistentvolumeclaims", NAMESPACE, claim)["metadata"]["uid"].clone();
            let reference =
                json!({ "namespace": NAMESPACE, "name": claim, "uid": uid.as_str().unwrap_or("gone") });
            Request::post(
                volumes,
                &json!({ "metadata": metadata(volume), "spec": { "claimRef": reference } }),
            )
        }
        15 | 16 => {
            let phase = random.one_of(&["Bound", "Bound", "Bound", "Released"]);
            Request::merge_patch(&format!("{volume_path}/status"), &json!({ "status": { "phase": phase } }))
        }
        17 => Request::delete(&volume_path),
        _ => {
            let path = random.one_of(&[&pod_path, &claim_path, &volume_path]);
            Request::merge_patch(path, &json!({ "metadata": { "finalizers": Value::Null } }))
        }
    }
}

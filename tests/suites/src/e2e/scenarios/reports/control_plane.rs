//! Plays the kubelet, the disruption controller and the namespace controller. The real controllers would need seconds to
//! start for each report, and nothing would show that they have finished and left an object alone.

use gc_client::{ApiResource, discover};
use serde_json::{Value, json};

use super::objects::Place;
use crate::support::api::Api;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::threads::in_parallel;

/// How many resources of a namespace are listed at the same time.
const LISTERS: usize = 4;

/// Does what Kubernetes would do next with the object at `place`. `all` are the objects of the report.
pub fn reconcile(api: &Api, place: &Place, all: &[Place]) -> Result<()> {
    let read = || api.get(&place.path());
    let terminating = || read().map(|object| object.filter(is_terminating));
    let result = match place.resource.to_string().as_str() {
        "pods" => terminating()?.map(|pod| stop_pod(api, place, &pod)),
        "poddisruptionbudgets.policy" => read()?.map(|budget| update_budget(api, place, &budget)),
        "namespaces" => terminating()?.map(|namespace| finalize_namespace(api, place, namespace, all)),
        _ => None,
    };
    result.unwrap_or(Ok(())).map_err(|failure| failure.context(place.path()))
}

fn is_terminating(object: &Value) -> bool {
    !object.meta("deletionTimestamp").is_empty()
}

/// Containers stop at once, but a preStop hook hangs. A real kubelet does not end it for a shorter grace period.
fn stop_pod(api: &Api, place: &Place, pod: &Value) -> Result<()> {
    let has_hook = pod["spec"]["containers"].elements().any(|it| it["lifecycle"]["preStop"].is_object());
    ensure(!has_hook, || "its preStop hook runs".into())?;
    let node = api.get(&format!("/api/v1/nodes/{}", pod["spec"]["nodeName"].text()))?.unwrap_or_default();
    let mut conditions = node["status"]["conditions"].elements();
    ensure(conditions.any(|it| it["type"] == "Ready" && it["status"] == "True"), || {
        "it has no kubelet".into()
    })?;
    let options = json!({ "apiVersion": "v1", "kind": "DeleteOptions", "gracePeriodSeconds": 0 });
    api.delete_with(&place.path(), &options).map(drop)
}

/// Computes the allowed disruptions after a change of the budget's `spec`.
fn update_budget(api: &Api, place: &Place, budget: &Value) -> Result<()> {
    let (spec, status, generation) = (&budget["spec"], &budget["status"], &budget["metadata"]["generation"]);
    if status["observedGeneration"] == *generation {
        return Ok(());
    }
    let [healthy, expected] = ["currentHealthy", "expectedPods"].map(|key| status[key].as_i64().unwrap_or(0));
    let desired = spec["minAvailable"].as_i64().or(spec["maxUnavailable"].as_i64().map(|it| expected - it));
    let desired = desired.ok_or_else(|| Failure::new("percentages are not supported"))?.max(0);
    let allowed = (healthy - desired).max(0);
    let status =
        json!({ "observedGeneration": generation, "desiredHealthy": desired, "disruptionsAllowed": allowed });
    api.patch_existing(&format!("{}/status", place.path()), &json!({ "status": status }))
}

/// Deletes the contents, and removes the finalizer `kubernetes` if discovery is complete and nothing is left.
fn finalize_namespace(api: &Api, place: &Place, mut namespace: Value, all: &[Place]) -> Result<()> {
    if !namespace["spec"]["finalizers"].elements().any(|it| it == "kubernetes") {
        return Ok(());
    }
    let discovery = discover(api.client())?;
    let is_own = |resource: &&ApiResource| {
        all.iter().any(|it| it.namespace == place.name && it.resource.resource == resource.resource)
    };
    // The controller uses the preferred version, which may need a conversion webhook.
    let resources = discovery.resources.iter();
    let resources = resources.filter(|it| it.preferred && it.namespaced && it.can_list && it.can_delete);
    let (own, others): (Vec<_>, Vec<_>) = resources.partition(is_own);
    // While the report's own objects stay, the other resources need not be listed.
    delete_contents(api, &place.name, &own)?;
    ensure(discovery.failed.is_empty(), || format!("discovery fails: {:?}", discovery.failed))?;
    delete_contents(api, &place.name, &others)?;
    namespace["spec"]["finalizers"] = json!([]);
    api.update(&format!("{}/finalize", place.path()), &namespace)
}

/// Deletes all objects of `resources` in a namespace. Fails if one stays.
fn delete_contents(api: &Api, namespace: &str, resources: &[&ApiResource]) -> Result<()> {
    let options = json!({ "apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": "Background" });
    let remaining = in_parallel(LISTERS, resources.len(), |index| {
        let mut remaining = Vec::new();
        for object in api.list(&resources[index].path(namespace, ""))? {
            let path = resources[index].path(namespace, object.meta("name"));
            if !is_terminating(&object) {
                api.delete_with(&path, &options)?;
            }
            remaining.extend(api.get(&path)?.map(|_| path));
        }
        Ok(remaining)
    })?
    .concat();
    ensure(remaining.is_empty(), || format!("it contains {}", remaining.join(", ")))
}

//! Reads from full objects what they refer to.

use gc_api::json::items;
use gc_api::{ObjectExt, claims_in, claims_of};
use serde_json::Value;

/// The namespace and the name of a Service.
pub type Service = (String, String);

/// Reads a reference to a Service, such as the `spec.service` of an APIService.
pub fn service(reference: &Value) -> Option<Service> {
    Some((reference["namespace"].as_str()?.to_owned(), reference["name"].as_str()?.to_owned()))
}

/// The Services of the webhooks in a webhook configuration that refuse a request if the Service does not answer.
pub fn webhook_services(configuration: &Value) -> Vec<Service> {
    let strict = items(&configuration["webhooks"]).iter().filter(|it| it["failurePolicy"] != "Ignore");
    let mut services: Vec<Service> =
        strict.filter_map(|it| service(&it["clientConfig"]["service"])).collect();
    services.sort_unstable();
    services.dedup();
    services
}

/// The Services of all webhooks of a webhook configuration, or that of an APIService. `None` if anything else serves it.
pub(crate) fn called_services(registration: &Value) -> Option<Vec<Service>> {
    if registration["kind"] == "APIService" {
        return service(&registration["spec"]["service"]).map(|service| vec![service]);
    }
    items(&registration["webhooks"])
        .iter()
        .map(|webhook| service(&webhook["clientConfig"]["service"]))
        .collect()
}

/// Whether a Service sends its traffic to the pods of a workload in its namespace.
pub fn selects(service: &Value, workload: &Value) -> bool {
    let pod = pod_template(workload);
    let selector = service["spec"]["selector"].as_object().filter(|it| !it.is_empty());
    selector.is_some_and(|it| it.iter().all(|(key, value)| pod.label(key) == value.as_str()))
}

/// The kind and the name of each object in the same namespace that a pod, or the pods of a workload, need to start.
pub fn used_by_pods(workload: &Value) -> Vec<(&'static str, String)> {
    let mut used = configuration(workload, true);
    let name = workload.name();
    used.extend(claims(name, &pod_template(workload)["spec"]["volumes"]).map(|it| (CLAIM, it)));
    used
}

/// Like [`used_by_pods`], without optional objects, pull secrets and the claims that are made for each pod. Empty if `workload` has no
/// containers.
pub fn required_by_pods(workload: &Value) -> Vec<(&'static str, String)> {
    let spec = &pod_template(workload)["spec"];
    if !spec["containers"].is_array() {
        return Vec::new();
    }
    let mut required = configuration(workload, false);
    let uses = claims_of(pod_template(workload))
        .into_iter()
        .filter(|used| !used.is_ephemeral && !used.claim.is_empty());
    required.extend(uses.map(|used| (CLAIM, used.claim)));
    required
}

const CLAIM: &str = "PersistentVolumeClaim";

fn configuration(workload: &Value, includes_optional: bool) -> Vec<(&'static str, String)> {
    let spec = &pod_template(workload)["spec"];
    let account = spec.get("serviceAccountName").map_or(Some("default"), Value::as_str);
    let mut used = Vec::from_iter(account.map(|name| ("ServiceAccount", name.to_owned())));
    let mut add = |kind, reference: &Value| {
        let name = reference.get("secretName").unwrap_or(&reference["name"]).as_str();
        used.extend(
            name.filter(|_| includes_optional || reference["optional"] != true)
                .map(|name| (kind, name.to_owned())),
        );
    };
    items(&spec["imagePullSecrets"]).iter().filter(|_| includes_optional).for_each(|it| add("Secret", it));
    for volume in items(&spec["volumes"]) {
        add("Secret", &volume["secret"]);
        add("ConfigMap", &volume["configMap"]);
        for source in items(&volume["projected"]["sources"]) {
            add("Secret", &source["secret"]);
            add("ConfigMap", &source["configMap"]);
        }
    }
    for container in items(&spec["containers"]).iter().chain(items(&spec["initContainers"])) {
        for source in items(&container["envFrom"]) {
            add("Secret", &source["secretRef"]);
            add("ConfigMap", &source["configMapRef"]);
        }
        for variable in items(&container["env"]) {
            add("Secret", &variable["valueFrom"]["secretKeyRef"]);
            add("ConfigMap", &variable["valueFrom"]["configMapKeyRef"]);
        }
    }
    used
}

/// The names of the claims in the `spec.volumes` of the pod called `pod`.
pub fn claims<'a>(pod: &'a str, volumes: &'a Value) -> impl Iterator<Item = String> + 'a {
    claims_in(pod, volumes).into_iter().map(|used| used.claim).filter(|name| !name.is_empty())
}

fn pod_template(workload: &Value) -> &Value {
    workload.pointer("/spec/template").unwrap_or(workload)
}

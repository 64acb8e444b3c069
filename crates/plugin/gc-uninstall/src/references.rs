//! Reads from full objects what they refer to.

use serde_json::Value;

/// The namespace and the name of a Service.
pub type Service = (String, String);

/// Reads a reference to a Service, such as the `spec.service` of an APIService.
pub fn service(reference: &Value) -> Option<Service> {
    Some((reference["namespace"].as_str()?.to_owned(), reference["name"].as_str()?.to_owned()))
}

/// The Services of the webhooks in a webhook configuration that refuse a request if the Service does not answer.
pub fn webhook_services(configuration: &Value) -> Vec<Service> {
    let strict = items(&configuration["webhooks"]).filter(|it| it["failurePolicy"] != "Ignore");
    let mut services: Vec<Service> =
        strict.filter_map(|it| service(&it["clientConfig"]["service"])).collect();
    services.sort_unstable();
    services.dedup();
    services
}

/// The Services of all webhooks of a webhook configuration, or that of an APIService. `None` if anything else serves it.
pub fn called_services(registration: &Value) -> Option<Vec<Service>> {
    if registration["kind"] == "APIService" {
        return service(&registration["spec"]["service"]).map(|service| vec![service]);
    }
    items(&registration["webhooks"]).map(|webhook| service(&webhook["clientConfig"]["service"])).collect()
}

/// Whether a Service sends its traffic to the pods of a workload in its namespace.
pub fn selects(service: &Value, workload: &Value) -> bool {
    let labels = &pod_template(workload)["metadata"]["labels"];
    let selector = service["spec"]["selector"].as_object().filter(|it| !it.is_empty());
    selector.is_some_and(|it| it.iter().all(|(key, value)| labels[key] == *value))
}

/// The kind and the name of each object in the same namespace that a pod, or the pods of a workload, need to start.
pub fn used_by_pods(workload: &Value) -> Vec<(&'static str, String)> {
    let spec = &pod_template(workload)["spec"];
    let mut used = Vec::new();
    let mut add = |kind, name: &Value| used.extend(name.as_str().map(|name| (kind, name.to_owned())));
    add("ServiceAccount", spec.get("serviceAccountName").unwrap_or(&"default".into()));
    items(&spec["imagePullSecrets"]).for_each(|it| add("Secret", &it["name"]));
    for volume in items(&spec["volumes"]) {
        add("Secret", &volume["secret"]["secretName"]);
        add("ConfigMap", &volume["configMap"]["name"]);
        for source in items(&volume["projected"]["sources"]) {
            add("Secret", &source["secret"]["name"]);
            add("ConfigMap", &source["configMap"]["name"]);
        }
    }
    for container in items(&spec["containers"]).chain(items(&spec["initContainers"])) {
        for source in items(&container["envFrom"]) {
            add("Secret", &source["secretRef"]["name"]);
            add("ConfigMap", &source["configMapRef"]["name"]);
        }
        for variable in items(&container["env"]) {
            add("Secret", &variable["valueFrom"]["secretKeyRef"]["name"]);
            add("ConfigMap", &variable["valueFrom"]["configMapKeyRef"]["name"]);
        }
    }
    let name = workload["metadata"]["name"].as_str().unwrap_or_default();
    used.extend(claims(name, &spec["volumes"]).map(|it| ("PersistentVolumeClaim", it)));
    used
}

/// The names of the claims in the `spec.volumes` of the pod called `pod`.
pub fn claims<'a>(pod: &'a str, volumes: &'a Value) -> impl Iterator<Item = String> + 'a {
    items(volumes).filter_map(move |volume| match volume["ephemeral"].is_object() {
        true => Some(format!("{pod}-{}", volume["name"].as_str()?)),
        false => volume["persistentVolumeClaim"]["claimName"].as_str().map(str::to_owned),
    })
}

fn pod_template(workload: &Value) -> &Value {
    workload.pointer("/spec/template").unwrap_or(workload)
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

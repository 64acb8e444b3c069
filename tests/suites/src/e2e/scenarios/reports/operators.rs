//! Expands the short description of an operator into the objects of its installation.

use std::collections::BTreeMap;

use gc_client::ApiResource;
use serde_json::{Value, json};

use super::files::{Object, Operator, Part, State, Webhook, Workload, merge, parse};
use super::workloads::Pods;
use crate::support::failure::{Failure, Result};

/// The objects of an installation, in groups that are replaced together.
pub type Installation = BTreeMap<(Part, String), Vec<Object>>;

impl Operator {
    /// All objects except the definitions. `ca_bundle` is the certificate of all webhooks.
    pub fn expand(&self, ca_bundle: &str) -> Result<Installation> {
        let mut parts: Vec<(Part, &str, Vec<Value>)> = Vec::new();
        for (name, workload) in &self.workloads {
            let pods = Pods::new(self, name, workload);
            parts.push((Part::Rbac, name, permissions(&pods)?));
            parts.push((Part::Workloads, name, pods.workload()));
            parts.push((Part::Leases, name, pods.lease()));
            parts.push((Part::Services, name, pods.service()));
        }
        for (name, service) in &self.api_services {
            let (version, group) = name.split_once('.').unwrap_or_default();
            let spec = json!({
                "group": group, "version": version, "groupPriorityMinimum": 100, "versionPriority": 100,
                "insecureSkipTLSVerify": true, "service": self.service(service, None),
            });
            parts.push((
                Part::ApiServices,
                name,
                vec![json!({ "object": format!("APIService {name}"), "spec": spec })],
            ));
        }
        let mut configurations: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
        for webhook in &self.webhooks {
            configurations.entry(&webhook.configuration).or_default().push(self.webhook(webhook, ca_bundle)?);
        }
        for (name, webhooks) in configurations {
            parts.push((Part::Webhooks, name, vec![json!({ "object": name, "webhooks": webhooks })]));
        }
        let mut installation = Installation::from([((Part::Objects, String::new()), self.objects.clone())]);
        for (part, name, objects) in parts {
            let objects = objects.iter().map(|object| self.own(object)).collect::<Result<_>>()?;
            installation.insert((part, name.into()), objects);
        }
        installation.retain(|(part, _), _| self.uninstalled.is_none() || self.leaves.contains(part));
        Ok(installation)
    }

    /// Adds the installation's field manager and labels to an object that has no field manager.
    fn own(&self, object: &Value) -> Result<Object> {
        let mut object: Object = parse("an operator's object", object)?;
        if object.by.is_none() {
            object.by.clone_from(&self.by);
            object.labels = self.labels.clone().into_iter().chain(object.labels).collect();
            if self.by.as_deref() == Some("helm") {
                let release = self.labels.get("app.kubernetes.io/instance").unwrap_or(&self.namespace);
                object.annotations.insert("meta.helm.sh/release-name".into(), release.clone());
                object.annotations.insert("meta.helm.sh/release-namespace".into(), self.namespace.clone());
                object.labels.insert("app.kubernetes.io/managed-by".into(), "Helm".into());
            }
        }
        Ok(object)
    }

    /// Expands a line such as `Order orders.acme.cert-manager.io v1,v1beta1 conversion=SERVICE`.
    pub fn definition(&self, line: &str, ca_bundle: &str) -> Result<(ApiResource, Object)> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [kind, name, versions, options @ ..] = words.as_slice() else {
            return Err(Failure::new(format!("{line:?} is not KIND PLURAL.GROUP VERSIONS")));
        };
        let (plural, group) = name.split_once('.').unwrap_or_default();
        let mut resource =
            ApiResource::new(group, versions.split(',').next().unwrap_or_default(), plural, kind);
        resource.namespaced = !options.contains(&"cluster");
        let versions = versions.split(',').map(|version| {
            json!({
                "name": version, "served": true, "storage": version == resource.version,
                "schema": { "openAPIV3Schema": { "type": "object", "x-kubernetes-preserve-unknown-fields": true } },
                "subresources": if options.contains(&"noStatus") { json!({}) } else { json!({ "status": {} }) },
            })
        });
        let mut spec = json!({
            "group": group, "names": { "kind": kind, "plural": plural }, "versions": versions.collect::<Value>(),
            "scope": if resource.namespaced { "Namespaced" } else { "Cluster" },
        });
        if let Some(service) = options.iter().find_map(|option| option.strip_prefix("conversion=")) {
            let client = json!({ "service": self.service(service, Some(&format!("/convert/{plural}"))), "caBundle": ca_bundle });
            let webhook = json!({ "clientConfig": client, "conversionReviewVersions": ["v1"] });
            spec["conversion"] = json!({ "strategy": "Webhook", "webhook": webhook });
        }
        // The API server requires this annotation for the groups of the Kubernetes project.
        let approval = group.ends_with(".k8s.io").then_some(("api-approved.kubernetes.io", "unapproved"));
        let (name, annotations) = (format!("CustomResourceDefinition {name}"), BTreeMap::from_iter(approval));
        Ok((resource, self.own(&json!({ "object": name, "annotations": annotations, "spec": spec }))?))
    }

    fn webhook(&self, webhook: &Webhook, ca_bundle: &str) -> Result<Value> {
        let service = self.service(&webhook.service, Some(&format!("/admit/{}", webhook.name)));
        let rules = webhook.rules.iter().map(|rule| {
            let [operations, groups, resources] = split_rule(rule)?;
            Ok(json!({ "operations": operations, "apiGroups": groups, "apiVersions": ["*"], "resources": resources }))
        });
        let mut expanded = json!({
            "name": webhook.name, "clientConfig": { "service": service, "caBundle": ca_bundle },
            "rules": rules.collect::<Result<Value>>()?, "sideEffects": "None", "admissionReviewVersions": ["v1"],
        });
        merge(&mut expanded, &Value::Object(webhook.fields.clone()));
        Ok(expanded)
    }

    fn service(&self, name: &str, path: Option<&str>) -> Value {
        let namespace = self.server_of(name).and_then(|workload| workload.namespace.as_ref());
        let mut service = json!({ "namespace": namespace.unwrap_or(&self.namespace), "name": name });
        merge(&mut service, &json!({ "path": path }));
        service
    }

    fn server_of(&self, service: &str) -> Option<&Workload> {
        self.workloads.values().find(|workload| workload.service.as_deref() == Some(service))
    }

    /// The host names of the Services.
    pub fn host_names(&self) -> impl Iterator<Item = String> {
        self.workloads.values().filter_map(|workload| {
            let namespace = workload.namespace.as_ref().unwrap_or(&self.namespace);
            Some(format!("{}.{namespace}.svc", workload.service.as_ref()?))
        })
    }

    /// The API services that exist and do not answer, each with the duration of the outage.
    pub fn failing_api_services(&self) -> impl Iterator<Item = (&str, &str)> {
        let exists = self.uninstalled.is_none() || self.leaves.contains(&Part::ApiServices);
        self.api_services.iter().filter(move |_| exists).filter_map(|(name, service)| {
            let server = self.server_of(service).filter(|workload| workload.state != State::Running);
            let since = server.map(|workload| workload.since.as_deref().unwrap_or("1d"));
            Some((name.as_str(), self.uninstalled.as_deref().or(since)?))
        })
    }
}

/// The service account of a workload, with its roles and bindings.
fn permissions(pods: &Pods<'_>) -> Result<Vec<Value>> {
    let Pods { name, namespace, workload, .. } = *pods;
    let account = json!({ "kind": "ServiceAccount", "namespace": namespace, "name": pods.account() });
    let mut objects = vec![json!({ "object": format!("ServiceAccount {namespace}/{}", pods.account()) })];
    // Kubebuilder gives all operators the same names, and namespaces tell them apart.
    let cluster_role = if name.contains(namespace) { name.to_owned() } else { format!("{name}-{namespace}") };
    objects.extend(grant(&account, &cluster_role, &workload.rules, &workload.rules_in, &workload.lacks)?);
    objects.extend(grant_in(&account, namespace, name, &workload.local_rules, &workload.lacks)?);
    if let Some((namespace, _)) = pods.lease_name() {
        let rules = ["get,create,update,patch coordination.k8s.io leases".to_owned()];
        objects.extend(grant_in(
            &account,
            namespace,
            &format!("{name}-leader-election"),
            &rules,
            &workload.lacks,
        )?);
    }
    Ok(objects)
}

/// A ClusterRole that is bound in `namespaces`, or everywhere if there are none.
pub fn grant(
    subject: &Value,
    name: &str,
    rules: &[String],
    namespaces: &[String],
    lacks: &[String],
) -> Result<Vec<Value>> {
    if rules.is_empty() {
        return Ok(Vec::new());
    }
    let mut bindings: Vec<String> = namespaces.iter().map(|it| format!("RoleBinding {it}/{name}")).collect();
    bindings.extend(namespaces.is_empty().then(|| format!("ClusterRoleBinding {name}")));
    let bindings = bindings.iter().map(|object| binding(object, subject, "ClusterRole", name));
    Ok([role(&format!("ClusterRole {name}"), rules, lacks)?].into_iter().chain(bindings).collect())
}

/// A Role with its binding.
pub fn grant_in(
    subject: &Value,
    namespace: &str,
    name: &str,
    rules: &[String],
    lacks: &[String],
) -> Result<Vec<Value>> {
    if rules.is_empty() {
        return Ok(Vec::new());
    }
    let binding = binding(&format!("RoleBinding {namespace}/{name}"), subject, "Role", name);
    Ok(vec![role(&format!("Role {namespace}/{name}"), rules, lacks)?, binding])
}

fn role(object: &str, rules: &[String], lacks: &[String]) -> Result<Value> {
    let mut expanded = Vec::new();
    for rule in rules {
        let [verbs, groups, mut resources] = split_rule(rule)?;
        resources.retain(|resource| !lacks.iter().any(|lacking| lacking == resource));
        if !resources.is_empty() {
            expanded.push(json!({ "verbs": verbs, "apiGroups": groups, "resources": resources }));
        }
    }
    Ok(json!({ "object": object, "rules": expanded }))
}

fn binding(object: &str, subject: &Value, kind: &str, role: &str) -> Value {
    let role = json!({ "apiGroup": "rbac.authorization.k8s.io", "kind": kind, "name": role });
    json!({ "object": object, "subjects": [subject], "roleRef": role })
}

fn split_rule(rule: &str) -> Result<[Vec<&str>; 3]> {
    let lists = rule
        .split_whitespace()
        .map(|list| list.split(',').map(|it| if it == "core" { "" } else { it }).collect());
    let lists: Vec<Vec<&str>> = lists.collect();
    lists.try_into().map_err(|_| Failure::new(format!("{rule:?} is not VERBS GROUPS RESOURCES")))
}

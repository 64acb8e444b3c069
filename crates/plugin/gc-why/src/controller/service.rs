//! Whether the Service of a webhook or of an aggregated API has a pod behind it.

use serde_json::{Value, json};

use super::pods::{self, Hints};
use super::state::{Standing, State};
use super::workloads;
use crate::facts::{Facts, Missing};
use crate::finding::{Label, Row};
use crate::json::Json;
use crate::selector::selects;

/// `reference` has the `namespace` and the `name` of a Service. The evidence is a sentence about it.
pub(crate) fn standing(facts: &Facts, reference: &Value) -> Standing {
    let (namespace, name) = (reference.text("namespace"), reference.text("name"));
    let shown = format!("service/{name} -n {namespace}");
    let labels = format!("kubernetes.io/service-name={name}");
    let slices = facts.select("endpointslices.discovery.k8s.io", namespace, &labels, "");
    let service = match facts.get("services", namespace, name) {
        Ok(service) => service,
        Err(Missing::Absent) => {
            let mut standing = Standing::new(State::Gone, format!("{shown} does not exist"));
            if facts.get("namespaces", "", namespace).is_ok_and(Json::is_terminating) {
                let text = format!(
                    "it cannot be installed in {namespace} again while that namespace is being deleted"
                );
                standing.fixes.push(Row { label: Label::Fix, text, command: None });
            }
            return standing;
        }
        Err(missing) => return Standing::new(State::Unknown, missing.of(&shown)),
    };
    let mut endpoints = slices.unwrap_or_default().iter().flat_map(|slice| slice.items("endpoints"));
    if endpoints.any(|endpoint| endpoint.at("conditions.ready") != false) {
        return Standing::new(State::Healthy, format!("{shown} is ready"));
    }
    if slices.is_err() || service.text("spec.type") == "ExternalName" {
        return Standing::new(State::Unknown, format!("{shown} exists"));
    }
    let workloads = workloads::list(facts, namespace, "");
    let behind = workloads.all.iter().filter(|it| is_behind(service, it));
    let best = behind.map(|it| pods::of_workload(facts, it, Hints::default())).min_by_key(|it| it.state);
    let evidence = format!("{shown} has no ready endpoint");
    match best {
        Some(best) if best.state == State::Healthy => Standing::new(State::Unknown, evidence),
        Some(best) => Standing { evidence: format!("{evidence}: {}", best.evidence), ..best },
        None if workloads.missing.is_some() => Standing::new(State::NotRunning, evidence),
        None => Standing::new(State::Gone, format!("{evidence}, and selects no workload")),
    }
}

pub(super) fn is_behind(service: &Value, workload: &Value) -> bool {
    let labels = service.at("spec.selector");
    let is_beside = service.namespace() == workload.namespace();
    is_beside && labels.is_object() && selects(&json!({"matchLabels": labels}), workload.at("spec.template"))
}

/// The validating and mutating webhooks, each with its configuration.
pub(crate) fn webhooks(facts: &Facts) -> Vec<(&Value, &Value)> {
    let lists = ["mutating", "validating"]
        .map(|it| facts.list(&format!("{it}webhookconfigurations.admissionregistration.k8s.io"), ""));
    let configurations = lists.into_iter().flatten().flatten();
    configurations.flat_map(|it| it.items("webhooks").iter().map(move |webhook| (it, webhook))).collect()
}

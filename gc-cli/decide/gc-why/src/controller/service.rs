//! Whether the Service of a webhook or of an aggregated API has a pod behind it.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::{Value, json};

use super::pods::{self, Hints};
use super::workloads;
use crate::facts::{Facts, Missing};
use crate::finding::{Proof, Standing, State, Step, Unread};
use crate::selector::selects;

/// `reference` has the `namespace` and the `name` of a Service.
pub(crate) fn standing(facts: &Facts, reference: &Value) -> Standing {
    let (namespace, name) = (reference.text("namespace"), reference.text("name"));
    let id = ObjectId::new("v1", "Service", namespace, name, "");
    let labels = format!("kubernetes.io/service-name={name}");
    let slices = facts.select("endpointslices.discovery.k8s.io", namespace, &labels, "");
    let service = match facts.get("services", namespace, name) {
        Ok(service) => service,
        Err(Missing::Absent) => {
            let steps = Vec::from_iter(
                facts.closed_namespace(namespace).map(|_| Step::InstallElsewhere(namespace.into())),
            );
            return Standing { steps, ..Standing::new(State::Gone, Proof::Absent(id)) };
        }
        Err(missing) => return Standing::new(State::Unknown, Proof::Unread(missing, Unread::Object(id))),
    };
    let mut endpoints = slices.unwrap_or_default().iter().flat_map(|slice| slice.items("endpoints"));
    if endpoints.any(|endpoint| endpoint.at("conditions.ready") != false) {
        return Standing::new(State::Healthy, Proof::Ready(id));
    }
    if slices.is_err() || service.text("spec.type") == "ExternalName" {
        return Standing::new(State::Unknown, Proof::Exists(id));
    }
    let workloads = workloads::list(facts, namespace, "");
    let behind = workloads.all.iter().filter(|it| is_behind(service, it));
    let best = behind.map(|it| pods::of_workload(facts, it, Hints::default())).min_by_key(|it| it.state);
    let proof = Proof::NoEndpoint(id);
    match best {
        Some(best) if best.state == State::Healthy => Standing::new(State::Unknown, proof),
        Some(best) => Standing { proof: proof.because(best.proof), ..best },
        None if workloads.missing.is_some() => Standing::new(State::NotRunning, proof),
        None => Standing::new(State::Gone, proof.and(Proof::SelectsNothing)),
    }
}

fn is_behind(service: &Value, workload: &Value) -> bool {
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

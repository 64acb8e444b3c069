//! What stops the drain of a node.

use gc_core::explain::Outlook;
use serde_json::Value;

use super::containers::has_stopped;
use super::owners::recreator;
use crate::command::Command;
use crate::context::Context;
use crate::controller::pods;
use crate::finding::{Finding, LASTING_S, Label, REACTION_S, stuck_if};
use crate::json::{Json, format_time, parse_time};
use crate::object::ObjectId;
use crate::selector::{as_parameter, selects};

/// The annotations with which a pod asks Karpenter not to evict it.
const NOT_EVICTED: [&str; 2] = ["karpenter.sh/do-not-disrupt", "karpenter.sh/do-not-evict"];

/// The pods that a drain has to evict.
pub(super) fn pods<'a>(cx: Context<'a>, node: &Value) -> Vec<&'a Value> {
    let pods = cx.facts.select("pods", "", "", &format!("spec.nodeName={}", node.name())).unwrap_or_default();
    let stays = |pod: &Value| {
        pod.controller_reference().is_some_and(|it| it["kind"] == "DaemonSet" || it["kind"] == "Node")
    };
    pods.iter().filter(|pod| !stays(pod) && !has_stopped(pod)).collect()
}

/// The budgets and annotations that keep `pods` on their node. `drained` is the object whose deletion drains it.
pub(super) fn obstacles(cx: Context<'_>, drained: &Value, node: &Value, pods: &[&Value]) -> Vec<Finding> {
    let pods: Vec<&Value> = pods.iter().copied().filter(|it| !it.is_terminating()).collect();
    let began_s = drained.deleted_s().unwrap_or(cx.facts.now_s());
    let mut namespaces: Vec<&str> = pods.iter().map(|it| it.namespace()).collect();
    namespaces.sort_unstable();
    namespaces.dedup();
    let budgets =
        namespaces.iter().filter_map(|it| cx.facts.list("poddisruptionbudgets.policy", it).ok()).flatten();
    let budgets: Vec<&Value> = budgets.collect();
    let mut findings: Vec<Finding> =
        budgets.iter().filter_map(|it| of_budget(cx, it, &budgets, &pods, began_s)).collect();
    let is_karpenter = drained.has("metadata.finalizers", "karpenter.sh/termination");
    findings.extend(
        NOT_EVICTED.iter().filter(|_| is_karpenter).filter_map(|it| of_annotation(cx, it, &pods, began_s)),
    );
    let deadline_s = parse_time(drained.annotation("karpenter.sh/nodeclaim-termination-timestamp"));
    for finding in &mut findings {
        finding.title = format!("{} stops the drain of node/{}", finding.title, node.name());
        if let Some(deadline_s) = deadline_s.filter(|it| cx.facts.now_s() < *it) {
            finding.row(
                Label::Fix,
                format!("or wait until {}, when the drain is forced", format_time(deadline_s)),
            );
            finding.outlook = Outlook::Waiting;
        }
    }
    findings
}

fn covers(budget: &Value, pod: &Value) -> bool {
    let selector = budget.at("spec.selector");
    budget.namespace() == pod.namespace() && selector.is_object() && selects(selector, pod)
}

fn of_budget(
    cx: Context<'_>,
    budget: &Value,
    all: &[&Value],
    pods: &[&Value],
    began_s: i64,
) -> Option<Finding> {
    let covered: Vec<&Value> = pods
        .iter()
        .copied()
        .filter(|it| covers(budget, it) && it.text("status.phase") != "Pending")
        .collect();
    let first = *covered.first()?;
    let is_shared = covered.iter().any(|pod| 1 < all.iter().filter(|it| covers(it, pod)).count());
    if 0 < budget.number("status.disruptionsAllowed") && !is_shared {
        return None;
    }
    let (id, ids) = (ObjectId::of(budget), covered.iter().map(|it| ObjectId::of(it)).collect::<Vec<_>>());
    let mut finding = Finding::new("DisruptionBudget", id.shown(cx.namespace), vec![id.clone()]);
    let [healthy, needed, expected] =
        ["currentHealthy", "desiredHealthy", "expectedPods"].map(|it| budget["status"].number(it));
    let why = match is_shared {
        true => "more than one PodDisruptionBudget selects it".to_owned(),
        false => format!(
            "{healthy} of {expected} pods of the PodDisruptionBudget are healthy, and it needs {needed}"
        ),
    };
    finding.row(Label::Reason, format!("{} cannot be evicted: {why}", cx.names(&ids, 0)));
    // While the replacement of an evicted pod starts, a budget that works allows no disruption either.
    let is_hopeless = is_shared || (0 < expected && expected <= needed);
    let closed_s =
        budget.condition("DisruptionAllowed").time_s("lastTransitionTime").unwrap_or(began_s).max(began_s);
    finding.outlook = stuck_if(if is_hopeless {
        REACTION_S <= cx.facts.since(began_s)
    } else {
        LASTING_S <= cx.facts.since(closed_s)
    });
    let owner = recreator(cx.facts, first)
        .filter(|it| it["kind"] == "Deployment" && budget.at("spec.minAvailable").is_i64());
    if !is_hopeless {
        let others =
            cx.facts.select("pods", &id.namespace, &as_parameter(budget.at("spec.selector.matchLabels")), "");
        let unready = others
            .unwrap_or_default()
            .iter()
            .find(|it| covers(budget, it) && it.condition("Ready")["status"] != "True");
        let text = "wait for the other pods of the budget, or repair those that are not ready";
        match unready {
            Some(pod) => {
                finding.row(Label::Reason, pods::of_pod(cx.facts, pod, "").evidence);
                finding.step(Label::Fix, text, Command::on("describe", &ObjectId::of(pod)));
            }
            None => finding.step(Label::Fix, text, Command::new("get pods").namespace(&id.namespace)),
        }
    } else if let Some(owner) = owner.filter(|_| !is_shared) {
        let replicas = format!("--replicas={}", needed.saturating_add(1));
        finding.step(
            Label::Fix,
            "add a replica, so that one can be evicted",
            Command::on("scale", &ObjectId::of(owner)).word(&replicas),
        );
    }
    let or = if finding.has(Label::Fix) { "or, " } else { "" };
    finding.step(
        Label::Fix,
        format!("{or}if its application may be interrupted, relax the budget"),
        Command::on("edit", &id),
    );
    Some(finding)
}

fn of_annotation(cx: Context<'_>, key: &str, pods: &[&Value], began_s: i64) -> Option<Finding> {
    let ids: Vec<ObjectId> =
        pods.iter().filter(|it| it.annotation(key) == "true").map(|it| ObjectId::of(it)).collect();
    ids.first()?;
    let command = Command::on_each("annotate", &ids.iter().collect::<Vec<_>>()).word(&format!("{key}-"));
    let mut finding = Finding::new("NotEvicted", cx.names(&ids, 0), ids);
    finding.row(Label::Reason, format!("a pod with the annotation {key}=true is not evicted"));
    finding.step(
        Label::Fix,
        "wait until it has finished; if it may be interrupted, remove the annotation",
        command,
    );
    // The pod of a Job ends by itself.
    let is_job = |pod: &&Value| pod.controller_reference().is_some_and(|it| it["kind"] == "Job");
    let ends = pods.iter().filter(|it| it.annotation(key) == "true").all(is_job);
    finding.outlook = if ends { Outlook::Waiting } else { stuck_if(REACTION_S <= cx.facts.since(began_s)) };
    Some(finding)
}

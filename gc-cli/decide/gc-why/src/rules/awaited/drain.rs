//! What stops the drain of a node.

use gc_api::json::{Json, parse_time};
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use crate::Outlook;
use crate::case::{Case, Trail};
use crate::controller::pods;
use crate::facts::Facts;
use crate::finding::{Cause, Evidence, Finding, Step, ids, stuck_if};
use crate::rules::comeback::recreator;
use crate::rules::pod::has_stopped;
use crate::selector::{as_parameter, selects};
use crate::signs::message::Message;
use crate::time::{LASTING_S, REACTION_S, STALLED_S};
use crate::vendors::{Drain, Habit, known};

/// Follows a node, or the object that stands for one, to the pods and volumes that have to leave it.
pub(crate) fn of_node(case: &Case<'_>, object: &Value, trail: &mut Trail) {
    let (facts, is_node) = (case.facts, ObjectId::of(object).is("", "Node"));
    let machines = known!(Habit::Machine { kind, path, label } => (*kind, [object.text(path), object.label(label).unwrap_or_default()]));
    let name =
        machines.filter(|(kind, _)| object["kind"] == *kind).flat_map(|it| it.1).find(|it| !it.is_empty());
    let Some(node) =
        (if is_node { Some(object) } else { name.and_then(|it| facts.get("nodes", "", it).ok()) })
    else {
        return;
    };
    if !is_node && node.is_terminating() {
        return trail.add(node);
    }
    let drain = known!(Habit::Drains(drain) => drain).find(|it| it.finalizer == case.finalizer);
    let is_about_drain =
        |it: &&Message| ["drain", "evict"].iter().any(|word| it.text.to_lowercase().contains(word));
    // A finalizer of a node need not drain it, but the controller of a machine does.
    let is_drained = !is_node || case.messages_about(object).iter().any(is_about_drain);
    if drain.is_none() && !(is_drained && node.at("spec.unschedulable") == true) {
        return;
    }
    let pods = pods_to_evict(facts, node);
    // The deadline of a drain is on the machine, which owns the node.
    let mut owners = node.owners().iter().filter(|_| is_node && drain.is_some());
    let machine = owners.find_map(|it| {
        facts.read(&ObjectId::new(it.text("apiVersion"), it.text("kind"), "", it.text("name"), "")).ok()
    });
    let (leaving, staying): (Vec<&Value>, _) = pods.iter().partition(|it| it.is_terminating());
    let drained = machine.filter(|it| it.is_terminating()).unwrap_or(object);
    trail.findings.extend(obstacles(facts, drained, drain, node.name(), &staying));
    trail.terminating.extend(ids(&leaving));
    trail.pending.extend(ids(&staying));
    if pods.is_empty() {
        let attachments = facts.list("volumeattachments.storage.k8s.io", "").unwrap_or_default().iter();
        attachments
            .filter(|it| it.text("spec.nodeName") == node.name() && it.is_terminating())
            .for_each(|it| trail.add(it));
    }
}

fn pods_to_evict<'a>(facts: &'a Facts, node: &Value) -> Vec<&'a Value> {
    let pods = facts.select("pods", "", "", &format!("spec.nodeName={}", node.name())).unwrap_or_default();
    let stays =
        |pod: &Value| pod.controller().is_some_and(|it| it["kind"] == "DaemonSet" || it["kind"] == "Node");
    pods.iter().filter(|pod| !stays(pod) && !has_stopped(pod)).collect()
}

/// The budgets and annotations that keep `pods` on their node. `drained` is the object whose deletion drains it.
fn obstacles(
    facts: &Facts,
    drained: &Value,
    drain: Option<&Drain>,
    node: &str,
    pods: &[&Value],
) -> Vec<Finding> {
    let began_s = drained.deleted_s().unwrap_or(facts.now_s());
    let mut namespaces: Vec<&str> = pods.iter().map(|it| it.namespace()).collect();
    namespaces.sort_unstable();
    namespaces.dedup();
    let budgets: Vec<&Value> =
        namespaces.iter().flat_map(|it| facts.list("poddisruptionbudgets.policy", it)).flatten().collect();
    let mut findings: Vec<Finding> =
        budgets.iter().filter_map(|it| of_budget(facts, it, &budgets, pods, node, began_s)).collect();
    let exemptions = drain.into_iter().flat_map(|it| it.exemptions);
    findings.extend(exemptions.filter_map(|key| of_annotation(facts, key, pods, node, began_s)));
    let deadline_s = drain
        .and_then(|it| parse_time(drained.annotation(it.deadline).unwrap_or_default()))
        .filter(|it| facts.now_s() < *it);
    for (finding, deadline_s) in findings.iter_mut().zip(deadline_s.into_iter().cycle()) {
        finding.advise(Step::WaitForDeadline(deadline_s));
        finding.outlook = Outlook::Waiting;
    }
    findings
}

fn covers(budget: &Value, pod: &Value) -> bool {
    let selector = budget.at("spec.selector");
    budget.namespace() == pod.namespace() && selector.is_object() && selects(selector, pod)
}

fn of_budget(
    facts: &Facts,
    budget: &Value,
    all: &[&Value],
    pods: &[&Value],
    node: &str,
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
    let id = ObjectId::of(budget);
    let mut finding = Finding::new(Cause::Budget(node.into()), vec![id.clone()]);
    let [healthy, needed, expected] =
        ["currentHealthy", "desiredHealthy", "expectedPods"].map(|it| budget["status"].number(it));
    let pods = ids(&covered);
    finding.note(if is_shared {
        Evidence::SharedBudget(pods)
    } else {
        Evidence::Budget { pods, healthy, needed, expected }
    });
    // While the replacement of an evicted pod starts, a budget that works allows no disruption either.
    let is_hopeless = is_shared || (0 < expected && expected <= needed);
    let closed_s =
        budget.condition("DisruptionAllowed").time_s("lastTransitionTime").unwrap_or(began_s).max(began_s);
    finding.outlook = stuck_if(if is_hopeless {
        REACTION_S <= facts.since(began_s)
    } else {
        LASTING_S <= facts.since(closed_s)
    });
    let owner = recreator(facts, first)
        .filter(|it| it["kind"] == "Deployment" && budget.at("spec.minAvailable").is_i64());
    if !is_hopeless {
        let others =
            facts.select("pods", &id.namespace, &as_parameter(budget.at("spec.selector.matchLabels")), "");
        let unready = others
            .unwrap_or_default()
            .iter()
            .find(|it| covers(budget, it) && it.condition("Ready")["status"] != "True");
        finding.evidence.extend(unready.map(|pod| Evidence::Pod(pods::of_pod(facts, pod, "").proof)));
        finding.advise(Step::RepairBudgetPods(unready.map(ObjectId::of), id.namespace.clone()));
    } else if let Some(owner) = owner.filter(|_| !is_shared) {
        finding.advise(Step::AddReplica(ObjectId::of(owner), needed.saturating_add(1)));
    }
    finding.advise(Step::RelaxBudget { budget: id, is_second: !finding.steps.is_empty() });
    Some(finding)
}

fn of_annotation(
    facts: &Facts,
    key: &'static str,
    pods: &[&Value],
    node: &str,
    began_s: i64,
) -> Option<Finding> {
    let exempt: Vec<&Value> = pods.iter().copied().filter(|it| it.annotation(key) == Some("true")).collect();
    exempt.first()?;
    let mut finding = Finding::new(Cause::NotEvicted(node.into()), ids(&exempt));
    finding.note(Evidence::Exempt(key));
    finding.advise(Step::AllowEviction(ids(&exempt), key));
    // The pod of a Job ends by itself.
    let ends = exempt.iter().all(|pod| pod.controller().is_some_and(|it| it["kind"] == "Job"));
    finding.outlook = match facts.since(began_s) {
        ..STALLED_S if ends => Outlook::Waiting,
        age_s => stuck_if(!ends && REACTION_S <= age_s),
    };
    Some(finding)
}

//! Whether the pods of a workload run, and why not.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use super::workloads::{containers, image_name};
use crate::facts::Facts;
use crate::finding::{Proof, Standing, State, Step, Unread};
use crate::selector::{as_parameter, selects};
use crate::signs::logs::Container;
use crate::words::one_line;

/// A pod that is not ready after this many seconds is not just starting.
const START_S: i64 = 5 * 60;

/// What tells the controller from the other pods and containers of its workload.
#[derive(Clone, Copy, Default)]
pub(crate) struct Hints<'a> {
    /// The holder of the controller's Lease.
    pub(crate) leader: &'a str,
    /// A part of the name or image of the controller's container.
    pub(crate) container: &'a str,
}

pub(crate) fn of_workload(facts: &Facts, workload: &Value, hints: Hints<'_>) -> Standing {
    let id = ObjectId::of(workload);
    let selector = workload.at("spec.selector");
    let pods = facts.select("pods", &id.namespace, &as_parameter(&selector["matchLabels"]), "");
    if workload.at("spec.replicas") == 0 {
        return Standing::new(State::ScaledToZero, Proof::NoReplicas(id.clone())).advising(Step::ScaleUp(id));
    }
    let pods = match pods {
        Ok(pods) => pods,
        Err(missing) => {
            let is_ready =
                0 < workload.number("status.readyReplicas") + workload.number("status.numberReady");
            return match is_ready {
                true => Standing::new(State::Healthy, Proof::Ready(id)),
                false => {
                    let proof = Proof::NotReady(id, String::new()).and(Proof::Unread(missing, Unread::Pods));
                    Standing::new(State::Unknown, proof)
                }
            };
        }
    };
    // Workloads of one chart often share their labels.
    let is_own = |pod: &&Value| {
        let owner = pod.controller().map_or(id.name.as_str(), |it| it.text("name"));
        let is_owner = owner == id.name || owner.rsplit_once('-').is_some_and(|(name, _)| name == id.name);
        selects(selector, pod) && is_owner && !pod.is_terminating()
    };
    let standings = pods.iter().filter(is_own).map(|pod| (of_pod(facts, pod, hints.container), pod));
    // An evicted pod stays behind, and says less than the pod that has replaced it.
    let best = standings.min_by_key(|(it, pod)| {
        (pod.text("status.phase") == "Failed", it.state, !hints.leader.starts_with(pod.name()))
    });
    match best {
        Some((standing, _)) if standing.state == State::Healthy => {
            Standing { proof: Proof::Ready(id), ..standing }
        }
        Some((standing, _)) => standing,
        None => without_pods(facts, workload, &id),
    }
}

fn without_pods(facts: &Facts, workload: &Value, id: &ObjectId) -> Standing {
    if 0 < workload.number("status.readyReplicas") + workload.number("status.numberReady") {
        return Standing::new(State::Unknown, Proof::ReadyWithoutPod(id.clone()));
    }
    let is_new = workload.created_s().is_some_and(|it| facts.since(it) < START_S);
    let (state, proof) = match workload.condition("ReplicaFailure").text("message") {
        "" if is_new => (State::Starting, Proof::NoPod { workload: id.clone(), is_new }),
        "" => (State::NotRunning, Proof::NoPod { workload: id.clone(), is_new }),
        failure => (State::NotRunning, Proof::CannotCreatePod(id.clone(), one_line(failure))),
    };
    Standing::new(state, proof).advising(Step::FindPod(id.clone()))
}

pub(crate) fn of_pod(facts: &Facts, pod: &Value, hint: &str) -> Standing {
    let id = ObjectId::of(pod);
    let main = main_container(pod, hint);
    let log = |name: &str, is_previous: bool| {
        Some(Container {
            namespace: id.namespace.clone(),
            pod: id.name.clone(),
            name: name.into(),
            is_previous,
        })
    };
    let scheduled = pod.condition("PodScheduled");
    if scheduled["status"] == "False" {
        let proof = Proof::Pending(id.clone(), one_line(scheduled.text("message")));
        return Standing::new(State::Unschedulable, proof).advising(Step::Schedule(id));
    }
    let statuses = pod.items("status.containerStatuses");
    let own = statuses.iter().find(|it| it["name"] == main).unwrap_or(&Value::Null);
    let failed_init =
        pod.items("status.initContainerStatuses").iter().find(|it| trouble(facts, &id, it).is_some());
    let status = failed_init.filter(|_| own["ready"] != true).unwrap_or(own);
    if let Some(proof) = trouble(facts, &id, status) {
        let Proof::Crashes { end, .. } = &proof else {
            return Standing::new(State::NotRunning, proof).advising(Step::LetStart(id));
        };
        let is_memory = end.as_ref().is_some_and(|(reason, _)| reason == "OOMKilled");
        let log = log(status.text("name"), !status.at("state.terminated").is_object());
        let step = if is_memory { Step::RaiseMemory(id) } else { Step::StopCrash(id) };
        return Standing::new(State::Crashing, proof).logging(log).advising(step);
    }
    // If only a sidecar fails, the controller works. If the node is lost, the status of the containers is stale.
    let ready = pod.condition("Ready");
    let is_sidecar_only = own["ready"] == true && statuses.iter().any(|it| it["ready"] == false);
    if ready["status"] == "True" || is_sidecar_only {
        return Standing::new(State::Healthy, Proof::Ready(id.clone())).logging(log(main, false));
    }
    let since_s = ready.time_s("lastTransitionTime").or(pod.created_s());
    let is_over = ["Failed", "Succeeded"].contains(&pod.text("status.phase"));
    let state = if !is_over && since_s.is_some_and(|it| facts.since(it) < START_S) {
        State::Starting
    } else {
        State::NotRunning
    };
    let reasons = [pod.text("status.message"), own.text("state.waiting.reason"), pod.text("status.phase")];
    let reason = reasons.into_iter().find(|it| !it.is_empty() && *it != "Running");
    let proof = Proof::NotReady(id.clone(), one_line(reason.unwrap_or_default()));
    let log = log(main, false).filter(|_| own.at("state.running").is_object());
    Standing::new(state, proof).advising(Step::MakeReady(id)).logging(log)
}

/// What is wrong with a container.
fn trouble(facts: &Facts, pod: &ObjectId, status: &Value) -> Option<Proof> {
    let (pod, container) = (pod.clone(), status.text("name").to_owned());
    let (waiting, restarts) = (status.text("state.waiting.reason"), status.number("restartCount"));
    let ends = ["state.terminated", "lastState.terminated"].map(|it| status.at(it));
    let end = ends.into_iter().find(|it| it.is_object()).unwrap_or(&Value::Null);
    let has_failed = status.number("state.terminated.exitCode") != 0;
    // Between two crashes, a container runs for a moment.
    let has_just_failed = 3 <= restarts
        && end.number("exitCode") != 0
        && status["ready"] != true
        && end.time_s("finishedAt").is_some_and(|it| facts.since(it) < START_S);
    let is_backing_off = waiting == "CrashLoopBackOff";
    if is_backing_off || has_failed || has_just_failed {
        let end = end["reason"].as_str().map(|reason| (reason.to_owned(), end.number("exitCode")));
        return Some(Proof::Crashes { pod, container, is_backing_off, restarts, end });
    }
    let is_normal = ["", "ContainerCreating", "PodInitializing"].contains(&waiting);
    let message = one_line(status.text("state.waiting.message"));
    (!is_normal).then(|| Proof::CannotStart { pod, container, reason: waiting.into(), message })
}

/// The name of the container that is the controller.
fn main_container<'a>(pod: &'a Value, hint: &str) -> &'a str {
    let rank = |container: &&Value| {
        let name = container.text("name");
        let is_hinted = !hint.is_empty() && (name.contains(hint) || image_name(container).contains(hint));
        let is_sidecar =
            ["proxy", "probe", "sidecar", "exporter", "registrar"].iter().any(|it| name.contains(it));
        let is_default = pod.annotation("kubectl.kubernetes.io/default-container") == Some(name);
        let is_named = ["manager", "operator", "controller"].iter().any(|it| name.contains(it));
        (!is_hinted, !is_default, is_sidecar, !is_named)
    };
    containers(pod).iter().min_by_key(rank).map_or("", |it| it.text("name"))
}

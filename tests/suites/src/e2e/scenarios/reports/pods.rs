//! What the scheduler and the kubelet write about a pod.

use serde_json::{Value, json};

use super::files::State;
use crate::support::json::ValueExt;

const NO_NODE: &str = "0/3 nodes are available: 1 node(s) had untolerated taint(s), 2 Insufficient memory.";

/// Adds what every pod's `spec` needs.
pub fn complete_spec(spec: &mut Value) {
    if spec["containers"].is_null() {
        spec["containers"] = json!([{ "name": "main", "image": "registry.example/app:1" }]);
    }
}

pub fn has_started(state: State) -> bool {
    !matches!(state, State::ImagePull | State::Unschedulable)
}

/// The status of a pod that has been in `state` for the duration `since`. The state is that of the last container.
pub fn status(spec: &Value, state: State, since: &str, message: Option<&str>) -> Value {
    let time = format!("$(ago {since})");
    let condition = |kind: &str, is_true: bool| json!({ "type": kind, "status": if is_true { "True" } else { "False" }, "lastTransitionTime": time });
    if state == State::Unschedulable {
        let mut scheduled = condition("PodScheduled", false);
        scheduled["reason"] = json!("Unschedulable");
        scheduled["message"] = json!(message.unwrap_or(NO_NODE));
        return json!({ "phase": "Pending", "conditions": [scheduled] });
    }
    let (phase, reason) = match state {
        State::Succeeded => ("Succeeded", "PodCompleted"),
        State::Failed => ("Failed", "PodFailed"),
        State::ImagePull => ("Pending", "ContainersNotReady"),
        _ => ("Running", "ContainersNotReady"),
    };
    let mut conditions = vec![condition("Initialized", true), condition("PodScheduled", true)];
    for kind in ["Ready", "ContainersReady"] {
        let mut ready = condition(kind, state == State::Running);
        if state != State::Running {
            ready["reason"] = json!(reason);
        }
        conditions.push(ready);
    }
    let count = spec["containers"].elements().len();
    let containers = spec["containers"].elements().enumerate().map(|(index, container)| {
        let is_affected = index + 1 == count || matches!(state, State::Succeeded | State::Failed);
        container_status(container, if is_affected { state } else { State::Running }, &time, message)
    });
    json!({ "phase": phase, "startTime": time, "conditions": conditions, "containerStatuses": containers.collect::<Value>() })
}

fn container_status(container: &Value, state: State, time: &str, message: Option<&str>) -> Value {
    let (name, image) = (container["name"].text(), container["image"].text());
    let mut status = json!({ "name": name, "image": image, "imageID": "", "ready": state == State::Running, "restartCount": 0 });
    let ended = |code: u8, reason: &str, time: &str| json!({ "terminated": { "exitCode": code, "reason": reason, "startedAt": time, "finishedAt": time } });
    let failed =
        |time| ended(if message == Some("OOMKilled") { 137 } else { 1 }, message.unwrap_or("Error"), time);
    let waiting =
        |reason: &str, message: String| json!({ "waiting": { "reason": reason, "message": message } });
    status["state"] = match state {
        State::Succeeded => ended(0, "Completed", time),
        State::Failed => failed(time),
        State::ImagePull => waiting("ImagePullBackOff", format!("Back-off pulling image {image:?}")),
        State::Crashing => {
            status["restartCount"] = json!(41);
            status["lastState"] = failed("$(ago 2m)");
            waiting("CrashLoopBackOff", format!("back-off 5m0s restarting failed container={name}"))
        }
        _ => json!({ "running": { "startedAt": time } }),
    };
    status
}

//! The mark of a StatefulSet or DaemonSet that is restored in steps. It has the fields of the saved `spec` that are yet
//! to come, so that a later run can continue.

use gc_api::ObjectExt;
use serde_json::{Map, Value, json};

use crate::key::{DAEMON_SET, STATEFUL_SET, kind_of};
use crate::object::{remove, set};

pub(crate) const POSTPONED: &str = "kubectl-gc/restore-rollout";

/// The API server counts the templates of a DaemonSet here.
const TEMPLATE_GENERATION: &str = "deprecated.daemonset.template.generation";

/// The postponed fields of a workload, if it has any.
pub(crate) fn fields(workload: &Value) -> Option<Map<String, Value>> {
    // The controller copies the annotation to its ControllerRevisions.
    if !matches!(kind_of(workload), STATEFUL_SET | DAEMON_SET) {
        return None;
    }
    serde_json::from_str(workload.annotation(POSTPONED)?).ok()
}

/// The workload with its postponed fields.
pub(crate) fn resumed(workload: &Value) -> Value {
    let mut resumed = workload.clone();
    for (field, value) in fields(workload).unwrap_or_default() {
        set(&mut resumed, &["spec", &field], value);
        remove(&mut resumed, "/metadata/annotations", &[POSTPONED]);
    }
    resumed
}

/// With this strategy, no pod is replaced.
pub(crate) fn on_delete() -> Value {
    json!({"type": "OnDelete"})
}

/// The body with which a workload begins. Its controller takes the first template that it sees for the current
/// revision, and makes the replicas below a partition from that. `replicas` is for a StatefulSet.
pub(crate) fn first_body(saved: &Value, template: &Value, replicas: i64) -> Value {
    let mut body = resumed(saved);
    let spec = &body["spec"];
    let mut later = json!({"template": spec["template"], "updateStrategy": spec["updateStrategy"]});
    if kind_of(saved) == STATEFUL_SET {
        later["replicas"] = spec["replicas"].clone();
        set(&mut body, &["spec", "replicas"], replicas);
    }
    if let Some(count) = saved.annotation(TEMPLATE_GENERATION).and_then(|count| count.parse::<u64>().ok()) {
        set(
            &mut body,
            &["metadata", "annotations", TEMPLATE_GENERATION],
            count.saturating_sub(1).to_string(),
        );
    }
    set(&mut body, &["metadata", "annotations", POSTPONED], later.to_string());
    set(&mut body, &["spec", "template"], template.clone());
    set(&mut body, &["spec", "updateStrategy"], on_delete());
    body
}

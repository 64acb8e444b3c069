//! The mark of a StatefulSet or DaemonSet that is restored in two writes. It has the fields of the saved `spec` that are
//! yet to come, so that a later run can continue.

use gc_api::ObjectExt;
use serde_json::{Map, Value, json};

use crate::key::{DAEMON_SET, STATEFUL_SET, kind_of};
use crate::object::set;

pub(crate) const POSTPONED: &str = "kubectl-gc/restore-rollout";

/// The API server counts the templates of a DaemonSet here.
const TEMPLATE_GENERATION: &str = "deprecated.daemonset.template.generation";

/// The postponed fields of a live workload, if it has any.
pub(crate) fn fields(workload: &Value) -> Option<Map<String, Value>> {
    // The controller copies the annotation to its ControllerRevisions.
    if !matches!(kind_of(workload), STATEFUL_SET | DAEMON_SET) {
        return None;
    }
    serde_json::from_str(workload.annotation(POSTPONED)?).ok()
}

/// Turns the body of a workload into that of its first write. The controller takes the first template that it sees for
/// the current revision, and later makes the replicas below a partition from that.
pub(crate) fn begin_with(body: &mut Value, template: &Value) {
    let mut later = json!({"template": body["spec"]["template"]});
    set(body, &["spec", "template"], template.clone());
    // The replicas from the partition on must not run the earlier template.
    if kind_of(body) == STATEFUL_SET {
        later["replicas"] = body["spec"]["replicas"].clone();
        set(body, &["spec", "replicas"], 0);
    }
    if let Some(count) = body.annotation(TEMPLATE_GENERATION).and_then(|count| count.parse::<u64>().ok()) {
        set(body, &["metadata", "annotations", TEMPLATE_GENERATION], count.saturating_sub(1).to_string());
    }
    set(body, &["metadata", "annotations", POSTPONED], later.to_string());
}

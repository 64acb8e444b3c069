//! Notices that an operator has begun to clean up after an object. Removing the finalizer does not take that back.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use crate::decide::terminating::{is_deletion_refused, waits_for_controller};
use crate::key::{Key, is_custom};
use crate::live::deployers::is_pruning;
use crate::object::set;
use crate::saved::body::CLEANUP_BEGUN;

/// Whether `object` is a custom resource with a finalizer of an operator. What a deployer prunes is restored with it.
pub fn may_be_cleaned_up(object: &Value) -> bool {
    is_custom(&Key::of(object)) && object.finalizers().any(waits_for_controller) && !is_pruning(object)
}

/// What the operator has written into the status of `live` since its deletion began. `earlier` is a saved copy.
pub(crate) fn report(live: &Value, earlier: Option<&Value>) -> Option<String> {
    let deleted_s = live.deleted_s().filter(|_| may_be_cleaned_up(live) && !is_deletion_refused(live))?;
    let conditions = live.items("status.conditions");
    let writers = live.managers().iter().filter(|it| !it["fieldsV1"]["f:status"].is_null());
    let written_s = writers.filter_map(|it| it.time_s("time"));
    let last_s = written_s.chain(conditions.iter().filter_map(|it| it.time_s("lastTransitionTime"))).max()?;

    // The times have whole seconds, and an operator usually reacts in the same one. Then only a difference shows the order.
    let earlier = earlier.filter(|earlier| earlier["status"] != live["status"]);
    if last_s < deleted_s || last_s == deleted_s && earlier.is_none() {
        return None;
    }

    let mut parts = Vec::new();
    for field in ["phase", "state", "status", "message"] {
        let value = live["status"].text(field);
        if !value.is_empty() && earlier.is_none_or(|earlier| earlier["status"].text(field) != value) {
            parts.push(format!("{field}: {value}"));
        }
    }
    for condition in conditions {
        let is_new = match earlier {
            Some(earlier) => !earlier.items("status.conditions").contains(condition),
            None => Some(deleted_s) < condition.time_s("lastTransitionTime"),
        };
        if is_new {
            let [name, status, reason] = ["type", "status", "reason"].map(|field| condition.text(field));
            parts.push(format!("{name}: {status} {reason}").trim_end().into());
        }
    }
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// The copy `saved` with a note for a later restore, if the operator of `live` has begun its cleanup. By then, the
/// terminating object can be gone.
pub fn with_cleanup_note(saved: &Value, live: &Value) -> Option<Value> {
    let report = report(live, Some(saved)).filter(|_| saved.uid() == live.uid())?;
    let mut noted = saved.clone();
    set(&mut noted, &["metadata", "annotations", CLEANUP_BEGUN], report);
    Some(noted)
}

/// What a saved copy shows of a cleanup: its note, or its own status if it was saved while it was terminating.
pub(crate) fn report_in_saved(saved: &Value) -> Option<String> {
    saved.annotation(CLEANUP_BEGUN).map(String::from).or_else(|| report(saved, None))
}

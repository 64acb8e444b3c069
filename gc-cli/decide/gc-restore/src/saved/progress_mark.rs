//! The mark of an object that was created before its owners or its application, or without its status. The write that
//! completes the object removes it, so a later run knows what an interrupted run has left to do.

use gc_api::ObjectExt;
use gc_api::json::text;
use serde_json::Value;

use crate::key::Key;
use crate::object::set;

pub(crate) const UNFINISHED: &str = "kubectl-gc/restore-unfinished";
/// On a marked claim: the application that it waits for, as `GROUP/KIND/NAMESPACE/NAME`. The files of a later run can
/// lack that application.
pub(crate) const RECEIVER: &str = "kubectl-gc/restore-for";
/// The value that builds before version 0.1.0 have written.
const WITHOUT_NAME: &str = "true";

/// Operators copy annotations to the objects that they make, so the mark names its own object.
fn value_for(object: &Value) -> String {
    format!("{}/{}", object.kind(), object.name())
}

pub(crate) fn mark(body: &mut Value) {
    let value = value_for(body);
    set(body, &["metadata", "annotations", UNFINISHED], value);
}

pub(crate) fn name_receiver(body: &mut Value, Key { group, kind, namespace, name }: &Key) {
    set(body, &["metadata", "annotations", RECEIVER], format!("{group}/{kind}/{namespace}/{name}"));
}

pub(crate) fn receiver_of(live: &Value) -> Option<Key> {
    let parts: Vec<&str> = live.annotation(RECEIVER)?.split('/').collect();
    let [group, kind, namespace, name] = parts[..] else { return None };
    is_unfinished(live).then(|| Key::new((group, kind), namespace, name))
}

pub(crate) fn unmark(patch: &mut Value, live: &Value) {
    for annotation in [UNFINISHED, RECEIVER] {
        if live.annotation(annotation).is_some() {
            set(patch, &["metadata", "annotations", annotation], Value::Null);
        }
    }
}

pub(crate) fn is_unfinished(live: &Value) -> bool {
    match live.annotation(UNFINISHED) {
        Some(WITHOUT_NAME) => !is_copied(live),
        Some(value) => value == value_for(live),
        None => false,
    }
}

/// Whether the field managers show that only other programs have written the mark.
fn is_copied(live: &Value) -> bool {
    let field = format!("f:{UNFINISHED}");
    let entries = live.managers().iter();
    let writers =
        entries.filter(|entry| entry["fieldsV1"]["f:metadata"]["f:annotations"][&field].is_object());
    let writers: Vec<&str> = writers.map(|entry| text(&entry["manager"])).collect();
    !writers.is_empty() && writers.iter().all(|name| !name.starts_with("kubectl-gc"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn x10_mark_counts_unless_an_operator_copied_it() {
        for (value, manager, counts) in [
            ("true", "kubectl-gc-restore", true),
            ("true", "operator", false),
            ("ConfigMap/a", "kubectl-gc-restore", true),
            ("Widget/a", "operator", false),
        ] {
            let fields = json!({"f:metadata": {"f:annotations": {"f:kubectl-gc/restore-unfinished": {}}}});
            let managers = json!([{"manager": manager, "fieldsV1": fields}]);
            let metadata =
                json!({"name": "a", "annotations": {UNFINISHED: value}, "managedFields": managers});
            let object = json!({"kind": "ConfigMap", "metadata": metadata});
            assert_eq!(is_unfinished(&object), counts, "{value} of {manager}");
        }
    }
}

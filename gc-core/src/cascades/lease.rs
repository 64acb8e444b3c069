//! Recognizes the Lease in which gc-daemon saves its held cascades. Flags can give it any name and namespace.

use gc_api::ObjectExt;
use serde_json::Value;

use super::HeldCascade;

/// The default of `--leader-elect-resource-name`.
pub const DEFAULT_NAME: &str = "gc-daemon";
/// The default of `--leader-elect-resource-namespace`.
pub const DEFAULT_NAMESPACE: &str = "kube-system";
/// The annotation of a second Lease, which has the [orphan record](crate::orphan_record::Owners) as JSON. Another format
/// needs another name.
pub const ORPHAN_RECORD_ANNOTATION: &str = "gc-daemon/orphaned-owners";

/// The leader gives its Lease this label, as the manifests do with the pods.
const LABEL: (&str, &str) = ("app.kubernetes.io/name", "gc-daemon");

/// Labels a whole Lease as that of gc-daemon. A label of that name that somebody else has set stays.
pub fn mark(lease: &mut Value) {
    if let Some(metadata) = lease.get_mut("metadata").and_then(Value::as_object_mut) {
        let mut labels = metadata.get("labels").and_then(Value::as_object).cloned().unwrap_or_default();
        labels.entry(LABEL.0).or_insert(LABEL.1.into());
        metadata.insert("labels".into(), labels.into());
    }
}

/// Whether a whole Lease claims to be that of gc-daemon. Earlier versions set no label, but the annotation appears with
/// the first hold. Anybody who may create a Lease can make this claim.
pub fn is_of_daemon(lease: &Value) -> bool {
    let name = lease.name();
    // The instance that runs only the trash says nothing about the collector.
    let is_of_trash = name.contains(DEFAULT_NAME) && name.ends_with("-trash");
    let is_marked_by_collector = lease.label(LABEL.0) == Some(LABEL.1) && !is_of_trash;
    name == DEFAULT_NAME || is_marked_by_collector || has_holds(lease)
}

/// Whether a whole Lease has the `name` that a user has given, or else whether it [`is_of_daemon`].
pub fn is_meant(lease: &Value, name: &str) -> bool {
    if name.is_empty() { is_of_daemon(lease) } else { lease.name() == name }
}

/// Whether a whole Lease names a held cascade.
pub fn has_holds(lease: &Value) -> bool {
    lease.annotation(HeldCascade::ANNOTATION).is_some()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn lease_of_the_trash_is_no_collector() {
        let marked = |name: &str| {
            let mut lease = json!({"metadata": {"name": name}});
            mark(&mut lease);
            lease
        };
        assert!(is_of_daemon(&marked("second")));
        assert!(!is_of_daemon(&marked("gc-daemon-trash")));
    }
}

//! Which claims a pod uses, by the rules of kube-controller-manager.

pub use gc_api::ClaimUse as Use;
use gc_api::{Field, MetaRef, claims_in};
use serde_json::Value;

use crate::FieldPaths;

pub(crate) const NODE_NAME: &[&str] = &["spec", "nodeName"];
pub(crate) const GRACE_PERIOD: &[&str] = &["metadata", "deletionGracePeriodSeconds"];
/// The fields that [`uses`] needs.
pub const FIELDS: FieldPaths = &[NODE_NAME, GRACE_PERIOD, &["spec", "volumes"]];

/// The claims that a pod uses, or `None` if that cannot be read. The phase does not matter: a pod that has finished
/// uses its claims until it is deleted.
pub fn uses(pod: &MetaRef<'_>) -> Option<Vec<Use>> {
    let ([node, grace_period, volumes], None) = (pod.fields, pod.malformed) else { return None };
    // A pod without a node does not count, because no kubelet starts a pod whose claim is terminating.
    if text(node)?.is_empty() || *volumes == Field::Absent {
        return Some(Vec::new());
    }
    // A pod that is shut down releases its ephemeral claims. It owns them, so it could otherwise wait for them in a
    // foreground deletion while they wait for it.
    let is_shut_down = pod.being_deleted && is_zero(grace_period);
    let mut uses = claims_in(pod.name, volumes.value().filter(|it| it.is_array())?);
    uses.retain(|used| !(used.is_ephemeral && is_shut_down));
    uses.iter().all(|used| !used.claim.is_empty()).then_some(uses)
}

/// The value of a string field. It is empty if the field is absent, and `None` if the field cannot be read.
pub(crate) fn text(field: &Field) -> Option<&str> {
    if *field == Field::Absent { Some("") } else { field.value()?.as_str() }
}

pub(crate) fn is_zero(field: &Field) -> bool {
    field.value().and_then(Value::as_i64) == Some(0)
}

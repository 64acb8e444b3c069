//! Which claims a pod uses, by the rules of kube-controller-manager.

use gc_api::{Field, MetaRef, ObjectMeta};
use serde_json::Value;

use crate::FieldPaths;

pub(crate) const NODE_NAME: &[&str] = &["spec", "nodeName"];
pub(crate) const GRACE_PERIOD: &[&str] = &["metadata", "deletionGracePeriodSeconds"];
/// The fields that [`uses`] needs.
pub const FIELDS: FieldPaths = &[NODE_NAME, GRACE_PERIOD, &["spec", "volumes"]];

/// A volume of a pod that refers to a claim.
#[non_exhaustive]
#[derive(Debug)]
pub struct Use {
    /// The name of the claim.
    pub claim: String,
    /// Whether the volume is ephemeral. Only then does [`Use::applies`] depend on the claim.
    pub is_ephemeral: bool,
}

impl Use {
    /// The claim of an ephemeral volume must have the pod as its controller. Otherwise it only has the same name, and
    /// the kubelet does not mount it.
    pub fn applies(&self, pod: &MetaRef<'_>, claim: &ObjectMeta) -> bool {
        let mut owners = claim.owner_references.iter();
        !self.is_ephemeral || owners.any(|owner| owner.controller == Some(true) && owner.uid == pod.uid)
    }
}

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
    let mut uses = Vec::new();
    for volume in volumes.value()?.as_array()? {
        if let Some(source) = member(volume, "persistentVolumeClaim") {
            uses.push(Use { claim: member(source, "claimName")?.as_str()?.to_owned(), is_ephemeral: false });
        }
        if member(volume, "ephemeral").is_some() && !is_shut_down {
            let claim = format!("{}-{}", pod.name, member(volume, "name")?.as_str()?);
            uses.push(Use { claim, is_ephemeral: true });
        }
    }
    Some(uses)
}

fn member<'v>(object: &'v Value, key: &str) -> Option<&'v Value> {
    object.get(key).filter(|value| !value.is_null())
}

/// The value of a string field. It is empty if the field is absent, and `None` if the field cannot be read.
pub(crate) fn text(field: &Field) -> Option<&str> {
    if *field == Field::Absent { Some("") } else { field.value()?.as_str() }
}

pub(crate) fn is_zero(field: &Field) -> bool {
    field.value().and_then(Value::as_i64) == Some(0)
}

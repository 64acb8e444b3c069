//! The advice for a request that RBAC has refused.

use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use crate::controller::is_allowed;
use crate::facts::{Facts, Missing};
use crate::finding::{Finding, Price, Step, When};
use crate::signs::fault::Access;

/// Returns false unless the request was that of a service account. `target` is the object of the request.
pub(super) fn advise(
    facts: &Facts,
    finding: &mut Finding,
    object: &Value,
    access: &Access,
    target: Option<ObjectId>,
) -> bool {
    let account = access.user.strip_prefix("system:serviceaccount:").and_then(|it| it.split_once(':'));
    let Some((home, name)) = account else { return false };
    if facts.get("serviceaccounts", home, name) == Err(Missing::Absent) {
        let (resource, name) = ("serviceaccounts".into(), name.into());
        if facts.closed_namespace(home).is_some() {
            finding.advise(Step::CannotCreate { resource, name });
            return true;
        }
        finding.advise(Step::Create { resource, name });
    }
    let is_deletion = access.verb.starts_with("delete");
    let is_closed = facts.closed_namespace(&access.namespace).is_some();
    finding.advise(if is_allowed(facts, access, target.as_ref().map_or("", |it| &it.name)) {
        Step::AlreadyGranted(ObjectId::of(object), object.resource_version().into())
    } else if is_powerful(access, is_closed) || (is_deletion && target.is_none()) {
        // Without an object, nothing says which data a permission to delete destroys.
        Step::GrantWithCare(access.clone())
    } else {
        // RBAC cannot limit the verb `create` to one name.
        let name = target.as_ref().filter(|_| (is_deletion || is_closed) && access.verb != "create");
        Step::Grant { access: access.clone(), name: name.map(|it| it.name.clone()), is_closed }
    });
    let target = target.filter(|_| is_deletion).and_then(|it| facts.read(&it).ok());
    finding
        .prices
        .extend(target.map(|it| Price::deleting(When::Deletes(ObjectId::of(it)), vec![ObjectId::of(it)])));
    true
}

/// Whether the permission would let an account take over the cluster, or destroy much of it.
fn is_powerful(Access { verb, resource, namespace, .. }: &Access, is_closed: bool) -> bool {
    let is_everywhere = is_closed || namespace.is_empty();
    let is_reading = ["get", "list", "watch"].contains(&verb.as_str());
    let runs_code = [
        "pods",
        "serviceaccounts",
        "nodes/",
        "jobs.",
        "cronjobs.",
        "deployments.",
        "daemonsets.",
        "statefulsets.",
    ];
    let is_guard =
        resource.contains("rbac.authorization.k8s.io") || resource.contains("admissionregistration.k8s.io");
    ["impersonate", "bind", "escalate"].contains(&verb.as_str())
        || (is_guard && !is_reading && verb != "delete")
        || (is_everywhere && (resource == "secrets" || verb == "deletecollection"))
        || (is_everywhere
            && !is_reading
            && verb != "delete"
            && runs_code.iter().any(|it| resource.starts_with(it)))
}

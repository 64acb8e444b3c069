//! The Leases of leader elections.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_explain::FinalizerEntry;
use serde_json::Value;

use crate::facts::{Facts, Missing};
use crate::finding::{Lease, Proof};

/// A Lease that was not renewed for this long has expired. Leases last only seconds; the margin allows for clock skew.
const EXPIRED_S: i64 = 5 * 60;

pub(super) struct Leases<'a> {
    pub(super) all: Vec<&'a Value>,
    /// Why there may be more.
    pub(super) missing: Option<Missing>,
}

/// Lists all Leases except those of nodes. A user who may not list them may still get those that `entry` names.
pub(super) fn list<'a>(facts: &'a Facts, entry: Option<&FinalizerEntry>) -> Leases<'a> {
    const LEASES: &str = "leases.coordination.k8s.io";
    match facts.select(LEASES, "", "", "metadata.namespace!=kube-node-lease") {
        Ok(all) => Leases { all: all.iter().collect(), missing: None },
        Err(missing) => {
            let names = entry.into_iter().flat_map(FinalizerEntry::leases);
            let names = names.filter(|it| missing == Missing::Forbidden && !it.contains('*'));
            let found = names
                .filter_map(|it| it.split_once('/'))
                .map(|(namespace, name)| facts.get(LEASES, namespace, name));
            Leases { all: found.flatten().collect(), missing: Some(missing) }
        }
    }
}

pub(super) fn holder(lease: &Value) -> &str {
    lease.text("spec.holderIdentity")
}

/// Whether somebody holds the Lease now. `None` if it does not say.
pub(super) fn is_held(facts: &Facts, lease: &Value) -> Option<bool> {
    if holder(lease).is_empty() {
        return Some(false);
    }
    Some(facts.since(lease.time_s("spec.renewTime")?) < EXPIRED_S)
}

/// Like [`is_held`], but `None` once the Lease has run out by its own duration. Until [`EXPIRED_S`], the reason can also
/// be that the holder's clock is behind.
pub(super) fn is_renewed(facts: &Facts, lease: &Value) -> Option<bool> {
    if !is_held(facts, lease)? {
        return Some(false);
    }
    let duration_s = lease.at("spec.leaseDurationSeconds").as_i64().unwrap_or(EXPIRED_S);
    let age_s = facts.since(lease.time_s("spec.renewTime")?);
    // A standby takes over only after the first duration.
    (age_s <= duration_s.saturating_mul(2)).then_some(true)
}

pub(super) fn proof(facts: &Facts, lease: &Value) -> Proof {
    Proof::Lease(Lease {
        namespace: lease.namespace().into(),
        name: lease.name().into(),
        holder: holder(lease).into(),
        age_s: lease.time_s("spec.renewTime").map(|it| facts.since(it)),
        is_held: is_renewed(facts, lease) == Some(true),
    })
}

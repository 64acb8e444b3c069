//! Objects that look like garbage, but that gc-daemon keeps because their owner was deleted with Orphan.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_core::lease::{DEFAULT_NAMESPACE, ORPHAN_RECORD_ANNOTATION};
use gc_core::orphan_record::Owners;
use serde_json::Value;

use super::hold::LEASES;
use crate::facts::Facts;

/// Whether an orphan record that the user may list has an owner of `object`.
pub(crate) fn has_owner_of(facts: &Facts, object: &Value) -> bool {
    let given = facts.daemon_lease.as_ref().map(|(namespace, _)| namespace.as_str());
    let home = given.filter(|namespace| !namespace.is_empty()).unwrap_or(DEFAULT_NAMESPACE);
    let references = object.owners();
    for lease in facts.list(LEASES, home).unwrap_or_default() {
        let record: Owners =
            serde_json::from_str(lease.annotation(ORPHAN_RECORD_ANNOTATION).unwrap_or_default())
                .unwrap_or_default();
        let mut owners = ["", object.namespace()].into_iter().filter_map(|it| record.get(it)).flatten();
        if owners.any(|owner| references.iter().any(|reference| *owner == reference.text("uid").into())) {
            return true;
        }
    }
    false
}

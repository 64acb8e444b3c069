//! Objects that look like garbage, but that gc-daemon keeps because their owner was deleted with Orphan.

use std::collections::BTreeMap;

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use gc_core::cascades::lease::{DEFAULT_NAMESPACE, ORPHAN_RECORD_ANNOTATION};
use gc_core::orphan_record::Owners;
use serde_json::Value;

use super::hold::LEASES;
use super::orphaning;
use crate::case::Undeleted;
use crate::facts::Facts;
use crate::finding::{Finding, Step};

/// An owner that was deleted with Orphan, and again with Foreground, still waits for the release of its dependents.
pub(super) fn unreleased(objects: &Undeleted<'_>) -> Vec<Finding> {
    let facts = objects.facts;
    let mut by_owner: BTreeMap<Option<ObjectId>, Vec<&Value>> = BTreeMap::new();
    for object in objects.sample.iter().filter(|it| objects.is_garbage && has_owner_of(facts, it)) {
        let owner = facts.waiting_owners(object).first().map(|it| ObjectId::of(it));
        by_owner.entry(owner).or_default().push(object);
    }
    let mut findings = Vec::new();
    for (owner, dependents) in by_owner {
        let Some(mut finding) = orphaning::refusals(facts, &dependents) else { continue };
        // With a second owner, the one that waits may not be the recorded one, and the dependent may be deleted.
        if let Some(owner) = owner
            && dependents.iter().all(|it| it.owners().len() == 1)
        {
            finding.advise(Step::LetRecordedOwnerGo(owner));
        }
        findings.push(finding);
    }
    findings
}

/// Whether `object` looks like a dependent whose release fails, and no orphan record can confirm or refute that.
pub(crate) fn may_have_owner_of(facts: &Facts, object: &Value) -> bool {
    records(facts).is_empty() && orphaning::refusal(facts, object).is_some()
}

/// Whether an orphan record that the user may list has an owner of `object`.
pub(crate) fn has_owner_of(facts: &Facts, object: &Value) -> bool {
    let references = object.owners();
    for record in records(facts) {
        let mut owners = ["", object.namespace()].into_iter().filter_map(|it| record.get(it)).flatten();
        if owners.any(|owner| references.iter().any(|reference| *owner == reference.text("uid").into())) {
            return true;
        }
    }
    false
}

fn records(facts: &Facts) -> Vec<Owners> {
    let given = facts.daemon_lease.as_ref().map(|(namespace, _)| namespace.as_str());
    let home = given.filter(|namespace| !namespace.is_empty()).unwrap_or(DEFAULT_NAMESPACE);
    let leases = facts.list(LEASES, home).unwrap_or_default();
    let texts = leases.iter().filter_map(|lease| lease.annotation(ORPHAN_RECORD_ANNOTATION));
    texts.filter_map(|text| serde_json::from_str(text).ok()).collect()
}

//! An object that does not exist.

use gc_api::ObjectId;
use gc_api::json::Json;
use serde_json::Value;

use crate::Outlook;
use crate::facts::Facts;
use crate::finding::{Cause, Evidence, Finding, Step};
use crate::signs::events;

/// The garbage collector has reported an invalid owner reference of the last object of this name.
pub(super) fn owner_in_other_namespace(facts: &Facts, id: &ObjectId, note: &mut Finding) -> Option<Finding> {
    // A cluster-scoped object gets the same event, but the garbage collector leaves it alone.
    if note.cause != Cause::LastEvents || id.namespace.is_empty() {
        return None;
    }
    let events = events::about(facts, id);
    let last_uid = events.last()?.at("involvedObject.uid");
    let is_invalid =
        |it: &&Value| it["reason"] == "OwnerRefInvalidNamespace" && it.at("involvedObject.uid") == last_uid;
    events.iter().any(is_invalid).then(|| {
        let mut finding = Finding {
            evidence: std::mem::take(&mut note.evidence),
            ..Finding::new(Cause::InvalidOwner, vec![id.clone()])
        };
        finding.note(Evidence::OwnerElsewhere);
        finding.advise(Step::RecreateWithoutOwner);
        finding
    })
}

/// A namespace that was finalized by force is gone, but its objects are not.
pub(super) fn leftovers(facts: &Facts, id: &ObjectId, note: &mut Finding) -> Option<Finding> {
    if note.cause != Cause::LastEvents || !id.is("", "Namespace") {
        return None;
    }
    let leftovers = facts.leftovers(&id.name)?;
    let mut finding = Finding::new(Cause::MayHaveLeftovers, vec![id.clone()]);
    if !leftovers.objects.is_empty() {
        finding = Finding::new(Cause::LeftBehind, leftovers.objects.clone());
        finding.outlook = Outlook::Stuck;
        finding.note(Evidence::NamespaceGone(id.name.clone()));
        finding.advise(Step::CreateNamespace(id.name.clone()));
        finding.advise(Step::AskAboutContents(id.name.clone()));
    }
    if !leftovers.unlisted.is_empty() {
        finding.note(Evidence::UnlistedLeftovers(leftovers.unlisted.clone()));
    }
    (!finding.evidence.is_empty()).then_some(finding)
}

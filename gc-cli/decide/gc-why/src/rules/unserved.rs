//! Owner references that the garbage collector cannot look up, most often because their kind is not served.

use gc_api::json::Json;
use gc_api::{FOREGROUND_FINALIZER, ObjectExt, ObjectId};
use serde_json::Value;

use crate::Outlook;
use crate::case::{End, Living};
use crate::facts::{Answer, Facts, Question, Reason};
use crate::finding::{Cause, Destruction, Evidence, Finding, Price, Step, When, stuck_if};
use crate::time::REACTION_S;

/// Dependents that their owner waits for in a foreground deletion.
pub(super) fn blocking(End { facts, group, sample, .. }: &End<'_>) -> Vec<Finding> {
    if !matches!(&group.reason, Reason::NotDeleted(it) if it == FOREGROUND_FINALIZER) {
        return Vec::new();
    }
    let mut findings = Vec::new();
    for object in sample {
        let chain = group.chain_of(object.uid());
        for (owner, similar) in references(facts, object) {
            // If the parent has the UID, its kind is the one that was meant.
            let parent = chain.first().filter(|parent| parent.uid == owner.uid);
            findings.push(finding(facts, object, owner, parent.or(similar.as_ref())));
        }
        findings.extend(chain.first().and_then(|parent| out_of_scope(facts, object, parent)));
    }
    findings
}

/// A cluster-scoped dependent of `parent` that names an owner of a namespaced kind.
fn out_of_scope(facts: &Facts, object: &Value, parent: &ObjectId) -> Option<Finding> {
    let id = ObjectId::of(object);
    let is_namespaced = |id: &ObjectId| facts.kind_of(id).is_some_and(|kind| kind.namespaced);
    let owners = object.owners().iter().map(|reference| {
        let [api_version, kind, name, uid] =
            ["apiVersion", "kind", "name", "uid"].map(|it| reference.text(it));
        ObjectId::new(api_version, kind, "", name, uid)
    });
    let (index, owner) =
        owners.enumerate().find(|(_, owner)| id.namespace.is_empty() && is_namespaced(owner))?;
    let meant = (owner.uid == parent.uid && !is_namespaced(parent)).then(|| parent.clone());

    let mut finding = Finding::new(Cause::OwnerOutOfScope(owner.clone()), vec![id.clone()]);
    finding.outlook = Outlook::Stuck;
    finding.note(Evidence::Unserved { is_version: false, meant: meant.clone() });
    if let Some(meant) = meant {
        finding.prices.push(Price::known(When::KindCorrected, Destruction::Object));
        finding.advise(Step::CorrectReference { object: id, index, uid: owner.uid, meant });
    } else {
        finding.advise(Step::AskAboutOwners(id));
        finding.advise(Step::StopWaiting(parent.clone()));
    }
    Some(finding)
}

/// The references of an object that look like mistakes.
pub(super) fn mistakes(Living { facts, object, .. }: &Living<'_>) -> Vec<Finding> {
    let found = references(facts, object).iter().filter(|(_, similar)| similar.is_some());
    found.map(|(owner, similar)| finding(facts, object, owner, similar.as_ref())).collect()
}

fn references<'a>(facts: &'a Facts, object: &Value) -> &'a [(ObjectId, Option<ObjectId>)] {
    // The facts have only the preferred versions. Asking about the others reads all owners.
    let is_preferred = |reference: &Value| {
        let id = ObjectId::new(reference.text("apiVersion"), reference.text("kind"), "", "", "");
        facts.kind_of(&id).is_some_and(|it| it.object("", "") == id)
    };
    if object.owners().iter().all(is_preferred) {
        return &[];
    }
    match facts.ask(Question::Owners(ObjectId::of(object))) {
        Some(Answer::Owners(owners)) => &owners.unserved,
        _ => &[],
    }
}

fn finding(facts: &Facts, object: &Value, owner: &ObjectId, meant: Option<&ObjectId>) -> Finding {
    let id = ObjectId::of(object);
    let mut finding = Finding::new(Cause::UnservedOwner(owner.clone()), vec![id.clone()]);
    // gc-daemon looks an owner up in another version, so its dependent may be about to go.
    let is_version = facts.kind_of(owner).is_some();
    let deleted_s = || facts.read(meant?).ok()?.deleted_s();
    finding.outlook = stuck_if(!is_version || deleted_s().is_some_and(|it| REACTION_S <= facts.since(it)));
    finding.note(Evidence::Unserved { is_version, meant: meant.cloned() });
    let is_it = |it: &Value| it["uid"] == owner.uid.as_str() && it["kind"] == owner.kind.as_str();
    let index = object.owners().iter().position(is_it);
    match meant.zip(index) {
        Some((meant, index)) => {
            finding.prices.push(Price::known(When::KindCorrected, Destruction::Object));
            finding.advise(Step::CorrectReference {
                object: id,
                index,
                uid: owner.uid.clone(),
                meant: meant.clone(),
            });
        }
        None => finding.advise(Step::InstallOrDelete(id)),
    }
    finding
}

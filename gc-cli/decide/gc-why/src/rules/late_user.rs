//! Pods that became dependents during a foreground deletion, and that use a terminating claim.
//!
//! Both collectors look at the dependents again when one of them goes. The claim cannot go before the pod does.

use gc_api::json::Json;
use gc_api::{CLAIM_FINALIZER, FOREGROUND_FINALIZER, ObjectExt, ObjectId, claims_of};
use serde_json::Value;

use crate::case::Undeleted;
use crate::controller::find_controller;
use crate::facts::{CLAIMS, Facts};
use crate::finding::{Cause, Evidence, Finding, Price, Step, When, stuck_if};
use crate::time::REACTION_S;

pub(super) fn deadlocks(objects: &Undeleted<'_>) -> Vec<Finding> {
    let pods = objects.sample.iter().filter(|it| objects.is_garbage && ObjectId::of(it).is("", "Pod"));
    pods.filter_map(|pod| deadlock(objects.facts, pod)).collect()
}

fn deadlock(facts: &Facts, pod: &Value) -> Option<Finding> {
    let written_s = owners_written_s(pod)?;
    let claims = terminating_claims(facts, pod);
    if claims.is_empty() || pod.is_terminating() {
        return None;
    }
    let owner = *facts.waiting_owners(pod).first()?;
    let deleted_s = owner.deleted_s()?;
    // With an older reference, the pod is only in the collector's backlog. A newer pod has a rule of its own.
    if written_s < deleted_s || deleted_s < pod.created_s()? {
        return None;
    }
    let owner = ObjectId::of(owner);
    // A collector that starts deletes the pod.
    if find_controller(facts, FOREGROUND_FINALIZER, &owner).state().is_down() {
        return None;
    }
    let mut finding = Finding::new(Cause::LateUser(claims.clone()), vec![ObjectId::of(pod)]);
    finding.note(Evidence::LateReference(owner));
    finding.prices.extend(Price::finishing(When::PodGone, CLAIM_FINALIZER, &claims));
    finding.advise(Step::DeletePodWhenDone(ObjectId::of(pod)));
    finding.outlook = stuck_if(REACTION_S <= facts.since(written_s));
    Some(finding)
}

/// The last write by a field manager of the owner references. The server records no time for a single field.
fn owners_written_s(pod: &Value) -> Option<i64> {
    let writers =
        pod.managers().iter().filter(|it| it["fieldsV1"]["f:metadata"]["f:ownerReferences"].is_object());
    writers.filter_map(|it| it.time_s("time")).max()
}

fn terminating_claims(facts: &Facts, pod: &Value) -> Vec<ObjectId> {
    let uses = claims_of(pod).into_iter().filter(|used| !used.is_ephemeral);
    let claims = uses.flat_map(|used| facts.get(CLAIMS, pod.namespace(), &used.claim));
    claims.filter(|it| it.is_terminating() && it.has_finalizer(CLAIM_FINALIZER)).map(ObjectId::of).collect()
}

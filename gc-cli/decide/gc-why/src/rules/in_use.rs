//! Objects that nobody has deleted, and that use a terminating object.

use gc_api::json::Json;
use gc_api::{CLAIM_FINALIZER, FOREGROUND_FINALIZER, ObjectExt, ObjectId, VOLUME_FINALIZER, claims_of};
use gc_explain::FinalizerEntry;
use serde_json::Value;

use super::comeback::recreator;
use super::pod::{advise_on_node, has_stopped, is_shut_down, lost_node};
use super::stale_claims::claims_lost_at_zero;
use crate::Outlook;
use crate::case::End;
use crate::facts::{Facts, Reason};
use crate::finding::{
    Cause, Evidence, Finding, LostNode, Price, Removal, Step, When, stuck_if, with_waiting,
};
use crate::time::REACTION_S;
use crate::vendors::users_of;

pub(super) fn users(end: &End<'_>) -> Vec<Finding> {
    let End { facts, group, sample, .. } = end;
    let Reason::InUse(finalizer) = &group.reason else { return Vec::new() };
    let (mut finding, used) = (end.finding(Cause::InUse), group.holds.first());
    let entry = used.and_then(|it| FinalizerEntry::find_for_kind(finalizer, &it.kind, it.group()));
    finding.evidence.extend(entry.map(|it| Evidence::IfRemoved(Removal::Known(it))));
    if let Some(attachment) = sample.first().filter(|it| it["kind"] == "VolumeAttachment") {
        finding.quote_signs(facts, sample);
        attached(facts, &mut finding, attachment);
        return vec![finding];
    }
    let is_volume = [CLAIM_FINALIZER, VOLUME_FINALIZER].contains(&finalizer.as_str());
    finding.outlook = stuck_if(is_volume || facts.is_older(finding.since_s, REACTION_S));
    finding.prices.extend(Price::finishing(When::Unused, finalizer, used.cloned().as_slice()));
    if !is_volume {
        finding.quote_signs(facts, sample);
        // For these finalizers, the table's advice is about the users that were found.
        let is_about_users = used.is_some_and(|it| users_of(&it.kind, finalizer).is_some());
        finding.steps.extend(entry.filter(|_| is_about_users).map(|it| Step::Hint(it.known.fix)));
    }
    add_removal_of_users(facts, &mut finding, sample, used);
    vec![finding]
}

/// Pods that have stopped, and wait in a foreground deletion for a claim that waits for the pod.
pub(super) fn deadlocks(End { facts, group, sample, .. }: &End<'_>) -> Vec<Finding> {
    let explain = |pod: &&Value| {
        let claims = Some(awaited_claims(facts, pod)).filter(|it| !it.is_empty())?;
        let mut finding = Finding::new(Cause::Deadlock(claims.clone()), vec![ObjectId::of(pod)]);
        finding.note(Evidence::OwnsItsClaim);
        finding.prices.extend(Price::finishing(When::PodGone, CLAIM_FINALIZER, &claims));
        finding.advise(Step::LetPodGo(ObjectId::of(pod)));
        Some(Finding { outlook: Outlook::Stuck, since_s: pod.deleted_s(), ..finding })
    };
    sample.iter().filter(|_| group.reason == Reason::Containers).filter_map(explain).collect()
}

/// Only the claims of ephemeral volumes are released before their pod is gone.
pub(super) fn awaited_claims(facts: &Facts, pod: &Value) -> Vec<ObjectId> {
    if !is_shut_down(pod) || !pod.has_finalizer(FOREGROUND_FINALIZER) {
        return Vec::new();
    }
    let blocks = |it: &Value| it["uid"] == pod.uid() && it["blockOwnerDeletion"] == true;
    let uses = claims_of(pod).into_iter().filter(|used| !used.is_ephemeral);
    let claims = uses.flat_map(|used| facts.get("persistentvolumeclaims", pod.namespace(), &used.claim));
    claims.filter(|it| it.owners().iter().any(blocks)).map(ObjectId::of).collect()
}

fn add_removal_of_users(facts: &Facts, finding: &mut Finding, sample: &[&Value], used: Option<&ObjectId>) {
    let mut plain: Vec<ObjectId> = Vec::new();
    for user in sample {
        let owner = recreator(facts, user).filter(|it| !has_stopped(user) && Some(&ObjectId::of(it)) != used);
        match owner.map(|owner| (ObjectId::of(owner), owner)) {
            Some((id, owner)) if ["Deployment", "StatefulSet", "ReplicaSet"].contains(&id.kind.as_str()) => {
                let going =
                    with_waiting(facts, user).into_iter().chain(claims_lost_at_zero(facts, owner)).collect();
                finding.advise(Step::StopOwner { owner: id, going });
            }
            Some((owner, _)) => finding.advise(Step::ChangeOwner { owner, user: ObjectId::of(user) }),
            None => plain.push(ObjectId::of(user)),
        }
    }
    plain.sort_by(|a, b| a.namespace.cmp(&b.namespace));
    let have_stopped = sample.iter().all(|it| has_stopped(it) && it["kind"] == "Pod");
    for users in plain.chunk_by(|a, b| a.namespace == b.namespace) {
        finding.advise(Step::DeleteUsers { users: users.to_vec(), have_stopped });
    }
}

/// Kubernetes deletes a VolumeAttachment when the node no longer uses the volume. A user should not.
fn attached(facts: &Facts, finding: &mut Finding, attachment: &Value) {
    let (node, lost) = (attachment.text("spec.nodeName"), lost_node(facts, attachment));
    let is_attached = attachment["status"]["attached"] != false;
    finding.note(Evidence::Attached { node: node.into(), is_attached, lost });
    let Some(lost) = lost else {
        finding.advise(Step::FindMounts(node.into()));
        if !is_attached {
            finding.advise(Step::DeleteAttachment(ObjectId::of(attachment)));
        }
        return;
    };
    advise_on_node(finding, node, lost);
    if lost == LostNode::Gone {
        finding.advise(Step::Detach(ObjectId::of(attachment)));
    }
    finding.outlook = Outlook::Stuck;
}

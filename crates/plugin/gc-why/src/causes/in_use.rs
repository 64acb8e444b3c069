//! Objects that nobody has deleted, and that use a terminating object.

use gc_core::FOREGROUND_FINALIZER;
use gc_core::explain::{CLAIM_FINALIZER, FinalizerEntry, Outlook, VOLUME_FINALIZER};
use serde_json::Value;

use super::containers::{add_node_fixes, has_stopped, is_shut_down, lost_node};
use super::owners::recreator;
use super::stale_claims::claims_lost_at_zero;
use crate::command::Command;
use crate::context::Context;
use crate::facts::{Group, Holders, Missing};
use crate::finding::{Finding, Label, REACTION_S, stuck_if};
use crate::json::Json;
use crate::object::ObjectId;
use crate::price::with_waiting;

/// `finalizer` is that of the object in use.
pub(super) fn explain(cx: Context<'_>, group: &Group, finalizer: &str) -> Finding {
    let mut finding = cx.finding("InUse", group);
    let (sample, used) = (cx.sample(group), group.holds.first());
    let entry = used.and_then(|it| FinalizerEntry::find_for_kind(finalizer, &it.kind, it.group()));
    finding.row(Label::IfRemoved, entry.map_or("", |it| it.known.loss));
    if let Some(attachment) = sample.first().filter(|it| it["kind"] == "VolumeAttachment") {
        cx.add_signs(&mut finding, &sample);
        attached(cx, &mut finding, attachment);
        return finding;
    }
    let is_volume = [CLAIM_FINALIZER, VOLUME_FINALIZER].contains(&finalizer);
    let is_old = finding.since_s.is_some_and(|it| REACTION_S <= cx.facts.since(it));
    finding.outlook = stuck_if(is_volume || is_old);
    finding.finishes(
        "when nothing uses it any more",
        finalizer,
        used.map(std::slice::from_ref).unwrap_or_default(),
    );
    if !is_volume {
        cx.add_signs(&mut finding, &sample);
        finding.row(Label::Fix, entry.map_or("", |it| it.known.fix));
    }
    add_removal_of_users(cx, &mut finding, &sample);
    finding
}

/// A pod that has stopped, and waits in a foreground deletion for a claim that waits for the pod. Only the claims of
/// ephemeral volumes are released before their pod is gone.
pub(super) fn deadlock(cx: Context<'_>, pod: &Value) -> Option<Finding> {
    if !is_shut_down(pod) || !pod.has("metadata.finalizers", FOREGROUND_FINALIZER) {
        return None;
    }
    let id = ObjectId::of(pod);
    let blocks = |it: &Value| it["uid"] == id.uid.as_str() && it["blockOwnerDeletion"] == true;
    let names = pod.items("spec.volumes").iter().map(|it| it.text("persistentVolumeClaim.claimName"));
    let claims = names.filter_map(|name| cx.facts.get("persistentvolumeclaims", &id.namespace, name).ok());
    let claims: Vec<ObjectId> = claims
        .filter(|it| it.items("metadata.ownerReferences").iter().any(blocks))
        .map(ObjectId::of)
        .collect();
    if claims.is_empty() {
        return None;
    }
    let title = format!("{} and {} wait for each other", cx.name(pod), cx.names(&claims, 0));
    let mut finding = Finding::new("InUse", title, vec![id.clone()]);
    finding.row(Label::Reason, "the pod is deleted in the foreground, and uses a claim that it owns");
    finding.finishes("when the pod is gone", CLAIM_FINALIZER, &claims);
    finding.deletes("when the pod is gone", with_waiting(cx.facts, pod));
    finding.step(Label::Fix, "let the pod go first", Command::on("delete --cascade=background", &id));
    Some(Finding { outlook: Outlook::Stuck, since_s: pod.deleted_s(), ..finding })
}

/// Whether it is certain that nothing uses a claim or a volume which only has its protection finalizer as a cause.
pub(super) fn is_unused(cx: Context<'_>, object: &Value, finalizer: &str, holders: &Holders) -> bool {
    match (finalizer, object.text("kind")) {
        (CLAIM_FINALIZER, "PersistentVolumeClaim") => {
            !holders.forbidden.iter().chain(holders.broken.keys()).any(|it| it == "pods")
        }
        (VOLUME_FINALIZER, "PersistentVolume") => {
            let [namespace, name, uid] =
                ["namespace", "name", "uid"].map(|it| object.at("spec.claimRef").text(it));
            let claim = ObjectId::new("v1", "PersistentVolumeClaim", namespace, name, uid);
            name.is_empty() || cx.facts.read(&claim) == Err(Missing::Absent)
        }
        _ => false,
    }
}

fn add_removal_of_users(cx: Context<'_>, finding: &mut Finding, sample: &[&Value]) {
    let mut plain: Vec<ObjectId> = Vec::new();
    for user in sample {
        let owner = recreator(cx.facts, user).filter(|_| !has_stopped(user));
        let mut going = with_waiting(cx.facts, user);
        match owner.map(|owner| (ObjectId::of(owner), owner)) {
            Some((id, owner)) if ["Deployment", "StatefulSet", "ReplicaSet"].contains(&id.kind.as_str()) => {
                let name = id.shown(cx.namespace);
                let text = format!("stop {name}, whose pods come back if you delete them");
                finding.step(Label::Fix, text, Command::on("scale", &id).word("--replicas=0"));
                going.extend(claims_lost_at_zero(cx, owner));
                finding.deletes(format!("if you stop {name}"), going);
            }
            Some((id, _)) => {
                let name = id.shown(cx.namespace);
                let text = format!("change or delete {name}, which would create {} again", cx.name(user));
                finding.step(Label::Fix, text, Command::on("describe", &id));
                going.push(id);
                finding.deletes(format!("if you delete {name}"), going);
            }
            None => {
                plain.push(ObjectId::of(user));
                finding.deletes("if you delete what uses it", going);
            }
        }
    }
    if !plain.is_empty() {
        let text = match sample.iter().all(|it| has_stopped(it)) {
            true => "delete the finished pods, which still count as users; their logs go with them",
            false => "if you no longer need what uses it, delete that",
        };
        // `kubectl gc delete` shows what goes with an object, and asks first.
        let verb = if plain.iter().all(|it| it.is("", "Pod")) { "delete" } else { "gc delete" };
        finding.step(Label::Fix, text, Command::on_each(verb, &plain.iter().collect::<Vec<_>>()));
    }
}

/// Kubernetes deletes a VolumeAttachment when the node no longer uses the volume. A user should not.
fn attached(cx: Context<'_>, finding: &mut Finding, attachment: &Value) {
    let node = attachment.text("spec.nodeName");
    let attached = format!("the volume is attached to node {node}");
    if let Some(evidence) = lost_node(cx, attachment) {
        finding.row(Label::Reason, format!("{attached}, and {evidence}"));
        add_node_fixes(cx, finding, node);
        if cx.facts.get("nodes", "", node).is_err() {
            let text = "or, if the machine no longer exists, let the driver detach the volume";
            finding.step(Label::Fix, text, Command::on("delete", &ObjectId::of(attachment)));
        }
        finding.outlook = Outlook::Stuck;
    } else {
        finding.row(Label::Reason, attached);
        let pods = Command::new("get pods -A").word(&format!("--field-selector=spec.nodeName={node}"));
        finding.step(Label::Fix, "it is detached when no pod on that node mounts it any more", pods);
    }
}

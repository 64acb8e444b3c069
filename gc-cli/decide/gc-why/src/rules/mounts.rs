//! A volume or a bound claim whose disk cannot be attached or mounted. Its own status still looks healthy.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId, claims_of};
use gc_claims::{ClaimPhase, VolumeClaim};
use gc_volumes::{Phase, Volume};

use crate::facts::Facts;
use crate::finding::{Cause, Evidence, Finding};
use crate::signs::events;
use crate::signs::message::{Message, Source, Weight};
use crate::words::one_line;

/// The reasons of Kubernetes' events about the volumes of a pod.
const REASONS: [&str; 3] = ["FailedAttachVolume", "FailedMount", "FailedMapVolume"];
/// Each pod costs a request.
const PODS_MAX: usize = 3;

/// Adds the errors of its attachments, and of its pods that have not started, to the note about a claim or a volume.
pub(super) fn errors(facts: &Facts, id: &ObjectId, note: &mut Finding) -> Option<Finding> {
    if note.cause != Cause::About {
        return None;
    }
    if id.is("", "PersistentVolumeClaim") {
        let claim = VolumeClaim::new(facts.read(id).ok().filter(|claim| !claim.is_terminating())?);
        of_attachments(facts, claim.volume.filter(|_| claim.phase == Some(ClaimPhase::Bound))?, note);
        of_pods(facts, &id.namespace, &id.name, note);
    } else if id.is("", "PersistentVolume") {
        let volume = Volume::new(facts.read(id).ok()?);
        of_attachments(facts, volume.name, note);
        let claim = volume.claim.filter(|_| volume.phase == Phase::Bound)?;
        of_pods(facts, claim.namespace, claim.name, note);
    }
    None
}

fn of_attachments(facts: &Facts, volume: &str, note: &mut Finding) {
    let attachments = facts.select_unless_replayed("volumeattachments.storage.k8s.io", "", "", "");
    for attachment in attachments.unwrap_or_default() {
        if attachment.text("spec.source.persistentVolumeName") != volume {
            continue;
        }
        for field in ["attachError", "detachError"] {
            let text = one_line(attachment["status"][field].text("message"));
            if !text.is_empty() {
                let source = Source::Field(field.into());
                let message = Message { source, text, weight: Weight::None, since_s: None, is_current: true };
                note.note(Evidence::Message { message, objects: vec![ObjectId::of(attachment)] });
            }
        }
    }
}

fn of_pods(facts: &Facts, namespace: &str, claim: &str, note: &mut Finding) {
    let pods =
        facts.select_unless_replayed("pods", namespace, "", "status.phase=Pending").unwrap_or_default();
    let users = pods.iter().filter(|pod| claims_of(pod).iter().any(|used| used.claim == claim));
    let users = Vec::from_iter(users.map(ObjectId::of));
    for pod in users.iter().take(PODS_MAX) {
        for message in events::warnings(facts, pod) {
            if matches!(&message.source, Source::Event { reason, .. } if REASONS.contains(&reason.as_str())) {
                note.note(Evidence::Message { message, objects: vec![pod.clone()] });
            }
        }
    }
    if let Some(rest) = users.get(PODS_MAX..).filter(|rest| !rest.is_empty()) {
        note.note(Evidence::Unfollowed(rest.to_vec()));
    }
}

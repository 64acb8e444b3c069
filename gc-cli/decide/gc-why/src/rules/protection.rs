//! The admission policy of `deploy/protection.yaml`, which refuses to delete objects with a label.

use std::collections::BTreeSet;

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use gc_claims::VolumeClaim;
use gc_graph::Uid;
use gc_volumes::bound_claim;
use serde_json::Value;

use crate::Outlook;
use crate::case::{Living, Undeleted};
use crate::facts::{Facts, Missing};
use crate::finding::{Cause, Evidence, Finding, Step, stuck_if};
use crate::marks::{PROTECTION_LABEL, PROTECTION_POLICY as POLICY};

/// The name of the policy that refuses to delete the claim of a labelled volume, and of its binding.
const CLAIMS_POLICY: &str = "gc-daemon-protection-claims";

/// Whether the policy and its binding are installed. `None` if they cannot be read.
pub fn is_protection_installed(facts: &Facts) -> Option<bool> {
    is_installed(facts, POLICY)
}

fn is_installed(facts: &Facts, name: &str) -> Option<bool> {
    if !facts.kinds().iter().any(|it| it.kind == "ValidatingAdmissionPolicy") {
        return Some(false);
    }
    let found = ["validatingadmissionpolicies", "validatingadmissionpolicybindings"]
        .map(|it| facts.get(&format!("{it}.admissionregistration.k8s.io"), "", name));
    match found {
        [Ok(_), Ok(binding)] => Some(binding.has("spec.validationActions", "Deny")),
        [Err(Missing::Absent), _] | [_, Err(Missing::Absent)] => Some(false),
        _ => None,
    }
}

/// Whether the policy of this version, if it is installed, refuses to delete this full object.
pub fn has_protection_label(object: &Value) -> bool {
    let id = ObjectId::of(object);
    // Endpoints inherit the labels of their Service, and the API server exempts policies from policies.
    let is_exempt = id.is("", "Endpoints")
        || id.is("discovery.k8s.io", "EndpointSlice")
        || id.kind.starts_with("ValidatingAdmissionPolicy");
    is_labelled(object) && !object.is_terminating() && !is_exempt
}

fn is_labelled(object: &Value) -> bool {
    object.label(PROTECTION_LABEL).unwrap_or_default().eq_ignore_ascii_case("true")
}

/// Whether the installed policy refuses to delete this full object because of its own label. `None` if it has the
/// label, and the policy cannot be read.
pub fn is_protected(facts: &Facts, object: &Value) -> Option<bool> {
    if !has_protection_label(object) || !is_protection_installed(facts)? {
        return Some(false);
    }
    // The policy of earlier versions selects exactly the value `true`.
    let policy = facts.get("validatingadmissionpolicies.admissionregistration.k8s.io", "", POLICY).ok()?;
    let is_exact = policy.at("spec.matchConstraints.objectSelector.matchLabels").is_object();
    Some(!is_exact || object.label(PROTECTION_LABEL) == Some("true"))
}

/// The claims that the installed policy refuses to delete because of the label of their volume, each with that volume.
/// Empty if the policy or the volumes cannot be read.
pub(crate) fn claims_of_protected_volumes(facts: &Facts) -> Vec<(Uid, ObjectId)> {
    if is_installed(facts, CLAIMS_POLICY) != Some(true) {
        return Vec::new();
    }
    let volumes = facts.select("persistentvolumes", "", PROTECTION_LABEL, "").unwrap_or_default().iter();
    volumes
        .filter(|volume| is_labelled(volume))
        .filter_map(|volume| Some((bound_claim(volume)?, ObjectId::of(volume))))
        .collect()
}

/// The objects among `objects` whose deletion the installed policies certainly refuse, so that their data stays. It
/// has no volumes: a provisioner deletes the disk before it asks to delete the volume.
pub fn protected_objects(facts: &Facts, objects: &[ObjectId]) -> Vec<Uid> {
    let mut protected = Vec::new();
    if objects.iter().any(|id| id.is("", "PersistentVolumeClaim")) {
        protected.extend(claims_of_protected_volumes(facts).into_iter().map(|(claim, _)| claim));
    }
    if is_protection_installed(facts) == Some(true) {
        let others = objects.iter().filter(|id| !id.is("", "PersistentVolume"));
        let lists: BTreeSet<(String, &str)> =
            others.filter_map(|id| Some((facts.kind_of(id)?.resource(), id.namespace.as_str()))).collect();
        let labelled = lists
            .iter()
            .filter_map(|(resource, namespace)| facts.select(resource, namespace, PROTECTION_LABEL, "").ok());
        let labelled = labelled.flatten().filter(|object| is_protected(facts, object) == Some(true));
        protected.extend(labelled.map(|object| object.graph_uid()));
    }
    let members: BTreeSet<Uid> = objects.iter().map(|id| Uid::new(&id.uid)).collect();
    protected.retain(|uid| members.contains(uid));
    protected
}

/// The label of a claim does not cover its volume.
pub(super) fn unlabelled_volume(
    Living { facts, object: claim, owners, is_doomed }: &Living<'_>,
) -> Vec<Finding> {
    if owners.is_garbage
        || *is_doomed
        || claim["kind"] != "PersistentVolumeClaim"
        || is_protected(facts, claim) != Some(true)
    {
        return Vec::new();
    }
    let volume = facts.get("persistentvolumes", "", VolumeClaim::new(claim).volume.unwrap_or_default()).ok();
    let ids = volume.filter(|it| !is_labelled(it) && !it.is_terminating()).map(ObjectId::of).into_iter();
    ids.map(|id| Finding {
        steps: vec![Step::ProtectVolume(id.clone())],
        ..Finding::new(Cause::UnlabelledVolume, vec![id])
    })
    .collect()
}

pub(super) fn by_volume(Undeleted { facts, objects, .. }: &Undeleted<'_>) -> Vec<Finding> {
    if !objects.iter().any(|id| id.is("", "PersistentVolumeClaim")) {
        return Vec::new();
    }
    let (claims, labelled): (Vec<ObjectId>, Vec<ObjectId>) = claims_of_protected_volumes(facts)
        .into_iter()
        .filter_map(|(claim, volume)| {
            Some((objects.iter().find(|id| Uid::new(&id.uid) == claim)?.clone(), volume))
        })
        .unzip();
    let mut finding = Finding::new(Cause::Protected { is_by_volume: true }, claims);
    finding.note(Evidence::VolumePolicy(CLAIMS_POLICY));
    finding.advise(Step::Unprotect { labelled, is_volume: true });
    Vec::from_iter((!finding.objects.is_empty()).then_some(Finding { outlook: Outlook::Stuck, ..finding }))
}

pub(super) fn by_own_label(objects: &Undeleted<'_>) -> Vec<Finding> {
    Vec::from_iter(labelled(objects))
}

fn labelled(Undeleted { facts, objects, sample, .. }: &Undeleted<'_>) -> Option<Finding> {
    let mut found: Vec<&Value> = sample.iter().copied().filter(|it| has_protection_label(it)).collect();
    let is_more = sample.len() < objects.len();
    let is_installed = (is_more || !found.is_empty()).then(|| is_protection_installed(facts))?;
    if is_more && is_installed == Some(true) {
        let mut lists: Vec<(String, &str)> = objects
            .iter()
            .filter_map(|it| Some((facts.kind_of(it)?.resource(), it.namespace.as_str())))
            .collect();
        lists.sort_unstable();
        lists.dedup();
        // Snapshots of earlier versions have only the answer for the value `true`.
        let exact = format!("{PROTECTION_LABEL}=true");
        let listed = lists.iter().filter_map(|(resource, namespace)| {
            let all = facts.select(resource, namespace, PROTECTION_LABEL, "").ok();
            all.or_else(|| facts.stored_list(resource, namespace, &exact))
        });
        let is_member = |it: &&Value| has_protection_label(it) && objects.iter().any(|id| id.uid == it.uid());
        found.extend(listed.flatten().filter(is_member));
    }
    found.retain(|object| is_protected(facts, object) != Some(false));
    let mut ids: Vec<ObjectId> = found.iter().map(|it| ObjectId::of(it)).collect();
    ids.sort_unstable();
    ids.dedup();
    if ids.is_empty() || is_installed == Some(false) {
        return None;
    }
    let mut finding = Finding::new(Cause::Protected { is_by_volume: false }, ids.clone());
    finding.note(Evidence::Policy { name: POLICY, is_installed: is_installed.is_some() });
    finding.advise(Step::Unprotect { labelled: ids, is_volume: false });
    // Nothing keeps an object in a namespace that is being deleted.
    let mut kept = found.iter().filter(|it| facts.closed_namespace(it.namespace()).is_none());
    if let Some((object, owner)) = kept.find_map(|it| Some((it, it.owners().first()?))) {
        finding.advise(Step::Disown { object: ObjectId::of(object), owner_uid: owner.text("uid").into() });
    }
    Some(Finding { outlook: stuck_if(is_installed.is_some()), ..finding })
}

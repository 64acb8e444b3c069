//! What a user who may not read volumes hands over to an administrator.

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_print::Command;
use gc_restore::Restore;
use gc_volumes::Advice;
use serde_json::Value;

use super::again::Arguments;
use crate::cluster::Cluster;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::volumes::MountingPods;

const PROVISIONER: &str = "volume.kubernetes.io/storage-provisioner";

/// The urgent step, for the volumes of terminating claims. `undo` prints it before its plan.
pub(super) fn advise_retaining(cluster: &Cluster, restore: &Restore, out: &mut Report<'_>) {
    let going = restore.going();
    let mut claims = restore.claims_with_hidden_volumes();
    claims.retain(|claim| going.iter().any(|object| object.reference() == claim.reference()));
    let objects: Vec<&Value> = going
        .iter()
        .filter(|object| claims.iter().any(|claim| claim.reference() == object.reference()))
        .collect();
    if !objects.is_empty() {
        let mounting_pods =
            MountingPods::in_namespaces(cluster, claims.iter().map(|claim| &*claim.namespace));
        let is_held = claims.iter().all(|claim| {
            let pods = mounting_pods.of(&claim.namespace, &claim.name).unwrap_or_default();
            pods.iter().any(|pod| !restore.is_saved(&pod.reference()))
        });
        urge_retaining("The volumes may go with their claims.", &objects, is_held, out);
    }
}

/// `is_held` says whether each of the whole `claims` has a pod that runs on.
pub(crate) fn urge_retaining(danger: &str, claims: &[&Value], is_held: bool, out: &mut Report<'_>) {
    let step = if is_held {
        "Stop no pod before an administrator has run:"
    } else {
        "Hurry, because pods are stopping already. Have an administrator run at once:"
    };
    // The patch that records the policy needs a volume with annotations.
    let are_provisioned = claims.iter().all(|claim| claim.annotation(PROVISIONER).is_some());
    let advice = if are_provisioned { Advice::RetainForRescue } else { Advice::Retain };
    let volumes = Vec::from_iter(claims.iter().filter_map(|claim| VolumeClaim::new(claim).volume));
    out.advise(&format!("{danger} {step}"), Command::patch_volumes(&volumes, &advice).for_other_user());
}

/// Returns whether a claim is left to the administrator. The command has the file, because the API server forgets the
/// deletion within minutes. It lacks the flags for the cluster, which have the credentials of this user.
pub(super) fn hand_over(restore: &Restore, arguments: &Arguments, out: &mut Report<'_>) -> bool {
    let claims = restore.claims_with_hidden_volumes();
    if claims.is_empty() {
        return false;
    }
    let text = format!(
        "Only an administrator can bring back the disk of {}, if it still exists. Hand over the file, and this command:",
        out.style.list(claims.iter().map(|claim| &claim.name))
    );
    let command = arguments.command().for_other_user();
    out.conclude(Finding::new(Topic::Warning, text).with([command]));
    true
}

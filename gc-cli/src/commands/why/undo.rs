//! When `why` offers `undo` for an object that exists.

use gc_api::ObjectExt;
use gc_core::explain::CLAIM_FINALIZER;
use gc_loss::volume::{Volume, keys};
use gc_print::Command;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::commands::shared::volumes::expiry;
use crate::output::report::Report;
use crate::select::selector::Selected;

/// These deletions wait because data is in use, so the fix that follows is the one that loses it.
pub(super) fn offer_first(selected: &[Selected], out: &mut Report<'_>) {
    let has_data = |object: &&Value| {
        let is_claim =
            object.finalizers().any(|name| name == CLAIM_FINALIZER) && object["status"]["phase"] == "Bound";
        object.is_terminating() && (is_claim || gc_restore::is_deletion_refused(object))
    };
    let objects = Vec::from_iter(selected.iter().filter_map(|it| it.object.as_ref()).filter(has_data));
    let Some(first) = objects.first() else { return };
    let mut command = Command::plugin("undo");
    if objects.iter().all(|object| object.namespace() == first.namespace()) {
        command = command
            .words(objects.iter().map(|it| it.reference().type_and_name()))
            .namespace(first.namespace());
    }
    out.advise("If this deletion is a mistake, stop or delete nothing, and run at once:", command);
}

/// A claim or a namespace that a sync has made again looks healthy, while its old disks expire.
pub(super) fn name_old_disks(cluster: &Cluster, selected: &[Selected], out: &mut Report<'_>) {
    let [Selected { target, .. }] = selected else { return };
    let (namespace, claim) = match &*target.resource.to_string() {
        "namespaces" => (&target.name, None),
        "persistentvolumeclaims" => (&target.namespace, Some(&target.name)),
        _ => return,
    };
    // The answer is complete without this, and a tenant may not list volumes.
    let path = format!("/api/v1/persistentvolumes?labelSelector={}%3Dkept&resourceVersion=0", keys::LABEL);
    let objects = cluster.list_objects(&path).unwrap_or_default();
    let mut volumes = Vec::from_iter(objects.iter().map(Volume::new));
    volumes.retain(|volume| {
        volume
            .claim
            .is_some_and(|old| old.namespace == namespace && claim.is_none_or(|name| old.name == name))
    });
    if let Some(sentence) = expiry(&volumes, cluster.now_s(), out.style) {
        out.todo(&format!("{sentence} To bring it back:"), Command::plugin("undo").namespace(namespace));
    }
}

//! When `why` offers `undo` for an object that exists.

use std::cell::OnceCell;

use gc_api::{CLAIM_FINALIZER, ObjectExt, Target, VOLUME_FINALIZER};
use gc_claims::{ClaimPhase, VolumeClaim};
use gc_client::ListQuery;
use gc_print::Command;
use gc_undo::Record;
use gc_volumes::{Volume, keys};
use serde_json::Value;

use crate::cluster::{Cluster, Lookup, map_in_parallel};
use crate::output::report::Report;
use crate::select::selector::Selected;
use crate::volumes::expiry;

/// `kubectl gc deleted` lists the deletions of this period, and offers to take them back.
const RECENT_S: i64 = 3_600;

/// These deletions wait because data is in use, so the fix that follows is the one that loses it.
pub(super) fn offer_first(cluster: &Cluster, selected: &[Selected], out: &mut Report<'_>) {
    offer_deleted_volumes(cluster, selected, out);
    let text = "If this deletion is a mistake, stop or delete nothing, and run at once:";
    let objects = Vec::from_iter(objects(selected).filter(|object| is_losing_data(object)));
    if !objects.is_empty() {
        out.advise(text, command(&objects));
    } else if let [Selected { target, .. }] = selected
        && target.resource.kind == "PersistentVolumeClaim"
        && is_terminating_namespace(cluster, &target.namespace)
    {
        // A namespace deletes its claims only after its pods.
        out.advise(text, Command::plugin("undo").word(&format!("namespace/{}", target.namespace)));
    }
}

/// Kubernetes says that the data of such a claim is lost, but it knows only that the volume is gone.
fn offer_deleted_volumes(cluster: &Cluster, selected: &[Selected], out: &mut Report<'_>) {
    let claims =
        objects(selected).filter(|object| object.is("", "PersistentVolumeClaim")).map(VolumeClaim::new);
    let lost = claims.filter(|claim| claim.phase == Some(ClaimPhase::Lost)).filter_map(|claim| claim.volume);
    let absent = map_in_parallel(lost.collect(), |name| {
        matches!(cluster.look_up("", "persistentvolumes", "", name), Lookup::Absent)
            .then(|| format!("pv/{name}"))
    });
    let volumes = Vec::from_iter(absent.into_iter().flatten());
    if !volumes.is_empty() {
        let text = "The volume was deleted, but its disk may still exist. To get it back, keep the claim, and run at once:";
        out.advise(text, Command::plugin("undo").words(volumes));
    }
}

/// Any other recent deletion can be taken back too.
pub(super) fn offer_last(cluster: &Cluster, selected: &[Selected], out: &mut Report<'_>) {
    let recent =
        Vec::from_iter(objects(selected).filter(|object| is_recent_deletion(object, cluster.now_s())));
    if !recent.is_empty() && !objects(selected).any(is_losing_data) {
        out.advise("If this deletion is a mistake:", command(&recent));
    }
}

fn is_recent_deletion(object: &Value, now_s: i64) -> bool {
    // The diagnosis of a volume in the trash has the command already, for its claim.
    let is_in_trash = object.is("", "PersistentVolume") && Volume::new(object).is_in_trash;
    Some(now_s - RECENT_S) <= object.deleted_s() && !Record::listed(object, 0).is_routine && !is_in_trash
}

fn objects(selected: &[Selected]) -> impl Iterator<Item = &Value> {
    selected.iter().filter_map(|it| it.object.as_ref())
}

fn is_losing_data(object: &Value) -> bool {
    let is_protected = object.finalizers().any(|name| [CLAIM_FINALIZER, VOLUME_FINALIZER].contains(&name));
    let is_in_use = is_protected && object["status"]["phase"] == "Bound";
    object.is_terminating() && (is_in_use || gc_restore::is_deletion_refused(object))
}

/// The answer is complete without this, and a tenant may not read namespaces.
fn is_terminating_namespace(cluster: &Cluster, name: &str) -> bool {
    let Some(namespaces) = cluster.built_in("", "namespaces") else { return false };
    cluster.get_metadata(namespaces, "", name).for_advice().is_some_and(|namespace| namespace.being_deleted)
}

/// Names the objects if they are in one namespace. Otherwise `undo` lets the user choose.
fn command(objects: &[&Value]) -> Command {
    let namespace = objects.first().map_or("", |first| first.namespace());
    if objects.iter().any(|object| object.namespace() != namespace) {
        return Command::plugin("undo");
    }
    Command::plugin("undo")
        .words(objects.iter().map(|it| it.reference().type_and_name()))
        .namespace(namespace)
}

pub(super) fn can_have_old_disks(target: &Target) -> bool {
    ["namespaces", "persistentvolumeclaims"].contains(&&*target.resource.to_string())
}

/// The volumes in the trash. They are listed once, if an answer needs them.
pub(super) type KeptVolumes = OnceCell<Vec<Value>>;

/// A claim or a namespace that a sync has made again looks healthy, while its old disks expire.
pub(super) fn name_old_disks(cluster: &Cluster, target: &Target, kept: &KeptVolumes, out: &mut Report<'_>) {
    let (namespace, claim) = match &*target.resource.to_string() {
        "namespaces" => (&target.name, None),
        "persistentvolumeclaims" => (&target.namespace, Some(&target.name)),
        _ => return,
    };
    let Some(resource) = cluster.built_in("", "persistentvolumes") else { return };
    let query =
        ListQuery { labels: &format!("{}=kept", keys::LABEL), may_be_stale: true, ..ListQuery::default() };
    let objects = kept.get_or_init(|| cluster.list_whole(resource, query).for_advice().unwrap_or_default());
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

//! What the user is told about the rescued disks: in the plan, at the safe point, and at the end.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_loss::volume::{Phase, Volume, keys};
use gc_print::Command;
use gc_restore::snapshots::{guarded_volume, is_cut};
use gc_restore::{Action, Entry, Handover, Key, Reason, Restore};
use serde_json::Value;

use super::print::is_storage;
use crate::cluster::Cluster;
use crate::commands::shared::mounts::pods_of;
use crate::commands::shared::safe_point::{
    Disk, State, ambiguity, claim_names, list_snapshots, removal_commands,
};
use crate::commands::shared::volumes::replica_risk;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;

pub(super) fn show_plan(disks: &[Disk], out: &mut Report<'_>) {
    let classes: BTreeSet<String> =
        disks.iter().filter_map(|disk| Some(disk.class.as_ref()?.name().into())).collect();
    if !classes.is_empty() {
        out.tell(&format!(
            "Take a snapshot of {} (class {}) before the application starts, and retain it with its volume; --no-snapshot leaves that out.",
            claim_names(disks.iter().filter(|disk| disk.class.is_some()), out.style),
            out.style.list(&classes)
        ));
    }
}

/// Says what the application can do to the `disks` that have just reached the safe point.
pub(super) fn show_risks(disks: &[&Disk], out: &mut Report<'_>) {
    let mut sentences = Vec::from_iter(ambiguity(disks.iter().copied()));
    let unconfirmed = disks.iter().find_map(|disk| match &disk.state {
        State::Unconfirmed(cause) => Some(format!("The snapshot of {} is unconfirmed: {cause}.", disk.claim)),
        _ => None,
    });
    let doubt = if unconfirmed.is_some() { "what may be " } else { "" };
    sentences.extend(unconfirmed);
    let only_copies = claim_names(disks.iter().copied().filter(|disk| disk.state != State::Cut), out.style);
    if !only_copies.is_empty() {
        sentences.push(format!(
            "The application is about to get {doubt}the only copy of the data in {only_copies}."
        ));
    }
    sentences.extend(replica_risk(disks.iter().map(|disk| &*disk.claim)).map(String::from));
    if !sentences.is_empty() {
        out.tell(&sentences.join(" "));
    }
}

/// A status that the restore has written says nothing about the application, but its pods do.
pub(super) fn name_unstarted(
    cluster: &Cluster,
    handovers: &[Handover],
    result: &[Entry],
    out: &mut Report<'_>,
) {
    let with_status =
        result.iter().filter(|entry| entry.remarks.iter().any(|it| it.kind == Reason::StatusRestored));
    for Entry { key, .. } in with_status {
        let own = handovers.iter().filter(|handover| handover.receivers.contains(key));
        let claims: Vec<&Key> = own.map(|handover| &handover.claim).collect();
        let is_unused =
            |claim: &&Key| pods_of(cluster, &claim.namespace, &claim.name).is_none_or(|it| it.is_empty());
        if let Some(first) = claims.first().filter(|_| claims.iter().all(is_unused)) {
            let text = format!(
                "No pod was seen on the disks of {key} yet, whatever its restored status says. Check that they come:"
            );
            out.todo(&text, Command::kubectl("get pods").namespace(&first.namespace));
        }
    }
}

/// Prints the commands that end the safe points of this restore's disks, also those that earlier runs have taken.
pub(super) fn advise_clean_up(
    cluster: &Cluster,
    restore: &Restore,
    disks: &[Disk],
    result: &[Entry],
    out: &mut Report<'_>,
) {
    // The rescue goes on while a claim or its application is not complete.
    if result.iter().any(|entry| entry.action == Action::Fail) {
        return;
    }
    let planned: Vec<&Disk> = disks.iter().filter(|disk| disk.class.is_some()).collect();
    let mut volumes = restore.surviving_volumes();
    volumes.extend(
        planned.iter().filter(|disk| disk.state == State::Cut).map(|disk| disk.volume.name().to_owned()),
    );
    if volumes.is_empty() {
        return;
    }
    let claims = result.iter().filter(|entry| is_storage(entry) && !entry.key.namespace.is_empty());
    let mut namespaces: BTreeSet<&str> = claims.map(|claim| &*claim.key.namespace).collect();
    namespaces.extend(planned.iter().map(|disk| &*disk.namespace));
    let mut snapshots = list_snapshots(cluster, namespaces.into_iter()).objects;
    snapshots.retain(|object| guarded_volume(object).is_some_and(|name| volumes.contains(name)));

    name_earlier_snapshots(&snapshots, disks, out);

    let mut retained: BTreeSet<&str> = snapshots.iter().filter_map(guarded_volume).collect();
    retained.extend(planned.iter().map(|disk| disk.volume.name()));
    retained
        .retain(|name| gets_policy_back(&cluster.read_built_in("", "persistentvolumes", "", name), result));
    let effect = match (snapshots.is_empty(), retained.is_empty()) {
        (true, true) => return,
        (true, false) => "puts the reclaim policy back",
        (false, true) => "destroys the snapshots",
        (false, false) => "destroys the snapshots, and puts the reclaim policy back",
    };
    let mut commands = removal_commands(&snapshots);
    commands
        .extend(retained.iter().map(|name| Command::kubectl("get pv").mergeable(name).piped_to_restore()));
    out.conclude(
        Finding::new(Topic::Todo, format!("When you have checked the data, this {effect}:")).with(commands),
    );
}

/// A finalizer can have erased a disk before its latest snapshot, and the clean-up destroys the earlier ones too.
fn name_earlier_snapshots(snapshots: &[Value], disks: &[Disk], out: &mut Report<'_>) {
    let latest: Vec<&str> = disks.iter().filter_map(|disk| Some(disk.snapshot.as_ref()?.name())).collect();
    let mut earlier = Vec::new();
    for content in
        snapshots.iter().filter(|object| object.kind() == "VolumeSnapshotContent" && is_cut(object))
    {
        let is_handed_over = disks.iter().any(|disk| guarded_volume(content) == Some(disk.volume.name()));
        if is_handed_over && !latest.contains(&content.text("spec.volumeSnapshotRef.name")) {
            earlier.push(content.name().to_owned());
        }
    }
    if !earlier.is_empty() {
        let text = format!(
            "If data is missing, go back to the earlier snapshots in {}, as docs/volumes.md describes.",
            out.style.list(&earlier)
        );
        out.conclude(Finding::new(Topic::Todo, text));
    }
}

/// Whether the plugin has retained a whole volume that is in use, and no warning gives another reason to keep it so.
fn gets_policy_back(object: &Value, result: &[Entry]) -> bool {
    let volume = Volume::new(object);
    let Some(claim) = volume.claim else { return false };
    let entries = result.iter().filter(|it| it.key.namespace == claim.namespace && it.key.name == claim.name);
    let is_threatened =
        entries.flat_map(|entry| &entry.remarks).any(|it| it.kind == Reason::StillRetained && it.is_warning);
    volume.phase == Phase::Bound && object.annotation(keys::EARLIER_POLICY).is_some() && !is_threatened
}

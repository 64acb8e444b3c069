//! What the user is told about the rescued disks: in the plan, at the safe point, and at the end.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_print::Command;
use gc_restore::{Account, Action, Entry, Handover, Key, Outcome, Reason, Restore};

use super::plan::Plan;
use crate::cluster::Cluster;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::safe_point::{Disk, State, ambiguity, claim_names};
use crate::volumes::MountingPods;
use crate::volumes::replica_risk;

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

/// Before the question, because the user may want to create a VolumeSnapshotClass first.
pub(super) fn name_disks_without_class(disks: &[Disk], out: &mut Report<'_>) {
    let without_class = disks.iter().filter(|disk| disk.class.is_none());
    let names = claim_names(without_class.clone().filter(|disk| disk.volume.is_null()), out.style);
    if !names.is_empty() {
        out.tell(&format!("The PV of {names} is gone or cannot be read, so no snapshot can be taken."));
    }
    let names = claim_names(without_class.filter(|disk| !disk.volume.is_null()), out.style);
    if !names.is_empty() {
        out.tell(&format!("No VolumeSnapshotClass fits {names}, so no snapshot can be taken."));
    }
}

/// The action of a plan whose objects are all back. `None` if no disk waits for its safe point.
pub(super) fn question(disks: &[Disk]) -> Option<&'static str> {
    if disks.is_empty() {
        return None;
    }
    let has_class = disks.iter().any(|disk| disk.class.is_some());
    Some(if has_class { "take the snapshots" } else { "continue the rescue" })
}

/// A sentence about the pods that run on these disks now. `None` if the lists show none.
fn users<'a>(
    cluster: &Cluster,
    disks: impl Iterator<Item = &'a Disk> + Clone,
    style: &Style,
) -> Option<String> {
    let mounting_pods = MountingPods::in_namespaces(cluster, disks.clone().map(|disk| &*disk.namespace));
    let mut names = BTreeSet::new();
    for disk in disks {
        let Some(pods) = mounting_pods.of(&disk.namespace, &disk.claim) else {
            return Some("Whether a pod runs on the disks already is unknown.".into());
        };
        let running = pods
            .iter()
            .filter(|pod| !matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed")));
        names.extend(running.map(|pod| format!("pod/{}", pod.name())));
    }
    (!names.is_empty()).then(|| {
        format!("The disks are in use already, and may have been changed by {}.", style.list(&names))
    })
}

/// Says what the application can do to the `disks` that have just reached the safe point.
pub(super) fn show_risks(cluster: &Cluster, disks: &[&Disk], is_declined: bool, out: &mut Report<'_>) {
    let mut sentences = Vec::from_iter(ambiguity(disks.iter().copied()));
    let unconfirmed = disks.iter().find_map(|disk| match &disk.state {
        State::Unconfirmed(cause) => Some(format!("The snapshot of {} is unconfirmed: {cause}.", disk.claim)),
        _ => None,
    });
    let doubt = if unconfirmed.is_some() { "what may be " } else { "" };
    sentences.extend(unconfirmed);
    let only_copies = claim_names(disks.iter().copied().filter(|disk| disk.state != State::Cut), out.style);
    if !only_copies.is_empty() {
        let verb = if is_declined { "will" } else { "would" };
        sentences.push(format!("The application {verb} get {doubt}the only copy of {only_copies}."));
    }
    sentences.extend(users(cluster, disks.iter().copied(), out.style));
    sentences.extend(replica_risk(disks.iter().map(|disk| &*disk.claim)).map(String::from));
    if !sentences.is_empty() {
        out.tell(&sentences.join(" "));
    }
}

/// After a stop at the safe point.
pub(super) fn advise_continuing(cluster: &Cluster, plan: &Plan<'_>, out: &mut Report<'_>) {
    let users = users(cluster, plan.disks.iter(), out.style);
    let users = users.unwrap_or_else(|| "No pod runs on the disks at the moment.".into());
    if plan.settings.no_snapshot {
        out.todo(&format!("{users} When you have copied the data, continue:"), plan.arguments.command());
        return;
    }
    out.todo(&format!("{users} When a snapshot can be taken, continue:"), plan.arguments.command());
    if plan.disks.iter().any(Disk::lacks_snapshot) {
        let text = "Or copy the data yourself, because the application can overwrite it, and go on without a snapshot:";
        out.todo(text, plan.arguments.without_snapshots());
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
    let claims_of = |application: &Key| {
        let own = handovers.iter().filter(|handover| handover.receivers.contains(application));
        Vec::from_iter(own.map(|handover| &handover.claim))
    };
    let namespaces =
        with_status.clone().flat_map(|entry| claims_of(&entry.key)).map(|claim| &*claim.namespace);
    let mounting_pods = MountingPods::in_namespaces(cluster, namespaces);
    for Entry { key, .. } in with_status {
        let claims = claims_of(key);
        let is_unused =
            |claim: &&Key| mounting_pods.of(&claim.namespace, &claim.name).is_none_or(|it| it.is_empty());
        if let Some(first) = claims.first().filter(|_| claims.iter().all(is_unused)) {
            let text = format!(
                "No pod was seen on the disks of {key} yet, whatever its restored status says. Check that they come:"
            );
            out.todo(&text, Command::kubectl("get pods").namespace(&first.namespace));
        }
    }
}

/// Prints the command that ends the rescue, also for the disks that earlier runs have brought back.
pub(super) fn advise_finishing(plan: &Plan<'_>, account: &Account, out: &mut Report<'_>) {
    let Plan { restore, disks, handovers, arguments, .. } = plan;
    let result = &account.entries;
    // The rescue goes on while a claim or its application is not complete. A warning has the command with its condition.
    let mut remarks = result.iter().flat_map(|entry| &entry.remarks);
    if result.iter().any(|entry| entry.action == Action::Fail)
        || remarks.any(|remark| remark.kind == Reason::StillRetained && remark.is_warning)
    {
        return;
    }
    let mut namespaces = restore.open_rescues();
    let started = disks.iter().zip(handovers).filter(|(_, handover)| !handover.receivers.is_empty());
    namespaces.extend(started.filter(|(disk, _)| disk.snapshot.is_some()).map(|(disk, _)| &*disk.namespace));
    let command = match Vec::from_iter(namespaces)[..] {
        [] => return,
        [namespace] => Command::plugin("undo --finish").namespace(namespace),
        _ => arguments.finish(),
    };
    let claims = || account.claims.iter().filter(|claim| claim.outcome != Outcome::Lost);
    let retained = if !disks.is_empty() || claims().any(|claim| !claim.is_from_snapshot) {
        "old disks"
    } else if claims().any(|claim| claim.outcome == Outcome::Restored) {
        "new disks"
    } else {
        "snapshots"
    };
    out.todo(
        &format!("The {retained} stay retained. When you have checked the data, finish the rescue:"),
        command,
    );
}

/// Before the question. etcd's operator was seen to found a second cluster in that moment.
pub(super) fn advise_stopping_operators(restore: &Restore, out: &mut Report<'_>) {
    let names: Vec<String> = restore.racing_with_operators().into_iter().map(Key::to_string).collect();
    if !names.is_empty() {
        out.tell(&format!(
            "First scale down the operator of {}, unless it serves a webhook for it, and start it again afterwards. If it acts before the status is back, it can set the application up anew.",
            out.style.list(&names)
        ));
    }
}

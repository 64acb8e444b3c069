//! What the user is told about the rescued disks: in the plan, at the safe point, and at the end.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_restore::{Command, Entry, Key};
use gc_why::shell_word;

use super::snapshots::{Disk, State};
use crate::cluster::Cluster;
use crate::commands::shared::mounts::pods_of;
use crate::commands::shared::volumes::replica_risk;
use crate::output::report::Report;
use crate::output::style::Style;

fn claim_names<'a>(disks: impl IntoIterator<Item = &'a Disk>, style: &Style) -> String {
    style.list(disks.into_iter().map(|disk| &disk.claim().name))
}

pub(super) fn show_plan(disks: &[Disk], out: &mut Report<'_>) {
    let classes: BTreeSet<String> =
        disks.iter().filter_map(|disk| Some(disk.class.as_ref()?.name().into())).collect();
    if !classes.is_empty() {
        out.tell(&format!(
            "Take a snapshot of {} (class {}) before the application starts; --no-snapshot leaves that out.",
            claim_names(disks.iter().filter(|disk| disk.class.is_some()), out.style),
            out.style.list(&classes)
        ));
    }
}

/// Says what the application can do to the `disks` that have just reached the safe point.
pub(super) fn show_risks(disks: &[&Disk], out: &mut Report<'_>) {
    let mut sentences = Vec::new();
    let mut only_copies = Vec::new();
    for disk in disks {
        let State::OnlyCopy(cause) = &disk.state else { continue };
        if let Some(cause) = cause.as_ref().filter(|_| sentences.is_empty()) {
            sentences.push(format!("The snapshot of {} has failed: {cause}.", disk.claim().name));
        }
        only_copies.push(*disk);
    }
    if !only_copies.is_empty() {
        let claims = claim_names(only_copies, out.style);
        sentences.push(format!("The application is about to get the only copy of the data in {claims}."));
    }
    sentences.extend(replica_risk(disks.iter().map(|disk| &*disk.claim().name)).map(String::from));
    if !sentences.is_empty() {
        out.tell(&sentences.join(" "));
    }
}

/// A status that the restore has written says nothing about the application, but its pods do.
pub(super) fn name_unstarted(cluster: &Cluster, disks: &[Disk], result: &[Entry], out: &mut Report<'_>) {
    let with_status =
        result.iter().filter(|entry| entry.remarks.iter().any(|it| it.reason == "StatusRestored"));
    for Entry { key, .. } in with_status {
        let own = disks.iter().filter(|disk| disk.handover.receivers.contains(key));
        let claims: Vec<&Key> = own.map(Disk::claim).collect();
        let is_unused =
            |claim: &&Key| pods_of(cluster, &claim.namespace, &claim.name).is_none_or(|it| it.is_empty());
        if let Some(first) = claims.first().filter(|_| claims.iter().all(is_unused)) {
            let text = format!(
                "No pod was seen on the disks of {key} yet, whatever its restored status says. Check that they come:"
            );
            out.todo(
                &text,
                format!("kubectl get pods -n {}{}", shell_word(&first.namespace), out.style.cluster_flags),
            );
        }
    }
}

pub(super) fn advise_removing_snapshots(disks: &[Disk], out: &mut Report<'_>) {
    for disk in disks {
        let Some(name) = &disk.snapshot else { continue };
        let text = if disk.state != State::Cut {
            "Remove the snapshots that were not cut:"
        } else if disk.class.iter().any(|class| class["deletionPolicy"] == "Retain") {
            "When you have checked the data, remove the snapshots, and then the contents that their class retains:"
        } else {
            "When you have checked the data, remove the snapshots:"
        };
        let end = format!("-n {}{}", shell_word(&disk.claim().namespace), out.style.cluster_flags);
        out.todo(text, Command::on("kubectl delete volumesnapshot", shell_word(name), &end));
    }
}

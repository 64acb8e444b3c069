//! Sends the reads and writes of a restore.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_api::Target;
use gc_restore::{Action, Entry, Reason, RequestError, Step, Write};
use serde_json::Value;

use super::plan::{Plan, Progress};
use super::read::{read, request_error};
use super::{leftovers, print, safe_point, send};
use crate::args::Format;
use crate::cluster::{Cluster, ClusterView};
use crate::commands::shared::driver::{Change, Rehearsal, Sender};
use crate::commands::shared::safe_point::{Disk, State, take};
use crate::output::failure::Failure;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;

/// The user is told what the restore waits for once the pauses are this long.
const LONG_PAUSE: Duration = Duration::from_secs(1);
/// The snapshot controller changes a claim at the safe point, so a patch can meet a conflict.
const UNMARK_ATTEMPTS_MAX: usize = 5;

/// The part of a plan after its safe point. The user is asked again.
pub(super) struct Start<'p, 'a>(pub(super) &'p mut Plan<'a>);

impl Change for Start<'_, '_> {
    const DONE: &'static str = "started by this command";
    type Result = Progress;

    fn show(&self, _: &ClusterView, _: &mut Report<'_>) -> Result<(), Failure> {
        Ok(())
    }

    fn digest(&self) -> String {
        self.0.digest()
    }

    fn question(&self) -> Option<String> {
        Some("start it now".into())
    }

    fn rehearse(
        &mut self,
        _: &mut ClusterView,
        _: &Sender,
        _: Rehearsal,
        _: &mut Report<'_>,
    ) -> Result<(), Failure> {
        Ok(())
    }

    fn apply(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<Progress, Failure> {
        Ok(self.0.execute(cluster, sender, out))
    }
}

impl Plan<'_> {
    /// Errors of the output are ignored: the user has confirmed the restore, whether or not anybody reads on.
    pub(super) fn execute(&mut self, cluster: &Cluster, sender: &Sender, out: &mut Report<'_>) -> Progress {
        let mut told = BTreeSet::new();
        loop {
            match self.restore.step(self.started.elapsed()) {
                Step::Read(targets) => read(cluster, &mut self.restore, &targets),
                Step::Write(writes) if (0..self.disks.len()).any(|index| self.hands_over(index, &writes)) => {
                    let has_copies = self.secure_disks(cluster, sender, &writes, &[], out);
                    self.restore.resume();
                    if !has_copies {
                        return Progress::AtSafePoint;
                    }
                }
                Step::Write(writes) => self.write(cluster, sender, writes),
                Step::Pause(pause, waits) => {
                    let needs_kind =
                        waits.iter().flat_map(|it| &it.remarks).any(|it| it.kind == Reason::NotServed);
                    if LONG_PAUSE <= pause {
                        self.explain_waits(cluster, waits, &mut told, out);
                        let _ = out.print(cluster);
                    }
                    std::thread::sleep(pause);
                    // If discovery fails, the restore goes on with the previous one.
                    if (needs_kind || LONG_PAUSE <= pause)
                        && let Ok(discovery) = gc_client::discover(&cluster.client)
                    {
                        self.restore.set_resources(&discovery.resources, &discovery.failed);
                    }
                }
                Step::Done(result) => {
                    // Somebody else starts the applications of the disks that are left.
                    self.secure_disks(cluster, sender, &[], &result, out);
                    return Progress::Done(result);
                }
            }
        }
    }

    /// Says each reason once. What the user has to do comes last, where it stays on the screen.
    fn explain_waits(
        &mut self,
        cluster: &Cluster,
        mut waits: Vec<Entry>,
        told: &mut BTreeSet<String>,
        out: &mut Report<'_>,
    ) {
        let heading = format!("Waiting to restore {}", print::count(waits.len()));
        let stop =
            self.unmounting.stop("Run in another terminal:").filter(|_| waits.iter().any(print::is_storage));
        waits.retain(|entry| {
            entry.remarks.iter().any(|remark| {
                let ends_by_itself = matches!(
                    remark.kind,
                    Reason::StillRetained | Reason::VolumeUnbound | Reason::StatusSettling
                );
                let is_explained = remark.is_routine && stop.is_some() && print::is_storage(entry);
                !told.contains(&remark.summary) && (out.style.is_verbose || !ends_by_itself && !is_explained)
            })
        });
        told.extend(waits.iter().flat_map(|entry| &entry.remarks).map(|remark| remark.summary.clone()));
        if !waits.is_empty() && out.format == Format::Text {
            out.tell(&heading);
            print::show_remarks(cluster, waits.iter().flat_map(print::remarks), out);
        }
        if let Some(stop) = stop.filter(|_| !self.has_asked_to_stop) {
            self.has_asked_to_stop = true;
            out.empty_line();
            out.show("", &stop);
            if out.format == Format::Text {
                out.show("", &Finding::new(Topic::Note, heading + " ..."));
            }
        }
    }

    fn write(&mut self, cluster: &Cluster, sender: &Sender, writes: Vec<Write>) {
        let mut allowed = Vec::new();
        for write in writes {
            match leftovers::late_objection(cluster, &write, &self.checked_namespaces) {
                // Like an invalid request, it is not tried again.
                Some(objection) => self.restore.written(&write, Err(RequestError::status(400, objection))),
                None => allowed.push(write),
            }
        }
        self.unmark_claims(cluster, sender, &allowed);
        for (write, reply) in send::send_all(cluster, allowed, sender) {
            self.restore.written(&write, reply.map_err(request_error));
        }
    }

    /// Records on the claims that `writes` hand them over. Otherwise an outdated status or snapshot would later pass for a
    /// current one. The restore itself completes the claims in the files. Each patch names the UID and the resourceVersion.
    fn unmark_claims(&self, cluster: &Cluster, sender: &Sender, writes: &[Write]) {
        let Some(resource) = cluster.built_in("", "persistentvolumeclaims") else { return };
        for (handover, disk) in self.handovers.iter().zip(&self.disks) {
            let is_saved = self.restore.is_in_files(&handover.claim);
            if is_saved && disk.snapshot.is_none() || !writes.iter().any(|write| handover.begins_with(write))
            {
                continue;
            }
            let target = Target {
                resource: resource.clone().into(),
                namespace: disk.namespace.clone(),
                name: disk.claim.clone(),
            };
            let patch_for =
                if is_saved { gc_restore::snapshots::handover_patch } else { gc_restore::unmarking };
            let mut result = unmark(cluster, sender, &target, patch_for);
            for _ in 1..UNMARK_ATTEMPTS_MAX {
                result = result.or_else(|_| unmark(cluster, sender, &target, patch_for));
            }
            cluster.noting(resource, result);
        }
    }

    /// Takes the snapshots of all claims that are back, so that the user is asked once. Returns whether each has one.
    fn secure_disks(
        &mut self,
        cluster: &Cluster,
        sender: &Sender,
        writes: &[Write],
        result: &[Entry],
        out: &mut Report<'_>,
    ) -> bool {
        let mut reached = Vec::new();
        for index in 0..self.disks.len() {
            let disk = &self.disks[index];
            // The old claim of an owner that does not go only looks as if it were back.
            let has_failed =
                result.iter().any(|it| it.action == Action::Fail && it.key == self.handovers[index].claim);
            let is_due = disk.state == State::Planned && !has_failed;
            if self.hands_over(index, writes) || is_due && disk.is_back(cluster) {
                self.disks[index].state = State::Pending;
                reached.push(index);
            }
        }
        if out.format == Format::Text && reached.iter().any(|index| self.disks[*index].class.is_some()) {
            out.tell("Waiting for the snapshots ...");
            let _ = out.print(cluster);
        }
        take(cluster, sender, &mut self.disks, self.settings.timeout);
        let reached: Vec<&Disk> = reached.into_iter().map(|index| &self.disks[index]).collect();
        safe_point::show_risks(cluster, &reached, out);
        reached.iter().all(|disk| disk.state == State::Cut)
    }

    /// Whether one of the writes gives an application the disk with this index, which has not had its safe point.
    fn hands_over(&self, index: usize, writes: &[Write]) -> bool {
        self.disks[index].state == State::Planned
            && writes.iter().any(|write| self.handovers[index].begins_with(write))
    }
}

fn unmark(
    cluster: &Cluster,
    sender: &Sender,
    claim: &Target,
    patch_for: fn(&Value) -> Option<Value>,
) -> Result<(), gc_client::Error> {
    let live = match cluster.client.read_object(&claim.resource, &claim.namespace, &claim.name) {
        Err(gc_client::Error::Status(status)) if status.code == 404 => return Ok(()),
        read => read?,
    };
    if let Some(patch) = patch_for(&live) {
        sender.patch(claim, &patch)?;
    }
    Ok(())
}

//! The second phase of a restore: asks, and sends its reads and writes.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_api::Target;
use gc_restore::{Entry, GatedStep, Key, Reason, RequestError, Step, Write};
use serde_json::Value;

use super::plan::Plan;
use super::read::{read, request_error};
use super::{disks, leftovers, print, safe_point, send};
use crate::args::{DryRun, Format};
use crate::cluster::{Cluster, ClusterView, map_in_parallel};
use crate::driver::{Change, Driver, Sender};
use crate::output::failure::Failure;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::safe_point::{Disk, State, take};
use crate::volumes::RetainOffers;

/// The user is told what the restore waits for once the pauses are this long.
const LONG_PAUSE: Duration = Duration::from_secs(1);
/// The snapshot controller changes a claim at the safe point, so a patch can meet a conflict.
const UNMARK_ATTEMPTS_MAX: usize = 5;

/// How far the requests have come.
pub(super) enum Progress {
    /// An application is about to get the only copy of a disk.
    AtSafePoint,
    /// What has become of each object.
    Done(Vec<Entry>),
}

/// How this phase has ended.
pub(super) enum Run {
    Dry,
    NothingToDo,
    Done(Vec<Entry>),
    /// By an error or a "no".
    Stopped(Failure),
}

/// Ends with a read of the disks, unless it is a dry run.
pub(super) fn run(
    cluster: &mut ClusterView,
    plan: &mut Plan<'_>,
    offers: &mut RetainOffers<'_>,
    mut driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Run {
    let confirmation = offers.confirmation;
    let is_dry_run = confirmation.dry_run != DryRun::None;
    let mut progress = driver.reborrow().run(plan, confirmation, cluster, out);
    while let Ok(Some(Progress::AtSafePoint)) = progress {
        // With `--yes`, nobody may have read that a snapshot is missing, so that risk needs a flag of its own.
        if confirmation.yes && !plan.settings.no_snapshot {
            break;
        }
        progress = driver.reborrow().run(&mut Start(plan), confirmation, cluster, out);
    }
    let run = match progress {
        Ok(Some(Progress::Done(result))) => Run::Done(result),
        Ok(Some(Progress::AtSafePoint)) => {
            Run::Stopped(Failure::refused("the application must not start, because a snapshot is missing"))
        }
        Ok(None) if is_dry_run => return Run::Dry,
        Ok(None) => Run::NothingToDo,
        Err(failure) => Run::Stopped(failure),
    };
    disks::read(cluster, plan);
    if matches!(run, Run::Done(_) | Run::NothingToDo)
        && let Err(failure) = disks::retain_rest(cluster, plan, offers, driver, out)
    {
        out.fail(failure);
    }
    run
}

/// The part of a plan after its safe point. The user is asked again.
struct Start<'p, 'a>(&'p mut Plan<'a>);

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
        Some("go on without a snapshot".into())
    }

    fn apply(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<Progress, Failure> {
        self.0.restore.accept_only_copies();
        Ok(self.0.execute(cluster, sender, out))
    }
}

impl Plan<'_> {
    /// Errors of the output are ignored: the user has confirmed the restore, whether or not anybody reads on.
    pub(super) fn execute(&mut self, cluster: &Cluster, sender: &Sender, out: &mut Report<'_>) -> Progress {
        let mut told = BTreeSet::new();
        loop {
            let step = match self.restore.gated_step(self.started.elapsed()) {
                GatedStep::Step(step) => step,
                GatedStep::Snapshot(claims) => {
                    self.take_snapshots(cluster, sender, &claims, out);
                    continue;
                }
                GatedStep::Ask => return Progress::AtSafePoint,
            };
            match step {
                Step::Read(targets) => read(cluster, &mut self.restore, &targets),
                Step::Write(writes) => self.write(cluster, sender, writes),
                Step::Pause(pause, waits) => {
                    let needs_kind =
                        waits.iter().flat_map(|it| &it.remarks).any(|it| it.kind == Reason::NotServed);
                    if LONG_PAUSE <= pause {
                        self.explain_waits(cluster, waits, &mut told, out);
                        let _ = out.print(cluster);
                    }
                    gc_threads::sleep(pause);
                    // If discovery fails, the restore goes on with the previous one.
                    if (needs_kind || LONG_PAUSE <= pause)
                        && let Some(discovery) = cluster.ask(&"discovery", gc_client::discover).for_advice()
                    {
                        self.restore.set_resources(&discovery.resources, &discovery.failed);
                    }
                }
                Step::Done(result) => return Progress::Done(result),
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
        let mut claims = Vec::new();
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
            claims.push((target, patch_for));
        }
        map_in_parallel(claims, |(target, patch_for)| {
            let mut result = unmark(cluster, sender, &target, patch_for);
            for _ in 1..UNMARK_ATTEMPTS_MAX {
                result = result.or_else(|_| unmark(cluster, sender, &target, patch_for));
            }
            cluster.ask(resource, |_| result).optional();
        });
    }

    fn take_snapshots(&mut self, cluster: &Cluster, sender: &Sender, claims: &[Key], out: &mut Report<'_>) {
        let due = Vec::from_iter(
            (0..self.disks.len()).filter(|index| claims.contains(&self.handovers[*index].claim)),
        );
        for index in &due {
            self.disks[*index].state = State::Pending;
        }
        if out.format == Format::Text && due.iter().any(|index| self.disks[*index].class.is_some()) {
            out.tell("Waiting for the snapshots ...");
            let _ = out.print(cluster);
        }
        take(cluster, sender, &mut self.disks, self.settings.timeout);
        for index in due.iter().filter(|index| self.disks[**index].state == State::Cut) {
            self.restore.confirm_snapshot(&self.handovers[*index].claim);
        }
        let reached: Vec<&Disk> = due.into_iter().map(|index| &self.disks[index]).collect();
        safe_point::show_risks(cluster, &reached, self.settings.no_snapshot, out);
    }
}

fn unmark(
    cluster: &Cluster,
    sender: &Sender,
    claim: &Target,
    patch_for: fn(&Value) -> Option<Value>,
) -> Result<(), gc_client::Error> {
    let live = cluster.find(&claim.resource, &claim.namespace, &claim.name).needed()?;
    if let Some(patch) = live.as_ref().and_then(patch_for) {
        sender.patch(claim, &patch)?;
    }
    Ok(())
}

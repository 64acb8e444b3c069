//! The second phase of a restore: asks, and sends its reads and writes.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_api::Target;
use gc_restore::{Entry, Key, Reason, RequestError, Step, Write};
use serde_json::Value;

use super::plan::Plan;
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
    /// An application is about to get the only copy of a disk. If all writes are done, this has their result.
    AtSafePoint(Option<Vec<Entry>>),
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
    while let Ok(Some(Progress::AtSafePoint(result))) = &mut progress {
        // With `--yes`, nobody may have read that a snapshot is missing, so that risk needs a flag of its own.
        if confirmation.yes && !plan.settings.no_snapshot {
            break;
        }
        let mut start = Start { plan, result: result.take() };
        progress = driver.reborrow().run(&mut start, confirmation, cluster, out);
    }
    let run = match progress {
        Ok(Some(Progress::Done(result))) => Run::Done(result),
        Ok(Some(Progress::AtSafePoint(_))) => {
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
struct Start<'p, 'a> {
    plan: &'p mut Plan<'a>,
    /// The result, if no write is left.
    result: Option<Vec<Entry>>,
}

impl Change for Start<'_, '_> {
    const DONE: &'static str = "started by this command";
    type Result = Progress;

    fn show(&self, _: &ClusterView, _: &mut Report<'_>) -> Result<(), Failure> {
        Ok(())
    }

    fn digest(&self) -> String {
        self.plan.digest()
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
        self.plan.restore.accept_only_copies();
        if let Some(result) = self.result.take() {
            return Ok(Progress::Done(result));
        }
        self.plan.restore.resume();
        Ok(self.plan.execute(cluster, sender, out))
    }
}

impl Plan<'_> {
    /// Errors of the output are ignored: the user has confirmed the restore, whether or not anybody reads on.
    pub(super) fn execute(&mut self, cluster: &Cluster, sender: &Sender, out: &mut Report<'_>) -> Progress {
        let mut told = BTreeSet::new();
        loop {
            match self.restore.step(self.started.elapsed()) {
                Step::Read(targets) => self.restore.read(cluster, &targets),
                Step::Pause(pause, waits) => self.pause(cluster, pause, waits, &mut told, out),
                Step::Write(writes) => {
                    if self.restore.refuse_unplanned_start(&writes) {
                        continue;
                    }
                    if !self.restore.needs_safe_point(&writes) {
                        self.write(cluster, sender, writes);
                        continue;
                    }
                    let claims = self.restore.begin_safe_point(&writes, &[]);
                    self.take_snapshots(cluster, sender, &claims, out);
                    if self.restore.has_only_copies() {
                        return Progress::AtSafePoint(None);
                    }
                    // The snapshots have taken time, so the next step decides about the writes again.
                    self.restore.resume();
                }
                Step::Done(result) => {
                    let claims = self.restore.begin_safe_point(&[], &result);
                    self.take_snapshots(cluster, sender, &claims, out);
                    if self.restore.leaves_only_copies() {
                        return Progress::AtSafePoint(Some(result));
                    }
                    return Progress::Done(result);
                }
            }
        }
    }

    /// `told` has the reasons for waiting that the user has seen.
    fn pause(
        &mut self,
        cluster: &Cluster,
        pause: Duration,
        waits: Vec<Entry>,
        told: &mut BTreeSet<String>,
        out: &mut Report<'_>,
    ) {
        let needs_kind = waits.iter().flat_map(|it| &it.remarks).any(|it| it.kind == Reason::NotServed);
        let is_long = pause >= LONG_PAUSE;
        if is_long {
            self.explain_waits(cluster, waits, told, out);
            let _ = out.print(cluster);
        }
        gc_threads::sleep(pause);
        // If discovery fails, the restore goes on with the previous one.
        if (needs_kind || is_long)
            && let Some((discovery, _)) =
                cluster.outcome(&"discovery", cluster.requests.discover()).for_advice()
        {
            self.restore.set_resources(&discovery.resources, &discovery.failed);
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
            self.restore.written(&write, reply.map_err(RequestError::from));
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
            cluster.outcome(resource, result).optional();
        });
    }

    fn take_snapshots(&mut self, cluster: &Cluster, sender: &Sender, claims: &[Key], out: &mut Report<'_>) {
        if claims.is_empty() {
            return;
        }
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

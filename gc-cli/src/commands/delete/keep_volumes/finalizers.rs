//! `Retain` keeps a disk, but not what is on it. So a disk gets a safe point before a finalizer runs while it is mounted.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_api::ObjectExt;
use gc_fence::{Pair, Reach};
use gc_graph::Uid;
use gc_print::Command;
use serde_json::Value;

use crate::args::Format;
use crate::cluster::{Cluster, map_in_parallel};
use crate::commands::delete::{Flags, again};
use crate::driver::Sender;
use crate::output::failure::Failure;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::output::style::Style;
use crate::safe_point::{self, Disk, State, claim_names};
use crate::volumes::MountingPods;

/// How long the snapshots may take without `--timeout`.
const SNAPSHOTS_WITHIN: Duration = Duration::from_secs(300);

/// The mounted disks that a finalizer of the deletion may erase.
#[derive(Default)]
pub(crate) struct Exposed {
    disks: Vec<Disk>,
    /// The custom resources with such a finalizer.
    erasers: BTreeSet<String>,
    /// Whether the PVC of one of the disks is terminating.
    has_terminating_claim: bool,
}

impl Exposed {
    pub(super) fn find(cluster: &Cluster, reach: &Reach, pairs: &[Pair<'_>]) -> Result<Exposed, Failure> {
        let mut exposed = Exposed::default();
        let mounting_pods = MountingPods::new(cluster);
        let found = map_in_parallel(pairs.iter().collect(), |Pair { volume, claim }| {
            let claim = (*claim)?;
            Some((
                volume,
                claim,
                reach.erasers_of(claim, || mounting_pods.of(claim.namespace(), claim.name())),
            ))
        });
        let mut terminating = Vec::new();
        for (volume, claim, erasers) in found.into_iter().flatten() {
            if erasers.is_empty() {
                continue;
            }
            exposed.erasers.extend(erasers.iter().map(|eraser| eraser.shown(&cluster.namespace)));
            let disk = Disk::new(claim.namespace(), claim.name(), Value::clone(volume));
            if claim.is_terminating() {
                terminating.push(disk);
            } else {
                exposed.disks.push(disk);
            }
        }
        safe_point::choose_classes(cluster, &mut exposed.disks)?;
        // The snapshot controller takes no snapshot of a terminating PVC, so these disks get no class.
        exposed.has_terminating_claim = !terminating.is_empty();
        exposed.disks.append(&mut terminating);
        Ok(exposed)
    }

    fn risk<'a>(&self, disks: impl IntoIterator<Item = &'a Disk>, style: &Style) -> String {
        let erasers = style.list(&self.erasers);
        format!(
            "The finalizer of {erasers} may erase the data in {} before the pods stop.",
            claim_names(disks, style)
        )
    }

    /// Names the risk before the question, in any format. Fails if a disk can get no snapshot, unless the user accepts
    /// losses.
    pub(crate) fn check(
        &self,
        cluster: &Cluster,
        flags: &Flags,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        let (copied, others): (Vec<&Disk>, Vec<&Disk>) =
            self.disks.iter().partition(|disk| disk.class.is_some());
        if !copied.is_empty() {
            out.tell(&format!("{} A snapshot of each is taken first.", self.risk(copied, out.style)));
        }
        if others.is_empty() {
            return Ok(());
        }
        let text = format!("{} {}", self.risk(others, out.style), self.obstacle());
        out.empty_line();
        out.show("", &Finding::new(Topic::Warning, text));
        if flags.allow_data_loss {
            return Ok(());
        }
        let failure = Failure::refused("nothing was deleted, because a snapshot is missing");
        Err(with_way_on(failure, cluster, flags, out.style))
    }

    /// The sentence that says why a disk can get no snapshot.
    fn obstacle(&self) -> String {
        if self.has_terminating_claim {
            return "Retain does not prevent that, and a terminating PVC can get no snapshot.".into();
        }
        safe_point::ambiguity(&self.disks)
            .unwrap_or_else(|| "Retain does not prevent that, and no VolumeSnapshotClass was found.".into())
    }

    pub(crate) fn is_due(&self) -> bool {
        self.disks.iter().any(|disk| disk.state == State::Planned)
    }

    /// Fails if a snapshot of the plan is not confirmed, unless the user accepts losses.
    pub(crate) fn secure(
        &mut self,
        cluster: &Cluster,
        sender: &Sender,
        flags: &Flags,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        if out.format == Format::Text && self.disks.iter().any(|disk| disk.class.is_some()) {
            out.lines("", "Waiting for the snapshots ...");
            out.print(cluster)?;
        }
        for disk in &mut self.disks {
            disk.state = State::Pending;
        }
        safe_point::take(cluster, sender, &mut self.disks, flags.timeout.unwrap_or(SNAPSHOTS_WITHIN));
        for disk in &self.disks {
            if let State::Unconfirmed(cause) = &disk.state
                && !flags.allow_data_loss
            {
                let failure = Failure::refused(format!("the snapshot of {} is unconfirmed", disk.claim));
                return Err(with_way_on(failure.because(cause.as_str()), cluster, flags, out.style));
            }
        }
        let mut uncopied = self.disks.iter().filter(|disk| disk.state != State::Cut).peekable();
        if uncopied.peek().is_some() {
            let claims = claim_names(uncopied, out.style);
            let text = format!("The disks of {claims} stay, but a finalizer may have erased their data.");
            out.conclude(Finding::new(Topic::Warning, text));
        }
        Ok(())
    }

    /// The snapshots that this run has taken. They can go with their namespace, because their contents are retained.
    pub(crate) fn snapshots(&self) -> impl Iterator<Item = Uid> {
        self.disks.iter().filter_map(|disk| disk.snapshot.as_ref()).map(Value::graph_uid)
    }

    /// The deletion can have taken minutes, so each snapshot is read again.
    pub(super) fn name_snapshots(&self, cluster: &Cluster, out: &mut Report<'_>) {
        let cut = self.disks.iter().filter(|disk| disk.state == State::Cut);
        let (copied, missing): (Vec<&Disk>, Vec<&Disk>) =
            cut.partition(|disk| disk.has_lasting_snapshot(cluster));
        if !missing.is_empty() {
            let text = format!(
                "The snapshots of {} are gone, no longer retained or unreadable, and a finalizer may have erased the disks.",
                claim_names(missing, out.style)
            );
            out.conclude(Finding::new(Topic::Warning, text));
        }
        if copied.is_empty() {
            return;
        }
        let text = format!(
            "The snapshots of {} stay, and are the only copy if a finalizer has erased the disks. restore --from-snapshots brings them back. To see what is left:",
            claim_names(copied.iter().copied(), out.style)
        );
        out.todo(&text, Command::plugin("undo --finish --dry-run"));
    }

    pub(super) fn to_json(&self) -> Option<Value> {
        (!self.disks.is_empty()).then(|| self.disks.iter().map(Disk::to_json).collect())
    }
}

fn with_way_on(failure: Failure, cluster: &Cluster, flags: &Flags, style: &Style) -> Failure {
    let command = again::allowing_data_loss(cluster, flags);
    failure.hint_to_run("to delete without it, make a backup first, and run:", command, style)
}

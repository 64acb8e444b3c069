//! Holds back the write that starts an application until its disks have their snapshots, or the user has agreed to go on
//! without them.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_volumes::Volume;
use serde_json::Value;

use super::{Entry, Handover, Restore, Step};
use crate::decide::Action;
use crate::decide::findings::Failure;
use crate::decide::write::Method;
use crate::disks::snapshots::class_for;
use crate::key::Key;
use crate::live::view::View;

/// What the caller does next.
#[derive(Debug)]
pub enum GatedStep {
    /// Does what the step says.
    Step(Step),
    /// Takes a snapshot of each of these claims, if it can, and calls [`Restore::confirm_snapshot`] for those that are cut.
    Snapshot(Vec<Key>),
    /// Asks whether an application may get the only copy of a disk, and calls [`Restore::accept_only_copies`] or stops.
    Ask,
}

#[derive(Default)]
pub(super) struct Gate {
    disks: Vec<Disk>,
    /// The saved applications that the plan does not create, by their index. A sync can delete one afterwards.
    unplanned: BTreeSet<usize>,
    /// What has to wait for the last [`GatedStep::Snapshot`].
    held: Option<Held>,
}

struct Disk {
    handover: Handover,
    /// Whether the plan has promised a snapshot.
    has_class: bool,
    stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Its safe point is yet to come.
    Planned,
    OnlyCopy,
    Copied,
    /// The user has agreed that the application gets the only copy.
    Accepted,
}

enum Held {
    Start,
    End(Vec<Entry>),
}

impl Gate {
    pub(super) fn new(restore: &Restore, handovers: &[Handover], classes: &[Value]) -> Gate {
        let applications =
            BTreeSet::from_iter(restore.saved_applications().filter_map(|key| restore.archive.find(key)));
        let disks = handovers.iter().map(|handover| Disk {
            handover: handover.clone(),
            has_class: class_for(&handover.volume, classes).is_some(),
            stage: Stage::Planned,
        });
        Gate { disks: disks.collect(), unplanned: &applications - &restore.created(), held: None }
    }

    fn only_copies(&self) -> impl Iterator<Item = &Disk> {
        self.disks.iter().filter(|disk| disk.stage == Stage::OnlyCopy)
    }

    /// The claims that an application has or can get, although their planned snapshot is not among the `copied` volumes.
    pub(super) fn missing_snapshots<'a>(
        &'a self,
        copied: &'a BTreeSet<String>,
    ) -> impl Iterator<Item = &'a Key> {
        let missing = self.disks.iter().filter(|disk| match disk.stage {
            Stage::Planned => false,
            Stage::OnlyCopy => disk.handover.receivers.is_empty(),
            Stage::Copied => !copied.contains(disk.handover.volume.name()),
            Stage::Accepted => true,
        });
        missing.filter(|disk| disk.has_class).map(|disk| &disk.handover.claim)
    }

    pub(super) fn receivers_of<'a>(&'a self, claim: &'a Key) -> impl DoubleEndedIterator<Item = &'a Key> {
        self.disks
            .iter()
            .filter(move |disk| disk.handover.claim == *claim)
            .flat_map(|disk| &disk.handover.receivers)
    }
}

impl Restore {
    /// Like [`Restore::step`], with the safe point of a [prepared](crate::Prepared) restore.
    pub fn gated_step(&mut self, now: Duration) -> GatedStep {
        if let Some(step) = self.release_held() {
            return step;
        }
        let step = self.step(now);
        let (writes, result) = match &step {
            Step::Write(writes) => (&writes[..], None),
            Step::Done(result) => (&[][..], Some(result)),
            Step::Read(_) | Step::Pause(..) => return GatedStep::Step(step),
        };
        let creations = writes.iter().filter(|write| write.method == Method::Create);
        let mut started = creations.map(|write| write.item);
        if let Some(application) = started.find(|index| self.gate.unplanned.contains(index)) {
            self.histories[application].failure = Some(Failure::Unplanned.into());
            return self.gated_step(now);
        }
        let starts = |disk: &Disk| {
            writes
                .iter()
                .filter_map(|write| write.starts.as_ref())
                .any(|key| disk.handover.receivers.contains(key))
        };
        let mut started = self.gate.disks.iter().filter(|disk| starts(disk));
        let is_held = started.any(|disk| matches!(disk.stage, Stage::Planned | Stage::OnlyCopy));
        if !is_held && result.is_none() {
            return GatedStep::Step(step);
        }

        // All claims that are back get their snapshots together, so that the user is asked once.
        let view = self.view();
        let planned = self.gate.disks.iter().filter(|disk| disk.stage == Stage::Planned);
        let due = planned.filter(|disk| starts(disk) || is_back(&view, &disk.handover, result));
        let due = Vec::from_iter(due.map(|disk| disk.handover.claim.clone()));
        for disk in self.gate.disks.iter_mut().filter(|disk| due.contains(&disk.handover.claim)) {
            disk.stage = Stage::OnlyCopy;
        }
        self.gate.held = Some(if let Step::Done(result) = step { Held::End(result) } else { Held::Start });
        if due.is_empty() { self.gated_step(now) } else { GatedStep::Snapshot(due) }
    }

    /// `None` if the restore goes on.
    fn release_held(&mut self) -> Option<GatedStep> {
        let needs_agreement = match self.gate.held.as_ref()? {
            Held::Start => self.gate.only_copies().next().is_some(),
            // Somebody else starts these applications, and would do so after a success.
            Held::End(_) => {
                let is_exposed = self.gate.only_copies().any(|disk| disk.handover.receivers.is_empty());
                is_exposed && !self.options.declines_snapshots
            }
        };
        if needs_agreement {
            return Some(GatedStep::Ask);
        }
        match self.gate.held.take()? {
            Held::End(result) => Some(GatedStep::Step(Step::Done(result))),
            Held::Start => {
                self.resume();
                None
            }
        }
    }

    /// Records that the snapshot of this claim is cut and retained.
    pub fn confirm_snapshot(&mut self, claim: &Key) {
        for disk in self.gate.disks.iter_mut().filter(|disk| disk.handover.claim == *claim) {
            disk.stage = Stage::Copied;
        }
    }

    /// Records the answer yes to [`GatedStep::Ask`].
    pub fn accept_only_copies(&mut self) {
        for disk in self.gate.disks.iter_mut().filter(|disk| disk.stage == Stage::OnlyCopy) {
            disk.stage = Stage::Accepted;
        }
    }
}

/// Whether the claim exists again, and has no other volume.
fn is_back(view: &View<'_>, Handover { claim, volume, .. }: &Handover, result: Option<&Vec<Entry>>) -> bool {
    // The old claim of an owner that does not go only looks as if it were back.
    if result.into_iter().flatten().any(|entry| entry.action == Action::Fail && entry.key == *claim) {
        return false;
    }
    let live = match view.archive.find(claim) {
        Some(_) => view.staying(claim),
        None => view.live.claims.as_ref().and_then(|listed| Some(&listed.get(claim)?.claim)),
    };
    let Some(live) = live else { return false };
    // The claim of a deleted volume stays until the user deletes it too.
    let is_old = volume.is_terminating() && Volume::new(volume).claim_uid() == Some(live.uid());
    !is_old && (volume.is_null() || VolumeClaim::new(live).names(volume.name()))
}

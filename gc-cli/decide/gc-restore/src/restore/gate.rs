//! Holds back the write that starts an application until its disks have their snapshots, or the user has agreed to go on
//! without them.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_volumes::Volume;
use serde_json::Value;

use super::{Entry, Handover, Restore};
use crate::decide::Action;
use crate::decide::findings::Failure;
use crate::decide::write::{Method, Write};
use crate::disks::snapshots::class_for;
use crate::key::Key;
use crate::live::view::View;

#[derive(Default)]
pub(super) struct Gate {
    disks: Vec<Disk>,
    /// The saved applications that the plan does not create, by their index. A sync can delete one afterwards.
    unplanned: BTreeSet<usize>,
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

impl Disk {
    fn is_started_by(&self, writes: &[Write]) -> bool {
        let mut started = writes.iter().filter_map(|write| write.starts.as_ref());
        started.any(|application| self.handover.receivers.contains(application))
    }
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
        Gate { disks: disks.collect(), unplanned: &applications - &restore.created() }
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
    /// Fails the first application that `writes` would create although the plan has not shown that. Returns whether there
    /// is one. None of the writes may be sent then.
    pub fn refuse_unplanned_start(&mut self, writes: &[Write]) -> bool {
        let mut created =
            writes.iter().filter(|write| write.method == Method::Create).map(|write| write.item);
        let Some(application) = created.find(|index| self.gate.unplanned.contains(index)) else {
            return false;
        };
        self.histories[application].failure = Some(Failure::Unplanned.into());
        true
    }

    /// Whether `writes` would start an application on a disk that has neither a snapshot nor the user's agreement. None of
    /// the writes may be sent then.
    pub fn needs_safe_point(&self, writes: &[Write]) -> bool {
        let mut started = self.gate.disks.iter().filter(|disk| disk.is_started_by(writes));
        started.any(|disk| matches!(disk.stage, Stage::Planned | Stage::OnlyCopy))
    }

    /// The PVCs whose snapshots are due before `writes`, or after the last step with its `result`. All PVCs that are back
    /// are due together, so that the user is asked once. Each counts as an only copy until its snapshot is confirmed.
    pub fn begin_safe_point(&mut self, writes: &[Write], result: &[Entry]) -> Vec<Key> {
        let view = self.view();
        let planned = self.gate.disks.iter().filter(|disk| disk.stage == Stage::Planned);
        let due = planned.filter(|disk| disk.is_started_by(writes) || is_back(&view, &disk.handover, result));
        let due = Vec::from_iter(due.map(|disk| disk.handover.claim.clone()));
        for disk in self.gate.disks.iter_mut().filter(|disk| due.contains(&disk.handover.claim)) {
            disk.stage = Stage::OnlyCopy;
        }
        due
    }

    /// Whether the user has to agree before an application starts, because a disk has no snapshot.
    pub fn has_only_copies(&self) -> bool {
        self.gate.only_copies().next().is_some()
    }

    /// Whether the user has to agree before the restore reports a success. Somebody else starts the application of such a
    /// disk, and would do so then.
    pub fn leaves_only_copies(&self) -> bool {
        !self.options.declines_snapshots
            && self.gate.only_copies().any(|disk| disk.handover.receivers.is_empty())
    }

    /// Records that the snapshot of this claim is cut and retained.
    pub fn confirm_snapshot(&mut self, claim: &Key) {
        for disk in self.gate.disks.iter_mut().filter(|disk| disk.handover.claim == *claim) {
            disk.stage = Stage::Copied;
        }
    }

    /// Records that the user has agreed to go on without the missing snapshots.
    pub fn accept_only_copies(&mut self) {
        for disk in self.gate.disks.iter_mut().filter(|disk| disk.stage == Stage::OnlyCopy) {
            disk.stage = Stage::Accepted;
        }
    }
}

/// Whether the claim exists again, and has no other volume.
fn is_back(view: &View<'_>, Handover { claim, volume, .. }: &Handover, result: &[Entry]) -> bool {
    // The old claim of an owner that does not go only looks as if it were back.
    if result.iter().any(|entry| entry.action == Action::Fail && entry.key == *claim) {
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

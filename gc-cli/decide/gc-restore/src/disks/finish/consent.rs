//! What the flags of `--finish` allow, and whether the user's answer still holds.

use gc_api::ObjectExt;
use serde_json::Value;

use super::facts::{Disk, Facts};
use super::obstacle::Verdict;

/// What `--finish` may destroy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MayDestroy {
    /// The default.
    Nothing,
    /// `--delete-snapshots`: those of the disks that are finished.
    Snapshots,
    /// `--allow-data-loss`: also the disks without a claim, and all snapshots.
    LastCopies,
}

impl MayDestroy {
    /// Whether the rescue of the disk ends.
    pub fn finishes(self, facts: &Facts, disk: &Disk) -> bool {
        match facts.verdict(disk) {
            Verdict::Safe => true,
            Verdict::LastCopy(_) => self == MayDestroy::LastCopies,
            Verdict::Open(_) => false,
        }
    }

    /// Whether the disk has snapshots, and they go.
    pub fn removes_snapshots(self, facts: &Facts, disk: &Disk) -> bool {
        let is_allowed = match self {
            MayDestroy::Nothing => false,
            MayDestroy::Snapshots => !facts.has_claim_from_snapshot(disk),
            MayDestroy::LastCopies => true,
        };
        is_allowed && self.finishes(facts, disk) && !disk.snapshots.is_empty()
    }

    /// False for a disk that an earlier run has finished, and whose snapshots stay.
    pub fn needs_write(self, facts: &Facts, disk: &Disk) -> bool {
        let patch = disk.volume_patch(facts.claim_state(disk), self == MayDestroy::LastCopies);
        patch.is_some() || self.removes_snapshots(facts, disk)
    }
}

/// What the user is shown, and agrees to.
#[derive(Clone, Debug)]
pub struct Agreement {
    /// As they were shown.
    pub facts: Facts,
    /// The disks whose rescue ends.
    pub ending: Vec<Disk>,
    /// What the flags allow.
    pub may_destroy: MayDestroy,
}

impl Agreement {
    /// Whether a disk of this name was shown.
    pub fn includes(&self, disk: &Disk) -> bool {
        self.ending.iter().any(|shown| shown.name == disk.name)
    }

    /// Whether ending `disk` with these newer `facts` does nothing that the user has not agreed to.
    pub fn covers(&self, facts: &Facts, disk: &Disk) -> bool {
        self.ending.iter().any(|shown| shown.name == disk.name && facts.is_as_shown(disk, &self.facts, shown))
    }

    /// Whether the user has agreed that the snapshots of this disk go.
    pub fn removes_snapshots(&self, disk: &Disk) -> bool {
        self.may_destroy.removes_snapshots(&self.facts, disk)
    }

    /// Whether a disk ends that may be the last copy of some data.
    pub fn has_last_copy(&self) -> bool {
        self.ending.iter().any(|disk| self.facts.verdict(disk) != Verdict::Safe)
    }
}

impl Facts {
    /// Whether ending `disk` now does nothing but what the user has seen: the disk `shown`, with the facts `before`.
    pub(crate) fn is_as_shown(&self, disk: &Disk, before: &Facts, shown: &Disk) -> bool {
        let verdict = self.verdict(disk);
        (verdict == Verdict::Safe || verdict == before.verdict(shown))
            && self.claim_state(disk) == before.claim_state(shown)
            && self.claim_of(disk).map(Value::uid) == before.claim_of(shown).map(Value::uid)
            && self.has_claim_from_snapshot(shown) == before.has_claim_from_snapshot(shown)
            && disk.volume.as_ref().map(Value::uid) == shown.volume.as_ref().map(Value::uid)
            && disk.snapshots.iter().all(|it| shown.snapshots.iter().any(|known| known.uid() == it.uid()))
    }
}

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
}

impl Facts {
    /// Whether ending `disk` now does nothing but what the user has seen: the disk `shown`, with the facts `before`.
    pub fn is_as_shown(&self, disk: &Disk, before: &Facts, shown: &Disk) -> bool {
        let verdict = self.verdict(disk);
        (verdict == Verdict::Safe || verdict == before.verdict(shown))
            && self.claim_state(disk) == before.claim_state(shown)
            && self.claim_of(disk).map(Value::uid) == before.claim_of(shown).map(Value::uid)
            && self.has_claim_from_snapshot(shown) == before.has_claim_from_snapshot(shown)
            && disk.volume.as_ref().map(Value::uid) == shown.volume.as_ref().map(Value::uid)
            && disk.snapshots.iter().all(|it| shown.snapshots.iter().any(|known| known.uid() == it.uid()))
    }
}

//! Why plain `--finish` leaves the rescue of a disk open, and the words for that.

/// Why the rescue of a disk does not simply end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Obstacle {
    ClaimWaits,
    CopyIsGoing,
    VolumeIsGoing,
    ClaimIsGoing,
    Protected,
    MadeAvailable,
    SharedStorage,
    OnlySnapshot,
    Replaced,
    Unclaimed,
    UnendedDeletion,
    OperatorCleansUp,
    GoingBack,
}

/// Whether the rescue of a disk can end. Each text is a clause that says why not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// Its claim has it, and stays, so its policy can return. Its snapshots may still be the last copy of some data.
    Safe,
    /// Ending it may destroy the last copy of some data.
    LastCopy(&'static str),
    /// It does not end, whatever the user allows.
    Open(&'static str),
}

impl Obstacle {
    pub(super) fn verdict(self) -> Verdict {
        use Verdict::{LastCopy, Open};
        match self {
            Obstacle::ClaimWaits => Open("a claim still waits for the disk or its snapshot"),
            Obstacle::CopyIsGoing => Open("the claim from its snapshot is being deleted"),
            Obstacle::VolumeIsGoing => Open("the volume is being deleted"),
            Obstacle::ClaimIsGoing => Open("the claim, its application or its namespace is being deleted"),
            Obstacle::Protected => Open("the volume is protected"),
            Obstacle::MadeAvailable => Open("somebody has made the volume available"),
            Obstacle::SharedStorage => Open("another volume names the same storage"),
            Obstacle::OnlySnapshot => LastCopy("only a snapshot is left of the disk"),
            Obstacle::Replaced => LastCopy("the claim has another disk now"),
            Obstacle::Unclaimed => LastCopy("the claim is gone"),
            // The user may have given these up, so a flag must be able to end them.
            Obstacle::UnendedDeletion => LastCopy(
                "a delete --keep-volumes has not ended; wait for it, or restore its saved file to give it up",
            ),
            Obstacle::OperatorCleansUp => LastCopy(
                "a custom resource in its namespace may still be terminating, and its operator can delete the claim",
            ),
            Obstacle::GoingBack => {
                LastCopy("a restore --from-snapshots has begun to go back to its snapshot")
            }
        }
    }
}

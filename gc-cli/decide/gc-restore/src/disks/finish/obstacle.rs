//! Why plain `--finish` leaves the rescue of a disk open.

/// Why the rescue of a disk does not simply end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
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
    SyncPaused,
    SyncPrunes,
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
        match self {
            Obstacle::ClaimWaits
            | Obstacle::CopyIsGoing
            | Obstacle::VolumeIsGoing
            | Obstacle::ClaimIsGoing
            | Obstacle::Protected
            | Obstacle::MadeAvailable
            | Obstacle::SyncPaused
            | Obstacle::SyncPrunes
            | Obstacle::SharedStorage => Verdict::Open(self.clause()),
            Obstacle::OnlySnapshot | Obstacle::Replaced | Obstacle::Unclaimed => {
                Verdict::LastCopy(self.clause())
            }
            // The user may have given these up, so a flag must be able to end them.
            Obstacle::UnendedDeletion | Obstacle::OperatorCleansUp | Obstacle::GoingBack => {
                Verdict::LastCopy(self.clause())
            }
        }
    }
}

//! The situations that the default seeds must reach. A check that no seed reaches proves nothing.

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Situation {
    /// The rows were compared after a rescue without obstacles.
    Rescued,
    RescuedAfterTenant,
    ClaimReplaced,
    /// The patch that retains the newer disk has met a conflict.
    ReplacementConflicted,
    WentBack,
    /// The same, and another snapshot of the disk lacks rows.
    WentBackPastDamage,
    /// A failed snapshot was cut after the application had started.
    LateCut,
    Finished,
    /// Plain `--finish` has run while only a snapshot had some rows.
    FinishedBesideLastCopy,
    /// The application has existed again, and its sync was paused in its ApplicationSet.
    SetPaused,
    /// A HelmRelease that deploys into another namespace was deleted.
    ReleaseDeleted,
    /// `--delete-snapshots` has run beside a last copy, and beside the rescue of another namespace.
    SnapshotsDeleted,
    /// The ending has doubted a disk that the driver was still destroying.
    DoubtedDeletionInFlight,
    /// The same, and its snapshot had died with it. One test of its own reaches this, so it is not in [`ALL`].
    DoubtedDeadSnapshot,
    /// A user's own snapshot has come back, and has its earlier policy.
    OwnSnapshotReturned,
    /// The claim of a lost disk was made from it.
    MadeFromOwnSnapshot,
    /// An application has gone back to its snapshots beside a healthy one, and then to its rescued disks.
    WentBackBesideNeighbor,
    /// The user had to pause a set by hand.
    SetNamed,
    /// The objects were compared after a Secret was rotated during their deletion.
    SameAfterRotation,
    /// The images were compared for a StatefulSet with a partition.
    SameBelowPartition,
}

pub const ALL: [Situation; 19] = {
    use Situation::*;
    [
        Rescued,
        RescuedAfterTenant,
        ClaimReplaced,
        ReplacementConflicted,
        WentBack,
        WentBackPastDamage,
        LateCut,
        Finished,
        FinishedBesideLastCopy,
        SetPaused,
        ReleaseDeleted,
        SnapshotsDeleted,
        DoubtedDeletionInFlight,
        OwnSnapshotReturned,
        MadeFromOwnSnapshot,
        WentBackBesideNeighbor,
        SetNamed,
        SameAfterRotation,
        SameBelowPartition,
    ]
};

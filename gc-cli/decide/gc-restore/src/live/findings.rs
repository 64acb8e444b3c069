//! What a look at the cluster finds: why an object is left out, what becomes of its owners, and who may delete it again.

use gc_volumes::{DiskLoss, Volume};

use crate::key::Key;
use crate::live::cluster::RequestError;

/// Why a saved object is left out.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Skip {
    /// It was saved as a precaution while it was terminating, and still is.
    StillTerminating,
    /// An Event, or an object that nobody can create.
    Record,
    /// A ReplicaSet or ControllerRevision that only the history of its controller needs.
    EarlierRevision,
    /// The same, and the server has refused to read or to create it.
    HistoryRefused(RequestError),
    /// `is_chosen` says whether the user has selected it all the same.
    MadeByController {
        is_chosen: bool,
    },
    PodOfJob,
    /// The claim has lost `volume`. With `is_waiting`, a live claim still waits for that volume.
    ClaimLeftToOperator {
        volume: Key,
        is_waiting: bool,
    },
    /// All its owners are left out. One of them has this kind.
    OwnerSkipped {
        kind: String,
    },
    /// It has run to its end.
    Finished {
        kind: String,
    },
    /// The same, and only its phase or state shows that.
    FinalPhase {
        order: Key,
        phase: String,
    },
    /// It has run to its end, and the user has named it.
    NamedFinished(Key),
    /// Its claim gets its data from a snapshot.
    VolumeNotNeeded,
    /// The user has made the claim again from this snapshot or claim.
    OtherSource {
        source: String,
    },
    DiskDestroyed(DiskLoss),
    PolicyDestroysDisk,
    /// A volume whose disk may or may not exist. It is created only if the user names it.
    DiskUncertain(Remains),
    /// The same, and another volume has its name.
    VolumeExistsAgain,
    EarlierSafePoint,
    WouldTakeSnapshot,
    /// A user's own snapshot, whose content is gone. With the ID of its copy, if the files have that.
    SnapshotLost(Option<String>),
    /// The same, and its copy goes with a VolumeGroupSnapshot.
    SnapshotInGroup,
    /// The same, and this content is about to destroy its copy.
    SnapshotNotRetained(Key),
    /// The same, and another snapshot has the name. The key is that of the old content.
    SnapshotNameTaken(Key),
    /// The same, and this content cannot be read, or has no copy.
    SnapshotNotImported(Key),
    ContentOfSnapshot,
    /// A claim of `--from-snapshots`, or what is made for it. With `is_only`, no other claim goes back.
    RunsOnRescuedDisk {
        is_only: bool,
    },
    /// The service account of a token.
    AccountMissing(Key),
    /// A record of a Helm release that has moved on. With `has_only_records`, the user wants nothing else.
    ReleaseChanged {
        release: String,
        has_only_records: bool,
    },
}

/// What becomes of a reference to the owner with this key.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum OwnerFinding {
    /// The reference cannot name an owner of this object.
    Invalid {
        kind: String,
        name: String,
    },
    Finished(Key),
    Skipped(Key),
    Terminating(Key),
    Unreadable(Key, RequestError),
    Forbidden(Key),
    Unselected(Key),
    Missing(Key),
    /// The owner lacks its saved status, so its operator must not get the disk.
    Withheld(Key),
    /// The owner waits for this object.
    Later(Key),
    /// A live object gets the owner's new UID.
    Replaced(Key),
    /// A live object gets the reference back that a garbage collector has removed.
    Returned(Key),
}

/// What a deployer, such as Argo CD, means for an object. A `verdict` comes from [`gc_deployers::Deployer::verdict`].
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum DeployerFinding {
    /// The object deploys to another cluster.
    OtherCluster,
    /// The object is a deployer, and `successor` deploys its `object` now.
    HasSuccessor {
        successor: Key,
        object: Key,
    },
    /// The object is a deployer whose controller has survived.
    Generated {
        controller: Key,
    },
    MayPrune {
        verdict: String,
    },
    Deployed {
        verdict: String,
    },
    Unknown {
        verdict: String,
    },
}

/// What may be left of a deleted volume.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Remains {
    /// The name of its disk in the storage system.
    pub(crate) disk: String,
    /// Whether the provisioner has probably deleted it, after it had destroyed the disk.
    pub(crate) was_retained_late: bool,
}

impl Remains {
    pub(crate) fn of(volume: &Volume<'_>) -> Remains {
        let disk = volume.disk().map_or_else(|| volume.name.into(), |disk| disk.to_string());
        Remains { disk, was_retained_late: volume.was_retained_late() }
    }
}

//! What the rules about disks find. The key of a variant is that of the volume, unless it has another name.

use gc_volumes::{DiskLoss, Fate, Volume};
use jiff::Timestamp;
use serde_json::Value;

use crate::key::Key;
use crate::live::cluster::RequestError;
use crate::live::findings::Remains;

/// What becomes of the disk of a claim.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum DiskFinding {
    Rebound(Key, Reuse),
    Lost(Loss),
    /// The user may not read the volume.
    Forbidden(Key),
    Terminating {
        volume: Key,
        is_retained: bool,
    },
    /// The claim has the volume `used`, and its data is in the volume `saved`.
    Detached {
        used: String,
        saved: Key,
        fate: Fate,
        may_share_storage: bool,
    },
    /// The volume has only the old name.
    Wiped(Key),
    /// The driver's own object or the volume suggests that the disk is gone.
    MayBeDestroyed(DiskLoss),
    /// The volume is gone, but its disk may not be.
    MayRemain(Remains),
    /// The claim or its volume could not be read at the end.
    Unread(RequestError),
    /// The application gets the disk, and the planned snapshot is not known to exist.
    NoSafePoint,
    /// For a volume that was saved as a precaution. If its claim is saved, that gets [`DiskFinding::MadeAgain`].
    GoneSinceSaved {
        is_claim_saved: bool,
    },
    /// For a claim whose volume had gone, and is created from the file.
    MadeAgain {
        is_probably_freed: bool,
        was_retained: bool,
    },
    /// The application would get both empty and rescued disks.
    Mixed {
        application: Key,
    },
    EarlierSnapshot,
    /// The same hold as [`DiskFinding::OnlyOwnSnapshot`], for a disk that may have stayed behind.
    OnlyLeftDisk,
    /// The claim is bound to a volume that its provisioner has probably deleted after the disk.
    BoundToDeleted(DiskLoss),
    /// The volume still exists, and its policy destroys it.
    NotRetained(Key),
    /// For a user's own snapshot.
    Imported,
    /// For the same, if it was taken from a claim, and has a content as its source now.
    OtherSnapshotSource,
    /// For the same, or for a claim that waits for it: the driver reports this error for the `snapshot`.
    SnapshotFails {
        snapshot: Key,
        error: String,
        is_claim: bool,
    },
    /// For a user's own snapshot, if a content that names its copy is gone, or is going.
    CopyMayBeGone,
    /// The snapshot gets its old content, whose status may be outdated.
    CopyUnchecked,
    /// The disk of this claim is gone, and this snapshot of the user has a copy. It holds back the application too.
    OnlyOwnSnapshot {
        /// The content, if it has no snapshot.
        snapshot: Key,
        cut: Option<Timestamp>,
        /// The names of the other contents without a snapshot.
        older_contents: Vec<String>,
    },
    SnapshotSurvives {
        snapshot: Key,
        cut: Option<Timestamp>,
        is_safe_point: bool,
    },
    Search(SearchFinding),
}

/// Whether a claim that was created meanwhile can have had the storage of a retained volume.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reuse {
    RuledOut,
    Unknown,
    Likely,
}

/// Why a claim does not have its old data.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Loss {
    VolumeGone(Key),
    VolumeTaken {
        volume: Key,
        claim: Key,
    },
    /// The volume still exists, and its policy destroys it.
    NotRetained(Key),
    DiskDestroyed(DiskLoss),
    /// The key is that of the snapshot or claim from which the claim was first filled.
    SourceGone(Key),
    /// The claim exists with another volume, and the old one is gone.
    HasOtherVolume(Key),
    /// The same, but the user may not read the old one.
    MayHaveOtherVolume(Key),
    /// The claim exists, and names the volume that is gone.
    WaitsInVain(Key),
}

/// What the search among the volumes of earlier claims has found.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum SearchFinding {
    Unreadable(RequestError),
    Forbidden,
    /// The claim exists with the volume `used`.
    UsesOther {
        used: String,
        others: Vec<Candidate>,
    },
    /// `manifest` is the claim, if it is in no file.
    Ambiguous {
        candidates: Vec<Candidate>,
        manifest: Option<Value>,
    },
    DoesNotFit(Candidate, Mismatch),
    /// The volume `saved` is gone, and the claim gets another one.
    GetsSubstitute {
        saved: Key,
        candidate: Candidate,
    },
    /// The same after an earlier run.
    HasSubstitute {
        saved: Key,
        used: Candidate,
        others: Vec<Candidate>,
    },
    /// The files have several claims of this name.
    NewestOfSeveral {
        chosen: Key,
        others: Vec<Candidate>,
    },
}

/// A volume that a claim of the same name has had, with what helps to choose among several.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Candidate {
    pub(crate) name: String,
    pub(crate) capacity: Option<String>,
    pub(crate) created: Option<String>,
    pub(crate) released: Option<String>,
    pub(crate) fate: Fate,
}

impl Candidate {
    pub(crate) fn new(object: &Value, now_s: i64) -> Candidate {
        let volume = Volume::new(object);
        let is_released = object["status"]["phase"] == "Released";
        let changed = object["status"]["lastPhaseTransitionTime"].as_str();
        Candidate {
            name: volume.name.into(),
            capacity: object["spec"]["capacity"]["storage"].as_str().map(String::from),
            created: object["metadata"]["creationTimestamp"].as_str().map(String::from),
            released: changed.filter(|_| is_released).map(String::from),
            fate: volume.fate(now_s),
        }
    }
}

/// What a claim asks for, and a volume cannot give.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mismatch {
    StorageClass,
    Size,
    AccessMode,
    VolumeMode,
}

impl DiskFinding {
    /// Whether earlier volumes were found, of which the user has yet to choose one.
    pub(crate) fn asks_for_choice(&self) -> bool {
        match self {
            DiskFinding::Search(SearchFinding::Unreadable(_) | SearchFinding::Forbidden) => false,
            DiskFinding::Search(_) | DiskFinding::Detached { .. } => true,
            _ => false,
        }
    }
}

impl From<Loss> for DiskFinding {
    fn from(loss: Loss) -> DiskFinding {
        DiskFinding::Lost(loss)
    }
}

impl From<SearchFinding> for DiskFinding {
    fn from(finding: SearchFinding) -> DiskFinding {
        DiskFinding::Search(finding)
    }
}

/// What becomes of the reclaim policy of a volume that the plugin has retained.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum PolicyFinding {
    Retained(Key, Retention),
    /// The volume stays retained until it is bound.
    Unbound(Key),
    /// For a volume without its saved claim. The key is that of the claim.
    ClaimMayGo(Key),
}

/// Why a bound volume keeps the policy Retain.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Retention {
    RescueOpen,
    RescueOpenForLoneVolume,
    /// The application of the claim is left for a later run.
    ApplicationMissing,
    /// The restore waits for the volume itself to go.
    VolumeGoing,
    /// This saved object is still being deleted.
    StillDeleting(Key),
}

/// Why a disk has no safe point.
pub(crate) enum SnapshotFault {
    /// With the message of the failed request.
    Request(String),
    RetainRefused(String),
    VolumeNotRetained,
    ContentNotRetained,
    ClaimNotBound,
    OtherVolume,
    OtherResponse,
    NoContent,
    NotReady {
        last_error: Option<String>,
    },
}

/// Why `--from-snapshots` does nothing.
pub(crate) enum GoBackRefusal {
    VolumeReserved { claim: Key, volume: Key },
    NoSnapshot,
}

/// The snapshot from which a claim gets its data.
pub(crate) struct SnapshotSource {
    pub(crate) cut: Option<Timestamp>,
    pub(crate) is_confirmed: bool,
    /// Whether nothing but the name of its claim links it to the saved one.
    pub(crate) may_be_of_later_disk: bool,
}

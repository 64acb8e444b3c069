//! Why a decision is what it is. A finding has no words: `wording` turns it into a remark.

use crate::disks::findings::{DiskFinding, Loss, PolicyFinding, SearchFinding};
use crate::key::Key;
use crate::live::cluster::RequestError;
use crate::live::findings::{DeployerFinding, OwnerFinding, Skip};
use crate::saved::body::Allocation;

/// Anything that a restore finds out about one object.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Finding {
    Skip(Skip),
    Owner(OwnerFinding),
    /// For an owner reference in the template at this path.
    InTemplate(OwnerFinding, String),
    Deployer(DeployerFinding),
    Disk(DiskFinding),
    Policy(PolicyFinding),
    Status(StatusFinding),
    Objection(Objection),
    Hold(HoldFinding),
    Object(ObjectFinding),
    Wait(Wait),
    Failure(Failure),
}

macro_rules! findings_from {
    ($($variant:ident($part:ty)),*) => {$(
        impl From<$part> for Finding {
            fn from(part: $part) -> Finding {
                Finding::$variant(part)
            }
        }
    )*};
}

findings_from! {
    Skip(Skip), Owner(OwnerFinding), Deployer(DeployerFinding), Disk(DiskFinding), Policy(PolicyFinding),
    Status(StatusFinding), Objection(Objection), Hold(HoldFinding), Object(ObjectFinding), Wait(Wait), Failure(Failure)
}

impl From<Loss> for Finding {
    fn from(loss: Loss) -> Finding {
        Finding::Disk(DiskFinding::Lost(loss))
    }
}

impl From<SearchFinding> for Finding {
    fn from(finding: SearchFinding) -> Finding {
        Finding::Disk(finding.into())
    }
}

impl Finding {
    pub(crate) fn is_about_policy(&self) -> bool {
        matches!(self, Finding::Policy(_))
    }

    pub(crate) fn is_lost_volume(&self) -> bool {
        matches!(self, Finding::Disk(DiskFinding::Lost(_)))
    }

    pub(crate) fn is_detached_volume(&self) -> bool {
        matches!(self, Finding::Disk(DiskFinding::Detached { .. }))
    }

    pub(crate) fn only_completes_creation(&self) -> bool {
        matches!(self, Finding::Object(ObjectFinding::Continued | ObjectFinding::ManagersReturned))
    }
}

/// The findings about one object, in the order in which they are shown.
#[derive(Clone, Default)]
pub(crate) struct Findings(Vec<Finding>);

impl Findings {
    pub(crate) fn push(&mut self, finding: impl Into<Finding>) {
        self.0.push(finding.into());
    }

    pub(crate) fn extend(&mut self, findings: impl IntoIterator<Item = impl Into<Finding>>) {
        self.0.extend(findings.into_iter().map(Into::into));
    }

    pub(crate) fn retain(&mut self, keep: impl FnMut(&Finding) -> bool) {
        self.0.retain(keep);
    }

    pub(crate) fn contains(&self, finding: &Finding) -> bool {
        self.0.contains(finding)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Finding> {
        self.0.iter()
    }
}

impl IntoIterator for Findings {
    type Item = Finding;
    type IntoIter = std::vec::IntoIter<Finding>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

/// What becomes of the status of a custom resource, and of its operator's bookkeeping.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum StatusFinding {
    Restored,
    /// Unless `is_certain`, the status may be no subresource, and then comes back with the object.
    LeftOut {
        omission: Omission,
        is_certain: bool,
    },
    /// With the server's message. `None` if the user may not write the status.
    Refused(Option<String>),
    /// The operator has removed these conditions from the written status.
    Overwritten {
        conditions: Vec<String>,
    },
    /// The status of `holder` may be older than its disks. `undo` of `deleted` would find a later one.
    Stale {
        holder: Key,
        deleted: Key,
    },
    /// The object was made again, and has surviving disks.
    StartedAfresh,
    /// The object was made again.
    Other,
    SetUpAgain,
    BookkeepingRestored,
    BookkeepingDropped,
}

/// Why a status is left out.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Omission {
    Declined,
    DisksGone,
    /// It describes what the object's finalizer has deleted.
    DescribesDeleted,
}

/// Why an object is not created or replaced: a program could then destroy the old data.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Objection {
    StatusForbidden,
    OwnerLacksStatus(Key),
    ApplicationIsNewer(Key),
    ApplicationRuns(Key),
    ClaimIsNewer(Key),
    /// This object has to go before the claim can come from its snapshot.
    InTheWayOfSnapshot(Key),
    ControllerStartedAfresh(Key),
    Superseded {
        sibling: Key,
    },
}

/// Why an object is not created while another one is terminating.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum HoldFinding {
    MayFinishDeletion,
    WebhookWithoutWorkload,
    DeletionRefused,
    OwnerTerminating(Key),
    /// The old object waits for these.
    Finalizers(Vec<String>),
    CouldBeDeletedBy(Key),
    ContentsTerminating,
}

/// Why a deletion cannot finish, whatever is restored.
pub(crate) enum Blocker {
    /// Its controller was in the same namespace, which is terminating.
    ControllerShutOut,
    DeletionError(String),
}

/// What a finalizer destroys. `listed` counts the objects in the inventory of a deployer.
pub(crate) struct Stake {
    pub(crate) destroys: String,
    pub(crate) listed: usize,
}

/// How a restored object differs from the saved one.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum ObjectFinding {
    WasTerminating,
    BareNamespace,
    NewToken,
    /// The token that the Secret had is valid again.
    OldToken,
    RunsAgain,
    /// It was in a rollout, and cannot start on the revisions that it ran.
    RevisionsMissing,
    /// It was in a rollout, and somebody else has started it on the latest revision.
    Upgraded,
    /// No new pod of its rollout became ready, so it gets its earlier template.
    RolledBack,
    /// It gets the rest of its saved spec, whose strategy does not hold its old pods.
    RolloutResumed,
    /// The controller has created this ControllerRevision first, and it gets its saved number.
    Renumbered,
    /// `note` is the one that `--from-snapshots` has put on the claim.
    FromSnapshot {
        note: String,
        is_confirmed: bool,
    },
    Reallocated(Allocation),
    NewLoadBalancer {
        old_address: String,
    },
    /// With what its deletion destroys.
    DataDestroyed(String),
    /// With what the operator has reported.
    CleanupBegun(String),
    FinalizerMayErase(String),
    FinalizerUnknown(String),
    Lacks(Prerequisite, Vec<Key>),
    OldUid {
        owner: Key,
        paths: Vec<String>,
        place: UidPlace,
    },
    /// An earlier run has left it incomplete.
    Continued,
    DefaultAccount,
    /// A controller has made the Endpoints again, and they get the saved annotations.
    BareEndpoints,
    SavedWithoutManagers,
    ManagersReturned,
    ManagersRefused {
        error: RequestError,
        expects_apply: bool,
    },
    /// This run has created it, and these fields are not as saved.
    Changed(Vec<String>),
    /// The same for an object that this run has not created.
    Differs {
        fields: Vec<String>,
        is_expected: bool,
    },
    Amended {
        fields: Vec<String>,
        is_created: bool,
    },
}

/// What a workload needs, and the cluster lacks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Prerequisite {
    Unsaved,
    Unselected,
    PullSecret,
    HelmRecord,
    /// A claim that a replica of the StatefulSet had.
    Claim,
}

/// Where an object has the UID of a deleted one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum UidPlace {
    /// An owner reference in a template of a StatefulSet.
    ClaimTemplate,
    /// An owner reference in another template.
    Template,
    /// Such as Crossplane's ProviderConfigUsage. Its operator makes one with the new UID, and both go with the owner.
    OperatorsRecord,
    Other,
}

/// What the next write waits for.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Wait {
    /// The deletion of the old object.
    Deletion,
    StuckDeletion {
        object: Key,
        finalizers: Vec<String>,
    },
    /// The operator of this deleted custom resource has yet to delete the old object.
    Operator(Key),
    /// The finalizer of this object could delete the new one.
    Finalizer(Key),
    /// The deletion of another claim of the same application.
    OtherClaim(Key),
    NotServed {
        kind: String,
        version: String,
    },
    /// `None` stands for the object itself.
    Unreadable(Option<Key>, RequestError),
    Webhook {
        service: Key,
    },
    StatusSettling,
    /// The controller of a workload has yet to act on the earlier template.
    FirstRevision,
    /// The garbage collector has yet to delete this pod of the deleted StatefulSet.
    OldPod(Key),
    Refused(RequestError),
    Conflict(RequestError),
    /// Patches succeed, and are needed again.
    Undone,
}

/// Why the attempts for an object end.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Failure {
    Unreadable(RequestError),
    Refused(RequestError),
    DeletedAgain,
    /// This workload has claims, and cannot start on the revisions that it ran.
    WouldUpgrade(Key),
    /// The plan has not created this application, and so has no safe point for it.
    Unplanned,
    UnknownKind {
        kind: String,
        version: String,
        has_other_version: bool,
    },
    NeedsOther {
        other: Key,
        waits_for_administrator: bool,
        is_created: bool,
    },
    NotReplaced(String),
    Administrator(AdministratorsPart),
}

/// What a user who may not read volumes has to leave to an administrator.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum AdministratorsPart {
    ClaimInUse,
    Application,
    /// An earlier run has created this claim without its disk, and the files lack it.
    UnsavedClaim(Key),
}

/// What `--replace` does with a newer object.
pub(crate) enum Exchange {
    Patch,
    Recreate,
    /// The claim gets the volume `old`, and the volume `new` is retained.
    Claim {
        old: Key,
        new: Key,
    },
}

/// Why `--replace` leaves a newer object alone.
pub(crate) enum Irreplaceable {
    ApplicationUnread(Key),
    Objection(Objection),
    Finalizer(String),
    VolumeNotFound(Key),
    SameStorage { new: Key, old: Key },
    NotRetainable { volume: Key, doubt: String },
    VolumeTerminating(Key),
}

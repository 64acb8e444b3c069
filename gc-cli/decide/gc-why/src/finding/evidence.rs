//! The kinds of evidence: what was seen, and what it means.

use gc_api::ObjectId;
use gc_explain::FinalizerEntry;
use gc_volumes::Fate;

use super::cause::{Cause, Operation};
use super::price::{Destruction, When};
use super::standing::{Identity, Proof};
use crate::facts::{Collected, Missing};
use crate::signs::logs::{Container, Reading};
use crate::signs::message::Message;
use crate::signs::pause::Pause;
use crate::vendors::Source;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    // Who has to act.
    Controller(Box<Identity>),
    Kubelet {
        node: String,
        state: Kubelet,
    },
    DaemonStopped,
    /// This volume has the data of the claim `NAMESPACE/NAME`.
    DataOf(ObjectId, String),
    InTrash(ObjectId, Fate),
    /// The plugin has retained this volume, and no claim has it.
    RetainedForRescue(ObjectId, String),
    /// The claim of this marked volume is gone.
    ReleaseStopped(ObjectId),
    /// A claim of this storage class is pending, and volumes of the class are kept.
    KeptInClass(String),
    /// The words of gc-loss for a problem of this volume.
    VolumeProblem(ObjectId, String),
    /// The state of the Service of a webhook or an API.
    ServedBy(Proof),

    // What objects and programs say.
    /// `objects` is empty if all objects of the finding have the message.
    Message {
        message: Message,
        objects: Vec<ObjectId>,
    },
    /// Only for JSON.
    LastWarning(Message),
    Log {
        container: Container,
        reading: Reading,
    },
    /// Only so many objects were read.
    Sampled(usize),
    /// None of the objects was read.
    Unexamined,
    /// The owners that wait for some of the objects, besides the finding's chain.
    AlsoHolds(Vec<ObjectId>),
    /// A limit has ended the trail at these objects.
    Unfollowed(Vec<ObjectId>),
    /// An error of the API server or of one of its controllers.
    Error(String),
    /// The state of a pod that has a part in the cause.
    Pod(Proof),
    Paused {
        object: ObjectId,
        pause: Pause,
        is_cause: bool,
    },
    /// Another cause, which has its own answer.
    Obstacle(Cause, Vec<ObjectId>),

    // A controller and its finalizer.
    WaitsFor(Vec<ObjectId>),
    /// These objects name the object, but nothing says that the controller waits for them.
    NamedBy(Vec<ObjectId>),
    /// The spec names an object that does not exist, or is terminating.
    Dangling {
        field: String,
        target: ObjectId,
        is_terminating: bool,
    },
    /// The controller says that objects of these resources are left, but the namespace has none.
    NoneLeft(Vec<String>),
    /// The finalizer is there for users of this resource, and `object` has none.
    NoUsers {
        resource: String,
        object: ObjectId,
    },
    /// The finalizer is there for this object, which does not exist.
    StandsFor(ObjectId),
    KeepsFailing,
    KeptOnPurpose,
    /// This tool has copied the finalizer from a manifest.
    FromManifest(String),
    OnLostNode {
        node: String,
        lost: LostNode,
    },
    Retained,
    /// The errors that are quoted do not name the object.
    FailsInGeneral {
        stops_work: bool,
    },
    CannotCreate,
    NoReaction,
    /// What the controller says has been the same since then.
    Unchanged(i64),
    /// The controller is active, but says nothing new.
    Repeats,
    /// The controller has been failing since then, with an error that can pass by itself.
    MayPass(i64),
    UpdatesRefused,
    NamespaceGone(String),
    /// Up to Kubernetes 1.36, a patch that keeps data is refused until the namespace exists, and then the controller
    /// may be faster.
    KeepNeedsNamespace,
    /// These resources cannot be listed in a missing namespace.
    UnlistedLeftovers(Vec<String>),
    HiddenDependents,
    NoDependents,
    OlderThanDefinition {
        created_s: i64,
        defined_s: i64,
    },
    /// The API server cannot decrypt or decode this object.
    Corrupt(ObjectId),
    UnusedClaim,
    UnusedVolume {
        is_bound: bool,
    },

    // Pods, nodes and volumes.
    /// With the name of the container.
    PreStop(String),
    GracePeriod(i64),
    /// The grace period has ended then.
    Overdue(i64),
    Unmounting,
    OwnsItsClaim,
    /// The pod has got its reference after the deletion of this owner.
    LateReference(ObjectId),
    /// A VolumeAttachment exists. Its status says whether the volume is attached.
    Attached {
        node: String,
        is_attached: bool,
        lost: Option<LostNode>,
    },
    Budget {
        pods: Vec<ObjectId>,
        healthy: i64,
        needed: i64,
        expected: i64,
    },
    SharedBudget(Vec<ObjectId>),
    Exempt(&'static str),

    /// A finalizer of the garbage collector is in the spec of a namespace.
    OnlyInMetadata,

    // Admission and owners.
    /// Only an earlier error names a webhook.
    WebhookNotRetried,
    /// The dependents of an orphaning owner could not be changed earlier, but can now.
    DependentsAccepted,
    /// This webhook is asked about the DELETE with which the kubelet removes a stopped pod.
    MayRefuseKubelet {
        webhook: String,
        configuration: ObjectId,
    },
    MustApprove {
        webhook: String,
        configuration: ObjectId,
        operation: Operation,
        is_conditional: bool,
    },
    Policy {
        name: &'static str,
        is_installed: bool,
    },
    VolumePolicy(&'static str),
    DeletedAtOnce,
    /// With the field manager, if it is known.
    Recreates(Option<String>),
    OwnerElsewhere,
    Unserved {
        is_version: bool,
        meant: Option<ObjectId>,
    },
    /// The number of objects is 0 if it is not known.
    Held {
        objects: usize,
        source: HoldSource,
    },
    OwnedByEarlierPod(Vec<ObjectId>),
    ClaimsNotWatched,
    ComesBack(Comeback),

    // Consequences.
    Destroys(When, Destruction),
    IfRemoved(Removal),
    Collected(Collected),
    IfForced {
        has_stopped: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kubelet {
    Ready,
    /// The node has no condition `Ready`.
    Silent,
    Restarting,
    Lost(LostNode),
    NoNode,
    Unread(Missing),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LostNode {
    Gone,
    NotReady,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum HoldSource {
    Lease { namespace: String, name: String },
    Event,
    Daemon,
}

/// Who creates an object again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Comeback {
    Owner {
        owner: ObjectId,
        is_installer: bool,
        is_deleted: bool,
    },
    StaticPod(ObjectId),
    Deployed(&'static Source, String),
    AddOn,
    /// An earlier object of this name has left events, and this field manager has created the new one.
    Replaced {
        manager: String,
        created_s: i64,
    },
}

/// What is lost if a finalizer is removed by hand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Removal {
    Known(FinalizerEntry),
    Unknown,
    UnusedClaim,
    UnusedVolume,
    NoDependents,
}

impl Removal {
    pub(crate) fn of(entry: Option<FinalizerEntry>) -> Removal {
        entry.map_or(Removal::Unknown, Removal::Known)
    }
}

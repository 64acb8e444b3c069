//! The kinds of causes. A cause is about the objects of its finding.

use gc_api::ObjectId;
use gc_core::cascades::HeldCascade;
use gc_volumes::Fate;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    Finalizer(String),
    /// A finalizer in the spec of a namespace.
    SpecFinalizer(String),
    /// A finalizer that will hold the objects once they can be deleted.
    NextFinalizer(String),
    /// Objects of these resources, which the user may not list, with their finalizer if they have one.
    Hidden {
        resources: Vec<String>,
        finalizer: Option<String>,
    },
    /// Their owner, namespace or definition is being deleted, but they are not.
    NotDeleted,
    /// They were created after the foreground deletion of this owner.
    Recreated(ObjectId),
    /// The same, but nothing shows that any of them was deleted before.
    Late(ObjectId),
    /// A pod has become a dependent during a foreground deletion, and uses these terminating claims.
    LateUser(Vec<ObjectId>),
    /// The disk of a released volume with the policy Delete is still there.
    Unreclaimed {
        has_failed: bool,
    },
    /// The trash has a part in what becomes of these volumes.
    Trash(TrashState),
    /// They use a terminating object.
    InUse,
    /// A pod and these claims wait for each other.
    Deadlock(Vec<ObjectId>),
    Containers {
        have_stopped: bool,
    },
    /// They are about to go.
    Nothing,
    /// This API version is not available.
    ApiUnavailable(String),
    /// This resource cannot be listed.
    Unlistable(String),
    /// The conversion webhook of this resource fails.
    Unconvertible(String),
    /// The API server has refused an empty update.
    UpdateRefused,
    /// The same, for a dependent that has to lose its reference to an orphaning owner.
    NotOrphaned,
    /// An empty update has failed, with an error that may concern only this user or this moment.
    UpdateFailed,
    /// The API server has refused gc-daemon's DELETE.
    DeleteRefused,
    /// They change before each DELETE of gc-daemon arrives.
    DeleteConflicts,
    /// The rules of a webhook whose Service is down match them.
    WebhookDown {
        operation: Operation,
        is_certain: bool,
    },
    /// A PodDisruptionBudget stops the drain of this node.
    Budget(String),
    /// Pods have asked not to be evicted from this node.
    NotEvicted(String),
    /// A Job or a pod has to succeed first.
    Task(Task, TaskState),
    Held(HeldCascade),
    Protected {
        is_by_volume: bool,
    },
    /// The object is gone, because its owner is in another namespace.
    InvalidOwner,
    /// The namespace of these objects is gone.
    LeftBehind,
    /// A note about a namespace that is gone, and whose objects cannot all be listed.
    MayHaveLeftovers,
    /// The kind of this owner is not served.
    UnservedOwner(ObjectId),
    /// The objects are cluster-scoped, and the kind of this owner is namespaced.
    OwnerOutOfScope(ObjectId),
    /// Claims keep a StatefulSet from creating these pods: now, or when it is scaled up.
    StaleClaims {
        set: ObjectId,
        pods: Vec<ObjectId>,
        is_now: bool,
    },
    /// A StatefulSet has not tried to create the pod of this name.
    OverlookedPod(String),
    /// A note with the status and the events of an object.
    About,
    /// A note about an object that is gone.
    LastEvents,
    /// A note about a volume whose claim is protected.
    UnlabelledVolume,
    /// A note about a terminating object that the user may have meant.
    Namesake,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TrashState {
    /// It is in the trash, and is freed in time.
    Kept(Fate),
    /// It is in the trash, and a person has to act.
    Blocked,
    /// Its claim is gone, but it is neither released nor in the trash.
    Unreleased,
    /// It is kept, but its driver has destroyed the disk, or may have.
    WithoutDisk,
    /// It waits for the claim of a restore.
    Reserved,
    /// The earlier trash has set it to Retain.
    Legacy,
    /// It is kept, and a pending claim may need its storage.
    InTheWay,
    /// It is released, and has the policy Retain from a person or its class.
    Retained,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Update,
    Delete,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Task {
    /// With the name of its Helm release, if it has one.
    Hook(Option<String>),
    CleanUp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TaskState {
    Running,
    Failing,
    Failed,
}

impl Operation {
    /// The name in the rules of a webhook.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Operation::Update => "UPDATE",
            Operation::Delete => "DELETE",
        }
    }
}

impl Cause {
    /// Whether it is only worth knowing, and keeps nothing from being deleted.
    pub(crate) fn is_note(&self) -> bool {
        use Cause::{About, LastEvents, Namesake, StaleClaims, UnlabelledVolume};
        matches!(self, About | LastEvents | UnlabelledVolume | Namesake | StaleClaims { is_now: false, .. })
            || matches!(self, Cause::MayHaveLeftovers)
            || matches!(
                self,
                Cause::Trash(
                    TrashState::Kept(_)
                        | TrashState::Reserved
                        | TrashState::Legacy
                        | TrashState::InTheWay
                        | TrashState::Retained
                )
            )
    }

    /// Whether no other step can change the objects before this cause is removed.
    pub(crate) fn refuses_updates(&self) -> bool {
        use Cause::{Unconvertible, UpdateFailed, UpdateRefused, WebhookDown};
        matches!(
            self,
            UpdateRefused
                | UpdateFailed
                | Unconvertible(_)
                | WebhookDown { operation: Operation::Update, .. }
        )
    }
}

//! The kinds of steps that an answer advises.

use gc_api::{ObjectId, Propagation};
use gc_volumes::Advice;
use serde_json::Value;

use super::price::Price;
use crate::signs::fault::Access;
use crate::signs::pause::Pause;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    // Waiting. These suffice only while a deletion is young or changes.
    Wait,
    WaitOrReadLog,
    WaitForRetry,
    WaitForGracePeriod(i64),
    WaitForKubelet,
    WaitForNamespaceController,
    WaitForDeadline(i64),
    WaitForTask(ObjectId),
    WaitOrTryDeletion(ObjectId),

    // Finding out more.
    /// Advice from the table of finalizers that presumes nothing, or whose premise a rule has seen.
    Hint(&'static str),
    FindProgram,
    FindCopy,
    CheckAwaited,
    CheckNamers(Vec<ObjectId>),
    CheckControllerManager {
        alternative: Option<&'static str>,
    },
    CheckDaemon,
    CheckCollector,
    CheckCollectorFlag,
    ReadControllerManagerLog,
    /// `may_see_some` is true if the user may list a part of the contents.
    AskSomebody {
        namespace: ObjectId,
        may_see_some: bool,
    },
    AskAgain,
    AskAbout(ObjectId),
    AskAboutOwners(ObjectId),
    TryAgain,
    RepairStorage,
    TryDeletion(ObjectId),

    // Making a program run.
    ScaleUp(ObjectId),
    FindPod(ObjectId),
    Schedule(ObjectId),
    LetStart(ObjectId),
    RaiseMemory(ObjectId),
    StopCrash(ObjectId),
    MakeReady(ObjectId),
    Restart(ObjectId),
    Start,
    StartControlPlane,
    /// `closed` is a namespace that is being deleted.
    Install {
        name: Option<String>,
        closed: Option<String>,
        may_run_outside: bool,
    },
    InstallElsewhere(String),
    Reinstall(Program),
    Repair(Program),

    // Making a controller work on an object.
    Watch {
        workload: ObjectId,
        setting: Setting,
        namespace: String,
    },
    /// Empty for cluster-scoped objects.
    WidenDaemon(String),
    /// The check that says yes when the controller may update the resource.
    Permit {
        access: Access,
        serves_others: bool,
        is_closed: bool,
    },
    /// The same after [`Step::Bind`].
    CheckPermission(Access),
    /// `namespace` is empty for a ClusterRoleBinding.
    Bind {
        role: String,
        account: (String, String),
        namespace: String,
    },
    /// Creates a role, for the object `name` if there is one. A terminating namespace needs one for the whole cluster.
    Grant {
        access: Access,
        name: Option<String>,
        is_closed: bool,
    },
    /// The permission is too powerful for a command to paste.
    GrantWithCare(Access),
    /// With the terminating object and its resourceVersion.
    AlreadyGranted(ObjectId, String),
    Unpause(Pause),
    RestartToLookAgain(ObjectId),
    /// With the object's resourceVersion.
    Touch(ObjectId, String),

    // Deciding about a volume that the trash concerns.
    ChangeVolume(ObjectId, Advice),
    /// Free a volume whose storage a later volume may have.
    FreeAtRisk(ObjectId, Advice),
    /// Ask about these kept volumes.
    AskAboutVolumes(Vec<ObjectId>),
    /// Take back the deletion of this claim.
    Undo(ObjectId),
    /// Create the claim that this volume names.
    RestoreClaimOf(ObjectId),
    /// Put the policy of this bound volume back.
    FinishRescue(ObjectId),
    /// Destroy this rescued volume. The command shows its plan, and asks.
    AbandonRescue(ObjectId),
    /// Let the volume controller bind this claim, which is Lost.
    BindAgain(ObjectId),

    // Removing the cause of an error.
    CorrectError {
        is_lasting: bool,
    },
    CorrectNamespaceError,
    Create {
        resource: String,
        name: String,
    },
    CannotCreate {
        resource: String,
        name: String,
    },
    Restore(ObjectId),
    InstallKind(String),
    UpgradeAfterPanic,
    UpgradeAfterNewFinalizer,
    ChangeSetting(ObjectId, String),
    EndDeletionProtection,
    Vacate,
    CorrectCredentials,
    Connect,

    // Admission and APIs.
    RemoveRefusal,
    CreateNamespace(String),
    /// Ask about all terminating objects of this namespace.
    AskAboutContents(String),
    CorrectUpdateError,
    Obey,
    /// gc-daemon repeats a refused DELETE.
    AwaitRetry,
    /// Deletes garbage without the precondition that gc-daemon's DELETE fails.
    DeleteChanging(ObjectId, Propagation),
    /// `is_own` is false if the controller's request for another object is refused.
    Exempt {
        configuration: ObjectId,
        is_own: bool,
    },
    /// Sets the `excludeResourceRules` of a policy's binding. The last rule is for `object`.
    Exclude {
        binding: String,
        object: ObjectId,
        rules: Vec<Value>,
    },
    EditBinding(String),
    /// The controller may not delete an object with the protection label.
    AskAboutProtected(Option<ObjectId>),
    /// `is_second` is true after a step that changes the webhook or the policy.
    EditObject {
        object: ObjectId,
        is_second: bool,
    },
    StopMutating {
        webhook: String,
        configuration: ObjectId,
        is_second: bool,
    },
    FindWebhook,
    /// This webhook runs, and has denied a request.
    FindDenyingWebhook(String),
    CheckWebhook(ObjectId),
    DeleteWebhooks {
        configurations: Vec<ObjectId>,
        is_gone: bool,
    },
    RepairApi(String),
    DeleteApi(String),
    RepairConversion,
    EndConversion(String),

    // Users, dependents and Jobs.
    /// `going` are a pod of the owner, and what goes with it.
    StopOwner {
        owner: ObjectId,
        going: Vec<ObjectId>,
    },
    ChangeOwner {
        owner: ObjectId,
        user: ObjectId,
    },
    DeleteUsers {
        users: Vec<ObjectId>,
        have_stopped: bool,
    },
    LetOwnerGo(ObjectId),
    /// The same as a last resort, while a Job of this owner runs.
    LetOwnerGoUnfinished(ObjectId),
    /// The owner is in the orphan record, so its dependents stay.
    LetRecordedOwnerGo(ObjectId),
    StopWaiting(ObjectId),
    LetPodGo(ObjectId),
    DeletePodWhenDone(ObjectId),
    RepairTask(ObjectId),
    DeleteJob(ObjectId),
    SkipHooks {
        namespace: String,
        release: String,
    },

    // Pods and nodes.
    ReadKubeletLog {
        pod: ObjectId,
        node: String,
    },
    FreeMount {
        node: String,
        uid: String,
    },
    CheckPreStop {
        pod: ObjectId,
        container: String,
    },
    EndPreStop {
        pod: ObjectId,
        container: String,
    },
    /// With the name of the node.
    KillContainers(String),
    Force {
        pod: ObjectId,
        has_finalizers: bool,
        containers: Containers,
    },
    CheckNodeCleanUp,
    BringNodeBack(String),
    TaintNode(String),
    Detach(ObjectId),
    /// For an attachment whose volume is not attached.
    DeleteAttachment(ObjectId),
    FindMounts(String),
    /// With a pod that is not ready, or else the namespace.
    RepairBudgetPods(Option<ObjectId>, String),
    AddReplica(ObjectId, i64),
    RelaxBudget {
        budget: ObjectId,
        is_second: bool,
    },
    AllowEviction(Vec<ObjectId>, &'static str),

    // Protection, holds and owner references.
    Unprotect {
        labelled: Vec<ObjectId>,
        is_volume: bool,
    },
    ProtectVolume(ObjectId),
    Disown {
        object: ObjectId,
        owner_uid: String,
    },
    ReachDaemon,
    KeepHeld(HoldName),
    ConfirmHeld(HoldName, Price),
    RecreateWithoutOwner,
    InstallOrDelete(ObjectId),
    CorrectReference {
        object: ObjectId,
        index: usize,
        uid: String,
        meant: ObjectId,
    },
    ReleaseClaim {
        claim: ObjectId,
        pod: String,
    },
    /// The confirmation of a hold of such claims.
    ConfirmClaims(HoldName, Price),
    /// With the StatefulSet's resourceVersion.
    Wake {
        set: ObjectId,
        version: String,
        after_deletion: bool,
    },

    // The last resort.
    /// The objects are in one namespace. `is_partial` is true if more have the finalizer.
    Release {
        objects: Vec<ObjectId>,
        finalizer: String,
        resort: Resort,
        is_partial: bool,
    },
    /// The controller waits for this other finalizer.
    ReleaseOtherFirst(String),
    /// The last resort for the finalizer `kubernetes` of a namespace.
    Finalize,
    WaitForSpecFinalizer,
    /// The namespace has objects, or could not be listed completely.
    KeepSpecFinalizer,
    /// Removes a finalizer from the spec of an empty namespace.
    FinalizeEmpty {
        namespace: ObjectId,
        /// Its resourceVersion.
        version: String,
        /// The finalizers that stay.
        others: Vec<String>,
        /// Whether no program looks for this finalizer in the spec.
        is_ignored: bool,
    },
    /// Shows whether a webhook refuses the DELETE of a pod.
    RehearseDeletion(ObjectId),
}

/// What `kubectl gc held` needs to find a hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HoldName {
    pub(crate) key: String,
    /// The namespace and the name of the Lease, each empty if it is the default.
    pub(crate) lease: (String, String),
}

/// What is known about the containers of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Containers {
    Stopped,
    Running,
    Unknown,
}

/// When removing a finalizer by hand is right.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resort {
    /// Nothing else can work.
    Only,
    Otherwise,
    GoneForGood,
    NeverServed,
    NotWanted,
    Incorrigible,
    AlreadyDeleted,
    NoLongerUsed,
    Stalled,
    SkipTask,
    KeepUsers,
    /// It is there for an object that is gone.
    Stale,
    /// The object is the pod of the controller.
    OwnPod,
    /// The finalizer has nothing to clean up.
    Retained,
    Unused,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Program {
    Webhook,
    Api,
    Conversion,
    /// The one that the controller cannot reach.
    Peer,
}

/// What limits a controller to namespaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Setting {
    Variable(String),
    Flag(String),
}

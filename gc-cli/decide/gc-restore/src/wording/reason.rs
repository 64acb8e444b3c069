//! Why a restore says something about an object.

/// Derives the word for scripts from the name of each variant, so that the two cannot differ.
macro_rules! reasons {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// The kind of a [`Remark`](crate::Remark). Remarks are printed in this order, which is alphabetical.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Reason {
            $($(#[$doc])* $name,)*
        }

        impl Reason {
            pub(crate) fn as_str(self) -> &'static str {
                match self {
                    $(Reason::$name => stringify!($name),)*
                }
            }
        }
    };
}

// Scripts read these names in the JSON output, so none may change.
reasons! {
    /// The service account of a token is missing.
    AccountMissing,
    /// The cluster has added to the object.
    Amended,
    /// An application runs without this disk, and could overwrite it.
    ApplicationRuns,
    /// The annotations in which an operator records its work are left out.
    BookkeepingDropped,
    /// The annotations in which an operator records its work are restored.
    BookkeepingRestored,
    /// The cluster has changed or dropped fields of the created object.
    Changed,
    /// The claims of a workload are missing.
    ClaimsMissing,
    /// Somebody else has changed the object during the restore.
    Conflict,
    /// A write only completes the creation of the object.
    Continued,
    /// The deletion has destroyed data outside of the cluster, unless its clean-up was skipped.
    DataDestroyed,
    /// A controller has made the service account, which gets the saved settings.
    DefaultAccount,
    /// Somebody has deleted the created object.
    DeletedAgain,
    /// A deletion that concerns the object has not finished.
    DeletionUnderWay,
    /// A deployer, such as Argo CD, manages the object.
    Deployed,
    /// The object exists, and differs from the saved one.
    Differs,
    /// It is unknown whether the disk of a volume still exists.
    DiskUnknown,
    /// The claim has a snapshot from an earlier safe point.
    EarlierSnapshot,
    /// The restore remains the manager of the fields.
    FieldsKept,
    /// The file does not name the managers of the fields.
    FieldsUnowned,
    /// It is unknown what a finalizer has destroyed.
    FinalizerUnknown,
    /// The object had finished, and would run again.
    Finished,
    /// The claim is created from a snapshot.
    FromSnapshot,
    /// Another Kustomization or Application deploys its objects now.
    HasSuccessor,
    /// The object could finish a deletion.
    HeldBack,
    /// The object is an earlier revision of a workload.
    History,
    /// A deployer may delete the object again.
    MayBeDeletedAgain,
    /// An application would get both empty and rescued disks.
    MixedDisks,
    /// The namespace is created, although it was not saved.
    NamespaceMissing,
    /// A workload needs objects that are neither restored nor in the cluster.
    NeedsMissing,
    /// The object needs another one, which is not restored.
    NeedsOther,
    /// The Service gets another cluster IP.
    NewClusterIP,
    /// The Service gets another load balancer.
    NewLoadBalancer,
    /// The Service gets other node ports.
    NewNodePorts,
    /// The Secret gets a new token.
    NewToken,
    /// An application gets a disk without its planned snapshot.
    NoSafePoint,
    /// A newer object could not be replaced.
    NotReplaced,
    /// The definition of the object exists, but is not established yet.
    NotServed,
    /// The token that the Secret had can be valid again.
    OldToken,
    /// A field has the old UID of a restored object.
    OldUID,
    /// The object deploys to another cluster.
    OtherCluster,
    /// The claim gets its data from another source than its saved volume.
    OtherSource,
    /// The object does not have the saved status.
    OtherStatus,
    /// The claim has had other volumes too.
    OtherVolume,
    /// A saved owner cannot own the object.
    OwnerInvalid,
    /// Objects own each other, so one reference is added later.
    OwnerLater,
    /// An owner is neither restored nor in the cluster.
    OwnerMissing,
    /// Somebody has made the owner again, without the old data.
    OwnerRecreated,
    /// An owner reference gets the new UID of its owner.
    OwnerReplaced,
    /// The object gets an owner back.
    OwnerReturned,
    /// An owner is left out.
    OwnerSkipped,
    /// An owner is being deleted.
    OwnerTerminating,
    /// The user may not read an owner.
    OwnerUnknown,
    /// An owner reference is left out to protect the object.
    OwnerWithheld,
    /// The cluster lacks an image pull Secret of the workload.
    PullSecretMissing,
    /// The object is only a record of the past.
    Record,
    /// A controller makes the object again.
    Recreated,
    /// The API server has refused a write.
    Refused,
    /// The Helm release has changed since the object was saved.
    ReleaseChanged,
    /// The record of the Helm release is missing.
    ReleaseMissing,
    /// A workload that comes back in two writes waits for its controller.
    RevisionUnrecorded,
    /// A workload was in a rollout, and does not get its earlier revisions back.
    RevisionsMissing,
    /// A workload gets its earlier template, because no new pod of its rollout became ready.
    RolledBack,
    /// The object runs again from the beginning.
    RunsAgain,
    /// An operator may set the object up as a new one.
    SetUpAgain,
    /// A snapshot cannot be taken again.
    Snapshot,
    /// A user's own snapshot comes back, with a new content for its copy.
    SnapshotImported,
    /// The content of a user's own snapshot is gone.
    SnapshotLost,
    /// A snapshot of the lost volume still exists.
    SnapshotSurvives,
    /// The object is created without its saved status.
    StatusDropped,
    /// The user may not write the status.
    StatusForbidden,
    /// The object has lost a part of its restored status.
    StatusOverwritten,
    /// The API server has refused the saved status.
    StatusRefused,
    /// The object gets its saved status.
    StatusRestored,
    /// The operator gets time to read the restored status.
    StatusSettling,
    /// The saved status may be older than the disks.
    StatusStale,
    /// The volume keeps the policy Retain.
    StillRetained,
    /// The old object is terminating, and the restore does not wait for it.
    StillTerminating,
    /// The controller of a workload may have replaced it.
    Superseded,
    /// The restore waits until the old object is gone.
    Terminating,
    /// The object was created, but a later step is missing.
    Unfinished,
    /// The API server does not serve the kind.
    UnknownKind,
    /// An object cannot be read.
    Unreadable,
    /// Several volumes could belong to the claim.
    VolumeAmbiguous,
    /// The claim uses another volume than the one with its old data.
    VolumeDetached,
    /// The old data of a claim does not come back.
    VolumeLost,
    /// The earlier volume does not fit the claim.
    VolumeMismatch,
    /// The claim gets its old volume.
    VolumeRebound,
    /// The volume is being deleted, and cannot be bound.
    VolumeTerminating,
    /// The volume is not bound to its claim yet.
    VolumeUnbound,
    /// The volume cannot be read.
    VolumeUnknown,
    /// The disk of the volume was erased.
    VolumeWiped,
    /// The object was saved while it was being deleted.
    WasTerminating,
    /// The Service of a webhook is not ready.
    WebhookNotReady,
}

impl Reason {
    /// Whether data is known not to come back.
    pub fn is_loss(self) -> bool {
        matches!(self, Reason::VolumeLost | Reason::VolumeWiped | Reason::SnapshotLost)
    }

    /// Whether it says what has become of the old disk of a claim, or of the data of a snapshot.
    pub fn is_about_disk(self) -> bool {
        self.is_loss() || matches!(self, Reason::DiskUnknown | Reason::OtherVolume | Reason::VolumeRebound)
    }
}

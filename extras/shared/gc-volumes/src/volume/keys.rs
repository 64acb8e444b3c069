//! The labels and annotations that our programs put on a volume. FORMAT.md has their formats.

/// The label by which the admission policy selects a volume; see [`Mark`](super::Mark).
pub const LABEL: &str = "gc-daemon/trash";
/// The label of a volume that does not show by itself that its storage is its own; see [`Evidence`](super::Evidence).
pub const EVIDENCE: &str = "gc-daemon/trash-evidence";
/// The annotation with the longest time, in seconds, for which a marked volume is kept.
pub const PERIOD: &str = "gc-daemon/trash-period";
/// The annotation of a volume in the trash; see [`Record`](super::Record).
pub const RECORD: &str = "gc-daemon/trash-record";
/// The start of the claim's name in a volume that is in the trash. No claim can have a colon in its name.
pub(crate) const RESERVATION_PREFIX: &str = "deleted:";

/// The annotation of a volume that the plugin has retained. Its value is `POLICY,CLAIM-UID`.
pub const EARLIER_POLICY: &str = "kubectl-gc/reclaim-policy";
/// The annotation into which [`Advice::RetainForRescue`](super::Advice::RetainForRescue) copies the policy.
pub const PATCHED_POLICY: &str = "kubectl-gc/patched-policy";
/// The field manager of that patch. By its prefix, the Retain counts as that of a rescue, and not as a person's own.
pub(crate) const ADMINISTRATOR_MANAGER: &str = "kubectl-gc-admin";
/// The annotation of a snapshot's content that the plugin has retained or imported. Its value is the earlier policy.
pub const EARLIER_DELETION_POLICY: &str = "kubectl-gc/deletion-policy";
/// The annotation of a content that the plugin has made for an existing copy: when that was cut, in RFC 3339. A driver
/// without `ListSnapshots` gives such a content the time of its import.
pub const CUT_TIME: &str = "kubectl-gc/cut-time";
/// Another annotation of that content: the storage system's ID of the disk of which the copy was taken.
pub const SOURCE_DISK: &str = "kubectl-gc/source-disk";
/// The annotation that lists the commands for which a volume is retained. gc-fence defines its value.
pub const COMMANDS: &str = "kubectl-gc/fence";
/// The annotation of a volume that the plugin has retained only after its release.
pub const RETAINED_LATE: &str = "kubectl-gc/retained-late";
/// Its value if the volume had gone by then. Otherwise the value is `true`.
pub const CREATED_AGAIN: &str = "created-again";
/// An annotation in saved files only; see [`Volume::may_leave_disk`](super::Volume::may_leave_disk).
pub const DELETED_FIRST: &str = "kubectl-gc/deleted-before-claim";
/// An annotation in saved files only. The claim or volume was saved as a precaution, and was not expected to go.
pub const PRECAUTION: &str = "kubectl-gc/saved-as-precaution";

/// The annotation of a volume that the earlier trash has set to Retain. Its value is `SECONDS,VOLUME-UID`, or `never`.
pub const LEGACY_PERIOD: &str = "gc-daemon/keep-for";
/// The annotation in which the earlier trash has counted the time of a released volume.
pub const LEGACY_COUNTDOWN: &str = "gc-daemon/kept-until";

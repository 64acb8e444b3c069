//! A PersistentVolume, parsed once.

mod advice;
mod change;
mod class;
mod disk;
mod disk_loss;
mod driver_object;
mod drivers;
mod fate;
pub mod keys;
mod legacy;
mod probe;
mod problem;
mod reuse;
mod trash;

use gc_api::ObjectExt;
use gc_api::json::{Json, text};
use gc_graph::Uid;
use jiff::Timestamp;
use serde_json::Value;

pub use self::advice::Advice;
pub use self::change::{Change, is_stored};
pub use self::class::StorageClass;
pub use self::disk::Disk;
pub use self::disk_loss::DiskLoss;
pub use self::driver_object::DriverObject;
pub use self::fate::Fate;
pub use self::probe::{POLICY_NAME, is_denied_by_trash};
pub use self::problem::Problem;
pub use self::reuse::{Doubt, Evidence, RETAIN_WARNING, REUSE_WARNING};
pub use self::trash::{Countdown, Mark, Record};

/// The finalizers that keep a deleted volume until its provisioner has destroyed the disk.
pub const PROVISIONER_FINALIZERS: [&str; 2] =
    ["external-provisioner.volume.kubernetes.io/finalizer", "kubernetes.io/pv-controller"];

/// A view of a whole PersistentVolume.
#[derive(Clone, Copy, Debug)]
pub struct Volume<'a> {
    /// The object as it was read.
    pub object: &'a Value,
    /// Its name.
    pub name: &'a str,
    /// Its UID.
    pub uid: &'a str,
    /// Its reclaim policy. An unknown one counts as `Delete`.
    pub policy: Reclaim,
    /// Its phase, which follows a change of the claim with a delay.
    pub phase: Phase,
    /// The claim that it has, had or waits for. In the trash, this is the deleted claim.
    pub claim: Option<ClaimRef<'a>>,
    /// Whether it is reserved for a name that no claim can have, so that it is neither bound nor released.
    pub is_in_trash: bool,
    /// What gc-daemon has recorded when it put this volume into the trash. A copy of the volume has none.
    pub record: Option<Record<'a>>,
}

/// The claim that a volume names. It may be gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClaimRef<'a> {
    /// Its namespace.
    pub namespace: &'a str,
    /// Its name.
    pub name: &'a str,
    /// `None` if the volume waits for any claim of this name.
    pub uid: Option<&'a str>,
}

/// The reclaim policy of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reclaim {
    /// The volume and its data stay.
    Retain,
    /// The volume and its disk are deleted.
    Delete,
    /// The volume stays, and its data is erased.
    Recycle,
}

/// The phase of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// `Available`, or still `Pending`.
    Unbound,
    /// `Bound`.
    Bound,
    /// `Released` or `Failed`. With the policy Delete, its provisioner may be destroying the disk.
    Released,
}

impl Reclaim {
    /// Whether the data goes with the claim.
    pub fn destroys_data(self) -> bool {
        self != Reclaim::Retain
    }

    /// Its name in the API.
    pub fn as_str(self) -> &'static str {
        match self {
            Reclaim::Retain => "Retain",
            Reclaim::Delete => "Delete",
            Reclaim::Recycle => "Recycle",
        }
    }

    /// The policy of this name.
    pub fn parse(name: &str) -> Option<Reclaim> {
        [Reclaim::Retain, Reclaim::Delete, Reclaim::Recycle].into_iter().find(|it| it.as_str() == name)
    }
}

impl<'a> Volume<'a> {
    /// The merge patch that keeps a volume and its data for good.
    pub const RETAIN_PATCH: &'static str = r#"{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}"#;
    /// The same as an argument of `kubectl patch -p` that POSIX shells, cmd and PowerShell all read alike. Whoever pastes
    /// it from a log or an Event can have any of them.
    pub const QUOTED_RETAIN_PATCH: &'static str = r#""spec: {persistentVolumeReclaimPolicy: Retain}""#;

    /// Parses a whole PersistentVolume.
    pub fn new(object: &'a Value) -> Volume<'a> {
        let reference = &object["spec"]["claimRef"];
        let referenced_name = text(&reference["name"]);
        let referenced_uid = reference["uid"].as_str().filter(|uid| !uid.is_empty());
        let deleted_name = referenced_name.strip_prefix(keys::RESERVATION_PREFIX);
        let is_in_trash = deleted_name.is_some() && referenced_uid.is_none();
        let record = Record::of(object).filter(|_| is_in_trash);
        let claim = reference.is_object().then(|| ClaimRef {
            namespace: text(&reference["namespace"]),
            name: deleted_name.unwrap_or(referenced_name),
            uid: referenced_uid.or(record.map(|record| record.claim_uid)),
        });
        let phase = match text(&object["status"]["phase"]) {
            "Bound" => Phase::Bound,
            "Released" | "Failed" => Phase::Released,
            _ => Phase::Unbound,
        };
        let policy = Reclaim::parse(text(&object["spec"]["persistentVolumeReclaimPolicy"]));
        Volume {
            object,
            name: object.name(),
            uid: object.uid(),
            policy: policy.unwrap_or(Reclaim::Delete),
            phase,
            claim,
            is_in_trash,
            record,
        }
    }

    /// The UID of the claim to which it is, or was, bound.
    pub fn claim_uid(&self) -> Option<&'a str> {
        self.claim?.uid
    }

    /// Its resourceVersion.
    pub fn version(&self) -> &'a str {
        self.object.resource_version()
    }

    /// Whether somebody has deleted the object.
    pub fn is_terminating(&self) -> bool {
        self.object.is_terminating()
    }

    /// Whether it has the protection label.
    pub fn is_protected(&self) -> bool {
        self.object.label("gc-daemon/protected").unwrap_or_default().eq_ignore_ascii_case("true")
    }

    /// Whether its provisioner destroys the disk even if the object is deleted first. Others ignore a deleted volume.
    pub fn has_provisioner_finalizer(&self) -> bool {
        self.object.finalizers().any(|name| PROVISIONER_FINALIZERS.contains(&name))
    }

    /// The policy that it had before the plugin retained it for the claim with this UID, if it is still retained.
    pub fn policy_before_retain(&self, claim_uid: &str) -> Option<Reclaim> {
        let (_, retained_for) = self.annotation(keys::EARLIER_POLICY)?.split_once(',')?;
        self.retained_from().filter(|_| !claim_uid.is_empty() && retained_for == claim_uid)
    }

    /// The policy that it had before the plugin retained it for any claim, if it is still retained.
    pub fn retained_from(&self) -> Option<Reclaim> {
        let policy = match self.annotation(keys::EARLIER_POLICY) {
            Some(record) => record.split_once(',')?.0,
            None => self.annotation(keys::PATCHED_POLICY)?,
        };
        Reclaim::parse(policy).filter(|policy| self.policy == Reclaim::Retain && policy.destroys_data())
    }

    /// Like [`Volume::policy_before_retain`], for the claim that it still names.
    pub fn earlier_policy(&self) -> Option<Reclaim> {
        self.policy_before_retain(self.claim_uid()?)
    }

    /// A clause that says since when a rescue keeps it retained. `None` if none does.
    pub fn describe_rescue(&self) -> Option<String> {
        self.retained_from()?;
        // The server records only the last write of each manager.
        let own =
            self.object.managers().iter().filter(|entry| entry.text("manager").starts_with("kubectl-gc"));
        Some(match own.filter_map(|entry| entry.time_s("time")).max() {
            Some(time_s) => format!("retained for a rescue since {} or earlier", format_time(time_s)),
            None => "retained for a rescue".into(),
        })
    }

    /// The longest time, in seconds, for which claims can have used it. `None` if it is bound, or does not show that.
    pub fn used_for_s(&self) -> Option<i64> {
        let unbound_s =
            self.object.time_s("status.lastPhaseTransitionTime").filter(|_| self.phase != Phase::Bound);
        let ended_s = self.record.map(|record| record.since_s).or(unbound_s)?;
        Some(ended_s - self.object.created_s()?)
    }

    fn annotation(&self, key: &str) -> Option<&'a str> {
        self.object.annotation(key)
    }
}

impl std::fmt::Display for ClaimRef<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

/// The UID of the claim to which a whole PersistentVolume is, or was, bound.
pub fn bound_claim(volume: &Value) -> Option<Uid> {
    Volume::new(volume).claim_uid().map(Uid::new)
}

/// Why the reclaim policy of a whole PersistentVolume has no effect, if it only stands for a volume in another cluster.
pub fn placeholder_reason(volume: &Value) -> Option<&'static str> {
    (volume.label("vcluster.loft.sh/fake-pv") == Some("true")).then_some(
        "the volume is a placeholder of vcluster; only the policy of the volume in the host cluster counts",
    )
}

fn parse_time(text: &str) -> Option<i64> {
    text.parse().ok().map(Timestamp::as_second)
}

fn format_time(time_s: i64) -> String {
    Timestamp::from_second(time_s).unwrap_or(Timestamp::MAX).to_string()
}

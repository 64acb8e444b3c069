//! What happens to a PersistentVolume when its claim goes.

use gc_graph::Uid;
use serde_json::{Value, json};

use crate::reprieve::Reprieve;

/// The merge patch that keeps a volume and its data when its claim is deleted. It also ends a [`Reprieve`], where the
/// policy alone would change nothing.
pub const RETAIN_PATCH: &str = r#"{"spec":{"persistentVolumeReclaimPolicy":"Retain"},"metadata":{"annotations":{"gc-daemon/keep-for":null}}}"#;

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

impl Reclaim {
    /// The policy of a whole PersistentVolume. An unknown policy counts as `Delete`, and so does a [`Reprieve`].
    pub fn of(volume: &Value) -> Reclaim {
        match volume["spec"]["persistentVolumeReclaimPolicy"].as_str() {
            Some("Retain") if Reprieve::of(volume).is_none() => Reclaim::Retain,
            Some("Recycle") => Reclaim::Recycle,
            _ => Reclaim::Delete,
        }
    }

    /// Whether the data goes with the claim.
    pub fn destroys_data(self) -> bool {
        self != Reclaim::Retain
    }
}

/// The UID of the claim to which a whole PersistentVolume is, or was, bound.
pub fn bound_claim(volume: &Value) -> Option<Uid> {
    volume["spec"]["claimRef"]["uid"].as_str().filter(|uid| !uid.is_empty()).map(Uid::new)
}

/// Why the reclaim policy of a whole PersistentVolume has no effect, if it only stands for a volume in another cluster.
pub fn placeholder_reason(volume: &Value) -> Option<&'static str> {
    (volume["metadata"]["labels"]["vcluster.loft.sh/fake-pv"] == "true").then_some(
        "the volume is a placeholder of vcluster; only the policy of the volume in the host cluster counts",
    )
}

/// The record that a volume was set to Retain only for the time in which its claim is gone.
#[derive(Clone, Copy, Debug)]
pub struct KeptVolume;

impl KeptVolume {
    /// The annotation of the volume. Its value is `POLICY,CLAIM-UID`.
    pub const ANNOTATION: &str = "kubectl-gc/reclaim-policy";

    /// The annotation that lists the commands for which the volume is retained. gc-fence defines its value.
    pub const FENCE_ANNOTATION: &str = "kubectl-gc/fence";

    /// An annotation in saved files only. The claim or volume was saved as a precaution, and was not expected to go.
    pub const PRECAUTION_ANNOTATION: &str = "kubectl-gc/saved-as-precaution";

    /// Whether a whole volume needs [`KeptVolume::retain`] to be kept for good. The protection label is not enough,
    /// because it only suspends a [`Reprieve`].
    pub fn needs_retain(volume: &Value) -> bool {
        Reclaim::of(volume).destroys_data() || Reprieve::without_protection(volume).is_some()
    }

    /// The merge patch that retains exactly this version of a whole volume, and records its policy and its claim.
    pub fn retain(volume: &Value) -> Value {
        let policy = volume["spec"]["persistentVolumeReclaimPolicy"].as_str().unwrap_or_default();
        let claim = volume["spec"]["claimRef"]["uid"].as_str().unwrap_or_default();
        let policy = if Reprieve::without_protection(volume).is_some() { "Delete" } else { policy };
        let mut patch = KeptVolume::patch(volume, "Retain", &format!("{policy},{claim}").into());
        if volume["metadata"]["annotations"][Reprieve::ANNOTATION]
            .as_str()
            .is_some_and(|it| it != Reprieve::NEVER)
        {
            patch["metadata"]["annotations"][Reprieve::ANNOTATION] = Value::Null;
        }
        patch
    }

    /// The policy that a volume had, if it was retained for the claim with the UID `claim` and still is.
    pub fn earlier_policy<'a>(volume: &'a Value, claim: &str) -> Option<&'a str> {
        let record = volume["metadata"]["annotations"][KeptVolume::ANNOTATION].as_str()?;
        let (policy, kept_for) = record.split_once(',')?;
        let is_valid = matches!(policy, "Delete" | "Recycle") && !claim.is_empty() && kept_for == claim;
        (is_valid && Reclaim::of(volume) == Reclaim::Retain).then_some(policy)
    }

    /// The merge patch that gives exactly this version of a volume its earlier policy, and removes the record.
    pub fn revert(volume: &Value, policy: &str) -> Value {
        let mut patch = KeptVolume::patch(volume, policy, &Value::Null);
        if volume["metadata"]["annotations"][KeptVolume::FENCE_ANNOTATION].is_string() {
            patch["metadata"]["annotations"][KeptVolume::FENCE_ANNOTATION] = Value::Null;
        }
        patch
    }

    fn patch(volume: &Value, policy: &str, record: &Value) -> Value {
        json!({
            "metadata": {
                "uid": volume["metadata"]["uid"],
                "resourceVersion": volume["metadata"]["resourceVersion"],
                "annotations": {KeptVolume::ANNOTATION: record},
            },
            "spec": {"persistentVolumeReclaimPolicy": policy},
        })
    }
}

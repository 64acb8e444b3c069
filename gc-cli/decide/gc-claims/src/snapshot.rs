//! A view of a VolumeSnapshot or of its VolumeSnapshotContent.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_volumes::keys;
use jiff::Timestamp;
use serde_json::{Value, json};

/// A view of a whole VolumeSnapshot or VolumeSnapshotContent. The two report the same status, and a field that only the
/// other one has is `None`.
#[derive(Clone, Copy, Debug)]
pub struct Snapshot<'a>(&'a Value);

impl<'a> Snapshot<'a> {
    /// Views a snapshot or a content.
    pub fn new(object: &'a Value) -> Snapshot<'a> {
        Snapshot(object)
    }

    /// Whether later writes to the disk no longer change it. `creationTime` does not show that, because some drivers set
    /// it before the node acts.
    pub fn is_ready(self) -> bool {
        self.0["status"]["readyToUse"] == true
    }

    /// When it was cut, if it is ready and its driver says so. That can be long after the creation of the object.
    pub fn cut_time(self) -> Option<Timestamp> {
        if let Some(recorded) = self.0.annotation(keys::CUT_TIME).filter(|_| self.is_ready()) {
            return recorded.parse().ok();
        }
        // A snapshot has a text there, and a content has nanoseconds.
        match self.0.at("status.creationTime") {
            _ if !self.is_ready() => None,
            Value::String(time) => time.parse().ok(),
            nanoseconds => Timestamp::from_nanosecond(nanoseconds.as_i64()?.into()).ok(),
        }
    }

    /// Whether its status has an error. That stays there until it is ready.
    pub fn has_error(self) -> bool {
        !self.0.at("status.error").is_null()
    }

    /// The message of that error.
    pub fn error(self) -> Option<&'a str> {
        self.0.at("status.error.message").as_str()
    }

    /// For a snapshot: the claim of which it is taken.
    pub fn source_claim(self) -> Option<&'a str> {
        self.0.at("spec.source.persistentVolumeClaimName").as_str()
    }

    /// For a snapshot that is not taken: the existing content that it stands for.
    pub fn source_content(self) -> Option<&'a str> {
        self.0.at("spec.source.volumeSnapshotContentName").as_str()
    }

    /// For a snapshot: the content to which it is bound.
    pub fn bound_content(self) -> Option<&'a str> {
        self.0.at("status.boundVolumeSnapshotContentName").as_str()
    }

    /// For a content: the storage system's ID of the disk of which it is taken.
    pub fn source_disk(self) -> Option<&'a str> {
        self.0.at("spec.source.volumeHandle").as_str()
    }

    /// For a content that is not taken: the storage system's ID of the existing copy that it stands for.
    pub fn source_copy(self) -> Option<&'a str> {
        self.0.at("spec.source.snapshotHandle").as_str()
    }

    /// For a content: the storage system's ID of its copy.
    pub fn copy(self) -> Option<&'a str> {
        self.0.at("status.snapshotHandle").as_str()
    }

    /// For a content: the storage system's ID of the VolumeGroupSnapshot that has its copy. That copy goes with the group's
    /// content, whatever the policy of this one is.
    pub fn group(self) -> Option<&'a str> {
        self.0.at("status.volumeGroupSnapshotHandle").as_str()
    }

    /// For a content: the reference to its snapshot, with `namespace`, `name` and, once they are bound, `uid`.
    pub fn snapshot_reference(self) -> Option<&'a Value> {
        self.0["spec"].get("volumeSnapshotRef")
    }

    /// For a content: whether its copy outlives the object.
    pub fn is_retained(self) -> bool {
        self.0["spec"]["deletionPolicy"] == "Retain"
    }

    /// For a content: whether its copy goes with the object.
    pub fn deletes_copy(self) -> bool {
        self.0["spec"]["deletionPolicy"] == "Delete"
    }

    /// Whether this content destroys a copy when its snapshot goes, and can still be retained.
    pub fn goes_with_snapshot(self) -> bool {
        self.deletes_copy() && !self.0.is_terminating()
    }

    /// The merge patch that retains this version of a content for a rescue.
    pub fn retain_patch(self) -> Value {
        let annotations = json!({keys::EARLIER_DELETION_POLICY: "Delete"});
        json!({
            "metadata": {"uid": self.0.uid(), "resourceVersion": self.0.resource_version(), "annotations": annotations},
            "spec": {"deletionPolicy": "Retain"},
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cut_time_counts_only_when_ready() {
        for (status, second) in [
            (json!({"readyToUse": true, "creationTime": "1970-01-01T00:00:05Z"}), Some(5)),
            (json!({"readyToUse": true, "creationTime": 5_000_000_000_i64}), Some(5)),
            (json!({"readyToUse": false, "creationTime": 5_000_000_000_i64}), None),
            (json!({"readyToUse": true}), None),
        ] {
            let object = json!({"status": status});
            assert_eq!(Snapshot::new(&object).cut_time().map(Timestamp::as_second), second);
        }
    }
}

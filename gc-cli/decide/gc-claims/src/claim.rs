//! A view of a PersistentVolumeClaim.

use gc_api::ObjectExt;
use gc_api::json::{Json, text};
use serde_json::Value;

/// A view of a whole PersistentVolumeClaim.
#[derive(Clone, Copy, Debug)]
pub struct VolumeClaim<'a> {
    /// The object as it was read.
    pub object: &'a Value,
    /// The name of the volume that it has or asks for.
    pub volume: Option<&'a str>,
    /// `None` for a manifest, which has no status.
    pub phase: Option<ClaimPhase>,
}

/// The phase of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClaimPhase {
    /// It has no volume yet, although it may name one.
    Pending,
    /// It has its volume.
    Bound,
    /// Its volume is gone, or belongs to another claim.
    Lost,
}

/// The object in its namespace from which a claim is filled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClaimSource<'a> {
    /// The VolumeSnapshot of this name.
    Snapshot(&'a str),
    /// The claim of this name.
    Claim(&'a str),
}

impl<'a> ClaimSource<'a> {
    fn parse(reference: &'a Value) -> Option<ClaimSource<'a>> {
        match reference.text("kind") {
            "VolumeSnapshot" => Some(ClaimSource::Snapshot(reference.text("name"))),
            "PersistentVolumeClaim" => Some(ClaimSource::Claim(reference.text("name"))),
            _ => None,
        }
    }

    /// The name of the object.
    pub fn name(self) -> &'a str {
        match self {
            ClaimSource::Snapshot(name) | ClaimSource::Claim(name) => name,
        }
    }
}

impl<'a> VolumeClaim<'a> {
    /// Whether the claim may belong to the deleted custom resource with this `name`, whatever its vendor: the claim or
    /// one of the `pods` on it `goes` too, or has that name in a label.
    pub fn may_belong_to(&self, name: &str, pods: &[&Value], goes: impl Fn(&Value) -> bool) -> bool {
        let mut users = pods.iter().copied().chain([self.object]);
        users.any(|user| goes(user) || user.labels().any(|(_, value)| *value == *name))
    }

    /// Parses a whole claim.
    pub fn new(object: &'a Value) -> VolumeClaim<'a> {
        let phase = match text(&object["status"]["phase"]) {
            "Pending" => Some(ClaimPhase::Pending),
            "Bound" => Some(ClaimPhase::Bound),
            "Lost" => Some(ClaimPhase::Lost),
            _ => None,
        };
        let volume = object["spec"]["volumeName"].as_str().filter(|name| !name.is_empty());
        VolumeClaim { object, volume, phase }
    }

    /// Whether it has or asks for the volume of this name.
    pub fn names(&self, volume: &str) -> bool {
        self.volume == Some(volume)
    }

    /// Whether it has or asks for a volume, but not this one.
    pub fn names_other_than(&self, volume: &str) -> bool {
        self.volume.is_some_and(|name| name != volume)
    }

    /// Whether it has its volume now.
    pub fn is_bound(&self) -> bool {
        self.phase == Some(ClaimPhase::Bound)
    }

    /// Whether it has had a volume. This also shows in a copy without the status.
    pub fn was_bound(&self) -> bool {
        self.object.annotation("pv.kubernetes.io/bind-completed").is_some() || self.is_bound()
    }

    /// `None` stands for the default class, and an empty name for no class.
    pub fn storage_class(&self) -> Option<&'a str> {
        self.object["spec"]["storageClassName"].as_str()
    }

    /// The snapshot or claim in `dataSource`.
    pub fn data_source(&self) -> Option<ClaimSource<'a>> {
        ClaimSource::parse(self.object.at("spec.dataSource"))
    }

    /// Like [`VolumeClaim::data_source`], but `dataSourceRef` comes first, as it does for a provisioner.
    pub fn source(&self) -> Option<ClaimSource<'a>> {
        match self.object["spec"].get("dataSourceRef") {
            Some(reference) => ClaimSource::parse(reference),
            None => self.data_source(),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn empty_volume_name_names_no_volume() {
        for (spec, volume) in [
            (json!({}), None),
            (json!({"volumeName": ""}), None),
            (json!({"volumeName": "disk"}), Some("disk")),
        ] {
            let object = json!({"spec": spec});
            let claim = VolumeClaim::new(&object);
            assert_eq!(claim.volume, volume);
            assert_eq!(claim.names("disk"), volume.is_some());
            assert_eq!(claim.names_other_than("other"), volume.is_some());
        }
    }

    #[test]
    fn only_snapshots_and_claims_are_sources() {
        let snapshot = json!({"kind": "VolumeSnapshot", "name": "a"});
        let populator = json!({"kind": "VolumeImportSource", "name": "b"});
        for (spec, source) in [
            (json!({"dataSource": snapshot}), Some(ClaimSource::Snapshot("a"))),
            (json!({"dataSourceRef": snapshot}), Some(ClaimSource::Snapshot("a"))),
            (json!({"dataSource": snapshot, "dataSourceRef": populator}), None),
        ] {
            assert_eq!(VolumeClaim::new(&json!({"spec": spec})).source(), source);
        }
    }
}

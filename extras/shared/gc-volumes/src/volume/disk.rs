//! Finds out whether two volumes name the same disk.

use std::fmt;

use gc_api::json::text;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Volume;
use super::drivers::location_in_handle;

/// The fields of a volume's source that name its disk. The first one that a source has counts.
const NAME_FIELDS: [&str; 12] = [
    "volumeHandle",
    "volumeID",
    "pdName",
    "diskURI",
    "shareName",
    "volumePath",
    "volumeName",
    "pdID",
    "volume",
    "image",
    "iqn",
    "path",
];
/// The fields of a volume's spec that are objects, but not its source.
const OTHER_OBJECTS: [&str; 3] = ["capacity", "claimRef", "nodeAffinity"];

/// The storage behind a volume.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct Disk {
    /// Its name in the storage system, or its path.
    name: String,
    /// The nodes of a local path, if the volume names any.
    nodes: Option<Value>,
}

impl Volume<'_> {
    /// `None` if the volume has no source.
    pub fn disk(&self) -> Option<Disk> {
        let spec = &self.object["spec"];
        let kind = self.source_name()?;
        let source = &spec[kind];
        let name = match NAME_FIELDS.iter().find_map(|field| source[field].as_str()) {
            Some(name) => location_in_handle(text(&source["driver"]), name).trim_end_matches('/').to_owned(),
            None => source.to_string(),
        };
        let is_local = kind == "local" || kind == "hostPath";
        let nodes = spec.get("nodeAffinity").filter(|nodes| is_local && nodes.is_object()).cloned();
        Some(Disk { name, nodes })
    }

    /// Whether both are seen to name the same storage. [`Disk::may_be`] is also true in a doubt.
    pub fn has_storage_of(&self, other: &Volume<'_>) -> bool {
        let fields = ["/spec/csi/driver", "/spec/nfs/server", "/spec/iscsi/lun"];
        let has_same_system =
            fields.iter().all(|field| self.object.pointer(field) == other.object.pointer(field));
        has_same_system && self.disk().is_some_and(|disk| Some(disk) == other.disk())
    }

    /// The field of its spec that has its source, such as `csi`.
    pub(super) fn source_name(&self) -> Option<&str> {
        let mut fields = self.object["spec"].as_object()?.iter();
        let (name, _) =
            fields.find(|(key, value)| value.is_object() && !OTHER_OBJECTS.contains(&key.as_str()))?;
        Some(name)
    }
}

impl Disk {
    /// Whether both may be the same storage. The driver is ignored, because a disk is also moved to change its driver.
    pub fn may_be(&self, other: &Disk) -> bool {
        let are_on_other_nodes = self.nodes.is_some() && other.nodes.is_some() && self.nodes != other.nodes;
        !are_on_other_nodes && (self.has_name_of(other) || other.has_name_of(self))
    }

    /// One driver writes `vol-1` where another writes `aws://ZONE/vol-1`.
    fn has_name_of(&self, other: &Disk) -> bool {
        let prefix = self.name.strip_suffix(&other.name);
        prefix.is_some_and(|prefix| prefix.is_empty() || prefix.ends_with('/') && !other.name.is_empty())
    }
}

impl fmt::Display for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

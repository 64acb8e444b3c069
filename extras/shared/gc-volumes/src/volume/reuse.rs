//! Finds out whether a later volume can get the storage of a volume.
//!
//! If it can, a delay does harm: the new claim waits for the storage, starts with the old files, or loses its own when
//! the old volume is freed. So the trash needs evidence that it cannot.

use std::fmt;

use gc_api::ObjectExt;
use gc_api::json::text;
use serde_json::Value;

use super::drivers::{self, Location};
use super::{Volume, keys};

/// It goes with each command that frees a volume for which [`Volume::may_be_used_again`] is true.
pub const REUSE_WARNING: &str = "a newer claim may use the same storage, and would lose its data too; rule that out in the storage system first";
/// It goes with each promise about a volume for which [`Volume::is_exposed_despite_retain`] is true.
pub const RETAIN_WARNING: &str = "despite Retain, a new claim may get the same storage, change the files, and destroy them when it is deleted";

/// The sources whose path is the location, whoever has provisioned the volume.
const PATH_SOURCES: [&str; 3] = ["hostPath", "local", "nfs"];
/// The attributes with these prefixes come from Kubernetes, and not from the driver.
const KUBERNETES_ATTRIBUTES: [&str; 2] = ["storage.kubernetes.io/", "csi.storage.k8s.io/"];
/// The lengths of the parts of a UID.
const UID_PARTS: [usize; 5] = [8, 4, 4, 4, 12];

/// Why a later volume may get the same storage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// The location lacks the volume's name.
    Location,
    /// This parameter of the storage class chooses the location.
    Parameter(&'static str),
    /// The disks come from a fixed set.
    Pool,
    /// Only the storage class can show the location.
    NeedsClass,
    /// Nothing shows where this driver puts the data.
    Driver(String),
}

/// What shows that no later volume can get the storage of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// The volume itself: its location, or its driver.
    Volume,
    /// The parameters of its storage class.
    Class,
    /// `--keep-volumes-classes` names its class.
    Administrator,
    /// Nothing.
    None,
}

impl Doubt {
    /// Whether the storage is seen not to be the volume's own. Nobody must then be advised to vouch for it.
    pub fn is_visible(&self) -> bool {
        matches!(self, Doubt::Location | Doubt::Parameter(_) | Doubt::Pool)
    }
}

impl Evidence {
    /// The value of the label [`keys::EVIDENCE`]. What the volume shows by itself needs no label.
    pub fn label(self) -> Option<&'static str> {
        match self {
            Evidence::Volume => None,
            Evidence::Class => Some("class"),
            Evidence::Administrator => Some("administrator"),
            Evidence::None => Some("none"),
        }
    }
}

impl<'a> Volume<'a> {
    /// The name of its storage class, or an empty one.
    pub fn class_name(&self) -> &'a str {
        text(&self.object["spec"]["storageClassName"])
    }

    /// `None` for a volume that a person has made.
    pub fn provisioner(&self) -> Option<&'a str> {
        self.annotation("pv.kubernetes.io/provisioned-by")
    }

    /// Why a later volume may get its storage. `None` if the volume itself shows that none can.
    pub fn doubt(&self) -> Option<Doubt> {
        if self.provisioner().and_then(drivers::location) == Some(Location::Pool) {
            return Some(Doubt::Pool);
        }
        let csi = &self.object["spec"]["csi"];
        let driver = csi["driver"].as_str().or(self.source_name()).unwrap_or_default();
        let disk = self.disk().map(|disk| disk.to_string()).unwrap_or_default();
        // One template can choose the dataset, and another one the target. Either can come again.
        if let Some(key) = drivers::democratic_export(&csi["volumeAttributes"]) {
            let is_own = self.is_own(&disk) && self.is_own(text(&csi["volumeAttributes"][key]));
            return (!is_own).then_some(Doubt::Location);
        }
        let location = match drivers::location(driver) {
            Some(Location::New) => return None,
            Some(Location::NewWithPrefix(prefix)) if disk.starts_with(prefix) => return None,
            Some(Location::Disk { .. }) => disk.as_str(),
            Some(Location::Attribute(key)) => value_in_any_case(&csi["volumeAttributes"], key),
            Some(Location::AccessPoint) => return Some(Doubt::NeedsClass),
            Some(Location::Pool) => return Some(Doubt::Pool),
            None if driver == "hostPath" && self.provisioner() == Some(drivers::HOST_PATH) => return None,
            None if PATH_SOURCES.contains(&driver) => disk.as_str(),
            // Several drivers have the volume's name as the handle, and the location in an attribute.
            None if csi["volumeHandle"] == self.name && !has_driver_attributes(csi) => return None,
            None if self.is_named_after_claim(&disk) && !self.is_own(&disk) => return Some(Doubt::Location),
            Some(Location::NewWithPrefix(_)) | None => return Some(Doubt::Driver(driver.into())),
        };
        (!self.is_own(location)).then_some(Doubt::Location)
    }

    /// Whether a location is made from the volume's name.
    fn is_own(&self, location: &str) -> bool {
        // Drivers change the prefix of the name, and write underscores where hyphens are forbidden.
        uid_in_name(self.name).is_some_and(|uid| location.replace('_', "-").contains(&uid))
    }

    fn is_named_after_claim(&self, location: &str) -> bool {
        let location = location.replace(['/', '_'], "-");
        self.claim.is_some_and(|claim| location.ends_with(&format!("{}-{}", claim.namespace, claim.name)))
    }

    /// Whether gc-daemon has recorded this evidence on the volume.
    pub fn has_recorded(&self, evidence: Evidence) -> bool {
        self.object.label(keys::EVIDENCE) == evidence.label()
    }

    /// Whether freeing it can destroy the data of a later volume, as far as the volume and its label show.
    pub fn may_be_used_again(&self) -> bool {
        let is_vouched_for = self.has_recorded(Evidence::Class) || self.has_recorded(Evidence::Administrator);
        self.disk().is_some() && self.doubt().is_some() && !is_vouched_for
    }

    /// Whether its provisioner may give its storage to a new claim while it exists. A pool waits until it is gone.
    pub fn is_exposed_despite_retain(&self) -> bool {
        self.provisioner().is_some() && self.may_be_used_again() && self.doubt() != Some(Doubt::Pool)
    }
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Doubt::Location => f.write_str("the location is not made from the volume's name")?,
            Doubt::Parameter(name) => write!(f, "the parameter {name} chooses the location")?,
            Doubt::Pool => f.write_str("the disks come from a fixed set")?,
            Doubt::NeedsClass => {
                f.write_str("only the storage class that has made a volume shows its location")?;
            }
            Doubt::Driver(name) => write!(f, "nothing shows where {name} puts the data")?,
        }
        f.write_str(", so a later volume may get the same storage")
    }
}

/// Most drivers ignore the case of their keys. The value is empty if the key is missing.
pub(super) fn value_in_any_case<'a>(map: &'a Value, key: &str) -> &'a str {
    let mut entries = map.as_object().into_iter().flatten();
    entries.find(|(name, _)| name.eq_ignore_ascii_case(key)).map_or("", |(_, value)| text(value))
}

fn has_driver_attributes(csi: &Value) -> bool {
    let mut attributes = csi["volumeAttributes"].as_object().into_iter().flatten();
    attributes.any(|(key, _)| !KUBERNETES_ATTRIBUTES.iter().any(|prefix| key.starts_with(prefix)))
}

/// A provisioner ends a volume's name with the UID of its first claim. Any other name can come again.
fn uid_in_name(name: &str) -> Option<String> {
    let parts: Vec<&str> = name.split('-').collect();
    let last: &[&str; 5] = parts.last_chunk()?;
    let is_hex = last.iter().all(|part| part.bytes().all(|byte| byte.is_ascii_hexdigit()));
    (is_hex && last.map(str::len) == UID_PARTS).then(|| last.join("-"))
}

//! What a StorageClass shows about the storage of its volumes.

use gc_api::ObjectExt;
use gc_api::json::text;
use serde_json::Value;

use super::drivers::{self, Location};
use super::reuse::value_in_any_case;
use super::{Doubt, Volume};

/// How the drivers' parameters refer to the volume's name.
const NAME_VARIABLES: [&str; 2] = ["${pv.metadata.name}", ".PVName"];

/// A view of a whole StorageClass.
#[derive(Clone, Copy, Debug)]
pub struct StorageClass<'a>(pub &'a Value);

impl StorageClass<'_> {
    /// Why two of its volumes may get the same storage. With [`Doubt::Driver`], its volumes can still show that they do
    /// not.
    pub fn doubt(&self) -> Option<Doubt> {
        let provisioner = text(&self.0["provisioner"]);
        match drivers::location(provisioner) {
            Some(Location::New | Location::NewWithPrefix(_)) => None,
            Some(Location::Disk { parameter }) => {
                let location = self.parameter(parameter);
                let is_own = location.is_empty() || NAME_VARIABLES.iter().any(|name| location.contains(name));
                (!is_own).then_some(Doubt::Parameter(parameter))
            }
            Some(Location::AccessPoint) => self.doubt_about_access_points(),
            Some(Location::Pool) => Some(Doubt::Pool),
            Some(Location::Attribute(_)) | None => Some(Doubt::Driver(provisioner.into())),
        }
    }

    /// Whether it has made this volume, and shows that the volume's storage is its own.
    pub fn vouches_for(&self, volume: &Volume<'_>) -> bool {
        // Parameters cannot change, but a class can be deleted, and created again with others.
        let created_s = self.0.created_s();
        let is_older = created_s.is_some() && created_s <= volume.object.created_s();
        let has_driver = self.0["provisioner"] == volume.object["spec"]["csi"]["driver"];
        is_older && has_driver && self.doubt().is_none()
    }

    fn doubt_about_access_points(self) -> Option<Doubt> {
        let defaults = [("reuseAccessPoint", "false"), ("ensureUniqueDirectory", "true")];
        let changed =
            defaults.into_iter().find(|(key, default)| !["", *default].contains(&self.parameter(key)));
        changed.map(|(key, _)| Doubt::Parameter(key))
    }

    fn parameter(&self, key: &str) -> &str {
        value_in_any_case(&self.0["parameters"], key)
    }
}

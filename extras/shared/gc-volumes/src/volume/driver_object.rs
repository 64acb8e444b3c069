//! Some drivers destroy a disk when their own object for it is deleted. Neither the trash nor the policy Retain prevents
//! that, so whoever promises the data of a volume looks for that object first.

use serde::{Deserialize, Serialize};

use super::Volume;
use crate::storage::BACKENDS;

/// The object in which a driver keeps one volume. It can be in any namespace.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DriverObject {
    /// Its API group.
    pub group: String,
    /// Its kind.
    pub kind: String,
    /// Its name.
    pub name: String,
    /// Whether the volume is terminating, as it would be after the deletion of this object.
    pub(super) is_suspect: bool,
}

impl Volume<'_> {
    /// `None` if its driver is not known to have such objects.
    pub fn driver_object(&self) -> Option<DriverObject> {
        let mut backends =
            BACKENDS.iter().filter(|backend| backend.has_object_for(self.provisioner().is_some()));
        backends.find_map(|backend| {
            Some(DriverObject {
                group: backend.group.into(),
                kind: backend.kind.into(),
                name: backend.name_in(self.object)?.into(),
                is_suspect: backend.deletes_claim && self.is_terminating(),
            })
        })
    }
}

//! The limits that a user sets.

use serde::{Deserialize, Serialize};

/// The highest configurable cascade limit. Counting a cascade also stops after this many owner references, because the
/// state lock is held while counting. Visiting that many references takes a few milliseconds.
pub const CASCADE_LIMIT_MAX: usize = 20_000;
/// The pseudo-resource that selects restored objects in [`CascadeLimit::resource`]. No resource in the core group has
/// this name.
pub const RESTORED: &str = "restored";

/// The [`CascadeLimit::resource`] of [`CascadeLimit::data`]. A resource cannot have a space in its name.
const DATA: &str = "objects with data";

/// How many objects a cascade may have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CascadeLimit {
    /// The resource whose objects count, as in `replicasets.apps`, or [`RESTORED`]. `None` means all objects. See
    /// also [`CascadeLimit::data`].
    pub resource: Option<String>,
    /// The maximum number of objects in a cascade. It must not exceed [`CASCADE_LIMIT_MAX`].
    pub objects: usize,
    /// A cascade that exceeds `objects` is still allowed if it covers at most this percentage of the matching objects
    /// in the cluster, and does not exceed [`CASCADE_LIMIT_MAX`].
    pub percent: usize,
}

impl CascadeLimit {
    /// The limit that holds each cascade that can destroy data. It is written `data`.
    pub fn data() -> CascadeLimit {
        CascadeLimit { resource: Some(DATA.into()), objects: 0, percent: 0 }
    }

    /// Whether this is [`CascadeLimit::data`].
    pub fn is_data(&self) -> bool {
        self.resource.as_deref() == Some(DATA)
    }

    /// The resource that the limit names. `None` for the total, for restored objects and for data.
    pub fn named_resource(&self) -> Option<&str> {
        self.resource.as_deref().filter(|resource| ![RESTORED, DATA].contains(resource))
    }
}

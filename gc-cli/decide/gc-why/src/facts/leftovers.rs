//! The question what is left in a namespace that does not exist.

use gc_api::ObjectId;
use serde::{Deserialize, Serialize};

/// The objects of a missing namespace. They stay if its finalizer is removed by force.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Leftovers {
    /// All objects but events, which expire.
    pub objects: Vec<ObjectId>,
    /// The resources that could not be listed, and may have more objects.
    pub unlisted: Vec<String>,
}

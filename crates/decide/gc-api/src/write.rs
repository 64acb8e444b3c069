//! How objects are deleted and patched.

use std::fmt;

use serde::{Deserialize, Serialize};

/// What happens to the dependents of an object that is deleted (`metav1.DeletionPropagation`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Propagation {
    /// The object is deleted at once, and its dependents after it.
    Background,
    /// The object stays until its blocking dependents are gone.
    Foreground,
    /// The dependents stay, and their references to the object are removed.
    Orphan,
}

impl Propagation {
    /// All propagation policies.
    pub const ALL: [Propagation; 3] = [Propagation::Background, Propagation::Foreground, Propagation::Orphan];

    /// The value of `propagationPolicy` in a delete request.
    pub fn as_str(self) -> &'static str {
        match self {
            Propagation::Background => "Background",
            Propagation::Foreground => "Foreground",
            Propagation::Orphan => "Orphan",
        }
    }
}

impl fmt::Display for Propagation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The format of a patch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PatchType {
    /// A strategic merge patch, which leaves all other fields as they are stored. Custom resources do not support it:
    /// the server responds with 415.
    StrategicMerge,
    /// A JSON Patch (RFC 6902). The API server converts the object to JSON and back, which replaces any text in the
    /// object that is not valid UTF-8.
    Json,
}

impl PatchType {
    /// The value of the header `Content-Type`.
    pub fn content_type(self) -> &'static str {
        match self {
            PatchType::StrategicMerge => "application/strategic-merge-patch+json",
            PatchType::Json => "application/json-patch+json",
        }
    }
}

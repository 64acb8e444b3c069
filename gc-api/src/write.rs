//! How objects are patched.

use serde::{Deserialize, Serialize};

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

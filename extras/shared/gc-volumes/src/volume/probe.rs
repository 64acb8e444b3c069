//! Finds out whether the admission policy of the trash is in force.

use serde_json::{Value, json};

use super::{Volume, keys};

/// The name of the admission policy and of its binding.
pub const POLICY_NAME: &str = "gc-daemon-trash";

impl Volume<'_> {
    /// A merge patch for the status of a marked volume with the policy Delete, which the admission policy denies like a
    /// release. Send it as a dry run.
    ///
    /// It does not name the phase `Released`, which would destroy the disk if a proxy dropped `dryRun`.
    pub fn release_probe(&self) -> Value {
        json!({"metadata": {"resourceVersion": self.version()}, "status": {"reason": "TrashProbe"}})
    }
}

/// Whether the API server's error comes from the admission policy.
pub fn is_denied_by_trash(message: &str) -> bool {
    message.contains(&format!("has the label {}", keys::LABEL))
}

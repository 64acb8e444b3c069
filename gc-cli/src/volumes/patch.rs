//! The one function with which the plugin patches a volume.

use std::fmt;
use std::time::Duration;

use gc_api::Target;
use gc_client::Error;
use gc_volumes::is_stored;
use serde_json::Value;

use crate::driver::Sender;

/// How often a patch is sent after temporary errors. A disk can be destroyed within seconds, so the pauses are short.
const ATTEMPTS_MAX: u32 = 6;
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// Why a volume is not known to have the content of a patch.
#[derive(Debug)]
pub(crate) enum PatchError {
    /// The volume has changed or gone since it was read. Read it, and decide again.
    Stale(Error),
    /// The request has succeeded, but the server has stored another policy or claim.
    NotStored,
    Failed(Error),
}

/// Sends a patch of `gc_volumes`, and returns the stored volume if that has what the patch asked for.
///
/// Sending it again is safe: it names the resourceVersion, so it conflicts if an unanswered attempt was stored.
pub(crate) fn patch_volume(sender: &Sender, target: &Target, patch: &Value) -> Result<Value, PatchError> {
    let mut attempts = 1;
    loop {
        let error = match sender.urgent().patch(target, patch) {
            Ok(stored) if is_stored(patch, &stored) => return Ok(stored),
            Ok(_) => return Err(PatchError::NotStored),
            Err(error) => error,
        };
        let asked_pause = match &error {
            Error::Status(status) if matches!(status.code, 404 | 409) => {
                return Err(PatchError::Stale(error));
            }
            Error::Status(status) if status.code >= 500 => status.retry_after,
            Error::Status(_) | Error::Invalid { .. } => return Err(PatchError::Failed(error)),
            _ => None,
        };
        if attempts == ATTEMPTS_MAX {
            return Err(PatchError::Failed(error));
        }
        gc_threads::sleep(asked_pause.unwrap_or(FIRST_PAUSE * attempts).min(PAUSE_MAX));
        attempts += 1;
    }
}

impl PatchError {
    pub(crate) fn into_error(self, target: &Target) -> Error {
        match self {
            PatchError::Stale(error) | PatchError::Failed(error) => error,
            // Sending it again would not help, like after any invalid request.
            PatchError::NotStored => Error::Invalid { request: target.name.clone(), cause: self.to_string() },
        }
    }
}

impl fmt::Display for PatchError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PatchError::Stale(error) | PatchError::Failed(error) => error.fmt(f),
            PatchError::NotStored => f.write_str(
                "the server has stored another policy or claim; look for a webhook that changes volumes",
            ),
        }
    }
}

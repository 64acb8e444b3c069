//! Starts threads, with errors as one-line messages.

use std::io;
use std::thread::JoinHandle;

use gc_threads::ThreadError;

/// Starts a thread.
///
/// # Errors
///
/// A one-line message if the thread cannot be started.
pub fn spawn(name: &str, body: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>, String> {
    gc_threads::spawn(name, body).map_err(|error| error.to_string())
}

/// The error message for a thread that could not be started.
pub fn cannot_start(name: &str, error: &io::Error) -> String {
    ThreadError::cannot_start(name, error).to_string()
}

/// The error message for a required thread that has ended although the program is not stopping.
pub fn has_ended(name: &str) -> String {
    ThreadError::ended(name).to_string()
}

//! The failures of a required thread, after which the program exits (R8).

use std::io;

/// A required thread does not run. The message is one line that says what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ThreadError {
    /// The system has refused to start the thread.
    #[error(
        "cannot start thread {name}: {cause}; raise the limit on threads (ulimit -u, TasksMax= of systemd, or \
         the process limit of the pod)"
    )]
    CannotStart {
        /// The name of the thread.
        name: String,
        /// The message of the system.
        cause: String,
    },
    /// The thread has ended although the program is not stopping.
    #[error("thread {name} ended unexpectedly; this is a fault in gc-daemon, please report it with the log")]
    Ended {
        /// The name of the thread.
        name: String,
    },
}

impl ThreadError {
    /// The error for a thread that could not be started.
    pub fn cannot_start(name: &str, error: &io::Error) -> ThreadError {
        ThreadError::CannotStart { name: name.to_owned(), cause: error.to_string() }
    }

    /// The error for a thread that has ended too early.
    pub fn ended(name: &str) -> ThreadError {
        ThreadError::Ended { name: name.to_owned() }
    }
}

//! Platform-specific code. On Windows, this crate is used only by `kubectl gc ui`, which runs the daemon in dry-run
//! mode.

use std::fs::{File, OpenOptions};
use std::time::Duration;

#[cfg(unix)]
use rustix::time::{ClockId, clock_gettime};

/// Options for a file that only its owner may read. On Windows, the file inherits its directory's permissions.
pub fn private_file() -> OpenOptions {
    let options = &mut File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(options, 0o600);
    options.clone()
}

/// The CPU time of this process, if the system reports it.
pub(crate) fn cpu_time() -> Option<Duration> {
    #[cfg(unix)]
    return Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).ok();
    #[cfg(not(unix))]
    None
}

//! Platform-specific code. On Windows, this crate is used only by `kubectl gc ui`, which runs the daemon in dry-run
//! mode.

use std::fs::{File, OpenOptions};
use std::io;
use std::time::Duration;

#[cfg(unix)]
use rustix::time::{ClockId, clock_gettime};

/// Options for a file that only its owner may read. On Windows, the file inherits its directory's permissions.
pub(crate) fn private_file() -> OpenOptions {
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

/// Reads the monotonic clock for leader election. This clock keeps running while the machine is suspended, because the
/// Lease can expire during a suspension. On Linux, `Instant` does not count suspended time.
#[cfg(unix)]
pub(crate) fn current_time() -> Duration {
    #[cfg(target_os = "linux")]
    const CLOCK: ClockId = ClockId::Boottime;
    #[cfg(not(target_os = "linux"))]
    const CLOCK: ClockId = ClockId::Monotonic;
    // The clock starts at boot, so its time is never negative.
    Duration::try_from(clock_gettime(CLOCK)).unwrap_or_default()
}

#[cfg(not(unix))]
pub fn current_time() -> Duration {
    static START: std::sync::OnceLock<std::time::Instant> = std::sync::OnceLock::new();
    START.get_or_init(std::time::Instant::now).elapsed()
}

/// Returns a closure that reports whether the process has received SIGHUP since the closure was last called.
pub(crate) fn watch_sighup() -> io::Result<impl FnMut() -> bool> {
    #[cfg(unix)]
    {
        let mut signals = signal_hook::iterator::Signals::new([signal_hook::consts::SIGHUP])?;
        Ok(move || 0 < signals.pending().count())
    }
    #[cfg(not(unix))]
    Ok(|| false)
}

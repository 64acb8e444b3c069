//! The limit on open files. Each watch holds a file descriptor for as long as it runs.
//!
//! Shells and systemd usually start programs with a soft limit of 1,024, or 256 on macOS, and a much higher hard limit.
//! gc-daemon raises its soft limit at startup. If the hard limit is low too, gc-daemon reserves file descriptors for
//! the workers and the health checks, and gives only the rest to watches. This way, liveness probes do not fail for
//! lack of file descriptors.

#[cfg(unix)]
use log::{debug, warn};
#[cfg(unix)]
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::error::Error;

/// The soft limit to request: enough for the maximum of 65,536 watches, plus all other file descriptors.
#[cfg(unix)]
const WANTED: u64 = 1 << 17;
/// The highest soft limit that macOS accepts, regardless of the hard limit.
#[cfg(unix)]
const WANTED_ON_MACOS: u64 = 10_240;
/// The file descriptors reserved for the standard streams, the plain HTTP server and its connections, lists in
/// progress, discovery, pings, and the pipes of a credential plugin. Together, these need up to about 50.
const OTHER_FILES: u64 = 56;

/// Raises the soft limit on open files to what the daemon may need, up to the hard limit.
#[cfg(unix)]
pub fn raise_limit() {
    let limit = getrlimit(Resource::Nofile);
    let hard = limit.maximum.unwrap_or(WANTED);
    for wanted in [WANTED, WANTED_ON_MACOS].map(|wanted| wanted.min(hard)) {
        if limit.current.is_none_or(|current| wanted <= current) {
            return;
        }
        match setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), ..limit }) {
            Ok(()) => return debug!("the limit on open files is now {wanted}"),
            // macOS refuses `WANTED`, so warn only if the lower `WANTED_ON_MACOS` fails too.
            Err(_) if WANTED_ON_MACOS < wanted => {}
            Err(error) => warn!("cannot raise the limit on open files to {wanted}: {error}"),
        }
    }
}

/// The number of files that this process may have open at the same time.
pub fn limit() -> u64 {
    #[cfg(unix)]
    return getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    #[cfg(not(unix))]
    u64::MAX
}

/// The number of file descriptors reserved for the searches for dependents (O3). This is enough for 32 searches with
/// four lists each, but at most an eighth of `limit`.
pub(crate) fn for_searches(limit: u64) -> u64 {
    (limit / 8).min(128)
}

/// The number of additional connections for releases, which may wait for a webhook. With a low `limit`, watches need
/// the files more urgently.
pub fn for_slow_releases(limit: u64, workers: usize) -> usize {
    if limit < 4_096 { 0 } else { workers.saturating_mul(12).min(256) }
}

/// The number of watches that fit into `limit`, after file descriptors are reserved for searches, for `OTHER_FILES`,
/// and for `connections` (in-flight requests, and clients of the secure port).
///
/// # Errors
///
/// No file descriptors are left for watches.
pub fn watches_max(limit: u64, connections: usize) -> Result<usize, Error> {
    let reserved = OTHER_FILES.saturating_add(connections as u64).saturating_add(for_searches(limit));
    match limit.saturating_sub(reserved) {
        0 => Err(Error::NoFilesForWatches { reserved, limit }),
        left => Ok(usize::try_from(left).unwrap_or(usize::MAX)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn f4_watches_use_the_remaining_file_descriptors() {
        assert_eq!(watches_max(256, 46).unwrap(), 122);
        assert_eq!(watches_max(u64::MAX, 46).unwrap(), usize::MAX - 230);
        let error = watches_max(64, 46).unwrap_err().to_string();
        assert!(error.starts_with("110 files are needed before anything can be watched: "), "{error}");
    }
}

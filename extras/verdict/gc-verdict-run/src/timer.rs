//! Ends a dry run after `--dry-run-for` (R4b).

use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, bounded};
use gc_threads::ThreadError;

use crate::dry_run::DryRun;

/// In a busy cluster, some garbage is nearly always about to be deleted, which makes a verdict inconclusive. So the dry
/// run goes on for up to this time, or a quarter of its duration, until a verdict is conclusive.
const EXTENSION_MAX: Duration = Duration::from_secs(15);
const EXTENSION_STEP: Duration = Duration::from_millis(250);

/// Returns a channel that disconnects when the dry run has ended, or when `stop` asks for it.
///
/// # Errors
///
/// The thread cannot be started.
pub fn start_timer(
    duration: Duration,
    dry_run: Arc<DryRun>,
    stop: Receiver<()>,
) -> Result<Receiver<()>, ThreadError> {
    let (running, ended) = bounded(0);
    let deadline = Instant::now() + duration + EXTENSION_MAX.min(duration / 4);
    let wait = move || {
        let mut pause = duration;
        while stop.recv_timeout(pause) == Err(RecvTimeoutError::Timeout)
            && !dry_run.end_if_conclusive()
            && Instant::now() < deadline
        {
            pause = EXTENSION_STEP;
        }
        drop(running);
    };
    gc_threads::spawn("dry-run-timer", wait).map(|_| ended)
}

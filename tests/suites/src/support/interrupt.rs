//! Handles Ctrl-C and SIGTERM. Waiting loops return an error after a signal, so that destructors stop the servers.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use crate::support::failure::{Doing, Failure, Result};

/// How often [`sleep`] checks for a signal.
const CHECK_EVERY: Duration = Duration::from_millis(100);

static INTERRUPTED: OnceLock<Arc<AtomicBool>> = OnceLock::new();

/// Installs the signal handlers. The first signal sets a flag, the second one ends the process immediately.
pub fn install() -> Result<()> {
    let flag = INTERRUPTED.get_or_init(Arc::default);
    for signal in [signal_hook::consts::SIGINT, signal_hook::consts::SIGTERM] {
        // Handlers run in the order of registration. The shutdown handler exits if the flag is set, so it must run
        // before the handler that sets the flag.
        signal_hook::flag::register_conditional_shutdown(signal, 130, Arc::clone(flag))
            .and_then(|_| signal_hook::flag::register(signal, Arc::clone(flag)))
            .doing(|| "cannot install a signal handler".into())?;
    }
    Ok(())
}

/// Returns an error if SIGINT or SIGTERM has arrived. Loops that wait should call this function, so that Ctrl-C ends
/// them.
pub fn check() -> Result<()> {
    if is_set() { Err(Failure::new("interrupted")) } else { Ok(()) }
}

/// Sleeps, but returns early with an error if a signal arrives.
pub fn sleep(time: Duration) -> Result<()> {
    let until = Instant::now() + time;
    loop {
        check()?;
        match until.saturating_duration_since(Instant::now()) {
            Duration::ZERO => return Ok(()),
            left => thread::sleep(left.min(CHECK_EVERY)),
        }
    }
}

/// Whether SIGINT or SIGTERM has arrived.
pub fn is_set() -> bool {
    INTERRUPTED.get().is_some_and(|flag| flag.load(Ordering::Relaxed))
}

//! Tells systemd that the service has started, and that it is alive for as long as `/livez` succeeds (R10e).

use std::sync::Arc;
use std::time::Instant;

use gc_telemetry::health::Health;
use log::warn;
use sd_notify::NotifyState;

/// Several messages can be late before systemd restarts the process.
const MESSAGES_PER_TIMEOUT: u32 = 4;

/// Call this when the flags, the files and the ports are accepted. It does not wait for the API server, so that an
/// outage does not fail the start.
pub fn report_start(health: Arc<Health>) {
    if let Err(error) = sd_notify::notify(&[NotifyState::Ready]) {
        warn!("cannot tell systemd that the service has started: {error}");
    }
    start_watchdog(health);
}

/// Starts the thread `watchdog` if the unit has `WatchdogSec`. It ends with the process.
fn start_watchdog(health: Arc<Health>) {
    let Some(timeout) = sd_notify::watchdog_enabled() else { return };
    let report = move || {
        loop {
            let liveness = health.livez(Instant::now());
            if liveness.code() != 200 {
                warn!("the event loop or the workers make no progress, so systemd will restart this process");
            } else if let Err(error) = sd_notify::notify(&[NotifyState::Watchdog]) {
                warn!("cannot reach the watchdog of systemd, which will restart this process: {error}");
            }
            std::thread::sleep(timeout / MESSAGES_PER_TIMEOUT);
        }
    };
    if let Err(error) = gc_threads::spawn("watchdog", report) {
        warn!("{error}; systemd will restart this process");
    }
}

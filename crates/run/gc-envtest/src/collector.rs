//! Runs gc-daemon in a thread, waits until it is ready, and stops it.

use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crossbeam_channel::{Sender, bounded};
use gc_client::Config;
use gc_daemon::daemon::daemon_with_health;
use gc_daemon::flags::Flags;
use gc_daemon::threads::cannot_start;
use gc_telemetry::health::Health;

use crate::error::Error;

const THREAD: &str = "event-loop";
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A running garbage collector, from [`start`](crate::start) or a [`Builder`](crate::Builder). It stops when it is
/// dropped.
///
/// Give it a name, such as `_collector`: `let _ = …` drops it at once.
#[derive(Debug)]
#[must_use = "the collector stops when it is dropped"]
pub struct Collector {
    /// `None` after the collector has been stopped.
    running: Option<Running>,
}

#[derive(Debug)]
struct Running {
    /// gc-daemon stops when this is dropped.
    stop: Sender<()>,
    thread: JoinHandle<Result<(), String>>,
}

impl Collector {
    pub(crate) fn run(flags: Flags, config: Config, timeout: Duration) -> Result<Collector, Error> {
        let (stop, stopped) = bounded(0);
        let health = Arc::new(OnceLock::new());
        let shared = Arc::clone(&health);
        let body = move || daemon_with_health(&flags, &config, &stopped, &|health| _ = shared.set(health));
        let thread = thread::Builder::new().name(THREAD.into()).spawn(body);
        let thread = thread.map_err(|error| Error(cannot_start(THREAD, &error)))?;
        let start = Instant::now();
        let readiness = loop {
            let reason = health.get().map_or(Some("starting".into()), |it| why_not_ready(it));
            match reason {
                None => break Ok(()),
                Some(reason) if thread.is_finished() || timeout <= start.elapsed() => break Err(reason),
                Some(_) => thread::sleep(POLL_INTERVAL),
            }
        };
        let collector = Collector { running: Some(Running { stop, thread }) };
        let Err(reason) = readiness else { return Ok(collector) };
        // If gc-daemon has ended, its error is the cause.
        collector.stop()?;
        Err(Error(format!("the garbage collector is not ready after {timeout:?}: {reason}")))
    }

    /// Stops the collector and waits for its threads, as dropping it does. This takes up to 5 s if the API server does
    /// not respond.
    ///
    /// # Errors
    ///
    /// The collector had already ended, for example because one of its threads has panicked.
    pub fn stop(mut self) -> Result<(), Error> {
        self.join()
    }

    fn join(&mut self) -> Result<(), Error> {
        let Some(Running { stop, thread }) = self.running.take() else { return Ok(()) };
        drop(stop);
        let outcome = thread.join().unwrap_or_else(|_| Err("its event loop has panicked".into()));
        outcome.map_err(|cause| Error(format!("the garbage collector has ended: {cause}")))
    }
}

impl Drop for Collector {
    fn drop(&mut self) {
        if let Err(error) = self.join() {
            // Most tests have no logger. The test harness shows this line if the test fails.
            eprintln!("gc-envtest: {error}");
        }
    }
}

/// The reasons for which `/readyz` would fail, or `None` if it would succeed.
fn why_not_ready(health: &Health) -> Option<String> {
    let report = health.readyz(Instant::now());
    (report.code() != 200).then(|| {
        let body = report.body("readyz", true);
        let reasons =
            body.lines().filter_map(|line| Some(line.strip_prefix("[-]")?.split_once(" failed: ")?.1));
        let reasons = reasons.collect::<Vec<_>>().join("; ");
        // For the first 30 s, `/readyz` only says that it waits.
        match health.first_list_error().filter(|(_, error)| !reasons.contains(error)) {
            Some((kind, error)) => format!("{reasons}; {kind} cannot be listed: {error}"),
            None => reasons,
        }
    })
}

//! Runs gc-daemon in a thread, waits until it is ready, and stops it.

use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crossbeam_channel::{Sender, bounded};
use gc_client::{Client, Config, Options, discover};
use gc_daemon::daemon::embedded;
use gc_daemon::flags::Flags;
use gc_daemon::threads::cannot_start;
use gc_telemetry::health::Health;

use crate::error::Error;

const THREAD: &str = "event-loop";
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// What each start of gc-daemon needs.
#[derive(Debug)]
pub(crate) struct Setup {
    pub(crate) flags: Flags,
    pub(crate) config: Config,
    /// The patterns of `Builder::namespaces`, for messages. Empty if there are none, or a flag adds others.
    pub(crate) namespaces: Vec<String>,
    pub(crate) ready_timeout: Duration,
}

impl Setup {
    pub(crate) fn client(&self) -> Result<Client, Error> {
        Client::new(&self.config, &Options::default()).map_err(|error| Error::Kubeconfig(error.to_string()))
    }

    /// gc-daemon only logs a failed discovery, and tries again for ever. A test should fail at once, with the cause.
    fn check_server(&self) -> Result<(), Error> {
        let server = self.config.server().to_string();
        discover(&self.client()?)
            .map(drop)
            .map_err(|error| Error::Server { server, cause: error.to_string() })
    }
}

/// One run of gc-daemon.
#[derive(Debug)]
pub(crate) struct Daemon {
    /// gc-daemon stops when this is dropped.
    stop: Sender<()>,
    thread: JoinHandle<Result<(), String>>,
}

impl Daemon {
    pub(crate) fn start(setup: &Arc<Setup>) -> Result<Daemon, Error> {
        setup.check_server()?;
        let (stop, stopped) = bounded(0);
        let health = Arc::new(OnceLock::new());
        let (timeout, setup, shared) = (setup.ready_timeout, Arc::clone(setup), Arc::clone(&health));
        let body = move || embedded(&setup.flags, &setup.config, &stopped, &|health| _ = shared.set(health));
        let thread = thread::Builder::new().name(THREAD.into()).spawn(body);
        let thread = thread.map_err(|error| Error::Thread(cannot_start(THREAD, &error)))?;
        let (daemon, start) = (Daemon { stop, thread }, Instant::now());
        let reason = loop {
            match health.get().map_or(Some("starting".into()), |it| why_not_ready(it)) {
                None => return Ok(daemon),
                Some(reason) if daemon.has_ended() || timeout <= start.elapsed() => break reason,
                Some(_) => thread::sleep(POLL_INTERVAL),
            }
        };
        // If gc-daemon has ended, its error is the cause.
        daemon.stop()?;
        Err(Error::NotReady { timeout, reason })
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.thread.is_finished()
    }

    pub(crate) fn stop(self) -> Result<(), Error> {
        drop(self.stop);
        self.thread.join().unwrap_or_else(|_| Err("its event loop has panicked".into())).map_err(Error::Ended)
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

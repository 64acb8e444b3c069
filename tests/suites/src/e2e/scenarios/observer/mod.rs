//! What an operator learns from the log, the metrics and the alerts.

mod accidents;
pub(super) mod alerts;
mod metrics;
mod silence;
mod stall;

use std::path::PathBuf;

use crate::e2e::scenario::{Scenario, own};
use crate::e2e::world::{DEADLINE, World};
use crate::support::cargo::build_daemon;
use crate::support::collector::{Collector, Launcher, Program};
use crate::support::dirs::RunDir;
use crate::support::failure::Result;
use crate::support::poll::{Poll, eventually};

pub(super) const OWN_SERVER: &str = "it starts another API server";

pub const SCENARIOS: &[Scenario] = &[
    own("accidents_as_observer", accidents::as_observer).only_on_rig(OWN_SERVER).not_for_reference(),
    own("accidents_as_replacement", accidents::as_replacement).only_on_rig(OWN_SERVER).not_for_reference(),
    own("refused_deletes_and_standby", metrics::refused_deletes_and_standby)
        .only_on_rig(super::LOOPBACK)
        .not_for_reference(),
    own("silent_api_server", silence::is_reported).only_on_rig(OWN_SERVER).not_for_reference(),
    own("stalled_watch_cache", stall::is_reported)
        .only_on_rig(OWN_SERVER)
        .not_for_reference()
        .needs("consistent lists from the watch cache", 34),
];

/// Prepares the start of gc-daemon with another kubeconfig than that of `world`, and with the default verbosity.
pub(super) fn launcher(world: &World<'_>, kubeconfig: PathBuf, dir: &RunDir) -> Result<Launcher> {
    let daemon = world.flags().suite.daemon.clone().map_or_else(build_daemon, Ok)?;
    let mut launcher = Launcher::new(Program::Daemon(daemon), kubeconfig, dir.path());
    launcher.settings.verbosity = 0;
    Ok(launcher)
}

/// Waits until the sum of the samples of the metric `name` that have `label` is `value`.
pub(super) fn wait_for_metric(daemon: &Collector, name: &str, label: &str, value: u32) -> Result<()> {
    let waited = eventually(&format!("{name} {label} is {value}"), DEADLINE, || {
        let found = daemon.metric(name, label)?;
        Ok(if found == f64::from(value) { Poll::Done(()) } else { Poll::NotYet(found.to_string()) })
    });
    waited.map_err(|failure| failure.with_log(&daemon.process.log_tail()))
}

/// Waits for a line of the log that contains all `words`.
pub(super) fn wait_for_line(daemon: &Collector, words: &[&str]) -> Result<()> {
    eventually(&format!("the log says {words:?}"), DEADLINE, || {
        let log = daemon.process.whole_log();
        let is_found = log.lines().any(|line| words.iter().all(|it| line.contains(it)));
        Ok(if is_found { Poll::Done(()) } else { Poll::NotYet(daemon.process.log_tail()) })
    })
}

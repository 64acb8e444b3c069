//! `cargo xtask e2e`: runs the end-to-end tests against a real API server.
//!
//! The tests start or connect to a cluster (see [`cluster`]) and start a collector (see [`crate::support::collector`]). Then the
//! scenarios run one after the other, each in a namespace of its own. At the end, the plugin is compared with kubectl,
//! on a rig without a collector.

mod cluster;
mod existing;
mod image;
mod kind;
mod object;
mod scenario;
mod scenarios;
mod selection;
mod skipped;
mod world;

pub use object::State;
pub use selection::Selection;
pub use world::HOLD;

use std::collections::BTreeSet;
use std::path::PathBuf;

use crate::e2e::cluster::Cluster;
use crate::e2e::existing::PREFIX;
use crate::e2e::scenario::Scenario;
use crate::e2e::scenarios::kubectl;
use crate::e2e::world::World;
use crate::support::cargo::build_daemon;
use crate::support::collector::Supervisor;
use crate::support::dirs::{self, RunDir};
use crate::support::failure::Result;
use crate::support::flags::{CollectorKind, E2e, Provider};
use crate::support::skip::skip;
use crate::support::suite::{self, Tally};
use crate::support::{interrupt, poll};

/// A node's programs can take most of a small machine. The TLS handshakes of a starting collector then take minutes.
const SLOWDOWN_WITH_NODE: u32 = 4;

/// Runs the tests. Returns whether all scenarios passed. With `keep`, a kind cluster is not deleted.
pub fn run(flags: &E2e, keep: bool) -> Result<bool> {
    let (suite, provider) = (&flags.suite, cluster::provider(flags)?);
    let selection = Selection::new(flags)?;
    if suite.list {
        selection.names().iter().for_each(|name| println!("{name}"));
        return Ok(true);
    }
    if provider == Provider::Kind && !flags.dry_run {
        kind::check_is_usable()?;
    }
    let Selection { mut scenarios, tables, mut skipped } = selection;
    if provider == Provider::Kind {
        // A namespace controller would first work through the namespaces of all earlier scenarios.
        scenarios.sort_by_key(|scenario| !scenario.replaces.contains(&"namespace-controller"));
    }
    let replaced: BTreeSet<&str> = scenarios.iter().flat_map(|it| it.replaces).copied().collect();
    let replaced = Vec::from_iter(replaced);
    if flags.dry_run {
        print!("{skipped}");
        kind::print_plan(flags.image.as_deref(), &replaced);
        return Ok(true);
    }
    let mut tally = Tally::default();
    // A cluster takes minutes, so all that can be missing is checked before.
    let mut scenarios = with_installed_programs(scenarios, provider)?;
    if scenarios.iter().any(|scenario| scenario.needs_image()) {
        image::check_program(flags.dist)?;
    }
    if !scenarios.is_empty() {
        let tests_daemon = flags.collector == CollectorKind::Daemon;
        let daemon = tests_daemon.then(|| suite.daemon.clone().map_or_else(build_daemon, Ok)).transpose()?;
        let cluster = match provider {
            Provider::Rig => Cluster::rig(flags),
            Provider::Kind => Cluster::kind(flags, &replaced, keep),
            Provider::Kubeconfig => Cluster::existing(flags),
        }?;
        let has_node = cluster.has_node()?;
        if has_node {
            poll::slow_down(SLOWDOWN_WITH_NODE);
        }
        scenarios.retain(|it| !skipped.add(it.name, it.unmet_need(&cluster.version, has_node)));
        let ran = run_scenarios(flags, &cluster, daemon, &scenarios, &mut tally);
        // The removal can take minutes, so give the reason first.
        if let (Err(failure), true) = (&ran, cluster.is_existing()) {
            eprintln!("e2e: removing the objects of the tests, because of this error: {failure}");
        }
        ran?;
        cluster.remove()?;
    }
    if !tables.is_empty() {
        kubectl::run(flags, &tables, &mut tally)?;
    }
    print!("{skipped}");
    Ok(tally.finish())
}

fn with_installed_programs(scenarios: Vec<&Scenario>, provider: Provider) -> Result<Vec<&Scenario>> {
    let mut runnable = Vec::new();
    for scenario in scenarios {
        match scenario.missing_program(provider) {
            Some(program) => skip(program, scenario.name)?,
            None => runnable.push(scenario),
        }
    }
    Ok(runnable)
}

fn run_scenarios(
    flags: &E2e,
    cluster: &Cluster,
    daemon: Option<PathBuf>,
    scenarios: &[&Scenario],
    tally: &mut Tally,
) -> Result<()> {
    let run_dir = RunDir::new("gc-e2e")?;
    eprintln!("e2e: the collector's logs are in {}", run_dir.path().display());
    // `supervisor` is dropped first, so the collector exits before its logs are removed and its server stops.
    let mut supervisor = Supervisor::new(cluster.launcher(daemon, &run_dir)?);
    for (index, scenario) in scenarios.iter().enumerate() {
        cluster.wait_until_ready().map_err(|failure| {
            dirs::keep();
            let (Tally { passed, failed }, left) = (*tally, scenarios.len() - index);
            failure.context(format!(
                "stopped before {}; {passed} passed, {failed} failed, {left} not run",
                scenario.name
            ))
        })?;
        tally.add(suite::run(scenario.name, || {
            run_scenario(scenario, flags, cluster, &mut supervisor).map_err(|failure| {
                match cluster.check_is_ready() {
                    Ok(()) => failure,
                    Err(reason) => failure
                        .context(format!("the cluster is not ready, which may be the cause ({reason})")),
                }
            })
        }));
        // In kind, the scenarios that share a collector come next. They must not reuse this one, which has other flags.
        if scenario.replaces.contains(&"namespace-controller") {
            supervisor.kill();
        }
        interrupt::check()?;
    }
    Ok(())
}

fn run_scenario(
    scenario: &Scenario,
    flags: &E2e,
    cluster: &Cluster,
    supervisor: &mut Supervisor,
) -> Result<String> {
    // Start the shared collector whenever it is not running, so that one crash does not fail all later scenarios.
    let is_alive = supervisor.running().is_ok_and(|collector| collector.process.check_alive().is_ok());
    if !is_alive || !scenario.shares_collector {
        supervisor.kill();
    }
    if !is_alive && scenario.shares_collector {
        supervisor.start()?;
    }
    let namespace = format!("{PREFIX}-{}", scenario.name.replace('_', "-"));
    let result = (scenario.run)(&mut World::new(flags, cluster, supervisor, namespace)?);
    result.map(|()| String::new()).map_err(|failure| failure.with_log(&supervisor.log_tail()))
}

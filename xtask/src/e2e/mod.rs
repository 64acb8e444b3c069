//! `cargo xtask e2e`: runs the end-to-end tests against a real API server.
//!
//! The tests start the servers (see [`crate::rig`]) and a collector (see [`crate::collector`]). Then the scenarios run
//! one after the other, each in a namespace of its own. At the end, the plugin is compared with kubectl, on servers
//! without a collector.

mod object;
mod scenarios;
mod world;

pub use object::State;
pub use world::HOLD;

use crate::cargo::build_daemon;
use crate::collector::{Duty, Launcher, Program, Supervisor};
use crate::dirs::RunDir;
use crate::e2e::scenarios::kubectl::{self, TABLES, Table};
use crate::e2e::scenarios::{ALL, Scenario};
use crate::e2e::world::World;
use crate::failure::Result;
use crate::flags::{CollectorKind, E2e};
use crate::interrupt;
use crate::rig::{self, Rig};
use crate::suite::{self, Tally};
use crate::ttl_kinds::TTL_CONFIG;

/// Runs the tests. Returns whether all scenarios passed.
pub fn run(flags: &E2e) -> Result<bool> {
    let suite = &flags.suite;
    let names = ALL.iter().map(|scenario| scenario.name).chain(TABLES.iter().map(|table| table.name));
    let names: Vec<&str> = names.collect();
    let names = suite::choose(&names, |name| name, &suite.only)?;
    let tests_daemon = flags.collector == CollectorKind::Daemon;
    let scenarios = ALL.iter().filter(|it| flags.row.is_empty() && (tests_daemon || it.suits_reference));
    let scenarios: Vec<&Scenario> = scenarios.filter(|it| names.contains(&&it.name)).collect();
    let tables: Vec<&Table> = TABLES.iter().filter(|it| tests_daemon && names.contains(&&it.name)).collect();
    if suite.list {
        scenarios.iter().for_each(|scenario| println!("{}", scenario.name));
        tables.iter().for_each(|table| println!("{}", table.name));
        return Ok(true);
    }
    let mut tally = Tally::default();
    if !scenarios.is_empty() {
        run_scenarios(flags, &scenarios, &mut tally)?;
    }
    if !tables.is_empty() {
        kubectl::run(flags, &tables, &mut tally)?;
    }
    Ok(tally.finish())
}

fn run_scenarios(flags: &E2e, scenarios: &[&Scenario], tally: &mut Tally) -> Result<()> {
    let suite = &flags.suite;
    let daemon = match flags.collector {
        CollectorKind::Daemon => Some(suite.daemon.clone().map_or_else(build_daemon, Ok)?),
        CollectorKind::Reference => None,
    };
    let more: &[rig::Program] = if daemon.is_some() { &[] } else { &[rig::Program::KubeControllerManager] };
    let rig = Rig::start(rig::binaries_of(&suite.servers, more)?)?;
    let run_dir = RunDir::new("gc-e2e")?;
    eprintln!("e2e: logs in {} and {}", run_dir.path().display(), rig.dir().display());
    let program = daemon.map_or_else(|| Program::Reference(rig.reference()), Program::Daemon);
    // `supervisor` is dropped first, so the collector exits before its logs are removed and its server stops.
    let mut supervisor = Supervisor::new(Launcher::new(program, rig.daemon_kubeconfig(), run_dir.path()));
    supervisor.launcher.settings.duty = Duty::Both(Some(run_dir.write("ttl-config.yaml", TTL_CONFIG)?));

    for scenario in scenarios {
        if let Some(need) = scenario.unmet_need(rig.binaries()) {
            println!("SKIPPED {}: it needs {need}", scenario.name);
            continue;
        }
        tally.add(suite::run(scenario.name, || run_scenario(scenario, flags, &rig, &mut supervisor)));
        interrupt::check()?;
    }
    Ok(())
}

fn run_scenario(scenario: &Scenario, flags: &E2e, rig: &Rig, supervisor: &mut Supervisor) -> Result<String> {
    // Start the shared collector whenever it is not running, so that one crash does not fail all later scenarios.
    let is_alive = supervisor.running().is_ok_and(|collector| collector.process.check_alive().is_ok());
    if !is_alive || !scenario.shares_collector {
        supervisor.kill();
    }
    if !is_alive && scenario.shares_collector {
        supervisor.start()?;
    }
    let namespace = format!("e2e-{}", scenario.name.replace('_', "-"));
    let result = (scenario.run)(&mut World::new(flags, rig, supervisor, namespace)?);
    result.map(|()| String::new()).map_err(|failure| failure.with_log(&supervisor.log_tail()))
}

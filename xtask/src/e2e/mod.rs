//! `cargo xtask e2e`: runs the end-to-end tests against a real API server.
//!
//! The tests start the servers (see [`crate::rig`]) and a collector (see [`crate::collector`]). Then the scenarios run
//! one after the other, each in a namespace of its own.

mod object;
mod scenarios;
mod world;

pub use object::State;
pub use world::HOLD;

use crate::cargo::build_daemon;
use crate::collector::{Collector, Duty, Launcher, Program};
use crate::dirs::RunDir;
use crate::e2e::scenarios::{ALL, Scenario};
use crate::e2e::world::World;
use crate::failure::{Doing, Failure};
use crate::flags::{CollectorKind, E2e};
use crate::interrupt;
use crate::rig::{self, Rig};
use crate::suite::{self, Tally};
use crate::ttl_kinds::TTL_CONFIG;

/// Runs the tests. Returns whether all scenarios passed.
pub fn run(flags: &E2e) -> Result<bool, Failure> {
    let suite = &flags.suite;
    let mut chosen = suite::choose(ALL, |scenario| scenario.name, &suite.only)?;
    if flags.collector == CollectorKind::Reference {
        chosen.retain(|scenario| scenario.suits_reference);
    }
    if suite.list {
        chosen.iter().for_each(|scenario| println!("{}", scenario.name));
        return Ok(true);
    }
    let mut e2e = Suite::new(flags)?;
    let is_default_release = e2e.rig.version() == rig::version();
    chosen.retain(|scenario| !scenario.needs_default_release || is_default_release);
    let mut tally = Tally::default();
    for scenario in chosen {
        tally.add(suite::run(scenario.name, || e2e.run(scenario).map(|()| String::new())));
        interrupt::check()?;
    }
    Ok(tally.finish())
}

/// The state that the scenarios share. The fields are dropped in this order, so that the collector ends before its logs
/// are removed and its server stops.
struct Suite {
    collector: Option<Collector>,
    launcher: Launcher,
    _run_dir: RunDir,
    rig: Rig,
}

impl Suite {
    fn new(flags: &E2e) -> Result<Suite, Failure> {
        let daemon = match flags.collector {
            CollectorKind::Daemon => Some(flags.suite.daemon.clone().map_or_else(build_daemon, Ok)?),
            CollectorKind::Reference => None,
        };
        let more: &[rig::Program] =
            if daemon.is_some() { &[] } else { &[rig::Program::KubeControllerManager] };
        let rig = Rig::start(rig::binaries_of(&flags.suite.servers, more)?)?;
        let run_dir = RunDir::new("gc-e2e")?;
        eprintln!("e2e: logs in {} and {}", run_dir.path().display(), rig.dir().display());
        let program = daemon.map_or_else(|| Program::Reference(rig.reference()), Program::Daemon);
        let ttl_config = run_dir.file("ttl-config.yaml");
        std::fs::write(&ttl_config, TTL_CONFIG).doing(|| "cannot write the TTL configuration".into())?;
        let launcher = Launcher::new(program, rig.daemon_kubeconfig(), run_dir.path())
            .for_duty(Duty::Both(Some(ttl_config)));
        Ok(Suite { collector: None, launcher, _run_dir: run_dir, rig })
    }

    fn run(&mut self, scenario: &Scenario) -> Result<(), Failure> {
        // Replace a dead collector instead of failing this scenario too. An earlier scenario has already reported its
        // exit.
        let is_dead = self.collector.as_mut().is_some_and(|collector| collector.check_alive().is_err());
        if is_dead || !scenario.shares_collector {
            self.collector = None;
        }
        if scenario.shares_collector && self.collector.is_none() {
            self.collector = Some(self.launcher.start()?);
        }
        let namespace = format!("e2e-{}", scenario.name.replace('_', "-"));
        let (api, audit_log) = (self.rig.api().clone(), self.rig.audit_log());
        let kubeconfig = self.rig.admin_kubeconfig();
        let mut world =
            World::new(api, kubeconfig, &mut self.launcher, &mut self.collector, &namespace, audit_log)?;
        let result = (scenario.run)(&mut world);
        drop(world);
        let log = self.collector.as_ref().map(Collector::log_tail).unwrap_or_default();
        result.map_err(|failure| Failure::new(format!("{failure}\n{log}")))
    }
}

//! The API server for the measurements, and the programs that are measured.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::bench::load::Loader;
use crate::support::api::Api;
use crate::support::collector::{Collector, Duty, Launcher, Program};
use crate::support::failure::{Doing, Result, ensure};
use crate::support::interrupt;
use crate::support::rig::{Binaries, Extras, Rig};

/// An audit policy that logs nothing, because logging would slow down each request.
pub const NO_AUDIT: &str =
    r#"{ "apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{ "level": "None" }] }"#;

/// A collector is idle if it uses at most this much CPU time per `POLL_INTERVAL`, twice in a row.
const QUIET_CPU_TIME_MAX: Duration = Duration::from_millis(10);
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a collector may take to become idle. kube-controller-manager stays busy for seconds after it is ready.
const QUIET_DEADLINE: Duration = Duration::from_secs(90);

/// A program that is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Contender {
    /// gc-daemon.
    Ours,
    /// kube-controller-manager with only the tested controller, and a rate limit that is too high to slow it down. With
    /// `--baseline`, this is the earlier gc-daemon.
    Reference,
    /// kube-controller-manager with its default rate limit.
    Limited,
}

impl fmt::Display for Contender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Contender::Ours => "ours",
            Contender::Reference => "reference",
            Contender::Limited => "reference with its default limits",
        })
    }
}

/// The gc-daemon programs of a run.
#[derive(Clone, Copy)]
pub struct Daemons<'b> {
    pub ours: &'b Path,
    /// An earlier gc-daemon that runs instead of kube-controller-manager.
    pub baseline: Option<&'b Path>,
}

/// A new API server, and clients that create the objects for a benchmark.
pub struct Testbed<'b> {
    /// The API server and etcd.
    pub rig: Rig,
    /// Creates and deletes many objects as an administrator.
    pub loader: Loader,
    /// A loader that uses the collector's service account, so its requests are subject to RBAC and flow control.
    pub peer: Loader,
    daemons: Daemons<'b>,
    dir: &'b Path,
    duty: Duty,
    count: u32,
}

/// A running collector.
pub struct Running {
    pub collector: Collector,
    /// When the process was started.
    pub started: Instant,
    /// The time from `started` until the collector was ready.
    pub startup_time: Duration,
    /// The CPU time that the collector had used when it became ready.
    pub cpu_at_sync: Duration,
}

impl<'b> Testbed<'b> {
    /// Starts the servers.
    pub fn new(binaries: Binaries, daemons: Daemons<'b>, dir: &'b Path) -> Result<Testbed<'b>> {
        Testbed::with(binaries, daemons, dir, NO_AUDIT, Duty::Garbage)
    }

    /// Starts the servers with a custom audit policy. `duty` says which controllers the collectors run.
    pub fn with(
        binaries: Binaries,
        daemons: Daemons<'b>,
        dir: &'b Path,
        audit_policy: &'static str,
        duty: Duty,
    ) -> Result<Testbed<'b>> {
        let extras = Extras { audit_policy: Some(audit_policy), ..Extras::default() };
        let rig = Rig::start_with(binaries, extras)?;
        let loader = Loader::new(&rig.admin_kubeconfig())?;
        let peer = Loader::new(&rig.daemon_kubeconfig())?;
        Ok(Testbed { rig, loader, peer, daemons, dir, duty, count: 0 })
    }

    /// A client with the permissions of an administrator.
    pub fn api(&self) -> &Api {
        self.rig.api()
    }

    /// Returns a new name on each call, for example for a namespace.
    pub fn fresh_name(&mut self) -> String {
        self.count += 1;
        format!("bench-{}", self.count)
    }

    /// Returns an unused path in the directory of this run. Does not create a file or directory there.
    pub fn fresh_path(&mut self) -> PathBuf {
        self.dir.join(format!("{}-{}", self.rig.address().port(), self.fresh_name()))
    }

    /// Starts a collector and waits until it is ready.
    pub fn start(&mut self, who: Contender) -> Result<Running> {
        self.start_with(who, &[])
    }

    /// Like [`Testbed::start`], with additional flags.
    pub fn start_with(&mut self, who: Contender, more_flags: &[&str]) -> Result<Running> {
        let dir = self.fresh_directory()?;
        let reference = Program::Reference(self.rig.reference());
        let (program, flags): (_, &[&str]) = match (who, self.daemons.baseline) {
            (Contender::Ours, _) => (Program::Daemon(self.daemons.ours.into()), &[]),
            (_, Some(baseline)) => (Program::Daemon(baseline.into()), &[]),
            (Contender::Reference, None) => (reference, &["--kube-api-qps=10000", "--kube-api-burst=10000"]),
            (Contender::Limited, None) => (reference, &[]),
        };
        let mut launcher = Launcher::new(program, self.rig.daemon_kubeconfig(), &dir);
        launcher.settings.add_flags(&[flags, more_flags].concat());
        launcher.settings.duty = self.duty.clone();
        // Log as much as kube-controller-manager does.
        launcher.settings.verbosity = 2;
        Running::start(&mut launcher)
    }

    /// Starts kube-controller-manager as an administrator, with this value of `--controllers` and its default limits.
    pub fn start_manager(&mut self, controllers: String) -> Result<Running> {
        let dir = self.fresh_directory()?;
        let mut launcher =
            Launcher::new(Program::Reference(self.rig.reference()), self.rig.admin_kubeconfig(), &dir);
        launcher.settings.duty = Duty::Named(controllers);
        Running::start(&mut launcher)
    }

    fn fresh_directory(&mut self) -> Result<PathBuf> {
        let dir = self.fresh_path();
        fs::create_dir(&dir).doing(|| format!("cannot create {}", dir.display()))?;
        Ok(dir)
    }

    /// Starts a collector and waits until it is idle.
    pub fn start_quiet(&mut self, who: Contender) -> Result<Running> {
        let mut running = self.start(who)?;
        running.wait_until_quiet()?;
        Ok(running)
    }
}

impl Running {
    fn start(launcher: &mut Launcher) -> Result<Running> {
        let started = Instant::now();
        let collector = launcher.start()?;
        let startup_time = started.elapsed();
        let cpu_at_sync = collector.process.cpu()?;
        Ok(Running { collector, started, startup_time, cpu_at_sync })
    }

    /// Waits until the collector uses almost no CPU time.
    pub fn wait_until_quiet(&mut self) -> Result<()> {
        let (began, mut quiet, mut before) = (Instant::now(), 0, self.cpu()?);
        while quiet < 2 {
            ensure(began.elapsed() <= QUIET_DEADLINE, || "the collector does not become idle".into())?;
            self.rest(POLL_INTERVAL)?;
            let now = self.cpu()?;
            quiet = if now.saturating_sub(before) <= QUIET_CPU_TIME_MAX { quiet + 1 } else { 0 };
            before = now;
        }
        Ok(())
    }

    /// Sleeps, then checks that the collector is still running.
    pub fn rest(&mut self, time: Duration) -> Result<()> {
        interrupt::sleep(time)?;
        self.collector.process.check_alive()
    }

    /// The CPU time that the collector has used.
    pub fn cpu(&self) -> Result<Duration> {
        self.collector.process.cpu()
    }

    /// The current resident memory, in bytes.
    pub fn resident(&self) -> Result<f64> {
        Ok(self.collector.process.resident_bytes()? as f64)
    }

    /// The peak resident memory, in bytes.
    pub fn peak(&self) -> Result<f64> {
        Ok(self.collector.process.peak_bytes()? as f64)
    }
}

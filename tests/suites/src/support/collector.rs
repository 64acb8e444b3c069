//! Starts a garbage collector as a child process: gc-daemon, or kube-controller-manager for comparison.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use gc_client::Config;

use crate::support::api::Api;
use crate::support::failure::{Failure, Result};
use crate::support::kubeconfig;
use crate::support::net::ReservedPort;
use crate::support::poll::{Poll, eventually, eventually_to};
use crate::support::process::{Process, tied};

/// How long a collector may take to become ready. It waits up to 30 s for its initial lists (S4), and the rest is a
/// margin for slow machines.
const READY_DEADLINE: Duration = Duration::from_secs(75);
/// The maximum interval between readiness checks. It is short, because it limits the precision of the startup time that
/// the benchmarks measure.
const READY_PRECISION: Duration = Duration::from_millis(10);
/// The value of `--concurrent-gc-syncs`, unless a test sets another one. Both programs have this default.
pub const WORKERS: u32 = 20;

/// Starts collectors.
pub struct Launcher {
    program: Program,
    pub kubeconfig: PathBuf,
    dir: PathBuf,
    pub settings: Settings,
    started: u32,
}

/// How a collector is started.
#[derive(Clone)]
pub struct Settings {
    pub duty: Duty,
    /// Additional command-line flags, which the program must support.
    pub flags: Vec<String>,
    /// Options for the shell's `ulimit`, for example `-n 256` to limit open files. Only for gc-daemon.
    pub ulimit: Option<&'static str>,
    /// The flag `-v` of gc-daemon. kube-controller-manager always runs with `-v 2`.
    pub verbosity: u8,
    pub workers: u32,
    /// Additional environment variables.
    pub variables: Vec<(&'static str, OsString)>,
}

impl Settings {
    pub fn add_flags(&mut self, flags: &[&str]) {
        self.flags.extend(flags.iter().map(|flag| (*flag).to_owned()));
    }
}

/// Which controllers a collector runs.
#[derive(Clone, Debug)]
pub enum Duty {
    /// Only the garbage collector.
    Garbage,
    /// Only the controller that deletes Jobs after their TTL.
    Ttl,
    /// The garbage collector and the TTL controller. gc-daemon also deletes Volcano's Jobs, and objects of the kinds in
    /// the given TTL configuration.
    Both(Option<PathBuf>),
    /// The garbage collector and the controller that deletes namespaces.
    Namespaces,
    /// The same, and the protection of claims and volumes. gc-daemon also ends pods without a Node, and
    /// kube-controller-manager also binds volumes.
    Protection,
    /// This value of `--controllers`. kube-controller-manager counts as started when it is healthy.
    Named(String),
}

impl Duty {
    const GARBAGE: &str = "garbage-collector-controller";
    const TTL: &str = "ttl-after-finished-controller";
    const NAMESPACE: &str = "namespace-controller";
    const CLAIMS: &str = "persistentvolumeclaim-protection-controller";
    const VOLUMES: &str = "persistentvolume-protection-controller";

    /// The controllers that both programs have.
    fn controllers(&self) -> String {
        match self {
            Duty::Garbage => Duty::GARBAGE.into(),
            Duty::Ttl => Duty::TTL.into(),
            Duty::Both(_) => [Duty::GARBAGE, Duty::TTL].join(","),
            Duty::Namespaces => [Duty::GARBAGE, Duty::NAMESPACE].join(","),
            Duty::Protection => [Duty::GARBAGE, Duty::NAMESPACE, Duty::CLAIMS, Duty::VOLUMES].join(","),
            Duty::Named(controllers) => controllers.clone(),
        }
    }

    /// The value of `--controllers` for kube-controller-manager.
    fn reference_controllers(&self) -> String {
        let binder = if let Duty::Protection = self { ",persistentvolume-binder-controller" } else { "" };
        self.controllers() + binder
    }

    /// The gc-daemon flags that enable and configure these controllers.
    fn daemon_flags(&self) -> Vec<OsString> {
        let mut controllers = self.controllers();
        if let Duty::Both(_) = self {
            controllers += ",volcano-gc-controller";
        }
        if let Duty::Protection = self {
            controllers += ",nodeless-pod-controller";
        }
        let mut flags = vec!["--controllers".into(), controllers.into()];
        if let Duty::Both(Some(config)) = self {
            flags.extend(["--ttl-config".into(), config.into()]);
        }
        if let Duty::Namespaces = self {
            // The tests have a single API server, so there is no need to wait for other servers to see the deletion.
            flags.push("--namespace-finalize-delay=0".into());
        }
        if let Duty::Protection = self {
            // As in gctest.
            flags.push("--namespace-finalize-delay=1s".into());
        }
        flags
    }

    /// Whether kube-controller-manager's log shows that all controllers have started. No HTTP endpoint reports this.
    fn has_started(&self, log: &str) -> bool {
        let collects = log.contains("roceeding");
        // The log does not say which controller's caches have synced, so wait for the caches of all controllers.
        let count = |words: &str| log.matches(words).count();
        let are_synced = count("Waiting for caches to sync") <= count("Caches are synced");
        let expires = log.contains("Starting TTL after finished controller") && are_synced;
        match self {
            Duty::Garbage | Duty::Namespaces | Duty::Protection => collects,
            Duty::Ttl => expires,
            Duty::Both(_) => collects && expires,
            Duty::Named(_) => true,
        }
    }
}

/// The program that runs as the collector.
pub enum Program {
    /// The path of gc-daemon.
    Daemon(PathBuf),
    /// kube-controller-manager, with only the controllers that are tested.
    Reference(Reference),
}

/// The files that kube-controller-manager needs. Its health and metrics endpoints require HTTPS, so it reuses the API
/// server's certificate, which is valid for 127.0.0.1.
pub struct Reference {
    /// The path of the kube-controller-manager binary.
    pub binary: PathBuf,
    /// A PEM file with the certificate and its CA.
    pub certificate: PathBuf,
    /// A PEM file with the key of the certificate.
    pub private_key: PathBuf,
    /// The kubeconfig that kube-controller-manager uses to authenticate and authorize requests to its own endpoints.
    /// Its controllers use another kubeconfig, which gives them the same permissions as gc-daemon.
    pub admin_kubeconfig: PathBuf,
}

/// A running collector. Dropping it kills the process.
pub struct Collector {
    is_reference: bool,
    duty: Duty,
    pub process: Process,
    api: Api,
    /// The base URL of the collector's HTTP server.
    pub url: String,
    _port: ReservedPort,
}

impl Launcher {
    /// Creates a launcher. Collectors connect with `kubeconfig` and write their logs to `dir`.
    pub fn new(program: Program, kubeconfig: PathBuf, dir: &Path) -> Launcher {
        let settings = Settings {
            duty: Duty::Garbage,
            flags: Vec::new(),
            ulimit: None,
            verbosity: 3,
            workers: WORKERS,
            variables: Vec::new(),
        };
        Launcher { program, kubeconfig, dir: dir.into(), settings, started: 0 }
    }

    /// The path of gc-daemon, unless this launcher starts kube-controller-manager.
    pub fn daemon(&self) -> Option<PathBuf> {
        match &self.program {
            Program::Daemon(path) => Some(path.clone()),
            Program::Reference(_) => None,
        }
    }

    /// Starts a collector and waits until it is ready.
    pub fn start(&mut self) -> Result<Collector> {
        self.start_with(|_| {})
    }

    /// Like [`Launcher::start`]. `change` modifies the settings for this collector only.
    pub fn start_with(&mut self, change: impl FnOnce(&mut Settings)) -> Result<Collector> {
        let mut collector = self.spawn_with(change)?;
        collector.wait_until_ready()?;
        Ok(collector)
    }

    /// Like [`Launcher::start`], but does not wait until the collector is ready.
    pub fn spawn(&mut self) -> Result<Collector> {
        self.spawn_with(|_| {})
    }

    /// Like [`Launcher::start_with`], but does not wait until the collector is ready.
    pub fn spawn_with(&mut self, change: impl FnOnce(&mut Settings)) -> Result<Collector> {
        let mut settings = self.settings.clone();
        change(&mut settings);
        self.started += 1;
        let port = ReservedPort::new()?;
        let (mut command, config) = match &self.program {
            Program::Daemon(binary) => daemon(binary, port.number, &settings),
            Program::Reference(reference) => {
                let own_kubeconfig = self.dir.join(format!("collector-{}.kubeconfig", self.started));
                reference.prepare(port.number, &own_kubeconfig, &settings.duty)?
            }
        };
        command.args(["--leader-elect=false", "--concurrent-gc-syncs", &settings.workers.to_string()]);
        command.args(&settings.flags).arg("--kubeconfig").arg(&self.kubeconfig);
        command.envs(settings.variables);
        let log = self.dir.join(format!("collector-{}.log", self.started));
        let process = Process::start("the collector", command, &log)?;
        let is_reference = matches!(self.program, Program::Reference(_));
        let (api, url) = (Api::connect(&config)?, config.server().to_owned());
        Ok(Collector { is_reference, duty: settings.duty, process, api, url, _port: port })
    }
}

/// Returns the command that starts gc-daemon, and a client configuration for its metrics endpoint.
fn daemon(binary: &Path, port: u16, settings: &Settings) -> (Command, Config) {
    let Settings { duty, ulimit, verbosity, .. } = settings;
    let address = format!("127.0.0.1:{port}");
    let mut command = if let Some(ulimit) = ulimit {
        let mut shell = tied("sh");
        shell.args(["-c", &format!("ulimit {ulimit} && exec \"$0\" \"$@\"")]).arg(binary);
        shell
    } else {
        tied(binary)
    };
    command
        .args(["--metrics-bind-address", &address, "-v", &verbosity.to_string()])
        // The suites read the log, so the environment must not filter it.
        .env_remove("RUST_LOG")
        .args(duty.daemon_flags());
    (command, Config::plain(&format!("http://{address}")))
}

impl Reference {
    /// Returns the command that starts kube-controller-manager, and a client configuration for its metrics endpoint.
    /// Writes that configuration to `own_kubeconfig`.
    fn prepare(&self, port: u16, own_kubeconfig: &Path, duty: &Duty) -> Result<(Command, Config)> {
        let mut command = tied(&self.binary);
        command.args(["--controllers", &duty.reference_controllers(), "-v", "2"]);
        command.args(["--bind-address", "127.0.0.1", "--secure-port", &port.to_string()]);
        command.args(["--authorization-always-allow-paths", "/healthz,/metrics"]);
        command.arg("--authentication-kubeconfig").arg(&self.admin_kubeconfig);
        command.arg("--authorization-kubeconfig").arg(&self.admin_kubeconfig);
        command.arg("--tls-cert-file").arg(&self.certificate);
        command.arg("--tls-private-key-file").arg(&self.private_key);
        let server = format!("https://127.0.0.1:{port}");
        kubeconfig::write(own_kubeconfig, &server, Some(&self.certificate), None)?;
        Ok((command, Config::load(Some(own_kubeconfig), None)?))
    }
}

impl Collector {
    fn wait_until_ready(&mut self) -> Result<()> {
        let path = if self.is_reference { "/healthz" } else { "/readyz" };
        let Collector { process, api, is_reference, duty, .. } = self;
        let ready = eventually_to(READY_PRECISION, "the collector is ready", READY_DEADLINE, || {
            process.check_alive()?;
            Ok(match api.text(path) {
                Ok(_) if !*is_reference || duty.has_started(&process.whole_log()) => Poll::Done(()),
                Ok(_) => Poll::NotYet("healthy, but not at work".into()),
                Err(failure) => Poll::NotYet(failure.to_string()),
            })
        });
        ready.map_err(|failure| failure.with_log(&self.process.log_tail()))
    }

    /// Sends SIGKILL.
    pub fn kill(mut self) {
        self.process.kill();
    }

    /// Sends SIGTERM, and waits until the collector has exited.
    pub fn terminate(mut self, deadline: Duration) -> Result<()> {
        self.process.terminate(deadline)
    }

    /// Terminates gc-daemon. kube-controller-manager is killed, because its collector does nothing at a stop.
    pub fn stop(self, deadline: Duration) -> Result<()> {
        if self.is_reference {
            self.kill();
            return Ok(());
        }
        self.terminate(deadline)
    }

    /// Fetches `path` from the collector's HTTP server.
    pub fn page(&self, path: &str) -> Result<String> {
        self.api.text(path)
    }

    /// Sums the samples of the metric `name` that have `label`, such as `code="429"`. Returns 0 if there are none.
    pub fn metric(&self, name: &str, label: &str) -> Result<f64> {
        Ok(sum_of_samples(&self.api.metrics()?, name, label))
    }

    /// Returns a string that changes whenever the set of watched resources changes. For gc-daemon, the string lists the
    /// synced resources. For kube-controller-manager, it counts how often the garbage collector has synced its watches.
    pub fn watched(&self) -> Result<String> {
        if self.is_reference {
            return Ok(self.process.whole_log().matches("synced garbage collector").count().to_string());
        }
        let metrics = self.api.metrics()?;
        let listed =
            metrics.lines().filter(|line| line.starts_with("gc_kind_synced") && line.ends_with(" 1"));
        Ok(listed.collect())
    }
}

/// Holds a collector that a test may kill and start again.
pub struct Supervisor {
    pub collector: Option<Collector>,
    pub launcher: Launcher,
}

impl Supervisor {
    pub fn new(launcher: Launcher) -> Supervisor {
        Supervisor { collector: None, launcher }
    }

    /// Starts the collector and waits until it is ready.
    pub fn start(&mut self) -> Result<()> {
        self.collector = Some(self.launcher.start()?);
        Ok(())
    }

    /// Kills the collector and starts a new one. Does not wait until it is ready, because its API server may be down.
    pub fn respawn(&mut self) -> Result<()> {
        self.kill();
        self.collector = Some(self.launcher.spawn()?);
        Ok(())
    }

    /// Kills the collector with SIGKILL, if one runs.
    pub fn kill(&mut self) {
        self.collector = None;
    }

    pub fn running(&mut self) -> Result<&mut Collector> {
        self.collector.as_mut().ok_or_else(|| Failure::new("no collector runs"))
    }

    /// Polls until `look` returns `Done`. Fails if the collector exits or the deadline passes first.
    pub fn eventually<T>(
        &mut self,
        what: &str,
        deadline: Duration,
        mut look: impl FnMut() -> Result<Poll<T>>,
    ) -> Result<T> {
        eventually(what, deadline, || {
            self.collector.as_mut().map_or(Ok(()), |collector| collector.process.check_alive())?;
            look()
        })
    }

    /// The path of the collector's log and its last lines. Empty if no collector runs.
    pub fn log_tail(&self) -> String {
        self.collector.as_ref().map(|collector| collector.process.log_tail()).unwrap_or_default()
    }
}

pub fn sum_of_samples(metrics: &str, name: &str, label: &str) -> f64 {
    let samples = metrics.lines().filter_map(|line| line.strip_prefix(name));
    let labelled = samples.filter(|rest| rest.starts_with(['{', ' ']) && rest.contains(label));
    labelled.filter_map(|rest| rest.rsplit(' ').next()?.parse::<f64>().ok()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reference_readiness_is_read_from_its_log() {
        let collects = "Waiting for caches to sync\nCaches are synced\nProceeding to collect garbage\n";
        let begins = "Starting TTL after finished controller\nWaiting for caches to sync\n";
        let both = Duty::Both(None);
        let begun = |log: &str| [Duty::Garbage, Duty::Ttl, both.clone()].map(|duty| duty.has_started(log));
        assert_eq!(begun(collects), [true, false, false]);
        assert_eq!(begun(&format!("{collects}{begins}")), [true, false, false]);
        assert_eq!(begun(&format!("{collects}{begins}Caches are synced\n")), [true, true, true]);
    }

    #[test]
    fn metrics_are_summed_by_name_and_label() {
        let text =
            "# HELP retries x\nretries{name=\"a\"} 2\nretries{name=\"b\"} 40\nretries_total{name=\"a\"} 9\n";
        assert_eq!(sum_of_samples(text, "retries", "name=\"a\""), 2.0);
        assert_eq!(sum_of_samples(text, "retries", ""), 42.0);
        assert_eq!(sum_of_samples(text, "absent", ""), 0.0);
    }
}

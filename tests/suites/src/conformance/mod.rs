//! `cargo xtask conformance`: runs Kubernetes' own, unmodified tests of garbage collection and of namespaces against
//! gc-daemon.
//!
//! Only gc-daemon collects garbage and deletes namespaces. kube-controller-manager runs the other controllers, see
//! `CONTROLLERS`. The tests do not start without a ready Node, so xtask creates a fake one. There is no scheduler and
//! no kubelet, so Pods stay pending, which is enough for the garbage collection tests. The namespace tests wait for
//! their Pods to run, so xtask marks those Pods as running.

mod report;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use gc_tests::random::Random;
use serde_json::json;

use crate::conformance::report::Outcome;
use crate::support::api::Api;
use crate::support::cargo::build_release_daemon;
use crate::support::collector::{Collector, Duty, Launcher, Program};
use crate::support::dirs::{self, RunDir};
use crate::support::failure::{Doing, Failure, Result};
use crate::support::flags::{CollectorKind, Conformance};
use crate::support::kinds;
use crate::support::poll::eventually;
use crate::support::process::{Process, tied};
use crate::support::rig::{self, Audit, Rig};

/// Enables all controllers except four. gc-daemon replaces the garbage collector and the namespace controller. The
/// other two would consider the Node lost and evict its Pods, because no kubelet renews its Lease.
const CONTROLLERS: &str = "*,-garbage-collector-controller,-namespace-controller,\
                           -node-lifecycle-controller,-taint-eviction-controller";

/// The Pod capacity of the fake Node. The tests create half as many Pods as fit, but at most 100. This capacity is
/// enough for all 100.
const ALLOCATABLE_PODS: &str = "250";

/// The timeout of the whole suite. The tests take minutes, mostly waiting to confirm that objects survive.
const SUITE_DEADLINE: Duration = Duration::from_secs(40 * 60);
/// How often pending Pods are marked as `Running`.
const PODS_INTERVAL: Duration = Duration::from_millis(500);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(15);

/// Runs the tests. Returns whether all passed.
pub fn run(flags: &Conformance) -> Result<bool> {
    let run_dir = RunDir::new("gc-conformance")?;
    let mut suite = Suite::start(flags, &run_dir)?;
    let outcome = suite.run(flags, &run_dir);
    if outcome.as_ref().map_or(true, |outcome| outcome.tally.failed > 0) {
        dirs::keep();
    }
    let outcome = outcome?;
    outcome.lines.iter().for_each(|line| println!("{line}"));
    Ok(outcome.tally.finish())
}

/// The running servers and controllers. Fields are dropped in the order of their declaration, so the clients come
/// first: they must stop before their server.
struct Suite {
    collector: Collector,
    controllers: Process,
    rig: Rig,
    binary: PathBuf,
}

impl Suite {
    /// Builds all programs, and then starts the servers. The builds come first, because they are slow and can fail.
    fn start(flags: &Conformance, run_dir: &RunDir) -> Result<Suite> {
        let programs = [rig::Program::KubeControllerManager, rig::Program::E2eTest];
        let binaries = rig::binaries_of(&flags.servers, &programs)?;
        let binary = binaries.path(rig::Program::E2eTest);
        let daemon = match flags.collector {
            CollectorKind::Daemon => Some(flags.daemon.clone().map_or_else(build_release_daemon, Ok)?),
            CollectorKind::Reference => None,
        };
        let rig = Rig::start(binaries)?;
        create_ready_node(rig.api())?;
        let program = daemon.map_or_else(|| Program::Reference(rig.reference()), Program::Daemon);
        let mut launcher = Launcher::new(program, rig.daemon_kubeconfig(), run_dir.path());
        let collector = launcher.start_with(|settings| {
            settings.duty = if flags.garbage_only { Duty::Garbage } else { Duty::Namespaces };
            // As in an installation. Deletions with Orphan then use the orphan record.
            settings.add_flags(&["--leader-elect"]);
        })?;
        let list = if flags.garbage_only {
            CONTROLLERS.replace("-namespace-controller,", "")
        } else {
            CONTROLLERS.into()
        };
        let controllers = rig::start_controllers(&rig, &list, run_dir.path())?;
        Ok(Suite { collector, controllers, rig, binary })
    }

    fn run(&mut self, flags: &Conformance, run_dir: &RunDir) -> Result<Outcome> {
        let seed = flags.seed.map_or_else(Random::fresh_seed, u64::from);
        let [log, report] = [run_dir.file("suite.log"), run_dir.file("report.json")];
        eprintln!("conformance: --seed {seed}; logs in {}", run_dir.path().display());
        let mut suite = tied(&self.binary);
        suite.arg("--kubeconfig").arg(self.rig.admin_kubeconfig());
        suite.args(["--provider=skeleton", "--allowed-not-ready-nodes=-1", "--minStartupPods=0"]);
        suite.args(["--ginkgo.v", "--ginkgo.no-color", "--ginkgo.silence-skips", "--ginkgo.fail-on-empty"]);
        suite.args(["--ginkgo.seed", &seed.to_string(), "--ginkgo.focus", &flags.focus]);
        suite.arg("--ginkgo.json-report").arg(&report);
        // The tests write files into the current directory.
        suite.current_dir(run_dir.path());
        let mut suite = Process::start("the suite", suite, &log)?;
        let status = self.wait_for(&mut suite)?;
        let outcome = fs::read_to_string(&report).doing(|| "the suite wrote no report".into());
        let outcome = outcome.and_then(|report| report::read(&report));
        let outcome = outcome.map_err(|failure| failure.context(suite.log_tail()))?;
        // A failure that the report does not explain must not count as success.
        if outcome.tally.failed == 0 && !status.success() {
            return Err(Failure::new(format!("the suite ended with {status}\n{}", suite.log_tail())));
        }
        // Kubernetes' tests do not check DELETE preconditions, so check them here. Skip the check if the collector is
        // kube-controller-manager, which may send only the UID precondition.
        if flags.collector == CollectorKind::Daemon {
            let audit = Audit::read(&self.rig.audit_log(), 0)?;
            audit.check_preconditions()?;
            let n_deletes = audit.deletes.len();
            eprintln!("conformance: {n_deletes} deletions by the daemon, each with UID and resourceVersion");
        }
        Ok(outcome)
    }

    /// Waits until the tests finish. Fails as soon as the API server, kube-controller-manager or the collector exits,
    /// because the remaining tests would only time out.
    fn wait_for(&mut self, suite: &mut Process) -> Result<ExitStatus> {
        let start = Instant::now();
        let (mut last_printed, mut ran) = (start, start);
        eventually("the suite ends", SUITE_DEADLINE, || {
            self.rig.apiserver.check_alive()?;
            self.controllers.check_alive()?;
            self.collector.process.check_alive()?;
            if ran.elapsed() >= PODS_INTERVAL {
                ran = Instant::now();
                run_pods(self.rig.api())?;
            }
            if last_printed.elapsed() >= PROGRESS_INTERVAL {
                last_printed = Instant::now();
                let finished = count_finished_specs(&suite.log);
                eprintln!("conformance: {finished} specs have ended, {} s", start.elapsed().as_secs());
            }
            suite.poll()
        })
    }
}

/// Marks pending Pods that have no owner as `Running`, in place of a kubelet.
fn run_pods(api: &Api) -> Result<()> {
    for pod in api.list("/api/v1/pods?fieldSelector=status.phase%3DPending")? {
        let metadata = &pod["metadata"];
        if metadata["ownerReferences"].is_null()
            && let (Some(namespace), Some(name)) = (metadata["namespace"].as_str(), metadata["name"].as_str())
        {
            let ready = json!([{ "type": "Ready", "status": "True" }]);
            let status = json!({ "status": { "phase": "Running", "conditions": ready } });
            // Ignore a result of `None`, which means that the Pod was deleted after it was listed.
            api.merge_patch(&format!("{}/status", kinds::pod().path(namespace, name)), &status)?;
        }
    }
    Ok(())
}

/// Counts the finished tests in the log, where each has a line that starts with `• [`. The count is used only for
/// progress lines. The results come from the report.
fn count_finished_specs(log: &Path) -> usize {
    let log = fs::read(log).unwrap_or_default();
    String::from_utf8_lossy(&log).lines().filter(|line| line.starts_with("• [")).count()
}

/// Creates a Ready Node that has no kubelet. An admission plugin adds the `not-ready` taint to every new Node, so this
/// function removes the taint afterwards with a patch.
fn create_ready_node(api: &Api) -> Result<()> {
    let node = json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": "conformance" } });
    api.create("/api/v1/nodes", &node)?;
    let resources = json!({ "cpu": "64", "memory": "256Gi", "pods": ALLOCATABLE_PODS });
    let status = json!({ "status": {
        "conditions": [{ "type": "Ready", "status": "True", "reason": "SaysSo", "message": "no kubelet runs" }],
        "capacity": resources,
        "allocatable": resources,
    } });
    api.patch_existing("/api/v1/nodes/conformance/status", &status)?;
    api.patch_existing("/api/v1/nodes/conformance", &json!({ "spec": { "taints": null } }))
}

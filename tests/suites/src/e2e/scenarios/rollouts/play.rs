//! Plays one case as a user would type it.

use std::path::PathBuf;
use std::time::{Duration, Instant};
use std::{fmt, fs};

use gc_client::Propagation;
use serde_json::{Value, json};

use super::case::{
    CRASHING, Case, Deletion, INSTALLED, Installer, Kind, NEIGHBOR, REPLICAS, Strategy, UNPULLABLE, WORKLOAD,
    claim_spec,
};
use super::checks;
use super::interrupter::Interrupter;
use super::kubelet::is_terminating;
use super::lab::Lab;
use super::observed::{Observed, image};
use crate::support::failure::{Doing, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::poll::{Poll, eventually, eventually_to};
use crate::support::process::{self, Process};
use crate::support::{kinds, kubeconfig};

const DEADLINE: Duration = Duration::from_secs(180);
/// The controllers count as done when nothing has changed for this long. If they are not, a case meets its workload in
/// another state of the rollout, for which the checks hold too.
const QUIET: Duration = Duration::from_secs(1);
const LOOK_INTERVAL: Duration = Duration::from_millis(300);
/// The image of the first apply after the rescue.
const FIX: &str = "app:17";
const CONTINUE: &str = "restore -f saved.yaml";

/// How the rescue has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    Status(i32),
    Interrupted,
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ending::Status(status) => write!(f, "status {status}"),
            Ending::Interrupted => f.write_str("interrupted"),
        }
    }
}

struct Play<'a> {
    lab: &'a Lab,
    case: &'a Case,
    namespace: String,
    dir: PathBuf,
}

pub fn play(lab: &Lab, case: &Case) -> Result<Ending> {
    let namespace = case.namespace();
    let play = Play { lab, case, dir: lab.dir.subdirectory(&namespace)?, namespace };
    let ending = play.run();
    let output = fs::read_to_string(play.dir.join("output")).unwrap_or_default();
    // The kubelet lists all pods, so those of earlier seeds would slow it down.
    lab.kubelet.stop_slowly(&play.namespace, false);
    for name in [WORKLOAD, NEIGHBOR] {
        lab.api().delete(&case.kind.resource().path(&play.namespace, name), Propagation::Background)?;
    }
    ending.map_err(|failure| failure.with_log(&output))
}

impl Play<'_> {
    fn run(&self) -> Result<Ending> {
        self.install()?;
        self.begin_rollout()?;

        // No pod starts between this look and the deletion, so it shows which images have used the PVCs.
        self.lab.kubelet.allow_starts(&self.namespace, 0);
        let before = self.settle(WORKLOAD)?;
        let neighbor = self.observe(NEIGHBOR)?;
        self.lab.kubelet.stop_slowly(&self.namespace, self.case.stops_slowly);
        let rescue = self.delete()?;

        let ending = self.rescue(&rescue)?;
        self.lab.kubelet.allow_starts(&self.namespace, usize::MAX);
        self.lab.kubelet.stop_slowly(&self.namespace, false);
        let after = self.settle(WORKLOAD)?;
        if self.case.has_neighbor() {
            checks::neighbor_is_unchanged(&neighbor, &self.observe(NEIGHBOR)?)?;
        }
        checks::strategy_is_saved(&before, &after)?;
        match ending {
            Ending::Status(status) => checks::status_is_true(self.case, status, &before, &after)?,
            Ending::Interrupted => checks::no_pvc_has_another_image(&before, &after)?,
        }

        // A workload that is held back is the user's to create.
        if after.exists() {
            self.apply_fix(ending)?;
        }
        Ok(ending)
    }

    fn install(&self) -> Result<()> {
        let api = self.lab.api();
        api.create_namespace(&self.namespace)?;
        eventually("the namespace has its service account", DEADLINE, || {
            let account = api.get(&kinds::service_account().path(&self.namespace, "default"))?;
            Ok(account.map_or_else(|| Poll::NotYet("missing".into()), |_| Poll::Done(())))
        })?;
        self.lab.kubelet.allow_starts(&self.namespace, usize::MAX);
        if self.case.has_pvc && self.case.kind != Kind::StatefulSet {
            let claim = json!({"metadata": {"name": "data"}, "spec": claim_spec()});
            api.create(&kinds::claim().path(&self.namespace, ""), &claim)?;
        }
        if self.case.has_neighbor() {
            api.create(&self.case.kind.resource().path(&self.namespace, ""), &self.case.neighbor())?;
        }
        if self.case.has_history {
            self.apply(&self.case.plain_manifest("app:14"))?;
            self.settle(WORKLOAD)?;
        }
        self.apply(&self.case.plain_manifest(INSTALLED))?;
        eventually("all pods have the installed image", DEADLINE, || {
            let observed = self.settle(WORKLOAD)?;
            if self.case.strategy == Strategy::OnDelete {
                for pod in observed.pods.iter().filter(|pod| image(pod) != INSTALLED) {
                    self.delete_pod(pod)?;
                }
            }
            let is_done = observed.images() == [INSTALLED; REPLICAS];
            Ok(if is_done { Poll::Done(()) } else { Poll::NotYet(format!("{:?}", observed.images())) })
        })?;
        self.settle(NEIGHBOR).map(drop)
    }

    fn begin_rollout(&self) -> Result<()> {
        let (image, starts) = self.case.next_image().unwrap_or((INSTALLED, usize::MAX));
        self.lab.kubelet.allow_starts(&self.namespace, starts);
        self.apply(&self.case.manifest(image))?;
        let observed = self.settle(WORKLOAD)?;
        // With `OnDelete`, a rollout is the user's work. In half of the cases, it has not begun.
        if let Some(pod) = observed.pods.last()
            && self.case.strategy == Strategy::OnDelete
            && self.case.has_history
        {
            self.delete_pod(pod)?;
            self.settle(WORKLOAD)?;
        }
        Ok(())
    }

    /// Returns the arguments of the plugin that take the deletion back.
    fn delete(&self) -> Result<String> {
        let workload = format!("{}/{WORKLOAD}", self.case.kind.resource().resource);
        let undo = format!("undo {workload} --save saved.yaml");
        let (line, rescue) = match self.case.deletion {
            Deletion::Background => (format!("kubectl delete {workload}"), undo),
            Deletion::Foreground => {
                (format!("kubectl delete {workload} --cascade=foreground --wait=false"), undo)
            }
            Deletion::All => ("kubectl delete all --all --wait=false".into(), undo),
            Deletion::Namespace => (
                format!("kubectl delete namespace {}", self.namespace),
                format!("undo namespace/{} --save saved.yaml", self.namespace),
            ),
            Deletion::Uninstall => {
                ("helm uninstall shop".into(), "undo --helm shop --save saved.yaml".into())
            }
            Deletion::Plugin => {
                (format!("kubectl-gc delete {workload} --yes --save saved.yaml"), CONTINUE.into())
            }
        };
        self.type_in(&line)?;
        // A pod that the old workload has made must not start, because the rescue would be blamed for its image.
        eventually("the old pods are being deleted", DEADLINE, || {
            let is_done = self.observe(WORKLOAD)?.pods.iter().all(is_terminating);
            Ok(if is_done { Poll::Done(()) } else { Poll::NotYet("some are not".into()) })
        })?;
        Ok(rescue)
    }

    fn rescue(&self, arguments: &str) -> Result<Ending> {
        if !self.case.starts_slowly {
            self.lab.kubelet.allow_starts(&self.namespace, usize::MAX);
        }
        let Some(interruption) = self.case.interruption else { return self.run_plugin(arguments, None) };
        let interrupter = Interrupter::start(self.lab.proxy, interruption.after_writes)?;
        let ending = self.run_plugin(arguments, Some(&interrupter))?;
        if ending == Ending::Interrupted && interruption.is_continued {
            return self.run_plugin(CONTINUE, None);
        }
        Ok(ending)
    }

    fn run_plugin(&self, arguments: &str, interrupter: Option<&Interrupter>) -> Result<Ending> {
        let mut line = format!("kubectl-gc {arguments} -n {} --yes --timeout 1m", self.namespace);
        // The cluster has no VolumeSnapshotClass.
        if self.case.deletion == Deletion::Namespace {
            line += " --no-snapshot";
        }
        let mut command = self.lab.command(&self.dir, &line);
        if let Some(interrupter) = interrupter {
            let file = self.dir.join("kubeconfig");
            kubeconfig::write(&file, &format!("http://{}", interrupter.address()), None, None)?;
            command.env("KUBECONFIG", file);
        }
        // Dropping the process kills it.
        let mut plugin = Process::start("kubectl-gc", command, &self.dir.join("output"))?;
        eventually("the plugin ends", DEADLINE, || {
            if interrupter.is_some_and(Interrupter::has_struck) {
                return Ok(Poll::Done(Ending::Interrupted));
            }
            Ok(match plugin.poll()? {
                Poll::Done(status) => Poll::Done(Ending::Status(status.code().unwrap_or(-1))),
                Poll::NotYet(state) => Poll::NotYet(state),
            })
        })
    }

    fn apply_fix(&self, ending: Ending) -> Result<()> {
        let manifest = self.case.manifest(FIX);
        if let Err(failure) = self.apply(&manifest) {
            // The API server gives all fields of a new object to its creator, and a second write gives them back. If a
            // rescue is interrupted in between, Helm refuses to upgrade until the rescue is continued.
            let is_known_limit = ending == Ending::Interrupted
                && self.case.installer == Installer::Helm
                && failure.to_string().contains("with \"kubectl-gc");
            ensure(is_known_limit, || failure.to_string())?;
            self.run_plugin(CONTINUE, None)?;
            self.settle(WORKLOAD)?;
            self.apply(&manifest)?;
        }
        eventually("the fix has reached its replicas", DEADLINE / 3, || {
            let observed = self.settle(WORKLOAD)?;
            // A StatefulSet can wait for a broken pod for ever, also without an accident, so its user deletes that.
            if self.case.kind == Kind::StatefulSet && self.case.strategy != Strategy::OnDelete {
                for pod in observed.pods.iter().filter(|pod| [CRASHING, UNPULLABLE].contains(&image(pod))) {
                    self.delete_pod(pod)?;
                }
            }
            Ok(Poll::done_if_ok(checks::fix_has_its_reach(self.case, FIX, &observed)))
        })
    }

    fn apply(&self, manifest: &Value) -> Result<()> {
        let templates = self.dir.join("chart/templates");
        let written = fs::create_dir_all(&templates)
            .and_then(|()| {
                fs::write(self.dir.join("chart/Chart.yaml"), "{apiVersion: v2, name: shop, version: 1.0.0}")
            })
            .and_then(|()| fs::write(templates.join("workload.yaml"), format!("{manifest:#}")));
        written.doing(|| "cannot write the chart".into())?;
        self.type_in(match self.case.installer {
            Installer::Kubectl => "kubectl apply --validate=false -f chart/templates",
            Installer::Helm => "helm upgrade --install shop ./chart --disable-openapi-validation",
        })
    }

    fn type_in(&self, line: &str) -> Result<()> {
        let line = format!("{line} -n {}", self.namespace);
        process::output(&line, self.lab.command(&self.dir, &line)).map(drop)
    }

    fn delete_pod(&self, pod: &Value) -> Result<bool> {
        self.lab.api().delete(&kinds::pod().path(&self.namespace, pod.meta("name")), Propagation::Background)
    }

    fn observe(&self, name: &str) -> Result<Observed> {
        Observed::read(self.lab.api(), self.case, name)
    }

    /// Waits until the controllers and the kubelet have nothing more to do for a workload.
    fn settle(&self, name: &str) -> Result<Observed> {
        let mut last = Observed::default();
        let mut changed_at = Instant::now();
        eventually_to(LOOK_INTERVAL, &format!("{name} has settled"), DEADLINE, || {
            let now = self.observe(name)?;
            let is_busy = !now.is_observed() || now.pods.iter().any(|pod| self.lab.kubelet.is_busy_with(pod));
            if is_busy || now != last {
                changed_at = Instant::now();
            } else if changed_at.elapsed() >= QUIET {
                return Ok(Poll::Done(now));
            }
            let state = format!("{:?}, {}", now.images(), now.workload["status"]);
            last = now;
            Ok(Poll::NotYet(state))
        })
    }
}

//! `cargo xtask bench-volumes`: how long a new claim takes to be bound, beside many volumes that the trash keeps.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use gc_client::Propagation;
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::cargo::build_daemon;
use crate::support::dirs::{RunDir, workspace};
use crate::support::failure::{Doing, Result};
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};
use crate::support::rig::{self, Program, Rig, Servers, start_provisioner};
use crate::support::threads::in_parallel;

const CLAIMS: &str = "/api/v1/namespaces/bench/persistentvolumeclaims";
const VOLUMES: &str = "/api/v1/persistentvolumes";
const DEADLINE: Duration = Duration::from_secs(1_800);
/// How many claims are timed in each state, one after the other.
const SAMPLES: usize = 9;
/// Claims that fill the trash are created by this many threads.
const THREADS: usize = 8;

/// `cargo xtask bench-volumes`
#[derive(clap::Args, Debug)]
pub struct Flags {
    #[command(flatten)]
    servers: Servers,
    /// The number of kept volumes
    #[arg(long, default_value_t = 1_000)]
    volumes: usize,
    /// Use this gc-daemon instead of building one
    #[arg(long, value_name = "FILE")]
    daemon: Option<PathBuf>,
}

pub fn run(flags: &Flags) -> Result<bool> {
    let dir = RunDir::new("gc-bench-volumes")?;
    let daemon = flags.daemon.clone().map_or_else(build_daemon, Ok)?;
    let programs = [Program::KubeControllerManager, Program::Provisioner];
    let rig = Rig::start(rig::binaries_of(&flags.servers, &programs)?)?;
    let api = rig.api();
    prepare(api)?;
    let _provisioner = start_provisioner(&rig, dir.path())?;
    let _controllers = start_volume_controllers(&rig, dir.path())?;
    let instance = start_daemon(&rig, &daemon, dir.path())?;
    // The first claim also waits for the programs to start.
    bind(api, "first")?;
    measure(api, "no volume is kept", "none")?;

    let count = flags.volumes;
    fill(api, "kept", count)?;
    let began = Instant::now();
    delete_claims(api, "kept", count)?;
    wait_for_volumes(api, "kept", count)?;
    println!(
        "{count} claims were deleted, and their volumes reserved, in {:.0} s",
        began.elapsed().as_secs_f64()
    );
    measure(api, &format!("{count} volumes are kept"), "running")?;

    fill(api, "stopped", count)?;
    drop(instance);
    measure(api, &format!("{count} volumes are kept, and gc-daemon is down"), "down")?;
    delete_claims(api, "stopped", count)?;
    measure(api, &format!("{count} more claims were deleted while it is down"), "backlog")?;
    Ok(true)
}

fn prepare(api: &Api) -> Result<()> {
    api.create_namespace("bench")?;
    let class = json!({"metadata": {"name": "disks"}, "provisioner": "disks.example"});
    api.create("/apis/storage.k8s.io/v1/storageclasses", &class)?;
    let path = workspace().join("deploy/trash.yaml");
    let policy = fs::read_to_string(&path).doing(|| format!("cannot read {}", path.display()))?;
    api.create_manifests(&policy).map(drop)
}

/// With their default limit of 20 requests per second, which is what denied releases use up.
fn start_volume_controllers(rig: &Rig, dir: &Path) -> Result<Process> {
    let mut command = tied(&rig.reference().binary);
    command.arg("--kubeconfig").arg(rig.admin_kubeconfig());
    command.args(["--leader-elect=false", "--bind-address=127.0.0.1", "--secure-port=0"]);
    command.arg(
        "--controllers=persistentvolume-binder-controller,persistentvolume-protection-controller,\
         persistentvolumeclaim-protection-controller",
    );
    Process::start("kube-controller-manager", command, &dir.join("kube-controller-manager.log"))
}

fn start_daemon(rig: &Rig, daemon: &Path, dir: &Path) -> Result<Process> {
    let mut command = tied(daemon);
    command.arg("--kubeconfig").arg(rig.daemon_kubeconfig());
    command.args(["--controllers=-garbage-collector-controller", "--keep-volumes-for=24h"]);
    command.args(["--leader-elect=false", "--metrics-bind-address=127.0.0.1:0"]);
    Process::start("gc-daemon", command, &dir.join("gc-daemon.log"))
}

fn measure(api: &Api, state: &str, prefix: &str) -> Result<()> {
    let mut times = Vec::new();
    for index in 0..SAMPLES {
        times.push(bind(api, &format!("{prefix}-{index}"))?.as_secs_f64());
    }
    times.sort_by(f64::total_cmp);
    println!(
        "{state}: a new claim is bound in {:.2} s (median), {:.2} s (slowest)",
        times[SAMPLES / 2],
        times[SAMPLES - 1]
    );
    Ok(())
}

fn bind(api: &Api, name: &str) -> Result<Duration> {
    // The controllers' limit on requests has then recovered from the previous claim.
    std::thread::sleep(Duration::from_secs(1));
    let began = Instant::now();
    api.create(CLAIMS, &claim(name))?;
    eventually("the claim is bound", DEADLINE, || {
        let claim = api.get(&format!("{CLAIMS}/{name}"))?.unwrap_or_default();
        Ok(if claim["status"]["phase"] == "Bound" { Poll::Done(()) } else { Poll::NotYet("pending".into()) })
    })?;
    Ok(began.elapsed())
}

fn claim(name: &str) -> Value {
    let resources = json!({"requests": {"storage": "1Gi"}});
    let spec = json!({"storageClassName": "disks", "accessModes": ["ReadWriteOnce"], "resources": resources});
    json!({"metadata": {"name": name}, "spec": spec})
}

/// Creates claims, and waits until all volumes with a claim are marked.
fn fill(api: &Api, prefix: &str, count: usize) -> Result<()> {
    in_parallel(THREADS, count, |index| api.create(CLAIMS, &claim(&format!("{prefix}-{index}"))).map(drop))?;
    wait_for_volumes(api, "true", api.list(CLAIMS)?.len())
}

fn delete_claims(api: &Api, prefix: &str, count: usize) -> Result<()> {
    let path = |index: usize| format!("{CLAIMS}/{prefix}-{index}");
    in_parallel(THREADS, count, |index| api.delete(&path(index), Propagation::Background).map(drop))?;
    (0..count).try_for_each(|index| eventually("the claim is gone", DEADLINE, || api.is_gone(&path(index))))
}

/// Waits until this many volumes have the label, and the phase that belongs to it.
fn wait_for_volumes(api: &Api, label: &str, count: usize) -> Result<()> {
    let phase = if label == "kept" { "Available" } else { "Bound" };
    eventually(&format!("{count} volumes are {phase}"), DEADLINE, || {
        // Each list is large, and would otherwise load the server more than the trash does.
        std::thread::sleep(Duration::from_secs(2));
        let volumes = api.list(&format!("{VOLUMES}?labelSelector=gc-daemon/trash%3D{label}"))?;
        let ready = volumes.iter().filter(|volume| volume["status"]["phase"] == phase).count();
        Ok(if count <= ready { Poll::Done(()) } else { Poll::NotYet(format!("{ready} are")) })
    })
}

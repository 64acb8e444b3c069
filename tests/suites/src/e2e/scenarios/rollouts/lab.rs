//! The cluster that all seeds share: a rig with its controllers, three nodes and a provisioner.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;

use super::case::REPLICAS;
use super::kubelet::Kubelet;
use crate::e2e::scenarios::kubectl::Programs;
use crate::e2e::world::DEADLINE;
use crate::support::api::Api;
use crate::support::dirs::RunDir;
use crate::support::failure::Result;
use crate::support::flags::E2e;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};
use crate::support::rig::{self, Extras, Program, Rig, start_controllers, start_provisioner};

/// The nodes send no heartbeats, so that controller would mark their pods as not ready.
const CONTROLLERS: &str = "*,-node-lifecycle-controller";

pub struct Lab {
    pub kubelet: Kubelet,
    _processes: [Process; 3],
    /// The address of `kubectl proxy`.
    pub proxy: SocketAddr,
    rig: Rig,
    programs: Programs,
    helm: PathBuf,
    pub dir: RunDir,
}

impl Lab {
    pub fn start(flags: &E2e, helm: PathBuf) -> Result<Lab> {
        let programs = Programs::find(flags)?;
        let dir = RunDir::new("gc-rollouts")?;
        let binaries =
            rig::binaries_of(&flags.suite.servers, &[Program::KubeControllerManager, Program::Provisioner])?;
        let rig = Rig::start_with(binaries, Extras { requires_service_accounts: true, ..Extras::default() })?;
        let controllers = start_controllers(&rig, CONTROLLERS, dir.path())?;
        let provisioner = start_provisioner(&rig, dir.path())?;
        let (proxy_process, proxy) = start_proxy(&rig, &programs, &dir)?;
        for number in 0..REPLICAS {
            rig.api().create_bare(&kinds::node(), "", &json!({"name": format!("node-{number}")}))?;
        }
        let class = json!({"metadata": {"name": "retained"}, "provisioner": "disks.example", "reclaimPolicy": "Retain"});
        rig.api().create("/apis/storage.k8s.io/v1/storageclasses", &class)?;
        let kubelet = Kubelet::start(rig.api().clone())?;
        let processes = [controllers, provisioner, proxy_process];
        Ok(Lab { kubelet, _processes: processes, proxy, rig, programs, helm, dir })
    }

    pub fn api(&self) -> &Api {
        self.rig.api()
    }

    /// `line` begins with `kubectl`, `kubectl-gc` or `helm`. It runs in `dir`, as an administrator.
    pub fn command(&self, dir: &Path, line: &str) -> Command {
        let (program, arguments) = line.split_once(' ').unwrap_or((line, ""));
        let path = if program == "helm" { self.helm.clone() } else { self.programs.dir().join(program) };
        let mut command = tied(path);
        command.args(arguments.split_whitespace()).current_dir(dir);
        // The seeds share kubectl's cache of discovery.
        command.env("KUBECONFIG", self.rig.admin_kubeconfig()).env("HOME", self.dir.path());
        command
    }
}

fn start_proxy(rig: &Rig, programs: &Programs, dir: &RunDir) -> Result<(Process, SocketAddr)> {
    let mut command = tied(programs.dir().join("kubectl"));
    command.args(["proxy", "--port=0"]).env("KUBECONFIG", rig.admin_kubeconfig());
    let mut process = Process::start("kubectl proxy", command, &dir.file("proxy.log"))?;
    let address = eventually("kubectl proxy serves", DEADLINE, || {
        process.check_alive()?;
        let log = process.whole_log();
        let address = log.split_whitespace().find_map(|word| word.parse().ok());
        Ok(address.map_or(Poll::NotYet(log), Poll::Done))
    })?;
    Ok((process, address))
}

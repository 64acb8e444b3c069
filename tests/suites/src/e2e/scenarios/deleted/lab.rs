//! A cluster with gc-daemon outside of kube-system, and a shell in which an operator types commands.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::Command;

use gc_client::ApiResource;
use serde_json::json;

use crate::e2e::scenarios::chains::unschedulable_pod;
use crate::e2e::world::{DEADLINE, World};
use crate::support::api::Api;
use crate::support::cargo::{build_cli, build_daemon};
use crate::support::collector::{Collector, Launcher, Program};
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Result};
use crate::support::poll::{Poll, eventually};
use crate::support::process::Process;
use crate::support::rig::{self, DAEMON_ACCOUNT, Rig, start_controllers};
use crate::support::{kinds, kubelet, net};

/// Runs the plugin. `get` and `patch` go to the real kubectl.
const KUBECTL: &str = r#"#!/bin/sh
case "$*" in
    "gc "*) shift; exec kubectl-gc "$@" ;;
    "get "* | "patch "*) exec real-kubectl "$@" ;;
    *) echo "unexpected: kubectl $*" >&2; exit 1 ;;
esac
"#;

/// Has its own API server, because kube-controller-manager would empty the namespaces of earlier scenarios.
pub struct Lab {
    pub daemon: Collector,
    launcher: Launcher,
    _controllers: Process,
    _kubelet: net::Server,
    dir: RunDir,
    rig: Rig,
}

impl Lab {
    /// As an observer, gc-daemon runs with `--dry-run` beside the built-in garbage collector. Otherwise it replaces it.
    pub fn start(world: &World<'_>, is_observer: bool, custom: &ApiResource) -> Result<Lab> {
        match is_observer {
            true => Lab::start_with(world, "garbage-collector-controller", "--dry-run", Some(custom)),
            false => {
                Lab::start_with(world, "-garbage-collector-controller", "--cascade-limit=pvc=0", Some(custom))
            }
        }
    }

    /// Runs `controllers` besides those for namespaces and service accounts, and gc-daemon with `flag`.
    pub fn start_with(
        world: &World<'_>,
        controllers: &str,
        flag: &str,
        custom: Option<&ApiResource>,
    ) -> Result<Lab> {
        let flags = world.flags();
        let programs = [rig::Program::KubeControllerManager, rig::Program::Kubectl];
        let rig = Rig::start(rig::binaries_of(&flags.suite.servers, &programs)?)?;
        let dir = RunDir::new("gc-deleted")?;
        // The built-in garbage collector would need up to 30 s to discover a later definition.
        custom.iter().try_for_each(|custom| rig.api().define(custom, &kinds::simple_definition(custom)))?;
        let controllers = format!("namespace-controller,serviceaccount-controller,{controllers}");
        let controllers = start_controllers(&rig, &controllers, dir.path())?;

        let plugin = flags.cli.clone().map_or_else(build_cli, Ok)?;
        let linked = fs::canonicalize(plugin)
            .and_then(|plugin| symlink(plugin, dir.file("kubectl-gc")))
            .and_then(|()| symlink(rig.binaries().path(rig::Program::Kubectl), dir.file("real-kubectl")))
            .and_then(|()| symlink(rig.audit_log(), dir.file("audit.log")));
        linked.doing(|| "cannot link the plugin and the audit log".into())?;
        let script = dir.write("kubectl", KUBECTL)?;
        fs::set_permissions(script, PermissionsExt::from_mode(0o755)).doing(|| "chmod kubectl".into())?;

        let daemon = flags.suite.daemon.clone().map_or_else(build_daemon, Ok)?;
        let mut launcher = Launcher::new(Program::Daemon(daemon), rig.daemon_kubeconfig(), dir.path());
        launcher.settings.add_flags(&["--journal-file", &dir.file("journal").to_string_lossy()]);
        launcher.settings.add_flags(&[flag]);
        let kubelet = kubelet::start(rig.api(), dir.path())?;
        let daemon = launcher.start()?;
        let lab = Lab { daemon, launcher, _controllers: controllers, _kubelet: kubelet, dir, rig };
        lab.announce_daemon()?;
        Ok(lab)
    }

    /// Only the port-forward to gc-daemon's real pod leads anywhere.
    fn announce_daemon(&self) -> Result<()> {
        self.dir.write("gc-system.gc-daemon.address", &self.daemon.url.replace("http://", "")).map(drop)
    }

    pub fn api(&self) -> &Api {
        self.rig.api()
    }

    pub fn restart_daemon(&mut self) -> Result<()> {
        self.daemon.process.terminate(DEADLINE)?;
        self.daemon = self.launcher.start()?;
        self.announce_daemon()
    }

    /// Creates a running pod with gc-daemon's label in a new namespace. If `is_real`, it has gc-daemon's permissions.
    pub fn create_daemon_pod(&self, namespace: &str, is_real: bool) -> Result<()> {
        self.api().create_namespace(namespace)?;
        let mut pod = unschedulable_pod();
        pod["metadata"] = json!({ "name": "gc-daemon", "labels": { "app.kubernetes.io/name": "gc-daemon" } });
        pod["spec"]["serviceAccountName"] = "gc-daemon".into();
        pod["spec"]["nodeName"] = kubelet::NODE.into();
        self.api().create(&kinds::pod().path(namespace, ""), &pod)?;
        let status = kinds::pod().path(namespace, "gc-daemon") + "/status";
        self.api().patch_existing(&status, &json!({ "status": { "phase": "Running" } }))?;
        if is_real {
            let binding = json!({
                "metadata": { "name": namespace },
                "roleRef": { "apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": DAEMON_ACCOUNT },
                "subjects": [{ "kind": "ServiceAccount", "namespace": namespace, "name": "gc-daemon" }],
            });
            self.api().create(&kinds::cluster_role_binding().path("", ""), &binding)?;
        }
        Ok(())
    }

    /// Runs a command line, and returns its output and its errors.
    pub fn shell(&self, line: &str) -> Result<String> {
        let path = format!("{}:{}", self.dir.path().display(), std::env::var("PATH").unwrap_or_default());
        let mut shell = Command::new("sh");
        shell
            .args(["-c", line])
            .current_dir(self.dir.path())
            .env("PATH", path)
            .env("HOME", self.dir.path().join(".home"));
        shell.env("KUBECONFIG", self.rig.admin_kubeconfig());
        let output = shell.output().doing(|| format!("cannot run {line}"))?;
        Ok(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    }

    /// Repeats a command line until its output has all `words`, and returns the output.
    pub fn until(&self, line: &str, words: &[&str]) -> Result<String> {
        eventually(&format!("{line} says {words:?}"), DEADLINE, || {
            let text = self.shell(line)?;
            Ok(if words.iter().all(|it| text.contains(it)) { Poll::Done(text) } else { Poll::NotYet(text) })
        })
    }
}

//! An API server with kube-controller-manager and the operator, and the commands that a user types there.

use std::process::Command;

use serde_json::json;

use super::operator::Operator;
use crate::e2e::scenarios::kubectl::Programs;
use crate::e2e::world::DEADLINE;
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::flags::E2e;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};
use crate::support::rig::{self, Program, Rig, start_controllers};

pub const DATABASES: &str = "/apis/example.com/v1/databases";
/// The one object of the operator that is in the bundle.
const DATABASE: &str =
    "{apiVersion: example.com/v1, kind: Database, metadata: {name: orders, namespace: shop}}";
const CONTROLLERS: &str = "garbagecollector,namespace,serviceaccount,deployment,replicaset,persistentvolume-binder,pvc-protection,pv-protection";

pub struct Lab {
    pub operator: Operator,
    controllers: Process,
    pub rig: Rig,
    programs: Programs,
    dir: RunDir,
    commands: usize,
}

impl Lab {
    pub fn start(flags: &E2e) -> Result<Lab> {
        let (programs, dir) = (Programs::find(flags)?, RunDir::new("gc-uninstall")?);
        let rig = Rig::start(rig::binaries_of(&flags.suite.servers, &[Program::KubeControllerManager])?)?;
        let (controllers, operator) = (start_controllers(&rig, CONTROLLERS, dir.path())?, Operator::new()?);
        dir.write("operator.yaml", &operator.bundle)?;
        dir.write("bundle.yaml", &format!("{}---\n{DATABASE}\n", operator.bundle))?;
        rig.api().create_namespace("shop")?;
        Ok(Lab { operator, controllers, rig, programs, dir, commands: 0 })
    }

    /// Installs the bundle, and creates two more databases: a dependent, and one beside the operator.
    pub fn install(&mut self) -> Result<()> {
        self.run("kubectl apply -f operator.yaml && kubectl wait --for=condition=established crd --all", 0)?;
        self.until("the operator runs", |lab| Ok(lab.operator.is_running()))?;
        self.run("kubectl apply -f bundle.yaml", 0)?;
        let (api, databases) =
            (self.rig.api(), |namespace| DATABASES.replace("v1", &format!("v1/namespaces/{namespace}")));
        let owner = api.get(&format!("{}/orders", databases("shop")))?.unwrap_or_default();
        let owner = json!({ "apiVersion": "example.com/v1", "kind": "Database", "name": "orders", "uid": owner["metadata"]["uid"] });
        for (namespace, metadata) in [
            ("shop", json!({ "name": "orders-replica", "ownerReferences": [owner] })),
            ("db-system", json!({ "name": "metrics" })),
        ] {
            let database =
                json!({ "apiVersion": "example.com/v1", "kind": "Database", "metadata": metadata });
            api.create(&databases(namespace), &database)?;
        }
        self.until("the operator has created the databases", |lab| Ok(lab.operator.databases()? == 3))?;
        // The garbage collector looks for new kinds only every 30 s, and at its start.
        self.controllers.kill();
        self.controllers = start_controllers(&self.rig, CONTROLLERS, self.dir.path())?;
        Ok(())
    }

    /// Starts a shell command in the directory with the manifests.
    pub fn spawn(&mut self, line: &str) -> Result<Process> {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let path = [self.programs.dir().to_owned()].into_iter().chain(std::env::split_paths(&path));
        let mut command: Command = tied("sh");
        command.args(["-c", line]).current_dir(self.dir.path());
        command
            .env("PATH", std::env::join_paths(path).doing(|| "PATH".into())?)
            .env("HOME", self.dir.path().join(".home"));
        command.env("KUBECONFIG", self.rig.admin_kubeconfig()).env("KUBERC", "off");
        self.commands += 1;
        Process::start(line, command, &self.dir.file(&format!("command-{}.log", self.commands)))
    }

    /// Runs a shell command, checks its exit status, and returns its output.
    pub fn run(&mut self, line: &str, expected: i32) -> Result<String> {
        let mut process = self.spawn(line)?;
        let status =
            eventually(line, 2 * DEADLINE, || self.operator.reconcile(&self.rig).and(process.poll()));
        let output = process.whole_log();
        let status = status.map_err(|failure| failure.with_log(&output))?;
        ensure(status.code() == Some(expected), || {
            format!("{line}: {status}, expected {expected}\n{output}")
        })?;
        Ok(output)
    }

    /// Waits for a condition, and meanwhile does the work of the kubelet.
    pub fn until(&mut self, what: &str, mut is_true: impl FnMut(&Lab) -> Result<bool>) -> Result<()> {
        eventually(what, 2 * DEADLINE, || {
            self.operator.reconcile(&self.rig)?;
            Ok(if is_true(self)? { Poll::Done(()) } else { Poll::NotYet("not yet".into()) })
        })
    }

    /// The number of objects of the bundle that exist and are not terminating, other than the database.
    pub fn intact(&mut self) -> Result<usize> {
        let columns = "-o custom-columns=:metadata.deletionTimestamp --no-headers";
        let output = self.run(&format!("kubectl get -f operator.yaml --ignore-not-found {columns}"), 0)?;
        Ok(output.matches("<none>").count())
    }

    /// Checks that the bundle and the databases are gone, and that an unrelated object is not.
    pub fn check_uninstalled(&mut self) -> Result<()> {
        let left = self.run("kubectl get -f operator.yaml --ignore-not-found", 0)?;
        ensure(left.is_empty(), || format!("objects of the bundle are left:\n{left}"))?;
        ensure(self.operator.databases()? == 0, || "a database was deleted without its operator".into())?;
        let account = self.rig.api().get(&kinds::service_account().path("shop", "default"))?;
        ensure(account.is_some(), || "WRONG DELETE: the namespace shop was emptied".into())
    }
}

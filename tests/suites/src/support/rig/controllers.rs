//! Runs kube-controller-manager on the rig, with the controllers of an ordinary cluster.

use std::path::Path;
use std::time::Duration;

use crate::support::failure::Result;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};
use crate::support::rig::Rig;

/// The startup timeout of kube-controller-manager, which usually needs a few seconds.
const START_DEADLINE: Duration = Duration::from_secs(90);

/// Starts kube-controller-manager with the flag `--controllers`, and waits until the service account controller has
/// created an object. The log is written to `dir`.
pub fn start_controllers(rig: &Rig, controllers: &str, dir: &Path) -> Result<Process> {
    let reference = rig.reference();
    let mut command = tied(&reference.binary);
    command.args(["--controllers", controllers, "--leader-elect=false", "-v=2"]);
    // kube-controller-manager needs no port: nobody connects to it, and a fixed port could be in use.
    command.args(["--bind-address=127.0.0.1", "--secure-port=0"]);
    // With the default of 20 requests per second, each conformance test would spend most of its time on creating 100 Pods.
    command.args(["--kube-api-qps=500", "--kube-api-burst=1000"]);
    command.arg("--kubeconfig").arg(rig.admin_kubeconfig());
    command.arg("--service-account-private-key-file").arg(rig.service_account_key());
    // The conformance tests wait until each namespace has a ConfigMap with the root CA, which comes from this file.
    command.arg("--root-ca-file").arg(&reference.certificate);
    let log = dir.join("kube-controller-manager.log");
    let mut process = Process::start("kube-controller-manager", command, &log)?;
    let path = kinds::service_account().path("default", "default");
    let works = eventually("kube-controller-manager makes a service account", START_DEADLINE, || {
        process.check_alive()?;
        Ok(rig.api().get(&path)?.map_or_else(|| Poll::NotYet("not there".into()), |_| Poll::Done(())))
    });
    works.map_err(|failure| failure.with_log(&process.log_tail()))?;
    Ok(process)
}

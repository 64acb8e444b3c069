//! Runs a provisioner on the rig whose disks really go. tests/suites/go/provisioner has its source.

use std::path::Path;

use crate::support::failure::Result;
use crate::support::process::{Process, tied};
use crate::support::rig::{Program, Rig};

/// Starts the provisioner, which must have been built. Its disks are in `dir/disks`, and have their volumes' names.
pub fn start_provisioner(rig: &Rig, dir: &Path) -> Result<Process> {
    let mut command = tied(rig.binaries().path(Program::Provisioner));
    command.arg("--kubeconfig").arg(rig.admin_kubeconfig());
    command.arg("--disks").arg(dir.join("disks"));
    Process::start("provisioner", command, &dir.join("provisioner.log"))
}

/// Starts snapshot-controller, which must have been built. It exits unless its definitions exist within 30 s.
pub fn start_snapshot_controller(rig: &Rig, dir: &Path) -> Result<Process> {
    let mut command = tied(rig.binaries().path(Program::SnapshotController));
    command.arg("--kubeconfig").arg(rig.admin_kubeconfig());
    command.args(["--kube-api-qps=500", "--kube-api-burst=1000"]);
    Process::start("snapshot-controller", command, &dir.join("snapshot-controller.log"))
}

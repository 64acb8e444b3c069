//! `cargo xtask dist` and `cargo xtask deploy`. Both commands mostly call other programs, so they are implemented as
//! shell scripts, which this module starts.

use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::cargo::without_package_variables;
use crate::dirs;
use crate::failure::{Doing, Failure, Result};
use crate::flags::{Deploy, Dist};
use crate::rig::{Rig, binaries_of};

/// Replaces this process with `scripts/dist`. Returns only if the script cannot be started.
pub fn dist(flags: &Dist) -> Failure {
    let error = script("dist").args(&flags.platforms).args(flags.verify.then_some("--verify")).exec();
    Failure::new(format!("cannot start xtask/scripts/dist: {error}"))
}

/// Starts a real API server and runs the tests in `scripts/deploy` against it. Returns whether no test has failed.
pub fn deploy(flags: &Deploy) -> Result<bool> {
    let rig = Rig::start(binaries_of(&flags.servers, &[])?)?;
    let mut tests = script("deploy");
    tests.arg(rig.admin_kubeconfig()).arg(flags.dist.to_string()).args(&flags.only);
    let status = tests.status().doing(|| "cannot start xtask/scripts/deploy".into())?;
    if !status.success() {
        dirs::keep();
    }
    Ok(status.success())
}

fn script(name: &str) -> Command {
    without_package_variables(dirs::workspace().join("xtask/scripts").join(name))
}

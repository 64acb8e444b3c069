//! `cargo xtask deploy`. Its tests mostly call other programs, so they are a shell script, which this module starts.

use crate::support::cargo::without_package_variables;
use crate::support::dirs;
use crate::support::failure::{Doing, Result};
use crate::support::flags::Deploy;
use crate::support::rig::{Rig, binaries_of};

const SCRIPT: &str = "tests/suites/scripts/deploy";

/// Starts a real API server and runs the tests in `scripts/deploy` against it. Returns whether no test has failed.
pub fn run(flags: &Deploy) -> Result<bool> {
    let rig = Rig::start(binaries_of(&flags.servers, &[])?)?;
    let mut tests = without_package_variables(dirs::workspace().join(SCRIPT));
    tests.arg(rig.admin_kubeconfig()).arg(flags.dist.to_string()).args(&flags.only);
    let status = tests.status().doing(|| format!("cannot start {SCRIPT}"))?;
    if !status.success() {
        dirs::keep();
    }
    Ok(status.success())
}

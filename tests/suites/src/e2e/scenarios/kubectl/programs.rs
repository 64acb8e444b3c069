//! Finds or builds kubectl and the plugin.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use crate::support::cargo::build_cli;
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Failure, Result};
use crate::support::flags::E2e;
use crate::support::process::find_on_path;
use crate::support::rig::{self, Program};

/// A directory for the `PATH`, with `kubectl` and the `kubectl-gc` to test.
pub struct Programs(RunDir);

impl Programs {
    /// Uses the rig's kubectl.
    pub fn find(flags: &E2e) -> Result<Programs> {
        let kubectl = rig::binaries_of(&flags.suite.servers, &[Program::Kubectl])?.path(Program::Kubectl);
        Programs::with(kubectl, flags)
    }

    /// Uses the kubectl on the `PATH`, so that Go is not needed.
    pub fn with_installed_kubectl(flags: &E2e) -> Result<Programs> {
        Programs::with(
            find_on_path("kubectl").ok_or_else(|| Failure::new("kubectl is not installed"))?,
            flags,
        )
    }

    fn with(kubectl: PathBuf, flags: &E2e) -> Result<Programs> {
        let plugin = flags.cli.clone().map_or_else(build_cli, Ok)?;
        let dir = RunDir::new("gc-programs")?;
        for (program, name) in [(kubectl, "kubectl"), (plugin, "kubectl-gc")] {
            let linked = fs::canonicalize(&program).and_then(|path| symlink(path, dir.file(name)));
            linked.doing(|| format!("cannot use {}", program.display()))?;
        }
        Ok(Programs(dir))
    }

    pub fn dir(&self) -> &Path {
        self.0.path()
    }
}

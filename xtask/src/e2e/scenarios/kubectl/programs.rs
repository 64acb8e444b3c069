//! Finds or builds kubectl and the plugin.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use crate::cargo::build_cli;
use crate::dirs::RunDir;
use crate::failure::{Doing, Result};
use crate::flags::E2e;
use crate::rig::{self, Program};

/// A directory for the `PATH`, with the rig's `kubectl` and the `kubectl-gc` to test.
pub struct Programs(RunDir);

impl Programs {
    pub fn find(flags: &E2e) -> Result<Programs> {
        let kubectl = rig::binaries_of(&flags.suite.servers, &[Program::Kubectl])?.path(Program::Kubectl);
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

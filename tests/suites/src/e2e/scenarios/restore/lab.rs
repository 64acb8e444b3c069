//! A rig of its own with all controllers, and the programs that a user runs against it.

use std::process::Command;

use crate::e2e::scenarios::kubectl::Programs;
use crate::e2e::world::DEADLINE;
use crate::support::api::Api;
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::flags::E2e;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{self, Process, tied};
use crate::support::rig::{self, Extras, Program, Rig, start_controllers};

pub const SHOP: &str = "shop";

pub struct Lab {
    _controllers: Process,
    rig: Rig,
    programs: Programs,
    dir: RunDir,
}

impl Lab {
    pub fn start(flags: &E2e) -> Result<Lab> {
        let (programs, dir) = (Programs::find(flags)?, RunDir::new("gc-restore")?);
        dir.subdirectory("saved")?;
        let binaries = rig::binaries_of(&flags.suite.servers, &[Program::KubeControllerManager])?;
        let rig = Rig::start_with(binaries, Extras { requires_service_accounts: true, ..Extras::default() })?;
        Ok(Lab { _controllers: start_controllers(&rig, "*", dir.path())?, rig, programs, dir })
    }

    pub fn api(&self) -> &Api {
        self.rig.api()
    }

    /// Writes a file into the directory in which the programs run.
    pub fn write(&self, name: &str, text: &str) -> Result<()> {
        self.dir.write(name, text).map(drop)
    }

    fn command(&self, program: &str, arguments: &str) -> Command {
        let mut command = tied(self.programs.dir().join(program));
        command.args(arguments.split_whitespace()).current_dir(self.dir.path());
        command
            .env("KUBECONFIG", self.rig.admin_kubeconfig())
            .env("HOME", self.dir.path().join(".home"))
            .env("KUBERC", "off");
        command
    }

    pub fn kubectl(&self, arguments: &str) -> Result<String> {
        process::output("kubectl", self.command("kubectl", arguments))
    }

    /// Runs kubectl gc, checks its exit status and that its output contains `expected`, and returns the output.
    pub fn gc(&self, arguments: &str, status: i32, expected: &str) -> Result<String> {
        let output =
            self.command("kubectl-gc", arguments).output().doing(|| "cannot run kubectl-gc".into())?;
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        ensure(output.status.code() == Some(status) && text.contains(expected), || {
            format!("kubectl gc {arguments}: {}; expected {status} and {expected:?}\n{text}", output.status)
        })?;
        Ok(text)
    }

    /// Starts kubectl gc, and kills it as soon as `is_time` is true. Fails if it ends before.
    pub fn kill_when(&self, arguments: &str, is_time: impl Fn() -> Result<bool>) -> Result<()> {
        let mut process = Process::start(
            "kubectl-gc",
            self.command("kubectl-gc", arguments),
            &self.dir.file("killed.log"),
        )?;
        eventually(&format!("kubectl gc {arguments} is half-way"), DEADLINE, || {
            let is_time = is_time()?;
            process.check_alive()?;
            Ok(if is_time { Poll::Done(()) } else { Poll::NotYet(process.log_tail()) })
        })?;
        process.kill();
        Ok(())
    }
}

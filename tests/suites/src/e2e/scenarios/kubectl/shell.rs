//! Runs the command of a row in a shell, with a home directory and an environment of its own.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};

use super::row::{Part, Place, Row};
use crate::support::failure::{Doing, Result, ensure};
use crate::support::poll::{Poll, eventually_to};

const PRELUDE: &str = include_str!("setup/prelude.sh");
/// After this time, a command counts as hanging. Most take a fraction of a second.
const DEADLINE: Duration = Duration::from_secs(30);

/// The complete environment of a command, except for `HOME`.
pub type Variables = Vec<(String, String)>;

/// A running command. Dropping it kills the command and the processes that it has left behind.
pub struct Shell<'v> {
    child: Child,
    started: Instant,
    home: PathBuf,
    variables: &'v Variables,
}

impl<'v> Shell<'v> {
    /// Creates the directory `home`, and starts the command of `part` in it.
    pub fn start(home: PathBuf, variables: &'v Variables, row: &Row, part: &Part) -> Result<Shell<'v>> {
        let Row { cluster, user, setup, typed, place, .. } = row;
        let pod = if *place == Place::Pod { "enter_pod" } else { "" };
        let script = format!(
            "{PRELUDE}\nset -e\n{pod}\nkubeconfig \"{cluster}\" \"{user}\" > .kube/config\n{setup}\nset +e\n\
             exec > out\n{} {typed}\necho $? > status\n",
            part.command
        );
        let cannot = || format!("cannot run a command in {}", home.display());
        fs::create_dir_all(home.join(".kube")).doing(cannot)?;
        fs::write(home.join("run.sh"), script).doing(cannot)?;
        let errors = File::create(home.join("err")).doing(cannot)?;
        let mut command = command_in(*place, "run.sh");
        isolate(&mut command, &home, variables).process_group(0);
        command.stdin(if matches!(place, Place::Terminal(_)) { Stdio::piped() } else { Stdio::null() });
        let child = command.stdout(errors.try_clone().doing(cannot)?).stderr(errors).spawn().doing(cannot)?;
        if let (Place::Terminal(input), Some(mut keyboard)) = (place, child.stdin.as_ref()) {
            // The command may end without reading its input.
            keyboard.write_all(input.as_bytes()).ok();
        }
        Ok(Shell { child, started: Instant::now(), home, variables })
    }

    /// Returns the exit status of the command, or `None` if it hangs.
    pub fn wait(&mut self) -> Result<Option<i32>> {
        let has_ended = eventually_to(Duration::from_millis(5), "the command ends", Duration::MAX, || {
            let has_ended = self.child.try_wait().doing(|| "cannot wait for a command".into())?.is_some();
            let is_over = has_ended || self.started.elapsed() > DEADLINE;
            Ok(if is_over { Poll::Done(has_ended) } else { Poll::NotYet(String::new()) })
        })?;
        let status = self.read("status").trim().parse().ok();
        ensure(status.is_some() || !has_ended, || {
            format!("the setup in {} failed: {}", self.home.display(), self.read("err"))
        })?;
        Ok(status)
    }

    /// A file in the home directory, or an empty string if it does not exist.
    pub fn read(&self, name: &str) -> String {
        String::from_utf8_lossy(&fs::read(self.home.join(name)).unwrap_or_default()).into_owned()
    }

    /// Writes the file `requests`, and returns whether the shell code `check` succeeds.
    pub fn passes(&self, check: &str, requests: &str) -> Result<bool> {
        let cannot = || format!("cannot run a check in {}", self.home.display());
        fs::write(self.home.join("requests"), requests).doing(cannot)?;
        if check.is_empty() {
            return Ok(true);
        }
        let output = isolate(Command::new("sh").args(["-c", check]), &self.home, self.variables).output();
        Ok(output.doing(cannot)?.status.success())
    }

    pub fn home(&self) -> &Path {
        &self.home
    }
}

impl Drop for Shell<'_> {
    fn drop(&mut self) {
        kill_process_group(Pid::from_child(&self.child), Signal::KILL).ok();
        self.child.wait().ok();
    }
}

/// Whether this machine can run commands in `place`. `dir` is a directory for a temporary file.
pub fn is_possible(place: Place, dir: &Path) -> bool {
    let probe = if place == Place::Pod { "mount -t tmpfs tmpfs /var/run" } else { "test -t 0" };
    fs::write(dir.join("probe.sh"), probe).is_ok()
        && command_in(place, "probe.sh").current_dir(dir).output().is_ok_and(|it| it.status.success())
}

/// The command that runs the file `script` in `place`.
fn command_in(place: Place, script: &str) -> Command {
    let line = format!("sh {script}");
    let (program, arguments): (&str, &[&str]) = match place {
        Place::Script => ("sh", &[script]),
        Place::Terminal(_) => ("script", &["--quiet", "--return", "--command", &line, "/dev/null"]),
        Place::Pod => ("unshare", &["--map-root-user", "--mount", "sh", script]),
    };
    let mut command = Command::new(program);
    command.args(arguments);
    command
}

fn isolate<'c>(command: &'c mut Command, home: &Path, variables: &Variables) -> &'c mut Command {
    command.current_dir(home).env_clear().envs(variables.iter().cloned()).env("HOME", home)
}

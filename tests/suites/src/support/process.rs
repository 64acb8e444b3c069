//! Child processes that do not outlive this process.
//!
//! Dropping a [`Process`] kills the child, also after Ctrl-C and SIGTERM (see [`crate::support::interrupt`]). SIGKILL runs no
//! destructors, so [`tied`] also uses util-linux's `setpriv --pdeathsig`, if it is installed. The kernel then kills a
//! child when the *thread* that started it exits, so servers must be started on the main thread.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use rustix::process::{Pid, WaitOptions, waitpid};

use crate::support::failure::{Doing, Failure, Result, ensure};
use crate::support::poll::{Poll, eventually};

/// How many lines of a log an error message shows.
const TAIL_LINES: usize = 15;

/// A running child process that writes its output to a file.
pub struct Process {
    name: String,
    child: Child,
    /// The file with the output of the process.
    pub log: PathBuf,
}

/// Creates a command whose process is killed when this process ends, see the module's documentation.
pub fn tied(program: impl AsRef<OsStr>) -> Command {
    static SETPRIV: OnceLock<bool> = OnceLock::new();
    let works = SETPRIV.get_or_init(|| {
        let probe =
            Command::new("setpriv").args(["--pdeathsig", "KILL", "true"]).stderr(Stdio::null()).status();
        probe.is_ok_and(|status| status.success())
    });
    if !works {
        return Command::new(program);
    }
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL"]).arg(program);
    command
}

/// Whether `program` is on the `PATH`.
pub fn is_installed(program: &str) -> bool {
    find_on_path(program).is_some()
}

/// The first file with the name `program` on the `PATH`.
pub fn find_on_path(program: &str) -> Option<PathBuf> {
    std::env::split_paths(&std::env::var_os("PATH")?).map(|dir| dir.join(program)).find(|file| file.is_file())
}

impl Process {
    /// Starts a command (created by [`tied`]) and appends its output to the file `log`.
    pub fn start(name: &str, mut command: Command, log: &Path) -> Result<Process> {
        let open = || File::options().create(true).append(true).open(log);
        let cannot_log = || format!("cannot write {}", log.display());
        command.stdin(Stdio::null()).stdout(open().doing(cannot_log)?).stderr(open().doing(cannot_log)?);
        let child = command.spawn().doing(|| format!("cannot start {name}"))?;
        Ok(Process { name: name.into(), child, log: log.into() })
    }

    /// Returns an error with the tail of the log if the process has exited.
    pub fn check_alive(&mut self) -> Result<()> {
        let Some(status) = self.ended()? else { return Ok(()) };
        Err(Failure::new(format!("{} ended with {status}\n{}", self.name, self.log_tail())))
    }

    /// One step of a polling loop: returns the exit status if the process has ended.
    pub fn poll(&mut self) -> Result<Poll<ExitStatus>> {
        Ok(self.ended()?.map_or_else(|| Poll::NotYet("still running".into()), Poll::Done))
    }

    fn ended(&mut self) -> Result<Option<ExitStatus>> {
        self.child.try_wait().doing(|| format!("cannot wait for {}", self.name))
    }

    /// Sends SIGKILL and waits until the process has exited.
    pub fn kill(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }

    /// The process ID.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Sends a signal by name, for example `CONT`, with the shell's `kill`. For `STOP`, waits until all threads have
    /// stopped.
    pub fn signal(&self, name: &str) -> Result<()> {
        let kill = format!("kill -{name} {}", self.child.id());
        let status = Command::new("sh").args(["-c", &kill]).status().doing(|| "cannot run sh".into())?;
        ensure(status.success(), || format!("{kill}: {status}"))?;
        if name == "STOP" {
            // Wait, because SIGSTOP is asynchronous: a thread that has not stopped yet could still send a request.
            let stopped = waitpid(Some(Pid::from_child(&self.child)), WaitOptions::UNTRACED);
            stopped.doing(|| format!("cannot wait until {} has stopped", self.name))?;
        }
        Ok(())
    }

    /// Sends SIGTERM, and waits until the process has exited.
    pub fn terminate(&mut self, deadline: Duration) -> Result<()> {
        self.signal("TERM")?;
        eventually(&format!("{} ends", self.name), deadline, || self.poll()).map(drop)
    }

    /// The output of the process so far, or an empty string if the log cannot be read.
    pub fn whole_log(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// The path of the log and its last lines, for error messages.
    pub fn log_tail(&self) -> String {
        format!("# {}:\n{}", self.log.display(), tail(&self.log))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Runs a short command and returns its standard output.
pub fn output(name: &str, mut command: Command) -> Result<String> {
    let output = command.stdin(Stdio::null()).output().doing(|| format!("cannot start {name}"))?;
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    ensure(output.status.success(), || format!("{name} ended with {}: {}", output.status, stderr.trim()))?;
    Ok(stdout.into_owned())
}

/// Returns an error if the log file at `path` shows that a thread has panicked.
pub fn check_log(path: &Path) -> Result<()> {
    // Decode lossily, because a killed process may have written an incomplete UTF-8 sequence.
    let log = std::fs::read(path).doing(|| format!("cannot read {}", path.display()))?;
    match String::from_utf8_lossy(&log).lines().find(|line| line.contains("panicked")) {
        None => Ok(()),
        Some(line) => Err(Failure::new(format!("{}: {line}", path.display()))),
    }
}

/// Returns the last lines of a file. Reads only the last 64 KiB, because logs can be very large.
fn tail(path: &Path) -> String {
    const LIMIT_BYTES: u64 = 64 << 10;
    let mut bytes = Vec::new();
    if let Ok(mut file) = File::open(path) {
        let length = file.metadata().map_or(0, |meta| meta.len());
        file.seek(SeekFrom::Start(length.saturating_sub(LIMIT_BYTES))).ok();
        file.take(LIMIT_BYTES).read_to_end(&mut bytes).ok();
    }
    let text = String::from_utf8_lossy(&bytes);
    let all: Vec<&str> = text.lines().collect();
    all[all.len().saturating_sub(TAIL_LINES)..].join("\n")
}

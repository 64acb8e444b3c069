//! Runs cargo, and builds the programs that are tested.

use std::ffi::OsStr;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitStatus, Stdio};

use serde_json::Value;

use crate::support::dirs;
use crate::support::failure::{Doing, Failure, Result, ensure};

const JSON_MESSAGES: [&str; 2] = ["--message-format", "json-render-diagnostics"];

/// A cargo command that runs in the workspace root, with the same cargo binary that started this program.
pub fn cargo(arguments: &[&str]) -> Command {
    let mut command = without_package_variables(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.args(arguments).current_dir(dirs::workspace());
    command
}

/// A command without the `CARGO_PKG_*` and `CARGO_MANIFEST_*` variables that cargo sets for this program. The build script of
/// the crate ring tracks these variables, so a nested cargo that inherited them would rebuild ring and its dependents.
pub fn without_package_variables(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    for (name, _) in std::env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            command.env_remove(name);
        }
    }
    command
}

/// Runs a cargo command to completion.
pub fn run(mut command: Command) -> Result<ExitStatus> {
    command.status().doing(|| "cannot start cargo".into())
}

/// Replaces this process with a build of itself in the profile `simulation`, which optimizes the crates under test and
/// builds faster than `dist`. This function returns only if cargo cannot be started.
pub fn run_optimized() -> Failure {
    eprintln!("building the suites with the profile simulation");
    let mut command = cargo(&["run", "--quiet", "--profile", "simulation", "--package", "suites", "--"]);
    Failure::new(format!("cannot start cargo: {}", command.args(std::env::args_os().skip(1)).exec()))
}

/// Builds gc-daemon for tests and returns the path of the binary.
///
/// The profile is `dev`, because it builds much faster and detects integer overflows. No end-to-end test measures
/// speed.
pub fn build_daemon() -> Result<PathBuf> {
    build("dev", "gc-daemon", "--bin", "gc-daemon")
}

/// Like [`build_daemon`], but links the program statically, so that it runs in an empty image. Works only on Linux.
pub fn build_static_daemon() -> Result<PathBuf> {
    eprintln!("linking gc-daemon statically");
    let mut command = cargo(&["rustc", "--quiet", "--package", "gc-daemon", "--bin", "gc-daemon"]);
    // The flags apply only to the last step, so no dependency is compiled again.
    command.args(JSON_MESSAGES).args(["--", "-C", "target-feature=+crt-static", "-C", "strip=symbols"]);
    executable_of("gc-daemon", command)
}

/// Builds kubectl-gc for tests and returns the path of the binary.
pub fn build_cli() -> Result<PathBuf> {
    build("dev", "gc-cli", "--bin", "kubectl-gc")
}

/// Builds gc-daemon as for a release and returns the path of the binary.
pub fn build_release_daemon() -> Result<PathBuf> {
    build("dist", "gc-daemon", "--bin", "gc-daemon")
}

/// Builds kubectl-gc as for a release and returns the path of the binary.
pub fn build_release_cli() -> Result<PathBuf> {
    build("dist", "gc-cli", "--bin", "kubectl-gc")
}

/// Builds the example program that measures gc-queue, and returns the path of the binary.
pub fn build_queue_example() -> Result<PathBuf> {
    build("dist", "gc-queue", "--example", "speed")
}

fn build(profile: &str, package: &str, kind: &str, name: &str) -> Result<PathBuf> {
    eprintln!("building {package} ({profile})");
    let mut command = cargo(&["build", "--quiet", "--package", package, kind, name, "--profile", profile]);
    command.args(JSON_MESSAGES);
    if profile == "dist" {
        // target/dist has the files of a release.
        command.args(["--target-dir", "target/cross"]);
    }
    executable_of(package, command)
}

/// Runs a cargo command that has the flags [`JSON_MESSAGES`], and returns the path of the program that it has built.
fn executable_of(package: &str, mut command: Command) -> Result<PathBuf> {
    // `output` reads standard output to its end, so the pipe cannot fill up. Diagnostics go directly to the terminal.
    let output = command.stdin(Stdio::null()).stderr(Stdio::inherit()).output();
    let output = output.doing(|| "cannot start cargo".into())?;
    ensure(output.status.success(), || format!("{package} does not build ({})", output.status))?;
    // Cargo prints one JSON message per line. Only the message for the requested binary has an `executable` path.
    let messages = String::from_utf8_lossy(&output.stdout).into_owned();
    let mut messages = messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let executable = messages.find_map(|message| message["executable"].as_str().map(PathBuf::from));
    executable.ok_or_else(|| Failure::new(format!("cargo built {package} but named no executable")))
}

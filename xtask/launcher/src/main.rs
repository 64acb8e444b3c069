//! `cargo xtask`: builds and runs the binary that implements the given command.
//!
//! This launcher has no dependencies, so it starts within a second in a fresh clone, and can tell the user that a slow
//! build follows. `demo` and `play` are in the package `playground`, and `ci`, `dist`, `mutants` and `release` in
//! `xtask`. All other commands are in the package `suites`, which takes much longer to build.

#![forbid(unsafe_code)]

use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

fn main() -> ExitCode {
    let arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    let result = match arguments.first().and_then(|command| command.to_str()) {
        Some("demo" | "play") => run_playground(&arguments),
        Some("ci" | "dist" | "mutants" | "release") => run_package("xtask", &arguments),
        _ => run_package("suites", &arguments),
    };
    match result {
        Ok(code) => code,
        Err(error) => {
            eprintln!("error: cannot run cargo or the program that it built: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run_package(package: &str, arguments: &[OsString]) -> io::Result<ExitCode> {
    let mut run = cargo();
    run.args(["run", "--package", package]);
    if program(package)?.exists() {
        run.arg("--quiet");
    } else {
        eprintln!("Building this command. The first time, this takes one or two minutes.");
    }
    // `exec` returns only if it fails.
    Err(run.arg("--").args(arguments).exec())
}

fn run_playground(arguments: &[OsString]) -> io::Result<ExitCode> {
    let program = program("playground")?;
    if !program.exists() {
        eprintln!(
            "Building gc-daemon and a simulated API server. The first time, this takes one or two minutes."
        );
    }
    // Build the programs together, so that shared dependencies are compiled once.
    let mut build = cargo();
    build.args(["build", "--package", "gc-daemon", "--package", "playground"]);
    if arguments.first().is_some_and(|command| command == "play") {
        build.args(["--package", "gc-cli"]);
    }
    if !build.status()?.success() {
        return Ok(ExitCode::FAILURE);
    }
    Err(Command::new(program).args(arguments).exec())
}

/// The path of another workspace binary. Cargo puts all binaries into the same directory.
fn program(name: &str) -> io::Result<PathBuf> {
    Ok(std::env::current_exe()?.with_file_name(name))
}

/// A `cargo` command without the environment variables that describe this package. Some build scripts track these
/// variables, and would rerun on every switch between `cargo xtask` and `cargo test`.
fn cargo() -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("CARGO_PKG_")
            || name.to_string_lossy().starts_with("CARGO_MANIFEST_")
        {
            command.env_remove(name);
        }
    }
    command
}

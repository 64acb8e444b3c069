//! The commands of `cargo xtask` that check a change and build a release.

#![forbid(unsafe_code)]

mod ci;
mod mutants;
mod release;
mod workspace;

use std::os::unix::process::CommandExt;
use std::process::ExitCode;

use clap::Parser;

#[derive(Debug, Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask", disable_help_subcommand = true)]
enum Command {
    /// Run the checks that a change must pass; all, the quick ones, or single steps
    Ci(ci::Flags),
    /// Change the code that decides in thousands of small ways, and check that the tests notice; takes hours
    Mutants(mutants::Mutants),
    /// Build the archives and packages of a release into target/dist, and check them
    Dist {
        /// linux-amd64 or linux-arm64, by default both; with --no-build also darwin-amd64, darwin-arm64 or windows-amd64
        platforms: Vec<String>,
        /// Build everything a second time in another directory, and check that the files are the same
        #[arg(long)]
        verify: bool,
        /// Pack the programs that xtask/scripts/build has put into target/programs, also on another system
        #[arg(long, conflicts_with = "verify")]
        no_build: bool,
    },
    /// Run a step of the release workflow; see docs/dev/releasing.md
    #[command(subcommand)]
    Release(release::Step),
}

fn main() -> ExitCode {
    // Each suite has the flag `--keep`. These commands accept it too, but have no temporary directory.
    let result = match Command::parse_from(std::env::args_os().filter(|argument| argument != "--keep")) {
        Command::Ci(flags) => ci::run(&flags),
        Command::Mutants(flags) => mutants::run(&flags),
        Command::Dist { platforms, verify, no_build } => {
            let mut arguments = platforms;
            arguments.extend(verify.then(|| "--verify".into()));
            arguments.extend(no_build.then(|| "--no-build".into()));
            exec_script("dist", arguments)
        }
        Command::Release(step) => {
            let (script, arguments) = step.script();
            exec_script(script, arguments)
        }
    };
    match result {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Replaces this process with a script, so it returns only an error.
fn exec_script(name: &str, arguments: impl IntoIterator<Item = String>) -> Result<bool, String> {
    let error = workspace::command(workspace::root().join("xtask/scripts").join(name)).args(arguments).exec();
    Err(format!("cannot start xtask/scripts/{name}: {error}"))
}

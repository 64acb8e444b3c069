//! The suites that test and measure the programs from outside. `cargo xtask --help` lists them.

#![forbid(unsafe_code)]

mod assumptions;
mod bench;
mod chaos;
mod command;
mod conformance;
#[cfg(test)]
mod coverage;
mod deploy;
mod differential;
mod e2e;
mod fuzz;
mod mistakes;
mod rig_command;
mod simulate;
mod support;

use std::process::ExitCode;

use clap::Parser;

use crate::command::{Command, Xtask};
use crate::support::failure::Result;
use crate::support::{dirs, interrupt};

fn main() -> ExitCode {
    let xtask = Xtask::parse();
    if xtask.keep {
        dirs::keep();
    }
    match run(&xtask) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(failure) => {
            eprintln!("error: {failure}");
            ExitCode::FAILURE
        }
    }
}

/// Runs a command. Returns whether everything that it tests has passed.
fn run(xtask: &Xtask) -> Result<bool> {
    interrupt::install()?;
    match &xtask.command {
        Command::Rig(flags) => rig_command::run(flags),
        Command::E2e(flags) => e2e::run(flags, xtask.keep),
        Command::Differential(flags) => differential::run(flags),
        Command::Conformance(flags) => conformance::run(flags),
        Command::Simulate(flags) => simulate::run(flags),
        Command::Chaos(flags) => chaos::run(flags),
        Command::Soak(flags) => chaos::soak::run(flags),
        Command::Assumptions(flags) => assumptions::run(flags),
        Command::Bench(flags) => bench::run(flags),
        Command::BenchWhy(flags) => bench::why::run(flags),
        Command::BenchDelete(flags) => bench::delete::run(flags),
        Command::BenchTrash(flags) => bench::trash::run(flags),
        Command::BenchVolumes(flags) => bench::volumes::run(flags),
        Command::Fuzz(flags) => fuzz::run(flags),
        Command::Deploy(flags) => deploy::run(flags),
    }
}

//! The development commands of this repository. `cargo xtask --help` lists them.

#![forbid(unsafe_code)]

mod api;
mod assumptions;
mod bench;
mod cargo;
mod chaos;
mod collector;
mod conformance;
mod differential;
mod dirs;
mod e2e;
mod extension;
mod failure;
mod flags;
mod fuzz;
mod interrupt;
mod json;
mod kinds;
mod kubeconfig;
mod mistakes;
mod mutants;
mod net;
mod poll;
mod process;
mod random;
mod rig;
mod rig_command;
mod scripts;
mod simulate;
mod suite;
mod threads;
mod ttl_kinds;
mod usage;
mod workloads;

use std::process::ExitCode;

use clap::Parser;

use crate::failure::Result;
use crate::flags::{Command, Xtask};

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
        Command::Fuzz(flags) => fuzz::run(flags),
        Command::Dist(flags) => Err(scripts::dist(flags)),
        Command::Deploy(flags) => scripts::deploy(flags),
        Command::Mutants(flags) => mutants::run(flags),
    }
}

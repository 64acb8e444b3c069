//! Compares gc-queue with the work queue of client-go. Two small programs take turns running the same workload.

use std::path::Path;
use std::process::Command;

use crate::bench::testbed::Contender;
use crate::bench::{Plan, Results, order};
use crate::support::cargo::build_queue_example;
use crate::support::failure::{Failure, Result};
use crate::support::process::output;
use crate::support::rig;

/// The name prefix of this module's rows. The rest of a row's name is passed to the benchmark programs, and selects
/// their workload.
const PREFIX: &str = "queue-";

/// Whether a row is measured by this module.
pub fn is_queue(row: &str) -> bool {
    row.starts_with(PREFIX)
}

/// Builds the benchmark programs for gc-queue and client-go, and runs them for each selected row.
pub fn measure(plan: &Plan, results: &mut Results) -> Result<()> {
    if !plan.rows.iter().any(|row| is_queue(row)) {
        return Ok(());
    }
    let (ours, reference) = (build_queue_example()?, rig::queue()?);
    for row in plan.rows.iter().filter(|row| is_queue(row)) {
        for round in 1..=plan.rounds {
            plan.print_progress(&format!("{row}, round {round}"));
            for who in order(round) {
                let program = if who == Contender::Ours { &ours } else { &reference };
                results.add(row, who, nanos_each(program, row.trim_start_matches(PREFIX))?);
            }
        }
    }
    Ok(())
}

fn nanos_each(program: &Path, work: &str) -> Result<f64> {
    let mut command = Command::new(program);
    command.arg(work);
    let name = program.display().to_string();
    let printed = output(&name, command)?;
    printed.trim().parse().map_err(|_| Failure::new(format!("{name} said {printed:?}, not nanoseconds")))
}

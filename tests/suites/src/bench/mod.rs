//! `cargo xtask bench`: measures gc-daemon and the garbage collector of kube-controller-manager on the same real API
//! server.
//!
//! The programs take turns running the same workload on the same servers, in reverse order every other round. An
//! unmeasured warm-up precedes the first round. Both programs have 20 workers and log with `-v 2`. Each result is the
//! median of all rounds. If a result depends on the machine, its goal is relative to another result from the same run.
//! A cascade is timed by polling the API server, not by what a collector reports. Each benchmark is a row of the
//! results table; [`rows`] and `--list` describe what it measures and how.
//!
//! The load generator, the servers and the collector share the machine. Therefore the API server's maximum deletion
//! rate is measured too: no collector can be faster than plain DELETE requests over the same number of connections.

mod beside_kubectl;
mod cascade;
pub mod delete;
mod instances;
mod job_stream;
mod load;
mod namespace;
mod preview;
mod queue;
mod report;
mod request_counts;
mod rows;
mod scale;
mod searches;
mod slow_link;
mod standing;
mod stuck;
mod testbed;
mod totals;
pub mod trash;
mod ttl;
mod undo;
mod undo_race;
mod undo_secret;
pub mod volumes;
pub mod why;

use std::collections::BTreeMap;
use std::time::Instant;

use crate::bench::rows::ROWS;
use crate::bench::testbed::{Contender, Daemons, NO_AUDIT, Testbed};
use crate::support::cargo::{build_release_daemon, run_optimized};
use crate::support::collector::Duty;
use crate::support::dirs::{self, RunDir};
use crate::support::failure::{Doing, Failure, Result};
use crate::support::flags;
use crate::support::rig::{self, Binaries};

/// Whether this program was built with optimization. Only the unoptimized `dev` profile has debug assertions.
const IS_OPTIMIZED: bool = !cfg!(debug_assertions);
/// The two programs that most benchmarks compare.
pub const CONTENDERS: [Contender; 2] = [Contender::Ours, Contender::Reference];
const OBJECTS: usize = 105_000;
const QUICK_OBJECTS: usize = 5_250;

/// What to measure.
pub struct Plan {
    rows: Vec<&'static str>,
    began: Instant,
    /// How many times a row is measured. A few rows are always measured only once.
    pub rounds: u32,
    /// The number of objects for the benchmarks that need a populated cluster.
    pub objects: usize,
    /// Whether this is a short run with few objects.
    pub is_quick: bool,
}

impl Plan {
    fn new(flags: &flags::Bench) -> Result<Plan> {
        if let Some(name) = flags.rows.iter().find(|name| rows::named(name).is_empty()) {
            return Err(Failure::new(format!("no row is named {name}; see --list")));
        }
        let has_floor = |row: &&rows::Row| !flags.quick || row.floor.is_some();
        let all = || ROWS.iter().filter(has_floor).map(|row| row.name).collect();
        let named: Vec<&'static str> = flags.rows.iter().flat_map(|name| rows::named(name)).collect();
        let mut rows: Vec<_> = if named.is_empty() { all() } else { named };
        rows.retain(|row| flags.baseline.is_none() || !(queue::is_queue(row) || totals::is_total(row)));
        if rows.is_empty() {
            return Err(Failure::new(
                "--baseline cannot compare the rows queue-… and total-…; choose other --rows",
            ));
        }
        Ok(Plan {
            rows,
            began: Instant::now(),
            rounds: if flags.quick { 1 } else { flags.rounds },
            objects: flags.objects.unwrap_or(if flags.quick { QUICK_OBJECTS } else { OBJECTS }),
            is_quick: flags.quick,
        })
    }

    /// Whether any of `rows` is selected.
    pub fn selects(&self, rows: &[&str]) -> bool {
        rows.iter().any(|row| self.rows.contains(row))
    }

    /// Which program to measure in which round, in the order of execution. Each program runs once per round. In even
    /// rounds, the programs swap places.
    pub fn turns(&self) -> Vec<(u32, Contender)> {
        (1..=self.rounds).flat_map(|round| order(round).map(|who| (round, who))).collect()
    }

    /// Prints `what` to stderr, prefixed with the number of seconds since the run began.
    pub fn print_progress(&self, what: &str) {
        eprintln!("{:>5.0} s  {what}", self.began.elapsed().as_secs_f64());
    }
}

/// The order of the programs in a round.
fn order(round: u32) -> [Contender; 2] {
    if round.is_multiple_of(2) { [Contender::Reference, Contender::Ours] } else { CONTENDERS }
}

/// The results of all measurements.
#[derive(Debug, Default)]
pub struct Results {
    samples: BTreeMap<(&'static str, Contender), Vec<f64>>,
    /// The API server's deletion rate without a collector, in requests per second. One value per round.
    pub plain_rates: Vec<f64>,
    /// The API server's deletion rate while gc-daemon only watches, in requests per second. One value per round.
    pub watched_rates: Vec<f64>,
    notes: Vec<String>,
}

impl Results {
    pub fn add(&mut self, row: &'static str, who: Contender, figure: f64) {
        self.samples.entry((row, who)).or_default().push(figure);
    }

    /// Adds a note, which is printed below the table.
    pub fn note(&mut self, note: &str) {
        self.notes.push(note.to_owned());
    }

    /// A contender's results for a row, one per round.
    pub fn samples(&self, row: &'static str, who: Contender) -> &[f64] {
        self.samples.get(&(row, who)).map_or(&[], Vec::as_slice)
    }

    /// The median of a contender's samples for a row.
    pub fn median(&self, row: &'static str, who: Contender) -> Option<f64> {
        median(self.samples(row, who))
    }

    /// The samples that gc-daemon's results for a row are compared with.
    pub fn reference_samples(&self, row: &'static str) -> &[f64] {
        match self.samples(row, Contender::Reference) {
            [] => self.samples(row, Contender::Limited),
            samples => samples,
        }
    }

    /// The median of [`Results::reference_samples`].
    pub fn reference(&self, row: &'static str) -> Option<f64> {
        median(self.reference_samples(row))
    }
}

fn median(samples: &[f64]) -> Option<f64> {
    let mut sorted = samples.to_vec();
    sorted.sort_by(f64::total_cmp);
    let upper = *sorted.get(sorted.len() / 2)?;
    let lower = *sorted.get(sorted.len().saturating_sub(1) / 2)?;
    Some(f64::midpoint(lower, upper))
}

/// Runs the measurements and prints the table. With `--quick`, returns false if gc-daemon's result, relative to that of
/// kube-controller-manager, is below the required minimum (`Row::floor`) in any row.
pub fn run(flags: &flags::Bench) -> Result<bool> {
    if flags.list {
        ROWS.iter().for_each(|row| println!("{:<24} {}", row.name, row.what));
        return Ok(true);
    }
    let plan = Plan::new(flags)?;
    // Rebuild with optimization. An unoptimized load generator would take CPU time from the measured programs, and
    // could not saturate the server.
    if !IS_OPTIMIZED {
        return Err(run_optimized());
    }
    let dir = RunDir::new("gc-bench")?;
    let mut results = Results::default();
    let needs_servers = plan.rows.iter().any(|row| !queue::is_queue(row));
    let binaries = needs_servers.then(rig::binaries).transpose()?;
    let outcome = queue::measure(&plan, &mut results).and_then(|()| match &binaries {
        Some(binaries) => measure(flags, &plan, binaries, &dir, &mut results),
        None => Ok(()),
    });
    // Print partial results even after a failure, because they took long to measure.
    let table = if flags.baseline.is_some() { report::baseline_table } else { report::table };
    let conditions = report::conditions(rig::DEFAULT_RELEASE, &plan, flags.baseline.as_deref())?;
    print!("{}", table(&plan, &results, &conditions));
    outcome.inspect_err(|_| dirs::keep())?;
    let below = if plan.is_quick { report::below_floor(&plan, &results) } else { Vec::new() };
    below.iter().for_each(|line| println!("FAILED {line}"));
    Ok(below.is_empty())
}

fn measure(
    flags: &flags::Bench,
    plan: &Plan,
    binaries: &Binaries,
    dir: &RunDir,
    results: &mut Results,
) -> Result<()> {
    let daemon = flags.daemon.clone().map_or_else(build_release_daemon, Ok)?;
    let daemons = Daemons { ours: &daemon, baseline: flags.baseline.as_deref() };
    let groups = [queue::is_queue, scale::is_of_kinds, searches::is_search, totals::is_total, ttl::is_ttl];
    let is_alone = |row: &str| ["binary", namespace::ROW].contains(&row) || groups.iter().any(|has| has(row));
    let standing = |row: &str| !is_cascade(row) && !is_alone(row);
    // Each group of rows gets fresh servers, so that earlier groups do not affect it.
    let testbed = || Testbed::new(binaries.clone(), daemons, dir.path());
    if plan.rows.iter().any(|row| standing(row)) {
        standing::measure(&mut testbed()?, plan, results)?;
    }
    if plan.rows.iter().any(|row| is_cascade(row)) {
        cascade::measure(&mut testbed()?, plan, results)?;
    }
    if plan.rows.iter().any(|row| searches::is_search(row)) {
        searches::measure(&mut testbed()?, plan, results)?;
    }
    if plan.rows.iter().any(|row| scale::is_of_kinds(row)) {
        scale::kinds(&mut testbed()?, plan, results)?;
    }
    if plan.selects(&["total-empty", "total-filled", "total-karmada"]) {
        totals::with_objects(&mut testbed()?, plan, results)?;
    }
    if plan.selects(&["total-kinds"]) {
        totals::with_kinds(&mut testbed()?, plan, results)?;
    }
    if plan.rows.iter().any(|row| ttl::is_ttl(row)) {
        let mut testbed = Testbed::with(binaries.clone(), daemons, dir.path(), ttl::AUDIT_POLICY, Duty::Ttl)?;
        ttl::measure(&mut testbed, plan, results)?;
    }
    if plan.selects(&[namespace::ROW]) {
        let mut testbed = Testbed::with(binaries.clone(), daemons, dir.path(), NO_AUDIT, Duty::Protection)?;
        namespace::measure(&mut testbed, plan, results)?;
    }
    if plan.selects(&["binary"]) {
        let reference = flags.baseline.clone().unwrap_or(binaries.path(rig::Program::KubeControllerManager));
        for (who, path) in [(Contender::Ours, &daemon), (Contender::Reference, &reference)] {
            let file = std::fs::metadata(path).doing(|| format!("cannot read {}", path.display()))?;
            results.add("binary", who, file.len() as f64);
        }
    }
    Ok(())
}

fn is_cascade(row: &str) -> bool {
    const OTHERS: [&str; 4] = ["requests-per-dependent", "plain-delete", "watched-delete", "definition"];
    OTHERS.contains(&row) || ["background", "foreground", "orphan"].iter().any(|part| row.starts_with(part))
}

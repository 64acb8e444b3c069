//! `cargo xtask simulate`: runs many seeds of the simulation, or shows one seed step by step.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::process::Stdio;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use gc_tests::simulation::small_worlds::{self, LARGE_BOUNDS, MORE_BOUNDS};
use gc_tests::simulation::{Failure as Failed, Options, Report, run_traced, shrink};

use crate::mistakes;
use crate::support::cargo::{cargo, run_optimized};
use crate::support::failure::{Doing, Failure, Result};
use crate::support::flags::{Simulate, SmallWorlds};
use crate::support::threads::lock;
use crate::support::{interrupt, threads};

/// The time between two progress lines.
const PROGRESS_EVERY: Duration = Duration::from_secs(2);
/// For more seeds than this, the program reruns itself as an optimized build, which is faster despite the compile time.
const DEBUG_BUILD_SEEDS_MAX: u64 = 500;

/// Runs the simulation in the mode that `flags` selects, and returns whether it passed. By default, stops at the first
/// seed that fails, and prints the command that reproduces the failure.
pub fn run(flags: &Simulate) -> Result<bool> {
    if flags.mistakes {
        return mistakes::run();
    }
    if flags.previews {
        return previews();
    }
    if cfg!(debug_assertions) && (DEBUG_BUILD_SEEDS_MAX < flags.seeds || flags.small_worlds.is_some()) {
        return Err(run_optimized());
    }
    if let Some(size) = flags.small_worlds {
        return small_worlds(size);
    }
    let options = options(flags);
    let runs = Runs::new(flags, &options);
    if flags.trace {
        // Use one thread, so that traces do not interleave.
        runs.work();
    } else {
        threads::on_each_cpu(|| runs.work());
    }
    runs.report()
}

/// The state that the threads share. Threads take seeds in ascending order, and still finish all lower seeds when a
/// seed fails. The reported failure is therefore always the one with the lowest seed, regardless of timing.
struct Runs<'a> {
    flags: &'a Simulate,
    options: &'a Options,
    deadline: Option<Instant>,
    next: AtomicU64,
    /// The last seed to run. A failure lowers it to the failed seed, unless `--keep-going` is set.
    last: AtomicU64,
    progress: Mutex<Progress>,
    failures: Mutex<BTreeMap<u64, Failed>>,
}

impl<'a> Runs<'a> {
    fn new(flags: &'a Simulate, options: &'a Options) -> Runs<'a> {
        let start = Instant::now();
        Runs {
            flags,
            options,
            deadline: flags.minutes.map(|minutes| start + Duration::from_secs(minutes * 60)),
            next: AtomicU64::new(flags.from),
            last: AtomicU64::new(flags.from.saturating_add(flags.seeds).saturating_sub(1)),
            progress: Mutex::new(Progress::new(start)),
            failures: Mutex::default(),
        }
    }

    fn work(&self) {
        while self.deadline.is_none_or(|deadline| Instant::now() < deadline) && !interrupt::is_set() {
            let seed = self.next.fetch_add(1, Ordering::Relaxed);
            if self.flags.seeds == 0 || self.last.load(Ordering::SeqCst) < seed {
                return;
            }
            match self.run(seed) {
                Ok(report) => lock(&self.progress).add(&report),
                Err(failed) => {
                    eprintln!("{failed}");
                    if !self.flags.keep_going {
                        self.last.fetch_min(seed, Ordering::SeqCst);
                    }
                    lock(&self.failures).insert(seed, *failed);
                }
            }
        }
    }

    fn run(&self, seed: u64) -> Result<Report, Box<Failed>> {
        let mut print = |line: &str| {
            // Ignore write errors, so that the run continues if stdout is a closed pipe.
            let _ = writeln!(io::stdout(), "{line}");
        };
        run_traced(seed, self.options, if self.flags.trace { Some(&mut print) } else { None })
    }

    /// Prints the failure with the lowest seed, or all failures with `--keep-going`, and the commands that reproduce
    /// them. Returns whether all seeds passed.
    fn report(&self) -> Result<bool> {
        lock(&self.progress).print();
        let failures = lock(&self.failures);
        let shown = if self.flags.keep_going { failures.len() } else { 1 };
        for (seed, found) in failures.iter().take(shown) {
            println!("{found}");
            println!("step by step: {}", command(*seed, self.options));
            if !self.flags.trace && !self.flags.keep_going {
                let (smaller, found) = shrink(*seed, self.options, found);
                println!("the smallest world found that fails at the same check: {found}");
                println!("step by step: {}", command(*seed, &smaller));
            }
        }
        if failures.is_empty() {
            interrupt::check()?;
        }
        Ok(failures.is_empty())
    }
}

/// Tries every order of events in small clusters.
fn small_worlds(size: SmallWorlds) -> Result<bool> {
    let bounds = match size {
        SmallWorlds::Quick => &MORE_BOUNDS[..],
        SmallWorlds::All => &LARGE_BOUNDS[..],
    };
    let states = small_worlds::check(bounds).map_err(Failure::new)?;
    println!("{states} states of small clusters, and all end well");
    Ok(true)
}

/// Runs the gc-cli test that compares previews with actual deletions.
fn previews() -> Result<bool> {
    const TEST: &str = "x2_preview_matches_the_actual_deletion";
    let mut command = cargo(&["test", "--profile", "simulation", "--package", "gc-cli", TEST]);
    command.env("PREVIEWS", "10000").stderr(Stdio::inherit());
    let output = command.output().doing(|| "cannot start cargo".into())?;
    let report = String::from_utf8_lossy(&output.stdout);
    print!("{report}");
    // `cargo test` also succeeds if its filter matches no test.
    if output.status.success() && !report.contains("test result: ok. 1 passed") {
        return Err(Failure::new(format!("gc-cli ran no test {TEST}; update the name in {}", file!())));
    }
    Ok(output.status.success())
}

fn options(flags: &Simulate) -> Options {
    let defaults = Options::default();
    Options {
        steps_max: flags.steps.unwrap_or(defaults.steps_max),
        objects_max: flags.objects.unwrap_or(defaults.objects_max),
        skip: flags.skip.iter().copied().collect(),
        has_faults: !flags.calm,
        mistake: None,
        ignored: BTreeSet::new(),
        idle: flags.idle_minutes.map(|minutes| Duration::from_secs(minutes * 60)),
    }
}

/// The command that reproduces a run.
fn command(seed: u64, options: &Options) -> String {
    let defaults = Options::default();
    let mut command = format!("cargo xtask simulate --from {seed} --seeds 1 --trace");
    if options.steps_max != defaults.steps_max {
        command += &format!(" --steps {}", options.steps_max);
    }
    if let Some(idle) = options.idle {
        command += &format!(" --idle-minutes {}", idle.as_secs() / 60);
    }
    if options.objects_max != defaults.objects_max {
        command += &format!(" --objects {}", options.objects_max);
    }
    if !options.has_faults {
        command += " --calm";
    }
    if !options.skip.is_empty() {
        let numbers: Vec<String> = options.skip.iter().map(u32::to_string).collect();
        command += &format!(" --skip {}", numbers.join(","));
    }
    command
}

/// Totals of the seeds that have passed so far.
struct Progress {
    start: Instant,
    last_printed: Instant,
    seeds: u64,
    steps: u64,
    requests: u64,
    deleted: u64,
    overtaken: u64,
}

impl Progress {
    fn new(start: Instant) -> Progress {
        Progress { start, last_printed: start, seeds: 0, steps: 0, requests: 0, deleted: 0, overtaken: 0 }
    }

    fn add(&mut self, report: &Report) {
        self.seeds += 1;
        self.steps += report.steps;
        self.requests += report.requests;
        self.deleted += report.deleted;
        self.overtaken += u64::from(report.is_overtaken);
        if PROGRESS_EVERY <= self.last_printed.elapsed() {
            self.last_printed = Instant::now();
            self.print();
        }
    }

    fn print(&self) {
        let seconds = self.start.elapsed().as_secs_f64().max(0.001);
        let rate = self.seeds as f64 / seconds;
        eprintln!(
            "{} seeds, {rate:.0} a second; {} steps, {} requests, {} objects deleted; {} ended early, overtaken after a restore",
            self.seeds, self.steps, self.requests, self.deleted, self.overtaken
        );
    }
}

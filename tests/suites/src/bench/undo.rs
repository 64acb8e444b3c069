//! `cargo xtask bench-delete --undo --beside N`: how soon `kubectl gc undo` has the file of a namespace on disk, and its
//! peak memory until it has shown the plan.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use gc_client::{ApiResource, Propagation};

use crate::bench::load::{Loader, Shape};
use crate::bench::median;
use crate::support::dirs::RunDir;
use crate::support::failure::{Result, ensure};
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::process::Process;
use crate::support::rig::{Rig, start_controllers};

const GOAL_S: f64 = 5.0;
/// Without arguments, the command may take this many times as long as `stuck`.
const GOAL_RATIO: f64 = 3.0;
const GOAL_MB: f64 = 100.0;
pub const DEFINITIONS: usize = 300;
const NAMESPACE: Shape = Shape { owners: 100, dependents_per_owner: 9, blocking: false };
const OBJECTS: usize = 1_000;

/// Prints the medians. Returns whether they meet the goals.
pub fn run(rig: &Rig, cli: &Path, dir: &RunDir, unrelated: usize, rounds: u32) -> Result<bool> {
    let loader = Loader::new(&rig.admin_kubeconfig())?;
    loader.fill("shop", NAMESPACE)?;
    (0..unrelated.div_ceil(OBJECTS))
        .try_for_each(|number| loader.fill(&format!("other-{number}"), NAMESPACE).map(drop))?;
    loader.define(DEFINITIONS, custom_kind)?;
    let _controllers = start_controllers(rig, "namespace,serviceaccount", dir.path())?;
    let path = kinds::namespace().path("", "shop");
    rig.api().delete(&path, Propagation::Background)?;
    eventually("the namespace is gone", Duration::from_secs(600), || rig.api().is_gone(&path))?;
    let stuck_times = (0..rounds).map(|round| time_stuck(rig, cli, &dir.file(&format!("stuck-{round}.log"))));
    let stuck_times: Vec<f64> = stuck_times.collect::<Result<_>>()?;
    let stuck_s = median(&stuck_times).unwrap_or(0.0);
    println!("{:<22}{stuck_s:>7.2} s              each round: {stuck_times:.2?}", "stuck");
    let mut is_met = true;
    for (index, arguments) in ["undo namespace/shop", "undo -n shop", "undo"].into_iter().enumerate() {
        let runs = (0..rounds)
            .map(|round| measure(rig, cli, arguments, &dir.file(&format!("{index}-{round}.yaml"))));
        let (times, peaks): (Vec<f64>, Vec<f64>) = runs.collect::<Result<_>>()?;
        let [seconds, megabytes] = [&times, &peaks].map(|all| median(all).unwrap_or(f64::MAX));
        println!("{arguments:<22}{seconds:>7.2} s{megabytes:>8.1} MB   each round: {times:.2?}");
        let goal_s = if index == 0 { GOAL_S } else { GOAL_RATIO * stuck_s };
        is_met &= seconds <= goal_s && megabytes <= GOAL_MB;
    }
    println!(
        "goal {GOAL_S} s with a name, {GOAL_RATIO} times stuck without, and {GOAL_MB} MB: {}",
        if is_met { "met" } else { "MISSED" }
    );
    Ok(is_met)
}

pub fn custom_kind(number: usize) -> ApiResource {
    kinds::namespaced(
        &format!("g{}.example", number / 10),
        "v1",
        &format!("k{number}s"),
        &format!("K{number}"),
    )
}

fn time_stuck(rig: &Rig, cli: &Path, log: &Path) -> Result<f64> {
    let mut command = Command::new(cli);
    command.arg("stuck").env("KUBECONFIG", rig.admin_kubeconfig());
    let start = Instant::now();
    let mut process = Process::start("stuck", command, log)?;
    while let Poll::NotYet(_) = process.poll()? {
        std::thread::sleep(Duration::from_millis(5));
    }
    Ok(start.elapsed().as_secs_f64())
}

fn measure(rig: &Rig, cli: &Path, arguments: &str, file: &Path) -> Result<(f64, f64)> {
    let mut command = Command::new(cli);
    command.args(arguments.split(' ')).args(["--dry-run=client", "--save"]).arg(file);
    command.env("KUBECONFIG", rig.admin_kubeconfig());
    let (start, mut saved_after, mut peak) = (Instant::now(), None, 0);
    let mut process = Process::start("undo", command, &file.with_extension("log"))?;
    while let Poll::NotYet(_) = process.poll()? {
        peak = process.peak_bytes().unwrap_or(peak);
        saved_after = saved_after.or_else(|| file.exists().then(|| start.elapsed()));
        std::thread::sleep(Duration::from_millis(5));
    }
    let seconds = saved_after.unwrap_or(start.elapsed()).as_secs_f64();
    let saved = std::fs::read_to_string(file).unwrap_or_default();
    let count = saved.lines().filter(|line| line.starts_with("kind:") && line.contains("ConfigMap")).count();
    ensure(count == OBJECTS, || {
        format!("{arguments} has saved {count} ConfigMaps:\n{}", process.whole_log())
    })?;
    Ok((seconds, peak as f64 / 1e6))
}

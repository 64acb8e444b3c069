//! Measures a collector that has nothing to delete: its memory, startup time, initial sync and idle requests.

use std::time::Duration;

use crate::bench::instances;
use crate::bench::load::Shape;
use crate::bench::request_counts::RequestCounts;
use crate::bench::testbed::{Contender, Testbed};
use crate::bench::{CONTENDERS, Plan, Results};
use crate::support::failure::Result;
use crate::support::kinds;

const DEPENDENTS_PER_OWNER: usize = 20;
/// How long a collector runs in the empty cluster before its memory is measured.
const EMPTY_RUN_TIME: Duration = Duration::from_secs(10);

/// How long a collector runs in the filled cluster before its steady-state memory and CPU time are measured.
const MINUTE: Duration = Duration::from_secs(60);
/// How long the CPU usage of an idle collector is measured.
const IDLE: Duration = Duration::from_secs(20);

const FILLED_ROWS: [&str; 8] = [
    "memory-filled",
    "memory-peak",
    "bytes-per-object",
    "cpu-sync",
    "cpu-settled",
    "time-sync",
    "idle-requests",
    "idle",
];

/// Runs the selected benchmarks of an idle collector.
pub fn measure(testbed: &mut Testbed<'_>, plan: &Plan, results: &mut Results) -> Result<()> {
    let (wants_empty, wants_filled) = (plan.selects(&["memory-empty"]), plan.selects(&FILLED_ROWS));
    if wants_empty || plan.selects(&["bytes-per-object"]) {
        for (round, who) in plan.turns() {
            plan.print_progress(&format!("{who}: an empty cluster, round {round}"));
            let mut running = testbed.start(who)?;
            running.rest(EMPTY_RUN_TIME)?;
            results.add("memory-empty", who, running.resident()?);
        }
    }
    if wants_filled || instances::is_selected(plan) {
        let owners = plan.objects.div_ceil(DEPENDENTS_PER_OWNER + 1);
        let shape = Shape { owners, dependents_per_owner: DEPENDENTS_PER_OWNER, blocking: false };
        let objects = shape.owners + shape.dependents();
        let namespace = testbed.fresh_name();
        plan.print_progress(&format!("filling a cluster with {objects} objects"));
        let began = std::time::Instant::now();
        testbed.loader.fill(&namespace, shape)?;
        let rate = objects as f64 / began.elapsed().as_secs_f64();
        plan.print_progress(&format!("{rate:.0} objects a second"));
        for who in CONTENDERS.into_iter().filter(|_| wants_filled) {
            plan.print_progress(&format!("{who}: warm-up"));
            testbed.start_quiet(who)?;
        }
        for (round, who) in plan.turns().into_iter().filter(|_| wants_filled) {
            if who == Contender::Ours && plan.selects(&["time-sync"]) {
                let took = testbed.peer.list(kinds::config_map())?.as_secs_f64();
                results.note(&format!("the list of the filled cluster, read and thrown away: {took:.2} s"));
            }
            plan.print_progress(&format!("{who}: {objects} objects, round {round}"));
            filled(testbed, plan, who, results)?;
        }
        bytes_per_object(objects, results);
        instances::measure(testbed, plan, results)?;
    }
    Ok(())
}

fn filled(testbed: &mut Testbed<'_>, plan: &Plan, who: Contender, results: &mut Results) -> Result<()> {
    let before = RequestCounts::now(testbed.api())?;
    let mut running = testbed.start(who)?;
    results.add("time-sync", who, running.startup_time.as_secs_f64());
    results.add("cpu-sync", who, running.cpu_at_sync.as_secs_f64());
    if plan.is_quick {
        running.wait_until_quiet()?;
    } else {
        running.rest(MINUTE.saturating_sub(running.started.elapsed()))?;
    }
    results.add("cpu-settled", who, running.cpu()?.as_secs_f64());
    results.add("memory-filled", who, running.resident()?);
    results.add("memory-peak", who, running.peak()?);
    if plan.selects(&["idle"]) {
        let cpu = running.cpu()?;
        running.rest(IDLE)?;
        let used = running.cpu()?.saturating_sub(cpu).as_secs_f64();
        results.add("idle", who, 100.0 * used / IDLE.as_secs_f64());
    }
    let requests = RequestCounts::now(testbed.api())?.since(&before);
    results.add("idle-requests", who, requests.for_single("configmaps"));
    results
        .note(&format!("{who}, filled cluster: requests for configmaps: {}", requests.by_verb("configmaps")));
    Ok(())
}

fn bytes_per_object(objects: usize, results: &mut Results) {
    for who in CONTENDERS {
        let [empty, filled] = ["memory-empty", "memory-filled"].map(|row| results.median(row, who));
        if let (Some(empty), Some(filled)) = (empty, filled) {
            results.add("bytes-per-object", who, (filled - empty).max(0.0) / objects as f64);
        }
    }
}

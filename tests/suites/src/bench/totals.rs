//! Measures the memory of all controllers together. A real kube-controller-manager goes on running beside gc-daemon, and
//! its other controllers need many of the same caches.

use std::time::Duration;

use crate::bench::load::Shape;
use crate::bench::testbed::{Contender, Testbed};
use crate::bench::{Plan, Results, scale};
use crate::support::failure::Result;

const ROWS: [&str; 4] = ["total-empty", "total-filled", "total-karmada", "total-kinds"];
const FILLING: Shape = Shape { owners: 1_000, dependents_per_owner: 19, blocking: false };
const KINDS: usize = 1_500;
const RUN_TIME: Duration = Duration::from_secs(60);

/// The controllers of kube-controller-manager in an ordinary cluster.
const ALL: &str = "*";
/// Those in Karmada's control plane, besides the garbage collector.
const OF_KARMADA: &str = "namespace,serviceaccount-token,ttl-after-finished,bootstrapsigner,tokencleaner,csrcleaner,\
                          csrsigning,clusterrole-aggregation";

/// Whether this module measures the row.
pub fn is_total(row: &str) -> bool {
    ROWS.contains(&row)
}

/// Measures the rows whose cluster has no custom resources.
pub fn with_objects(testbed: &mut Testbed<'_>, plan: &Plan, results: &mut Results) -> Result<()> {
    compare(testbed, plan, "total-empty", ALL, results)?;
    let namespace = testbed.fresh_name();
    testbed.loader.fill(&namespace, FILLING)?;
    compare(testbed, plan, "total-filled", ALL, results)?;
    compare(testbed, plan, "total-karmada", OF_KARMADA, results)
}

/// Measures the row `total-kinds`.
pub fn with_kinds(testbed: &mut Testbed<'_>, plan: &Plan, results: &mut Results) -> Result<()> {
    testbed.loader.define(KINDS, scale::resource)?;
    testbed.api().wait_until_served(&scale::resource(KINDS - 1))?;
    // The server initializes each definition at the first request for its objects.
    testbed.start_quiet(Contender::Ours)?;
    compare(testbed, plan, "total-kinds", ALL, results)
}

/// Runs `other_controllers` with the built-in collector, and beside gc-daemon.
fn compare(
    testbed: &mut Testbed<'_>,
    plan: &Plan,
    row: &'static str,
    other_controllers: &str,
    results: &mut Results,
) -> Result<()> {
    if !plan.selects(&[row]) {
        return Ok(());
    }
    for (round, who) in plan.turns() {
        plan.print_progress(&format!("{who}: {row}, round {round}"));
        let is_ours = who == Contender::Ours;
        let daemon = is_ours.then(|| testbed.start(who)).transpose()?;
        let collector = if is_ours { "-garbagecollector" } else { "garbagecollector" };
        let mut manager = testbed.start_manager(format!("{collector},{other_controllers}"))?;
        manager.rest(RUN_TIME)?;
        let of_daemon = daemon.map_or(Ok(0.0), |daemon| daemon.resident())?;
        results.add(row, who, manager.resident()? + of_daemon);
    }
    Ok(())
}

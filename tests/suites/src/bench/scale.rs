//! Measures a cluster with thousands of kinds.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_client::ApiResource;

use crate::bench::testbed::{Contender, Testbed};
use crate::bench::{CONTENDERS, Plan, Results};
use crate::support::failure::Result;
use crate::support::kinds;

const KINDS_ROWS: [&str; 3] = ["kinds-bytes", "kinds-threads", "kinds-time"];
/// The number of CustomResourceDefinitions. They are spread over `GROUPS` API groups.
const KINDS: usize = 2_000;
const GROUPS: usize = 100;
/// How long a collector runs after it is ready, so that it watches every kind before it is measured.
const WATCHING_FOR: Duration = Duration::from_secs(20);

/// Whether [`kinds()`] measures this row of the results table.
pub fn is_of_kinds(row: &str) -> bool {
    KINDS_ROWS.contains(&row)
}

/// Measures startup time, memory and threads with thousands of kinds. gc-daemon uses one thread and one connection per
/// kind.
pub fn kinds(testbed: &mut Testbed<'_>, plan: &Plan, results: &mut Results) -> Result<()> {
    let mut empty = BTreeMap::new();
    for who in CONTENDERS {
        let mut running = testbed.start(who)?;
        running.rest(WATCHING_FOR)?;
        empty.insert(who, running.resident()?);
    }
    plan.print_progress(&format!("defining {KINDS} kinds"));
    testbed.loader.define(KINDS, resource)?;
    testbed.api().wait_until_served(&resource(KINDS - 1))?;
    // The server initializes each CRD on the first request for its objects, which takes half a minute in total. The
    // warm-up keeps this time out of the first program's result.
    plan.print_progress("warm-up");
    testbed.start(Contender::Ours)?.rest(WATCHING_FOR)?;
    for (round, who) in plan.turns() {
        plan.print_progress(&format!("{who}: {KINDS} kinds, round {round}"));
        let mut running = testbed.start(who)?;
        results.add("kinds-time", who, running.startup_time.as_secs_f64());
        running.rest(WATCHING_FOR)?;
        let each = (running.resident()? - empty[&who]).max(0.0) / KINDS as f64;
        results.add("kinds-bytes", who, each);
        results.add("kinds-threads", who, running.collector.process.threads()? as f64);
    }
    Ok(())
}

/// Describes one of the benchmark's custom resources. Each `number` gives a different kind.
pub fn resource(number: usize) -> ApiResource {
    let group = format!("group-{}.example.com", number % GROUPS);
    kinds::namespaced(&group, "v1", &format!("widgets{number}"), &format!("Widget{number}"))
}

//! Measures the deletion of a namespace in a cluster for tests, which has no kubelet and no kube-controller-manager.

use std::time::{Duration, Instant};

use gc_client::Propagation;

use crate::bench::testbed::{Contender, Testbed};
use crate::bench::{Plan, Results};
use crate::support::failure::{Result, ensure};
use crate::support::kinds;
use crate::support::workloads::create_workloads;

/// The row of the results table.
pub const ROW: &str = "namespace-in-tests";
const POLL_INTERVAL: Duration = Duration::from_millis(10);
const DEADLINE: Duration = Duration::from_secs(60);

/// Measures only gc-daemon.
pub fn measure(testbed: &mut Testbed<'_>, plan: &Plan, results: &mut Results) -> Result<()> {
    for round in 1..=plan.rounds {
        plan.print_progress(&format!("ours: deletion of a namespace, round {round}"));
        let name = testbed.fresh_name();
        testbed.api().create_namespace(&name)?;
        create_workloads(testbed.api(), &name)?;
        let mut running = testbed.start_quiet(Contender::Ours)?;
        let (path, began) = (kinds::namespace().path("", &name), Instant::now());
        testbed.api().delete(&path, Propagation::Background)?;
        while testbed.api().get(&path)?.is_some() {
            ensure(began.elapsed() < DEADLINE, || format!("the namespace {name} is not deleted"))?;
            running.rest(POLL_INTERVAL)?;
        }
        results.add(ROW, Contender::Ours, began.elapsed().as_secs_f64());
    }
    Ok(())
}

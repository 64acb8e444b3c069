//! `kubectl gc undo` of generated workloads, beside the real controllers. A seed chooses a [`case::Case`]: a workload in
//! some state of its rollout, a neighbor whose selector also matches its pods, a way of deleting it, and a write at which
//! the rescue is interrupted. [`checks`] says what must hold afterwards.
//!
//! `ROLLOUTS=0..200 cargo xtask e2e --only generated_rollouts` plays other seeds than the default ones.

mod case;
mod checks;
mod interrupter;
mod kubelet;
mod lab;
mod observed;
mod play;

use std::env;

use self::case::Case;
use self::lab::Lab;
use crate::e2e::scenario::{Scenario, own};
use crate::e2e::world::World;
use crate::support::chart::find_helm;
use crate::support::dirs;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::skip::skip;
use crate::support::threads::in_parallel;

pub const SCENARIOS: &[Scenario] =
    &[own("generated_rollouts", run).only_on_rig("it starts its own API server").not_for_reference()];

/// These have each kind, each way back, both installers, and an interruption with and without a second run.
const DEFAULT_SEEDS: [u64; 9] = [1, 2, 9, 13, 15, 22, 25, 75, 174];
/// A seed waits most of the time.
const SEEDS_AT_ONCE: usize = 8;

fn run(world: &mut World<'_>) -> Result<()> {
    let Some(helm) = find_helm() else { return skip("helm", "the undo of generated workloads") };
    let seeds = seeds()?;
    let lab = Lab::start(world.flags(), helm)?;
    let outcomes = in_parallel(SEEDS_AT_ONCE, seeds.len(), |index| {
        let case = Case::new(seeds[index]);
        let outcome = play::play(&lab, &case);
        let summary = outcome.as_ref().map_or_else(|_| "FAILED".into(), ToString::to_string);
        println!("{case:?}: {summary}");
        Ok(outcome.err().map(|failure| format!("{case:?}: {failure}")))
    })?;
    let failures = Vec::from_iter(outcomes.into_iter().flatten());
    if !failures.is_empty() {
        dirs::keep();
    }
    ensure(failures.is_empty(), || {
        format!("{} of {} seeds failed\n\n{}", failures.len(), seeds.len(), failures.join("\n\n"))
    })
}

fn seeds() -> Result<Vec<u64>> {
    let Ok(range) = env::var("ROLLOUTS") else { return Ok(DEFAULT_SEEDS.into()) };
    let bounds = range.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    let bounds =
        bounds.ok_or_else(|| Failure::new(format!("ROLLOUTS={range} is no range such as 0..200")))?;
    Ok(bounds.collect())
}

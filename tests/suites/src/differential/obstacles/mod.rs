//! Random histories with *obstacles*: admission refuses the writes to one object, an owner's API answers 503, and an
//! operator creates dependents or puts references back while their owner terminates.
//!
//! The results depend on when each collector retries, so the rule has one side: gc-daemon deletes nothing that
//! kube-controller-manager keeps. Only without Orphan and without a lasting refusal must both keep the same objects.

mod aggregated;
mod generate;
mod migration;
mod play;

use std::ops::Range;
use std::time::{Duration, Instant};

use gc_client::Propagation;

use crate::support::api::Api;
use crate::support::failure::{Result, ensure};
use crate::support::interrupt;
use aggregated::Aggregated;
use generate::{History, ROUNDS, Step};
use play::Play;

const HISTORIES_PER_BATCH: usize = 50;
/// The time that the collectors get after each round.
const PAUSE: Duration = Duration::from_secs(2);
/// The collectors can wait for as long as an obstacle has lasted before they retry, at each level of a cascade.
const DEADLINE: Duration = Duration::from_secs(120);

pub struct Obstacles<'a> {
    /// The server of kube-controller-manager, and that of gc-daemon.
    apis: &'a [Api; 2],
    aggregated: Aggregated,
    seeds: Vec<u64>,
}

/// One history on both servers.
struct Comparison<'a> {
    history: History,
    reference: Play<'a>,
    ours: Play<'a>,
}

impl<'a> Obstacles<'a> {
    /// Call this before the collectors start, so that their first discovery finds the aggregated API.
    pub fn prepare(apis: &'a [Api; 2], seeds: Range<u64>) -> Result<Obstacles<'a>> {
        for api in apis {
            api.create_manifests(include_str!("admission.yaml"))?;
        }
        let aggregated = Aggregated::start(apis, seeds.clone().map(play::namespace).collect())?;
        Ok(Obstacles { apis, aggregated, seeds: seeds.collect() })
    }

    pub fn run(&self) -> Result<()> {
        let mut failed = 0;
        for seeds in self.seeds.chunks(HISTORIES_PER_BATCH) {
            failed += self.run_batch(seeds)?;
        }
        ensure(failed == 0, || format!("{failed} checks of histories with obstacles have failed"))?;
        println!("ok {} histories with obstacles", self.seeds.len());
        Ok(())
    }

    /// Returns the number of failed checks.
    fn run_batch(&self, seeds: &[u64]) -> Result<usize> {
        let [reference, ours] = self.apis;
        let mut batch = Vec::new();
        for &seed in seeds {
            batch.push(Comparison {
                history: History::new(seed),
                reference: Play::begin(reference, play::namespace(seed))?,
                ours: Play::begin(ours, play::namespace(seed))?,
            });
        }
        for round in 0..ROUNDS {
            self.play(&mut batch, |history| &history.rounds[round])?;
        }
        let hanging = check(&batch, Comparison::hang)?;
        self.aggregated.recover();
        self.play(&mut batch, |history| &history.ending)?;
        let mut different = check(&batch, Comparison::difference)?;
        if different == 0 {
            // A retry can have deleted an object while the check waited for other histories.
            different = check(&batch, Comparison::difference)?;
        }
        Ok(hanging + different)
    }

    fn play(&self, batch: &mut [Comparison<'_>], steps: impl Fn(&History) -> &[Step]) -> Result<()> {
        for comparison in batch {
            for step in steps(&comparison.history) {
                comparison.ours.execute(step, &self.aggregated)?;
                comparison.reference.execute(step, &self.aggregated)?;
            }
        }
        interrupt::sleep(PAUSE)
    }
}

impl Comparison<'_> {
    fn hang(&self) -> Result<Option<String>> {
        let hangs = !self.history.has_refusal() && self.ours.is_orphaning()?;
        Ok(hangs.then(|| "the owner is still orphaning, although no write is refused".into()))
    }

    fn difference(&self) -> Result<Option<String>> {
        let reference = self.reference.kept()?;
        let ours = self.ours.kept()?;
        let may_keep_more = self.history.policy == Propagation::Orphan || self.history.ending.is_empty();
        let is_right = if may_keep_more { ours.is_superset(&reference) } else { ours == reference };
        Ok((!is_right).then(|| format!("the reference keeps {reference:?}, and ours {ours:?}")))
    }
}

/// Waits until no history has a `problem`. Prints those that still have one at the deadline, and returns their number.
fn check<'a>(
    batch: &[Comparison<'a>],
    problem: impl Fn(&Comparison<'a>) -> Result<Option<String>>,
) -> Result<usize> {
    let deadline = Instant::now() + DEADLINE;
    let mut failed = 0;
    for comparison in batch {
        while let Some(problem) = problem(comparison)? {
            if deadline < Instant::now() {
                print_failure(&comparison.history, &problem);
                failed += 1;
                break;
            }
            interrupt::sleep(Duration::from_secs(1))?;
        }
    }
    Ok(failed)
}

fn print_failure(history: &History, problem: &str) {
    println!("FAILED seed {} with obstacles: {problem}", history.seed);
    for step in history.rounds.iter().flatten().chain(&history.ending) {
        println!("  {step:?}");
    }
    println!("again: cargo xtask differential --from {} --histories 1\n", history.seed);
}

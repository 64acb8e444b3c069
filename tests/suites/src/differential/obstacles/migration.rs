//! Histories during a migration: both collectors run at once, or one replaces the other. Nothing may go that each of
//! them keeps alone.
//!
//! In each history, admission stops a deletion with Orphan, and the owner then gets late dependents. Only gc-daemon
//! reads the orphan record, so these are lost if gc-daemon leaves them to the record.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use gc_client::Propagation::{Background, Foreground, Orphan};
use gc_tests::random::Random;

use super::generate::{OWNER, SECOND_OWNER, Step, spec};
use super::play::Play;
use super::{DEADLINE, Obstacles, PAUSE};
use crate::differential::pair::Pair;
use crate::differential::side::NO_RATE_LIMIT;
use crate::support::api::Api;
use crate::support::collector::Collector;
use crate::support::failure::{Result, ensure};
use crate::support::interrupt;
use crate::support::poll::{Poll, eventually};

/// One of this many seeds has such a history. More would use up kube-controller-manager's limit on retries.
const SEEDS_PER_HISTORY: u64 = 5;
const HISTORIES_PER_BATCH: usize = 8;
/// The dependent whose release is refused.
const REFUSED: usize = 2;
/// Several retries of either collector fit into this time.
const RETRY_DEADLINE: Duration = Duration::from_secs(45);

#[derive(Debug)]
struct History {
    seed: u64,
    setup: Vec<Step>,
    late: Vec<Step>,
    ending: Ending,
}

#[derive(Debug)]
enum Ending {
    /// The obstacle goes, and a collector removes the finalizer.
    Repair(Step),
    /// After a retry of the collector, the user ends the deletion by force. During a replacement, no collector runs at
    /// that moment.
    Force(Step),
}

/// One history on one server.
struct Run<'a> {
    history: &'a History,
    play: Play<'a>,
}

impl History {
    fn new(seed: u64) -> History {
        let random = &mut Random::new(seed);
        let mut setup = Vec::new();
        for owners in [vec![], vec![], vec![OWNER], vec![OWNER]] {
            setup.push(Step::Create(spec(random, owners)));
        }
        setup.push(Step::Refuse(REFUSED, "UPDATE"));
        let mut late = Vec::new();
        for _ in 0..3 + random.below(4) {
            let owners = if random.below(4) == 0 { vec![OWNER, SECOND_OWNER] } else { vec![OWNER] };
            late.push(Step::Create(spec(random, owners)));
        }
        let ending = match seed / SEEDS_PER_HISTORY % 6 {
            0 | 4 => Ending::Repair(Step::Allow(REFUSED)),
            1 => Ending::Force(Step::Delete(OWNER, Background)),
            2 => Ending::Repair(Step::Delete(REFUSED, Background)),
            3 => Ending::Force(Step::RemoveFinalizers),
            _ => Ending::Force(Step::Delete(OWNER, Foreground)),
        };
        History { seed, setup, late, ending }
    }
}

impl Obstacles<'_> {
    /// Stops the collectors of `pair`, and starts others. Call this on the main thread.
    pub fn run_migrations(&self, pair: &mut Pair, daemon: &Path) -> Result<()> {
        pair.left.supervisor.kill();
        pair.right.supervisor.kill();
        let seeds = self.seeds.iter().copied().filter(|seed| seed.is_multiple_of(SEEDS_PER_HISTORY));
        let histories: Vec<History> = seeds.map(History::new).collect();
        let mut failed = 0;
        for batch in histories.chunks(HISTORIES_PER_BATCH) {
            failed += self.compare_migrations(pair, daemon, batch)?;
        }
        ensure(failed == 0, || format!("{failed} checks of migrations have failed"))?;
        println!("ok {} histories during a migration", histories.len());
        Ok(())
    }

    /// Returns the number of failed checks.
    fn compare_migrations(&self, pair: &Pair, daemon: &Path, histories: &[History]) -> Result<usize> {
        let [left, right] = self.apis;

        // The histories that span a replacement begin beside those that each collector plays alone.
        let first = [pair.left.start_reference(&NO_RATE_LIMIT)?, pair.right.start_daemon(daemon)?];
        let mut runs = [
            begin(left, "alone", histories)?,
            begin(right, "alone", histories)?,
            begin(left, "replaced", histories)?,
            begin(right, "replaced", histories)?,
        ];
        self.play_until_retry(&mut runs)?;
        let (alone, replaced) = runs.split_at_mut(2);
        self.force(alone)?;
        settle(alone)?;
        let mut must_stay = Vec::new();
        for (reference, ours) in alone[0].iter().zip(&alone[1]) {
            must_stay.push(&reference.play.kept()? & &ours.play.kept()?);
        }

        stop(first)?;
        self.force(replaced)?;
        let second = [pair.left.start_daemon(daemon)?, pair.right.start_reference(&NO_RATE_LIMIT)?];
        settle(replaced)?;
        let mut failed = count_losses("gc-daemon replaces the reference", &replaced[0], &must_stay)?;
        failed += count_losses("the reference replaces gc-daemon", &replaced[1], &must_stay)?;

        let beside = pair.right.start_daemon(daemon)?;
        let mut both = [begin(right, "both", histories)?];
        self.play_until_retry(&mut both)?;
        self.force(&mut both)?;
        settle(&both)?;
        failed += count_losses("both run", &both[0], &must_stay)?;
        stop(second.into_iter().chain([beside]))?;
        Ok(failed)
    }

    fn play_until_retry(&self, runs: &mut [Vec<Run<'_>>]) -> Result<()> {
        self.play_round(runs, |history| &history.setup)?;
        self.play_round(runs, |_| &[Step::Delete(OWNER, Orphan)])?;
        // The back-off grows meanwhile, so that the repair usually comes before the next retry.
        interrupt::sleep(2 * PAUSE)?;
        self.play_round(runs, |history| &history.late)?;
        self.play_round(runs, |history| match &history.ending {
            Ending::Repair(step) => std::slice::from_ref(step),
            Ending::Force(_) => &[],
        })?;
        // A collector that never releases the late dependents is judged by what is lost afterwards.
        let deadline = Instant::now() + RETRY_DEADLINE;
        for run in runs.iter().flatten() {
            while run.play.dependents()?.iter().any(|it| *it != REFUSED) && Instant::now() < deadline {
                interrupt::sleep(Duration::from_millis(500))?;
            }
        }
        Ok(())
    }

    fn force(&self, runs: &mut [Vec<Run<'_>>]) -> Result<()> {
        for Run { history, play } in runs.iter_mut().flatten() {
            if let Ending::Force(step) = &history.ending {
                // Only gc-daemon keeps the refused dependent, so it is not compared, and may go at once.
                play.execute(step, &self.aggregated)?;
                play.execute(&Step::Delete(REFUSED, Background), &self.aggregated)?;
            }
        }
        Ok(())
    }

    fn play_round(&self, runs: &mut [Vec<Run<'_>>], steps: fn(&History) -> &[Step]) -> Result<()> {
        for Run { history, play } in runs.iter_mut().flatten() {
            for step in steps(history) {
                play.execute(step, &self.aggregated)?;
            }
        }
        interrupt::sleep(PAUSE)
    }
}

fn begin<'a>(api: &'a Api, prefix: &str, histories: &'a [History]) -> Result<Vec<Run<'a>>> {
    let mut runs = Vec::new();
    for history in histories {
        runs.push(Run { history, play: Play::begin(api, format!("{prefix}-{}", history.seed))? });
    }
    Ok(runs)
}

/// Waits until each dependent is released or deleted.
fn settle(runs: &[Vec<Run<'_>>]) -> Result<()> {
    for Run { history, play } in runs.iter().flatten() {
        eventually(&format!("no dependent is left in {history:?}"), DEADLINE, || {
            let left = play.dependents()?;
            Ok(if left.is_empty() { Poll::Done(()) } else { Poll::NotYet(format!("{left:?}")) })
        })?;
    }
    Ok(())
}

/// An orderly stop, in which gc-daemon gives up its Lease.
fn stop(collectors: impl IntoIterator<Item = Collector>) -> Result<()> {
    collectors.into_iter().try_for_each(|collector| collector.stop(DEADLINE))
}

/// Prints the histories that have lost an object, and returns their number.
fn count_losses(situation: &str, runs: &[Run<'_>], must_stay: &[BTreeSet<usize>]) -> Result<usize> {
    let mut failed = 0;
    for (Run { history, play }, must_stay) in runs.iter().zip(must_stay) {
        let lost = must_stay - &play.kept()?;
        if !lost.is_empty() {
            println!("FAILED seed {}: if {situation}, {lost:?} go, which each keeps alone", history.seed);
            println!("  {history:?}");
            println!("again: cargo xtask differential --from {} --histories 1\n", history.seed);
            failed += 1;
        }
    }
    Ok(failed)
}

//! Compares deletions while each write to a pod waits for a webhook with `failurePolicy: Ignore`: their time, and the
//! number of pods that an operator creates as replacements.

mod cases;
mod play;
mod tenant;

use std::time::Duration;

use gc_client::Propagation;

use self::cases::{Case, Story};
use self::play::{Played, play};
use crate::differential::pair::Pair;
use crate::support::failure::Result;
use crate::support::suite::Tally;

/// gc-daemon may take this many times as long as the reference.
const ORPHAN_RATIO_MAX: f64 = 1.2;
/// With Background, it leaves a quarter of its workers to other namespaces.
const BACKGROUND_RATIO_MAX: f64 = 1.5;
/// The time that a deletion in a namespace without the webhook may take.
const BYSTANDER_MAX: Duration = Duration::from_secs(3);
const STOP_DEADLINE: Duration = Duration::from_secs(60);

/// Prints one line for each case whose description contains `filter`. Replaces the collectors of `pair`.
pub fn run(pair: &mut Pair, filter: &str, tally: &mut Tally) -> Result<()> {
    let Some(daemon) = pair.right.supervisor.launcher.daemon() else { return Ok(()) };
    pair.left.supervisor.kill();
    pair.right.supervisor.kill();
    pair.both(|side| side.api().create_manifests(include_str!("../obstacles/admission.yaml")))?;
    let _reference = pair.left.start_reference(&[])?;
    for (number, case) in cases::all().iter().enumerate() {
        if !case.to_string().contains(filter) {
            continue;
        }
        // A new process has learned nothing from the previous case.
        let collector = pair.right.start_daemon(&daemon)?;
        let (reference, ours) = pair.both(|side| play(side.api(), &format!("webhook-{number}"), case))?;
        collector.stop(STOP_DEADLINE)?;
        let problem = problem(case, &reference, &ours);
        tally.add(problem.is_none());
        match problem {
            None => println!("ok {case}: {ours}, with the reference {reference}"),
            Some(problem) => println!("FAILED {case}: {ours}, with the reference {reference}: {problem}"),
        }
    }
    Ok(())
}

fn problem(case: &Case, reference: &Played, ours: &Played) -> Option<&'static str> {
    if 0 < ours.lost {
        return Some("orphaned pods were deleted");
    }
    // A race decides whether the operator sees the last releases while their owner still exists.
    if reference.created + case.owners * case.pods < ours.created {
        return Some("too many new pods");
    }
    // An intended difference: gc-daemon releases the pods that appear meanwhile, where the reference deletes them.
    let second_round = if 0 < ours.created { case.delay } else { Duration::ZERO };
    let time_max = match (case.story, case.policy) {
        (Story::RefusedPod | Story::ChangingOwner, _) => return None,
        (Story::Bystander, _) => BYSTANDER_MAX,
        (_, Propagation::Orphan) => {
            reference.time.mul_f64(ORPHAN_RATIO_MAX) + second_round + play::POLL_INTERVAL
        }
        _ => reference.time.mul_f64(BACKGROUND_RATIO_MAX),
    };
    (time_max < ours.time).then_some("too slow")
}

//! Compares deletions while each write to a pod waits for a webhook with `failurePolicy: Ignore`: their time, and the
//! number of pods that an operator creates as replacements. Then compares deletions whose writes fail, or
//! get a 429, and the load of new connections on a busy server.

mod access;
mod cases;
mod failures;
mod gateway;
mod handshakes;
mod outages;
mod overload;
mod play;
mod tenant;

use std::path::Path;
use std::time::Duration;

use self::cases::{Case, Story};
use self::play::{Played, Restart, play};
use crate::differential::pair::Pair;
use crate::differential::side::Side;
use crate::support::collector::Collector;
use crate::support::failure::Result;
use crate::support::suite::Tally;

/// gc-daemon may take this many times as long as the reference.
const TIME_RATIO_MAX: f64 = 1.2;
/// While an owner is stuck, its operator may create this many times the pods that it creates with the reference.
const STUCK_RATIO_MAX: usize = 2;
/// The time that a deletion in a namespace without the webhook may take.
const BYSTANDER_MAX: Duration = Duration::from_secs(3);
/// If more namespaces wait for the webhook than writes may be in flight, that deletion can wait for this many calls.
const CROWDED_BYSTANDER_CALLS: u32 = 2;
/// The writes in flight with the default flags.
const WRITES_MAX: usize = 35;
const STOP_DEADLINE: Duration = Duration::from_secs(60);

/// Prints one line for each case whose description contains `filter`. Replaces the collectors of `pair`.
pub fn run(pair: &mut Pair, filter: &str, tally: &mut Tally) -> Result<()> {
    let Some(daemon) = pair.right.supervisor.launcher.daemon() else { return Ok(()) };
    pair.left.supervisor.kill();
    pair.right.supervisor.kill();
    pair.both(|side| side.api().create_manifests(include_str!("../obstacles/admission.yaml")))?;
    let side_of_daemon = pair.right.name;
    for (number, case) in cases::all().iter().enumerate() {
        if !case.to_string().contains(filter) {
            continue;
        }
        let (reference, ours) = pair.both(|side| {
            let daemon = (side.name == side_of_daemon).then_some(daemon.as_path());
            with_new_collector(side, daemon, |restart| {
                play(side.api(), &format!("webhook-{number}"), case, restart)
            })
        })?;
        let problem = problem(case, &reference, &ours);
        tally.add(problem.is_none());
        match problem {
            None => println!("ok {case}: {ours}, with the reference {reference}"),
            Some(problem) => println!("FAILED {case}: {ours}, with the reference {reference}: {problem}"),
        }
    }
    for (number, failure) in failures::ALL.iter().chain(&outages::ALL).enumerate() {
        if !failure.description.contains(filter) {
            continue;
        }
        let (reference, ours) = pair.both(|side| {
            let daemon = (side.name == side_of_daemon).then_some(daemon.as_path());
            with_new_collector(side, daemon, |_| (failure.play)(side.api(), &format!("failure-{number}")))
        })?;
        tally.add(failure.judge(reference, ours, TIME_RATIO_MAX));
    }
    for (number, case) in access::ALL.iter().enumerate().filter(|(_, case)| case.description.contains(filter))
    {
        let (reference, ours) = pair.both(|side| {
            let daemon = (side.name == side_of_daemon).then_some(daemon.as_path());
            with_new_collector(side, daemon, |_| (case.play)(side, &format!("access-{number}")))
        })?;
        tally.add(case.judge(reference, ours, TIME_RATIO_MAX));
    }
    for (number, overload) in overload::ALL.iter().enumerate() {
        if !overload.description.contains(filter) {
            continue;
        }
        let (reference, ours) = pair.both(|side| {
            let daemon = (side.name == side_of_daemon).then_some(daemon.as_path());
            with_new_collector(side, daemon, |_| (overload.play)(side.api(), &format!("overload-{number}")))
        })?;
        tally.add(judge_times(overload.description, reference, ours));
    }
    if gateway::DESCRIPTION.contains(filter) {
        let (reference, ours) =
            pair.both(|side| gateway::play(side, (side.name == side_of_daemon).then_some(daemon.as_path())))?;
        tally.add(judge_times(gateway::DESCRIPTION, reference, ours));
    }
    if handshakes::DESCRIPTION.contains(filter) {
        let (reference, ours) = pair
            .both(|side| handshakes::play(side, (side.name == side_of_daemon).then_some(daemon.as_path())))?;
        let has_passed = ours.longest_wait <= handshakes::WAIT_MAX;
        tally.add(has_passed);
        let verdict = if has_passed { "ok" } else { "FAILED" };
        println!("{verdict} {}: {ours}; with the reference {reference}", handshakes::DESCRIPTION);
    }
    Ok(())
}

/// Prints one line with both times, and returns whether ours is good enough.
fn judge_times(description: &str, reference: Duration, ours: Duration) -> bool {
    let has_passed = ours <= reference.mul_f64(TIME_RATIO_MAX) + play::POLL_INTERVAL;
    let verdict = if has_passed { "ok" } else { "FAILED" };
    println!("{verdict} {description}: {ours:.1?}, with the reference {reference:.1?}");
    has_passed
}

/// A new process has learned nothing from the previous case. Without `daemon`, the reference collects.
fn with_new_collector<T>(
    side: &Side,
    daemon: Option<&Path>,
    play: impl FnOnce(Restart<'_>) -> Result<T>,
) -> Result<T> {
    let start = || daemon.map_or_else(|| side.start_reference(&[]), |daemon| side.start_daemon(daemon));
    let mut collector = Some(start()?);
    let mut restart = || {
        stop(collector.take())?;
        collector = Some(start()?);
        Ok(())
    };
    let played = play(&mut restart)?;
    stop(collector)?;
    Ok(played)
}

fn stop(collector: Option<Collector>) -> Result<()> {
    collector.map_or(Ok(()), |collector| collector.stop(STOP_DEADLINE))
}

fn problem(case: &Case, reference: &Played, ours: &Played) -> Option<&'static str> {
    if 0 < ours.lost {
        return Some("orphaned pods were deleted");
    }
    if case.story.is_stuck() {
        return (STUCK_RATIO_MAX * reference.created < ours.created).then_some("too many new pods");
    }
    // A race decides whether the operator sees the last releases while their owner still exists.
    if reference.created + case.owners * case.pods < ours.created {
        return Some("too many new pods");
    }
    // An intended difference: gc-daemon releases the pods that appear meanwhile, where the reference deletes them.
    let second_round = if 0 < ours.created { case.delay } else { Duration::ZERO };
    let time_max = match case.story {
        Story::Bystander if WRITES_MAX <= case.namespaces => {
            case.delay * CROWDED_BYSTANDER_CALLS + BYSTANDER_MAX
        }
        Story::Bystander => BYSTANDER_MAX,
        _ => reference.time.mul_f64(TIME_RATIO_MAX) + second_round + play::POLL_INTERVAL,
    };
    (time_max < ours.time).then_some("too slow")
}

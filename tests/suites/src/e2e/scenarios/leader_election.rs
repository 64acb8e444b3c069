//! Several instances, of which only the leader writes (R3).

use std::time::{Duration, Instant};

use crate::e2e::world::{DEADLINE, World};
use crate::support::collector::Collector;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::interrupt::sleep;
use crate::support::kinds;
use crate::support::poll::Poll;

/// Short durations, so that the Lease expires quickly.
const ELECTION_S: [(&str, u32); 3] = [("lease-duration", 6), ("renew-deadline", 4), ("retry-period", 1)];
/// Outside the rig, one request can take seconds. All durations grow by this factor there, so the deadlines still tell
/// a released Lease from an expired one.
const SLOW_FACTOR: u32 = 5;
/// The takeover deadline after a graceful shutdown. It is short enough to detect a leader that does not release its
/// Lease, because the takeover would then take at least 5 s.
const TAKEN_OVER_AFTER_RELEASE: Duration = Duration::from_secs(4);
/// The takeover deadline after a crash of the leader: the Lease duration plus a margin for a busy machine.
const TAKEN_OVER_AFTER_CRASH: Duration = Duration::from_secs(10);

/// The page that says whether an instance is the leader.
const ROLE: &str = "/readyz?verbose";
const LEADS: &str = "this instance is the leader";
const ON_STANDBY: &str = "on standby, ";

pub fn takes_over(world: &mut World<'_>) -> Result<()> {
    let first = start(world, LEADS)?;
    let second = start(world, ON_STANDBY)?;
    let stopped = Instant::now();
    first.terminate(DEADLINE)?;
    garbage_is_collected(world, "after-release", stopped, TAKEN_OVER_AFTER_RELEASE)?;

    let third = start(world, ON_STANDBY)?;
    let stopped = Instant::now();
    second.kill();
    garbage_is_collected(world, "after-crash", stopped, TAKEN_OVER_AFTER_CRASH)?;

    let fourth = start(world, ON_STANDBY)?;
    third.process.signal("STOP")?;
    wait_after_expiry(world, &fourth, LEADS)?;
    let fifth = start(world, ON_STANDBY)?;
    // Pause the new leader too, so that no instance may write. When the former leader resumes, it must not delete the
    // garbage.
    fourth.process.signal("STOP")?;
    let garbage = world.garbage(&kinds::config_map(), "after-pause").create()?;
    third.process.signal("CONT")?;
    wait_after_expiry(world, &third, ON_STANDBY)?;
    sleep(Duration::from_secs(2) * factor(world))?;
    if garbage.state(world.api())?.is_none() {
        return Err(Failure::new("the former leader has deleted an object after its pause"));
    }
    fourth.process.signal("CONT")?;
    world.all_gone(&[&garbage])?;
    // The leader gives up the Lease, so that later scenarios need not wait for it.
    [fifth, third, fourth].into_iter().try_for_each(|instance| instance.terminate(DEADLINE))
}

/// Waits until `instance` is ready and has this role. When the Lease expires, the instance knows of no leader until it
/// reads the Lease again, so it may report for a moment that it is not ready.
fn wait_after_expiry(world: &mut World<'_>, instance: &Collector, role: &str) -> Result<()> {
    world.eventually(&format!("{ROLE} says {role:?}"), |_| {
        Ok(match instance.page(ROLE) {
            Ok(page) if page.contains(role) => Poll::Done(()),
            Ok(page) => Poll::NotYet(page),
            Err(failure) => Poll::NotYet(failure.to_string()),
        })
    })
}

fn factor(world: &World<'_>) -> u32 {
    if world.cluster().as_rig().is_ok() { 1 } else { SLOW_FACTOR }
}

/// Starts an instance with these other `flags` that renews its Lease often.
pub(super) fn start_candidate(world: &mut World<'_>, flags: &[&str]) -> Result<Collector> {
    let [lease, renew, retry] =
        ELECTION_S.map(|(flag, seconds)| format!("--leader-elect-{flag}={}s", seconds * factor(world)));
    world.start_instance(&[&["--leader-elect", &lease, &renew, &retry], flags].concat())
}

fn start(world: &mut World<'_>, role: &str) -> Result<Collector> {
    let instance = start_candidate(world, &[])?;
    world.wait_for_instance_page(&instance, ROLE, role)?;
    Ok(instance)
}

fn garbage_is_collected(world: &mut World<'_>, name: &str, since: Instant, limit: Duration) -> Result<()> {
    let garbage = world.garbage(&kinds::config_map(), name).create()?;
    world.all_gone(&[&garbage])?;
    let took = since.elapsed();
    ensure(took <= limit * factor(world), || format!("another instance took over after {took:?}"))
}

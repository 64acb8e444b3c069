//! Several instances, of which only the leader writes (R3).

use std::time::{Duration, Instant};

use crate::collector::Collector;
use crate::e2e::object::Object;
use crate::e2e::world::{DEADLINE, World};
use crate::failure::Failure;
use crate::interrupt::sleep;
use crate::kinds;
use crate::poll::Poll;

/// Short durations, so that the Lease expires quickly.
const ELECTION: [&str; 4] = [
    "--leader-elect",
    "--leader-elect-lease-duration=6s",
    "--leader-elect-renew-deadline=4s",
    "--leader-elect-retry-period=1s",
];
/// The takeover deadline after a graceful shutdown. It is short enough to detect a leader that does not release its
/// Lease, because the takeover would then take at least 5 s.
const TAKEN_OVER_AFTER_RELEASE: Duration = Duration::from_secs(4);
/// The takeover deadline after a crash of the leader: the Lease duration plus a margin for a busy machine.
const TAKEN_OVER_AFTER_CRASH: Duration = Duration::from_secs(10);

const LEADS: &str = "this instance is the leader";
const ON_STANDBY: &str = "on standby, ";

pub fn takes_over(world: &mut World<'_>) -> Result<(), Failure> {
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
    third.process().signal("STOP")?;
    wait_for_role(world, &fourth, LEADS)?;
    let fifth = start(world, ON_STANDBY)?;
    // Pause the new leader too, so that no instance may write. When the former leader resumes, it must not delete the
    // garbage.
    fourth.process().signal("STOP")?;
    let garbage = garbage(world, "after-pause")?;
    third.process().signal("CONT")?;
    wait_for_role(world, &third, ON_STANDBY)?;
    sleep(Duration::from_secs(2))?;
    if world.state(&garbage)?.is_none() {
        return Err(Failure::new("the former leader has deleted an object after its pause"));
    }
    fourth.process().signal("CONT")?;
    world.all_gone(&[&garbage])?;
    fifth.kill();
    Ok(())
}

fn start(world: &mut World<'_>, role: &str) -> Result<Collector, Failure> {
    let instance = world.start_instance(&ELECTION)?;
    wait_for_role(world, &instance, role)?;
    Ok(instance)
}

fn wait_for_role(world: &mut World<'_>, instance: &Collector, role: &str) -> Result<(), Failure> {
    world.eventually(&format!("an instance says {role:?}"), |_| {
        let page = instance.page("/readyz?verbose")?;
        Ok(if page.contains(role) { Poll::Done(()) } else { Poll::NotYet(page) })
    })
}

fn garbage(world: &mut World<'_>, name: &str) -> Result<Object, Failure> {
    let nobody = Object::nonexistent(&kinds::config_map(), world.namespace());
    world.config_map(name).owner(&nobody).create()
}

fn garbage_is_collected(
    world: &mut World<'_>,
    name: &str,
    since: Instant,
    limit: Duration,
) -> Result<(), Failure> {
    let garbage = garbage(world, name)?;
    world.all_gone(&[&garbage])?;
    let took = since.elapsed();
    if took <= limit {
        Ok(())
    } else {
        Err(Failure::new(format!("another instance took over after {took:?}")))
    }
}

//! The two questions that workers ask. The other files test each mechanism behind the answers.

use std::time::Duration;

use gc_api::{Outcome, Target, Why};
use gc_fair::{
    Decision, Ending, Job, LATE_AFTER, NextRun, RequestEnd, RetryGroup, Schedule, Scheduler, Work,
};

const NOW: Duration = Duration::ZERO;
const SECOND: Duration = Duration::from_secs(1);

fn pod() -> Target {
    Target { resource: Default::default(), namespace: "shop".into(), name: "web".into() }
}

fn finished() -> Ending {
    Ending::new(Outcome::Forget(Why::LeftGraph), None)
}

fn failed_write(retry_after: Option<Duration>) -> Ending {
    let outcome =
        retry_after.map_or(Outcome::Retry("500".into()), |delay| Outcome::RetryAfter(delay, "429".into()));
    let Ending::Failed(mut failure) = Ending::new(outcome, retry_after) else { panic!("it has failed") };
    failure.retry_group = Some(RetryGroup { resource: 0, namespace: 0 });
    Ending::Failed(failure)
}

fn after(scheduler: &mut Scheduler<u32>, object: u32, ending: &Ending, retries: u32) -> Schedule<u32> {
    scheduler.after_attempt(Job::Delete, &object, ending, retries, |_| true, NOW)
}

#[test]
fn d14_each_ending_has_its_next_run() {
    for (ending, next_run) in [
        (finished(), NextRun::Never),
        (Ending::new(Outcome::RetryAfter(SECOND, "held".into()), None), NextRun::After(SECOND)),
        (Ending::Blocked(SECOND, "full".into()), NextRun::After(SECOND)),
        (Ending::Polled("unwatched".into()), NextRun::RetryByQueue),
        (Ending::new(Outcome::Retry("403".into()), None), NextRun::RetryByQueue),
        (failed_write(None), NextRun::RetryAfter(Duration::from_millis(5))),
        (failed_write(Some(SECOND)), NextRun::RetryAfter(SECOND)),
    ] {
        assert_eq!(after(&mut Scheduler::new(20, 80), 1, &ending, 0).next_run, next_run, "{ending}");
    }
}

#[test]
fn s1_polls_do_not_count_as_failures() {
    let mut scheduler = Scheduler::new(20, 80);
    after(&mut scheduler, 1, &Ending::Polled("unwatched".into()), 6);
    assert_eq!(after(&mut scheduler, 1, &failed_write(None), 7).attempts, 1);
    after(&mut scheduler, 1, &finished(), 8);
    assert_eq!(after(&mut scheduler, 1, &failed_write(None), 2).attempts, 3);
}

#[test]
fn d14_recovery_wakes_only_its_own_queue() {
    let mut scheduler = Scheduler::new(20, 80);
    after(&mut scheduler, 1, &failed_write(None), 0);
    after(&mut scheduler, 2, &failed_write(None), 0);
    scheduler.after_attempt(Job::Orphan, &3, &failed_write(None), 0, |_| true, NOW);
    assert_eq!(after(&mut scheduler, 1, &finished(), 1).woken, [2]);
}

#[test]
fn f1_blocked_write_is_woken_by_a_free_slot() {
    let mut scheduler = Scheduler::new(1, 1);
    let target = pod();
    let first = Work::WriteSlot(&target, &1);
    let second = Work::WriteSlot(&target, &2);
    let Decision::Start(permit) = scheduler.admit(&first, NOW, NOW) else { panic!("the slot is free") };
    let Decision::Wait(wait) = scheduler.admit(&second, NOW, NOW) else { panic!("the worker waits first") };
    assert!(matches!(scheduler.admit(&second, NOW, wait), Decision::Postpone(_)));
    assert!(after(&mut scheduler, 2, &Ending::Blocked(SECOND, "full".into()), 0).woken.is_empty());

    scheduler.finish(&first, permit, RequestEnd::Answered, SECOND);
    assert_eq!(after(&mut scheduler, 1, &finished(), 0).woken, [2]);
}

#[test]
fn f1_broken_resource_postpones_reads_but_no_writes() {
    let mut scheduler = Scheduler::<u32>::new(20, 80);
    let target = pod();
    let read = Work::Read(&target);
    let Decision::Start(permit) = scheduler.admit(&read, NOW, NOW) else { panic!("nothing is known yet") };
    let timed_out = permit.timeout;
    scheduler.finish(&read, permit, RequestEnd::Failed, timed_out);
    assert!(matches!(scheduler.admit(&read, timed_out, timed_out), Decision::Postpone(_)));
    assert!(matches!(scheduler.admit(&Work::Write(&target), timed_out, timed_out), Decision::Start(_)));
    assert_eq!(scheduler.broken_resources(timed_out), 1);
}

#[test]
fn d15_concurrent_reads_of_one_owner_are_shared() {
    let mut scheduler = Scheduler::<u32>::new(20, 80);
    let read = Work::OwnerRead(pod());
    let other = Work::OwnerRead(Target { name: "other".into(), ..pod() });
    let Decision::Start(permit) = scheduler.admit(&read, NOW, NOW) else { panic!("nobody reads it yet") };
    assert!(matches!(scheduler.admit(&other, NOW, NOW), Decision::Start(_)));
    assert_eq!(scheduler.admit(&read, NOW, NOW), Decision::Wait(LATE_AFTER));

    let ended_at = LATE_AFTER / 2;
    scheduler.finish(&read, permit, RequestEnd::Answered, ended_at);
    assert!(matches!(scheduler.admit(&read, ended_at, ended_at), Decision::Start(it) if it.is_awaited()));
    let after_waiting = scheduler.admit(&read, NOW, ended_at);
    assert!(matches!(after_waiting, Decision::Start(it) if !it.is_awaited()), "it waits for no second read");
}

#[test]
fn f1_hanging_read_does_not_block_other_workers() {
    let mut scheduler = Scheduler::<u32>::new(20, 80);
    let read = Work::OwnerRead(pod());
    scheduler.admit(&read, NOW, NOW);
    assert!(matches!(scheduler.admit(&read, NOW, LATE_AFTER), Decision::Postpone(_)));
}

//! Which jobs the TTL engine tracks, and when it starts attempts to delete them.

use crate::world::{World, check, time_ms};
use expect_test::expect;
use gc_ttl::{Limits, Outcome, Verdict};

#[test]
fn t2_only_finished_jobs_with_a_ttl_wait() {
    check(expect![[r#"
        both job/done @ns uid=a Complete=12:00:00 ttl=10
        both job/failed @ns uid=b Failed=12:00:00 ttl=10
        both job/runs @ns uid=c ttl=10
        both job/no-ttl @ns uid=d Complete=12:00:00
        both job/deleted @ns uid=e Complete=12:00:00 ttl=10 deleting
        show
        > 12:00:00 ns/done Waiting, due 12:00:10; ns/failed Waiting, due 12:00:10
    "#]]);
}

#[test]
fn t3_missing_ttl_never_expires_and_0_at_once() {
    check(expect![[r#"
        both job/never @ns uid=a Complete=12:00:00
        both job/now @ns uid=b Complete=12:00:00 ttl=0
        until 31d 00:00:00
        > 12:00:00 ns/now: read -> b v1; delete b v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:00, lateness_ms: 0 }
        > 12:01:00 ns/now: read -> 404; = Gone(NotFound)
        > 12:03:00 ns/now: read -> 404; = Gone(NotFound)
    "#]]);
}

#[test]
fn t2_changed_ttl_takes_effect_at_once() {
    check(expect![[r#"
        both job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10
        12:00:05
        both job/pi @ns uid=u rv=2 Complete=12:00:00 ttl=3600
        show
        > 12:00:05 ns/pi Waiting, due 13:00:00
        both job/pi @ns uid=u rv=3 Complete=12:00:00 ttl=60
        show
        > 12:00:05 ns/pi Waiting, due 12:01:00
        both job/pi @ns uid=u rv=4 Complete=12:00:00
        show
        > 12:00:05 nothing waits
        until 12:10:00
        both job/pi @ns uid=u rv=5 Complete=12:00:00 ttl=60
        until 12:20:00
        > 12:10:00 ns/pi: read -> u v5; delete u v5 Foreground -> Deleted; = Deleted { due_ms: 12:01:00, lateness_ms: 540000 }
        > 12:11:00 ns/pi: read -> 404; = Gone(NotFound)
        > 12:13:00 ns/pi: read -> 404; = Gone(NotFound)
    "#]]);
}

#[test]
fn t2_ttl_changed_during_the_read_counts() {
    check(expect![[r#"
        // First, a watch shows a newer version than the read returns. Then, the watch is behind and shows an older one.
        seen job/a @ns uid=a rv=1 Complete=12:00:00 ttl=10
        live job/a @ns uid=a rv=2 Complete=12:00:00 ttl=3600
        after #1 both job/a @ns uid=a rv=3 Complete=12:00:00 ttl=30
        until 12:00:20
        > 12:00:10 ns/a: read -> a v2; = NotDue { due_ms: 13:00:00, again_ms: 13:00:00, ahead_ms: None }
        show
        > 12:00:20 ns/a Waiting, due 12:00:30
        until 12:01:00
        > 12:00:30 ns/a: read -> a v3; delete a v3 Foreground -> Deleted; = Deleted { due_ms: 12:00:30, lateness_ms: 0 }
        ---
        seen job/a @ns uid=a rv=1 Complete=12:00:00 ttl=10
        live job/a @ns uid=a rv=2 Complete=12:00:00 ttl=3600
        after #1 both job/a @ns uid=a rv=3 Complete=12:00:00 ttl=5
        until 12:00:20
        > 12:00:10 ns/a: read -> a v2; = NotDue { due_ms: 13:00:00, again_ms: 13:00:00, ahead_ms: None }
        > 12:00:10 ns/a: read -> a v3; delete a v3 Foreground -> Deleted; = Deleted { due_ms: 12:00:05, lateness_ms: 5000 }
        ---
        seen job/a @ns uid=a rv=1 Complete=12:00:00 ttl=10
        live job/a @ns uid=a rv=3 Complete=12:00:00 ttl=30
        after #1 seen job/a @ns uid=a rv=2 Complete=12:00:00 ttl=3600
        until 12:00:20
        > 12:00:10 ns/a: read -> a v3; = NotDue { due_ms: 12:00:30, again_ms: 12:00:30, ahead_ms: None }
        show
        > 12:00:20 ns/a Waiting, due 12:00:30
        until 12:01:00
        > 12:00:30 ns/a: read -> a v3; delete a v3 Foreground -> Deleted; = Deleted { due_ms: 12:00:30, lateness_ms: 0 }
        ---
        seen job/a @ns uid=a rv=1 Complete=12:00:00 ttl=10
        live job/a @ns uid=a rv=2 Complete=12:00:00
        after #1 both job/a @ns uid=a rv=3 Complete=12:00:00 ttl=30
        until 12:01:00
        > 12:00:10 ns/a: read -> a v2; = NotWaiting(NoTtl)
        > 12:00:30 ns/a: read -> a v3; delete a v3 Foreground -> Deleted; = Deleted { due_ms: 12:00:30, lateness_ms: 0 }
        ---
        both job/a @ns uid=a rv=1 Complete=12:00:00 ttl=10
        #1 timeout
        after #1 both job/a @ns uid=a rv=2 Complete=12:00:00
        until 12:01:00
        > 12:00:10 ns/a: read -> Failed("timed out"); = Failed("timed out")
        show
        > 12:01:00 nothing waits
    "#]]);
}

#[test]
fn t2_job_deleted_during_the_read_is_forgotten() {
    check(expect![[r#"
        both job/a @ns uid=a rv=1 Complete=12:00:00 ttl=10
        #1 timeout
        after #1 gone job/a @ns uid=a
        after #1 both job/a @ns uid=b rv=9 Complete=12:00:05 ttl=10
        until 12:00:14
        > 12:00:10 ns/a: read -> Failed("timed out"); = Failed("timed out")
        show
        > 12:00:14 ns/a Waiting, due 12:00:15
        until 12:01:00
        > 12:00:15 ns/a: read -> b v9; delete b v9 Foreground -> Deleted; = Deleted { due_ms: 12:00:15, lateness_ms: 0 }
    "#]]);
}

#[test]
fn t2_recreated_job_keeps_its_own_ttl() {
    check(expect![[r#"
        both job/pi @ns uid=old rv=1 Complete=12:00:00 ttl=10
        12:00:05
        both job/pi @ns uid=new rv=2 Complete=12:00:05 ttl=3600
        gone job/pi @ns uid=old
        until 12:30:00
        show
        > 12:30:00 ns/pi Waiting, due 13:00:05
    "#]]);
}

#[test]
fn t2_job_held_by_a_finalizer_is_deleted_once() {
    check(expect![[r#"
        both job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10 held
        until 12:00:11
        > 12:00:10 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 0 }
        watch
        show
        > 12:00:11 nothing waits
        until 5d 00:00:00
    "#]]);
}

#[test]
fn t2_unobserved_deletion_is_checked_again() {
    check(expect![[r#"
        // The server was restored from a backup and the job exists again, or the watch has failed without an error.
        both job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10
        until 12:00:11
        > 12:00:10 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 0 }
        live job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10
        show
        > 12:00:11 ns/pi Confirming, due 12:00:10, looked at 12:01:10
        until 12:02:00
        > 12:01:10 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 60000 }
    "#]]);
}

#[test]
fn t2_job_missing_in_a_list_is_forgotten() {
    check(expect![[r#"
        both job/stays @ns uid=a Complete=12:00:00 ttl=10
        both job/goes @ns uid=b Complete=12:00:00 ttl=10
        both vcjob/other-kind @ns uid=c phase=Completed since=12:00:00 ttl=10
        list
        seen job/stays @ns uid=a Complete=12:00:00 ttl=10
        seen job/new @ns uid=d Complete=12:00:00 ttl=10
        end
        show
        > 12:00:00 ns/new Waiting, due 12:00:10; ns/other-kind Waiting, due 12:00:10; ns/stays Waiting, due 12:00:10
        ---
        // An incomplete list proves nothing about the objects that it did not show.
        both job/a @ns uid=a Complete=12:00:00 ttl=10
        both job/b @ns uid=b Complete=12:00:00 ttl=10
        list
        seen job/a @ns uid=a Complete=12:00:00 ttl=10
        list
        seen job/a @ns uid=a Complete=12:00:00 ttl=10
        seen job/b @ns uid=b Complete=12:00:00 ttl=10
        end
        show
        > 12:00:00 ns/a Waiting, due 12:00:10; ns/b Waiting, due 12:00:10
    "#]]);
}

#[test]
fn t2_job_missing_in_a_list_is_not_retried() {
    check(expect![[r#"
        both job/a @ns uid=a Complete=12:00:00 ttl=10
        #1 timeout
        after #1 list
        after #1 end
        until 12:01:00
        > 12:00:10 ns/a: read -> Failed("timed out"); = Failed("timed out")
        show
        > 12:01:00 nothing waits
        ---
        // If the job is observed again before its attempt ends, it is retried.
        both job/a @ns uid=a Complete=12:00:00 ttl=10
        #1 timeout
        after #1 list
        after #1 end
        after #1 seen job/a @ns uid=a Complete=12:00:00 ttl=10
        until 12:00:11
        > 12:00:10 ns/a: read -> Failed("timed out"); = Failed("timed out")
        > 12:00:10.200 ns/a: read -> a v1; delete a v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 200 }
        show
        > 12:00:11 ns/a Confirming, due 12:00:10, looked at 12:01:10.200
    "#]]);
}

#[test]
fn t2_old_attempt_does_not_affect_a_recreated_job() {
    // Attempts for the old job and for the recreated job run at the same time. The old job's attempt ends first.
    let mut world = World::new(Limits::default());
    world.run("both job/a @ns uid=old Complete=12:00:00 ttl=0");
    let old = world.take_due(1).remove(0);
    world.run("both job/a @ns uid=new rv=2 Complete=12:00:00 ttl=0");
    let new = world.take_due(1).remove(0);
    assert_eq!([old.uid.to_string(), new.uid.to_string()], ["old", "new"]);
    world.finish(&old, &Outcome::BeingDeleted);
    assert_eq!(world.run("show"), "12:00:00 ns/a InFlight, due 12:00:00\n");
    world.finish(&new, &Outcome::BeingDeleted);
    assert_eq!(world.engine().jobs().count(), 0);
}

/// If a job's TTL is removed and set again during an attempt, the engine must not start a second attempt. The daemon's
/// queue would merge the two attempts, and the engine would wait forever for the second outcome.
#[test]
fn t2_toggled_ttl_starts_no_second_attempt() {
    let (mut world, mut due) = (World::new(Limits::default()), Vec::new());
    for ttl in [" ttl=0", "", " ttl=0"] {
        world.run(&format!("both job/a @ns uid=a Complete=12:00:00{ttl}"));
        due.extend(world.take_due(1));
    }
    assert_eq!(due.len(), 1);
    world.finish(&due[0], &Outcome::NotWaiting(Verdict::NoTtl));
    world.run("12:01:00");
    assert_eq!(world.take_due(1).len(), 1);
}

#[test]
fn t2_volcano_3715_a_restart_keeps_the_deadline() {
    check(expect![[r#"
        // The finish time is stored in the object, so it does not depend on when the object was observed.
        12:30:00
        both vcjob/pi @ns uid=u phase=Completed since=12:00:00 ttl=3600
        both vcjob/late @ns uid=v phase=Completed since=11:00:00 ttl=60
        show
        > 12:30:00 ns/late Waiting, due 11:01:00; ns/pi Waiting, due 13:00:00
        until 13:00:00
        > 12:30:00 ns/late: read -> v v1; delete v v1 Foreground -> Deleted; = Deleted { due_ms: 11:01:00, lateness_ms: 5340000 }
        > 12:31:00 ns/late: read -> 404; = Gone(NotFound)
        > 12:33:00 ns/late: read -> 404; = Gone(NotFound)
        > 13:00:00 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 13:00:00, lateness_ms: 0 }
    "#]]);
}

#[test]
fn t4_jobs_return_when_their_kind_is_served_again() {
    check(expect![[r#"
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        stop
        show
        > 12:00:00 nothing waits
        until 12:05:00
        list
        seen job/pi @ns uid=u Complete=12:00:00 ttl=10
        end
        until 12:06:00
        > 12:05:00 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 290000 }
        > 12:06:00 ns/pi: read -> 404; = Gone(NotFound)
        ---
        // The kind is no longer served while one of its jobs is being read.
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        #1 unserved
        after #1 stop
        until 12:01:00
        > 12:00:10 ns/pi: read -> NotFound { proof: false }; = Failed("404 without naming the object: the path is not served, which proves nothing")
        show
        > 12:01:00 nothing waits
    "#]]);
}

#[test]
fn t2_number_of_concurrent_attempts_is_limited() {
    let mut world = World::new(Limits { in_flight_max: 2, ..Limits::default() });
    for name in ["a", "b", "c"] {
        world.run(&format!("both job/{name} @ns uid={name} Complete=12:00:00 ttl=0"));
    }
    let mut first = world.take_due(1);
    assert_eq!((first.len(), world.engine().next_due_ms()), (1, time_ms("12:00:00")));
    assert_eq!((world.take_due(usize::MAX).len(), world.engine().next_due_ms()), (1, None));
    assert_eq!(world.take_due(usize::MAX), []);
    // When an attempt ends, another one can start.
    world.attempt(first.remove(0));
    assert_eq!(world.engine().next_due_ms(), time_ms("12:00:00"));
    assert_eq!((world.take_due(usize::MAX).len(), world.engine().next_due_ms()), (1, None));
}

#[test]
fn t2_jobs_due_together_come_in_bounded_batches() {
    let mut world = World::new(Limits { in_flight_max: 100, ..Limits::default() });
    for n in 0..1_000 {
        world.run(&format!("both job/j{n} @ns uid=u{n} Complete=12:00:00 ttl=10"));
    }
    assert_eq!(world.engine().next_due_ms(), time_ms("12:00:10"));
    world.run("12:00:10");
    for _ in 0..10 {
        assert_eq!(world.engine().next_due_ms(), time_ms("12:00:10"));
        let due = world.take_due(usize::MAX);
        assert_eq!(due.len(), 100);
        // The 100 running attempts reach `in_flight_max`, so the engine returns no more jobs until one ends.
        assert_eq!(world.engine().next_due_ms(), None);
        assert_eq!(world.take_due(usize::MAX), []);
        due.into_iter().for_each(|due| world.attempt(due));
    }
    world.run("watch");
    assert_eq!(world.engine().jobs().count(), 0);
}

#[test]
fn f2_expired_jobs_do_not_delay_other_namespaces() {
    let mut world = World::new(Limits { in_flight_max: 10, ..Limits::default() });
    for n in 0..1_000 {
        world.run(&format!("both job/j{n} @many uid=u{n} Complete=12:00:00 ttl=10"));
    }
    world.run("both job/one @few uid=one Complete=12:00:00 ttl=11");
    world.run("both job/two @few uid=two Complete=12:00:00 ttl=11");
    world.run("both job/later @another uid=later Complete=12:00:00 ttl=12");
    let mut batch = |time: &str| {
        world.run(time);
        let due = world.take_due(usize::MAX);
        let others = due.iter().filter(|job| job.namespace != "many").map(|job| job.name.clone());
        let others: Vec<String> = others.collect();
        due.into_iter().for_each(|job| world.attempt(job));
        others
    };
    assert!(batch("12:00:10").is_empty());
    assert_eq!(batch("12:00:11"), ["one", "two"]);
    assert_eq!(batch("12:00:12"), ["later"]);
}

#[test]
fn t6_clock_once_ahead_delays_no_due_job() {
    let mut world = World::new(Limits::default());
    world.run("both job/a @ns uid=a Complete=12:00:00 ttl=10");
    world.run("both job/b @ns uid=b Complete=12:00:00 ttl=10");
    for (time, name) in [("13:00:00", "a"), ("12:00:10", "b")] {
        world.run(time);
        assert_eq!(world.take_due(1)[0].name, name);
    }
}

#[test]
fn t2_excess_jobs_are_reported_and_listed_again() {
    let limits = Limits { jobs_max: 2, ..Limits::default() };
    let transcript = World::new(limits).run(
        "
        both job/a @ns uid=a Complete=12:00:00 ttl=10
        both job/b @ns uid=b Complete=12:00:00 ttl=20
        both job/c @ns uid=c Complete=12:00:00 ttl=5
        both job/d @ns uid=d Complete=12:00:00 ttl=5
        show
        until 12:01:00
        list
        watch
        end
        until 12:02:00",
    );
    expect![[r#"
        12:00:00 ! TooManyJobs ns/c: more than 2 objects wait for their TTL: this one is left for the next list
        12:00:00 ns/a Waiting, due 12:00:10; ns/b Waiting, due 12:00:20
        12:00:10 ns/a: read -> a v1; delete a v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 0 }
        12:00:20 ns/b: read -> b v1; delete b v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:20, lateness_ms: 0 }
        12:01:00 ns/c: read -> c v1; delete c v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:05, lateness_ms: 55000 }
        12:01:00 ns/d: read -> d v1; delete d v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:05, lateness_ms: 55000 }
        12:02:00 ns/c: read -> 404; = Gone(NotFound)
        12:02:00 ns/d: read -> 404; = Gone(NotFound)
    "#]].assert_eq(&transcript);
}

#[test]
fn t2_jobs_are_counted_by_state() {
    let mut world = World::new(Limits::default());
    world.run(
        "
        both job/waits @ns uid=a Complete=12:00:00 ttl=3600
        both job/due @ns uid=b Complete=12:00:00 ttl=20
        both job/refused @ns uid=c Complete=12:00:00 ttl=5
        both job/deleted @ns uid=d Complete=12:00:00 ttl=10
        both job/untimed @ns uid=e Complete= ttl=10
        #2 403 forbidden
        until 12:00:09
        until 12:00:10",
    );
    let now_ms = time_ms("12:00:20").unwrap();
    expect![[r#"[("waiting", 1), ("due", 1), ("in_flight", 0), ("retrying", 1), ("confirming", 2)]"#]]
        .assert_eq(&format!("{:?}", world.engine().counts(now_ms)));
    world.run("12:00:20");
    world.take_due(usize::MAX);
    expect![[r#"[("waiting", 1), ("due", 0), ("in_flight", 2), ("retrying", 0), ("confirming", 2)]"#]]
        .assert_eq(&format!("{:?}", world.engine().counts(now_ms)));
}

#[test]
fn s11_jobs_are_forgotten_only_in_listed_namespaces() {
    check(expect![[r#"
        both job/a @listed uid=a Complete=12:00:00 ttl=10
        both job/b @broken uid=b Complete=12:00:00 ttl=10
        list
        end listed
        show
        > 12:00:00 broken/b Waiting, due 12:00:10
    "#]]);
}

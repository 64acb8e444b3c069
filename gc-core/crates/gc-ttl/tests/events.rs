//! Which problems are reported, and how often.

use crate::world::{World, check};
use expect_test::expect;
use gc_ttl::Limits;

#[test]
fn t3_missing_finish_time_is_retried_with_back_off() {
    check(expect![[r#"
        both job/pi @ns uid=u rv=1 Complete= ttl=10
        > 12:00:00 ! NoFinishTime ns/pi: it has finished, but does not say when: lastTransitionTime of the condition Complete is missing; its TTL cannot expire
        show
        > 12:00:00 ns/pi Retrying, due at an unknown time, looked at 12:00:05
        until 12:05:00
        > 12:00:05 ns/pi: read -> u v1; = NoFinishTime("lastTransitionTime of the condition Complete is missing")
        > 12:00:10 ns/pi: read -> u v1; = NoFinishTime("lastTransitionTime of the condition Complete is missing")
        > 12:00:20 ns/pi: read -> u v1; = NoFinishTime("lastTransitionTime of the condition Complete is missing")
        > 12:00:40 ns/pi: read -> u v1; = NoFinishTime("lastTransitionTime of the condition Complete is missing")
        > 12:01:20 ns/pi: read -> u v1; = NoFinishTime("lastTransitionTime of the condition Complete is missing")
        > 12:02:40 ns/pi: read -> u v1; = NoFinishTime("lastTransitionTime of the condition Complete is missing")
        show
        > 12:05:00 ns/pi Retrying, due at an unknown time, looked at 12:05:20
        both job/pi @ns uid=u rv=2 Complete=12:00:00 ttl=10
        until 12:06:00
        > 12:05:00 ns/pi: read -> u v2; delete u v2 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 290000 }
        > 12:06:00 ns/pi: read -> 404; = Gone(NotFound)
    "#]]);
}

#[test]
fn t3_finish_time_added_later_counts_at_once() {
    check(expect![[r#"
        seen job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10
        live job/pi @ns uid=u rv=2 Complete= ttl=10
        until 12:00:16
        > 12:00:10 ns/pi: read -> u v2; = NoFinishTime("lastTransitionTime of the condition Complete is missing")
        > 12:00:10 ! NoFinishTime ns/pi: it has finished, but does not say when: lastTransitionTime of the condition Complete is missing; its TTL cannot expire
        > 12:00:15 ns/pi: read -> u v2; = NoFinishTime("lastTransitionTime of the condition Complete is missing")
        show
        > 12:00:16 ns/pi Retrying, due at an unknown time, looked at 12:00:25
        both job/pi @ns uid=u rv=3 Complete=12:00:00 ttl=10
        until 12:00:17
        > 12:00:16 ns/pi: read -> u v3; delete u v3 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 6000 }
    "#]]);
}

#[test]
fn t3_invalid_finish_times_are_reported() {
    check(expect![[r#"
        both job/a @ns uid=a Complete=yesterday ttl=10
        > 12:00:00 ! NoFinishTime ns/a: it has finished, but does not say when: lastTransitionTime of the condition Complete is "yesterday", which is not a time; its TTL cannot expire
        both job/b @ns uid=b Complete=0001-01-01T00:00:00Z ttl=10
        > 12:00:00 ! NoFinishTime ns/b: it has finished, but does not say when: lastTransitionTime of the condition Complete was never set; its TTL cannot expire
        both job/c @ns uid=c Complete=1970-01-01T00:00:00Z ttl=10
        > 12:00:00 ! NoFinishTime ns/c: it has finished, but does not say when: lastTransitionTime of the condition Complete was never set; its TTL cannot expire
        both job/d @ns uid=d Complete=2026-01-01T12:00:00 ttl=10
        > 12:00:00 ! NoFinishTime ns/d: it has finished, but does not say when: lastTransitionTime of the condition Complete is "2026-01-01T12:00:00", which is not a time; its TTL cannot expire
        both vcjob/e @ns uid=e phase=Completed ttl=10
        > 12:00:00 ! NoFinishTime ns/e: it has finished, but does not say when: status.state.lastTransitionTime is missing; its TTL cannot expire
    "#]]);
}

#[test]
fn t3_invalid_ttls_are_ignored_and_reported_once() {
    check(expect![[r#"
        both job/negative @ns uid=a rv=1 Complete=12:00:00 ttl=-1
        > 12:00:00 ! InvalidTTL ns/negative: spec.ttlSecondsAfterFinished is -1, and a TTL cannot be negative: it is ignored, and the object stays
        both job/negative @ns uid=a rv=2 Complete=12:00:00 ttl=-1
        both job/negative @ns uid=a rv=3 Complete=12:00:00 ttl=-2
        > 12:00:00 ! InvalidTTL ns/negative: spec.ttlSecondsAfterFinished is -2, and a TTL cannot be negative: it is ignored, and the object stays
        both job/half @ns uid=b Complete=12:00:00 ttl=1.5
        > 12:00:00 ! InvalidTTL ns/half: spec.ttlSecondsAfterFinished is 1.5, which is not a whole number of seconds: it is ignored, and the object stays
        both job/text @ns uid=c Complete=12:00:00 ttl="10"
        > 12:00:00 ! InvalidTTL ns/text: spec.ttlSecondsAfterFinished is "10", which is not a whole number of seconds: it is ignored, and the object stays
        both job/list @ns uid=d Complete=12:00:00 ttl=[10]
        > 12:00:00 ! InvalidTTL ns/list: spec.ttlSecondsAfterFinished is [10], which is not a whole number of seconds: it is ignored, and the object stays
        both job/null @ns uid=e Complete=12:00:00 ttl=null
        both job/runs @ns uid=f ttl=-1
        until 1d 00:00:00
        show
        > 1d 00:00:00 nothing waits
    "#]]);
}

#[test]
fn t3_large_ttls_never_overflow() {
    check(expect![[r#"
        both job/int32 @ns uid=a Complete=12:00:00 ttl=2147483647
        both job/int64 @ns uid=b Complete=12:00:00 ttl=9223372036854775807
        both job/uint64 @ns uid=c Complete=12:00:00 ttl=18446744073709551615
        both job/end-of-time @ns uid=d Complete=9999-12-30T00:00:00Z ttl=2147483647
        > 12:00:00 ! FinishedInFuture ns/end-of-time: it finished in the future, at 9999-12-30T00:00:00Z (it is 2026-01-01T12:00:00Z): clocks in the cluster differ; its TTL waits
        until 1d 00:00:00
        show
        > 1d 00:00:00 ns/end-of-time Waiting, due 2937296d 03:14:07; ns/int32 Waiting, due 24855d 15:14:07; ns/int64 Waiting, due 106751970713d 07:12:55.807; ns/uint64 Waiting, due 106751970713d 07:12:55.807
    "#]]);
}

#[test]
fn volcano_3715_moved_finish_time_moves_the_deadline() {
    check(expect![[r#"
        both vcjob/pi @ns uid=u rv=1 phase=Completed since=12:00:00 ttl=60
        12:00:30
        both vcjob/pi @ns uid=u rv=2 phase=Completed since=12:00:30 ttl=60
        > 12:00:30 ! FinishTimeMoved ns/pi: the time at which it finished has moved from 2026-01-01T12:00:00Z to 2026-01-01T12:00:30Z, and its deadline with it
        both vcjob/pi @ns uid=u rv=3 phase=Completed since=12:00:40 ttl=60
        > 12:00:30 ! FinishedInFuture ns/pi: it finished in the future, at 2026-01-01T12:00:40Z (it is 2026-01-01T12:00:30Z): clocks in the cluster differ; its TTL waits
        show
        > 12:00:30 ns/pi Waiting, due 12:01:40
    "#]]);
}

#[test]
fn t3_number_of_remembered_reports_is_limited() {
    let mut world = World::new(Limits::default());
    let lines = |n: u32| format!("seen job/j{n} @ns uid=u{n} Complete=12:00:00 ttl=-1");
    let report_count = |transcript: String| transcript.lines().count();
    for n in 0..=10_000 {
        assert_eq!(report_count(world.run(&lines(n))), 1);
    }
    assert_eq!(report_count(world.run(&lines(10_000))), 0);
    // The engine forgot its earlier reports when it reached the limit, so the first job is reported again.
    assert_eq!(report_count(world.run(&lines(0))), 1);
}

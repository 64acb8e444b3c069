//! Clock skew and clock jumps.

use crate::world::check;
use expect_test::expect;

#[test]
fn t3_kubernetes_66840_future_finish_time_is_reported_and_awaited() {
    check(expect![[r#"
        both job/pi @ns uid=u rv=1 Complete=12:00:30 ttl=10
        > 12:00:00 ! FinishedInFuture ns/pi: it finished in the future, at 2026-01-01T12:00:30Z (it is 2026-01-01T12:00:00Z): clocks in the cluster differ; its TTL waits
        both job/pi @ns uid=u rv=2 Complete=12:00:30 ttl=10
        both job/drift @ns uid=v Complete=12:00:00.900 ttl=10
        until 12:01:00
        > 12:00:10.900 ns/drift: read -> v v1; delete v v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10.900, lateness_ms: 0 }
        > 12:00:40 ns/pi: read -> u v2; delete u v2 Foreground -> Deleted; = Deleted { due_ms: 12:00:40, lateness_ms: 0 }
    "#]]);
}

#[test]
fn t3_finish_time_within_one_second_is_not_reported() {
    check(expect![[r#"
        both job/second @ns uid=u Complete=12:00:01 ttl=10
        both job/more @ns uid=v Complete=12:00:01.001 ttl=10
        > 12:00:00 ! FinishedInFuture ns/more: it finished in the future, at 2026-01-01T12:00:01.001Z (it is 2026-01-01T12:00:00Z): clocks in the cluster differ; its TTL waits
    "#]]);
}

#[test]
fn t3_clock_set_forward_makes_jobs_due() {
    check(expect![[r#"
        both job/pi @ns uid=u Complete=12:00:00 ttl=3600
        13:00:01
        until 13:00:01
        > 13:00:01 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 13:00:00, lateness_ms: 1000 }
    "#]]);
}

#[test]
fn t3_clock_set_back_delays_jobs() {
    check(expect![[r#"
        both job/pi @ns uid=u Complete=12:00:00 ttl=60
        12:00:59
        11:00:00
        until 11:59:00
        show
        > 11:59:00 ns/pi Waiting, due 12:01:00
        until 12:02:00
        > 12:01:00 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:01:00, lateness_ms: 0 }
        > 12:02:00 ns/pi: read -> 404; = Gone(NotFound)
    "#]]);
}

#[test]
fn t3_clock_set_back_costs_no_request() {
    check(expect![[r#"
        both job/a @ns uid=a Complete=12:00:00 ttl=60
        both job/b @ns uid=b Complete=12:00:00 ttl=60
        #1 timeout
        after #1 11:59:00
        until 12:00:30
        show
        > 12:00:30 ns/a Waiting, due 12:01:00; ns/b Waiting, due 12:01:00
        until 12:02:00
        > 12:01:00 ns/a: read -> Failed("timed out")
        > 11:59:00 ns/a: = Failed("timed out")
        > 11:59:00 ns/b: = NotDue { due_ms: 12:01:00, again_ms: 12:01:00, ahead_ms: None }
        > 12:01:00 ns/a: read -> a v1; delete a v1 Foreground -> Deleted; = Deleted { due_ms: 12:01:00, lateness_ms: 0 }
        > 12:01:00 ns/b: read -> b v1; delete b v1 Foreground -> Deleted; = Deleted { due_ms: 12:01:00, lateness_ms: 0 }
        > 12:02:00 ns/a: read -> 404; = Gone(NotFound)
        > 12:02:00 ns/b: read -> 404; = Gone(NotFound)
    "#]]);
}

#[test]
fn t3_clock_set_back_does_not_extend_back_off() {
    check(expect![[r#"
        both job/refused @ns uid=u Complete=10:00:00 ttl=0
        both job/busy @ns uid=v Complete=10:00:00 ttl=1
        #2 403 forbidden
        #3 429 9
        until 12:00:01
        > 12:00:00 ns/refused: read -> u v1; delete u v1 Foreground -> Refused("the server answered 403: forbidden"); = Refused("the server answered 403: forbidden")
        > 12:00:00 ! TTLDeleteRefused ns/refused: its TTL has expired, but it cannot be deleted: the server answered 403: forbidden
        > 12:00:00 ns/busy: read -> TooManyRequests { retry_after: 9s, message: "the server answered 429" }; = Busy { retry_after: 9s, message: "the server answered 429" }
        show
        > 12:00:01 ns/busy Retrying, due 10:00:01, looked at 12:00:09; ns/refused Retrying, due 10:00:00, looked at 12:00:05
        11:00:00
        both job/wakes @ns uid=w Complete=10:00:00 ttl=0
        show
        > 11:00:00 ns/busy Retrying, due 10:00:01, looked at 11:00:09; ns/refused Retrying, due 10:00:00, looked at 11:00:05; ns/wakes Waiting, due 10:00:00
        until 11:00:20
        > 11:00:00 ns/wakes: read -> w v1; delete w v1 Foreground -> Deleted; = Deleted { due_ms: 10:00:00, lateness_ms: 3600000 }
        > 11:00:05 ns/refused: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 10:00:00, lateness_ms: 3605000 }
        > 11:00:09 ns/busy: read -> v v1; delete v v1 Foreground -> Deleted; = Deleted { due_ms: 10:00:01, lateness_ms: 3608000 }
    "#]]);
}

#[test]
fn t3_job_waits_until_due_by_the_servers_clock() {
    check(expect![[r#"
        // Our clock shows 12:00:10 when the server's shows 11:59:40.
        server -30
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        both job/e @ns uid=v Complete=12:00:00 ttl=11
        until 12:01:00
        > 12:00:10 ns/pi: read -> u v1; = NotDue { due_ms: 12:00:10, again_ms: 12:00:40, ahead_ms: Some(30000) }
        > 12:00:10 ! ClockSkew ns/pi: this machine's clock is 30 s ahead of the API server's: jobs wait until they are due by both
        > 12:00:11 ns/e: read -> v v1; = NotDue { due_ms: 12:00:11, again_ms: 12:00:41, ahead_ms: Some(30000) }
        > 12:00:40 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 30000 }
        > 12:00:41 ns/e: read -> v v1; delete v v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:11, lateness_ms: 30000 }
        ---
        // If our clock is behind the server's, the job is deleted late, because it is not due by our clock.
        server 30
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        until 12:01:00
        > 12:00:10 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 0 }
        ---
        // The clocks differ by only 20 ms, but the server's time is rounded down to seconds, so the job waits 1 s.
        server -0.02
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        until 12:01:00
        > 12:00:10 ns/pi: read -> u v1; = NotDue { due_ms: 12:00:10, again_ms: 12:00:11, ahead_ms: Some(1000) }
        > 12:00:11 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 1000 }
    "#]]);
}

/// The server's machine has just started, and its clock shows 1970 until it is synchronized.
#[test]
fn t6_wrong_date_postpones_by_at_most_a_minute() {
    check(expect![[r#"
        server -1767268800
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        until 12:00:10
        > 12:00:10 ns/pi: read -> u v1; = NotDue { due_ms: 12:00:10, again_ms: 12:01:10, ahead_ms: Some(1767268800000) }
        > 12:00:10 ! ClockSkew ns/pi: this machine's clock is 1767268800 s ahead of the API server's: jobs wait until they are due by both
        server 0
        until 12:01:10
        > 12:01:10 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 60000 }
        ---
        // Permanent clock skew costs one read per minute.
        server -150
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        until 12:03:00
        > 12:00:10 ns/pi: read -> u v1; = NotDue { due_ms: 12:00:10, again_ms: 12:01:10, ahead_ms: Some(150000) }
        > 12:00:10 ! ClockSkew ns/pi: this machine's clock is 150 s ahead of the API server's: jobs wait until they are due by both
        > 12:01:10 ns/pi: read -> u v1; = NotDue { due_ms: 12:00:10, again_ms: 12:02:10, ahead_ms: Some(150000) }
        > 12:02:10 ns/pi: read -> u v1; = NotDue { due_ms: 12:00:10, again_ms: 12:02:40, ahead_ms: Some(150000) }
        > 12:02:40 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 150000 }
    "#]]);
}

#[test]
fn t3_clock_skew_is_reported_above_two_seconds() {
    check(expect![[r#"
        // A skew of up to 2 s is not reported: 1 s is normal, and the server's time has a resolution of 1 s.
        server -2
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        until 12:00:11
        > 12:00:10 ns/pi: read -> u v1; = NotDue { due_ms: 12:00:10, again_ms: 12:00:12, ahead_ms: Some(2000) }
        ---
        server -2.001
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        until 12:00:11
        > 12:00:10 ns/pi: read -> u v1; = NotDue { due_ms: 12:00:10, again_ms: 12:00:13, ahead_ms: Some(3000) }
        > 12:00:10 ! ClockSkew ns/pi: this machine's clock is 3 s ahead of the API server's: jobs wait until they are due by both
    "#]]);
}

//! Attempts to delete an expired job, and how they handle each response of the server.

use std::sync::Arc;
use std::time::Duration;

use crate::world::{World, check};
use expect_test::expect;
use gc_api::{ApiResource, RETRY_AFTER_MAX, Reply, Status, Target};
use gc_ttl::{Gone, Limits, Outcome, Verdict};

#[test]
fn t2_ttl_raised_after_the_read_prevents_deletion() {
    check(expect![[r#"
        // kube-controller-manager uses only the UID as a precondition, so it would delete this job.
        both job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10
        after #1 live job/pi @ns uid=u rv=2 Complete=12:00:00 ttl=3600
        until 12:01:00
        > 12:00:10 ns/pi: read -> u v1; delete u v1 Foreground -> Conflict; read -> u v2; = NotDue { due_ms: 13:00:00, again_ms: 13:00:00, ahead_ms: None }
        show
        > 12:01:00 ns/pi Waiting, due 13:00:00
    "#]]);
}

#[test]
fn t2_kubernetes_66840_recreated_job_is_not_deleted() {
    check(expect![[r#"
        // The job is replaced before the read, or between the read and the delete.
        seen job/pi @ns uid=old rv=1 Complete=12:00:00 ttl=10
        live job/pi @ns uid=new rv=5 ttl=10
        both job/e @ns uid=old-e rv=1 Complete=12:00:30 ttl=10
        > 12:00:00 ! FinishedInFuture ns/e: it finished in the future, at 2026-01-01T12:00:30Z (it is 2026-01-01T12:00:00Z): clocks in the cluster differ; its TTL waits
        after #2 live job/e @ns uid=new-e rv=5 Complete=12:00:35 ttl=0
        until 12:01:00
        > 12:00:10 ns/pi: read -> new v5; = Gone(Replaced)
        > 12:00:40 ns/e: read -> old-e v1; delete old-e v1 Foreground -> Conflict; read -> new-e v5; = Gone(Replaced)
        show
        > 12:01:00 nothing waits
    "#]]);
}

#[test]
fn t2_job_changed_before_the_read_stays() {
    check(expect![[r#"
        seen job/unset @ns uid=a Complete=12:00:00 ttl=1
        live job/unset @ns uid=a rv=2 Complete=12:00:00
        seen job/rerun @ns uid=b Complete=12:00:00 ttl=2
        live job/rerun @ns uid=b rv=2 ttl=2
        seen job/deleted @ns uid=c Complete=12:00:00 ttl=3
        live job/deleted @ns uid=c rv=2 Complete=12:00:00 ttl=3 deleting held
        seen job/negative @ns uid=d Complete=12:00:00 ttl=4
        live job/negative @ns uid=d rv=2 Complete=12:00:00 ttl=-4
        until 12:01:00
        > 12:00:01 ns/unset: read -> a v2; = NotWaiting(NoTtl)
        > 12:00:02 ns/rerun: read -> b v2; = NotWaiting(NotFinished)
        > 12:00:03 ns/deleted: read -> c v2; = BeingDeleted
        > 12:00:04 ns/negative: read -> d v2; = NotWaiting(Invalid("spec.ttlSecondsAfterFinished is -4, and a TTL cannot be negative"))
        > 12:00:04 ! InvalidTTL ns/negative: spec.ttlSecondsAfterFinished is -4, and a TTL cannot be negative: it is ignored, and the object stays
        show
        > 12:01:00 nothing waits
    "#]]);
}

#[test]
fn t3_volcano_2417_not_found_counts_as_success() {
    check(expect![[r#"
        seen job/before-read @ns uid=a Complete=12:00:00 ttl=10
        both job/before-delete @ns uid=b Complete=12:00:20 ttl=10
        > 12:00:00 ! FinishedInFuture ns/before-delete: it finished in the future, at 2026-01-01T12:00:20Z (it is 2026-01-01T12:00:00Z): clocks in the cluster differ; its TTL waits
        after #2 dead job/before-delete @ns
        until 12:01:00
        > 12:00:10 ns/before-read: read -> 404; = Gone(NotFound)
        > 12:00:30 ns/before-delete: read -> b v1; delete b v1 Foreground -> 404; read -> 404; = Gone(NotFound)
        gone job/before-read @ns uid=a
        gone job/before-delete @ns uid=b
        show
        > 12:01:00 nothing waits
    "#]]);
}

#[test]
fn kubernetes_98471_single_404_does_not_drop_a_watched_job() {
    check(expect![[r#"
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        #1 404 not found
        until 12:00:30
        > 12:00:10 ns/pi: read -> 404; = Gone(NotFound)
        show
        > 12:00:30 ns/pi Confirming, due 12:00:10, looked at 12:01:10
        until 12:02:00
        > 12:01:10 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 60000 }
        ---
        // After two 404s in a row, the engine forgets the job.
        seen job/pi @ns uid=u Complete=12:00:00 ttl=10
        until 12:02:00
        > 12:00:10 ns/pi: read -> 404; = Gone(NotFound)
        > 12:01:10 ns/pi: read -> 404; = Gone(NotFound)
        show
        > 12:02:00 nothing waits
    "#]]);
}

#[test]
fn t4_unserved_path_proves_nothing() {
    check(expect![[r#"
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        #1 unserved
        until 12:01:00
        > 12:00:10 ns/pi: read -> NotFound { proof: false }; = Failed("404 without naming the object: the path is not served, which proves nothing")
        > 12:00:10.200 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 200 }
    "#]]);
}

#[test]
fn t2_job_is_read_again_after_a_conflict() {
    check(expect![[r#"
        // A label was added, but the TTL has not changed.
        both job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10
        after #1 live job/pi @ns uid=u rv=2 Complete=12:00:00 ttl=10
        until 12:01:00
        > 12:00:10 ns/pi: read -> u v1; delete u v1 Foreground -> Conflict; read -> u v2; delete u v2 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 0 }
    "#]]);
}

#[test]
fn t2_repeated_conflicts_end_the_attempt() {
    check(expect![[r#"
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        #2 conflict
        #4 conflict
        #6 conflict
        #8 conflict
        until 12:01:00
        > 12:00:10 ns/pi: read -> u v1; delete u v1 Foreground -> Conflict; read -> u v1; delete u v1 Foreground -> Conflict; read -> u v1; delete u v1 Foreground -> Conflict; read -> u v1; delete u v1 Foreground -> Conflict; = Failed("another client keeps changing it, or answers take too long")
        > 12:00:10.200 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 200 }
    "#]]);
}

#[test]
fn t3_server_errors_are_retried_with_back_off() {
    check(expect![[r#"
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        #1 timeout
        #2 500 etcdserver: request timed out
        #3 503 the server is starting
        #5 timeout
        until 12:01:00
        > 12:00:10 ns/pi: read -> Failed("timed out"); = Failed("timed out")
        > 12:00:10.200 ns/pi: read -> Failed("the server answered 500: etcdserver: request timed out"); = Failed("the server answered 500: etcdserver: request timed out")
        > 12:00:10.600 ns/pi: read -> Failed("the server answered 503: the server is starting"); = Failed("the server answered 503: the server is starting")
        > 12:00:11.400 ns/pi: read -> u v1; delete u v1 Foreground -> Failed("timed out"); = Failed("timed out")
        > 12:00:13 ns/pi: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 3000 }
    "#]]);
}

#[test]
fn t3_delete_with_lost_response_is_not_repeated() {
    check(expect![[r#"
        both job/pi @ns uid=u Complete=12:00:00 ttl=10 held
        #2 lost
        until 12:01:00
        > 12:00:10 ns/pi: read -> u v1; delete u v1 Foreground -> Failed("connection reset"); = Failed("connection reset")
        > 12:00:10.200 ns/pi: read -> u v1d; = BeingDeleted
        show
        > 12:01:00 nothing waits
    "#]]);
}

#[test]
fn t3_refusals_back_off_longer_than_failures() {
    let times_of_reads = |answer: &str, end: &str| {
        let mut script: String = (1..200).map(|n| format!("#{n} {answer}\n")).collect();
        script += &format!("both job/pi @ns uid=u Complete=12:00:00 ttl=0\nuntil {end}");
        let transcript = World::new(Limits::default()).run(&script);
        let reads = transcript.lines().filter(|line| line.contains(" read "));
        reads.filter_map(|line| line.split(' ').next()).collect::<Vec<_>>().join(" ")
    };
    let refused = times_of_reads("403 forbidden", "13:20:00");
    expect!["12:00:00 12:00:05 12:00:15 12:00:35 12:01:15 12:02:35 12:05:15 12:10:35 12:21:15 12:37:55 12:54:35 13:11:15"].assert_eq(&refused);
    let failed = times_of_reads("timeout", "12:05:00");
    expect!["12:00:00 12:00:00.200 12:00:00.600 12:00:01.400 12:00:03 12:00:06.200 12:00:12.600 12:00:25.400 12:00:51 12:01:42.200 12:02:42.200 12:03:42.200 12:04:42.200"].assert_eq(&failed);
}

#[test]
fn t3_changed_ttl_ends_the_back_off() {
    check(expect![[r#"
        both job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10
        #2 422 a webhook said no
        until 12:00:11
        > 12:00:10 ns/pi: read -> u v1; delete u v1 Foreground -> Invalid("the server answered 422: a webhook said no"); = Refused("the server answered 422: a webhook said no")
        > 12:00:10 ! TTLDeleteRefused ns/pi: its TTL has expired, but it cannot be deleted: the server answered 422: a webhook said no
        both job/pi @ns uid=u rv=2 Complete=12:00:00 ttl=11
        until 12:00:12
        > 12:00:11 ns/pi: read -> u v2; delete u v2 Foreground -> Deleted; = Deleted { due_ms: 12:00:11, lateness_ms: 0 }
    "#]]);
}

#[test]
fn t3_unchanged_job_keeps_its_back_off() {
    check(expect![[r#"
        // The job is observed again after a relist, or because another field has changed.
        both job/refused @ns uid=u rv=1 Complete=12:00:00 ttl=0
        both job/untimed @ns uid=v rv=1 Complete= ttl=0
        > 12:00:00 ! NoFinishTime ns/untimed: it has finished, but does not say when: lastTransitionTime of the condition Complete is missing; its TTL cannot expire
        #2 403 forbidden
        #4 403 forbidden
        until 12:00:06
        > 12:00:00 ns/refused: read -> u v1; delete u v1 Foreground -> Refused("the server answered 403: forbidden"); = Refused("the server answered 403: forbidden")
        > 12:00:00 ! TTLDeleteRefused ns/refused: its TTL has expired, but it cannot be deleted: the server answered 403: forbidden
        > 12:00:05 ns/refused: read -> u v1; delete u v1 Foreground -> Refused("the server answered 403: forbidden"); = Refused("the server answered 403: forbidden")
        > 12:00:05 ns/untimed: read -> v v1; = NoFinishTime("lastTransitionTime of the condition Complete is missing")
        show
        > 12:00:06 ns/refused Retrying, due 12:00:00, looked at 12:00:15; ns/untimed Retrying, due at an unknown time, looked at 12:00:10
        both job/refused @ns uid=u rv=2 Complete=12:00:00 ttl=0
        both job/untimed @ns uid=v rv=2 Complete= ttl=0
        show
        > 12:00:06 ns/refused Retrying, due 12:00:00, looked at 12:00:15; ns/untimed Retrying, due at an unknown time, looked at 12:00:10
        until 12:00:14
        > 12:00:10 ns/untimed: read -> v v2; = NoFinishTime("lastTransitionTime of the condition Complete is missing")
        show
        > 12:00:14 ns/refused Retrying, due 12:00:00, looked at 12:00:15; ns/untimed Retrying, due at an unknown time, looked at 12:00:20
    "#]]);
}

#[test]
fn t3_retry_after_delays_no_other_job() {
    check(expect![[r#"
        both job/a @ns uid=a Complete=12:00:00 ttl=10
        both job/b @ns uid=b Complete=12:00:00 ttl=11
        #1 429 7
        until 12:00:16
        > 12:00:10 ns/a: read -> TooManyRequests { retry_after: 7s, message: "the server answered 429" }; = Busy { retry_after: 7s, message: "the server answered 429" }
        > 12:00:11 ns/b: read -> b v1; delete b v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:11, lateness_ms: 0 }
        show
        > 12:00:16 ns/a Retrying, due 12:00:10, looked at 12:00:17; ns/b Confirming, due 12:00:11, looked at 12:01:11
        until 12:01:00
        > 12:00:17 ns/a: read -> a v1; delete a v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 7000 }
    "#]]);
}

#[test]
fn t2_response_with_another_object_deletes_nothing() {
    check(expect![[r#"
        both job/pi @ns uid=u Complete=12:00:00 ttl=10
        #1 shows job/pi @ns rv=9 Complete=12:00:00 ttl=0
        #2 shows job/other @ns uid=u rv=9 Complete=12:00:00 ttl=0
        #3 shows job/pi @ns uid=u rv= Complete=12:00:00 ttl=0
        until 12:00:10.700
        > 12:00:10 ns/pi: read ->  v9; = Failed("the answer is not the object that was asked for")
        > 12:00:10.200 ns/pi: read -> u v9; = Failed("the answer is not the object that was asked for")
        > 12:00:10.600 ns/pi: read -> u v; = Failed("it was read without a resourceVersion, so it is not deleted")
    "#]]);
}

#[test]
fn t2_s7_slow_read_is_repeated() {
    check(expect![[r#"
        // The read takes over five seconds, long enough for a restore that reuses the resourceVersion for a longer TTL.
        both job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10
        after #1 12:00:15.001
        after #1 live job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=3600
        until 12:01:00
        > 12:00:10 ns/pi: read -> u v1
        > 12:00:15.001 ns/pi: read -> u v1; = NotDue { due_ms: 13:00:00, again_ms: 13:00:00, ahead_ms: None }
        show
        > 12:01:00 ns/pi Waiting, due 13:00:00
        ---
        // If every read takes over five seconds, the attempt ends and is repeated after a back-off.
        both job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10
        after #1 12:00:20
        after #2 12:00:30
        after #3 12:00:40
        after #4 12:00:50
        until 12:00:50.100
        > 12:00:10 ns/pi: read -> u v1
        > 12:00:20 ns/pi: read -> u v1
        > 12:00:30 ns/pi: read -> u v1
        > 12:00:40 ns/pi: read -> u v1
        > 12:00:50 ns/pi: = Failed("another client keeps changing it, or answers take too long")
        show
        > 12:00:50.100 ns/pi Retrying, due 12:00:10, looked at 12:00:50.200
    "#]]);
}

#[test]
fn d16_t3_each_error_response_has_its_outcome() {
    let jobs =
        ApiResource { namespaced: true, can_watch: true, ..ApiResource::new("batch", "v1", "jobs", "Job") };
    let target = Target { resource: Arc::new(jobs), namespace: "ns".into(), name: "pi".into() };
    let refused = |code: u16, name: &str, retry_after_s: Option<u64>| {
        let status = Status {
            code,
            is_status: true,
            reason: "NotFound".into(),
            name: name.into(),
            kind: "jobs".into(),
            retry_after: retry_after_s.map(Duration::from_secs),
            ..Status::default()
        };
        Reply::from_error(&target, &status.into())
    };
    let mut text = String::new();
    for code in [307, 400, 401, 403, 404, 405, 408, 409, 410, 415, 422, 429, 500, 503, 504] {
        text += &format!("{code} {:?}\n", refused(code, "pi", None));
    }
    expect![[r#"
        307 Failed("the server answered 307 NotFound")
        400 Refused("the server answered 400 NotFound")
        401 Failed("the server answered 401 NotFound")
        403 Refused("the server answered 403 NotFound")
        404 NotFound { proof: true }
        405 Refused("the server answered 405 NotFound")
        408 Failed("the server answered 408 NotFound")
        409 Conflict
        410 Refused("the server answered 410 NotFound")
        415 UnsupportedMediaType
        422 Invalid("the server answered 422 NotFound")
        429 TooManyRequests { retry_after: 1s, message: "the server answered 429 NotFound" }
        500 Failed("the server answered 500 NotFound")
        503 Failed("the server answered 503 NotFound")
        504 Failed("the server answered 504 NotFound")
    "#]]
    .assert_eq(&text);
    assert_eq!(refused(404, "another", None), Reply::NotFound { proof: false });
    // `Retry-After` is honoured up to `RETRY_AFTER_MAX`.
    for (asked, waits) in
        [(Some(0), Duration::ZERO), (Some(7), Duration::from_secs(7)), (Some(33), RETRY_AFTER_MAX)]
    {
        let Reply::TooManyRequests { retry_after, .. } = refused(429, "pi", asked) else {
            panic!("not busy")
        };
        assert_eq!(retry_after, waits);
    }
}

#[test]
fn t2_outcomes_have_stable_metric_labels() {
    let outcomes = [
        Outcome::Deleted { due_ms: 0, lateness_ms: 0 },
        Outcome::NotDue { due_ms: 0, again_ms: 0, ahead_ms: None },
        Outcome::NotWaiting(Verdict::NoTtl),
        Outcome::BeingDeleted,
        Outcome::Gone(Gone::NotFound),
        Outcome::NoFinishTime(String::new()),
        Outcome::Refused(String::new()),
        Outcome::Failed(String::new()),
        Outcome::Busy { retry_after: Duration::ZERO, message: String::new() },
    ];
    let names: Vec<&str> = outcomes.iter().map(Outcome::as_str).collect();
    expect!["deleted not_due not_waiting being_deleted gone no_finish_time refused failed busy"]
        .assert_eq(&names.join(" "));
}

#[test]
fn t2_s7_read_of_five_seconds_is_enough() {
    check(expect![[r#"
        both job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10
        after #1 12:00:15
        until 12:01:00
        > 12:00:10 ns/pi: read -> u v1
        > 12:00:15 ns/pi: delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 5000 }
    "#]]);
}

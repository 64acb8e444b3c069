//! F1: one resource cannot occupy all workers.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, Target};
use gc_fair::{Admission, CircuitBreaker, RequestEnd};

const WORKERS: usize = 20;

/// A request target in the resource `name`.
fn resource(name: &str) -> Target {
    let resource =
        Arc::new(ApiResource { namespaced: true, ..ApiResource::new("example.com", "v1", name, name) });
    Target { resource, namespace: "ns".into(), name: "object".into() }
}

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// Admits requests until the breaker refuses one, and returns how many it admitted.
fn send_all(breaker: &mut CircuitBreaker, resource: &Target, now: Duration) -> usize {
    (0..100).take_while(|_| breaker.admit(resource, now) == Admission::Send).count()
}

fn answer(breaker: &mut CircuitBreaker, resource: &Target, sent_at: Duration, now: Duration) {
    breaker.finish(resource, sent_at, now, RequestEnd::Answered);
}

fn delay(admission: Admission) -> Duration {
    match admission {
        Admission::Postpone { delay, .. } => delay,
        Admission::Send | Admission::Wait => Duration::MAX,
    }
}

#[test]
fn f1_responsive_resource_may_use_all_workers() {
    let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
    let first = send_all(&mut breaker, &pods, ms(0));
    assert!((1..WORKERS / 2).contains(&first), "{first}: nobody knows yet whether it answers");
    assert_eq!(breaker.admit(&pods, ms(1)), Admission::Wait);
    answer(&mut breaker, &pods, ms(0), ms(2));
    assert_eq!(first - 1 + send_all(&mut breaker, &pods, ms(2)), WORKERS);
}

#[test]
fn f1_hanging_resources_leave_workers_to_others() {
    let mut breaker = CircuitBreaker::new(WORKERS);
    let mut occupied = 0;
    for second in 0..60 {
        for kind in 0..5 {
            occupied += send_all(&mut breaker, &resource(&format!("broken{kind}")), ms(second * 1_000));
        }
    }
    assert!(occupied < WORKERS, "{occupied} requests hang");
    assert_eq!(breaker.broken_len(ms(60_000)), 5);
}

#[test]
fn f1_kinds_that_hang_together_leave_a_thread() {
    let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
    breaker.admit(&pods, ms(0));
    answer(&mut breaker, &pods, ms(0), ms(1));
    let kinds = (0..100).map(|kind| resource(&format!("hangs{kind}")));
    let sent = kinds.filter(|kind| breaker.admit(kind, ms(2)) == Admission::Send).count();
    assert_eq!(sent, WORKERS + 1, "there are two more threads than workers");
    assert_eq!(breaker.admit(&pods, ms(3)), Admission::Send);
}

#[test]
fn f1_sudden_hang_is_noticed_before_the_timeout() {
    let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
    breaker.admit(&pods, ms(0));
    answer(&mut breaker, &pods, ms(0), ms(1));
    assert_eq!(send_all(&mut breaker, &pods, ms(2)), WORKERS);
    assert_eq!(breaker.admit(&pods, ms(400)), Admission::Wait);
    assert!(matches!(breaker.admit(&pods, ms(600)), Admission::Postpone { should_warn: true, .. }));
    assert!(matches!(breaker.admit(&pods, ms(700)), Admission::Postpone { should_warn: false, .. }));
    assert_eq!((breaker.broken_len(ms(700)), send_all(&mut breaker, &resource("secrets"), ms(700))), (1, 1));
}

/// While all requests hang, no probe is sent. The waiting objects must not be tried five times a second meanwhile.
#[test]
fn f1_objects_wait_longer_the_longer_requests_hang() {
    let mut breaker = CircuitBreaker::new(WORKERS);
    let pods = resource("pods");
    send_all(&mut breaker, &pods, ms(0));
    let mut readers = breaker.clone();
    let times = [600, 1_000, 1_500, 30_000].map(ms);
    let expected = [200, 500, 1_000, 1_000].map(ms);
    assert_eq!(times.map(|now| delay(breaker.admit(&pods, now))), expected);
    assert_eq!(times.map(|now| readers.postpone(&pods.resource, now).0), expected, "they share a read");
}

/// Timeouts must start short and grow only for a slow resource. Many resources can hang at once, and each request then
/// occupies a worker until it times out.
#[test]
fn f1_only_slow_resources_have_long_timeouts() {
    let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
    let (mut now, mut timeouts) = (ms(0), Vec::new());
    // Each answer takes ten seconds.
    for _ in 0..3 {
        let timeout = breaker.response_timeout(&pods.resource, now);
        assert_eq!(breaker.admit(&pods, now), Admission::Send);
        let (took, end) = if timeout < ms(10_000) {
            (timeout, RequestEnd::Failed)
        } else {
            (ms(10_000), RequestEnd::Answered)
        };
        breaker.finish(&pods, now, now + took, end);
        timeouts.push(timeout.as_secs());
        now += took + ms(1_000);
    }
    assert_eq!(timeouts, [2, 8, 32]);
    assert_eq!(breaker.response_timeout(&pods.resource, now), ms(40_000));
    assert_eq!(breaker.response_timeout(&pods.resource, now + ms(59_000)), ms(2_000));
}

#[test]
fn f1_one_request_probes_after_a_timeout() {
    let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
    breaker.admit(&pods, ms(0));
    breaker.finish(&pods, ms(0), ms(10_000), RequestEnd::Failed);
    assert_eq!(delay(breaker.admit(&pods, ms(10_000))), ms(1_000));
    assert_eq!(delay(breaker.admit(&pods, ms(10_000))), ms(1_001), "they come back one by one");
    assert_eq!(breaker.postpone(&pods.resource, ms(10_000)), (ms(1_002), false));
    assert_eq!(send_all(&mut breaker, &pods, ms(11_000)), 1);
    answer(&mut breaker, &pods, ms(11_000), ms(11_001));
    assert_eq!(send_all(&mut breaker, &pods, ms(11_001)), WORKERS);
}

#[test]
fn f1_one_hanging_object_does_not_stop_its_kind() {
    let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
    breaker.admit(&pods, ms(0));
    assert_eq!(breaker.admit(&pods, ms(900)), Admission::Send, "a probe");
    answer(&mut breaker, &pods, ms(900), ms(901));
    assert_eq!(send_all(&mut breaker, &pods, ms(902)), WORKERS - 1);
    breaker.finish(&pods, ms(0), ms(60_000), RequestEnd::Failed);
    assert_eq!(breaker.broken_len(ms(60_000)), 1, "the others hang now, too");
}

#[test]
fn f1_only_many_consecutive_errors_stop_a_resource() {
    let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
    let mut fail = |now| {
        assert_eq!(breaker.admit(&pods, ms(now)), Admission::Send, "after {now} errors");
        breaker.finish(&pods, ms(now), ms(now), RequestEnd::Failed);
    };
    (0..51).for_each(&mut fail);
    assert_eq!(delay(breaker.admit(&pods, ms(60))), ms(990));
    assert_eq!(send_all(&mut breaker, &pods, ms(1_050)), 1);
    breaker.finish(&pods, ms(1_050), ms(1_051), RequestEnd::Failed);
    assert_eq!(delay(breaker.admit(&pods, ms(1_052))), ms(999), "the probe has failed");
    answer(&mut breaker, &pods, ms(1_000), ms(1_053));
    assert_eq!(delay(breaker.admit(&pods, ms(1_053))), ms(999), "an answer from before changes nothing");
}

/// API servers answer 500 if an object is too large to be marked as deleted. A tenant can create such objects, so these
/// errors must not block other namespaces.
#[test]
fn f2_failures_in_one_namespace_do_not_stop_others() {
    let (mut breaker, hostile) = (CircuitBreaker::new(WORKERS), resource("pods"));
    let other = Target { namespace: "other".into(), ..hostile.clone() };
    let fail = |breaker: &mut CircuitBreaker, now| {
        while breaker.admit(&hostile, now) == Admission::Send {
            breaker.finish(&hostile, now, now, RequestEnd::Failed);
        }
    };
    fail(&mut breaker, ms(1_000));
    let mut after_quick_failures = breaker.clone();
    assert!(1 < send_all(&mut after_quick_failures, &other, ms(1_000)));
    assert_eq!(delay(after_quick_failures.admit(&other, ms(1_000))), ms(200), "no worker waits");
    breaker.finish(&hostile, ms(0), ms(1_000), RequestEnd::Failed);
    assert_eq!(
        send_all(&mut breaker, &other, ms(1_010)),
        1,
        "one request finds out whether others are answered"
    );
    // Another request of the hostile namespace times out before the other namespace gets its answer.
    breaker.finish(&hostile, ms(0), ms(1_011), RequestEnd::Failed);
    answer(&mut breaker, &other, ms(1_010), ms(1_012));
    assert_eq!(send_all(&mut breaker, &other, ms(1_040)), 1);
    answer(&mut breaker, &other, ms(1_040), ms(1_041));
    assert_eq!(breaker.broken_len(ms(1_041)), 0);
}

/// The hostile namespace has so many retries that they are scheduled up to ten seconds ahead. Requests for another
/// namespace must not wait behind these retries, unless a request for that other namespace hangs too.
#[test]
fn f2_failing_namespace_does_not_postpone_others() {
    let (mut breaker, hostile) = (CircuitBreaker::new(WORKERS), resource("pods"));
    let other = Target { namespace: "other".into(), ..hostile.clone() };
    assert_eq!(breaker.admit(&hostile, ms(0)), Admission::Send);
    breaker.finish(&hostile, ms(0), ms(2_000), RequestEnd::Failed);
    let last = (0..9_000).map(|_| delay(breaker.admit(&hostile, ms(2_001)))).max();
    assert!(last.is_some_and(|last| ms(9_000) < last), "{last:?}");
    assert_eq!(breaker.admit(&other, ms(2_001)), Admission::Send);
    assert_eq!(delay(breaker.admit(&other, ms(2_002))), ms(200));
    assert!(ms(9_000) < delay(breaker.admit(&other, ms(2_501))), "its own request is late now");
}

#[test]
fn f1_broken_resources_leave_workers_despite_many_namespaces() {
    let mut breaker = CircuitBreaker::new(WORKERS);
    let broken: Vec<Target> = (0..2 * WORKERS).map(|kind| resource(&format!("broken{kind}"))).collect();
    for object in &broken {
        breaker.admit(object, ms(0));
        breaker.finish(object, ms(0), ms(2_000), RequestEnd::Failed);
    }
    let mut occupied = 0;
    for namespace in 0..5 {
        for object in &broken {
            let other = Target { namespace: format!("other{namespace}"), ..object.clone() };
            occupied += send_all(&mut breaker, &other, ms(2_001));
        }
    }
    assert!((1..WORKERS).contains(&occupied), "{occupied} requests hang");
}

/// A resource that answers slowly may still use all workers. Its answers keep freeing workers, so other resources do
/// not wait for long.
#[test]
fn f1_a_slow_resource_may_use_all_workers() {
    let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
    breaker.admit(&pods, ms(0));
    answer(&mut breaker, &pods, ms(0), ms(800));
    assert_eq!(send_all(&mut breaker, &pods, ms(800)), WORKERS);
}

#[test]
fn f2_retry_delay_is_limited_for_many_objects() {
    let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
    breaker.admit(&pods, ms(0));
    breaker.finish(&pods, ms(0), ms(2_000), RequestEnd::Failed);
    let longest = (0..100_000).map(|_| delay(breaker.admit(&pods, ms(2_001)))).max();
    assert!(longest.is_some_and(|longest| longest < ms(999 + 10_000)), "{longest:?}");
}

#[test]
fn f1_a_single_worker_can_still_probe() {
    let (mut breaker, pods) = (CircuitBreaker::new(1), resource("pods"));
    breaker.admit(&pods, ms(0));
    breaker.finish(&pods, ms(0), ms(10_000), RequestEnd::Failed);
    assert_eq!(send_all(&mut breaker, &pods, ms(11_000)), 1);
}

#[test]
fn f1_reset_clears_errors_of_the_previous_server() {
    let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
    breaker.admit(&pods, ms(0));
    breaker.finish(&pods, ms(0), ms(2_000), RequestEnd::Failed);
    breaker.reset();
    assert_eq!(breaker.admit(&pods, ms(2_001)), Admission::Send);
}

#[test]
fn f2_tenant_cannot_take_all_probes() {
    let (mut breaker, tenant) = (CircuitBreaker::new(WORKERS), resource("pods"));
    let other = Target { namespace: "other".into(), ..tenant.clone() };
    assert_eq!(breaker.admit(&other, ms(0)), Admission::Send);
    breaker.finish(&other, ms(0), ms(1_000), RequestEnd::Failed);
    let other_may_send = |second: &u64| {
        let now = ms(second * 1_000);
        assert_eq!(breaker.admit(&tenant, now), Admission::Send);
        breaker.finish(&tenant, now, now, RequestEnd::Failed);
        breaker.admit(&other, now) == Admission::Send
    };
    assert_eq!((2..60).find(other_may_send), Some(31));
}

fn in_namespace(target: &Target, namespace: &str) -> Target {
    Target { namespace: namespace.into(), ..target.clone() }
}

#[test]
fn f2_slow_objects_are_read_one_by_one() {
    let mut breaker = CircuitBreaker::new(WORKERS);
    let object = |namespace: &str, name: &str| Target {
        name: name.into(),
        ..in_namespace(&resource("widgets"), namespace)
    };
    let [a, b, fast, foreign] =
        [object("ns", "a"), object("ns", "b"), object("ns", "fast"), object("other", "a")];
    for (target, sent_at) in [(&a, 0), (&b, 0), (&fast, 1), (&foreign, 0)] {
        breaker.finish_read(target, ms(sent_at), ms(2_000), RequestEnd::Answered);
    }
    assert_eq!(breaker.admit_read(&a, ms(2_000)), Admission::Send);
    assert_eq!(delay(breaker.admit_read(&b, ms(2_001))), ms(200));
    assert_eq!([&fast, &foreign].map(|it| breaker.admit_read(it, ms(2_002))), [Admission::Send; 2]);
    breaker.finish_read(&fast, ms(2_002), ms(2_003), RequestEnd::Answered);
    assert_eq!(delay(breaker.admit_read(&b, ms(2_003))), ms(200));
    breaker.finish_read(&a, ms(2_000), ms(2_004), RequestEnd::Answered);
    assert_eq!([&b, &a].map(|it| breaker.admit_read(it, ms(2_005))), [Admission::Send; 2], "`a` is fast now");
    breaker.finish_read(&foreign, ms(2_002), ms(62_000), RequestEnd::Answered);
    assert_eq!(breaker.admit_read(&b, ms(62_000)), Admission::Send, "`b` was slow a minute ago");
}

#[test]
fn f2_late_requests_leave_places_for_other_namespaces() {
    let (mut breaker, own) = (CircuitBreaker::new(WORKERS), resource("widgets"));
    let other = in_namespace(&own, "other");
    breaker.admit(&own, ms(0));
    answer(&mut breaker, &own, ms(0), ms(1));
    (0..WORKERS / 2).for_each(|_| assert_eq!(breaker.admit(&own, ms(2)), Admission::Send));
    assert_eq!(breaker.admit(&other, ms(600)), Admission::Send, "the resource seems broken");
    answer(&mut breaker, &other, ms(600), ms(601));
    assert_eq!(breaker.admit(&other, ms(2_000)), Admission::Send, "the resource is not trusted any more");
}

#[test]
fn f2_free_place_goes_to_the_waiting_namespace() {
    let (mut breaker, tenant) = (CircuitBreaker::new(WORKERS), resource("pods"));
    let [first, second] = ["first", "second"].map(|it| Target { namespace: it.into(), ..tenant.clone() });
    send_all(&mut breaker, &tenant, ms(0));
    answer(&mut breaker, &tenant, ms(0), ms(1));
    send_all(&mut breaker, &tenant, ms(1));
    assert!(!breaker.is_contended(&tenant.resource));
    assert_eq!([&first, &second].map(|it| breaker.admit(it, ms(2))), [Admission::Wait; 2]);
    assert!(breaker.is_contended(&tenant.resource));
    answer(&mut breaker, &tenant, ms(0), ms(3));
    let admissions = [&tenant, &second, &first].map(|it| breaker.admit(it, ms(3)));
    assert_eq!(admissions, [Admission::Wait, Admission::Wait, Admission::Send]);
    // The next free slot is reserved for `second`. The reservation expires after 200 ms, because `second` does not call
    // `admit` again.
    answer(&mut breaker, &tenant, ms(0), ms(4));
    assert_eq!(breaker.admit(&tenant, ms(202)), Admission::Wait);
    assert_eq!(breaker.admit(&tenant, ms(203)), Admission::Send);
    answer(&mut breaker, &first, ms(3), ms(203));
    assert!(!breaker.is_contended(&tenant.resource));
}

#[test]
fn f1_timeout_breaks_only_a_silent_resource() {
    for (answered_at, broken) in [(9, 1), (10, 1), (11, 0)] {
        let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
        for sent_at in [0, 10] {
            breaker.admit(&pods, ms(sent_at));
        }
        answer(&mut breaker, &pods, ms(0), ms(answered_at));
        breaker.finish(&pods, ms(10), ms(2_010), RequestEnd::Failed);
        assert_eq!(breaker.broken_len(ms(2_010)), broken, "answered at {answered_at}");
    }
}

#[test]
fn f1_request_counts_until_its_own_end() {
    let (mut breaker, pods) = (CircuitBreaker::new(WORKERS), resource("pods"));
    breaker.admit(&pods, ms(0));
    breaker.admit(&pods, ms(400));
    breaker.reset();
    breaker.finish(&pods, ms(400), ms(400), RequestEnd::NotSent);
    assert_eq!(breaker.broken_len(ms(500)), 1, "the first request is late");
    breaker.finish(&pods, ms(0), ms(1_000), RequestEnd::NotSent);
    assert_eq!(breaker.broken_len(ms(1_000)), 0);
    assert_eq!(breaker.response_timeout(&pods.resource, ms(1_000)), ms(2_000), "the server was not slow");
}

#[test]
fn f3_full_breaker_keeps_only_resources_in_flight() {
    let (mut breaker, hanging, busy) = (CircuitBreaker::new(WORKERS), resource("hanging"), resource("busy"));
    breaker.admit(&hanging, ms(0));
    breaker.admit(&busy, ms(0));
    breaker.finish(&busy, ms(0), ms(1_000), RequestEnd::Failed);
    (2..10_000).for_each(|kind| _ = breaker.postpone(&resource(&kind.to_string()).resource, ms(1)));
    assert_eq!(breaker.postpone(&busy.resource, ms(1_001)), (ms(999), true));
    breaker.postpone(&resource("new").resource, ms(1_001));
    assert_eq!((breaker.admit(&busy, ms(1_001)), breaker.broken_len(ms(1_001))), (Admission::Send, 1));
}

#[test]
fn f1_slow_writes_restrict_nothing() {
    let mut breaker = CircuitBreaker::new(WORKERS);
    let pods = resource("pods");
    for round in 0..3 {
        let now = ms(round * 20_000);
        assert_eq!(breaker.broken_len(now + ms(19_000)), 0);
        breaker.finish_write(&pods, now, now + ms(20_000), RequestEnd::Answered);
    }
    assert_eq!(breaker.response_timeout(&pods.resource, ms(60_000)), ms(2_000));
    assert_eq!(send_all(&mut breaker, &pods, ms(60_000)), WORKERS);
}

#[test]
fn f1_failed_writes_are_only_reported() {
    let mut breaker = CircuitBreaker::new(WORKERS);
    let pods = resource("pods");
    for failures in 1..=60 {
        breaker.finish_write(&pods, ms(0), ms(1), RequestEnd::Failed);
        assert_eq!(breaker.recently_broken_len(ms(1), Duration::MAX), usize::from(50 < failures));
    }
    breaker.finish_write(&pods, ms(0), ms(10_000), RequestEnd::Failed);
    let reads_without_failures = send_all(&mut CircuitBreaker::new(WORKERS), &pods, ms(10_000));
    assert_eq!(send_all(&mut breaker, &pods, ms(10_000)), reads_without_failures);
}

#[test]
fn f1_answered_reads_hide_no_hanging_writes() {
    let mut breaker = CircuitBreaker::new(WORKERS);
    let pods = resource("pods");
    breaker.finish_write(&pods, ms(0), ms(10_000), RequestEnd::Failed);
    answer(&mut breaker, &pods, ms(11_000), ms(11_001));
    assert_eq!([20_000, 70_000].map(|now| breaker.recently_broken_len(ms(now), Duration::MAX)), [1, 0]);
    breaker.finish_write(&pods, ms(20_000), ms(20_001), RequestEnd::Answered);
    assert_eq!(breaker.recently_broken_len(ms(20_001), Duration::MAX), 0);
}

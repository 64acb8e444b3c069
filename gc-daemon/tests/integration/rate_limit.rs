//! R1: `--kube-api-qps` delays requests, and the delay is not mistaken for a slow API server.

use std::time::{Duration, Instant};

use gc_tests::sim::{Effect, FaultRule, Method};

use crate::world::{World, path};

/// Secrets in the namespace `ns` whose owner is `cm/owner`.
fn cascade(dependents: usize) -> String {
    let dependents = (0..dependents).map(|i| format!("\nsecret/child-{i} @ns owners=[cm/owner!]"));
    format!("cm/owner @ns{}", dependents.collect::<String>())
}

#[test]
fn r1_rate_limit_is_no_unresponsive_server() {
    for (policy, left) in [("Background", 0), ("Foreground", 0), ("Orphan", 8)] {
        let world = World::with(&cascade(8), &["--kube-api-qps=1.5", "--kube-api-burst=1", "-v=2"], |_| {});
        let (before, began) = (world.count_where(|it| it.method != Method::Get), Instant::now());
        world.delete("cm/owner @ns", policy);
        world.until(policy, |world| {
            assert_eq!(world.daemon.metric("gc_unanswering_resources"), Some(0.0), "{policy}");
            let objects = world.show();
            !objects.contains("cm/owner") && objects.lines().count() == left
        });
        for report in ["not answered in time", "so slowly", "not sent"] {
            assert_eq!(world.daemon.log_count(report), 0, "{policy}: {report}");
        }
        let writes = world.count_where(|it| it.method != Method::Get) - before;
        assert!(writes as f64 <= 2.0 + 1.5 * began.elapsed().as_secs_f64(), "{policy}: the limit applies");
    }
}

/// At this rate, 20 workers that each decided first and then waited would send decisions that are 20 s old.
#[test]
fn s7_deletes_are_decided_after_the_wait() {
    let world = World::with(&cascade(20), &["--kube-api-qps=1"], |_| {});
    world.delete("cm/owner @ns", "Foreground");
    let deletes = |world: &World| world.count_where(|it| it.method == Method::Delete);
    world.until("deletions have begun", |world| 2 <= deletes(world));
    world.delete("cm/owner @ns", "Orphan");
    let before = deletes(&world);
    world.until("the owner is gone", |world| world.get(&path("cm/owner @ns")).code == 404);
    assert!(deletes(&world) <= before + 3, "{before} before, {} after", deletes(&world));
}

/// A postponed request must not use up the rate: the objects that need the silent resource would take minutes of it.
#[test]
fn f1_postponed_requests_leave_the_rate_to_others() {
    let world = World::with("cm/stays @ns", &["--kube-api-qps=2"], |_| {});
    world.fault(FaultRule::new("/api/v1/namespaces/ns/secrets/*", Effect::Delay(Duration::from_secs(60))));
    let dependent = |i| format!("cm/child-{i} @ns owners=[secret/nobody-{i}#u{i}]\n");
    world.load(&(0..300).map(dependent).collect::<String>());
    world.until("the resource is silent", |world| {
        world.daemon.metric("gc_unanswering_resources") == Some(1.0)
    });
    std::thread::sleep(Duration::from_secs(1));
    world.load("cm/other @ns owners=[cm/nobody#u]");
    world.until("other garbage is collected", |world| world.get(&path("cm/other @ns")).code == 404);
}

/// Each of these attempts has several requests, and its reads expire if it waits behind many other attempts.
#[test]
fn r1_low_rate_lets_no_reads_expire() {
    let world = World::with("cm/stays @ns", &["--kube-api-qps=1", "-v=2"], |_| {});
    let dependent =
        |i| format!("secret/child-{i} @ns owners=[cm/gone-{i}#a{i}, cm/gone-too-{i}#b{i}, cm/stays]\n");
    world.load(&(0..5).map(dependent).collect::<String>());
    world.until("the references are removed", |world| {
        assert_eq!(world.daemon.log_count("have expired"), 0);
        !world.show().contains("cm/gone")
    });
}

/// Orphaning these dependents always has requests waiting for the rate limit, and takes 200 s.
#[test]
fn f2_long_orphaning_leaves_some_rate_to_deletions() {
    let world = World::with(&cascade(2_000), &["--kube-api-qps=10"], |_| {});
    world.delete("cm/owner @ns", "Orphan");
    world.until("orphaning has begun", |world| 20 < world.count_where(|it| it.method == Method::Patch));
    world.load("cm/other @others owners=[cm/nobody#u]");
    world.until("other garbage is collected", |world| world.get(&path("cm/other @others")).code == 404);
}

#[test]
fn f2_long_orphaning_leaves_some_rate_to_another() {
    let objects = cascade(500) + "\ncm/other @others\nsecret/kept @others owners=[cm/other]";
    let world = World::with(&objects, &["--kube-api-qps=10"], |_| {});
    let patches = |world: &World| world.count_where(|it| it.method == Method::Patch);
    world.delete("cm/owner @ns", "Orphan");
    world.until("orphaning has begun", |world| 20 < patches(world));
    world.delete("cm/other @others", "Orphan");
    let before = patches(&world);
    world
        .until("the other is released", |world| 0 < world.count(Method::Patch, &path("secret/kept @others")));
    assert!(patches(&world) - before < 60, "it has waited for each thread of the first owner");
}

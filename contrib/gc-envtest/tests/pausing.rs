//! Pauses of a collector.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::Duration;

use gc_envtest::{Builder, Error};
use gc_tests::sim::{Effect, FaultRule};

use crate::world::{CHILD, FAMILY, OWNER, World, until};

/// A running collector would open its watches again.
fn wait_until_unwatched(world: &World) {
    until("the watches are closed", || {
        world.0.cut_connections();
        world.0.with(|server| server.open_watches() == 0)
    });
}

#[test]
fn garbage_stays_until_the_last_resume() {
    let world = World::new(&format!("{FAMILY}\ncm/other @b"));
    let collector = Builder::new().start_from_bytes(world.kubeconfig()).unwrap();
    let child = world.get(CHILD);
    collector.pause().unwrap();
    collector.pause().unwrap();
    world.delete(OWNER);
    collector.resume().unwrap();

    // Another collector needs a second for this, in which the first would have deleted the child.
    let other = Builder::new().namespaces(["b"]).start_from_bytes(world.kubeconfig()).unwrap();
    world.delete("/api/v1/namespaces/b");
    world.wait_until_gone("/api/v1/namespaces/b");
    drop(other);
    wait_until_unwatched(&world);
    assert!(world.exists(CHILD));

    collector.resume().unwrap();
    collector.wait_gone(&child).unwrap();
    assert!(matches!(collector.resume(), Err(Error::NotPaused)));
    collector.stop().unwrap();
}

#[test]
fn guard_resumes_when_a_test_fails() {
    let world = World::new(FAMILY);
    let collector = Builder::new().start_from_bytes(world.kubeconfig()).unwrap();
    let failed = catch_unwind(AssertUnwindSafe(|| {
        let _pause = collector.pause_guard().unwrap();
        world.delete(OWNER);
        resume_unwind(Box::new(world.exists(CHILD)))
    }));
    assert_eq!(failed.unwrap_err().downcast_ref(), Some(&true));
    world.wait_until_gone(CHILD);
}

#[test]
fn paused_collector_stops_without_an_error() {
    let world = World::new(FAMILY);
    let collector = Builder::new().start_from_bytes(world.kubeconfig()).unwrap();
    collector.pause().unwrap();
    assert!(collector.stop().is_ok());
}

#[test]
fn failed_resume_is_reported_by_waits_and_stop() {
    let world = World::new(FAMILY);
    let collector = Builder::new().start_from_bytes(world.kubeconfig()).unwrap();
    collector.pause().unwrap();
    let effect = Effect::Status {
        code: 401,
        reason: "Unauthorized".into(),
        message: "no".into(),
        retry_after_s: None,
    };
    world.0.with(|server| server.faults.push(FaultRule::new("", effect)));
    assert!(matches!(collector.resume(), Err(Error::Server { .. })));
    world.0.with(|server| server.faults.clear());

    let error = collector.wait_gone_within(&world.get(CHILD), Duration::ZERO).unwrap_err().to_string();
    assert!(error.contains("The garbage collector does not run: cannot use the API server"), "{error}");
    assert!(matches!(collector.stop(), Err(Error::Server { .. })));
}

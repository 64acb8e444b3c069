//! R2c: the daemon reports what its account may not do, and keeps running.

use gc_tests::sim::{Effect, FaultRule, Method};
use serde_json::{Value, json};

use crate::world::{World, define, status};

const REVIEWS: &str = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";

fn answer(is_allowed: bool) -> Effect {
    Effect::Json(json!({ "status": { "allowed": is_allowed } }))
}

fn start(flags: &[&str], answer: Effect) -> World {
    World::with("", flags, |server| {
        // The simulator has no authorization. This definition adds the reviews to its discovery.
        define(server, "Cluster", "authorization.k8s.io/v1", "SelfSubjectAccessReview");
        server.faults.push(FaultRule::new(REVIEWS, answer).for_method(Method::Post));
    })
}

fn state(world: &World) -> Value {
    let status: Value = serde_json::from_str(&world.daemon.page("/status?format=json").1).unwrap();
    status["writeAccess"]["state"].clone()
}

#[test]
fn r2c_missing_permissions_are_reported_until_granted() {
    let world = start(&[], answer(false));
    let message = "may not delete or patch pods cluster-wide, so garbage can stay; use the account of";
    world.daemon.wait_for_log(message);
    assert!(world.daemon.first_line_with("WARN").contains(message));
    assert!(world.daemon.page("/status").1.contains(message));
    assert!(world.daemon.page("/readyz").1.contains(message));
    assert_eq!(state(&world), "denied");
    assert_eq!(world.daemon.metric("gc_permissions_missing"), Some(1.0));
    world.fence("cm");

    world.server(|server| server.faults[0].effect = answer(true));
    world.daemon.wait_for_log("this account may delete and patch all resources");
    world.until("the report has ended", |world| world.daemon.page("/readyz").1 == "ok");
    assert_eq!(world.daemon.metric("gc_permissions_missing"), Some(0.0));
}

#[test]
fn r2c_revoked_token_has_no_permissions() {
    let world = start(&[], answer(true));
    world.fault(FaultRule::new("", status(401, "Unauthorized", "Unauthorized")));
    // A new CRD makes the daemon run discovery at once.
    world.server(|server| define(server, "Cluster", "example.com/v1", "Widget"));
    world.until("the claim has ended", |world| state(world) == "unknown");
    assert!(!world.daemon.page("/status").1.contains("may delete and patch all"));
}

#[test]
fn r2c_full_permissions_cost_two_requests() {
    let world = start(&[], answer(true));
    assert_eq!(state(&world), "allowed");
    assert_eq!(world.count(Method::Post, REVIEWS), 2);
}

#[test]
fn r2c_read_only_dry_run_is_not_degraded() {
    let world = start(&["--dry-run"], answer(false));
    world.daemon.wait_for_log("may not delete or patch pods cluster-wide, which is fine for a dry run");
    assert_eq!(world.daemon.log_count("WARN"), 0);
    assert_eq!(world.daemon.page("/readyz").1, "ok");
    assert_eq!(world.daemon.metric("gc_permissions_missing"), Some(0.0));
    assert!(world.written().is_empty());
}

#[test]
fn r2c_flags_limit_the_needed_permissions() {
    for flag in
        ["--namespaces=test-*", "--gc-ignored-resources=pods", "--controllers=ttl-after-finished-controller"]
    {
        assert_eq!(state(&start(&[flag], answer(false))), "restricted", "{flag}");
    }
}

#[test]
fn r2c_failed_review_is_no_denial() {
    for failure in [
        status(403, "Forbidden", "no reviews"),
        Effect::CutBefore,
        Effect::Json(json!({ "status": {} })),
        Effect::Json(json!({ "status": { "allowed": false, "evaluationError": "the webhook is down" } })),
    ] {
        let world = start(&[], failure);
        assert_eq!(state(&world), "unknown");
        assert_eq!(world.daemon.page("/readyz").1, "ok");
        world.fence("cm");
    }
}

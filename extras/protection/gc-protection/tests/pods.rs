//! Pods whose Node does not exist.

use expect_test::expect;
use gc_api::{Propagation, Reply, Request};
use gc_protection::{Answer, Controller, Key};
use serde_json::Value;

use crate::world::{Object, World, inconclusive_replies, node, pod};

fn web() -> Object {
    pod("web", Some("n"), &Value::Null)
}

fn world(objects: &[Object]) -> World {
    World::new(Controller::NodelessPods, objects)
}

fn run(world: &mut World) -> String {
    world.run(&Key::new("shop", "web"))
}

/// The policy of the DELETE, if there is one.
fn policy(objects: &[Object]) -> Option<Propagation> {
    let mut world = world(objects);
    run(&mut world);
    match world.requests[..] {
        [] => None,
        [Request::Delete { policy, .. }] => Some(policy),
        _ => panic!("{:?}", world.requests),
    }
}

#[test]
fn d11_terminating_pod_without_a_node_is_ended() {
    let mut world = world(&[web().deleted(30), node("other")]);
    expect![[r#"
        read pods shop/web
        read nodes n
        end web: its node n does not exist
        finished
    "#]]
    .assert_eq(&run(&mut world));
    expect!["delete pods shop/web if it has UID uid-web and version 7, policy Background"]
        .assert_eq(&world.requests[0].to_string());
}

#[test]
fn other_pods_are_not_deleted() {
    assert_eq!(policy(&[web()]), None);
    assert_eq!(policy(&[web().deleted(30), node("n")]), None);
    assert_eq!(policy(&[web().deleted(30), node("n").deleted(0)]), None);
    assert_eq!(policy(&[web().deleted(30), node("n").malformed()]), None);
    assert_eq!(policy(&[web().deleted(30).malformed()]), None);
    assert_eq!(policy(&[pod("web", None, &Value::Null).deleted(30)]), None);
    assert_eq!(policy(&[web().deleted(0).finalizer("example.com/hold")]), None);
}

#[test]
fn d10_ending_a_pod_keeps_its_policy() {
    let with = |finalizer| policy(&[web().deleted(30).finalizer(finalizer)]);
    assert_eq!(with("orphan"), Some(Propagation::Orphan));
    assert_eq!(with("foregroundDeletion"), Some(Propagation::Foreground));
    assert_eq!(with("example.com/hold"), Some(Propagation::Background));
}

#[test]
fn delete_that_failed_halfway_is_repeated() {
    assert_eq!(policy(&[web().deleted(0)]), Some(Propagation::Background));
}

#[test]
fn d16_pod_stays_without_proof_of_absence() {
    let mut world = world(&[web().deleted(30)]);
    for answer in inconclusive_replies() {
        world.fault = Some(("read nodes", answer));
        assert!(run(&mut world).contains("\nretry: nodes n: "));
    }
    assert_eq!(world.requests, []);
}

#[test]
fn kubernetes_98471_wrong_404_ends_no_pod() {
    let mut world = world(&[web().deleted(30), node("n")]);
    world.fault = Some(("read nodes", Answer::Reply(Reply::NotFound { proof: true })));
    assert!(run(&mut world).ends_with("n\nretry: no watch has confirmed that n does not exist\n"));
}

#[test]
fn s7_old_proof_ends_no_pod() {
    let mut world = world(&[web().deleted(30)]);
    world.delay = ("read nodes", 5);
    assert!(run(&mut world).contains("end web"), "a proof of exactly the maximum age counts");
    world.delay = ("read nodes", 6);
    assert!(run(&mut world).ends_with("read nodes n\nretry: the API server answers too slowly\n"));
}

#[test]
fn d11_conflict_leads_to_a_new_attempt() {
    let mut world = world(&[web().deleted(30)]);
    world.fault = Some(("end", Answer::Reply(Reply::Conflict)));
    assert!(run(&mut world).ends_with("retry: another client keeps changing it\n"));
    assert_eq!(world.requests.len(), 1);
}

/// Found by simulation.
#[test]
fn kubernetes_98471_denied_pod_is_tried_again() {
    for denied_step in ["read pods", "end web"] {
        let pod = web().deleted(30);
        let mut world = world(std::slice::from_ref(&pod));
        world.fault = Some((denied_step, Answer::Reply(Reply::NotFound { proof: true })));
        assert!(run(&mut world).ends_with("finished\n"), "the watch agrees");
        pod.meta.lend(&[], |meta| world.tracker.observe(&gc_api::WatchEvent::Applied(*meta)));
        assert!(run(&mut world).contains("retry: it was not found"), "{denied_step}");
    }
}

#[test]
fn d16_unfinished_list_of_nodes_confirms_nothing() {
    let mut world = world(&[web().deleted(30)]);
    world.tracker.observe_blocker(&gc_api::WatchEvent::ListStarted);
    assert!(run(&mut world).ends_with("retry: no watch has confirmed that n does not exist\n"));
}

#[test]
fn failed_read_of_the_pod_names_its_cause() {
    let mut world = world(&[web().deleted(30)]);
    world.fault = Some(("read pods", Answer::Reply(Reply::Failed("timeout".into()))));
    assert!(run(&mut world).ends_with("timeout\n"));
}

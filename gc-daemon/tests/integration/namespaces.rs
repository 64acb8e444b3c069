//! Deleted namespaces, with and without the garbage collector in the same process.

use gc_tests::sim::{Effect, FaultRule, Method, Request};
use serde_json::json;

use crate::process::Daemon;
use crate::world::{World, define, define_things, get, status, write};

const BOTH: &[&str] = &[
    "--controllers=garbage-collector-controller,namespace-controller",
    "--namespace-finalize-delay=0",
    "-v=4",
];
const ALONE: &[&str] = &["--controllers=namespace-controller", "--namespace-finalize-delay=0", "-v=4"];

/// Starts a simulated API server, with its built-in namespace controller disabled, and a daemon.
fn world(text: &str, flags: &[&str]) -> World {
    World::with(text, flags, |server| {
        server.switches.namespace_controller = false;
        define_things(server);
    })
}

fn delete_namespace(world: &World, name: &str) {
    world.write(&Request::delete(&format!("/api/v1/namespaces/{name}")));
}

fn status_of(world: &World, name: &str) -> (u16, String) {
    let response = world.get(&format!("/api/v1/namespaces/{name}"));
    (response.code, response.value()["status"].to_string())
}

fn wait_for_condition(world: &World, name: &str, message: &str) {
    world.until(message, |world| status_of(world, name).1.contains(message));
}

fn wait_until_gone(world: &World, name: &str) {
    world.until("the namespace is gone", |world| status_of(world, name).0 == 404);
}

#[test]
fn n1_n5_deleted_namespace_disappears_with_its_contents() {
    for flags in [BOTH, ALONE] {
        let world = world("cm/a @old finalizers=[foregroundDeletion]\npo/b @old\ncm/c @new", flags);
        world.load("thing/d @old");
        delete_namespace(&world, "old");
        wait_until_gone(&world, "old");
        world.becomes(&["cm/c @new", "crd/things.example.com"]);
        assert!(world.count_where(|entry| entry.method == Method::Delete) >= 3);
    }
}

#[test]
fn n2_n4_a_held_pod_keeps_the_namespace() {
    let world = world("cm/a @old\npo/b @old finalizers=[x/y]", BOTH);
    delete_namespace(&world, "old");
    wait_for_condition(&world, "old", "Some resources are remaining: pods. has 1 resource instances");
    assert!(world.show().contains("cm/a"));
    world.release("po/b @old");
    wait_until_gone(&world, "old");
}

/// An aggregated API can advertise a resource but answer lists with 405. This must not block the deletion of a
/// namespace.
#[test]
fn n5_a_resource_without_lists_keeps_no_namespace() {
    let world = world("cm/a @old", ALONE);
    let refusal = status(405, "MethodNotAllowed", "the server does not allow this method");
    world.fault(FaultRule::new("/apis/example.com/v1/namespaces/old/things", refusal));
    delete_namespace(&world, "old");
    wait_until_gone(&world, "old");
}

#[test]
fn n5_s8_a_list_that_fails_keeps_the_namespace() {
    let world = world("cm/a @old", ALONE);
    world.fault(FaultRule::new("/apis/example.com/v1/namespaces/old/things", Effect::PlainNotFound));
    delete_namespace(&world, "old");
    wait_for_condition(&world, "old", "Failed to delete all resource types, 1 remaining: things.example.com");
    world.no_more_faults();
    wait_until_gone(&world, "old");
}

/// The API server has just started, so discovery lacks custom resources, and a proxy answers the CRD list with 404. The
/// controller must retry instead of finalizing a namespace that still contains custom resources.
#[test]
fn n5_s8_404_does_not_prove_that_definitions_are_unserved() {
    let world = world("cm/a @old", ALONE);
    world.load("thing/b @old");
    world.server(|server| server.switches.is_starting = true);
    let definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    world.fault(FaultRule::new(definitions, Effect::PlainNotFound));
    delete_namespace(&world, "old");
    world.until("the controller tries again", |world| 2 <= world.count(Method::Get, definitions));
    world.server(|server| server.switches.is_starting = false);
    world.no_more_faults();
    wait_until_gone(&world, "old");
    world.becomes(&["crd/things.example.com"]);
}

#[test]
fn n5_s8_many_unserved_definitions_keep_no_namespace() {
    let world = world("cm/a @old", ALONE);
    for i in 0..21 {
        world.server(|server| define(server, "Namespaced", "example.com/v1", &format!("Retired{i}")));
        let name = format!("crd/retired{i}s.example.com");
        let mut versions = world.get(&crate::world::path(&name)).value()["spec"]["versions"].take();
        versions[0]["served"] = false.into();
        world.patch(&name, &json!({ "spec": { "versions": versions } }));
    }
    delete_namespace(&world, "old");
    wait_until_gone(&world, "old");
}

#[test]
fn f3_standby_forgets_namespaces_missing_from_a_relist() {
    // The leader does not run the namespace controller.
    let world = world("ns/old\nns/stuck", &["--leader-elect"]);
    let mut standby =
        Daemon::start(&world.front.url(), &["--leader-elect", "--controllers=namespace-controller"]);
    standby.wait_until_ready();
    let queued = || standby.metric("workqueue_depth{name=\"namespace\"}");
    delete_namespace(&world, "old");
    delete_namespace(&world, "stuck");
    world.until("the standby has queued both", |_| queued() == Some(2.0));
    world.server(|server| {
        server.close_all_watches();
        let mut old = get(server, "/api/v1/namespaces/old").value();
        old["spec"]["finalizers"] = json!([]);
        write(server, &Request::put("/api/v1/namespaces/old/finalize", &old));
        server.compact(server.resource_version());
    });
    wait_until_gone(&world, "old");
    world.until("the standby has forgotten one", |_| queued() == Some(1.0));
}

//! R2b: what `/status` says about objects that stay, and about other clients.

use gc_tests::sim::{FaultRule, Method};
use serde_json::{Value, json};

use crate::world::{World, blocking_reference, status};

fn section(world: &World, name: &str) -> Value {
    serde_json::from_str::<Value>(&world.daemon.page("/status?format=json").1).unwrap()[name].take()
}

fn first_message(world: &World, name: &str) -> String {
    section(world, name)["items"][0]["message"].as_str().unwrap_or_default().to_owned()
}

#[test]
fn r2b_foreground_owner_is_listed_with_its_blocker() {
    let world = World::new(
        "cm/owner @ns\ncm/middle @ns owners=[cm/owner!]\ncm/end @ns owners=[cm/middle!] finalizers=[example.com/hold]",
    );
    let end = world.uid("cm/end @ns");
    world.delete("cm/owner @ns", "Foreground");
    let message = format!(
        "waits at least for ConfigMap.v1 ns/end ({end}), which is terminating with the finalizers example.com/hold"
    );
    world.until("the blocker is named", |world| first_message(world, "waitingForegroundOwners") == message);
    assert_eq!(section(&world, "waitingForegroundOwners")["count"], 2);
    world.release("cm/end @ns");
    world.until("no owner waits", |world| section(world, "waitingForegroundOwners")["count"] == 0);
}

#[test]
fn r2b_foreground_cycle_is_named() {
    // Only a dry run leaves such a cycle.
    let world = World::with("cm/a @ns\ncm/b @ns owners=[cm/a!]", &["--dry-run"], |_| {});
    let owner = world.server(|server| blocking_reference(server, "cm/b @ns"));
    world.patch("cm/a @ns", &json!({"metadata": {"ownerReferences": [owner]}}));
    world.delete("cm/a @ns", "Foreground");
    world.delete("cm/b @ns", "Foreground");
    world.until("the cycle is named", |world| {
        first_message(world, "waitingForegroundOwners")
            .ends_with("in a cycle of objects that block each other")
    });
}

#[test]
fn r2b_object_with_an_unserved_owner_is_named() {
    let world = World::new("cm/old @ns");
    let owner = json!({"apiVersion": "apps/v1beta1", "kind": "Deployment", "name": "gone", "uid": "u"});
    world.patch("cm/old @ns", &json!({"metadata": {"ownerReferences": [owner]}}));
    world.until("it is named", |world| first_message(world, "unservedKinds").contains("ConfigMap.v1 ns/old"));
}

#[test]
fn r2c_refusal_stays_listed_after_others_have_deleted_the_object() {
    let world = World::new("cm/owner @ns\nsecret/a @ns owners=[cm/owner]\ncm/b @ns owners=[cm/owner]");
    let denial = "ValidatingAdmissionPolicy 'p' with binding 'b' denied request: only the built-in collector";
    world.fault(
        FaultRule::new("/api/v1/namespaces/ns/*", status(422, "Invalid", denial)).for_method(Method::Delete),
    );
    world.delete("cm/owner @ns", "Background");
    world.until("both are refused", |world| section(world, "refusedResources")["count"] == 2);
    world.delete("secret/a @ns", "Background");
    // This later Secret is refused at first and then deleted, which must not hide the refusal of the other.
    world.load("secret/later @ns owners=[cm/nobody#u]");
    let is_refused = |world: &World| world.count(Method::Delete, "/api/v1/namespaces/ns/secrets/later") > 1;
    world.until("the later Secret is refused", is_refused);
    world.no_more_faults();
    world.becomes(&[]);
    world.settle();
    world.until("only Secrets are listed", |world| section(world, "refusedResources")["count"] == 1);
    assert_eq!(section(&world, "refusedResources")["items"][0]["name"], "secrets");
    assert!(first_message(&world, "refusedResources").contains("admit gc-daemon's too"));
}

#[test]
fn r5_only_held_objects_that_others_delete_are_reported() {
    let objects =
        "cm/owner @ns\npvc/held @ns owners=[cm/owner]\ncm/other @ns\npvc/used @ns owners=[cm/other]";
    let world = World::with(objects, &["--cascade-limit=data"], |_| {});
    world.delete("pvc/used @ns", "Background");
    world.delete("cm/owner @ns", "Background");
    world.until("it is held", |world| world.daemon.metric("gc_held_cascades") == Some(1.0));
    world.delete("pvc/held @ns", "Background");
    world.daemon.wait_for_log("another client has deleted PersistentVolumeClaim.v1 ns/held");
    assert!(world.daemon.first_line_with("which was held").contains("another garbage collector runs"));
    assert_eq!(world.daemon.metric("gc_held_objects_deleted_total"), Some(1.0));
    assert_eq!(section(&world, "deletedHeldObjects")["count"], 1);
}

#[test]
fn r9_journal_takes_a_resource_without_its_group() {
    let world = World::new("deploy/web @ns owners=[cm/nobody#u]");
    world.becomes(&[]);
    for resource in ["deployments", "deployments.apps"] {
        let path = format!("/debug/journal?resource={resource}");
        world.until("the journal has it", |world| world.daemon.page(&path).1.contains("web"));
    }
    assert_eq!(world.daemon.page("/debug/journal?resource=deployments.extensions").1.trim(), "[]");
}

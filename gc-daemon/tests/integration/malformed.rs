//! Objects that the daemon cannot read completely (S9).

use expect_test::expect;
use gc_tests::sim::INVALID_TEXT;
use serde_json::json;

use crate::world::{World, blocking_reference, create_dependent};

/// Creates a dependent whose owner reference has a name that is not valid UTF-8.
fn create_malformed(world: &World, name: &str, owner: &str) {
    world.server(|server| {
        let mut reference = blocking_reference(server, owner);
        reference["name"] = format!("owner{INVALID_TEXT}").into();
        create_dependent(server, "ns", name, [reference]);
    });
}

#[test]
fn s9_malformed_object_is_reported_and_collection_continues() {
    let mut world = World::new("cm/owner @ns");
    create_malformed(&world, "bad", "cm/owner @ns");
    world.until("the event is there", |world| !world.events().is_empty());
    world.delete("cm/owner @ns", "Foreground");
    world.fence("cm");
    world.restart();
    world.fence("cm");
    assert_eq!(world.events(), ["Warning MalformedObject on ConfigMap bad"; 2]);
    assert_eq!(world.daemon.metric("gc_malformed_objects"), Some(1.0));
    expect!["ok, 1 object is malformed and never deleted: ConfigMap ns/bad"]
        .assert_eq(&world.daemon.page("/readyz").1);

    let reference = world.server(|server| blocking_reference(server, "cm/owner @ns"));
    world.patch("cm/bad @ns", &json!({"metadata": {"ownerReferences": [reference]}}));
    world.becomes(&[]);
    world.until("nothing is malformed", |world| world.daemon.page("/readyz").1 == "ok");
}

/// Several malformed objects must cause only one warning, so that a tenant cannot flood the log.
#[test]
fn s9_warnings_about_malformed_objects_are_limited() {
    let world = World::new("cm/owner @ns");
    ["a", "b", "c"].iter().for_each(|name| create_malformed(&world, name, "cm/owner @ns"));
    world.until("all have an event", |world| world.events().len() == 3);
    world.daemon.wait_for_log("WARN");
    assert_eq!(world.daemon.log_count("is malformed"), 1);
}

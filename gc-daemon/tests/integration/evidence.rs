//! Tests for how the daemon proves that an owner is absent, and for objects that change while it decides whether to
//! delete them.

use gc_tests::sim::{Effect, FaultRule, Method};
use serde_json::json;

use crate::world::{World, blocking_reference, delete, for_daemon, load_with_things, patch, path};

/// The owner's kind is not watched, so the daemon reads the owner. The server answers with a plain 404, as it does for
/// a path that it does not serve. This must not count as proof that the owner is absent.
#[test]
fn d16_kubernetes_104342_unserved_path_proves_nothing() {
    let child = "cm/child @ns owners=[thing/owner]\ncm/dangling @ns owners=[thing/nobody#u]";
    let world = World::with("", &["--gc-ignored-resources", "things.example.com"], |server| {
        load_with_things(server, &format!("thing/owner @ns\n{child}"));
        server.faults.push(for_daemon(FaultRule::new("*/things/*", Effect::PlainNotFound)));
    });
    let (owner, nobody) = (path("thing/owner @ns"), path("thing/nobody @ns"));
    world.until("both were asked for, again and again", |world| {
        world.count(Method::Get, &owner) >= 6 && world.count(Method::Get, &nobody) >= 6
    });
    assert_eq!(world.count_where(|entry| entry.method == Method::Delete), 0);
    world.no_more_faults();
    world.becomes(&["cm/child @ns owners=[thing/owner]", "crd/things.example.com", "thing/owner @ns"]);
    world.fence("cm");
    // Both the dependent and the virtual owner are retried with back-off, so they cause few reads of the owner.
    let owner_reads = world.count(Method::Get, &owner);
    assert!(owner_reads < 60, "{owner_reads} reads");
}

/// Only repeated reads can detect the deletion of an owner whose kind is not watched. They are no failures.
#[test]
fn s1_r2b_ignored_owner_does_not_count_as_failing() {
    let objects = "secret/owner @ns\ncm/child @ns owners=[secret/owner]";
    let world = World::with(objects, &["--gc-ignored-resources=secrets"], |_| {});
    let owner = path("secret/owner @ns");
    world.until("it was read ten times", |world| 10 <= world.count(Method::Get, &owner));
    assert_eq!(world.daemon.metric("gc_failing_objects"), Some(0.0));
    // The successful reads do not count towards the failures in a row either.
    world.fault(FaultRule::new(&owner, Effect::PlainNotFound).times(1));
    world
        .until("a read has failed", |world| 0 < world.count_where(|it| it.target == owner && it.code == 404));
    world.settle();
    assert_eq!(world.daemon.metric("gc_failing_objects"), Some(0.0));
    assert_eq!(world.daemon.log_count("has failed"), 0);
}

#[test]
fn d11_frequently_updated_object_is_deleted() {
    let world = World::new("cm/owner @ns\nsecret/busy @ns owners=[cm/owner]");
    // The object changes right before each of the first 12 DELETEs, so they fail with a conflict. An attempt gives up
    // after ten tries, so a second attempt is needed.
    let busy = FaultRule::new(&path("secret/busy @ns"), Effect::ChangeBefore);
    world.fault(busy.for_method(Method::Delete).times(12));
    world.delete("cm/owner @ns", "Background");
    world.becomes(&[]);
    let deletes = world.count(Method::Delete, &path("secret/busy @ns"));
    assert!((13..=14).contains(&deletes), "{deletes}");
}

#[test]
fn d15_kubernetes_114603_stale_watch_does_not_delete_reparented_object() {
    for object in ["cm/child @ns", "thing/child @ns"] {
        let world = World::with_things(&format!("rs/goes @ns\nrs/stays @ns\n{object} owners=[rs/goes]"), &[]);
        let stays = world.server(|server| blocking_reference(server, "rs/stays @ns"));
        let reference = json!({"metadata": {"ownerReferences": [stays]}});
        // Reparent the dependent and delete its old owner at once. The dependent must survive, whichever of the two
        // watch events arrives first.
        world.server(|server| {
            patch(server, object, &reference);
            delete(server, "rs/goes @ns", "Background");
        });
        world.fence("cm");
        world.fence("rs");
        assert!(world.show().contains(&format!("{object} owners=[rs/stays!]")), "{}", world.show());
    }
}

#[test]
fn d11_delete_with_lost_response_succeeds() {
    let world =
        World::new("cm/owner @ns\nsecret/child @ns owners=[cm/owner]\npo/leaf @ns owners=[secret/child]");
    world.fault(
        FaultRule::new(&path("secret/child @ns"), Effect::CutAfter).for_method(Method::Delete).times(1),
    );
    world.fault(FaultRule::new(&path("po/leaf @ns"), Effect::CutBefore).for_method(Method::Delete).times(1));
    world.delete("cm/owner @ns", "Background");
    world.becomes(&[]);
    world.settle();
}

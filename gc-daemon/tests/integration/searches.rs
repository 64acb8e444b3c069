//! Searches for the dependents of orphaning owners in several namespaces, which share their lists.

use std::time::Duration;

use gc_tests::sim::{Effect, FaultRule, Method, Timestamp};

use crate::world::{World, define_things, delete, path_of, status};

const NAMESPACES: usize = 12;
const THINGS: &str = "/apis/example.com/v1/things";

/// Deletes an owner in each namespace, while no watch shows the Things in `unseen`. `refused` is a pattern of requests
/// for all Things that fail. Returns when the owners are gone.
fn orphan_all(unseen: &str, refused: &str) -> World {
    let owners: Vec<String> = (0..NAMESPACES).map(|n| format!("cm/owner @ns-{n:02}")).collect();
    let world = World::with(&owners.join("\n"), &["-v", "4"], define_things);
    world.fence("thing");
    world.fault(FaultRule::new(refused, status(503, "ServiceUnavailable", "try again")));
    // The first round has only one namespace. The other owners arrive while it waits for this list.
    world.fault(FaultRule::new("/api/v1/namespaces/*/secrets?*", Effect::Delay(Duration::from_millis(500))));
    world.server(|server| server.close_all_watches());
    world.daemon.wait_for_log("the watch of things.example.com failed");
    world.server(|server| {
        server.load(Timestamp::now(), unseen).unwrap();
        owners.iter().for_each(|owner| delete(server, owner, "Orphan"));
    });
    world.until("the owners are gone", |world| !world.show().contains("cm/owner @"));
    world
}

fn dependents() -> String {
    (0..NAMESPACES).step_by(5).map(|n| format!("thing/unseen @ns-{n:02} owners=[cm/owner]\n")).collect()
}

#[track_caller]
fn assert_orphaned(world: &World) {
    let objects = world.show();
    let unseen: Vec<&str> = objects.lines().filter(|line| line.starts_with("thing/unseen")).collect();
    assert_eq!(unseen, ["thing/unseen @ns-00", "thing/unseen @ns-05", "thing/unseen @ns-10"]);
}

#[test]
fn o3_shared_lists_find_unseen_dependents() {
    let world = orphan_all(&dependents(), &format!("{THINGS}?*watch=*"));
    assert_orphaned(&world);
    let is_in_namespace = |path: &str| path.contains("/namespaces/") && path.ends_with("/pods");
    let lists = world.count_where(|it| it.method == Method::Get && is_in_namespace(path_of(it)));
    assert!(lists < NAMESPACES, "{lists} lists of pods for {NAMESPACES} namespaces");
}

#[test]
fn o3_failed_shared_list_rules_nothing_out() {
    assert_orphaned(&orphan_all(&dependents(), THINGS));
}

#[test]
fn o3_partly_read_shared_list_rules_nothing_out() {
    let others: String = (0..600).map(|n| format!("thing/other-{n} @first\n")).collect();
    assert_orphaned(&orphan_all(&(others + &dependents()), &format!("{THINGS}?*watch=*")));
}

//! Background, Foreground and Orphan deletion, and owner references to objects that do not exist.

use gc_tests::sim::Method;

use crate::world::{World, path};

/// A thousand dependents of one owner. Every fourth is a custom resource.
fn thousand_dependents() -> String {
    let line = |i: usize| {
        let kind = if i.is_multiple_of(4) { "thing" } else { "cm" };
        format!("{kind}/child-{i} @ns owners=[cm/owner!]\n")
    };
    (0..1_000).map(line).collect()
}

/// Returns the number of dependents that still have an owner reference, and the total.
fn count_dependents(world: &World) -> (usize, usize) {
    let shown = world.show();
    let children: Vec<&str> = shown.lines().filter(|line| line.contains("/child-")).collect();
    (children.iter().filter(|line| line.contains("owners=")).count(), children.len())
}

#[test]
fn d10_background_deletion_follows_a_chain() {
    let world = World::new(
        "
        deploy/web @shop
        rs/web-1 @shop owners=[deploy/web*!]
        po/web-1-a @shop owners=[rs/web-1*!]
        po/web-1-b @shop owners=[rs/web-1*!]
        cm/other @shop
        ",
    );
    world.delete("deploy/web @shop", "Background");
    world.becomes(&["cm/other @shop"]);
}

#[test]
fn d3_foreground_deletion_waits_for_blocking_dependents() {
    let world = World::new(
        "
        deploy/web @shop
        rs/web-1 @shop owners=[deploy/web*!]
        po/web-1-a @shop owners=[rs/web-1*!] finalizers=[example.com/hold]
        ",
    );
    world.delete("deploy/web @shop", "Foreground");
    world.becomes(&[
        "po/web-1-a @shop owners=[rs/web-1*!] finalizers=[example.com/hold] deleting",
        "deploy/web @shop finalizers=[foreground] deleting",
        "rs/web-1 @shop owners=[deploy/web*!] finalizers=[foreground] deleting",
    ]);
    world.settle();
    world.release("po/web-1-a @shop");
    world.becomes(&[]);
}

#[test]
fn g4_owner_in_another_namespace_is_reported_once() {
    let world = World::new("cm/owner @home");
    world.load("cm/child @away owners=[cm/owner]");
    world.becomes(&["cm/owner @home"]);
    world.until("the event is there", |world| !world.events().is_empty());
    world.fence("cm");
    assert_eq!(world.events(), ["Warning OwnerRefInvalidNamespace on ConfigMap child"]);
}

#[test]
fn d6_cluster_scoped_dependent_of_namespaced_owner_stays() {
    let world = World::new(
        "
        cm/owner @ns
        clusterrole/reader owners=[cm/owner]
        cm/child @ns owners=[cm/owner]
        ",
    );
    world.until("the event is there", |world| !world.events().is_empty());
    world.fence("cm");
    world.delete("cm/owner @ns", "Background");
    world.becomes(&["clusterrole/reader owners=[cm/owner~]"]);
    world.load("clusterrole/late owners=[cm/owner#u-1]");
    // Create a ClusterRole with a missing owner. Once it is deleted, the daemon has processed all earlier ClusterRoles.
    // `World::fence` does the same, but only for namespaced kinds.
    world.load("clusterrole/fence owners=[clusterrole/nobody#u-2]");
    world.until("the fence has gone", |world| world.get(&path("clusterrole/fence")).code == 404);
    world.settle();
    world.becomes(&["clusterrole/late owners=[cm/owner~]", "clusterrole/reader owners=[cm/owner~]"]);
    assert_eq!(world.events(), ["Warning OwnerRefInvalidNamespace on ClusterRole reader"]);
    let reads = world.count(Method::Get, &path("clusterrole/reader"))
        + world.count(Method::Get, &path("clusterrole/late"));
    assert!(reads <= 6, "{reads} reads of objects that can never be decided");
    assert_eq!(world.count(Method::Get, "/api/v1/configmaps/owner"), 0, "there is no such path");
    let retries =
        world.daemon.metric("workqueue_retries_total{name=\"garbage_collector_attempt_to_delete\"}");
    assert_eq!(retries, Some(0.0));
}

#[test]
fn o2_orphaning_continues_after_a_kill() {
    let mut world = World::with_things(&format!("cm/owner @ns\n{}", thousand_dependents()), &[]);
    world.delete("cm/owner @ns", "Orphan");
    world.until("a third is released", |world| count_dependents(world).0 < 667);
    world.daemon.kill();
    let (left, all) = count_dependents(&world);
    assert!(0 < left && all == 1_000, "{left} of {all} at the kill");
    world.restart();
    world.until("the owner has gone", |world| world.get(&path("cm/owner @ns")).code == 404);
    world.settle();
    assert_eq!(count_dependents(&world), (0, 1_000));
    let deletes = world.count_where(|entry| entry.method == Method::Delete);
    assert_eq!(deletes, 0, "nothing is ever deleted by an orphaning");
}

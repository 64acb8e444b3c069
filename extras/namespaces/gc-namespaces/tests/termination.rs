//! Deleting the contents of a terminating namespace, finalizing it, and what blocks either step.

use std::time::Duration;

use expect_test::expect;
use gc_graph::Uid;
use gc_namespaces::Termination;
use serde_json::json;

use crate::world::{World, objects};

#[test]
fn n1_n2_contents_are_deleted_pods_first() {
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 read; 5 delete pods ns/b uid=b rv=4 Background; 6 list pods
        7 list configmaps widgets.example.com; 8 read
        9 delete configmaps ns/a uid=a rv=3 Background, widgets.example.com ns/c uid=c rv=5 Background
        10 list configmaps widgets.example.com; 11 read; 12 status 5; 13 finalize, leaving ["example.com/own"]
        = Finalized
    "#]]
    .assert_eq(&World::new("cm/a rv=3\npod/b rv=4\nwidget/c rv=5").attempt());
}

#[test]
fn n2_other_objects_wait_for_pods() {
    let mut world = World::new("cm/a\npod/b finalizers=[example.com/hold]");
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 read; 5 delete pods ns/b uid=b rv=1 Background; 6 list pods; 7 read
        8 status 5; SomeResourcesRemain: Some resources are remaining: pods. has 1 resource instances
        SomeFinalizersRemain: Some content in the namespace has finalizers remaining: example.com/hold in 1 resource instances
        = wait 100ms: 1 pods remain
    "#]].assert_eq(&world.attempt());
    // While pods remain, no other resource is listed.
    expect![[r#"
        9 read; 10 list pods; = wait 100ms: its remaining objects have not changed
    "#]]
    .assert_eq(&world.attempt());
    world.objects.retain(|object| object.coordinate.kind != "Pod");
    expect![[r#"
        11 read; 12 list pods; 13 find kinds; 14 list pods; 15 list configmaps widgets.example.com; 16 read
        17 delete configmaps ns/a uid=a rv=1 Background; 18 list configmaps; 19 read; 20 status 5
        21 finalize, leaving ["example.com/own"]; = Finalized
    "#]]
    .assert_eq(&world.attempt());
}

/// An object with the finalizer `orphan` or `foregroundDeletion` must be deleted with the Orphan or Foreground policy,
/// because the API server may reject Background with 409. The namespace controller must then remove the finalizer
/// itself, because the garbage collector may be disabled or may ignore the resource.
#[test]
fn n1_d10_finalizers_of_the_garbage_collector_are_removed() {
    let text = "cm/a finalizers=[orphan]\ncm/b finalizers=[x, foregroundDeletion]\ncm/c finalizers=[x]";
    let log = World::new(text).attempt().replace("; ", "\n");
    let deletions: Vec<&str> = log.lines().filter(|line| line.contains(" delete ")).collect();
    expect![[r#"
        6 delete configmaps ns/a uid=a rv=1 Orphan
        configmaps ns/b uid=b rv=1 Foreground
        configmaps ns/c uid=c rv=1 Background
        9 delete configmaps ns/a [{"op":"test","path":"/metadata/uid","value":"a"},{"op":"replace","path":"/metadata/resourceVersion","value":"1"},{"op":"remove","path":"/metadata/finalizers/0"}]
        configmaps ns/b [{"op":"test","path":"/metadata/uid","value":"b"},{"op":"replace","path":"/metadata/resourceVersion","value":"1"},{"op":"remove","path":"/metadata/finalizers/1"}]"#]]
    .assert_eq(&deletions.join("\n").replace(", configmaps", "\nconfigmaps"));
}

/// Objects that appear after the namespace was deleted must be deleted too, because a finalizer may wait for them. For
/// example, the finalizer of a CephCluster waits for its CephBlockPools.
#[test]
fn n1_objects_that_appear_late_are_deleted() {
    let mut world = World::new("widget/cluster finalizers=[x]");
    world.termination = Termination::new("ns", Uid::new("n"), Duration::from_secs(5));
    let mut log = world.attempt();
    for (seconds, late) in [(1, "cm/a"), (5, ""), (10, "cm/b"), (60, "")] {
        world.now += Duration::from_secs(seconds);
        world.objects.extend(objects(late));
        log += &world.attempt();
    }
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 list configmaps widgets.example.com; 5 read
        6 delete widgets.example.com ns/cluster uid=cluster rv=1 Background; 7 list widgets.example.com; 8 read
        9 status 5; SomeResourcesRemain: Some resources are remaining: widgets.example.com has 1 resource instances
        SomeFinalizersRemain: Some content in the namespace has finalizers remaining: x in 1 resource instances
        = wait 100ms: 1 widgets.example.com remain
        10 read; 11 list widgets.example.com; = wait 126.25ms: its remaining objects have not changed
        12 read; 13 find kinds; 14 list pods; 15 list configmaps widgets.example.com; 16 read
        17 delete configmaps ns/a uid=a rv=1 Background; 18 list configmaps widgets.example.com; 19 read
        = wait 752.25ms: 1 widgets.example.com remain
        20 read; 21 list widgets.example.com; = wait 2.0025s: its remaining objects have not changed
        22 read; 23 find kinds; 24 list pods; 25 list configmaps widgets.example.com; 26 read
        27 delete configmaps ns/b uid=b rv=1 Background; 28 list configmaps widgets.example.com; 29 read
        = wait 9.5035s: 1 widgets.example.com remain
    "#]]
    .assert_eq(&log);
}

#[test]
fn n3_new_namespace_with_same_name_keeps_its_objects() {
    // Somebody else finalizes the namespace after the first read, and creates it again with an object.
    let mut world = World::new("").before(3, |world| {
        world.namespace["metadata"] = json!({"name": "ns", "uid": "new", "resourceVersion": "9"});
        world.objects = objects("pod/new");
    });
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 read; = NotTerminating
    "#]]
    .assert_eq(&world.attempt());
}

#[test]
fn n3_s7_a_restored_namespace_keeps_its_objects() {
    let mut world = World::new("pod/a").before(4, |world| {
        world.namespace["metadata"].as_object_mut().unwrap().remove("deletionTimestamp");
    });
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 read; = NotTerminating
    "#]]
    .assert_eq(&world.attempt());
}

#[test]
fn n3_an_object_that_changes_is_listed_again() {
    let mut world = World::new("cm/a rv=1").before(6, |world| world.objects[0].resource_version = "2".into());
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 list configmaps widgets.example.com; 5 read
        6 delete configmaps ns/a uid=a rv=1 Background; 7 list configmaps; 8 read
        9 delete configmaps ns/a uid=a rv=2 Background; 10 list configmaps; 11 read; 12 status 5
        13 finalize, leaving ["example.com/own"]; = Finalized
    "#]]
    .assert_eq(&world.attempt());
}

#[test]
fn n3_namespace_is_read_again_during_long_deletions() {
    let text: Vec<String> = (0..500).map(|n| format!("cm/a{n}")).collect();
    let steps = |latency| {
        let mut world = World::new(&text.join("\n"));
        world.latency = latency;
        let log = world.attempt().replace("; ", "\n");
        log.lines().map(|line| line.split(' ').nth(1).unwrap_or_default()).collect::<Vec<_>>().join(" ")
    };
    expect!["read find list list read delete delete delete list read status finalize, Finalized"]
        .assert_eq(&steps(Duration::ZERO));
    expect!["read find list list read delete read delete read delete list read status finalize, Finalized"]
        .assert_eq(&steps(Duration::from_secs(1)));
}

#[test]
fn n3_nothing_is_deleted_after_a_slow_read() {
    let mut world = World::new("cm/a");
    world.latency = Duration::from_secs(6);
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 list configmaps widgets.example.com; 5 read
        = wait 3s: the API server answers too slowly
    "#]]
    .assert_eq(&world.attempt());
}

#[test]
fn n3_object_without_a_version_is_not_deleted() {
    let mut world = World::new("cm/a");
    world.objects[0].resource_version.clear();
    let log = world.attempt();
    assert!(log.ends_with("configmaps a has no UID or no resourceVersion, so it is not deleted\n"), "{log}");
}

/// An object that changes constantly must not keep the worker from other namespaces.
#[test]
fn n1_an_attempt_ends_after_ten_rounds() {
    let mut world = (1..1_000).fold(World::new("cm/a"), |world, step| {
        world.before(step, move |world| world.objects[0].resource_version = step.to_string())
    });
    let log = world.attempt();
    assert_eq!(log.matches(" delete ").count(), 10, "{log}");
    assert!(log.ends_with("1 configmaps remain\n"), "{log}");
}

#[test]
fn n5_s7_nothing_is_finalized_after_a_slow_answer() {
    let mut world = World::new("");
    world.latency = Duration::from_secs(5);
    let log = world.attempt();
    assert!(log.ends_with("the API server answers too slowly\n"), "{log}");
}

#[test]
fn n4_f3_conditions_name_at_most_fifty_finalizers() {
    let finalizers: Vec<String> = (0..60).map(|n| format!("f{n}")).collect();
    let log = World::new(&format!("cm/a finalizers=[{}]", finalizers.join(", "))).attempt();
    assert_eq!(log.matches(" in 1 resource instances").count(), 50, "{log}");
}

#[test]
fn n4_edited_conditions_are_corrected() {
    let mut world = World::new("");
    world.failing.push("pods".into());
    world.attempt();
    let status = world.namespace["status"].clone();
    for field in ["status", "reason", "message"] {
        world.namespace["status"]["conditions"][0][field] = "Edited".into();
        world.attempt();
        assert_eq!(world.namespace["status"], status, "{field}");
    }
}

#[test]
fn n4_conditions_say_what_remains() {
    let text = "cm/a finalizers=[x, y]\ncm/b finalizers=[x]\nwidget/c\nwidget/d deleting finalizers=[z]";
    let mut world = World::new(text);
    world.failing.push("c".into());
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 list configmaps widgets.example.com; 5 read
        6 delete configmaps ns/a uid=a rv=1 Background, configmaps ns/b uid=b rv=1 Background, widgets.example.com ns/c uid=c rv=1 Background
        7 list configmaps widgets.example.com; 8 read; 9 status 5
        ContentDeletionFailed: Failed to delete all resource types, 1 remaining: widgets.example.com ns/c: a webhook refuses it
        SomeResourcesRemain: Some resources are remaining: configmaps. has 2 resource instances, widgets.example.com has 2 resource instances
        SomeFinalizersRemain: Some content in the namespace has finalizers remaining: x in 2 resource instances, y in 1 resource instances, z in 1 resource instances
        = wait 100ms: its contents cannot be deleted: widgets.example.com ns/c: a webhook refuses it
    "#]]
    .assert_eq(&world.attempt());
}

#[test]
fn n4_other_conditions_stay() {
    let mut world = World::new("");
    let own = json!({"type": "Own", "status": "True", "reason": "Mine", "message": "stays"});
    world.namespace["status"] = json!({"phase": "Terminating", "conditions": [own]});
    world.attempt();
    assert_eq!(world.namespace["status"]["conditions"][0], own);
    assert_eq!(world.namespace["status"]["phase"], "Terminating");
    assert_eq!(world.namespace["status"]["conditions"][1]["lastTransitionTime"], "2026-01-01T12:00:00Z");
}

#[test]
fn n4_conditions_follow_the_finalizers() {
    let mut world = World::new("cm/a finalizers=[x, y]");
    world.attempt();
    let condition = |world: &World| world.namespace["status"]["conditions"][4].clone();
    let before = condition(&world);
    world.now += Duration::from_secs(9);
    world.objects[0].finalizers.pop();
    world.attempt();
    let after = condition(&world);
    assert_eq!(after["message"].as_str().unwrap().split(": ").last(), Some("x in 1 resource instances"));
    assert_eq!(after["lastTransitionTime"], before["lastTransitionTime"], "its status is the same");
}

#[test]
fn n5_an_empty_namespace_is_finalized_after_the_delay() {
    let mut world = World::new("");
    world.termination = Termination::new("ns", Uid::new("n"), Duration::from_secs(5));
    assert_eq!(world.termination.name(), "ns");
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 list configmaps widgets.example.com; 5 read; 6 status 5
        = wait 4.995s: other API servers may not have seen its deletion yet
    "#]]
    .assert_eq(&world.attempt());
    world.now += Duration::from_secs(5);
    // All kinds are relisted: an API server may have accepted new objects since the last list.
    expect![[r#"
        7 read; 8 find kinds; 9 list pods; 10 list configmaps widgets.example.com; 11 read
        12 finalize, leaving ["example.com/own"]; = Finalized
    "#]]
    .assert_eq(&world.attempt());
}

#[test]
fn n5_s8_a_missing_kind_keeps_the_namespace() {
    let mut world = World::new("cm/a");
    world.discovery.resources.retain(|resource| resource.kind != "Widget");
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 list configmaps; 5 read; 6 delete configmaps ns/a uid=a rv=1 Background
        7 list configmaps; 8 read; 9 status 5
        DiscoveryFailed: Discovery failed for some groups, 2 failing: example.com/v1: an APIService exists, but discovery does not return it, widgets.example.com: it is defined, but not served
        = wait 100ms: 2 kinds or API versions cannot be discovered
    "#]]
    .assert_eq(&world.attempt());
}

#[test]
fn n5_a_failed_list_keeps_the_namespace() {
    let mut world = World::new("");
    world.failing.push("widgets.example.com".into());
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 list configmaps widgets.example.com; 5 read; 6 status 5
        ContentDeletionFailed: Failed to delete all resource types, 1 remaining: widgets.example.com cannot be listed
        = wait 100ms: its contents cannot be deleted: widgets.example.com cannot be listed
    "#]]
    .assert_eq(&world.attempt());
}

#[test]
fn n2_unknown_pods_keep_everything() {
    let mut world = World::new("cm/a\npod/b");
    world.failing.push("pods".into());
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 read; 5 delete pods ns/b uid=b rv=1 Background; 6 list pods; 7 read
        8 status 5; ContentDeletionFailed: Failed to delete all resource types, 1 remaining: pods cannot be listed
        = wait 100ms: its contents cannot be deleted: pods cannot be listed
    "#]]
    .assert_eq(&world.attempt());
    let mut world = World::new("widget/a");
    world.discovery.resources.retain(|resource| !resource.group.is_empty());
    world.discovery.failed.push(("v1".into(), "timeout".into()));
    expect![[r#"
        1 read; 2 find kinds; 3 read; 4 status 5
        DiscoveryFailed: Discovery failed for some groups, 1 failing: v1: timeout
        = wait 100ms: 1 kinds or API versions cannot be discovered
    "#]]
    .assert_eq(&world.attempt());
}

#[test]
fn n5_a_namespace_that_changes_is_not_finalized() {
    let mut world = World::new("").before(7, World::touch);
    expect![[r#"
        1 read; 2 find kinds; 3 list pods; 4 list configmaps widgets.example.com; 5 read; 6 status 5
        7 finalize, leaving ["example.com/own"]; = wait 100ms: 409 Conflict
    "#]]
    .assert_eq(&world.attempt());
}

#[test]
fn n1_kubernetes_98471_one_404_does_not_end_the_deletion() {
    // A spurious 404 can come from the read (step 1), or from a webhook that rejects the update (step 6).
    for step in [1, 6] {
        let mut world = World::new("").before(step, |world| world.is_hidden = true);
        let log = world.attempt();
        assert!(log.ends_with("= wait 2s: the API server says that it does not exist\n"), "{log}");
        world.is_hidden = false;
        assert!(world.attempt().ends_with("= Finalized\n"));
    }
    let mut world = World::new("");
    world.is_hidden = true;
    world.attempt();
    assert_eq!(world.attempt(), "2 read; = NotTerminating\n");
}

#[test]
fn n1_other_namespaces_are_left_alone() {
    for change in [
        json!({"name": "ns", "uid": "n", "resourceVersion": "7"}),
        json!({"name": "ns", "uid": "other", "resourceVersion": "7", "deletionTimestamp": "2026-01-01T12:00:00Z"}),
    ] {
        let mut world = World::new("pod/a");
        world.namespace["metadata"] = change;
        assert_eq!(world.attempt(), "1 read; = NotTerminating\n");
    }
    let mut world = World::new("pod/a");
    world.namespace["spec"]["finalizers"] = json!(["example.com/own"]);
    assert_eq!(world.attempt(), "1 read; = NotTerminating\n");
}

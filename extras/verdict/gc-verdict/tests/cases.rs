//! What the verdict says in single cases. Each world begins with ten objects on which both sides agree.

use expect_test::expect;
use gc_graph::Uid;
use gc_verdict::Conclusion;

use crate::world::World;

#[test]
fn r4b_garbage_differs_after_a_minute() {
    let mut world = World::new(false);
    let mut texts = world.text();
    world.run("put secret/web\nput cm/old owner=secret/web version=v1beta1\ngone secret/web\nlater 59");
    texts += &world.text();
    world.run("put secret/db\nput cm/new owner=secret/db\ngone secret/db\nlater 1");
    world.conditions.limit = 1;
    texts += &world.text();
    expect![[r#"
        verdict of the dry run after 1m: others have deleted the same objects as gc-daemon would have
          it would have deleted 10 objects: 10 gone meanwhile, 0 terminating, 0 still there
          compared: deletions of owners, 1 with Background, 0 with Foreground and 0 with Orphan
          compared: 10 configmaps
        verdict of the dry run after 1m 59s: inconclusive
          it would have deleted 11 objects: 10 gone meanwhile, 0 terminating, 1 still there
            ConfigMap.v1 shop/old (old): still there after 59s; its owners are gone or in foreground deletion: Secret web of v1beta1; a gc-daemon that starts after the owner has gone leaves it, because Secret of v1beta1 is not served
          compared: deletions of owners, 2 with Background, 0 with Foreground and 0 with Orphan
          compared: 11 configmaps
          incomplete: another collector has had less than a minute for 1 object
        verdict of the dry run after 2m: others have not deleted the same objects as gc-daemon would have
          it would have deleted 12 objects: 10 gone meanwhile, 0 terminating, 2 still there
            ConfigMap.v1 shop/old (old): still there after 1m; its owners are gone or in foreground deletion: Secret web of v1beta1; a gc-daemon that starts after the owner has gone leaves it, because Secret of v1beta1 is not served
            1 more are not listed; during a dry run, /status?limit=N lists more
          compared: deletions of owners, 3 with Background, 0 with Foreground and 0 with Orphan
          compared: 12 configmaps
          incomplete: another collector has had less than a minute for 1 object
    "#]].assert_eq(&texts);
}

#[test]
fn r4b_released_and_adopted_garbage_differs_at_once() {
    let mut world = World::new(false);
    world.run("put secret/web\nput secret/heir\nput cm/a owner=secret/web\nput cm/b owner=secret/web\ngone secret/web");
    world.run("put cm/a\nput cm/b owner=secret/heir");
    expect![[r#"
        verdict of the dry run after 1m: others have not deleted the same objects as gc-daemon would have
          it would have deleted 12 objects: 10 gone meanwhile, 0 terminating, 2 still there
            ConfigMap.v1 shop/a (a): still there after 0s; it was garbage, and then somebody removed its owner references
            ConfigMap.v1 shop/b (b): still there after 0s; it was garbage, and now has an owner that exists among: Secret heir of v1
          compared: deletions of owners, 2 with Background, 0 with Foreground and 0 with Orphan
          compared: 12 configmaps
    "#]].assert_eq(&world.text());
}

#[test]
fn r4b_owner_in_another_namespace_keeps_nothing() {
    let mut world = World::new(false);
    world.run("put secret/web @other\nput cm/a owner=secret/web\nlater 3\nlater 1");
    expect![[r#"
        verdict of the dry run after 1m 4s: inconclusive
          it would have deleted 11 objects: 10 gone meanwhile, 0 terminating, 1 still there
            ConfigMap.v1 shop/a (a): still there after 4s; its owners are gone or in foreground deletion: Secret web of v1; an owner counts as gone, because Secret.v1 other/web (web) is in another namespace
          compared: deletions of owners, 1 with Background, 0 with Foreground and 0 with Orphan
          compared: 11 configmaps
          incomplete: another collector has had less than a minute for 1 object
    "#]].assert_eq(&world.text());
}

#[test]
fn r4b_names_what_others_delete_and_it_would_leave() {
    let mut world = World::new(true);
    world.run("put secret/db\nput pvc/data owner=secret/db\ngone secret/db\ngone pvc/data");
    world.run(
        "put secret/job\nput cm/early owner=secret/job\ndeleting secret/job finalizer=orphan\nput cm/early",
    );
    world.run("gone secret/job\nput cm/late owner=secret/job\ngone cm/late\nlater 9");
    let mut texts = world.text();
    world.run("later 1");
    texts += &world.text();
    expect![[r#"
        verdict of the dry run after 1m 9s: inconclusive
          it would have deleted 10 objects: 10 gone meanwhile, 0 terminating, 0 still there
          compared: deletions of owners, 2 with Background, 0 with Foreground and 1 with Orphan
          compared: 10 configmaps
          incomplete: others have just deleted 2 objects that it may have left; it needs ten seconds to tell
        verdict of the dry run after 1m 10s: others have not deleted the same objects as gc-daemon would have
          it would have deleted 10 objects: 10 gone meanwhile, 0 terminating, 0 still there
          it would have left 2 objects that others have deleted after the owners
            PersistentVolumeClaim.v1 shop/data (data): --cascade-limit would have held it
            ConfigMap.v1 shop/late (late): its owner was deleted with Orphan, so gc-daemon would have removed the reference
          compared: deletions of owners, 2 with Background, 0 with Foreground and 1 with Orphan
          compared: 10 configmaps
    "#]].assert_eq(&texts);
}

#[test]
fn r4b_objects_that_both_leave_are_no_difference() {
    let mut world = World::new(true);
    world.run("put secret/db\nput pvc/data owner=secret/db\ngone secret/db\nlater 59");
    assert_eq!(world.verdict().conclusion(), Conclusion::Inconclusive);
    world.run("later 1");
    assert_eq!(world.verdict().conclusion(), Conclusion::Agrees);
}

#[test]
fn r4b_backlog_postpones_the_conclusion() {
    let mut world = World::new(false);
    world.run("put secret/web\nput cm/a owner=secret/web\nput cm/b owner=secret/web\ngone secret/web");
    world.run("later 50\ngone cm/a\nlater 59");
    expect![[r#"
        verdict of the dry run after 2m 49s: inconclusive
          it would have deleted 12 objects: 11 gone meanwhile, 0 terminating, 1 still there
            ConfigMap.v1 shop/b (b): still there after 1m 49s; its owners are gone or in foreground deletion: Secret web of v1
          compared: deletions of owners, 2 with Background, 0 with Foreground and 0 with Orphan
          compared: 12 configmaps
          incomplete: another collector has worked on a backlog within the last minute, and may not have reached 1 object yet
    "#]].assert_eq(&world.text());
    // Garbage that goes at once shows no backlog.
    world.run("put secret/db\nput cm/c owner=secret/db\ngone secret/db\ngone cm/c\nlater 1");
    assert_eq!(world.verdict().conclusion(), Conclusion::Differs);
}

#[test]
fn r4b_says_what_goes_with_the_garbage() {
    let mut world = World::new(false);
    world.run("put secret/web\nput cm/app owner=secret/web\nput ns/team\nput ns/child owner=ns/team");
    (0..30).for_each(|number| world.line(&format!("put cm/c{number} owner=cm/app")));
    (0..3).for_each(|number| world.line(&format!("put pvc/data-{number} owner=cm/c{number}")));
    world.run("gone secret/web\ngone ns/team\nlater 60");
    expect![[r#"
        verdict of the dry run after 2m: others have not deleted the same objects as gc-daemon would have
          it would have deleted 12 objects: 10 gone meanwhile, 0 terminating, 2 still there
          deleting what is still there would also delete up to 33 objects: 3 PersistentVolumeClaim (shop/data-0, shop/data-1, shop/data-2), 30 ConfigMap, and all objects of the Namespace child
            Namespace.v1 child (child): still there after 1m; its owners are gone or in foreground deletion: Namespace team of v1; deleting it would also delete all objects of the Namespace child
            ConfigMap.v1 shop/app (app): still there after 1m; its owners are gone or in foreground deletion: Secret web of v1; deleting it would also delete up to 33 objects: 3 PersistentVolumeClaim (shop/data-0, shop/data-1, shop/data-2), 30 ConfigMap
          compared: deletions of owners, 3 with Background, 0 with Foreground and 0 with Orphan
          compared: 11 configmaps, 1 namespaces
    "#]].assert_eq(&world.text());
}

#[test]
fn r4b_names_what_it_could_not_compare() {
    let mut world = World::new(true);
    world.conditions.ignored_resources = vec!["widgets.example.com".into()];
    world.run("put secret/db\nput pvc/data owner=secret/db\nput cm/a owner=secret/db");
    world.line("relist cm");
    world.line("gone secret/db");
    world.run("gone pvc/data");
    expect![[r#"
        verdict of the dry run after 1m: it has found no difference, but could not compare everything
          it would have deleted 10 objects: 10 gone meanwhile, 0 terminating, 0 still there
          compared: deletions of owners, 2 with Background, 0 with Foreground and 0 with Orphan
          compared: 10 configmaps
          not compared: widgets.example.com, which gc-daemon never deletes because of --gc-ignored-resources
          not compared: 1 object that others deleted before it could read the owners or check --cascade-limit
          not compared: 1 object that others deleted while a watch was interrupted
    "#]]
    .assert_eq(&world.text());
}

#[test]
fn r4b_no_conclusion_while_deletions_may_be_missed() {
    let mut world = World::new(false);
    world.run("put secret/web\nput cm/a owner=secret/web\ngone secret/web\nput cm/b\nlater 60");
    world.fail("b", "the owner cannot be read");
    world.conditions.failing_resources = vec!["configmaps".into()];
    world.conditions.queued = 2;
    expect![[r#"
        verdict of the dry run after 2m: inconclusive
          it would have deleted 11 objects: 10 gone meanwhile, 0 terminating, 1 still there
            ConfigMap.v1 shop/a (a): still there after 1m; its owners are gone or in foreground deletion: Secret web of v1
          compared: deletions of owners, 2 with Background, 0 with Foreground and 0 with Orphan
          compared: 11 configmaps
          incomplete: it cannot list or watch configmaps
          incomplete: it is still checking 2 objects
          incomplete: it has not decided about 1 object yet, such as ConfigMap.v1 shop/b (b): the owner cannot be read
    "#]].assert_eq(&world.text());
    world.conditions.failing_resources = vec!["secrets".into()];
    assert_eq!(world.verdict().conclusion(), Conclusion::Differs);
    world.conditions.not_ready = "no API server responds".into();
    assert_eq!(world.verdict().conclusion(), Conclusion::Inconclusive);
}

#[test]
fn r4b_terminating_owner_of_an_old_version_keeps_nothing() {
    let mut world = World::new(false);
    world.run("put secret/web\nput cm/old owner=secret/web version=v1beta1 blocking");
    world.run("deleting secret/web finalizer=foregroundDeletion\nlater 60");
    let text = world.text();
    assert!(text.contains("shop/old (old): still there") && !text.contains("leaves it"), "{text}");
}

#[test]
fn r4b_patch_agrees_only_if_others_make_it() {
    let after = |script: &str| {
        let mut world = World::new(false);
        world.run("put secret/a\nput secret/b\nput pvc/data owner=secret/a owner=secret/b\ngone secret/a");
        world.run(script);
        let lines = world.verdict().lines();
        format!("{:?}: {}\n", world.verdict().conclusion(), lines[4..].join(";").trim())
    };
    let scripts = ["put pvc/data owner=secret/b", "later 59", "later 60", "put pvc/data"];
    expect![[r#"
        Agrees: 
        Inconclusive: incomplete: another collector may still patch 1 object
        AgreesInPart: not compared: what would follow the patches of 1 object that nobody else has made, such as that of PersistentVolumeClaim.v1 shop/data (data)
        AgreesInPart: not compared: what would become of 1 object to which others have left other owners than gc-daemon would, such as PersistentVolumeClaim.v1 shop/data (data)
    "#]].assert_eq(&scripts.map(after).concat());
}

#[test]
fn r4b_cycle_that_others_leave_is_no_agreement() {
    let mut world = World::new(false);
    world.run("put cm/a\nput cm/b owner=cm/a blocking\nput cm/a owner=cm/b blocking");
    world.run("deleting cm/a finalizer=foregroundDeletion\ndeleting cm/b finalizer=foregroundDeletion");
    world.attempt(&Uid::new("b"));
    world.run("later 60");
    assert_eq!(world.verdict().conclusion(), Conclusion::AgreesInPart, "{}", world.text());
    world.run("gone cm/a\ngone cm/b");
    assert_eq!(world.verdict().conclusion(), Conclusion::Agrees);
}

//! R5j: scratch data is neither held nor reported. R5k: a backlog hides nothing.

use std::fs;

use serde_json::{Value, json};

use crate::data::{deletes, held_data};
use crate::process::TempFile;
use crate::world::{World, patch};

const DATA: &str = "--cascade-limit=data";
const DATA_DELETIONS: &str = r#"gc_observed_deletions_total{cause="direct",type="persistentvolumeclaims"}"#;

fn label(value: &str) -> Value {
    json!({ "metadata": { "labels": { "app": "x", "ci": value } } })
}

fn page(world: &World, path: &str) -> Value {
    serde_json::from_str(&world.daemon.page(path).1).unwrap()
}

/// A ConfigMap that owns a claim of the same name.
fn owned(name: &str, namespace: &str) -> String {
    format!("cm/{name} @{namespace}\npvc/{name} @{namespace} owners=[cm/{name}]\n")
}

#[test]
fn r5j_namespaces_and_labels_exempt_only_their_objects() {
    let owners =
        [("a", "ci-1"), ("near", "ci"), ("b", "team"), ("own", "ns"), ("above", "ns"), ("other", "ns")];
    let objects = "ns/team\n".to_owned() + &owners.map(|(name, namespace)| owned(name, namespace)).concat();
    let world = World::with(
        &objects,
        &[DATA, "--scratch-namespaces=ci-*", "--scratch-labels=unused,ci=yes"],
        |server| {
            ["ns/team", "pvc/own @ns", "cm/above @ns"]
                .iter()
                .for_each(|object| patch(server, object, &label("yes")));
            patch(server, "pvc/other @ns", &label("no"));
        },
    );
    owners
        .iter()
        .for_each(|(name, namespace)| world.delete(&format!("cm/{name} @{namespace}"), "Background"));
    world.until("four claims are deleted", |world| deletes(world) == 4);
    assert_eq!(held_data(&world, 2), "persistentvolumeclaims [near], persistentvolumeclaims [other]");
}

#[test]
fn r5j_kind_covers_indirect_dependents_without_other_owners() {
    let objects = "thing/spark @ns\npod/driver @ns owners=[thing/spark]\npod/executor @ns owners=[pod/driver]\n\
                   pvc/shuffle @ns owners=[pod/executor]\npvc/shared @ns owners=[thing/gone#t, cm/gone#c]";
    for policy in ["Background", "Foreground"] {
        let world = World::with_things(objects, &[DATA, "--scratch-owners=thing.example.com"]);
        world.delete("thing/spark @ns", policy);
        world.daemon.wait_for_log("persistentvolumeclaims ns/shuffle");
        assert_eq!(held_data(&world, 1), "persistentvolumeclaims [shared]");
    }
}

#[test]
fn r5j_defaults_leave_each_limit_its_meaning() {
    let direct = "job/run @ns\npvc/data @ns owners=[job/run]";
    let indirect = "job/run @ns\ncm/db @ns owners=[job/run]\npvc/data @ns owners=[cm/db]";
    let none = TempFile::new("scratch-owners: []");
    let cases: [(&str, &[&str]); 3] = [
        (indirect, &[DATA]),
        (direct, &[DATA, "--config", &none.path]),
        (direct, &["--cascade-limit=pvc=0", "--scratch-namespaces=ns"]),
    ];
    for (objects, flags) in cases {
        let world = World::with(objects, flags, |_| {});
        world.delete("job/run @ns", "Background");
        held_data(&world, 1);
        assert_eq!(deletes(&world), 0, "{flags:?}");
    }
}

#[test]
fn r5j_reload_finds_old_labels_and_ends_no_hold() {
    let (file, names) = (TempFile::new("cascade-limit: data"), ["before", "during", "after"]);
    let world =
        World::with(&names.map(|name| owned(name, "ns")).concat(), &["--config", &file.path], |server| {
            names.iter().for_each(|name| patch(server, &format!("pvc/{name} @ns"), &label("")));
        });
    let labelled = |world: &World| world.daemon.metric("gc_cache_entries{cache=\"cascade_objects\"}");
    world.delete("cm/before @ns", "Background");
    held_data(&world, 1);
    fs::write(&file.path, "cascade-limit: data\nscratch-labels: [ci]").unwrap();
    world.until("the labels are read", |world| labelled(world) == Some(3.0));
    world.delete("cm/during @ns", "Background");
    world.daemon.wait_for_log("persistentvolumeclaims ns/during");
    fs::write(&file.path, "cascade-limit: data").unwrap();
    world.until("the labels are forgotten", |world| labelled(world) == Some(0.0));
    world.delete("cm/after @ns", "Background");
    assert_eq!(held_data(&world, 2), "persistentvolumeclaims [after], persistentvolumeclaims [before]");
}

#[test]
fn r5j_reports_leave_out_scratch_claims_and_volumes() {
    let objects = "job/build @ns\npvc/workspace @ns owners=[job/build]\npvc/cache @ci\npvc/db @ns";
    let world = World::with(objects, &["--scratch-namespaces=ci"], |_| {});
    let volume = format!("pv/pvc-{}", world.uid("pvc/cache @ci"));
    world.load(&volume);
    for object in ["pvc/workspace @ns", "pvc/cache @ci", &volume, "pvc/db @ns"] {
        world.delete(object, "Background");
    }
    let transient = DATA_DELETIONS.replace("persistentvolumeclaims", "transient");
    world.until("all are counted", |world| {
        [&transient, DATA_DELETIONS].map(|name| world.daemon.metric(name)) == [Some(3.0), Some(1.0)]
    });
    let deleted = page(&world, "/ui/deleted");
    assert_eq!((&deleted["count"], deleted["volumes"]["items"].as_array().unwrap().len()), (&json!(4), 1));
    assert_eq!(deleted["volumes"]["items"][0]["claim"]["name"], "db");
    assert_eq!(world.daemon.log_count("observed the deletion of the"), 1);
}

#[test]
fn r5j_plural_of_a_kind_gets_a_warning() {
    let world = World::with_things("", &["--scratch-owners=Workflow.argoproj.io:direct,things.example.com"]);
    world.daemon.wait_for_log("does not serve this kind; did you mean Thing.example.com?");
    assert_eq!(world.daemon.log_count("does not serve"), 1);
}

#[test]
fn r5k_backlog_hides_no_hold_and_no_volume() {
    let builds =
        (0..110).map(|n| format!("pvc/a{n} @ci owners=[cm/b{n}#b{n}]\npvc/b{n} @ci owners=[cm/b{n}#b{n}]\n"));
    let world = World::with(&(builds.collect::<String>() + &owned("db", "prod")), &[DATA], |_| {});
    world.delete("cm/db @prod", "Background");
    let holds = |path: &str| page(&world, path)["heldCascades"].take();
    world.until("all are held", |_| holds("/ui/status")["count"] == 111);
    assert_eq!(holds("/ui/status")["items"][0]["hold"]["namespace"], "prod");
    for (path, count) in [
        ("/ui/status?namespace=prod", 1),
        ("/ui/status?namespace=ci", 100),
        ("/status?format=json&limit=1000", 111),
    ] {
        assert_eq!(holds(path)["items"].as_array().unwrap().len(), count, "{path}");
    }
    assert_eq!(holds("/ui/status?namespace=ci")["selected"], 110);
    assert!(world.daemon.page("/status").1.contains("11 of them are not listed"));
    assert_eq!(world.daemon.page("/status?limit=all").0, 400);

    (0..33).for_each(|n| world.delete(&format!("pvc/a{n} @ci"), "Background"));
    world.delete("pvc/db @prod", "Background");
    world.until("all are deleted", |world| page(world, "/ui/deleted")["count"] == 35);
    assert_eq!(page(&world, "/ui/deleted")["volumes"]["items"][0]["claim"]["name"], "db");
}

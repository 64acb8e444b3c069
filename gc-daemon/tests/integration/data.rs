//! R5i: `--cascade-limit=data` holds each cascade that can destroy data, and no everyday work.

use std::fs;

use expect_test::expect;
use gc_tests::sim::{FaultRule, Method, Request};
use serde_json::{Value, json};

use crate::process::TempFile;
use crate::world::{World, blocking_reference, define, define_things, for_daemon, patch, status};

const DATA: &str = "--cascade-limit=data";
const APPLICATIONS: &str = "cm/set @ns\ncm/plain @ns owners=[cm/set]\n\
    thing/shop @ns owners=[cm/set] finalizers=[example.com/other, resources-finalizer.argocd.argoproj.io]";

/// Waits for `count` holds. Returns their data, as `/status` lists it.
pub fn held_data(world: &World, count: usize) -> String {
    let holds = |world: &World| {
        let status: Value = serde_json::from_str(&world.daemon.page("/status?format=json").1).unwrap();
        status["heldCascades"]["items"].as_array().unwrap().clone()
    };
    world.until("the deletions are held", |world| holds(world).len() == count);
    let entries = holds(world).into_iter().flat_map(|item| item["hold"]["data"].as_array().unwrap().clone());
    let mut lines: Vec<String> =
        entries.map(|entry| format!("{} {}", entry["resource"], entry["names"])).collect();
    lines.sort();
    lines.join(", ").replace('"', "")
}

pub fn deletes(world: &World) -> usize {
    world.count_where(|request| request.method == Method::Delete)
}

#[test]
fn r5i_each_stake_holds_its_whole_cascade() {
    let objects = "cm/db @ns\nrs/db @ns owners=[cm/db]\npvc/data @ns owners=[rs/db]\n\
                   clusterrole/a\npv/disk owners=[clusterrole/a]\nclusterrole/b\nns/team owners=[clusterrole/b]";
    for policy in ["Background", "Foreground"] {
        let world = World::with_things(&format!("{objects}\n{APPLICATIONS}"), &[DATA]);
        for owner in ["cm/db @ns", "clusterrole/a", "clusterrole/b", "cm/set @ns"] {
            world.delete(owner, policy);
        }
        expect!["namespaces [team], persistentvolumeclaims [data], persistentvolumes [disk], things.example.com [shop]"]
            .assert_eq(&held_data(&world, 4));
        world.settle();
        assert_eq!(deletes(&world), 0, "{policy}");
    }
}

#[test]
fn r5i_log_and_event_name_the_data() {
    let world = World::with("cm/db @ns\npvc/data @ns owners=[cm/db]", &[DATA], |_| {});
    world.delete("cm/db @ns", "Background");
    let text = "deleting 1 persistentvolumeclaims (data) can destroy the claim's volume and its data";
    world.daemon.wait_for_log(text);
    world.until("an event has it", |world| world.get("/api/v1/events").value().to_string().contains(text));
    assert!(world.daemon.page("/status").1.contains(text));
    assert_eq!(world.daemon.log_count("does not serve"), 0);
}

#[test]
fn r5i_everyday_work_holds_nothing() {
    let objects = "deploy/web @ns\nrs/web @ns owners=[deploy/web]\npod/web @ns owners=[rs/web]\n\
                   pvc/web-scratch @ns owners=[pod/web]\nsecret/token @ns owners=[deploy/web]\n\
                   job/build @ns owners=[deploy/web]\npvc/workspace @ns owners=[job/build]\n\
                   pod/build @ns owners=[job/build] finalizers=[batch.kubernetes.io/job-tracking]\n\
                   thing/balancer @ns owners=[deploy/web] finalizers=[service.kubernetes.io/load-balancer-cleanup]";
    let world = World::with_things(objects, &[DATA]);
    world.delete("deploy/web @ns", "Background");
    world.until("all eight dependents are deleted", |world| deletes(world) == 8);
    assert_eq!(held_data(&world, 0), "");
}

#[test]
fn r5i_secret_of_a_job_that_went_unseen_goes() {
    let world = World::with("secret/token @ns owners=[job/gone#j]", &[DATA], |_| {});
    world.until("the Secret is deleted", |world| deletes(world) == 1);
}

#[test]
fn r5i_terminating_namespace_holds_nothing() {
    let objects = "ns/ci\ncm/db @ci\npvc/data @ci owners=[cm/db]\ncm/db @ns\npvc/other @ns owners=[cm/db]";
    let world = World::with("", &[DATA], |server| {
        server.switches.namespace_controller = false;
        server.load(jiff::Timestamp::now(), objects).unwrap();
    });
    world.write(&Request::delete("/api/v1/namespaces/ci"));
    world.until("gc-daemon has seen it", |world| {
        world.daemon.metric("gc_cache_entries{cache=\"cascade_objects\"}") == Some(1.0)
    });
    for owner in ["cm/db @ci", "cm/db @ns"] {
        world.delete(owner, "Background");
    }
    world.daemon.wait_for_log("began to delete persistentvolumeclaims ci/data");
    assert_eq!(held_data(&world, 1), "persistentvolumeclaims [other]");
}

/// Things have an object, widgets have none, and gadgets are not watched.
#[test]
fn r5i_definition_is_held_unless_known_to_be_empty() {
    let flags = [DATA, "--gc-ignored-resources=gadgets.example.com"];
    let world =
        World::with("clusterrole/things\nclusterrole/widgets\nclusterrole/gadgets", &flags, |server| {
            for kind in ["Thing", "Widget", "Gadget"] {
                define(server, "Namespaced", "example.com/v1", kind);
                let plural = format!("{}s", kind.to_lowercase());
                let owner = blocking_reference(server, &format!("clusterrole/{plural}"));
                patch(
                    server,
                    &format!("crd/{plural}.example.com"),
                    &json!({"metadata": {"ownerReferences": [owner]}}),
                );
            }
            server.load(jiff::Timestamp::now(), "thing/live @ns").unwrap();
        });
    for plural in ["things", "widgets", "gadgets"] {
        world.delete(&format!("clusterrole/{plural}"), "Background");
    }
    world.daemon.wait_for_log("customresourcedefinitions.apiextensions.k8s.io widgets.example.com");
    expect!["customresourcedefinitions.apiextensions.k8s.io [gadgets.example.com], customresourcedefinitions.apiextensions.k8s.io [things.example.com]"]
        .assert_eq(&held_data(&world, 2));
    assert_eq!(deletes(&world), 1);
}

#[test]
fn r5i_definition_is_held_while_its_watch_fails() {
    let world = World::with("clusterrole/revision", &[DATA], |_| {});
    world.fault(for_daemon(FaultRule::new(
        "/apis/example.com/v1/things",
        status(500, "", "the webhook fails"),
    )));
    world.server(|server| {
        define_things(server);
        let owner = blocking_reference(server, "clusterrole/revision");
        patch(server, "crd/things.example.com", &json!({"metadata": {"ownerReferences": [owner]}}));
    });
    world.daemon.wait_for_log("the webhook fails");
    world.delete("clusterrole/revision", "Background");
    assert!(held_data(&world, 1).ends_with("[things.example.com]"));
}

#[test]
fn r5i_reload_covers_objects_that_were_listed_before() {
    let file = TempFile::new("v: 0");
    let world = World::with_things(APPLICATIONS, &["--config", &file.path]);
    fs::write(&file.path, "cascade-limit: data").unwrap();
    world.daemon.wait_for_log("read the configuration file again; cascade-limit=data");
    world.fence("cm");
    world.delete("cm/set @ns", "Background");
    assert_eq!(held_data(&world, 1), "things.example.com [shop]");
    assert!(world.show().contains("cm/plain"));
}

#[test]
fn r5i_removed_finalizer_holds_nothing() {
    let world = World::with_things(APPLICATIONS, &[DATA]);
    world.release("thing/shop @ns");
    world.fence("thing");
    world.delete("cm/set @ns", "Background");
    world.until("both go", |world| !world.show().contains("owners=[cm/set"));
}

#[test]
fn r5i_wrong_owner_is_held_also_after_a_restart() {
    let mut world = World::with("pvc/restored @ns owners=[sts/db#old]", &[DATA], |_| {});
    assert_eq!(held_data(&world, 1), "persistentvolumeclaims [restored]");
    world.restart();
    assert_eq!(held_data(&world, 1), "persistentvolumeclaims [restored]");
    assert_eq!(deletes(&world), 0);
}

#[test]
fn r5i_secret_is_held_if_nobody_deleted_its_owner() {
    let objects = "secret/restored @ns owners=[cm/db#old]\ncm/real @ns\nthing/vault @ns\nsecret/keys @ns owners=[thing/vault]";
    let world = World::with_things(objects, &[DATA]);
    let uid = world.uid("cm/real @ns");
    world.load(&format!(
        "secret/misspelled @ns owners=[cm/other#{uid}]\nsecret/copy @other owners=[cm/real#{uid}]"
    ));
    // The watch of things has to be open before their definition goes.
    world.fence("thing");
    world.delete("crd/things.example.com", "Background");
    expect!["secrets [copy], secrets [keys], secrets [misspelled], secrets [restored]"]
        .assert_eq(&held_data(&world, 4));
    assert_eq!(deletes(&world), 1, "only the fence is deleted");
}

/// A controller with a stale cache creates the Secret again.
#[test]
fn r5i_late_secret_of_a_deleted_owner_goes() {
    let world = World::with("cm/app @ns", &[DATA], |_| {});
    let uid = world.uid("cm/app @ns");
    world.delete("cm/app @ns", "Background");
    world.fence("cm");
    world.load(&format!("secret/late @ns owners=[cm/app#{uid}]"));
    world.daemon.wait_for_log("deleted secrets ns/late");
}

#[test]
fn r4_r5i_dry_run_names_the_data() {
    let world = World::with_things(APPLICATIONS, &[DATA, "--dry-run"]);
    world.delete("cm/set @ns", "Background");
    assert_eq!(held_data(&world, 1), "things.example.com [shop]");
    world.daemon.wait_for_log("would have held");
    assert!(world.daemon.first_line_with("would have held").contains("(shop) can destroy"));
}

#[test]
fn r5_data_with_a_number_is_still_a_resource() {
    let world = World::with("cm/db @ns\npvc/data @ns owners=[cm/db]", &["--cascade-limit=data=0"], |_| {});
    world.daemon.wait_for_log("so it has no effect; to hold deletions that destroy data, write data without");
    world.delete("cm/db @ns", "Background");
    world.until("the claim is deleted", |world| deletes(world) == 1);
}

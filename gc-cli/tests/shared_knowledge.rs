//! One command uses what another one knows.

use std::collections::BTreeSet;
use std::{fs, thread};

use gc_cli::Terminal;
use gc_tests::http::Front;
use gc_tests::sim::{Effect, FaultRule, Timestamp};
use serde_json::{Value, json};

use crate::world::{apply, kubeconfig, run, start};

#[track_caller]
fn assert_has(output: &str, expected: &[&str]) {
    assert!(expected.iter().all(|text| output.contains(text)), "{output}");
}

#[test]
fn x1_lease_of_the_controller_manager_does_not_prove_that_its_collector_runs() {
    let (front, _) = start(
        "lease kube-system/kube-controller-manager 1s
         cm/leftover @shop owners=[cm/gone]
         cm/owner @shop finalizers=[foreground] deleting
         cm/part @shop owners=[cm/owner!]",
    );
    for object in ["cm/leftover", "cm/owner"] {
        let output = run(&front, &format!("why {object}")).0;
        assert_has(&output, &["may or may not run", "-garbage-collector-controller in --controllers"]);
    }
}

/// A cluster in which `workload` and a ConfigMap with a finalizer were deleted together, three days ago.
fn deleted_together(workload: &str) -> Front {
    let world = format!(
        "cm/a @shop finalizers=[tidewater.example.com/cleanup]\noperator {workload} @shop
         delete deployments.apps/{workload} @shop\ndelete cm/a @shop"
    );
    start(&world).0
}

#[test]
fn x1_controller_is_sought_among_deleted_workloads() {
    let output = run(&deleted_together("tidewater-operator"), "why cm/a").0;
    assert_has(
        &output,
        &["is stuck", "seems to be gone", "deployment.apps/tidewater-operator -n shop, which looks"],
    );

    let output = run(&deleted_together("other-operator"), "why cm/a").0;
    assert!(!output.contains("is stuck") && !output.contains("other-operator"), "{output}");
}

#[test]
fn x1_later_workload_is_not_taken_for_the_controller() {
    let (front, _) = start("cm/a @shop finalizers=[tidewater.example.com/cleanup] deleting");
    front.with(|server| {
        apply(server, Timestamp::now(), "operator tidewater-operator @shop");
        apply(server, Timestamp::now(), "delete deployments.apps/tidewater-operator @shop");
    });
    let output = run(&front, "why cm/a").0;
    assert!(!output.contains("tidewater-operator"), "{output}");
}

#[test]
fn x1_namespaced_owner_names_its_cluster_scoped_dependent() {
    let (front, then) = start("cm/owner @shop finalizers=[foreground] deleting\npv/disk");
    front.with(|server| {
        let uid = &server.object("configmaps", "shop", "owner").unwrap()["metadata"]["uid"];
        let reference =
            json!({"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid, "blockOwnerDeletion": true});
        apply(server, then, &format!("patch pv/disk {}", json!({"metadata": {"ownerReferences": [reference]}})));
    });
    assert_has(&run(&front, "why cm/owner").0, &["is stuck", "persistentvolume/disk has the kind ConfigMap"]);
}

/// The search of the past can do without some of its requests.
#[test]
fn x3_failed_search_for_a_deleted_controller_is_reported() {
    let front = deleted_together("tidewater-operator");
    front.with(|server| server.forget_requests());
    run(&front, "why cm/a");
    let targets = front.with(|server| BTreeSet::from_iter(server.requests().map(|it| it.target.clone())));
    let check = |target: &str| {
        let front = deleted_together("tidewater-operator");
        let effect = Effect::Status {
            code: 500,
            reason: "Failure".into(),
            message: "boom".into(),
            retry_after_s: None,
        };
        front.with(|server| server.faults = vec![FaultRule::new(target, effect)]);
        let output = run(&front, "why cm/a").0;
        let is_reported = output.lines().next().unwrap().contains("boom");
        assert!(is_reported || output.contains("tidewater-operator"), "{target}: {output}");
    };
    // Each run waits a second for its watches.
    thread::scope(|scope| targets.iter().for_each(|target| drop(scope.spawn(|| check(target)))));
}

#[test]
fn x3_trash_that_was_not_searched_for_a_deleted_controller_is_reported() {
    let front = deleted_together("other-operator");
    assert!(!run(&front, "why cm/a").0.contains("trash"));

    // The key shows that the cluster has a trash, whose pod is missing.
    front.with(|server| apply(server, Timestamp::now(), "secret/gc-daemon-trash @kube-system"));
    assert_has(&on_one_line(&run(&front, "why cm/a").0), &["deleted workloads", "no pod of it was found"]);
}

#[test]
fn x1_foreground_owner_names_the_wrong_kind_in_a_dependent() {
    let (front, then) = start(
        "define Issuer issuers.example.com\ndefine ClusterIssuer clusterissuers.example.com cluster
         clusterissuers/main finalizers=[foreground] deleting\npv/disk",
    );
    front.with(|server| {
        let uid = &server.object("clusterissuers.example.com", "", "main").unwrap()["metadata"]["uid"];
        let reference = json!({
            "apiVersion": "example.com/v1", "kind": "Issuer", "name": "main", "uid": uid, "blockOwnerDeletion": true,
        });
        apply(server, then, &format!("patch pv/disk {}", json!({"metadata": {"ownerReferences": [reference]}})));
    });
    let output = run(&front, "why clusterissuer/main").0;
    assert_has(&output, &["is stuck", "has the kind Issuer", "did you mean ClusterIssuer", "kubectl patch"]);
}

fn config_map(name: &str, owner: &str) -> Value {
    let reference =
        json!({"apiVersion": "v1", "kind": "ConfigMap", "name": owner, "uid": format!("uid-{owner}")});
    let owners = Vec::from_iter((!owner.is_empty()).then_some(reference));
    let metadata = json!({"name": name, "uid": format!("uid-{name}"), "ownerReferences": owners});
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
}

/// Runs `command` with a file of `objects`, in a terminal of 80 columns.
fn run_with_file(world: &str, command: &str, objects: &[Value]) -> String {
    let (front, _) = start(world);
    let (directory, config) = (tempfile::tempdir().unwrap(), kubeconfig(&front));
    let file = directory.path().join("objects.json");
    fs::write(&file, json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string()).unwrap();
    let args = format!("kubectl-gc {command} -f {} --kubeconfig {}", file.display(), config.display());
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let terminal = Terminal { columns: Some(80), ..Terminal::default() };
    let status = gc_cli::run(args.split(' ').map(Into::into), terminal, &mut out, &mut err);
    format!("{}exit status {status}", String::from_utf8([out, err].concat()).unwrap())
}

fn on_one_line(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn lint_explains_an_export_once() {
    let mut export = vec![config_map("owner", "")];
    export.extend((0..30).map(|number| config_map(&format!("part-{number}"), "owner")));
    let output = on_one_line(&run_with_file("", "lint", &export));
    assert_eq!(output.matches("GC101").count(), 1, "{output}");
    assert_has(&output, &["a new UID", "would delete each", "kubectl gc restore", "exit status 2"]);
    assert_eq!(run_with_file("", "lint -o json", &export).matches("GC101").count(), 30);
}

#[test]
fn lint_and_orphans_word_an_owner_as_why_does() {
    let world =
        format!("cm/owner @shop\npost /api/v1/namespaces/shop/configmaps {}", config_map("part", "owner"));
    let (front, _) = start(&world);
    for command in ["why cm/part", "lint", "orphans"] {
        assert_has(&run(&front, command).0, &["gone; another object has its name now"]);
    }
}

#[test]
fn table_stays_a_table_in_a_narrow_terminal() {
    let output = run_with_file(
        "",
        "lint",
        &[config_map("checkout-service-7d9c6b5f4-x2k9p", "checkout-service-7d9c6b5f4")],
    );
    let [heading, row, ..] = Vec::from_iter(output.lines())[..] else { panic!("{output}") };
    assert_eq!(heading.find("PROBLEM"), row.find("owner "), "{output}");
    assert_eq!(heading.find("FILE"), row.rfind(' ').map(|gap| gap + 1), "{output}");
}

#[test]
fn delete_skips_a_removed_kind_and_names_a_moved_one() {
    let preview = |api_version: &str, kind: &str| {
        let old = json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": "a"}});
        on_one_line(&run_with_file("cm/a @shop", "delete --dry-run", &[old, config_map("a", "")]))
    };
    assert_has(&preview("policy/v1beta1", "PodSecurityPolicy"), &["skipping its objects", "exit status 0"]);
    assert_has(&preview("extensions/v1beta1", "Deployment"), &["has Deployment in apps/v1", "exit status 1"]);
    assert_has(&preview("v1", "ConfigMop"), &["check the spelling", "exit status 1"]);
}

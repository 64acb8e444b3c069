//! `kubectl gc jobs`, `kubectl gc wait` and `kubectl gc lint`.

use std::thread;

use expect_test::expect;
use gc_tests::sim::{Request, Timestamp};
use serde_json::json;

use crate::world::{check, run, start};

#[test]
fn x2_jobs_shows_when_each_job_is_deleted() {
    check(&expect![[r#"
        ns/shop
        finished backup @shop 1h 7230
        finished import @shop 2h 60
        finished report @shop 30m none
        $ jobs
        > JOB                        END        FINISHED   DELETED
        > job.batch/import -n shop   Complete   120m ago   due 119m ago
        > job.batch/backup -n shop   Complete   60m ago    in 60m
        > job.batch/report -n shop   Complete   30m ago    it has no TTL
        > exit status 2
    "#]]);
}

#[test]
fn x2_jobs_names_the_controller_that_may_delete_them() {
    let (front, _) = start("ns/shop\nfinished backup @shop 1h none");
    let owner =
        json!({"apiVersion": "batch/v1", "kind": "CronJob", "name": "daily", "uid": "u", "controller": true});
    let owned = json!({"metadata": {"ownerReferences": [owner]}});
    let request = Request::merge_patch("/apis/batch/v1/namespaces/shop/jobs/backup", &owned);
    assert_eq!(front.with(|server| server.handle(Timestamp::now(), &request)).code, 200);
    let output = run(&front, "jobs").0;
    assert!(output.contains("it has no TTL, but cronjob.batch/daily may delete it"), "{output}");
}

#[test]
fn x2_jobs_without_finished_jobs() {
    check(&expect![[r#"
        cm/a @shop
        $ jobs
        > There are no finished jobs.
        > exit status 0
    "#]]);
}

#[test]
fn x2_lint_finds_wrong_references() {
    check(&expect![[r#"
        cm/owner @shop
        cm/elsewhere @other
        cm/fine @shop owners=[cm/owner]
        cm/a @shop owners=[cm/gone]
        cm/b @shop owners=[cm/owner, cm/elsewhere]
        node/c owners=[cm/owner]
        $ lint
        > CODE    OBJECT                PROBLEM
        > GC101   configmap/a -n shop   owner configmap/gone: gone
        > GC102   configmap/b -n shop   owner configmap/elsewhere: invalid: it is in the namespace other
        > GC104   node/c                owner configmap/owner: invalid: a cluster-scoped object cannot have an owner in a namespace
        > exit status 2
    "#]]);
}

#[test]
fn x2_lint_checks_manifests_before_they_are_applied() {
    let file = tempfile::NamedTempFile::with_suffix(".yaml").unwrap().into_temp_path();
    let manifests = "apiVersion: v1
kind: ConfigMap
metadata:
  name: settings
  ownerReferences:
  - {apiVersion: apps/v1, kind: Deployment, name: web, uid: 0b5cbbfe-2d3b-4a1e-a0a4-1f6a4d6c0001, controller: true}
  - {apiVersion: example.com/v1, kind: Thing, name: web, uid: 0b5cbbfe-2d3b-4a1e-a0a4-1f6a4d6c0002, controller: true}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: other
";
    std::fs::write(&file, manifests).unwrap();
    let (front, _) = start("deploy/web @shop");
    let output = run(&front, &format!("lint {}", file.display())).0;
    expect![[r#"
        CODE    OBJECT                       PROBLEM                                                                FILE
        GC101   configmap/settings -n shop   owner deployment.apps/web: gone; another object has its name now       web.yaml
        GC103   configmap/settings -n shop   owner thing.example.com/web: unknown: its kind is not served           web.yaml
        GC107   configmap/settings -n shop   owner thing.example.com/web: another owner is already the controller   web.yaml
        exit status 2
    "#]]
    .assert_eq(&output.replace(&file.display().to_string(), "web.yaml"));
}

/// The output of `wait` without its first column, the elapsed time.
fn without_times(output: &str) -> String {
    let is_time = |column: &str| column.strip_suffix('s').is_some_and(|it| it.parse::<u32>().is_ok());
    let text = |line: &str| match line.split_once("      ") {
        Some((column, text)) if is_time(column) => format!("{text}\n"),
        _ => format!("{line}\n"),
    };
    output.lines().map(text).collect()
}

#[test]
fn x2_wait_shows_each_change() {
    let (front, _) = start("cm/a @shop finalizers=[example.com/hold] deleting");
    let output = thread::scope(|scope| {
        let waits = thread::Builder::new().spawn_scoped(scope, || run(&front, "wait cm/a")).unwrap();
        // Remove the finalizer only after the command has read the object twice (its initial read and its first poll),
        // so that it first reports the object as terminating.
        while front.with(|server| server.requests().filter(|it| it.target.ends_with("/configmaps/a")).count())
            < 2
        {
            thread::yield_now();
        }
        let released = json!({"metadata": {"finalizers": null}});
        let request = Request::merge_patch("/api/v1/namespaces/shop/configmaps/a", &released);
        assert_eq!(front.with(|server| server.handle(Timestamp::now(), &request)).code, 200);
        waits.join().unwrap().0
    });
    expect![[r#"
        configmap/a is being deleted. Finalizer example.com/hold on configmap/a
        configmap/a is gone
        exit status 0
    "#]]
    .assert_eq(&without_times(&output));
}

/// An uninstall deletes the definition too. The server then answers with a 404 that does not name the object.
#[test]
fn x2_wait_succeeds_if_the_definition_goes_too() {
    let (front, _) = start("define Challenge challenges.acme.cert-manager.io\nchallenge/a @shop");
    let output = thread::scope(|scope| {
        let waits = thread::Builder::new().spawn_scoped(scope, || run(&front, "wait challenge/a")).unwrap();
        while front.with(|server| server.requests().filter(|it| it.target.ends_with("/challenges/a")).count())
            < 2
        {
            thread::yield_now();
        }
        let path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/challenges.acme.cert-manager.io";
        front.with(|server| {
            assert_eq!(server.handle(Timestamp::now(), &Request::delete(path)).code, 200);
            server.settle(Timestamp::now());
        });
        waits.join().unwrap().0
    });
    assert!(output.ends_with("/a is gone\nexit status 0\n"), "{output}");
}

#[test]
fn x2_wait_ends_at_its_timeout() {
    let world = "cm/a @shop finalizers=[example.com/hold] deleting";
    expect![[r#"
        configmap/a is being deleted. Finalizer example.com/hold on configmap/a
        error: timed out; configmap/a still exists
        exit status 1
    "#]]
    .assert_eq(&without_times(&run(&start(world).0, "wait cm/a --timeout 0s").0));
}

#[test]
fn x2_wait_succeeds_if_the_object_is_gone_already() {
    expect![[r#"
        configmap/b does not exist
        exit status 0
    "#]]
    .assert_eq(&without_times(&run(&start("cm/a @shop").0, "wait cm/b").0));
}

#[test]
fn x2_lint_checks_manifests_with_the_same_name() {
    let file = tempfile::NamedTempFile::with_suffix(".yaml").unwrap().into_temp_path();
    let manifest = |name: &str, owner: &str| {
        let owner = json!({"apiVersion": "v1", "kind": "ConfigMap", "name": owner, "uid": owner});
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {name: "a-", "ownerReferences": [owner]}})
    };
    let manifests =
        ["generateName", "name"].map(|name| [manifest(name, "gone"), manifest(name, "unreadable")]);
    std::fs::write(&file, json!({"items": manifests.concat()}).to_string()).unwrap();
    let (front, _) = start("ns/shop\nforbidden configmaps/unreadable");
    let output = run(&front, &format!("lint {}", file.display())).0;
    expect![[r#"
        CODE    OBJECT                 PROBLEM                      FILE
        GC101   configmap/a- -n shop   owner configmap/gone: gone   all.json
        GC101   configmap/a- -n shop   owner configmap/gone: gone   all.json

        Not included, because you may not list them: configmaps
        exit status 2
    "#]]
    .assert_eq(&output.replace(&file.display().to_string(), "all.json"));
}

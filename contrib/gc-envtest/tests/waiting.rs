//! Waits for an object, and the reasons for which they fail.

use std::time::Duration;

use expect_test::expect;
use gc_envtest::{Builder, Collector, Error};
use gc_tests::sim::{Effect, FaultRule, Request, Timestamp};
use serde_json::{Value, json};

use crate::world::{CHILD, FAMILY, OWNER, World, until};

fn start(objects: &str) -> (World, Collector) {
    let world = World::new(objects);
    let collector = Builder::new().start_from_bytes(world.kubeconfig()).unwrap();
    (world, collector)
}

/// The error of a wait that reads the object only once.
fn error_of(collector: &Collector, object: &Value) -> String {
    format!("{:?}\n", collector.wait_gone_within(object, Duration::ZERO).unwrap_err())
}

fn wait_until_terminating(world: &World, path: &str) {
    until(&format!("{path} is terminating"), || world.get(path)["metadata"]["deletionTimestamp"].is_string());
}

#[test]
fn wait_ends_when_the_object_is_gone() {
    let (world, collector) = start(FAMILY);
    for (deleted, awaited) in [(OWNER, CHILD), ("/api/v1/namespaces/a", "/api/v1/namespaces/a")] {
        let object = world.get(awaited);
        world.delete(deleted);
        collector.wait_gone_within(&object, Duration::MAX).unwrap();
        assert!(!world.exists(awaited));
    }
}

#[test]
fn living_objects_are_explained_by_their_owners() {
    let (world, collector) = start(
        "cm/owner @a finalizers=[example.com/hold]\ncm/other @a\ncm/child @a owners=[cm/owner, cm/other]",
    );
    world.delete(OWNER);
    let owners = json!([{"apiVersion": "v1", "kind": "Configmap", "name": "other", "uid": "u"}]);
    let typo = json!({"metadata": {"name": "typo", "ownerReferences": owners}});
    world.0.with(|server| {
        server.handle(Timestamp::now(), &Request::post("/api/v1/namespaces/a/configmaps", &typo))
    });
    let objects =
        ["child", "other", "typo"].map(|it| world.get(&format!("/api/v1/namespaces/a/configmaps/{it}")));
    expect![[r#"
        configmap/child -n a is not gone after 0ns

        configmap/child is not being deleted, because it has an owner that exists.

        OWNER             STATE
        configmap/owner   being deleted, but held by example.com/hold
        configmap/other   exists
        ---
        configmap/other -n a is not gone after 0ns

        configmap/other is not being deleted. It has no owners, so it stays until somebody deletes it.
        ---
        configmap/typo -n a is not gone after 0ns

        configmap/typo is not being deleted. It stays while an owner exists, or the garbage collector cannot look one up.

        OWNER             STATE
        configmap/other   unknown: its kind is not served

        An owner reference of configmap/typo has the kind Configmap in v1, which is not served
          Reason     no garbage collector deletes an object with an owner that it cannot look up; did you mean ConfigMap in v1?
          Destroys   with the right kind, the object is deleted unless an owner exists that is not being deleted
          Fix        correct the reference, also in the manifest or program that has written it:
                       kubectl patch configmap/typo -n a --type=json -p '[{"op":"test","path":"/metadata/ownerReferences/0/uid","value":"u"},{"op":"replace","path":"/metadata/ownerReferences/0/apiVersion","value":"v1"},{"op":"replace","path":"/metadata/ownerReferences/0/kind","value":"ConfigMap"}]'
    "#]].assert_eq(&objects.map(|it| error_of(&collector, &it)).join("---\n"));
}

#[test]
fn owner_of_an_unserved_version_is_explained() {
    let (world, collector) = start("cm/other @a");
    let owners = json!([{"apiVersion": "v1beta1", "kind": "ConfigMap", "name": "gone", "uid": "u"}]);
    let old = json!({"metadata": {"name": "old", "ownerReferences": owners}});
    world.0.with(|server| {
        server.handle(Timestamp::now(), &Request::post("/api/v1/namespaces/a/configmaps", &old))
    });
    let error = error_of(&collector, &world.get("/api/v1/namespaces/a/configmaps/old"));
    assert!(
        error.contains("gc-daemon only if it sees the owner disappear or wait in foreground deletion"),
        "{error}"
    );
}

#[test]
fn terminating_owner_is_explained_by_its_dependent() {
    let (world, collector) =
        start("cm/owner @a\ncm/child @a owners=[cm/owner!] finalizers=[example.com/hold]");
    world.delete(&format!("{OWNER}?propagationPolicy=Foreground"));
    wait_until_terminating(&world, CHILD);
    let error = error_of(&collector, &world.get(OWNER));
    let cause = "Finalizer example.com/hold on configmap/child\n  Holds        configmap/owner\n";
    assert!(error.contains(cause), "{error}");
}

#[test]
fn namespace_is_explained_by_its_contents() {
    let (world, collector) = start("cm/child @a finalizers=[example.com/hold]");
    world.delete("/api/v1/namespaces/a");
    wait_until_terminating(&world, CHILD);
    let error = error_of(&collector, &world.get("/api/v1/namespaces/a"));
    assert!(error.contains("Finalizer example.com/hold on configmap/child"), "{error}");
}

#[test]
fn claim_is_explained_by_its_pod() {
    const CLAIM: &str = "/api/v1/namespaces/a/persistentvolumeclaims/data";
    let world = World::new("pvc/data @a finalizers=[kubernetes.io/pvc-protection]");
    let volumes = json!([{ "name": "v", "persistentVolumeClaim": { "claimName": "data" } }]);
    let pod = json!({ "metadata": { "name": "web" }, "spec": { "nodeName": "n", "volumes": volumes } });
    world.0.with(|server| server.handle(Timestamp::now(), &Request::post("/api/v1/namespaces/a/pods", &pod)));
    let collector = Builder::new().start_from_bytes(world.kubeconfig()).unwrap();
    world.delete(CLAIM);
    let error = error_of(&collector, &world.get(CLAIM));
    assert!(error.contains("Used by pod/web\n"), "{error}");
}

#[test]
fn collector_that_may_not_delete_says_so() {
    let world = World::new(FAMILY);
    world.delete(OWNER);
    let limited = Builder::new().namespaces(["test-*"]).start_from_bytes(world.kubeconfig()).unwrap();
    let dry = Builder::new()
        .flags(["--dry-run", "--controllers=garbage-collector-controller"])
        .start_from_bytes(world.kubeconfig())
        .unwrap();
    let child = world.get(CHILD);
    assert!(error_of(&limited, &child).contains("changes only these namespaces: test-*."));
    assert!(error_of(&dry, &child).contains("changes nothing, because of --dry-run."));
    limited.pause().unwrap();
    expect![[r#"
        configmap/child -n a is not gone after 0ns

        The garbage collector is paused.

        configmap/child should be deleted, because all of its owners have been deleted.

        OWNER             STATE
        configmap/owner   not found

        About configmap/child
          Controller   the garbage collector, which may or may not run: there is no Lease kube-system/kube-controller-manager or kube-system/gc-daemon
          Fix          if it stays, check that a garbage collector runs: kube-controller-manager or gc-daemon
    "#]].assert_eq(&error_of(&limited, &child));
}

#[test]
fn recreated_object_is_not_gone() {
    let (world, collector) = start("cm/owner @a");
    let first = world.get(OWNER);
    world.delete(OWNER);
    let second = json!({"metadata": {"name": "owner"}});
    world.0.with(|server| {
        server.handle(Timestamp::now(), &Request::post("/api/v1/namespaces/a/configmaps", &second))
    });
    let error = collector.wait_gone_within(&first, Duration::from_millis(100));
    assert!(
        matches!(error, Err(Error::NotGone { reason, .. }) if reason.starts_with("It was deleted, but another"))
    );
}

#[test]
fn unidentified_objects_do_not_pass_as_gone() {
    let (world, collector) = start(FAMILY);
    let changes = [("/metadata/uid", ""), ("/metadata/namespace", ""), ("/kind", ""), ("/kind", "Configmap")];
    let errors = changes.map(|(field, value)| {
        let mut object = world.get(CHILD);
        object["metadata"]["name"] = "misspelled".into();
        *object.pointer_mut(field).unwrap() = value.into();
        error_of(&collector, &object)
    });
    expect![[r#"
        cannot use this object: it has no metadata.uid; pass the whole object, as a get or a create has returned it
        cannot use this object: it has no metadata.namespace; pass the whole object, as a get or a create has returned it
        cannot use this object: it has no kind; pass the whole object, as a get or a create has returned it
        cannot find out whether configmap/misspelled -n a is gone: the API server does not serve Configmap in v1; if its CustomResourceDefinition was deleted, wait for the definition instead
        cannot use this object: it has no apiVersion; pass the whole object, as a get or a create has returned it
    "#]].assert_eq(&(errors.concat() + &error_of(&collector, &json!("child"))));
}

#[test]
fn failed_reads_are_retried_but_prove_nothing() {
    let (world, collector) = start("cm/child @a");
    let child = world.get(CHILD);
    world.delete(CHILD);
    let effect =
        Effect::Status { code: 404, reason: String::new(), message: "no".into(), retry_after_s: None };
    let fault = FaultRule { count: Some(3), ..FaultRule::new(CHILD, effect) };
    world.0.with(|server| server.faults.push(fault));
    assert!(matches!(collector.wait_gone_within(&child, Duration::ZERO), Err(Error::Unreadable { .. })));
    collector.wait_gone(&child).unwrap();
}

#[test]
fn wrong_references_fail_the_check_although_their_object_is_gone() {
    let (world, collector) = start("cm/owner @a\ncm/child @a owners=[cm/owner]");
    let child = world.get(CHILD);
    collector.check_owners(&child).unwrap();
    let changes = [
        ("/metadata/namespace", json!("b")),
        ("/metadata/ownerReferences/0/kind", json!("Secret")),
        ("/metadata/ownerReferences/0/uid", json!("other")),
        ("/metadata/ownerReferences/0/apiVersion", json!("core/v1")),
        ("/metadata/ownerReferences", json!([])),
    ];
    let errors = changes.map(|(pointer, value)| {
        let mut wrong = child.clone();
        *wrong.pointer_mut(pointer).unwrap() = value;
        let uid = child["metadata"]["ownerReferences"][0]["uid"].as_str().unwrap();
        format!("{}\n", collector.check_owners(&wrong).unwrap_err()).replace(uid, "U")
    });
    expect![[r#"
        configmap/child -n b would not go with its owner: its owner ConfigMap owner (v1, UID U) is in the namespace a, so it counts as deleted; check its kind, name and UID, and that it is in the namespace of the dependent
        configmap/child -n a would not go with its owner: its owner Secret owner (v1, UID U) is not found; check its kind, name and UID, and that it is in the namespace of the dependent
        configmap/child -n a would not go with its owner: its owner ConfigMap owner (v1, UID other) is not found; the object with its name has another UID; check its kind, name and UID, and that it is in the namespace of the dependent
        configmap/child -n a would not go with its owner: its owner ConfigMap owner (core/v1, UID U) is unknown: its kind is not served
        configmap/child -n a would not go with its owner: it has no owner references
    "#]].assert_eq(&errors.concat());
}

//! `--namespaces`: objects elsewhere stay as they would without gc-daemon.

use expect_test::expect;
use gc_daemon::flags::Flags;
use gc_tests::sim::Request;
use serde_json::json;

use crate::ttl::{JOBS, complete, exists, job};
use crate::world::World;

#[test]
fn r1c_only_objects_in_chosen_namespaces_change() {
    let mut text = "clusterrole/owner\nclusterrole/child owners=[clusterrole/owner]\n".to_owned();
    for namespace in ["ns", "test-1", "ns-2"] {
        text += &format!("secret/of-role @{namespace} owners=[clusterrole/owner]\n");
        for policy in ["background", "foreground", "orphan"] {
            text +=
                &format!("cm/{policy} @{namespace}\nsecret/{policy} @{namespace} owners=[cm/{policy}!]\n");
        }
    }
    let world = World::with(&text, &["--namespaces=ns,test-*"], |_| {});
    world.delete("clusterrole/owner", "Background");
    for namespace in ["ns-2", "ns", "test-1"] {
        for policy in ["Background", "Foreground", "Orphan"] {
            world.delete(&format!("cm/{} @{namespace}", policy.to_lowercase()), policy);
        }
    }
    world.until("two namespaces are collected", |world| {
        let is_chosen = |line: &&str| line.split(' ').any(|word| word == "@ns" || word == "@test-1");
        world.show().lines().filter(is_chosen).eq(["secret/orphan @ns", "secret/orphan @test-1"])
    });
    world.settle();
    expect![[r#"
        cm/foreground @ns-2 finalizers=[foreground] deleting
        cm/orphan @ns-2 finalizers=[orphan] deleting
        secret/background @ns-2 owners=[cm/background!~]
        secret/foreground @ns-2 owners=[cm/foreground!]
        secret/of-role @ns-2 owners=[clusterrole/owner~]
        secret/orphan @ns-2 owners=[cm/orphan!]
        secret/orphan @ns
        secret/orphan @test-1
        clusterrole/child owners=[clusterrole/owner~]
    "#]]
    .assert_eq(&world.show());
    assert_eq!(world.daemon.log_count("--namespaces"), 1, "only the line at the start, and no refused write");
}

#[test]
fn r1c_only_chosen_namespaces_are_emptied() {
    let flags = ["--namespaces=ns,test-*", "--controllers=*", "--namespace-finalize-delay=0"];
    let world = World::with("cm/a @other\ncm/b @test-1", &flags, |server| {
        server.switches.namespace_controller = false;
    });
    for name in ["other", "test-1"] {
        world.write(&Request::delete(&format!("/api/v1/namespaces/{name}")));
    }
    world.until("test-1 is gone", |world| world.get("/api/v1/namespaces/test-1").code == 404);
    world.settle();
    world.becomes(&["cm/a @other", "ns/other deleting"]);
}

#[test]
fn r1c_only_jobs_in_chosen_namespaces_expire() {
    let world = World::with("ns/ns\nns/test-1", &["--controllers=*", "--namespaces=test-*"], |server| {
        job(server, JOBS, "due", &json!(0), &complete(100));
    });
    let (elsewhere, chosen) = (format!("{JOBS}/due"), "/apis/batch/v1/namespaces/test-1/jobs");
    let spec = world.get(&elsewhere).value()["spec"].clone();
    let copy = json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "due"}, "spec": spec});
    world.write(&Request::post(chosen, &copy));
    world.write(&Request::merge_patch(&format!("{chosen}/due/status"), &json!({"status": complete(1)})));
    world.until("the later Job goes", |world| !exists(world, &format!("{chosen}/due")));
    assert!(exists(&world, &elsewhere));
}

#[test]
fn r1c_invalid_choices_of_namespaces_are_refused() {
    let problem = |flags: &str| Flags::from_args(format!("gc-daemon {flags}").split(' ')).unwrap_err().text;
    let flags = ["--namespaces=", "--namespaces=a,", "--namespaces=*-test", "--namespaces=a --dry-run"];
    expect![[r#"
        gc-daemon: --namespaces "": must be the name of a namespace, or a prefix and *, such as test-*
        gc-daemon: --namespaces "": must be the name of a namespace, or a prefix and *, such as test-*
        gc-daemon: --namespaces *-test: must be the name of a namespace, or a prefix and *, such as test-*
        gc-daemon: --namespaces: a dry run always covers all namespaces; remove one of the flags"#]]
    .assert_eq(&flags.map(problem).join("\n"));
}

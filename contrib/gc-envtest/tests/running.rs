//! What a running collector deletes.

use gc_envtest::Builder;
use gc_tests::sim::{ApiServer, Request, Timestamp};
use serde_json::json;

use crate::world::{CHILD, FAMILY, OWNER, World, until};

#[test]
fn collectors_run_in_parallel() {
    std::thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| {
                let world = World::new(FAMILY);
                let collector = gc_envtest::start(world.kubeconfig_file()).unwrap();
                world.delete(OWNER);
                world.wait_until_gone(CHILD);
                world.delete("/api/v1/namespaces/a");
                world.wait_until_gone("/api/v1/namespaces/a");
                collector.stop().unwrap();
            });
        }
    });
}

#[test]
fn start_returns_after_the_first_lists() {
    let world = World::new(FAMILY);
    let _collector = Builder::new().start_from_bytes(world.kubeconfig()).unwrap();
    let has_listed =
        |server: &mut ApiServer| server.requests().any(|it| it.target.starts_with("/api/v1/configmaps?"));
    assert!(world.0.with(has_listed));
    assert!(world.0.with(|server| server.objects("leases.coordination.k8s.io").is_empty()), "no election");
}

#[test]
fn next_collector_deletes_what_was_left() {
    let world = World::new(FAMILY);
    let builder = Builder::new();
    drop(builder.start_from_bytes(world.kubeconfig()).unwrap());
    until("the watches are closed", || {
        // The server notices a closed connection when it sends an event.
        world.0.cut_connections();
        world.0.with(|server| server.open_watches() == 0)
    });
    world.delete(OWNER);
    assert!(world.exists(CHILD));
    let _collector = builder.start_from_bytes(world.kubeconfig()).unwrap();
    world.wait_until_gone(CHILD);
}

#[test]
fn other_namespaces_stay_unchanged() {
    let world = World::new(&format!("{FAMILY}\ncm/garbage @test-1 owners=[cm/nobody#nobody]"));
    world.delete(OWNER);
    let _collector = Builder::new().namespaces(["test-*"]).start_from_bytes(world.kubeconfig()).unwrap();
    world.wait_until_gone("/api/v1/namespaces/test-1/configmaps/garbage");
    // This takes a second, in which the collector would have deleted the child.
    world.delete("/api/v1/namespaces/test-1");
    world.wait_until_gone("/api/v1/namespaces/test-1");
    assert!(world.exists(CHILD));
}

#[test]
fn claims_and_volumes_go_but_pods_need_the_option() {
    let world = World::new("pvc/data @a\npvc/unused @b\npv/disk");
    let volumes = json!([{ "name": "v", "persistentVolumeClaim": { "claimName": "data" } }]);
    let pod = json!({ "metadata": { "name": "web" }, "spec": { "nodeName": "n", "volumes": volumes } });
    world.0.with(|server| server.handle(Timestamp::now(), &Request::post("/api/v1/namespaces/a/pods", &pod)));
    let collector = gc_envtest::start(world.kubeconfig_file()).unwrap();
    world.delete("/api/v1/namespaces/a");
    for path in ["/api/v1/namespaces/b", "/api/v1/persistentvolumes/disk"] {
        world.delete(path);
        world.wait_until_gone(path);
    }
    assert!(world.exists("/api/v1/namespaces/a/pods/web"));
    drop(collector);

    let _collector = Builder::new().delete_nodeless_pods().start(world.kubeconfig_file()).unwrap();
    world.wait_until_gone("/api/v1/namespaces/a");
}

#[test]
fn flag_replaces_the_default_controllers() {
    let world = World::new(&format!("{FAMILY}\ncm/other @b"));
    world.delete(OWNER);
    let builder = Builder::new().flags(["--controllers", "namespace-controller"]);
    let _collector = builder.start_from_bytes(world.kubeconfig()).unwrap();
    world.delete("/api/v1/namespaces/b");
    world.wait_until_gone("/api/v1/namespaces/b");
    assert!(world.exists(CHILD));
}

#[test]
fn context_selects_the_cluster() {
    let world = World::new(FAMILY);
    let kubeconfig = world.kubeconfig().replace("current-context: test", "current-context: other");
    assert!(Builder::new().start_from_bytes(&kubeconfig).is_err());
    let _collector = Builder::new().context("test").start_from_bytes(&kubeconfig).unwrap();
    world.delete(OWNER);
    world.wait_until_gone(CHILD);
}

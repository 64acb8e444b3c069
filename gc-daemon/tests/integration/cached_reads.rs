//! From Kubernetes 1.38, a GET comes from a cache that survives a restore of etcd (S7). The assumption `restored-etcd`
//! checks these answers on a real server.

use gc_tests::sim::{Effect, FaultRule, Method};
use serde_json::json;

use crate::world::{World, for_daemon, path, status};

const EXACT: &str = "/api/v1/namespaces/ns/secrets?*resourceVersionMatch=Exact*";

/// No watch shows Secrets, just as the old cache would not show a restored one.
fn with_version(minor: &str) -> World {
    let version = FaultRule::new("/version", Effect::Json(json!({ "major": "1", "minor": minor })));
    let flags = ["--gc-ignored-resources=secrets"];
    World::with("secret/owner @ns", &flags, |server| server.faults.push(for_daemon(version)))
}

fn exact_lists(world: &World) -> usize {
    world.count_where(|it| it.target.contains("resourceVersionMatch=Exact"))
}

#[test]
fn s7_owner_that_the_cache_denies_is_found() {
    let world = with_version("38+");
    world.fault(FaultRule::new(&path("secret/owner @ns"), Effect::NotFound));
    world.fault(FaultRule::new(EXACT, status(504, "Timeout", "Too large resource version")).times(2));
    world.load("cm/child @ns owners=[secret/owner]");
    world.until("etcd has answered", |world| 4 < exact_lists(world));
    assert_eq!(world.count(Method::Delete, &path("cm/child @ns")), 0);

    world.delete("secret/owner @ns", "Background");
    world.becomes(&[]);
}

#[test]
fn s7_owner_that_cannot_be_listed_is_absent() {
    let world = with_version("38");
    world.fault(FaultRule::new(EXACT, status(405, "MethodNotAllowed", "no")));
    world.load("cm/child @ns owners=[secret/nobody#u]");
    world.becomes(&["secret/owner @ns"]);
}

#[test]
fn s7_reads_of_older_servers_are_not_checked() {
    let world = with_version("37");
    world.fence("cm");
    assert_eq!(exact_lists(&world), 0);
}

//! Neither a tenant nor unresponsive kinds may delay the collection of other objects (F1, F2).

use std::time::{Duration, Instant};

use gc_tests::sim::{Effect, FaultRule, Method, Request};
use serde_json::json;

use crate::world::{World, define, path, path_of, write};

/// A delay that outlasts the test.
const NEVER: Effect = Effect::Delay(Duration::from_secs(60));
/// The deadline for collecting unaffected objects. It allows for a busy machine, but not for waiting on a hung request.
const OTHERS_WITHIN: Duration = Duration::from_secs(8);

/// Asserts that the ConfigMaps in the unaffected namespace `others` are deleted in time.
fn others_are_collected(world: &World) {
    let start = Instant::now();
    // With thousands of objects, `show` would lock the server for so long that it delays the daemon.
    world.until("others are collected", |world| {
        world.server(|server| {
            server.objects("configmaps").iter().all(|it| it["metadata"]["namespace"] != "others")
        })
    });
    assert!(start.elapsed() < OTHERS_WITHIN, "after {} s", start.elapsed().as_secs());
}

/// Other objects must still be collected when there are more unresponsive kinds than workers.
#[test]
fn f1_many_hanging_kinds_delay_others_only_briefly() {
    const KINDS: usize = 30;
    let objects = "cm/first @hung\ncm/owner @others\ncm/dependent @others owners=[cm/owner]";
    let world =
        World::with(objects, &[], |server| (0..KINDS).for_each(|n| define(server, &format!("Kind{n}"))));
    world.fault(FaultRule::new("/apis/example.com/v1/namespaces/hung/*", NEVER));
    for n in 0..3 * KINDS {
        let kind = format!("Kind{}", n % KINDS);
        let owner =
            json!({ "apiVersion": "example.com/v1", "kind": kind, "name": "nobody", "uid": format!("{n}") });
        let name = format!("dependent-{n}");
        let dependent = json!({
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": name, "ownerReferences": [owner] },
        });
        world
            .server(|server| write(server, &Request::post("/api/v1/namespaces/hung/configmaps", &dependent)));
    }
    world.until("requests hang", |world| {
        let unfinished = "workqueue_unfinished_work_seconds{name=\"garbage_collector_attempt_to_delete\"}";
        world.daemon.metric(unfinished).unwrap_or_default() > 10.0
    });
    world.delete("cm/owner @others", "Background");
    others_are_collected(&world);
}

#[test]
fn f2_slow_searches_do_not_delay_other_orphans() {
    const NAMESPACES: usize = 6;
    const OWNERS: usize = 8;
    let owners = |n: usize| (0..OWNERS).map(move |i| format!("cm/owner-{i} @slow-{n}"));
    let all: Vec<String> = (0..NAMESPACES).flat_map(owners).collect();
    let world = World::new(&(all.join("\n") + "\ncm/owner @others\n"));
    world.fault(FaultRule::new("/api/v1/namespaces/slow-*/secrets?*", NEVER));
    all.iter().for_each(|owner| world.delete(owner, "Orphan"));
    // Every owner must be read. If waiting owners occupied workers, the last owners would never get a worker.
    world.until("each owner is read", |world| {
        let requests = world.requests();
        all.iter()
            .all(|owner| requests.iter().any(|it| it.method == Method::Get && path_of(it) == path(owner)))
    });
    world.delete("cm/owner @others", "Orphan");
    others_are_collected(&world);
}

/// A tenant deletes more owners than there are workers, and orphaning each owner's dependents takes half a minute. An
/// owner in another namespace must still be deleted in time.
#[test]
fn f2_owners_with_many_dependents_take_turns() {
    let owners: Vec<String> = (0..6).map(|i| format!("cm/owner-{i} @tenant")).collect();
    let dependents =
        (0..3_600).map(|i| format!("\nsecret/dependent-{i} @tenant owners=[cm/owner-{}]", i % 6));
    let objects = owners.join("\n") + "\ncm/owner @others" + &dependents.collect::<String>();
    let world = World::with(&objects, &["--concurrent-gc-syncs=2"], |_| {});
    world.fault(FaultRule::new(
        "/api/v1/namespaces/tenant/secrets/*",
        Effect::Delay(Duration::from_millis(200)),
    ));
    owners.iter().for_each(|owner| world.delete(owner, "Orphan"));
    world.until("dependents are released", |world| {
        world.requests().iter().any(|it| it.method == Method::Patch)
    });
    world.delete("cm/owner @others", "Orphan");
    others_are_collected(&world);
}

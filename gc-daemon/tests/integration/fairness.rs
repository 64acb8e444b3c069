//! Neither a tenant nor unresponsive kinds may delay the collection of other objects (F1, F2).

use std::collections::BTreeSet;
use std::fmt::Display;
use std::time::{Duration, Instant};

use gc_tests::sim::{Effect, FaultRule, Method, Timestamp};
use serde_json::{Value, json};

use crate::world::{
    World, blocking_reference, create_dependent, define, delete, for_daemon, path, path_of, status, uid,
};

/// A delay that outlasts the test.
const NEVER: Effect = Effect::Delay(Duration::from_secs(60));
/// The deadline for collecting unaffected objects. It allows for a busy machine, but not for waiting on a hung request.
const OTHERS_WITHIN: Duration = Duration::from_secs(8);

/// Asserts that the ConfigMaps in the unaffected namespace `others` are deleted in time.
fn others_are_collected(world: &World) {
    are_collected(world, "configmaps", |it| it["metadata"]["namespace"] == "others");
}

/// Asserts that the selected objects of a resource are deleted in time.
fn are_collected(world: &World, resource: &str, is_selected: impl Fn(&Value) -> bool) {
    let start = Instant::now();
    until_collected(world, resource, is_selected);
    assert!(start.elapsed() < OTHERS_WITHIN, "after {} s", start.elapsed().as_secs());
}

/// Waits until the selected objects of a resource are deleted.
fn until_collected(world: &World, resource: &str, is_selected: impl Fn(&Value) -> bool) {
    // With thousands of objects, `show` would lock the server for so long that it delays the daemon.
    world.until("others are collected", |world| {
        world.server(|server| !server.objects(resource).iter().any(|it| is_selected(it)))
    });
}

/// Other objects must still be collected when there are more unresponsive kinds than workers.
#[test]
fn f1_many_hanging_kinds_delay_others_only_briefly() {
    const KINDS: usize = 30;
    let objects = "cm/first @hung\ncm/owner @others\ncm/dependent @others owners=[cm/owner]";
    let world = World::with(objects, &[], |server| {
        (0..KINDS).for_each(|n| define(server, "Namespaced", "example.com/v1", &format!("Kind{n}")));
    });
    world.fault(FaultRule::new("/apis/example.com/v1/namespaces/hung/*", NEVER));
    for n in 0..3 * KINDS {
        let kind = format!("Kind{}", n % KINDS);
        let owner =
            json!({ "apiVersion": "example.com/v1", "kind": kind, "name": "nobody", "uid": format!("{n}") });
        world.server(|server| create_dependent(server, "hung", &format!("dependent-{n}"), [owner]));
    }
    world.until("requests hang", |world| {
        world.queue_metric("attempt_to_delete", "unfinished_work_seconds") > 10.0
    });
    world.delete("cm/owner @others", "Background");
    others_are_collected(&world);
}

/// A tenant's object has thousands of owner references to one deleted Node, each with a different UID. An object in
/// another namespace refers to the same Node, and must still be collected in time.
#[test]
fn f2_contested_name_does_not_delay_others() {
    let world = World::new("ns/tenant\nns/others");
    world.fault(delay("/api/v1/nodes/gone", 50));
    let create = |namespace: &str, uids: std::ops::Range<usize>| {
        let owners = uids.map(|uid| reference("Node", "gone", uid));
        world.server(|server| create_dependent(server, namespace, "dependent", owners));
    };
    create("tenant", 1..5_000);
    world
        .until("the name is read", |world| 10 < world.count_where(|it| path_of(it).ends_with("/nodes/gone")));
    create("others", 0..1);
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
    // The daemon must get as far as reading every owner. If owners occupied workers while their searches hang, the last
    // owners would never get a worker.
    world.until("each owner is read", |world| all.iter().all(|it| 0 < world.count(Method::Get, &path(it))));
    world.delete("cm/owner @others", "Orphan");
    others_are_collected(&world);
}

/// A tenant deletes more owners than there are workers, and orphaning each owner's dependents takes half a minute. An
/// owner in another namespace must still be deleted in time.
#[test]
fn f2_owners_with_many_dependents_leave_workers() {
    let owners: Vec<String> = (0..6).map(|i| format!("cm/owner-{i} @tenant")).collect();
    let dependents =
        (0..3_600).map(|i| format!("\nsecret/dependent-{i} @tenant owners=[cm/owner-{}]", i % 6));
    let objects = owners.join("\n") + "\ncm/owner @others" + &dependents.collect::<String>();
    let world = World::with(&objects, &["--concurrent-gc-syncs=2"], |_| {});
    world.fault(delay("/api/v1/namespaces/tenant/secrets/*", 200));
    owners.iter().for_each(|owner| world.delete(owner, "Orphan"));
    world.until("dependents are released", |world| {
        world.requests().iter().any(|it| it.method == Method::Patch)
    });
    world.delete("cm/owner @others", "Orphan");
    others_are_collected(&world);
}

/// A tenant's object refers to 1,500 nonexistent owners, and to the UID of a Secret in another namespace. The daemon
/// sees these references before it lists the Secret. The Secret must not be queued behind the checks of those owners,
/// which take half a minute.
#[test]
fn f2_named_uid_does_not_delay_its_object() {
    let objects = "cm/first @tenant\nsecret/garbage @others owners=[cm/nobody#gone]";
    let world = World::with(objects, &[], |server| {
        let uids = (0..1_500).map(|n| n.to_string()).chain([uid(server, "secret/garbage @others")]);
        create_dependent(server, "tenant", "bait", uids.map(|uid| reference("Pod", &uid, &uid)));
        server.faults = vec![delay("/api/v1/secrets?*", 1_000), delay("/api/v1/namespaces/tenant/*", 400)];
    });
    are_collected(&world, "secrets", |_| true);
}

/// Dependents with over 1,000 owners must be patched one at a time in each namespace, because each response can take
/// megabytes.
#[test]
fn f3_large_dependents_are_released_one_by_one() {
    const FIRST_PATCH_TAKES: Duration = Duration::from_millis(1_800);
    let others: String = (0..1_001).map(|n| format!(",cm/other-{n}")).collect();
    let owners = (0..1_001).map(|n| format!("cm/other-{n} @ns\n"));
    let dependents = (0..3).map(|n| format!("secret/large-{n} @ns owners=[cm/owner{others}]\n"));
    let world = World::new(&("cm/owner @ns\n".to_owned() + &owners.chain(dependents).collect::<String>()));
    let slow = FaultRule::new("*/secrets/*", Effect::Delay(FIRST_PATCH_TAKES));
    world.fault(slow.for_method(Method::Patch).times(1));
    let first_ends_at = Timestamp::now() + FIRST_PATCH_TAKES;
    world.delete("cm/owner @ns", "Orphan");
    let patches = |world: &World| world.requests().into_iter().filter(|it| it.method == Method::Patch);
    world.until("the owner is released", |world| patches(world).any(|it| path_of(&it).ends_with("/owner")));
    assert!(patches(&world).filter(|it| it.time < first_ends_at).count() <= 1);
    assert_eq!(world.show().matches("secret/large").count(), 3);
}

/// A tenant refers to 600 cluster-scoped owners whose reads keep failing. Retrying these reads must not delay a real
/// cluster-scoped object. If it shared their rate limit of ten retries per second, it would wait for a minute.
#[test]
fn f2_named_owners_take_no_retries_from_others() {
    const OWNERS: usize = 600;
    let objects = "cm/first @tenant\nclusterrole/owner\nclusterrole/garbage owners=[clusterrole/owner]";
    let world = World::with(objects, &[], |server| {
        for (bait, kind, name) in [("a", "Pod", "/"), ("b", "Node", "unreadable")] {
            create_dependent(server, "tenant", bait, (0..OWNERS).map(|n| reference(kind, name, n)));
        }
        server.faults.push(for_daemon(FaultRule::new("/api/v1/nodes/unreadable", Effect::PlainNotFound)));
    });
    // Wait until the rate limiter's burst of 100 retries is used up.
    world.until("retries wait", |world| 110 <= world.count(Method::Get, "/api/v1/nodes/unreadable"));
    world.fault(FaultRule::new("*/clusterroles/garbage", Effect::PlainNotFound).times(2));
    let cluster_roles = "clusterroles.rbac.authorization.k8s.io";
    assert_eq!(world.server(|server| server.objects(cluster_roles).len()), 2);
    world.delete("clusterrole/owner", "Background");
    are_collected(&world, cluster_roles, |_| true);
}

/// A tenant's object has over 1,000 owners, and reading them takes a minute. Its attempt must not occupy the only slot
/// for long attempts, because an object with twenty owners in another namespace needs that slot.
#[test]
fn f2_large_object_leaves_slots_for_long_attempts() {
    twenty_owners_are_read_beside(1_200, 0);
}

/// The tenant's object has 999 owners, too few to count as large, so it occupies the only slot for long attempts. The
/// object with twenty owners must still be collected, using a time-limited slot in `brief_attempts`.
#[test]
fn f2_long_attempt_does_not_block_brief_ones() {
    twenty_owners_are_read_beside(999, 0);
}

/// Reading the twenty owners takes longer than the one-second limit of a slot in `brief_attempts`. The attempt must
/// keep the slot anyway, because no other namespace is waiting for it.
#[test]
fn f2_brief_attempt_continues_while_nobody_waits() {
    twenty_owners_are_read_beside(999, 350);
}

/// Asserts that an object with twenty owners is collected in time, while the daemon is busy with a tenant's object that
/// has `slow_owners` owners. Reading one of the twenty owners takes `delay_ms`.
fn twenty_owners_are_read_beside(slow_owners: usize, delay_ms: u64) {
    let owners = (0..20).map(|n| format!("secret/owner-{n} @others finalizers=[example.com/hold]\n"));
    let objects = owners.collect::<String>() + "cm/first @tenant";
    let world = World::with(&objects, &["--concurrent-gc-syncs=4"], |server| {
        // Both objects refer to the same owner UIDs. `a-unserved` is listed first, so the graph first expects owners of
        // an unserved kind, which cannot be read. The attempt for `large` has to read the Pods itself.
        for (name, kind) in [("a-unserved", "Nothing"), ("large", "Pod")] {
            create_dependent(server, "tenant", name, (0..slow_owners).map(|n| reference(kind, n, n)));
        }
        server.faults.push(delay("*/tenant/pods/*", 200));
    });
    let start = "/api/v1/namespaces/tenant/pods/0";
    world.until("the long attempt has begun", |world| 0 < world.count(Method::Get, start));
    world.server(|server| {
        let owners: Vec<String> = (0..20).map(|n| format!("secret/owner-{n} @others")).collect();
        let references: Vec<Value> = owners.iter().map(|it| blocking_reference(server, it)).collect();
        owners.iter().for_each(|owner| delete(server, owner, "Foreground"));
        create_dependent(server, "others", "garbage", references);
        server.faults.push(delay("*/others/secrets/*", delay_ms).for_method(Method::Get));
    });
    others_are_collected(&world);
}

/// If an object is deleted during its long attempt, the attempt must stop reading the owners. Reading all 1,200 would
/// take half a minute, during which the attempt would keep its slot.
#[test]
fn f2_long_attempt_ends_when_its_object_is_gone() {
    let world = World::with("cm/first @tenant", &[], |server| {
        // All references have the same UID, so the graph has only one owner to check. Nearly all reads therefore come
        // from the attempt for `large`.
        let owners = (0..1_200).map(|n| reference("Pod", format!("p{n}"), "u"));
        create_dependent(server, "tenant", "large", owners);
        server.faults.push(delay("*/tenant/pods/*", 200));
    });
    let reads =
        |world: &World, pod: &str| world.count(Method::Get, &format!("/api/v1/namespaces/tenant/pods/{pod}"));
    world.until("the long attempt has begun", |world| 0 < reads(world, "p100"));
    world.delete("cm/large @tenant", "Background");
    world.until("no worker is busy", |world| {
        let unfinished = "workqueue_unfinished_work_seconds{name=\"garbage_collector_attempt_to_delete\"}";
        world.daemon.metric(unfinished) == Some(0.0)
    });
    assert_eq!(reads(&world, "p1199"), 0);
}

/// The object has 200 owner references with the same Pod name and different UIDs. Its attempt must share the prefetched
/// reply between them, instead of reading the Pod 200 times.
#[test]
fn f2_owners_with_one_name_share_their_reads() {
    let world = World::with("cm/first @tenant", &[], |server| {
        // Both objects refer to the same owner UIDs. `a-unserved` is listed first, so the graph first expects owners of
        // an unserved kind, which cannot be read. The attempt for `garbage` has to read the Pod itself.
        for (name, kind) in [("a-unserved", "Nothing"), ("garbage", "Pod")] {
            create_dependent(server, "tenant", name, (0..200).map(|n| reference(kind, "same", n)));
        }
    });
    are_collected(&world, "configmaps", |it| it["metadata"]["name"] == "garbage");
    // The daemon also checks each of the 200 owner UIDs separately, with one read each. If the attempt for `garbage`
    // did not share its reply, it would add another 200 reads.
    assert!(world.count(Method::Get, "/api/v1/namespaces/tenant/pods/same") < 2 * 200);
}

/// Reading one of the tenant's owners takes 400 ms, which is too short to trip the circuit breaker. With plain
/// round-robin, each deletion in the other namespace would wait for such a read.
#[test]
fn f2_slow_attempts_leave_workers_for_others() {
    const DEPENDENTS: usize = 300;
    let dependents = (0..DEPENDENTS).map(|n| format!("\ncm/dependent-{n} @others owners=[cm/owner]"));
    let objects = "cm/first @tenant\ncm/owner @others".to_owned() + &dependents.collect::<String>();
    let world = World::with(&objects, &["--concurrent-gc-syncs=4"], |server| {
        create_dependent(server, "tenant", "bait", (0..900).map(|n| reference("Pod", n, n)));
        server.faults.push(delay("*/tenant/pods/*", 400));
    });
    world.until("the tenant's owners are read", |world| {
        10 < world.count_where(|it| path_of(it).contains("/tenant/pods/"))
    });
    world.delete("cm/owner @others", "Background");
    until_collected(&world, "configmaps", |it| it["metadata"]["namespace"] == "others");
    // Requests are counted instead of seconds, because a busy machine delays both namespaces. Round-robin would send
    // one slow read for each deletion.
    let requests = world.requests();
    let mut slow_reads = 0;
    let mut deletes = 0;
    for request in requests.iter().skip_while(|it| it.method != Method::Delete) {
        if request.method == Method::Delete {
            deletes += 1;
        } else if deletes < DEPENDENTS && path_of(request).contains("/tenant/pods/") {
            slow_reads += 1;
        }
    }
    assert!(deletes >= DEPENDENTS, "{deletes} deletions");
    assert!(slow_reads < DEPENDENTS / 2, "{slow_reads} slow reads during {DEPENDENTS} deletions");
}

/// Owners that have over 1,000 owners of their own must be read one at a time in each namespace, because each response
/// can take megabytes.
#[test]
fn f3_large_orphaning_owners_are_read_one_by_one() {
    const FIRST_READ_TAKES: Duration = Duration::from_millis(1_800);
    let others: Vec<String> = (0..1_001).map(|n| format!("cm/other-{n}")).collect();
    let owners = (0..3).map(|n| format!("secret/large-{n} @ns owners=[{}]\n", others.join(",")));
    let world = World::new(&others.iter().map(|it| format!("{it} @ns\n")).chain(owners).collect::<String>());
    let slow = FaultRule::new("*/secrets/*", Effect::Delay(FIRST_READ_TAKES));
    world.fault(for_daemon(slow).for_method(Method::Get).times(1));
    let first_ends_at = Timestamp::now() + FIRST_READ_TAKES;
    (0..3).for_each(|n| world.delete(&format!("secret/large-{n} @ns"), "Orphan"));
    world.until("the owners are gone", |world| world.server(|server| server.objects("secrets").is_empty()));
    let reads =
        world.requests().into_iter().filter(|it| it.method == Method::Get && path_of(it).contains("/large-"));
    assert!(reads.filter(|it| it.time < first_ends_at).count() <= 1);
}

/// A tenant has more owners than there are workers, and no release is answered.
#[test]
fn f2_hanging_releases_leave_workers_for_others() {
    let pair = |n: usize| format!("cm/owner-{n} @ns\nsecret/dependent-{n} @ns owners=[cm/owner-{n}]\n");
    let tenant: String = (0..40).map(pair).collect();
    let world = World::new(&(tenant + "cm/owner @others\nsecret/kept @others owners=[cm/owner]"));
    world.fault(FaultRule::new("*/dependent-*", NEVER).for_method(Method::Patch));
    (0..40).for_each(|n| world.delete(&format!("cm/owner-{n} @ns"), "Orphan"));
    world.until("releases hang", |world| 16 <= world.count_where(|it| it.method == Method::Patch));
    world.delete("cm/owner @others", "Orphan");
    others_are_collected(&world);
}

/// An owner reference to an object of the core group.
fn reference(kind: &str, name: impl Display, uid: impl Display) -> Value {
    json!({ "apiVersion": "v1", "kind": kind, "name": name.to_string(), "uid": uid.to_string() })
}

/// Delays the daemon's requests for `path`.
fn delay(path: &str, ms: u64) -> FaultRule {
    for_daemon(FaultRule::new(path, Effect::Delay(Duration::from_millis(ms))))
}

/// The simulated server carries out each patch at once, and no patch is answered during the test.
#[test]
fn f1_slow_releases_do_not_wait_for_answers() {
    let dependents = String::from_iter((0..60).map(|n| format!("\nsecret/s-{n} @ns owners=[cm/owner]")));
    let world = World::new(&format!("cm/owner @ns\ncm/owner @others{dependents}"));
    world.fault(FaultRule::new("*/secrets/*", NEVER).for_method(Method::Patch));
    world.delete("cm/owner @ns", "Orphan");
    world.until("all are released", |world| !world.show().contains("owners="));
    world.delete("cm/owner @others", "Orphan");
    others_are_collected(&world);
}

/// A namespace has 16 slots for orphaning owners. The others must come back when a slot is free.
#[test]
fn f2_owners_without_a_slot_are_not_forgotten() {
    let pair = |n: usize| format!("cm/owner-{n} @ns\nsecret/dependent-{n} @ns owners=[cm/owner-{n}]\n");
    let world = World::new(&(0..40).map(pair).collect::<String>());
    world.fault(delay("*/dependent-*", 500).for_method(Method::Patch));
    (0..40).for_each(|n| world.delete(&format!("cm/owner-{n} @ns"), "Orphan"));
    world.until("all owners are gone", |world| !world.show().contains("cm/owner"));
    assert_eq!(world.show().matches("secret/dependent").count(), 40);
    assert!(!world.show().contains("owners="));
}

/// The first answers take longer than a read may. The other objects must neither fail nor be tried again and again.
#[test]
fn f1_objects_wait_quietly_for_slow_deletes() {
    let dependents = String::from_iter((0..100).map(|n| format!("\nsecret/s-{n} @ns owners=[cm/owner]")));
    let world = World::new(&format!("cm/owner @ns{dependents}"));
    world.fault(delay("*/secrets/*", 3_000).for_method(Method::Delete).times(20));
    world.delete("cm/owner @ns", "Background");
    world.becomes(&[]);
    world.settle();
    assert_eq!(world.count_where(|it| it.method == Method::Delete), 100);
    assert_eq!(world.daemon.metric("gc_requests_total{verb=\"DELETE\",code=\"200\"}"), Some(100.0));
    let adds = world.queue_metric("attempt_to_delete", "adds_total");
    assert!(adds < 400.0, "{adds} attempts");
}

#[test]
fn f1_hanging_deletes_leave_places_for_others() {
    let dependents = String::from_iter((0..100).map(|n| format!("\ncm/d-{n} @ns owners=[cm/owner]")));
    let others = "cm/owner @others\ncm/dependent @others owners=[cm/owner]";
    let world = World::new(&format!("cm/owner @ns{dependents}\n{others}"));
    world.fault(FaultRule::new("*/ns/configmaps/*", NEVER).for_method(Method::Delete));
    world.delete("cm/owner @ns", "Background");
    world.until("deletes hang", |world| 20 <= world.count_where(|it| it.method == Method::Delete));
    world.delete("cm/owner @others", "Background");
    others_are_collected(&world);
    assert_eq!(world.count_where(|it| it.method == Method::Delete), 21);
    let depth = "workqueue_depth{name=\"garbage_collector_attempt_to_delete\"}";
    world.until("the others count as a backlog", |world| world.daemon.metric(depth) == Some(80.0));
    world.until("they are not delayed", |world| {
        world.daemon.page("/status").1.contains(" 80 ready, 0 delayed")
    });
}

/// A webhook with an `objectSelector` fails closed for some objects only.
#[test]
fn f1_failing_deletes_neither_postpone_nor_outlast_the_outage() {
    let failing = String::from_iter((0..1_500).map(|n| format!("\ncm/failing-{n} @ns owners=[cm/owner]")));
    let world = World::new(&format!("cm/owner @ns{failing}"));
    let down = status(500, "InternalError", "failed calling webhook");
    world.fault(FaultRule::new("*/ns/configmaps/failing-*", down).for_method(Method::Delete));
    world.delete("cm/owner @ns", "Background");
    // If first writes were postponed, there would be one request a second after the first 50.
    let deletes = |world: &World| world.count_where(|it| it.method == Method::Delete);
    world.until("each has had a first write", |world| 1_500 <= deletes(world));
    world.no_more_faults();
    // At the ten retries a second of the token bucket, this would take more than two minutes.
    world.until("all are deleted", |world| !world.show().contains("cm/failing"));
}

/// The number of objects for which the daemon has sent a DELETE.
fn deleted_paths(world: &World) -> usize {
    let requests = world.requests();
    let deletes = requests.iter().filter(|it| it.method == Method::Delete);
    deletes.map(path_of).collect::<BTreeSet<_>>().len()
}

#[test]
fn f1_short_failure_ends_beside_a_lasting_one() {
    let lasting = String::from_iter((0..500).map(|n| format!("\ncm/lasting-{n} @ns owners=[cm/owner]")));
    let world = World::new(&format!("cm/owner @ns\ncm/other @ns\ncm/short @ns owners=[cm/other]{lasting}"));
    let down = || status(500, "InternalError", "failed calling webhook");
    world.fault(FaultRule::new("*/ns/configmaps/lasting-*", down()).for_method(Method::Delete));
    world.fault(FaultRule::new("*/ns/configmaps/short", down()).for_method(Method::Delete).times(3));
    world.delete("cm/owner @ns", "Background");
    world.until("each has had a first write", |world| deleted_paths(world) == 500);
    world
        .until("these have failed", |world| world.daemon.page("/status").1.contains(" 0 ready, 500 delayed"));
    world.delete("cm/other @ns", "Background");
    // If it took turns with the others, each of its attempts would take 50 s.
    world.until("it is deleted", |world| !world.show().contains("cm/short"));
}

/// An object that waits for its retry must cause no attempts, because each can read its owner again.
#[test]
fn f1_failed_objects_wait_without_attempts() {
    let pair = |n: usize| format!("cm/owner-{n} @ns\nsecret/s-{n} @ns owners=[cm/owner-{n}]\n");
    let world = World::new(&(0..300).map(pair).collect::<String>());
    let down = status(500, "InternalError", "failed calling webhook");
    world.fault(FaultRule::new("*/secrets/*", down).for_method(Method::Delete));
    for n in 0..300 {
        world.delete(&format!("cm/owner-{n} @ns"), "Background");
    }
    let deletes = |world: &World| world.count_where(|it| it.method == Method::Delete);
    world.until("each has had a first write", |world| deleted_paths(world) == 300);
    world.until("all wait", |world| world.daemon.page("/status").1.contains(" 0 ready, 300 delayed"));
    let deletes_before = deletes(&world);
    let attempts_before = world.queue_metric("attempt_to_delete", "adds_total");
    world.until("some are retried", |world| deletes_before + 5 <= deletes(world));
    let attempts = world.queue_metric("attempt_to_delete", "adds_total") - attempts_before;
    let retries = deletes(&world) - deletes_before;
    // Some attempts have not sent their request yet.
    assert!(attempts < retries as f64 + 100.0, "{attempts} attempts for {retries} retries");
}

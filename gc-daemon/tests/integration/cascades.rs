//! R5: cascades that would delete too many objects are held.

use gc_tests::sim::Request;
use serde_json::json;

use crate::world::World;

const OBJECTS: &str = "cm/owner @ns\ncm/1 @ns owners=[cm/owner]\ncm/2 @ns owners=[cm/owner]\ncm/3 @ns owners=[cm/owner]\n\
                       cm/small @ns\ncm/4 @ns owners=[cm/small]";
const LEASE: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/gc-daemon";

#[test]
fn r5_lease_annotation_releases_a_large_cascade() {
    let flags = ["--cascade-limit=2", "--leader-elect", "--leader-elect-retry-period=1s"];
    let world = World::with(OBJECTS, &flags, |_| {});
    world.delete("cm/owner @ns", "Background");
    world.delete("cm/small @ns", "Background");
    let annotation = "gc-daemon/release-cascade";
    world.daemon.wait_for_log_count(annotation, 1);
    world.until("the other cascade is deleted", |world| !world.show().contains("cm/4"));
    assert_eq!(world.daemon.metric("gc_held_cascades"), Some(1.0));
    assert_eq!(["cm/1", "cm/2", "cm/3"].map(|name| world.show().contains(name)), [true; 3]);

    let command = world.daemon.first_line_with(annotation);
    assert!(world.daemon.page("/status").1.contains(&command));
    let json = world.daemon.page("/status?format=json").1;
    assert!(json.contains("\"command\": \"kubectl -n kube-system annotate "));
    let release = command.split_once('=').unwrap().1;
    let patch = json!({ "metadata": { "annotations": { annotation: release } } });
    world.write(&Request::merge_patch(LEASE, &patch));
    world.until("it is deleted", |world| !world.show().contains("owners=[cm/owner"));
    assert_eq!(world.daemon.metric("gc_held_cascades"), Some(0.0));
}

#[test]
fn r4_r5_dry_run_reports_cascades_it_would_hold() {
    let world = World::with(OBJECTS, &["--cascade-limit=2", "--dry-run"], |_| {});
    world.delete("cm/owner @ns", "Background");
    world.delete("cm/small @ns", "Background");
    world.daemon.wait_for_log_count("3 dependents of ConfigMap.v1 ns/owner", 1);
    world.daemon.wait_for_log_count("would delete configmaps ns/4", 1);
    assert_eq!(world.daemon.log_count("would delete"), 1);
}

#[test]
fn r5_cascade_within_its_share_is_deleted() {
    let secrets = |owner: &str, count| -> String {
        (0..count).map(|i| format!("secret/{owner}-{i} @ns owners=[cm/{owner}]\n")).collect()
    };
    let objects = format!("cm/few @ns\ncm/many @ns\n{}{}", secrets("few", 3), secrets("many", 7));
    let world = World::with(&objects, &["--cascade-limit=secrets=2:30%"], |_| {});
    world.delete("cm/many @ns", "Background");
    world.until("an event says that it is held", |world| world.events().concat().contains("CascadeHeld"));
    world.delete("cm/few @ns", "Background");
    world.until("30 % are deleted", |world| !world.show().contains("secret/few"));
    assert_eq!(world.show().matches("secret/many").count(), 7);
}

#[test]
fn r5h_large_cascades_are_counted_without_a_limit() {
    let secrets: String = (0..100).map(|i| format!("secret/{i} @ns owners=[cm/4]\n")).collect();
    let world = World::new(&format!("{OBJECTS}\n{secrets}"));
    world.delete("cm/owner @ns", "Background");
    world.delete("cm/small @ns", "Background");
    world.until("/status names the root", |world| {
        world.daemon.page("/status").1.contains("of the last week: 1\n  ConfigMap.v1 ns/small")
    });
    assert!(world.daemon.page("/status").1.contains("took 101 objects along"));
    let count = |over| world.daemon.metric(&format!("gc_large_cascades{{over=\"{over}\"}}"));
    assert_eq!([100, 1_000].map(count), [Some(1.0), Some(0.0)]);
}

#[test]
fn r5_short_name_limits_claims_but_not_ephemeral_ones() {
    let objects = "pod/web @ns\npvc/web-scratch @ns owners=[pod/web]\n\
                   pod/db @ns\npvc/data @ns owners=[pod/db]";
    let world = World::with(objects, &["--cascade-limit=pvc=0"], |_| {});
    world.delete("po/web @ns", "Background");
    world.delete("po/db @ns", "Background");
    world.daemon.wait_for_log_count("1 dependents of Pod.v1 ns/db", 1);
    world.daemon.wait_for_log_count("began to delete persistentvolumeclaims ns/web-scratch", 1);
    assert_eq!(world.daemon.metric("gc_held_cascades"), Some(1.0));
    assert_eq!(world.daemon.log_count("does not serve"), 0);
}

#[test]
fn r5_requests_in_a_row_all_take_effect() {
    let flags = ["--cascade-limit=cm=0", "--leader-elect", "--leader-elect-retry-period=1s"];
    let world = World::with(OBJECTS, &flags, |_| {});
    world.delete("cm/owner @ns", "Background");
    world.delete("cm/small @ns", "Background");
    world.daemon.wait_for_log_count("kubectl gc held confirm", 2);
    for (number, owner) in ["ns/owner", "ns/small"].iter().enumerate() {
        let line = world.daemon.first_line_with(&format!("dependents of ConfigMap.v1 {owner}"));
        let request = format!("confirm {}", line.split_once('=').unwrap().1.replace(':', " "));
        let patch =
            json!({ "metadata": { "annotations": { format!("gc-daemon/request-{number}"): request } } });
        world.write(&Request::merge_patch(LEASE, &patch));
    }
    world.until("both are deleted", |world| !world.show().contains("owners=[cm/"));
    // The log is written by its own thread, so it can lag behind the deletions.
    world.daemon.wait_for_log_count("the Lease has a request", 2);
    assert_eq!(world.daemon.log_count("the Lease has a request"), 2);
}

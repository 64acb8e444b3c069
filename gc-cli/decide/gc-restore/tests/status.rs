//! The order and the times of the writes that give an operator its disks.

use gc_restore::{Options, Restore, Step};
use serde_json::json;

use super::{Cluster, resources};

#[test]
fn claims_get_their_owner_well_after_the_status() {
    let owner = json!({"apiVersion": "example.com/v1", "kind": "Database", "name": "db", "uid": "old"});
    let claim = |name| json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name, "ownerReferences": [owner]}});
    let database = json!({"apiVersion": "example.com/v1", "kind": "Database", "metadata": {"name": "db"}, "status": {"primary": "a"}});
    let operator = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "operator"}});
    let options = Options { choose_status: true, ..Options::default() };
    let mut restore =
        Restore::new(vec![claim("a"), claim("b"), database, operator], (&resources(), &[]), options);
    let mut cluster = Cluster::default();
    cluster.insert("Namespace", "default", json!({}));
    let mut log = Vec::new();
    loop {
        match restore.step(cluster.now) {
            Step::Read(targets) => cluster.read(&mut restore, &targets),
            Step::Pause(pause, _) => cluster.now += pause,
            Step::Done(_) => break,
            Step::Write(writes) => {
                for write in writes {
                    log.push(format!("{}s {:?} {}", cluster.now.as_secs(), write.method, write.target.name));
                    let mut stored = write.body.clone();
                    if write.method == gc_restore::Method::PatchStatus {
                        stored = cluster.objects[&("Database".into(), "db".into())].clone();
                    }
                    let stored = cluster.insert(&write.target.resource.kind, &write.target.name, stored);
                    restore.written(&write, Ok(stored));
                }
            }
        }
    }
    assert_eq!(
        log.join(", "),
        "0s Create a, 0s Create b, 0s Create db, 0s PatchStatus db, 5s Patch a, 5s Patch b, 5s Patch db, 5s Create operator"
    );
}

//! Takes the snapshot of one disk against a cluster in memory.

use std::cell::RefCell;
use std::time::Duration;

use gc_api::{Error, ObjectExt, Status, Target};
use gc_fixtures::cluster::FakeCluster;
use gc_read::Api;
use gc_restore::{SnapshotAttempt, SnapshotRequests};
use serde_json::{Value, json};

use crate::preparation::resources;

/// Each POST fails with `code`. If `arrives`, the server has created the snapshot all the same.
#[derive(Default)]
struct Requests {
    code: u16,
    arrives: bool,
    snapshots: RefCell<Vec<Value>>,
    writes: RefCell<Vec<String>>,
}

impl SnapshotRequests for Requests {
    fn snapshots_in(&self, _: &str) -> Result<Vec<Value>, Error> {
        Ok(self.snapshots.borrow().clone())
    }

    fn create(&self, target: &Target, object: &Value) -> Result<Value, Error> {
        self.writes.borrow_mut().push(format!("create {}", target.resource.kind));
        if self.arrives {
            let mut snapshot = object.clone();
            snapshot["metadata"]["name"] = "copy".into();
            self.snapshots.borrow_mut().push(snapshot);
        }
        Err(Status { code: self.code, ..Status::default() }.into())
    }

    fn patch(&self, target: &Target, patch: &Value) -> Result<Value, Error> {
        self.writes.borrow_mut().push(format!("patch {}", target.resource.kind));
        Ok(patch.clone())
    }
}

/// The snapshot `copy` has an error in its status.
fn cluster(policy: &str) -> Api {
    let objects = vec![
        json!({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"namespace": "shop", "name": "data"},
            "spec": {"volumeName": "disk"}, "status": {"phase": "Bound"},
        }),
        json!({
            "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"},
            "spec": {"persistentVolumeReclaimPolicy": policy},
        }),
        json!({
            "apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshot",
            "metadata": {"namespace": "shop", "name": "copy"}, "status": {"error": {"message": "quota"}},
        }),
    ];
    FakeCluster::new(objects).serve(resources()).0
}

fn attempt() -> SnapshotAttempt {
    SnapshotAttempt::new("shop", "data", "disk", Value::Null, "", Duration::from_secs(120))
}

#[test]
fn x10_volume_is_retained_before_its_snapshot() {
    let requests = Requests { code: 403, ..Requests::default() };
    assert!(matches!(attempt().round(&cluster("Delete"), &requests, Duration::ZERO), Some(Err(_))));
    assert_eq!(*requests.writes.borrow(), ["patch PersistentVolume", "create VolumeSnapshot"]);
}

#[test]
fn failed_post_is_repeated_unless_it_arrived() {
    for (arrives, posts) in [(false, 3), (true, 1)] {
        let requests = Requests { code: 504, arrives, ..Requests::default() };
        let mut attempt = attempt();
        for _ in 0..3 {
            assert_eq!(attempt.round(&cluster("Retain"), &requests, Duration::ZERO), None);
        }
        assert_eq!(requests.writes.borrow().len(), posts);
        assert_eq!(attempt.snapshot().map(Value::name), arrives.then_some("copy"));
    }
}

#[test]
fn x10_snapshot_of_an_earlier_rescue_is_not_taken_over() {
    let earlier = Requests { code: 504, arrives: true, ..Requests::default() };
    attempt().round(&cluster("Retain"), &earlier, Duration::ZERO);
    let requests = Requests { code: 504, snapshots: earlier.snapshots, ..Requests::default() };
    let mut attempt = attempt();
    for _ in 0..2 {
        attempt.round(&cluster("Retain"), &requests, Duration::ZERO);
    }
    assert_eq!((requests.writes.borrow().len(), attempt.snapshot()), (2, None));
}

#[test]
fn error_in_the_status_ends_no_wait() {
    let requests = Requests { code: 504, arrives: true, ..Requests::default() };
    let mut attempt = attempt();
    let ends = [0, 119, 120]
        .map(|seconds| attempt.round(&cluster("Retain"), &requests, Duration::from_secs(seconds)));
    assert!(matches!(&ends, [None, None, Some(Err(cause))] if cause.ends_with("quota")), "{ends:?}");
}

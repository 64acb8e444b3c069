//! The model of a volume, one rule at a time. gc-retain and the plugin test the rules together.

mod changes;
mod fates;
mod words;

use gc_volumes::{Change, Countdown, Record, Volume, keys};
use serde_json::{Value, json};

/// The claim went at 1,000 s, and the volume is kept until 2,000 s.
const RECORD: Record<'static> =
    Record { claim_uid: "c", since_s: 1_000, countdown: Some(Countdown { until_s: 2_000, left_s: 1_000 }) };

/// It was created at 0 s.
fn bound() -> Value {
    json!({
        "metadata": {
            "name": "pv", "uid": "v", "resourceVersion": "7", "creationTimestamp": "1970-01-01T00:00:00Z",
            "annotations": {"pv.kubernetes.io/provisioned-by": "ebs.csi.aws.com"},
        },
        "spec": {
            "claimRef": {"namespace": "shop", "name": "data", "uid": "c"},
            "csi": {"driver": "ebs.csi.aws.com", "volumeHandle": "vol-1"},
            "persistentVolumeReclaimPolicy": "Delete",
            "storageClassName": "gp3",
        },
        "status": {"phase": "Bound"},
    })
}

fn marked() -> Value {
    changed(bound(), Change::Mark { period_s: 3_600 })
}

fn in_trash() -> Value {
    in_phase(changed(marked(), Change::Keep(RECORD)), "Available")
}

fn legacy() -> Value {
    annotated(with_policy(bound(), "Retain"), keys::LEGACY_PERIOD, "60,v")
}

fn merged(mut object: Value, patch: &Value) -> Value {
    json_patch::merge(&mut object, patch);
    object
}

fn changed(object: Value, change: Change<'_>) -> Value {
    let patch = Volume::new(&object).patch(change);
    assert_eq!([&patch["metadata"]["uid"], &patch["metadata"]["resourceVersion"]], ["v", "7"]);
    merged(object, &patch)
}

fn annotated(object: Value, key: &str, value: &str) -> Value {
    merged(object, &json!({"metadata": {"annotations": {key: value}}}))
}

fn labelled(object: Value, key: &str, value: &str) -> Value {
    merged(object, &json!({"metadata": {"labels": {key: value}}}))
}

fn with_policy(object: Value, policy: &str) -> Value {
    merged(object, &json!({"spec": {"persistentVolumeReclaimPolicy": policy}}))
}

fn in_phase(object: Value, phase: &str) -> Value {
    merged(object, &json!({"status": {"phase": phase}}))
}

fn deleted_at(object: Value, time_s: i64) -> Value {
    let time = jiff::Timestamp::from_second(time_s).unwrap().to_string();
    merged(object, &json!({"metadata": {"deletionTimestamp": time}}))
}

//! Slow deletions and failing ones.

use expect_test::expect;
use serde_json::{Value, json};

use crate::cluster::{Cluster, FINALIZER, ago};

/// The Widget was deleted two hours ago, and its controller has just written to it.
fn with(fields: Value) -> Cluster {
    let manager = json!({"manager": "acme-operator", "time": ago(1), "fieldsV1": {"f:status": {}}});
    let written = json!({"metadata": {"generation": 2, "managedFields": [manager]}});
    Cluster::with_operator(120).put("Widget shop/a", written).put("Widget shop/a", fields)
}

fn ready(message: &str, minutes: i64) -> Value {
    json!({"type": "Ready", "status": "False", "message": message, "lastTransitionTime": ago(minutes)})
}

fn with_conditions(conditions: &[Value]) -> Cluster {
    with(json!({"status": {"conditions": conditions}}))
}

fn with_kopf(message: &str, minutes: i64) -> Cluster {
    let progress = json!({"started": ago(minutes).trim_end_matches('Z'), "retries": 90, "message": message});
    with(json!({"metadata": {"annotations": {"kopf.zalando.org/delete": progress.to_string()}}}))
}

fn with_event(message: &str, first_minutes: i64) -> Cluster {
    let event = json!({
        "involvedObject": {"kind": "Widget", "name": "a"}, "type": "Warning", "reason": "Delete", "message": message,
        "firstTimestamp": ago(first_minutes), "lastTimestamp": ago(2),
    });
    with(json!({})).put("Event shop/e", event)
}

fn with_log(lines: &[(i64, &str)]) -> Cluster {
    let log = lines.iter().map(|(minutes, text)| format!("{} {text}", ago(*minutes))).collect();
    Cluster { log, ..with(json!({})) }
}

#[test]
fn x1d_healthy_slow_deletions_are_never_stuck() {
    let mut stale = ready("failed to create", 999);
    stale["observedGeneration"] = 1.into();
    for cluster in [
        with_conditions(&[ready("deleting the database", 120)]),
        with_conditions(&[ready("cluster is in 'deleting' state, cannot be modified", 120)]),
        with_conditions(&[ready("failed to delete: throttled", 1)]),
        with_conditions(&[stale]),
        with_conditions(&[
            ready("failed to create", 999),
            json!({"type": "Deleting", "status": "True", "lastTransitionTime": ago(119)}),
        ]),
        with_conditions(&[ready("Deleting server shop-failover of error-pages", 120)]),
        with_conditions(&[ready("Taking final snapshot: 40%, 0 errors", 120)]),
        with(json!({"status": {"errors": ["failed to add a host"]}})),
        with_kopf("waiting for the backup", 120),
        with_event("Failed to drain node, 3 pods are waiting to be evicted", 120),
        with_event("failed to delete: throttled", 2),
        with_log(&[(100, "error: shop/a: throttled"), (1, "shop/a: 3 of 9 disks are deleted")]),
        with_log(&[
            (100, "error: other/a: denied"),
            (2, "error: other/a: denied"),
            (1, "error: shop/ab: denied"),
        ]),
        with(json!({"spec": {"pause": true}})),
    ] {
        assert_ne!(cluster.verdict().0, "Stuck", "{}", cluster.why("Widget shop/a"));
    }
}

#[test]
fn x1d_writing_is_not_progress() {
    for cluster in [
        with_conditions(&[ready("AccessDenied", 120)]),
        with_conditions(&[json!({"type": "DeletionError", "message": "the bucket is not empty"})]),
        with(json!({"status": {"errorMessage": "the bucket is locked"}})),
        with_kopf("KeyError: 'id'", 120),
        with_kopf("waiting for the backup", 8_640)
            .put("Widget shop/a", json!({"metadata": {"deletionTimestamp": ago(8_640)}})),
        with_event("failed to delete: AccessDenied", 120),
        with_log(&[(100, "error: shop/a: denied"), (3, "error: shop/a: denied"), (3, "shop/a: requeued")]),
    ] {
        let text = cluster.why("Widget shop/a");
        assert!(
            text.contains("and is stuck") && text.contains("keeps failing") && !text.contains("start"),
            "{text}"
        );
    }
}

#[test]
fn log_lines_from_before_the_deletion_are_mentioned_but_not_quoted() {
    let text = with_log(&[(121, "shop/a: resized")]).why("Widget shop/a");
    assert!(text.contains("name the object only before the deletion") && !text.contains("resized"), "{text}");
    let text = with_log(&[(120, "shop/a: skipped")]).why("Widget shop/a");
    assert!(text.contains("skipped") && !text.contains("its last lines"), "{text}");
}

#[test]
fn x1_pause_comes_with_its_undo() {
    let paused =
        json!({"metadata": {"annotations": {"crossplane.io/paused": "true"}}, "spec": {"suspend": true}});
    expect![[r#"
        widget.acme.io/a has been terminating for 60m and is stuck. It needs manual action.

        Finalizer acme.io/cleanup on widget.acme.io/a
          Controller   acme-operator, which runs: deployment.apps/acme-operator -n ops is ready
          Paused       it has the annotation crossplane.io/paused=true
                       spec.suspend is true
          Log          its last lines do not name the object; for the whole log:
                         kubectl logs acme-operator-0 -n ops -c manager
          Fix          end the pause, so that the controller finishes the deletion:
                         kubectl annotate widget.acme.io/a -n shop crossplane.io/paused-
                         kubectl patch widget.acme.io/a -n shop --type=merge -p '{"spec":{"suspend":false}}'
          If removed   whatever the controller would have cleaned up stays
    "#]]
    .assert_eq(&Cluster::with_operator(60).put("Widget shop/a", paused).why("Widget shop/a"));
}

#[test]
fn x1_same_message_for_long_is_no_progress() {
    let why = |minutes: i64| {
        let deleted = json!({"metadata": {"deletionTimestamp": ago(minutes)}});
        with_conditions(&[ready("waiting for the backup", minutes)])
            .put("Widget shop/a", deleted)
            .why("Widget shop/a")
    };
    assert!(why(5).contains("needs no action yet"), "{}", why(5));
    assert!(why(30).contains("unclear whether") && !why(30).contains("gc release"), "{}", why(30));
    for (text, is_stuck) in [(why(90), false), (why(600), true)] {
        assert!(text.contains("nothing shows any progress") && text.contains("gc release"), "{text}");
        assert_eq!(text.contains("and is stuck"), is_stuck, "{text}");
    }
    assert_eq!(with_conditions(&[ready("waiting for 3 of 9 disks", 5)]).verdict().0, "Waiting");
}

#[test]
fn x1_new_failure_of_an_old_deletion_is_unclear() {
    assert_eq!(with_event("failed to delete: DependencyViolation", 12).verdict().0, "Unknown");
    assert_eq!(with_event("failed to delete: DependencyViolation", 70).verdict().0, "Stuck");
    assert_eq!(with_event("failed to delete: AccessDenied", 12).verdict().0, "Stuck");
}

/// The advice lets a controller destroy data, so it must not name another object with the same finalizer.
#[test]
fn x1_advice_names_the_object_that_the_error_is_about() {
    let error = "failed to delete: spec.policy Keep prevents the deletion";
    let deleted = json!({"metadata": {"deletionTimestamp": ago(120), "finalizers": [FINALIZER]}});
    for name in ["a", "b"] {
        let line = format!("error: shop/{name}: {error}");
        let status = json!({"status": {"conditions": [ready(error, 120)]}});
        let in_status = with(json!({})).put(&format!("Widget shop/{name}"), status);
        for cluster in [in_status, with_log(&[(100, &line), (3, &line)])] {
            let cluster = Cluster { companion: Some("Widget shop/b"), ..cluster };
            let text = cluster.put("Widget shop/b", deleted.clone()).why("Widget shop/a");
            assert!(text.contains(&format!("kubectl edit widget.acme.io/{name} ")), "{text}");
        }
    }
}

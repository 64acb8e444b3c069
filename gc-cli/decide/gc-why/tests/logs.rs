//! How the lines of a log are quoted, and which step an error leads to.

use expect_test::expect;
use serde_json::json;

use crate::cluster::{Cluster, ago};

/// The Widget was deleted two hours ago. The lines are two minutes old.
fn with_log(lines: &[&str]) -> Cluster {
    Cluster {
        log: lines.iter().map(|it| format!("{} {it}", ago(2))).collect(),
        ..Cluster::with_operator(120).put("ServiceAccount ops/acme", json!({}))
    }
}

fn field(cluster: &Cluster, name: &str) -> String {
    let value = &cluster.json("Widget shop/a")["causes"][0][name];
    value.as_str().or(value[0].as_str()).unwrap_or_default().lines().next().unwrap_or_default().to_owned()
}

#[test]
fn x1_each_log_format_is_quoted_by_its_error() {
    let trace = "main.(*Reconciler).Reconcile\n".repeat(30);
    let zap = json!({"level": "error", "msg": "Reconciler error", "Widget": {"name": "a", "namespace": "shop"}, "reconcileID": "7", "stacktrace": trace, "error": "disk is busy"});
    let logs: [&[&str]; 13] = [
        &[&zap.to_string()],
        &["\u{1b}[2m2026-01-01T10:00:00Z\u{1b}[0m \u{1b}[31mERROR\u{1b}[0m shop/a: disk is busy"],
        &[
            r#"{"level":"WARN","fields":{"message":"reconcile failed","error":"disk is busy"},"span":{"ref":"shop/a"}}"#,
        ],
        &[
            r#"{"@l":"Error","@m":"Finalizer failed","@x":"IOException: disk is busy\n   at A.B()","Key":"shop/a"}"#,
        ],
        &[
            r#"{"level":"ERROR","message":"shop/a failed","stack_trace":"a.B: x\n\tat c\nCaused by: a.D: disk is busy"}"#,
        ],
        &[
            "2026-01-01T10:00:00Z\tERROR\tReconciler error\t{\"namespace\": \"shop\", \"name\": \"a\", \"disk\": 3, \"error\": \"disk is busy\"}",
        ],
        &[
            r#"time="2026-01-01T10:00:00Z" level=error msg="cannot delete" error="disk is \"busy\"" key=shop/a"#,
        ],
        &[
            r#"E0101 10:00:00.000001       1 controller.go:329] "Reconciler error" err="disk is busy" Widget="shop/a""#,
        ],
        &["E0101 10:00:00.000001       1 controller.go:329] error syncing shop/a: disk is busy"],
        &[
            r#"E0101 10:00:00.000001 1 c.go:3] "Reconciler error" err=<"#,
            "\tdisk is busy",
            "\t\tcode: 409",
            r#" > Widget="shop/a""#,
        ],
        &[
            "2026-01-01 10:00:00 ERROR Error during cleanup of shop/a",
            "java.io.IOException: disk is busy",
            "\tat a.B.c(B.java:1)",
        ],
        &[
            "[2026-01-01 10:00:00,001] [ERROR] shop/a failed",
            "Traceback (most recent call last):",
            "  File \"a.py\", line 1",
            "    go()",
            "KeyError: 'disk'",
        ],
        &[r#"error deleting shop/a: the server said: {"code":409,"message":"disk is busy"}"#],
    ];
    expect![[r#"
        Reconciler error: disk is busy
        shop/a: disk is busy
        reconcile failed: disk is busy
        Finalizer failed: IOException: disk is busy
        shop/a failed: a.D: disk is busy
        Reconciler error: disk is busy (disk=3)
        cannot delete: disk is "busy"
        Reconciler error: disk is busy
        error syncing shop/a: disk is busy
        Reconciler error: disk is busy code: 409
        Error during cleanup of shop/a java.io.IOException: disk is busy
        shop/a failed KeyError: 'disk'
        error deleting shop/a: the server said: {"code":409,"message":"disk is busy"}
    "#]]
    .assert_eq(&logs.map(|lines| field(&with_log(lines), "log") + "\n").concat());
}

#[test]
fn x1d_information_is_no_failure() {
    for line in [
        "INFO\tSecret not found, nothing to do\t{\"key\": \"shop/a\"}",
        r#"{"level":"info","msg":"failed to get the backup, skipping","key":"shop/a"}"#,
        "I0101 10:00:00.000001 1 c.go:3] the volume of shop/a is in use",
    ] {
        let log = [90, 40, 2].map(|minutes| format!("{} {line}", ago(minutes))).to_vec();
        let text = Cluster { log, ..Cluster::with_operator(120) }.why("Widget shop/a");
        assert!(!text.contains("keeps failing") && text.contains("kubectl gc release"), "{text}");
    }
}

#[test]
fn x1_each_kind_of_error_has_its_step() {
    let forbidden = |place| {
        format!(
            r#"forbidden: User "system:serviceaccount:ops:acme" cannot patch resource "jobs" in API group "batch" {place}"#
        )
    };
    let errors = [
        &forbidden("at the cluster scope"),
        &forbidden(r#"in the namespace "shop""#),
        r#"secrets "login" not found"#,
        "secret shop/login not found",
        r#"no matches for kind "ServiceMonitor" in version "monitoring.coreos.com/v1""#,
        r#"failed calling webhook "check.a.io": connection refused"#,
        "spec.policy Keep prevents the deletion",
        "dial tcp: lookup db.shop.svc.cluster.local: no such host",
        "dial tcp 10.0.0.7:5432: i/o timeout",
        "BucketNotEmpty",
        "AccessDenied",
        "deletion protection is enabled",
        "panic: nil pointer dereference",
        "user alice not found",
        r#"pq: secret "alice" is wrong, and pod "alice" does not exist"#,
        "failed to log in as admin user: 401 Unauthorized",
        "failed to delete: spec.host is unreachable: connection refused",
        &forbidden("at the cluster scope").replace("patch", "impersonate"),
        &forbidden(r#"in the namespace "shop""#).replace("ops:acme", "ops:nobody"),
        r#"forbidden: User "system:serviceaccount:ops:acme-operator" cannot update resource "widgets" in API group "acme.io""#,
    ];
    let step = |error: &str| {
        field(
            &with_log(&[&format!("ERROR shop/a: {error}")])
                .put("ServiceAccount ops/acme-operator", json!({})),
            "fix",
        ) + "\n"
    };
    expect![[r#"
        system:serviceaccount:ops:acme may not patch jobs.batch; that permission reaches far, so grant it only if the controller's own manifests do
        grant the service account ops:acme the permission to patch jobs.batch in shop: kubectl create role acme-patch-jobs.batch -n shop --verb=patch --resource=jobs.batch
        to let the deletion finish, create or restore secrets "login"; the controller retries by itself
        to let the deletion finish, create or restore secret "login"; the controller retries by itself
        install the definition (CRD) of ServiceMonitor, or a version of the controller that does not need it
        wait for the next attempt, which can take 17 minutes; if the same error stays, remove its cause
        only if it should really be deleted, change spec.policy; the controller can then destroy its data: kubectl edit widget.acme.io/a -n shop
        install the program behind this Service again
        bring back the server that the error names, or the connection to it; the controller retries by itself
        find what still uses it or is in it, also outside of the cluster; if you no longer need that, detach it, or delete it with its data; the controller retries by itself
        correct the credentials that the controller uses, or give them the permission that the error names; the controller retries by itself
        only if what the object stands for should really be deleted, with its data, turn off its deletion protection; the controller retries by itself
        a panic is a bug of the controller; upgrade to a version that corrects it
        to let the deletion finish, remove the cause of the error; the controller retries by itself
        to let the deletion finish, remove the cause of the error; the controller retries by itself
        correct the credentials that the controller uses, or give them the permission that the error names; the controller retries by itself
        bring back the server that the error names, or the connection to it; the controller retries by itself
        system:serviceaccount:ops:acme may not impersonate jobs.batch; that permission reaches far, so grant it only if the controller's own manifests do
        to let the deletion finish, create or restore serviceaccounts "nobody"; the controller retries by itself
        a role now gives the permission that the error names; the next attempt can take 17 minutes, but a change may bring it forward: kubectl annotate --overwrite widget.acme.io/a -n shop kubectl-gc/wake=
    "#]].assert_eq(&errors.map(step).concat());
}

#[test]
fn x1_deleting_unnamed_objects_is_not_granted() {
    let user = r#"User "system:serviceaccount:ops:acme""#;
    let line = format!(r#"ERROR shop/a: {user} cannot delete resource "backups" in API group "acme.io""#);
    let text = with_log(&[&line]).why("Widget shop/a");
    assert!(text.contains("reaches far") && !text.contains("kubectl create"), "{text}");
}

#[test]
fn x1_errors_about_other_objects_are_no_cause() {
    let line =
        r#"{"level":"error","msg":"Reconciler error","namespace":"shop","name":"b","error":"AccessDenied"}"#;
    assert!(!with_log(&[line, line, line]).why("Widget shop/a").contains("AccessDenied"));
    let forbidden =
        r#"User "system:serviceaccount:ops:acme" cannot delete resource "widgets" in API group "acme.io""#;
    let event =
        r#"Server rejected event for shop/a: events "a.1" is forbidden: because it is being terminated"#;
    for line in
        [&format!(r#"ERROR widgets.acme.io "b" is forbidden: {forbidden} in the namespace "post""#), event]
    {
        assert!(!with_log(&[line, line, line]).why("Widget shop/a").contains("forbidden"), "{line}");
    }
    let general = "ERROR cannot refresh the token: invalid_client";
    let text = with_log(&[general, general]).why("Widget shop/a");
    assert!(
        text.contains("invalid_client")
            && text.contains("may not be the cause")
            && !text.contains("and is stuck"),
        "{text}"
    );
}

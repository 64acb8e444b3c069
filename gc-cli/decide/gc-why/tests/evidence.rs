//! Evidence has to be about the object. The lines have the form of those of CloudNativePG 1.30 and Argo CD 3.5.

use serde_json::{Value, json};

use crate::cluster::{Cluster, ago};

/// The Widget was deleted five minutes ago, and each line was written at each of these times.
fn logging(lines: &[Value], minutes_ago: &[i64]) -> Cluster {
    let log = minutes_ago.iter().flat_map(|it| lines.iter().map(|line| format!("{} {line}", ago(*it))));
    Cluster { log: log.collect(), ..Cluster::with_operator(5) }
}

#[test]
fn x1_reaction_to_own_dry_run_is_no_progress() {
    let mut line = json!({"level": "info", "msg": "Defaulting for widget", "name": "a", "namespace": "shop"});
    assert_eq!(logging(&[line.clone()], &[2]).verdict().0, "Waiting");
    assert_eq!(logging(&[line.clone()], &[2, 0]).verdict().0, "Unknown", "a webhook of any framework");
    line["logger"] = "widget-resource".into();
    assert!(!logging(&[line.clone()], &[2]).why("Widget shop/a").contains("Defaulting"));
    line["reconcileID"] = "7".into();
    assert_eq!(logging(&[line], &[2, 0]).verdict().0, "Waiting");
}

#[test]
fn x1_error_about_another_object_gives_no_fix() {
    for project in ["billing", "a"] {
        let error = format!("error getting gadget {project:?}: gadget.acme.io {project:?} not found");
        let lines = [
            json!({"level": "error", "msg": "Unable to determine gadget", "widget": "b", "app-namespace": "shop", "error": error}),
            json!({"level": "warning", "msg": error}),
        ];
        let answer = logging(&lines, &[3, 2, 1]).why("Widget shop/a");
        assert!(!answer.contains("create or restore") && !answer.contains("widget=b"), "{answer}");
    }
    let own = json!({"level": "error", "widget": "a", "error": "gadget.acme.io \"billing\" not found"});
    assert!(logging(&[own], &[3, 2, 1]).why("Widget shop/a").contains("create or restore"));
}

fn database() -> Cluster {
    let metadata = json!({"deletionTimestamp": ago(20), "finalizers": ["cnpg.io/deleteDatabase"]});
    let rules = json!([{"apiGroups": ["postgresql.cnpg.io"], "resources": ["databases"], "verbs": ["*"]}]);
    Cluster::default()
        .workload("cnpg-controller-manager", &rules)
        .put("Cluster shop/db", json!({}))
        .put("Database shop/orders", json!({"metadata": metadata, "spec": {"cluster": {"name": "db"}}}))
}

#[test]
fn x1_operator_does_not_stand_for_missing_primary() {
    let asleep = json!({"metadata": {"annotations": {"cnpg.io/hibernation": "on"}}});
    let answer = database().put("Cluster shop/db", asleep).why("Database shop/orders");
    assert!(answer.contains("is not running") && answer.contains("cnpg.io/hibernation"), "{answer}");
    assert!(!answer.contains("cnpg-controller-manager"), "{answer}");
}

#[test]
fn x1_log_of_the_primary_is_quoted() {
    let primary = json!({
        "metadata": {"labels": {"cnpg.io/cluster": "db", "cnpg.io/instanceRole": "primary"}},
        "spec": {"containers": [{"name": "postgres"}]},
        "status": {"conditions": [{"type": "Ready", "status": "True"}]},
    });
    let line = json!({"level": "error", "Database": {"name": "orders", "namespace": "shop"}, "error": "SQLSTATE 55006"});
    let cluster =
        Cluster { log: vec![format!("{} {line}", ago(1))], ..database().put("Pod shop/db-1", primary) };
    let answer = cluster.why("Database shop/orders");
    assert!(
        answer.contains("SQLSTATE 55006") && answer.contains("logs db-1 -n shop -c postgres"),
        "{answer}"
    );
}

#[test]
fn x1_error_of_a_namesake_gives_no_fix() {
    let error = "gadget.acme.io \"billing\" not found";
    let line = json!({"level": "error", "widget": "a", "dest-namespace": "shop", "error": error});
    let answer = logging(&[line], &[3, 2, 1]).put("Widget blog/a", json!({})).why("Widget shop/a");
    assert!(!answer.contains("billing"), "{answer}");
}

/// A Service with the operator's finalizer, about which `source` reports a missing Gadget.
fn reported_by(source: &str) -> Cluster {
    let event = json!({
        "involvedObject": {"kind": "Service", "name": "web"}, "source": {"component": source}, "type": "Warning",
        "message": "gadget.acme.io \"billing\" not found", "firstTimestamp": ago(30), "lastTimestamp": ago(2),
    });
    let metadata = json!({"deletionTimestamp": ago(30), "finalizers": ["acme.io/cleanup"]});
    Cluster::with_operator(30)
        .put("Service shop/web", json!({"metadata": metadata}))
        .put("Event shop/e", event)
}

#[test]
fn x1_event_of_another_program_is_no_cause() {
    for source in ["service-controller", "kyverno-scan"] {
        let causes = reported_by(source).json("Service shop/web")["causes"].to_string();
        assert!(!causes.contains("billing"), "{causes}");
    }
}

#[test]
fn x1_restored_object_is_not_asked_for_again() {
    let missing = reported_by("acme-operator");
    assert!(missing.why("Service shop/web").contains("create or restore"));
    let restored = missing.put("Gadget shop/billing", json!({"metadata": {"creationTimestamp": ago(1)}}));
    assert!(!restored.why("Service shop/web").contains("create or restore"));
}

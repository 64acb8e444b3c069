//! When another object counts as a user, which the answer advises to delete.

use serde_json::json;

use crate::cluster::{Cluster, ago};

/// Whether the answer calls `other` a user, if the controller has said `message` since the deletion.
fn is_user(message: &str, minutes: i64, other: &str, refers: bool) -> bool {
    let condition =
        json!({"type": "Ready", "status": "False", "message": message, "lastTransitionTime": ago(minutes)});
    let text = Cluster::with_operator(minutes)
        .put("Widget shop/a", json!({"status": {"conditions": [condition]}}))
        .put(other, json!({"spec": {"widgetRef": {"name": if refers { "a" } else { "b" }}}}))
        .why("Widget shop/a");
    assert_eq!(text.contains("Used by"), text.contains("kubectl gc delete"), "{text}");
    text.contains("Used by")
}

#[test]
fn x1_user_needs_a_link_and_the_controllers_word() {
    let (gadget, backup) = ("Gadget shop/main-0", "Backup shop/last");
    for (message, minutes, other, refers, expected) in [
        ("it is still in use", 60, gadget, true, true),
        ("waiting for 1 gadgets to be deleted", 60, gadget, true, true),
        ("it is used by Gadget main-0", 60, gadget, false, true),
        ("1 backups still exist", 60, backup, true, true),
        ("it is still in use", 2, gadget, true, false),
        ("it is still in use", 60, gadget, false, false),
        ("it is still in use", 60, backup, true, false),
        ("Deleting resources, 2 remaining", 60, gadget, true, false),
        ("Waiting for the instance to be deleted", 60, gadget, true, false),
        ("error: Gadget main-0 still has 0/1 ready replicas", 60, gadget, false, false),
        ("error: some objects depend on it: privileges for gadget main-0", 60, gadget, false, false),
        ("failed to log in as admin user", 60, gadget, true, false),
    ] {
        assert_eq!(is_user(message, minutes, other, refers), expected, "{message}, {minutes}, {other}");
    }
}

#[test]
fn x1_objects_beyond_a_limit_are_named() {
    let names: Vec<String> = (10..22).map(|it| format!("g{it}")).collect();
    let parts: Vec<_> =
        names.iter().map(|it| json!({"apiVersion": "acme.io/v1", "kind": "Gadget", "name": it})).collect();
    let cluster = Cluster::with_operator(60).put("Widget shop/a", json!({"spec": {"resourceRefs": parts}}));
    let terminating = json!({"metadata": {"deletionTimestamp": ago(60), "finalizers": ["acme.io/part"]}});
    let cluster = names
        .iter()
        .fold(cluster, |cluster, it| cluster.put(&format!("Gadget shop/{it}"), terminating.clone()));
    let answer = cluster.why("Widget shop/a");
    assert!(answer.contains("the search has stopped at gadget.acme.io/g20, gadget.acme.io/g21;"), "{answer}");
}

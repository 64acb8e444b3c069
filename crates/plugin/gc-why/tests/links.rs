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

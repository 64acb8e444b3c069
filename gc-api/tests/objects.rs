//! The facts about objects.

use gc_api::{claims_of, is_built_in};
use serde_json::json;

#[test]
fn domain_of_kubernetes_is_not_always_built_in() {
    for group in ["", "apps", "storage.k8s.io", "rbac.authorization.k8s.io"] {
        assert!(is_built_in(group), "{group}");
    }
    for group in
        ["snapshot.storage.k8s.io", "autoscaling.k8s.io", "sparkoperator.k8s.io", "servicecatalog.k8s.io"]
    {
        assert!(!is_built_in(group), "{group}");
    }
}

#[test]
fn pod_uses_named_and_ephemeral_claims() {
    let volumes = json!([
        {"name": "a", "persistentVolumeClaim": {"claimName": "data"}},
        {"name": "cache", "ephemeral": {}},
        {"name": "tmp", "emptyDir": {}},
    ]);
    let uses = claims_of(&json!({"metadata": {"name": "web"}, "spec": {"volumes": volumes}}));
    let found = Vec::from_iter(uses.iter().map(|used| (&*used.claim, used.is_ephemeral)));
    assert_eq!(found, [("data", false), ("web-cache", true)]);
}

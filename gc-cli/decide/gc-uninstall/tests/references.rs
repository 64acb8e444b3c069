//! What is read from full objects.

use gc_uninstall::references::{selects, used_by_pods, webhook_services};
use serde_json::json;

#[test]
fn only_strict_webhooks_need_their_service() {
    let webhook = |name, policy| json!({"failurePolicy": policy, "clientConfig": {"service": {"namespace": "n", "name": name}}});
    let by_url = json!({"failurePolicy": "Fail", "clientConfig": {"url": "https://example.com"}});
    let webhooks = [webhook("a", "Fail"), webhook("b", "Ignore"), webhook("a", "Fail"), by_url];
    assert_eq!(webhook_services(&json!({ "webhooks": webhooks })), [("n".into(), "a".into())]);
}

#[test]
fn service_selects_by_all_of_its_labels() {
    let workload = json!({"spec": {"template": {"metadata": {"labels": {"app": "a", "part": "hook"}}}}});
    let is_selected = |selector| selects(&json!({"spec": {"selector": selector}}), &workload);
    assert!(is_selected(json!({"app": "a"})));
    assert!(!is_selected(json!({"app": "a", "part": "controller"})));
    assert!(!is_selected(json!({})));
}

#[test]
fn pods_use_their_volumes_and_variables() {
    let spec = json!({
        "volumes": [
            {"secret": {"secretName": "tls"}},
            {"projected": {"sources": [{"configMap": {"name": "ca"}}]}},
            {"persistentVolumeClaim": {"claimName": "data"}},
        ],
        "initContainers": [{"envFrom": [{"configMapRef": {"name": "settings"}}]}],
        "containers": [{"env": [{"value": "x"}, {"valueFrom": {"secretKeyRef": {"name": "token"}}}]}],
    });
    let used = used_by_pods(&json!({"spec": {"template": {"spec": spec}}}));
    let used: Vec<String> = used.iter().map(|(kind, name)| format!("{kind}/{name}")).collect();
    let expected = "ServiceAccount/default Secret/tls ConfigMap/ca Secret/token ConfigMap/settings \
                    PersistentVolumeClaim/data";
    assert_eq!(used.join(" "), expected);
}

//! A restore does not start a controller that would finish the deletion that is being taken back.

use serde_json::json;

use super::Lab;

const RBAC: &str = "/apis/rbac.authorization.k8s.io/v1";
const FINALIZER: &str = "example.com/prune";

/// An operator that no table knows, a workload without a role, and an object of the operator in another namespace. All
/// were deleted. `verb` is what the operator may do with its objects.
fn accident(verb: &str) -> Lab {
    let deployment = |name: &str| {
        let spec = json!({"template": {"spec": {"serviceAccountName": name}}});
        format!(
            "post /apis/apps/v1/namespaces/shop/deployments {}",
            json!({"metadata": {"name": name}, "spec": spec})
        )
    };
    let rule = json!({"apiGroups": ["example.com"], "resources": ["widgets"], "verbs": [verb]});
    let role = json!({"metadata": {"name": "operator"}, "rules": [rule]});
    let binding = json!({
        "metadata": {"name": "operator"}, "roleRef": {"kind": "ClusterRole", "name": "operator"},
        "subjects": [{"kind": "ServiceAccount", "namespace": "shop", "name": "operator"}],
    });
    let metadata = json!({"name": "app", "finalizers": [FINALIZER]});
    let widget = json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": metadata});
    let lab = Lab::new(&format!(
        "ns/shop\nns/apps\ndefine Widget widgets.example.com\nserviceaccount/operator @shop\nserviceaccount/page @shop
         {}\n{}\npost {RBAC}/clusterroles {role}\npost {RBAC}/clusterrolebindings {binding}
         post /apis/example.com/v1/namespaces/apps/widgets {widget}",
        deployment("operator"),
        deployment("page"),
    ));
    lab.then(
        "delete deployments.apps/operator @shop\ndelete deployments.apps/page @shop\ndelete widgets.example.com/app @apps",
    );
    lab
}

#[test]
fn controller_returns_after_the_finalizer_is_removed() {
    let lab = accident("patch");
    let output =
        lab.says("undo deploy operator page --yes", 1, "Held back: deployment.apps/operator -n shop");
    assert!(lab.has("deployments.apps", "page") && !lab.has("deployments.apps", "operator"), "{output}");
    assert!(output.contains("kubectl get widget.example.com/app -n apps"), "{output}");
    lab.says("restore -f DIR --yes", 1, "Held back");
    let released = lab.follow(&output, "To let it go");
    lab.follow(&output, "Then restore the rest");
    assert!(lab.has("deployments.apps", "operator"), "{released}");
}

#[test]
fn named_controller_starts_with_a_warning() {
    let lab = accident("*");
    let output = lab.says("undo deploy/operator --yes", 1, FINALIZER);
    let output = lab.follow(&output, "by naming it");
    assert!(output.contains("Warning: widget.example.com/app -n apps is terminating"), "{output}");
    assert!(lab.has("deployments.apps", "operator"), "{output}");
}

#[test]
fn workload_that_only_reads_is_not_held() {
    accident("list").says("undo deploy operator page --yes", 0, "Created 2 objects");
}

#[test]
fn binding_of_a_running_controller_is_held() {
    let lab = accident("update");
    lab.then("delete clusterrolebindings.rbac.authorization.k8s.io/operator");
    lab.says("undo clusterrolebinding/operator --yes", 1, "Held back: clusterrolebinding");
}

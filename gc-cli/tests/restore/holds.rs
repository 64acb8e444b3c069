//! A restore does not start a controller that would finish the deletion that is being taken back.

use gc_tests::sim::{Request, Timestamp};
use jiff::SignedDuration;
use serde_json::json;

use super::Lab;

const RBAC: &str = "/apis/rbac.authorization.k8s.io/v1";
const FINALIZER: &str = "example.com/prune";

/// An operator that no table knows, a workload without a role, and an object of the operator in another namespace. That
/// object was deleted at the time `deleted`. `verb` is what the operator may do with its objects.
fn operator(verb: &str, deleted: Timestamp) -> Lab {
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
    lab.front.with(|server| crate::world::apply(server, deleted, "delete widgets.example.com/app @apps"));
    lab
}

/// All were deleted together.
fn accident(verb: &str) -> Lab {
    let lab = operator(verb, Timestamp::now());
    lab.then("delete deployments.apps/operator @shop\ndelete deployments.apps/page @shop");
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
fn cleanup_that_has_begun_is_quoted_and_ends_with_a_warning() {
    let lab = accident("patch");
    let condition =
        json!({"type": "Deleting", "status": "True", "lastTransitionTime": Timestamp::now().to_string()});
    let status = json!({"status": {"phase": "Deleting", "conditions": [condition]}});
    let path = "/apis/example.com/v1/namespaces/apps/widgets/app";
    for path in [path, &format!("{path}/status")] {
        lab.front.with(|server| server.handle(Timestamp::now(), &Request::merge_patch(path, &status)));
    }
    let output = lab.says("undo deploy/operator widget/app -A --yes", 1, "has reported \"phase: Deleting");
    assert!(!output.contains("can still be stopped"), "{output}");

    lab.follow(&output, "To let it go");
    lab.says("restore -f DIR --yes", 2, "its operator reported \"phase: Deleting");
    let widget = lab.object("widgets.example.com", "apps", "app");
    assert!(widget.is_object() && !widget.to_string().contains("cleanup-begun"), "{widget}");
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

#[test]
fn object_that_was_long_stuck_holds_nothing() {
    let long_ago = Timestamp::now() - SignedDuration::from_hours(48);
    let lab = operator("*", long_ago);
    // The Lease tells when the Deployment still existed.
    lab.then("lease kube-system/kube-controller-manager 0s\ndelete deployments.apps/operator @shop");
    lab.says("undo deploy/operator --yes", 0, "Created 1 object");

    // Only the header of a file of `delete` tells when its objects still existed.
    let deployment = lab.object("deployments.apps", "shop", "operator");
    lab.then("delete deployments.apps/operator @shop");
    for (occasion, status) in [("", 1), (", before the deletion", 0)] {
        let header = gc_restore::file::header(&format!("{}, a server{occasion}", Timestamp::now()));
        lab.write("saved.yaml", format!("{header}---\n{deployment}\n"));
        lab.says("restore -f DIR/saved.yaml --yes", status, "");
    }
}

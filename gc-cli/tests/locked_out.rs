//! `kubectl gc delete` of the permissions that its own user needs.

use gc_tests::http::Front;
use gc_tests::sim::{Effect, FaultRule, Method};
use serde_json::json;

use crate::storage::Site;

const WORLD: &str = "define RoleBinding rolebindings.rbac.authorization.k8s.io
    rolebindings/ci @shop\nrolebindings/spare @shop\ncm/a @shop";

/// Once the binding `ci` is gone, the server denies the requests for `path`.
fn deny_without_binding(front: &Front, path: &'static str) {
    front.before_each_request(move |server, request| {
        server.faults.clear();
        if server.object("rolebindings.rbac.authorization.k8s.io", "shop", "ci").is_none() {
            let denial = Effect::Status {
                code: 403,
                reason: "Forbidden".into(),
                message: "no binding allows it".into(),
                retry_after_s: None,
            };
            let user_agent = request.user_agent.clone();
            server.faults.push(FaultRule { user_agent, ..FaultRule::new(path, denial) });
        }
    });
}

fn deleted_names(front: &Front) -> Vec<String> {
    front.with(|server| {
        let deletes = server.requests().filter(|it| it.method == Method::Delete && it.code == 200);
        deletes.map(|it| it.target.rsplit('/').next().unwrap().to_owned()).collect()
    })
}

#[test]
fn x10_user_with_two_bindings_deletes_one() {
    let site = Site::new(WORLD);
    let reason = r#"RBAC: allowed by RoleBinding "ci/shop" of ClusterRole "admin" to User "ci""#;
    let review = Effect::Json(json!({"status": {"allowed": true, "reason": reason}}));
    site.front.with(|server| server.faults.push(FaultRule::new("*/selfsubjectaccessreviews", review)));
    let output = site.run("delete rolebinding/ci --yes --no-save");
    assert!(output.contains("Done.") && output.ends_with("status 0\n"), "{output}");
    assert_eq!(deleted_names(&site.front), ["ci"]);
}

#[test]
fn x10_permissions_are_deleted_last() {
    let site = Site::new(&format!("{WORLD}\nns/other\ndefine Widget widgets.example.com"));
    deny_without_binding(&site.front, "");
    let output =
        site.run("delete rolebinding/ci ns/other crd/widgets.example.com cm/a --yes --no-save --wait=false");
    assert_eq!(deleted_names(&site.front), ["a", "widgets.example.com", "other", "ci"], "{output}");
    assert!(output.contains("All requests were sent.") && output.ends_with("status 0\n"), "{output}");
}

#[test]
fn x10_denied_reads_end_the_wait() {
    let site = Site::new(WORLD);
    deny_without_binding(&site.front, "");
    let output = site.run("delete rolebinding/ci cm/a --yes --save DIR");
    assert!(output.contains("cannot check whether stage 1 has finished"), "{output}");
    assert!(!output.contains("Done.") && !output.ends_with("status 0\n"), "{output}");
}

#[test]
fn x10_json_shows_no_unsent_policy_as_restored() {
    let site = Site::new(&format!("{WORLD}\ndisk shop/logs Delete"));
    deny_without_binding(&site.front, "*/persistentvolumes");
    let output = site.run("delete rolebinding/ci --keep-volumes --yes --save DIR -o json");
    assert_eq!(site.volumes(), "disk-logs Retain Bound", "{output}");
    assert!(output.contains("StillRetained") && !output.contains("PolicyRestored"), "{output}");
}

#[test]
fn x10_volumes_stay_retained_without_permissions() {
    for (denied, other_disk) in [("", "disk shop/logs Delete"), ("*/persistentvolumes", "")] {
        let site = Site::new(&format!("{WORLD}\ndisk shop/data Delete\n{other_disk}"));
        deny_without_binding(&site.front, denied);
        let output = site.run("delete rolebinding/ci pvc/data --keep-volumes --yes --save DIR");
        assert!(site.volumes().starts_with("disk-data Retain Released"), "{output}");
        assert!(!site.volumes().contains("Delete"), "{output}");
        assert!(output.contains("volumes may still be set to Retain"), "{output}");
        for false_statement in ["may be lost", "cannot keep the data", "Put the reclaim policy back"] {
            assert!(!output.contains(false_statement), "{output}");
        }
    }
}

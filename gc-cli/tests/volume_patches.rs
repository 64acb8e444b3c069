//! The plugin relies on a patch of a volume only if the server has stored it.

use gc_tests::sim::{Effect, FaultRule, Method};
use serde_json::json;

use crate::storage::{Site, VOLUMES};

const MOUNTED: &str =
    "disk shop/data Delete\nuses pod/db @shop data\ndelete persistentvolumeclaim/data @shop";
const UNDO: &str = "undo pvc/data --yes --timeout 0 --save DIR";

fn fail_patches(site: &Site, volume: &str, effect: Effect, count: u32) {
    let rule = FaultRule::new(&format!("/api/v1/{VOLUMES}/{volume}"), effect);
    site.front.with(|server| server.faults.push(rule.for_method(Method::Patch).times(count)));
}

/// Answers each patch with the unchanged volume, as if a webhook had put its policy back.
fn revert_patches(site: &Site, volume: &str) {
    let stored = site.front.with(|server| server.object(VOLUMES, "", volume)).unwrap();
    fail_patches(site, volume, Effect::Json((*stored).clone()), u32::MAX);
}

fn status(code: u16) -> Effect {
    Effect::Status {
        code,
        reason: "Failure".into(),
        message: format!("error {code}"),
        retry_after_s: Some(0),
    }
}

#[test]
fn x10_replace_spares_claim_if_retain_is_reverted() {
    let site = Site::new(
        r#"disk shop/data Retain
        delete persistentvolumeclaim/data @shop
        post /api/v1/namespaces/shop/persistentvolumeclaims {"metadata": {"name": "data"}, "spec": {"volumeName": "new"}}
        volume pv/new shop/data Delete"#,
    );
    let spec = json!({"volumeName": "disk-data"});
    site.write(
        "claim.json",
        &json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": spec}),
    );
    revert_patches(&site, "new");
    let output = site.run("restore -f DIR/claim.json --replace --yes --save DIR --timeout 1s");
    assert_eq!(site.volumes(), "disk-data Retain Released, new Delete Bound", "{output}");
    assert!(output.contains("webhook") && output.ends_with("exit status 1\n"), "{output}");
}

#[test]
fn x10_reverted_retain_is_not_reported_as_done() {
    let site = Site::new(MOUNTED);
    revert_patches(&site, "disk-data");
    let output = site.run(UNDO);
    assert!(!output.contains("Retained") && output.contains("Do not stop the pods"), "{output}");
}

#[test]
fn x10_retain_outlasts_temporary_errors() {
    for effect in [status(429), status(503), Effect::CutBefore, Effect::CutAfter] {
        let site = Site::new(MOUNTED);
        fail_patches(&site, "disk-data", effect, 2);
        let output = site.run(UNDO);
        assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
        assert!(!output.contains("cannot retain"), "{output}");
    }
}

#[test]
fn x10_failed_retain_is_offered_again() {
    let site = Site::new(MOUNTED);
    fail_patches(&site, "disk-data", status(403), 1);
    let output = site.run(UNDO);
    assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
}

#[test]
fn x10_policy_stays_if_the_namespace_is_unreadable() {
    let site = Site::new("disk shop/data Delete\ncm/settings @shop\nfailing 403 /api/v1/namespaces/shop");
    let command = "delete cm/settings --keep-volumes --yes --save DIR";
    let output = site.run(command);
    assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
    assert!(output.contains("cannot read the namespace shop"), "{output}");
    site.front.with(|server| server.faults.clear());
    let output = site.run(command);
    assert_eq!(site.volumes(), "disk-data Delete Bound", "{output}");
}

//! The one rule for resources that the user may not list, in the commands that share it with `delete`.

use std::io::BufRead;

use gc_tests::http::Front;
use gc_tests::sim::Timestamp;
use tempfile::TempDir;

use crate::world::{apply, run_with, start};

const STUCK: &str = "define Widget widgets.example.com
    cm/owner @shop finalizers=[example.com/hold] deleting";
const RELEASE: &str = "release cm/owner --finalizer example.com/hold";

fn change(front: &Front, lines: &str) {
    front.with(|server| {
        for line in lines.split("; ") {
            apply(server, Timestamp::now(), line);
            server.settle(Timestamp::now());
        }
    });
}

/// `DIR` stands for `directory`. Without `--yes`, a person says yes.
#[track_caller]
fn says(front: &Front, directory: &TempDir, args: &str, status: u8, expected: &str) {
    let mut answers = "y\ny\n".as_bytes();
    let input = (!args.contains("--yes")).then_some(&mut answers as &mut dyn BufRead);
    let (output, _) = run_with(front, &args.replace("DIR", &directory.path().display().to_string()), input);
    assert!(output.contains(expected) && output.ends_with(&format!("status {status}\n")), "{output}");
}

fn has(front: &Front, resource: &str, name: &str) -> bool {
    front.with(|server| server.object(resource, "shop", name).is_some())
}

#[test]
fn undo_without_the_secrets_is_no_success() {
    let (front, _) = start("ns/shop\ncm/settings @shop\nsecret/key @shop");
    change(&front, "delete ns/shop; forbidden secrets");
    says(&front, &TempDir::new().unwrap(), "undo ns/shop --yes --save DIR", 2, "you may not list secrets");
    assert!(has(&front, "configmaps", "settings"));
}

#[test]
fn undo_follows_the_rule_of_delete() {
    for (object, forbidden, flag, status, expected) in [
        ("widgets.example.com/w", "services", "--yes", 0, "Created 1 object"),
        ("widgets.example.com/w", "clusterroles", "--yes", 0, "Created 1 object"),
        ("widgets.example.com/w", "secrets", "--yes", 2, "you may not list secrets"),
        ("widgets.example.com/w", "secrets", "", 2, "you may not list secrets"),
        ("widgets.example.com/w", "gadgets", "--yes", 2, "you may not list gadgets.example.com"),
        ("widgets.example.com/w", "gadgets", "", 0, "you may not list them: gadgets.example.com"),
        // A ConfigMap hardly ever has dependents.
        ("cm/settings", "secrets", "--yes", 0, "you may not list them: secrets"),
        ("cm/settings", "gadgets", "--yes", 0, "you may not list them: gadgets.example.com"),
    ] {
        let kinds = "define Widget widgets.example.com\ndefine Gadget gadgets.example.com";
        let (front, _) = start(&format!("{kinds}\nns/shop\ncm/settings @shop\nwidgets/w @shop"));
        change(&front, &format!("delete {object} @shop; forbidden {forbidden}"));
        says(&front, &TempDir::new().unwrap(), &format!("undo {object} --save DIR {flag}"), status, expected);
    }
}

#[test]
fn undo_starts_no_replica_without_its_hidden_claims() {
    let (front, _) = start("ns/shop\nsts/db @shop");
    change(&front, "delete statefulsets.apps/db @shop; forbidden persistentvolumeclaims");
    says(&front, &TempDir::new().unwrap(), "undo sts/db --yes --save DIR", 1, "may lack claims");
    assert!(!has(&front, "statefulsets.apps", "db"));
}

#[test]
fn release_follows_the_rule_of_delete() {
    for (forbidden, flag, status, expected) in [
        ("services", "--yes", 0, "was changed"),
        ("persistentvolumeclaims", "--yes", 3, "you may not list persistentvolumeclaims"),
        ("persistentvolumeclaims", "", 3, "you may not list persistentvolumeclaims"),
        ("widgets", "--yes", 3, "you may not list widgets.example.com"),
        ("widgets", "", 0, "what cannot be listed: widgets.example.com"),
    ] {
        let (front, _) = start(&format!("{STUCK}\nforbidden {forbidden}"));
        says(&front, &TempDir::new().unwrap(), &format!("{RELEASE} {flag}"), status, expected);
        assert_eq!(has(&front, "configmaps", "owner"), status != 0);
    }
}

#[test]
fn restore_hands_over_no_disk_beside_hidden_pods() {
    let (front, _) = start(
        r#"ns/shop
        post /api/v1/persistentvolumes {"metadata": {"name": "disk"}, "spec": {"claimRef": {"namespace": "shop", "name": "data", "uid": "1"}}}
        status pv/disk {"phase": "Released"}
        forbidden pods"#,
    );
    let directory = TempDir::new().unwrap();
    let saved = r#"{"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}},
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data", "uid": "1"}, "spec": {"volumeName": "disk"}}]}"#;
    std::fs::write(directory.path().join("saved.json"), saved).unwrap();
    says(&front, &directory, "restore -f DIR --yes", 3, "you may not list pods");
    assert!(!has(&front, "persistentvolumeclaims", "data"));
}

/// The operator is gone, so the user has removed its finalizer. Nobody deletes the claim.
#[test]
fn restore_waits_for_no_operator_after_its_finalizer() {
    let (front, _) = start(
        r#"define ClickHouseInstallation clickhouseinstallations.clickhouse.altinity.com
        clickhouseinstallations/db @shop finalizers=[finalizer.clickhouseinstallation.altinity.com]
        post /api/v1/namespaces/shop/persistentvolumeclaims {"metadata": {"name": "data", "labels": {"clickhouse.altinity.com/chi": "db"}}}"#,
    );
    let directory = TempDir::new().unwrap();
    let resource = "clickhouseinstallations.clickhouse.altinity.com";
    change(&front, &format!("delete {resource}/db @shop"));
    says(
        &front,
        &directory,
        &format!("undo {resource}/db --yes --timeout 0 --save DIR"),
        1,
        "persistentvolumeclaim/data",
    );
    let release =
        format!("release {resource}/db --finalizer finalizer.clickhouseinstallation.altinity.com --yes");
    says(&front, &directory, &release, 0, "was changed");
    // The status is 2, because nothing shows that the finalizer has not begun its work.
    says(&front, &directory, "restore -f DIR --yes --timeout 5s", 2, "Created 1 object");
    assert!(has(&front, resource, "db") && has(&front, "persistentvolumeclaims", "data"));
}

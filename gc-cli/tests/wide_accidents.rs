//! Accidents in many namespaces, and endings that must lead on.

use serde_json::json;

use crate::delete::run_beside;
use crate::storage::{CLAIMS, Site, patch};

fn object(site: &Site, path: &str, name: &str, app: &str) {
    site.apply(&format!("post {path} {}", json!({"metadata": {"name": name, "labels": {"app": app}}})));
}

/// Runs a bare `undo` at a terminal.
fn undo(site: &Site, answers: &str) -> String {
    let directory = tempfile::TempDir::new().unwrap();
    let command = format!("undo --save {}", directory.path().display());
    let output =
        run_beside(&site.front, &command, Some(&mut answers.as_bytes()), |server| site.reconcile(server));
    output[..output.find("exit status").unwrap() + "exit status 0".len()].into()
}

fn count(site: &Site, resource: &str) -> usize {
    site.front.with(|server| server.objects(resource).len())
}

#[test]
fn burst_in_a_hundred_namespaces_is_one_choice() {
    let site = Site::new("");
    for number in 0..100 {
        site.apply(&format!("ns/app-{number}\ndisk app-{number}/data-{number} Retain"));
        object(&site, &format!("/apis/apps/v1/namespaces/app-{number}/deployments"), "web", "web");
    }
    object(&site, "/apis/apps/v1/namespaces/shop/deployments", "web", "other");
    site.apply("lease kube-system/before 0s\ndelete deployments.apps/web @shop");
    let deployments = (0..100).map(|number| format!("delete deployments.apps/web @app-{number}"));
    let claims = (0..100).map(|number| format!("delete persistentvolumeclaim/data-{number} @app-{number}"));
    site.front.with(|server| {
        // One time for all, however slow this machine is.
        let now = gc_tests::sim::Timestamp::now();
        for line in deployments.chain(claims).chain(["lease kube-system/after 0s".into()]) {
            crate::world::apply(server, now, &line);
        }
        site.reconcile(server);
    });
    let output = undo(&site, "1\ny\n");
    assert!(output.contains("app-0 +99") && output.ends_with("status 0"), "{output}");
    assert_eq!([count(&site, CLAIMS), count(&site, "deployments.apps")], [100, 100], "{output}");
    assert!(site.front.with(|server| server.object("deployments.apps", "shop", "web")).is_none());
    assert!(output.contains("Restored 100 claims with their old volumes"), "{output}");
    let rows: usize = output.lines().map(|line| line.len().div_ceil(80).max(1)).sum();
    assert!(rows <= 72, "{output}");
}

#[test]
fn all_takes_the_rows_that_did_not_fit() {
    let site = Site::new("");
    let names = Vec::from_iter(('a'..='p').zip(["cm", "secret"].into_iter().cycle()));
    for (name, kind) in &names {
        site.apply(&format!("ns/{name}\n{kind}/{name} @{name}\ndelete {kind}/{name} @{name}"));
    }
    let output = undo(&site, "all\ny\n");
    assert!(output.contains("4 more are left out") && output.contains("\n16 "), "{output}");
    assert_eq!(count(&site, "configmaps") + count(&site, "secrets"), 16, "{output}");
}

#[test]
fn lost_disk_is_not_nothing_to_do() {
    let site = Site::new("disk shop/data Delete");
    let status = format!("/api/v1/namespaces/shop/{CLAIMS}/data/status");
    site.front.with(|server| patch(server, &status, &json!({"status": {"phase": "Bound"}})));
    site.apply("delete persistentvolumeclaim/data @shop\npvc/data @shop");
    let output = site.run("undo pvc/data --yes --save DIR");
    assert!(output.contains("\nLost: ") && !output.contains("Nothing to do"), "{output}");
}

#[test]
fn old_address_of_a_service_can_be_asked_for() {
    let post = |address| {
        let service = json!({"metadata": {"name": "web"}, "spec": {"clusterIP": address}});
        format!("post /api/v1/namespaces/shop/services {service}")
    };
    let site = Site::new(&format!("{}\ndelete service/web @shop\n{}", post("10.0.0.1"), post("10.0.0.2")));
    assert!(site.run("undo service/web --yes --save DIR").contains("Nothing to do"));
    let output = site.run("undo service/web --replace --yes --save DIR");
    assert!(output.contains("kubectl gc delete service/web"), "{output}");
}

#[test]
fn administrator_gets_the_selection() {
    let site = Site::new(
        "disk shop/data Retain\ndelete persistentvolumeclaim/data @shop\nforbidden persistentvolumes*",
    );
    site.run("undo pvc/data --dry-run=client --save DIR");
    let output = site.run("restore -f DIR pvc/data --yes");
    assert!(output.contains("this command:\n  kubectl gc restore -f DIR pvc/data"), "{output}");
}

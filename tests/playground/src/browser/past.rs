//! The page of `kubectl gc ui`, if that is started only after the accidents.

use std::error::Error;
use std::time::Duration;

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Method, Request, Timestamp};
use serde_json::json;

use super::tab::Tab;
use super::ui::Ui;
use crate::directory::Directory;

const WORLD: &str = "pvc/orders @shop
    pv/disk-1
    deploy/web @blog
    secret/sh.helm.release.v1.web.v1 @blog
    cm/settings @db
    secret/tls @mail owners=[cm/settings]";
const STUCK_FOR: Duration = Duration::from_secs(15 * 60);
const CLAIM: &str = "/api/v1/namespaces/shop/persistentvolumeclaims/orders";
pub const VOLUME: &str = "/api/v1/persistentvolumes/disk-1";
const DEPLOYMENT: &str = "/apis/apps/v1/namespaces/blog/deployments/web";
const RELEASE: &str = "/api/v1/namespaces/blog/secrets/sh.helm.release.v1.web.v1";

/// A namespace loses its disk, Helm uninstalls a release, and a Secret goes because its owner is in another namespace.
fn accidents() -> Result<ApiServer, Box<dyn Error>> {
    let mut server = ApiServer::started_at(1, Timestamp::now());
    server.load(Timestamp::now(), WORLD)?;
    let claim = server.object("persistentvolumeclaims", "shop", "orders").unwrap_or_default();
    let reference = json!({"namespace": "shop", "name": "orders", "uid": claim["metadata"]["uid"]});
    let annotations = json!({"meta.helm.sh/release-name": "web", "meta.helm.sh/release-namespace": "blog"});
    let labels = json!({"owner": "helm", "name": "web", "status": "uninstalling"});
    let unprotected = json!({"metadata": {"finalizers": null}});
    for request in [
        Request::merge_patch(
            VOLUME,
            &json!({"spec": {"claimRef": reference, "persistentVolumeReclaimPolicy": "Delete"}}),
        ),
        Request::merge_patch(CLAIM, &json!({"spec": {"volumeName": "disk-1"}})),
        Request::merge_patch(DEPLOYMENT, &json!({"metadata": {"annotations": annotations}})),
        Request::merge_patch(RELEASE, &json!({"metadata": {"labels": labels}})),
        Request::new(Method::Delete, DEPLOYMENT),
        Request::new(Method::Delete, RELEASE),
        Request::new(Method::Delete, "/api/v1/namespaces/mail/secrets/tls"),
        Request::new(Method::Delete, "/api/v1/namespaces/shop"),
        Request::new(Method::Delete, CLAIM),
        Request::merge_patch(CLAIM, &unprotected),
        Request::new(Method::Delete, VOLUME),
        Request::merge_patch(VOLUME, &unprotected),
    ] {
        server.handle(Timestamp::now(), &request);
    }
    server.settle(Timestamp::now());
    Ok(server)
}

pub fn run() -> Result<(), Box<dyn Error>> {
    let server = Front::start(accidents()?)?;
    let directory = Directory::new("play-browser")?;
    let (_ui, url) = Ui::start(&server.url(), directory.path())?;
    let mut tab = Tab::open(directory.path(), &url)?;
    tab.wait_for("verdict", "1 volume was deleted.")?;
    tab.wait_for("gone", "Volume of shop/orders")?;
    tab.wait_for("deletions", "kubectl gc undo namespace/shop")?;
    tab.wait_for("deletions", "Helm release web")?;
    tab.wait_for("deletions", "kubectl gc undo --helm web -n blog")?;
    tab.wait_for("deletions", "its owner configmap/settings is in another namespace (db)")?;
    tab.wait_for_count("section:not([hidden]) > #held", 0)?;
    tab.enter("text", "deployment web")?;
    tab.wait_for("found", "Deployment blog/webdeleted")?;
    tab.screenshot("past")
}

/// A namespace has been stuck for a quarter of an hour, and a claim in another one is about to lose its disk.
pub fn stuck_cluster() -> Result<ApiServer, Box<dyn Error>> {
    let then = Timestamp::now() - STUCK_FOR;
    let mut server = ApiServer::started_at(1, then);
    server.load(then, "pvc/orders @shop\npv/disk-1\ncm/settings @legacy")?;
    let claim = server.object("persistentvolumeclaims", "shop", "orders").unwrap_or_default();
    let reference = json!({"namespace": "shop", "name": "orders", "uid": claim["metadata"]["uid"]});
    let volume = json!({"spec": {"claimRef": reference, "persistentVolumeReclaimPolicy": "Delete"}});
    let held = json!({"metadata": {"finalizers": ["example.com/cleanup"]}});
    let mount = json!({"name": "data", "persistentVolumeClaim": {"claimName": "orders"}});
    let pod = json!({"metadata": {"name": "db"}, "spec": {"nodeName": "node-1", "volumes": [mount]}});
    for request in [
        Request::merge_patch(VOLUME, &volume),
        Request::merge_patch(CLAIM, &json!({"spec": {"volumeName": "disk-1"}})),
        Request::post("/api/v1/namespaces/shop/pods", &pod),
        Request::merge_patch("/api/v1/namespaces/legacy/configmaps/settings", &held),
        Request::new(Method::Delete, "/api/v1/namespaces/legacy"),
    ] {
        server.handle(then, &request);
    }
    server.settle(then);
    server.handle(Timestamp::now(), &Request::new(Method::Delete, CLAIM));
    Ok(server)
}

pub fn with_stuck_namespace() -> Result<(), Box<dyn Error>> {
    let server = Front::start(stuck_cluster()?)?;
    let directory = Directory::new("play-browser")?;
    let (_ui, url) = Ui::start(&server.url(), directory.path())?;
    let mut tab = Tab::open(directory.path(), &url)?;
    tab.wait_for("verdict", "1 claim is being deleted and its data will be destroyed.")?;
    tab.wait_for("waiting", "Unclearexample.com/cleanup")?;
    tab.wait_until(
        "the exact age",
        "/^1[5-9] min$/.test(document.querySelector('.cause:has(code) .age').textContent)",
    )?;
    tab.wait_for_count(".cause", 2)?;
    tab.click("waiting", "example.com/cleanup")?;
    tab.wait_for("waiting", "HoldsNamespace legacy")?;
    tab.click("waiting", "Namespace legacy")?;
    tab.wait_for("waiting", "namespace/legacy has been terminating for 15m")?;
    // The only fix for the claim deletes a pod, and with it the data.
    tab.click("waiting", "Still in use")?;
    tab.wait_for("waiting", "Only a risky fix is known")?;
    tab.wait_for_count(".fix .command", 0)?;
    tab.wait_for("h-deletions", "Deleted since")?;
    tab.screenshot("stuck")
}

//! The page gives the account of `kubectl gc deleted`: of a released volume, and of a deletion in two namespaces.

use std::error::Error;

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request, Timestamp};
use serde_json::json;

use super::past::VOLUME;
use super::tab::Tab;
use super::ui::Ui;
use crate::directory::Directory;

const WORLD: &str = "node/worker
    cm/of-a @team-a owners=[node/worker]
    cm/of-b @team-b owners=[node/worker]
    secret/key @blog
    pvc/orders @shop
    pv/disk-1";
/// The last search has found a claim in use. That has gone since, and another object is terminating.
const ENDED_CAUSE_IS_DROPPED: &str = "import('/ui/causes.js').then(({ causeRows }) => {
    const claim = { count: 1, objects: [{ uid: 'claim' }] };
    const other = { count: 1, objects: [{ uid: 'other' }], cause: 'Containers' };
    const rows = causeRows({ causes: [other], causeCount: 1 }, { causes: [{ ...claim, cause: 'InUse' }], earlier: [claim] });
    return rows.map(({ cause }) => cause).join() === 'Containers';
})";
const CLAIM: &str = "/api/v1/namespaces/shop/persistentvolumeclaims/orders";

pub fn run() -> Result<(), Box<dyn Error>> {
    let mut server = ApiServer::started_at(1, Timestamp::now());
    server.load(Timestamp::now(), WORLD)?;
    let claim = server.object("persistentvolumeclaims", "shop", "orders").unwrap_or_default();
    let server = Front::start(server)?;
    let send = |request: Request| server.with(|server| drop(server.handle(Timestamp::now(), &request)));
    let reference = json!({"namespace": "shop", "name": "orders", "uid": claim["metadata"]["uid"]});
    send(Request::merge_patch(
        VOLUME,
        &json!({"spec": {"claimRef": reference, "persistentVolumeReclaimPolicy": "Delete"}}),
    ));
    send(Request::merge_patch(CLAIM, &json!({"spec": {"volumeName": "disk-1"}})));
    for path in ["nodes/worker", "namespaces/team-a/configmaps/of-a", "namespaces/team-b/configmaps/of-b"] {
        send(Request::new(Method::Delete, &format!("/api/v1/{path}")));
    }
    let directory = Directory::new("play-account")?;
    let (_ui, url) = Ui::start(&server.url(), directory.path())?;
    let mut tab = Tab::open(directory.path(), &format!("{url}&namespace=team-a"))?;
    tab.click("deletions", "Node worker")?;
    tab.wait_for("deletions", "ConfigMap team-a/of-a")?;
    tab.wait_for_absence("team-b|of-b|undo node/")?;
    tab.wait_for("deletions", "kubectl gc undo -n team-a")?;
    tab.wait_for_count("#verdict[data-level=good]", 1)?;
    tab.screenshot("one-team")?;
    tab.wait_until("a cause ends with its objects", ENDED_CAUSE_IS_DROPPED)?;
    let estimate = "import('/ui/dom.js').then(({ when }) => when({ notBefore: '2026-01-01T10:00Z', time: '2026-01-01T10:05Z' }).startsWith('between'))";
    tab.wait_until("an estimate looks like one", estimate)?;

    // No provisioner runs, so the volume stays.
    tab.enter("namespace", "shop")?;
    send(Request::new(Method::Delete, CLAIM));
    send(Request::merge_patch(CLAIM, &json!({"metadata": {"finalizers": null}})));
    send(Request::merge_patch(&format!("{VOLUME}/status"), &json!({"status": {"phase": "Released"}})));
    tab.wait_for("verdict", "The data of 1 deleted claim may be destroyed at any moment")?;
    tab.wait_for_count("#verdict[data-level=bad]", 1)?;
    tab.wait_for("savable", "kubectl gc undo persistentvolumeclaim/orders -n shop")?;
    tab.screenshot("released")?;

    tab.enter("namespace", "blog")?;
    send(Request::new(Method::Delete, "/api/v1/namespaces/blog/secrets/key"));
    tab.wait_for("deletions", "kubectl gc undo secret/key -n blog")?;
    send(Request::post("/api/v1/namespaces/blog/secrets", &json!({"metadata": {"name": "key"}})));
    tab.wait_for_absence("gc undo secret")?;

    // Without its storage, the API server keeps all watches open, and fails other reads.
    let message = "etcdserver: request timed out".into();
    let failure = Effect::Status { code: 500, reason: "InternalError".into(), message, retry_after_s: None };
    server.with(|server| server.faults.push(FaultRule::new("*/namespaces/*", failure)));
    tab.wait_for(
        "verdict",
        "The present state is unknown: the API server does not answer a read from its storage",
    )
}

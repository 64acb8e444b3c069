//! The live page after a pruned namespace: volumes are destroyed, and others can still be saved.

use std::error::Error;

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request, Timestamp};
use serde_json::json;

use super::tab::Tab;
use crate::collector::Collector;
use crate::directory::Directory;

const WORLD: &str = "ns/shop
    pvc/orders-0 @shop
    pvc/orders-1 @shop
    pvc/ledger-0 @shop finalizers=[snapshot.storage.kubernetes.io/pvc-as-source-protection]
    deploy/web @shop
    rs/web-6d4cf56db6 @shop owners=[deploy/web]
    deploy/postgres @billing
    pvc/data-postgres-0 @billing owners=[deploy/postgres]
    pvc/data-postgres-1 @billing owners=[deploy/postgres]
";
const PROVISIONER: &str = "external-provisioner.volume.kubernetes.io/finalizer";
const FLAGS: [&str; 2] = ["--cascade-limit=data", "--controllers=*,pvc-protection,pv-protection"];
const FITS: &str = "document.documentElement.scrollWidth <= document.documentElement.clientWidth";

pub fn run() -> Result<(), Box<dyn Error>> {
    let mut server = ApiServer::started_at(1, Timestamp::now());
    let pods = (0..12).map(|pod| format!("pod/web-6d4cf56db6-{pod} @shop owners=[rs/web-6d4cf56db6]\n"));
    server.load(Timestamp::now(), &(WORLD.to_owned() + &pods.collect::<String>()))?;
    let mut volumes = Vec::new();
    for claim in ["orders-0", "orders-1", "ledger-0"] {
        let claim = server.object("persistentvolumeclaims", "shop", claim).unwrap_or_default();
        let volume = format!("pvc-{}", claim["metadata"]["uid"].as_str().ok_or("the claim has no UID")?);
        server.load(Timestamp::now(), &format!("pv/{volume} finalizers=[{PROVISIONER}]"))?;
        volumes.push(volume);
    }
    let (server, directory) = (Front::start(server)?, Directory::new("play-browser")?);
    let collector = Collector::start_with(&server.url(), directory.path(), &FLAGS)?;
    let mut tab =
        Tab::open(directory.path(), &format!("http://127.0.0.1:{}/ui?cluster=prod-eu", collector.port))?;
    // gc-daemon has only just started, and cannot read the past.
    tab.wait_for("verdict", "nothing is stuck. Deletions before")?;
    tab.wait_for_count("#verdict[data-level=good]", 0)?;
    tab.wait_for("quiet", "No deletion is held. No deletion was seen since ")?;
    tab.wait_for("quiet", "Nothing is stuck.")?;
    tab.wait_for_count("section:not([hidden])", 1)?;

    let send = |request: Request| server.with(|server| drop(server.handle(Timestamp::now(), &request)));
    send(Request::new(Method::Delete, "/apis/apps/v1/namespaces/billing/deployments/postgres"));
    send(Request::new(Method::Delete, "/api/v1/namespaces/shop"));
    tab.wait_for("savable", "Volume of shop/ledger-0claim is terminating")?;
    tab.wait_for("savable", "Volume of shop/orders-1claim was deleted, volume exists")?;
    // The provisioner's part: it destroys the disk, deletes the volume, and removes its finalizer.
    for volume in &volumes[..2] {
        let path = format!("/api/v1/persistentvolumes/{volume}");
        send(Request::new(Method::Delete, &path));
        send(Request::merge_patch(&path, &json!({ "metadata": { "finalizers": null } })));
    }
    tab.wait_for("verdict", "2 volumes were destroyed and 1 claim is being deleted.")?;
    tab.wait_for("gone", "Volume of shop/orders-0destroyed")?;
    tab.wait_for("savable", "kubectl gc undo namespace/shop")?;
    tab.wait_for("savable", "1 held deletion has data")?;
    tab.click("waiting", "pvc-as-source-protection")?;
    tab.wait_for("waiting", "ObjectsPersistentVolumeClaim shop/ledger-0")?;
    tab.wait_for("waiting", "HoldsNamespace shop")?;
    for (width, scheme) in [(390, "light"), (390, "dark"), (1200, "dark"), (1200, "light")] {
        tab.set_screen(width, scheme)?;
        tab.wait_until(&format!("the page fits {width} pixels"), FITS)?;
        tab.screenshot(&format!("data-{width}-{scheme}"))?;
    }
    tab.enter("text", "orders-0")?;
    tab.wait_for("found", "Volume of shop/orders-0")?;
    tab.enter("text", &volumes[2])?;
    tab.wait_for("found", "Volume of shop/ledger-0")?;
    backlog_hides_nothing(&server, &mut tab)
}

fn backlog_hides_nothing(server: &Front, tab: &mut Tab) -> Result<(), Box<dyn Error>> {
    let builds: String =
        (0..330).map(|n| format!("pvc/work-{n} @ci owners=[cm/build-{0}#b{0}]\n", n / 3)).collect();
    server.with(|server| server.load(Timestamp::now(), &builds))?;
    tab.wait_for("held", "11 more are not listed")?;
    tab.wait_until(
        "the database is first",
        "document.querySelector('.holds li').textContent.includes('postgres')",
    )?;
    tab.screenshot("backlog")?;
    tab.enter("namespace", "billing")?;
    tab.wait_for_count(".holds li", 1)?;
    tab.enter("namespace", "quiet")?;
    tab.wait_for("quiet", "No namespace quiet is known.")?;
    tab.wait_for_absence("Nothing is stuck|No deletion is held")
}

/// An observer knows neither whether Rook runs, nor anything about an owner that it may not read.
pub fn without_opinion() -> Result<(), Box<dyn Error>> {
    let world = "cm/monitors @shop finalizers=[cephcluster.ceph.rook.io] deleting
        pvc/unbound @shop finalizers=[example.com/hold] deleting
        secret/hidden @shop
        cm/healthy @shop owners=[secret/hidden]";
    let mut server = ApiServer::started_at(1, Timestamp::now());
    server.load(Timestamp::now(), world)?;
    let forbidden = Effect::Status {
        code: 403,
        reason: "Forbidden".into(),
        message: "forbidden".into(),
        retry_after_s: None,
    };
    server.faults.push(FaultRule::new("*/secrets*", forbidden));
    let server = Front::start(server)?;
    let directory = Directory::new("play-browser")?;
    let collector = Collector::start_with(
        &server.url(),
        directory.path(),
        &["--dry-run", "--gc-ignored-resources=secrets"],
    )?;
    let mut tab = Tab::open(directory.path(), &format!("http://127.0.0.1:{}/ui", collector.port))?;
    tab.wait_for("verdict", "could not be checked")?;
    tab.wait_for("quiet", "The objects that are read have no other problem.")?;
    tab.click("waiting", "cephcluster.ceph.rook.io")?;
    tab.wait_for("waiting", "kubectl gc why configmap/monitors -n shop")?;
    tab.wait_for("savable", "Claim shop/unbound")?;
    tab.wait_until(
        "the page has no advice of its own",
        "!/on purpose|be saved|kubectl patch/.test(document.body.textContent)",
    )
}

//! The page of `kubectl gc ui` without fresh evidence: it says so, and keeps its warnings.

use std::error::Error;
use std::mem;
use std::net::Ipv4Addr;

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request, Timestamp};
use serde_json::json;

use super::past::{VOLUME, stuck_cluster};
use super::tab::Tab;
use super::ui::Ui;
use crate::collector::Collector;
use crate::directory::Directory;

const UNKNOWN: &str = "The present state is unknown";
const COMMANDS_NAME_PROD: &str = "[...document.querySelectorAll('.command code')].every((it) => it.textContent.includes(' --context=prod'))";

fn refusal(path: &str, code: u16, reason: &str) -> FaultRule {
    let effect = Effect::Status { code, reason: reason.into(), message: reason.into(), retry_after_s: None };
    FaultRule::new(path, effect)
}

/// The API server stops while a claim is about to lose its disk. Afterwards, the user keeps the disk.
pub fn of_api_server() -> Result<(), Box<dyn Error>> {
    let server = Front::start(stuck_cluster()?)?;
    let directory = Directory::new("play-api-server")?;
    let (_ui, url) = Ui::start_with(&server.url(), directory.path(), &["--context=prod"])?;
    let mut tab = Tab::open(directory.path(), &url)?;
    tab.wait_for(
        "savable",
        &format!(
            "kubectl gc undo persistentvolumeclaim/orders -n shop {}",
            Ui::cluster_flags(directory.path(), "prod")
        ),
    )?;
    tab.wait_for("savable", "Will be destroyed")?;
    tab.wait_for("waiting", "At stake")?;
    tab.wait_until("all commands name the context", COMMANDS_NAME_PROD)?;

    // gc-daemon notices a frozen server only with TLS, which the simulator lacks. So this one stops.
    let port = server.address().port();
    let data = stop(server);
    tab.wait_for("verdict", UNKNOWN)?;
    tab.wait_for("savable", "as of")?;
    tab.wait_for("verdict", "1 claim is being deleted and its data will be destroyed.")?;
    tab.wait_for("savable", "Will be destroyed")?;
    tab.wait_for("waiting", "At stake")?;
    tab.wait_for_absence("no other problem")?;
    tab.screenshot("outage")?;
    let server = Front::start_on(data, port)?;
    tab.wait_for_absence("state is unknown|not read|cannot be read")?;

    let retain = json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}});
    server.with(|server| server.handle(Timestamp::now(), &Request::merge_patch(VOLUME, &retain)));
    tab.wait_for("savable", "Disk is kept")?;
    tab.wait_for("verdict", "1 claim is being deleted and 1 disk is kept.")?;
    tab.wait_for_absence("ill be destroyed|At stake")?;
    tab.screenshot("kept")
}

/// Returns the data of the server.
fn stop(server: Front) -> ApiServer {
    let mut silent = ApiServer::started_at(1, Timestamp::now());
    silent.faults.push(FaultRule::new("*", Effect::CutBefore));
    let data = server.with(|server| {
        server.close_all_watches();
        mem::replace(server, silent)
    });
    drop(server);
    data
}

/// `ui` forwards to a gc-daemon. The history fails for a while, then the port-forward hangs, and then `ui` ends.
pub fn of_port_forward() -> Result<(), Box<dyn Error>> {
    let server = Front::start(cluster_with_daemon()?)?;
    let directory = Directory::new("play-port-forward")?;
    let flags = ["--leader-elect=false", "--cascade-limit=1"];
    let collector = Collector::start_with(&server.url(), directory.path(), &flags)?;
    server.forward_ports_to((Ipv4Addr::LOCALHOST, collector.port).into());
    let (ui, url) = Ui::start_with(&server.url(), directory.path(), &["--context=prod"])?;

    server.with(|server| {
        server.faults = vec![refusal("/api", 403, "Forbidden"), refusal("/apis", 403, "Forbidden")];
    });
    let mut tab = Tab::open(directory.path(), &url)?;
    tab.wait_for("quiet", "The API server's past was not read")?;
    server.with(|server| server.faults.clear());
    tab.wait_for_count("#verdict[data-level=good]", 1)?;
    tab.wait_for("quiet", "Nothing is stuck.")?;

    // A stopped process accepts connections and says nothing, like a port-forward that hangs.
    collector.signal("STOP")?;
    tab.wait_for("verdict", "or its port-forward, does not answer")?;
    tab.wait_for_count("#verdict[data-level=unknown]", 1)?;
    tab.wait_for_absence("othing is stuck")?;
    tab.screenshot("hanging")?;
    collector.signal("CONT")?;

    // The deletion is too young for gc-daemon to count it, but its row is not green.
    let delete =
        |path| server.with(|server| server.handle(Timestamp::now(), &Request::new(Method::Delete, path)));
    delete("/api/v1/namespaces/shop/configmaps/kept");
    tab.wait_for("waiting", "Unclear")?;
    tab.wait_for("verdict", "Garbage is collected, but 1 object is still terminating")?;
    delete("/apis/apps/v1/namespaces/shop/deployments/web");
    tab.wait_for("held", "kubectl gc held keep shop/")?;
    // The history can join the two deletions in one row.
    tab.wait_for("deletions", "kubectl gc undo ")?;
    tab.wait_until("all commands name the context", COMMANDS_NAME_PROD)?;
    tab.wait_for_absence(UNKNOWN)?;

    drop(ui);
    tab.wait_for("verdict", "has ended")?;
    tab.wait_for("verdict", "1 deletion is held")?;
    tab.wait_for("remedy", &format!("kubectl gc ui {}", Ui::cluster_flags(directory.path(), "prod")))?;
    tab.wait_for_absence("Failed to fetch")?;
    tab.screenshot("ended")
}

fn cluster_with_daemon() -> Result<ApiServer, Box<dyn Error>> {
    let mut server = ApiServer::started_at(1, Timestamp::now());
    let world = "deploy/web @shop
        cm/first @shop owners=[deploy/web]
        cm/second @shop owners=[deploy/web]
        cm/kept @shop finalizers=[example.com/hold]
        pod/gc-daemon @kube-system";
    server.load(Timestamp::now(), world)?;
    let pod = "/api/v1/namespaces/kube-system/pods/gc-daemon";
    for request in [
        Request::merge_patch(pod, &json!({"metadata": {"labels": {"app.kubernetes.io/name": "gc-daemon"}}})),
        Request::merge_patch(&format!("{pod}/status"), &json!({"status": {"phase": "Running"}})),
    ] {
        server.handle(Timestamp::now(), &request);
    }
    Ok(server)
}

/// A tenant's `ui` reads one namespace, and knows nothing about another.
pub fn of_permissions() -> Result<(), Box<dyn Error>> {
    let mut server = ApiServer::started_at(1, Timestamp::now());
    server
        .load(Timestamp::now(), "cm/own @team-a\ncm/held @team-b finalizers=[example.com/hold] deleting")?;
    for path in ["/api/v1/pods", "/api/v1/configmaps", "*/namespaces/team-b/*"] {
        server.faults.push(refusal(path, 403, "Forbidden"));
    }
    let server = Front::start(server)?;
    let directory = Directory::new("play-tenant")?;
    let (_ui, url) = Ui::start_with(&server.url(), directory.path(), &["--namespace=team-a"])?;
    let mut tab = Tab::open(directory.path(), &url)?;
    tab.wait_for("quiet", "No stuck object was seen")?;
    tab.enter("namespace", "team-b")?;
    tab.wait_for("verdict", "The state of team-b is unknown, because only the namespace team-a is read.")?;
    tab.wait_for_count("#verdict[data-level=unknown]", 1)?;
    tab.wait_for_absence("stuck|seen in team-b")?;
    tab.screenshot("other-team")
}

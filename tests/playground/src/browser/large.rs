//! The live page in a cluster with 100,000 pods.

use std::error::Error;
use std::thread;
use std::time::{Duration, Instant};

use gc_client::{Client, Config, Options};
use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Method, Request, Timestamp};

use super::tab::{STEP_DEADLINE, Tab};
use crate::collector::Collector;
use crate::directory::Directory;

const PODS: usize = 100_000;
const PODS_PER_SET: usize = 100;
/// The initial objects. A ClusterRole's name may contain HTML tags, which the page must escape.
const WORLD: &str = "clusterrole/<b>role<b>
    clusterrole/example-dependent owners=[clusterrole/<b>role<b>]
    svc/frontend @shop finalizers=[service.kubernetes.io/load-balancer-cleanup] deleting
    deploy/web @shop
";

pub fn run() -> Result<(), Box<dyn Error>> {
    let directory = Directory::new("play-browser")?;
    let mut server = ApiServer::started_at(1, Timestamp::now());
    server.load(Timestamp::now(), WORLD)?;
    let sets = PODS / PODS_PER_SET;
    for set in 0..sets {
        server.load(Timestamp::now(), &format!("rs/web-{set} @shop owners=[deploy/web]"))?;
        // Pass the owner's UID explicitly. Otherwise the server would search all ReplicaSets for each Pod.
        let owner = server.object("replicasets.apps", "shop", &format!("web-{set}")).unwrap_or_default();
        let uid = owner["metadata"]["uid"].as_str().ok_or("the ReplicaSet has no UID")?;
        for pod in 0..PODS_PER_SET {
            server
                .load(Timestamp::now(), &format!("pod/web-{set}-{pod} @shop owners=[rs/web-{set}#{uid}]"))?;
        }
    }
    let server = Front::start(server)?;
    let collector = Collector::start(&server.url(), directory.path())?;
    let mut tab = Tab::open(directory.path(), &format!("http://127.0.0.1:{}/ui", collector.port))?;
    tab.wait_for("verdict", "Garbage is collected, but 1 object is still terminating")?;
    tab.click("waiting", "service.kubernetes.io/load-balancer-cleanup")?;
    tab.wait_for("waiting", "Service shop/frontend")?;
    tab.enter("text", "example-dependent")?;
    // If the page did not escape the name, its tags would be missing from `textContent`.
    tab.wait_for("relatives", "<b>role<b>")?;
    tab.enter("text", "deployment web")?;
    tab.wait_for("relatives", &format!("{} more", sets - 10))?;
    tab.wait_for_count(".graph a", 50)?;
    let delete = Request::new(Method::Delete, "/apis/apps/v1/namespaces/shop/replicasets/web-7");
    server.with(|server| server.handle(Timestamp::now(), &delete));
    tab.wait_for("deletions", &format!("{} objects", PODS_PER_SET + 1))?;
    tab.wait_for("relatives", &format!("{} more", sets - 11))?;
    tab.wait_until("the graph keeps its position", "document.querySelector('.graph').scrollTop > 0")?;
    // A search is not updated, and it finds a deleted Pod until the watch has reported the deletion.
    wait_until_not_found(&collector, "web-7-42")?;
    tab.enter("text", "web-7-42")?;
    tab.wait_for("found", "because ReplicaSet shop/web-7 was deleted")?;
    tab.enter("text", "replicaset web-420")?;
    tab.wait_for("relatives", "web-420-")?;
    tab.screenshot("large")?;
    drop(collector);
    tab.wait_for("verdict", "the program that serves this page has ended")?;
    Ok(())
}

/// Waits until gc-daemon's graph has no object with `name`.
fn wait_until_not_found(collector: &Collector, name: &str) -> Result<(), Box<dyn Error>> {
    let client =
        Client::new(&Config::plain(&format!("http://127.0.0.1:{}", collector.port)), &Options::default())?;
    let (path, start) = (format!("/ui/search?text={name}"), Instant::now());
    while String::from_utf8_lossy(&client.send(&gc_client::Request::get(&path, ""))?.body).contains(name) {
        if STEP_DEADLINE < start.elapsed() {
            return Err(format!("{path} still finds the object").into());
        }
        thread::sleep(Duration::from_millis(200));
    }
    Ok(())
}

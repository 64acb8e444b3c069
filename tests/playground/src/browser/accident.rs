//! The live page after an accident: 50 databases were deleted, some with very long names.

use std::error::Error;

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Method, Request, Timestamp};

use super::tab::Tab;
use crate::collector::Collector;
use crate::directory::Directory;

const DATABASES: usize = 50;
const LIMIT: &str = "--cascade-limit=persistentvolumeclaims=2";
/// As long as a namespace's name can be.
const LONG_NAMESPACE: &str = "team-payments-settlement-reconciliation-production-eu-central-1";
const WORLD: &str = "deploy/web @shop
    rs/web-6d4cf56db6 @shop owners=[deploy/web]
    svc/frontend @shop finalizers=[service.kubernetes.io/load-balancer-cleanup,example.com/dns] deleting
    cm/orders-settings @shop
    secret/orders-credentials @shop owners=[cm/orders-settings]
";

/// Whether the page fits the window, and no box of the graph cuts off its text or covers another box.
const FITS: &str = "[document.documentElement, document.querySelector('.graph')]
    .every((it) => it.scrollWidth <= it.clientWidth) &&
    [...document.querySelectorAll('.box')].every((box, index, all) =>
        box.scrollWidth <= box.clientWidth && box.scrollHeight <= box.clientHeight && all.slice(0, index).every((it) =>
            it.offsetLeft != box.offsetLeft || it.offsetTop + it.offsetHeight <= box.offsetTop ||
            box.offsetTop + box.offsetHeight <= it.offsetTop))";
const GRAPH_IS_IN_VIEW: &str =
    "{ const box = document.querySelector('.box.selected')?.getBoundingClientRect();
    0 <= box?.top && box.bottom <= innerHeight }";
const GRAPH_FILLS_PANEL: &str = "{ const graph = document.querySelector('.graph');
    [...graph.querySelectorAll('.box')].some((it) => graph.clientWidth - it.offsetLeft - it.offsetWidth < 5) }";

/// The namespace and the name of a database, and the number of its claims.
fn database(number: usize) -> (&'static str, String, usize) {
    match number {
        0 => ("shop", "orders".into(), 5),
        1 => (LONG_NAMESPACE, "ledger.settlement.reconciliation.".repeat(6) + "primary", 3),
        _ if number.is_multiple_of(2) => ("tenants", format!("postgres-{number}"), 3),
        _ => (LONG_NAMESPACE, format!("postgres-ledger-reconciliation-read-replica-{number}"), 3),
    }
}

/// The fields are dropped in this order.
struct Accident {
    tab: Tab,
    collector: Collector,
    _server: Front,
    _directory: Directory,
}

/// Starts gc-daemon with `flags`, opens its page, and deletes the databases and a Deployment.
fn start(flags: &[&str]) -> Result<Accident, Box<dyn Error>> {
    let mut world = WORLD.to_owned();
    for pod in 0..30 {
        world += &format!("pod/web-6d4cf56db6-{pod} @shop owners=[rs/web-6d4cf56db6]\n");
    }
    for (namespace, name, claims) in (0..DATABASES).map(database) {
        world += &format!("deploy/{name} @{namespace}\nrs/{name}-1 @{namespace} owners=[deploy/{name}]\n");
        world += &format!("pod/{name}-1-a @{namespace} owners=[rs/{name}-1]\n");
        for claim in 0..claims {
            world += &format!("pvc/data-{name}-{claim} @{namespace} owners=[deploy/{name}]\n");
        }
    }
    world += "pod/orders-1-b @shop owners=[rs/orders-1] finalizers=[example.com/flush-to-disk] deleting";
    let mut server = ApiServer::started_at(1, Timestamp::now());
    server.load(Timestamp::now(), &world)?;
    let (server, directory) = (Front::start(server)?, Directory::new("play-browser")?);
    let collector = Collector::start_with(&server.url(), directory.path(), flags)?;
    let mut tab = Tab::open(directory.path(), &format!("http://127.0.0.1:{}/ui", collector.port))?;
    // The Service has two finalizers, and counts once.
    tab.wait_for("verdict", "2 objects are still terminating")?;
    for (namespace, name, _) in (0..DATABASES).map(database).chain([("shop", "web".into(), 0)]) {
        let path = format!("/apis/apps/v1/namespaces/{namespace}/deployments/{name}");
        server.with(|server| server.handle(Timestamp::now(), &Request::new(Method::Delete, &path)));
    }
    Ok(Accident { tab, collector, _server: server, _directory: directory })
}

pub fn with_holds() -> Result<(), Box<dyn Error>> {
    let Accident { tab, collector, .. } = &mut start(&[LIMIT])?;
    tab.wait_for("about", "play (http://127.0.0.1:")?;
    tab.wait_for("verdict", "50 deletions are held")?;
    holds(tab)?;
    causes(tab)?;
    tab.click("held", "deployment.apps/ledger.")?;
    tab.wait_for("relatives", "data-ledger.")?;
    for (width, scheme) in [(1200, "dark"), (390, "dark"), (390, "light"), (1200, "light")] {
        tab.set_screen(width, scheme)?;
        tab.wait_until(&format!("the page fits {width} pixels"), FITS)?;
        tab.screenshot(&format!("holds-{width}-{scheme}"))?;
    }
    tab.click("held", "Show the first")?;
    namespace_filter(tab)?;
    tab.navigate(&format!("http://127.0.0.1:{}/ui?cluster=prod-eu&namespace=shop", collector.port))?;
    tab.wait_for("about", "prod-eu")?;
    tab.wait_for_count(".holds li", 1)?;
    tab.enter("namespace", "")?;
    tab.click("held", "deployment.apps/orders")?;
    tab.click("deletions", "Deployment web")?;
    tab.wait_for("deletions", "Show more")?;
    tab.screenshot("overview")
}

/// The largest hold comes first, and leads to the graph of its objects.
fn holds(tab: &mut Tab) -> Result<(), Box<dyn Error>> {
    tab.wait_for_count("#first .holds li", 5)?;
    tab.wait_for("savable", "50 held deletions have data")?;
    tab.wait_for("held", "deployment.apps/orders in shop7 objects: 5 persistentvolumeclaims")?;
    tab.wait_until(
        "the largest is first",
        "document.querySelector('.holds li').textContent.includes('orders')",
    )?;
    tab.wait_for("held", "kubectl gc held keep shop/")?;
    tab.wait_for("held", "kubectl gc held confirm shop/")?;
    tab.click("held", "Show all 50")?;
    tab.wait_for_count(".holds .command", 2 * DATABASES)?;
    tab.click("held", "deployment.apps/orders")?;
    tab.wait_for_count(".box.held", 7)?;
    tab.wait_for("relatives", "waits for example.com/flush-to-disk")?;
    tab.wait_until("the graph fills its panel", GRAPH_FILLS_PANEL)?;
    // This link is far below the graph. The second click does not change the address.
    tab.click("waiting", "service.kubernetes.io/load-balancer-cleanup")?;
    for _ in 0..2 {
        tab.click("waiting", "Show its owners and dependents")?;
        tab.wait_for("relatives", "waits for service.kubernetes.io/load-balancer-cleanup")?;
        tab.wait_until("the graph is in view", GRAPH_IS_IN_VIEW)?;
    }
    // An object whose owner exists is not held.
    tab.enter("text", "orders-credentials")?;
    tab.wait_for("relatives", "orders-settings")?;
    tab.wait_for_count(".box.held", 0)
}

/// A cause lists what it took along, and a search finds these objects.
fn causes(tab: &mut Tab) -> Result<(), Box<dyn Error>> {
    tab.wait_for("deletions", "82 objects")?;
    // Like `kubectl gc deleted`, the count leaves out the cause itself.
    tab.wait_until("31 objects went with web", "document.querySelector('td.count').textContent == 31")?;
    tab.click("deletions", "Deployment web")?;
    tab.wait_for("deletions", "ReplicaSet shop/web-6d4cf56db6")?;
    tab.click("deletions", "Show more")?;
    tab.wait_for_count(".along li", 31)?;
    tab.enter("text", "6d4cf56db6-17")?;
    tab.wait_for("found", "Pod shop/web-6d4cf56db6-17")?;
    tab.wait_for("found", "because Deployment shop/web was deleted")
}

fn namespace_filter(tab: &mut Tab) -> Result<(), Box<dyn Error>> {
    tab.enter("namespace", "tenants")?;
    tab.wait_for("held", "Show all 24")?;
    tab.wait_for("quiet", "Nothing is stuck in tenants")?;
    tab.wait_for("deletions", "24 objects in tenants")?;
    tab.wait_for_count("#deletions .command", 10)?;
    tab.click("deletions", "Show all")?;
    tab.wait_for_count("#deletions .command", 24)?;
    tab.click("deletions", "Show the first rows")?;
    tab.wait_for("found", "No object in tenants with this name was found")?;
    tab.wait_for("verdict", "50 deletions are held and 2 objects are still terminating")?;
    tab.enter("namespace", "shop")?;
    tab.wait_for("waiting", "Service shop/frontend")?;
    tab.wait_for("deletions", "33 objects in shop")?;
    tab.wait_for_count(".along li", 31)?;
    tab.screenshot("namespace")
}

/// A dry run holds nothing, so the page must not say so, and must not offer `kubectl gc held`.
pub fn in_dry_run() -> Result<(), Box<dyn Error>> {
    let Accident { tab, .. } = &mut start(&[LIMIT, "--dry-run"])?;
    tab.wait_for("h-held", "Would have held")?;
    tab.wait_for("held", "Show all 50")?;
    tab.wait_for_count("#last .holds li", 5)?;
    tab.wait_for("verdict", "2 objects are still terminating. gc-daemon only observes.")?;
    tab.enter("text", "data-orders-0")?;
    tab.wait_for("relatives", "does not exist")?;
    tab.wait_for_count(".box.held", 0)?;
    tab.wait_until(
        "no command for holds",
        "!/gc held|gc deleted|annotate|is held|are held/.test(document.body.textContent)",
    )?;
    tab.screenshot("dry-run")
}

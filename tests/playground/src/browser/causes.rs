//! The table of causes on the page of `kubectl gc ui`, with 205 terminating objects.

use std::error::Error;

use gc_tests::http::Front;
use gc_tests::sim::{Method, Request, Timestamp};
use serde_json::json;

use super::tab::Tab;
use super::teams;
use super::ui::Ui;
use crate::directory::Directory;

const FIX: &str = "kubectl scale deployment.apps/keda-operator -n keda --replicas=1";
const ROWS_FIT_A_LAPTOP: &str =
    "document.querySelector('.causes').getBoundingClientRect().bottom + scrollY <= 768";
const FITS: &str = "document.documentElement.scrollWidth <= document.documentElement.clientWidth";
/// `innerText` leaves out what is folded.
const RISKS_ARE_FOLDED: &str = "{ const list = document.getElementById('waiting');
    const risky = /gc release|kubectl delete/;
    risky.test(list.textContent) && !risky.test(list.innerText) }";

pub fn run() -> Result<(), Box<dyn Error>> {
    let server = Front::start(teams::cluster()?)?;
    server.with(|server| server.handle(Timestamp::now(), &Request::new(Method::Delete, teams::CLAIM)));
    let directory = Directory::new("play-browser")?;
    let (_ui, url) = Ui::start(&server.url(), directory.path())?;
    let mut tab = Tab::open(directory.path(), &url)?;
    tab.wait_for("savable", "Volume of team-3/ordersWill be destroyed")?;
    tab.wait_for("waiting", "Stuckfinalizer.keda.shKEDA is scaled to zero3012 d")?;
    tab.wait_for("waiting", "Still in use")?;
    tab.wait_for_count(".cause", 10)?;
    tab.wait_until("all rows fit one screen", ROWS_FIT_A_LAPTOP)?;
    tab.wait_until("the page names no gc-daemon", "!document.body.innerText.includes('gc-daemon')")?;

    copy_with_keyboard(&mut tab, &format!("{FIX} {}", Ui::cluster_flags(directory.path(), "play")))?;
    tab.screenshot("causes")?;
    ask_about_object(&mut tab)?;
    filter(&mut tab)?;
    back_and_forward(&mut tab)?;

    // The row goes when the metadata shows that, whenever the next search is due.
    let account = "/api/v1/namespaces/team-7/serviceaccounts/deployer-7";
    let release = Request::merge_patch(account, &json!({"metadata": {"finalizers": null}}));
    server.with(|server| server.handle(Timestamp::now(), &release));
    tab.wait_for_count(".cause", 8)
}

fn copy_with_keyboard(tab: &mut Tab, command: &str) -> Result<(), Box<dyn Error>> {
    tab.focus("at-stake")?;
    tab.press("Tab")?;
    tab.press("Enter")?;
    tab.wait_for("waiting", command)?;
    tab.wait_until("the release is folded", RISKS_ARE_FOLDED)?;
    tab.press("Tab")?;
    tab.press("Enter")?;
    tab.wait_for_clipboard(command)
}

fn ask_about_object(tab: &mut Tab) -> Result<(), Box<dyn Error>> {
    tab.click("waiting", "ScaledObject team-1/worker-11")?;
    tab.wait_for("waiting", "scaledobject.keda.sh/worker-11 -n team-1 has been terminating for 12d")?;
    tab.wait_until(
        "the answer names no other object",
        r"document.querySelector('.object').textContent.match(/worker-\d+/g).every((it) => it == 'worker-11')",
    )?;
    for (width, scheme) in [(390, "dark"), (1200, "light")] {
        tab.set_screen(width, scheme)?;
        tab.wait_until(&format!("the page fits {width} pixels"), FITS)?;
        tab.screenshot(&format!("causes-{width}-{scheme}"))?;
    }
    Ok(())
}

fn filter(tab: &mut Tab) -> Result<(), Box<dyn Error>> {
    tab.wait_for("deletions", "Deployment legacy and 9 morein 10 namespaces")?;
    tab.enter("namespace", "team-7")?;
    tab.wait_for("deletions", "kubectl gc undo deployment.apps/legacy -n team-7")?;
    tab.wait_for("waiting-count", "20 objects in team-7 · causes as of")?;
    tab.wait_for_count(".cause", 9)?;
    for _ in 0..8 {
        tab.click_first(".cause [aria-expanded=false]")?;
    }
    tab.wait_for_count(".details", 9)?;
    tab.wait_for("waiting", "kubectl delete --force --grace-period=0 pod/web -n team-7")?;
    tab.wait_for("waiting", "when it finishes its other deletions too; to see their datakubectl gc stuck")?;
    tab.wait_until("all risky steps are folded", RISKS_ARE_FOLDED)?;
    tab.wait_until("no other namespace is named", "!/team-[^7]/.test(document.body.textContent)")?;
    tab.screenshot("causes-team-7")
}

/// The field, the rows, the graph and the links follow the address.
fn back_and_forward(tab: &mut Tab) -> Result<(), Box<dyn Error>> {
    tab.enter("namespace", "")?;
    tab.click("savable", "Volume of team-3/orders")?;
    tab.wait_for_count(".box.selected", 1)?;
    tab.enter("namespace", "team-7")?;
    tab.wait_for("waiting-count", "in team-7")?;
    tab.wait_for_count(".box", 0)?;
    tab.wait_for_count("a.json:not([href*='namespace=team-7'])", 0)?;

    tab.evaluate("history.back()")?;
    tab.wait_for("waiting-count", "205 objects · ")?;
    tab.wait_until("the field is empty", "document.getElementById('namespace').value === ''")?;
    tab.wait_for_count(".box.selected", 1)?;
    tab.wait_for_count("a.json[href*=namespace]", 0)?;
    tab.screenshot("back")?;

    tab.evaluate("history.forward()")?;
    tab.wait_for("waiting-count", "in team-7")?;
    tab.wait_until("the field has the filter", "document.getElementById('namespace').value === 'team-7'")?;
    tab.wait_for_absence("team-[^7]")
}

//! The page of `kubectl gc ui` while the cluster changes: each row has to follow.

use std::error::Error;
use std::time::Duration;

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request, Timestamp};
use serde_json::json;

use super::past::{VOLUME, stuck_cluster};
use super::tab::Tab;
use super::ui::Ui;
use crate::directory::Directory;

const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

fn send(server: &Front, request: &Request) {
    server.with(|server| {
        server.handle(Timestamp::now(), request);
        server.settle(Timestamp::now());
    });
}

/// The user keeps a disk. Then the list of PVs becomes too slow.
pub fn with_slow_volumes() -> Result<(), Box<dyn Error>> {
    let server = Front::start(stuck_cluster()?)?;
    let directory = Directory::new("play-slow-volumes")?;
    let (_ui, url) = Ui::start(&server.url(), directory.path())?;
    let mut tab = Tab::open(directory.path(), &url)?;
    tab.wait_for("savable", "Will be destroyed")?;
    send(
        &server,
        &Request::merge_patch(VOLUME, &json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}})),
    );
    tab.wait_for("savable", "Disk is kept")?;

    let delay = FaultRule::new("*/persistentvolumes", Effect::Delay(Duration::from_secs(7)));
    server.with(|server| server.faults.push(delay));
    tab.wait_for("savable", "as of")?;
    tab.wait_for("savable", "Disk is kept")?;
    tab.wait_for_absence("ill be destroyed")?;
    tab.screenshot("slow-volumes")
}

pub fn of_rows() -> Result<(), Box<dyn Error>> {
    let mut server = ApiServer::started_at(1, Timestamp::now());
    let spec = json!({
        "group": "example.com", "scope": "Namespaced", "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [{"name": "v1", "served": true, "storage": true}],
    });
    let definition = json!({"metadata": {"name": "widgets.example.com"}, "spec": spec});
    server.handle(Timestamp::now(), &Request::post(DEFINITIONS, &definition));
    server.settle(Timestamp::now());
    let plain = (0..30).map(|number| format!("cm/plain-{number} @shop\n"));
    let held = (0..3).map(|number| format!("secret/held-{number} @shop finalizers=[a.io/hold] deleting\n"));
    let world = String::from_iter(plain.chain(held)) + "widgets/w @team-a\nwidgets/w @team-b";
    server.load(Timestamp::now(), &world)?;
    let server = Front::start(server)?;
    let directory = Directory::new("play-rows")?;
    let (_ui, url) = Ui::start(&server.url(), directory.path())?;
    let mut tab = Tab::open(directory.path(), &url)?;

    tab.wait_for("waiting-count", "3 objects · causes as of")?;
    let release = json!({"metadata": {"finalizers": null}});
    send(&server, &Request::merge_patch("/api/v1/namespaces/shop/secrets/held-0", &release));
    tab.wait_for("waiting-count", "2 objects")?;
    if tab.evaluate("document.querySelector('.cause .size').textContent")? != "2" {
        return Err("the row does not have the count of its heading".into());
    }

    for number in 0..30 {
        send(
            &server,
            &Request::new(Method::Delete, &format!("/api/v1/namespaces/shop/configmaps/plain-{number}")),
        );
    }
    tab.wait_until(
        "one row has them all",
        "/ and (29|3.) more/.test(document.getElementById('deletions').textContent)",
    )?;
    tab.wait_for_absence("Other deletions|more deletion")?;
    tab.screenshot("thirty")?;

    send(&server, &Request::new(Method::Delete, &format!("{DEFINITIONS}/widgets.example.com")));
    tab.enter("namespace", "team-a")?;
    tab.wait_for(
        "deletions",
        "kubectl gc undo customresourcedefinition.apiextensions.k8s.io/widgets.example.com",
    )?;
    tab.wait_for("deletions", "also restores what went with it in other namespaces")?;
    tab.screenshot("definition")?;

    // An answer of the past from before a restart of `ui` does not extend the period of the new journal.
    tab.evaluate(
        "import(new URL('past.js', document.querySelector('script[src]').src)).then(({ coveredSince }) => {
            const [first, read, restart] = [1, 2, 3].map((hour) => new Date(hour * 3600000));
            const journal = { since: first.toISOString(), completeSince: restart.toISOString() };
            window.isCoveredFromRestart = coveredSince(journal, { since: first.toISOString(), readAt: +read }) === +restart;
        })",
    )?;
    tab.wait_until("the period begins at the restart", "window.isCoveredFromRestart === true")
}

//! The live page on the secure port, where it asks for a token.

use std::error::Error;

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Timestamp};
use serde_json::{Value, json};

use super::tab::Tab;
use crate::collector::{Collector, free_port};
use crate::directory::Directory;

const FORM: &str = "#login:not([hidden])";
/// Keeps the text that a link would show in a new tab.
const CATCH_NEW_TAB: &str = "URL.createObjectURL = (blob) => blob;
    window.open = async (blob) => { window.opened = await blob.text(); }";

fn answer(resource: &str, status: &Value) -> FaultRule {
    FaultRule::new(&format!("*/{resource}"), Effect::Json(json!({ "status": status })))
}

fn user(name: &str) -> FaultRule {
    answer("tokenreviews", &json!({"authenticated": true, "user": {"username": name}}))
}

fn no_user() -> FaultRule {
    answer("tokenreviews", &json!({"authenticated": false}))
}

fn access(is_allowed: bool) -> FaultRule {
    answer("subjectaccessreviews", &json!({ "allowed": is_allowed }))
}

pub fn run() -> Result<(), Box<dyn Error>> {
    let mut server = ApiServer::started_at(1, Timestamp::now());
    server.load(Timestamp::now(), "cm/payroll @finance finalizers=[example.com/hold] deleting")?;
    let server = Front::start(server)?;
    let directory = Directory::new("play-sign-in")?;
    let port = free_port()?;
    let flags = ["--dry-run", "--bind-address=127.0.0.1", &format!("--secure-port={port}")];
    let _collector = Collector::start_with(&server.url(), directory.path(), &flags)?;
    let mut tab = Tab::open(directory.path(), &format!("https://127.0.0.1:{port}/ui"))?;
    tab.wait_for("verdict", "Sign in to see this page.")?;
    let set_reviews = |rules: Vec<FaultRule>| server.with(|server| server.faults = rules);

    set_reviews(vec![no_user()]);
    tab.enter("token", "wrong")?;
    tab.wait_for("verdict", "the API server does not accept this token")?;
    tab.wait_for_count(FORM, 1)?;

    set_reviews(vec![user("guest"), access(false)]);
    tab.enter("token", "of-guest")?;
    tab.wait_for("verdict", "may not get /ui/events")?;
    tab.wait_for_count(FORM, 1)?;
    tab.screenshot("no-rights")?;

    set_reviews(vec![user("admin"), access(true)]);
    tab.enter("token", "of-admin")?;
    tab.click("waiting", "example.com/hold")?;
    tab.wait_for("waiting", "kubectl gc why configmap/payroll -n finance")?;
    tab.enter("text", "payroll")?;
    tab.wait_for("relatives", "payroll")?;
    tab.evaluate(CATCH_NEW_TAB)?;
    tab.click_first("a.json[href^='/ui/stuck']")?;
    tab.wait_until("the link has the token", "window.opened?.includes('payroll')")?;

    // gc-daemon remembers a token for ten seconds.
    set_reviews(vec![no_user()]);
    tab.wait_for_count(FORM, 1)?;
    tab.wait_for_absence("payroll|finance")?;
    tab.screenshot("revoked")?;

    // This user may open the page, and list nothing.
    server.before_each_request(|server, request| {
        server.faults = vec![user("tenant"), access(String::from_utf8_lossy(&request.body).contains("/ui/"))];
    });
    tab.enter("token", "of-tenant")?;
    tab.wait_for("waiting", "1 not shown, because you have no permission")?;
    tab.wait_for_absence("payroll|finance")?;
    tab.enter("text", "ledger")?;
    tab.wait_for("found", "Only what you may list was searched")?;
    tab.enter("namespace", "finance")?;
    tab.wait_for("quiet", "You may not list everything in finance")?;
    tab.screenshot("forbidden")
}

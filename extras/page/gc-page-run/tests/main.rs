//! Tests of the live page's files and data. The browser tests are in tests/playground.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

use std::sync::Arc;

use expect_test::expect;
use gc_api::MetaRef;
use gc_client::{Client, Config, Options};
use gc_core::State;
use gc_graph::SourceId;
use gc_journal_run::JournalPart;
use gc_page_run::LivePage;
use gc_serve::{Routes, Viewer, parse_query};
use gc_telemetry::sources::Sources;
use gc_threads::lock;
use serde_json::Value;

fn sources() -> Sources {
    Sources::new(State::new(gc_core::Options::default()))
}

fn page_of(sources: Sources) -> LivePage {
    let journal = JournalPart::start(&sources, None).unwrap().journal;
    let config = Config::plain("http://127.0.0.1:1");
    let client = Client::new(&config, &Options::default()).unwrap();
    LivePage::new(sources, journal, Arc::default(), &config, client)
}

fn page() -> LivePage {
    page_of(sources())
}

/// The whole response.
fn get(page: &LivePage, target: &str) -> String {
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let answer = page.file(path).or_else(|| page.page(path, &parse_query(query), &Viewer::Unrestricted));
    String::from_utf8(answer.expect(target).to_bytes()).unwrap()
}

#[test]
fn r14_r13_no_data_is_a_public_file() {
    let page = page();
    for path in ["/ui", "/ui/page.js", "/ui/page.css"] {
        assert!(page.file(path).is_some(), "{path}");
    }
    for name in ["events", "status", "stuck", "deletions", "search", "relatives", "journal", "deleted"] {
        let path = format!("/ui/{name}");
        assert!(page.file(&path).is_none() && get(&page, &path).starts_with("HTTP/1.1 200 "), "{path}");
    }
}

#[test]
fn r14_live_page_has_a_strict_policy() {
    let page = get(&page(), "/ui").replace('\r', "");
    let (head, page) = page.split_once("\n\n").unwrap();
    let policy = head.lines().find(|line| line.starts_with("Content-Security-Policy: "));
    expect![[r#"
        Content-Security-Policy: default-src 'none';
        script-src 'self';
        style-src 'self';
        connect-src 'self';
        base-uri 'none';
        form-action 'none';
        frame-ancestors 'none';
        require-trusted-types-for 'script';
        trusted-types 'none'"#]]
    .assert_eq(&policy.unwrap().replace("; ", ";\n"));
    // The page must not use what its Content-Security-Policy forbids: inline scripts and styles, or other origins.
    for forbidden in ["<style", "style=", "onclick", "http:", "https:", "//"] {
        assert!(!page.contains(forbidden), "{forbidden}");
    }
}

#[test]
fn r14_script_never_creates_html() {
    let page = page();
    let mut script = String::new();
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/src/files")).unwrap();
    let names = files.map(|file| file.unwrap().path()).filter(|path| path.extension() == Some("js".as_ref()));
    let modules: Vec<String> = names.map(|path| path.file_name().unwrap().to_str().unwrap().into()).collect();
    assert!(modules.contains(&"page.js".into()));
    for module in modules {
        let answer = get(&page, &format!("/ui/{module}"));
        assert!(answer.contains("\r\nContent-Type: text/javascript"), "{module}");
        script += &answer;
    }
    let sinks =
        ["innerHTML", "outerHTML", "HTML(", "document.write", "eval(", "Function(", "Fragment(", "DOMParser"];
    for sink in sinks.into_iter().chain(["srcdoc", "javascript:", "trustedTypes", "localStorage", "cookie"]) {
        assert!(!script.contains(sink), "{sink}");
    }
}

#[test]
fn r14_parts_of_the_page_are_json() {
    let sources = sources();
    let meta = MetaRef { name: "<img src=x onerror=alert(1)>", uid: "u", ..MetaRef::default() };
    let observation = meta.observation(SourceId(0), "rbac.authorization.k8s.io/v1", "ClusterRole");
    lock(&sources.state).observe(&observation, &mut Vec::new());
    let page = page_of(sources);
    let mut actual = String::new();
    for path in ["/ui/search?text=img", "/ui/relatives?uid=u", "/ui/deletions"] {
        let answer = get(&page, path);
        assert!(answer.contains("\r\nContent-Type: application/json\r\n"), "{answer}");
        let mut json: Value = serde_json::from_str(answer.split_once("\r\n\r\n").unwrap().1).unwrap();
        // Remove the timestamp, which differs in each run.
        json.as_object_mut().and_then(|it| it.remove("since"));
        actual += &format!("{path}\n> {json}\n");
    }
    expect![[r#"
        /ui/search?text=img
        > [{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"ClusterRole","name":"<img src=x onerror=alert(1)>","namespace":"","uid":"u"}]
        /ui/relatives?uid=u
        > {"isComplete":true,"objects":[{"apiVersion":"rbac.authorization.k8s.io/v1","hiddenDependents":{},"hiddenOwners":0,"kind":"ClusterRole","level":0,"name":"<img src=x onerror=alert(1)>","namespace":"","owners":[],"state":"exists","uid":"u"}]}
        /ui/deletions
        > {"causeCount":0,"causes":[],"count":0,"minutes":[0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0]}
    "#]].assert_eq(&actual);
}

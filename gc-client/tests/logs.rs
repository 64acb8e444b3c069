//! Checks what the client and its dependencies log. A process has only one logger, so this is a separate test binary.

// A test fails by panicking.
#![allow(clippy::unwrap_used)]

mod support;

use std::fmt::Write as _;
use std::ops::ControlFlow;
use std::sync::Mutex;
use std::time::Duration;

use crossbeam_channel::never;
use gc_client::{Reflector, ReflectorOptions, Request, WatchEvent};
use support::pki::{Authority, data};
use support::{Reply, Scratch, Server, anonymous_client, config_maps, json, print_credential};

const EMPTY_LIST: &str = r#"{"kind":"ConfigMapList","metadata":{"resourceVersion":"9"},"items":[]}"#;
const CACHE_IS_BEHIND: &str = r#"{"kind":"Status","apiVersion":"v1","code":504,"reason":"Timeout",
    "message":"Timeout: Too large resource version: 9, current: 5"}"#;

struct Capture(Mutex<String>);

static CAPTURE: Capture = Capture(Mutex::new(String::new()));

impl log::Log for Capture {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &log::Record<'_>) {
        let _ = writeln!(self.0.lock().unwrap(), "{} {}", record.target(), record.args());
    }

    fn flush(&self) {}
}

fn capture_logs() {
    // This fails if another test has already set the logger.
    let _ = log::set_logger(&CAPTURE);
    log::set_max_level(log::LevelFilter::Trace);
}

#[test]
fn r2_no_secret_is_logged_at_any_level() {
    capture_logs();
    let scratch = Scratch::new();
    let (servers, clients) = (Authority::new("servers"), Authority::new("clients"));
    let leaf = clients.client();
    let tls = Server::tls(servers.server_config(&["127.0.0.1"], Some(&clients)), |_| json(401, "", "{}"));
    let plain = Server::plain(|_| json(401, "", "{}"));
    scratch.write("token", "s3cr3t");
    let basic = "username: u\npassword: s3cr3t";
    let plugin = scratch.plugin(&print_credential(r#"{"token":"s3cr3t"}"#));
    let over_tls = servers.cluster(&tls.url());
    let certificate = format!("token: s3cr3t\n{}", leaf.user());
    let over_plain = format!("server: {}", plain.url());
    let through_proxy = format!(
        "server: https://prod.example\ninsecure-skip-tls-verify: true\nproxy-url: http://u:s3cr3t@127.0.0.1:{}",
        plain.port()
    );
    let cases = [
        (&over_plain, "token: s3cr3t"),
        (&over_plain, "tokenFile: token"),
        (&over_plain, basic),
        (&over_plain, &plugin),
        (&over_tls, &certificate),
        (&through_proxy, "token: s3cr3t"),
    ];
    for (cluster, user) in cases {
        let client = scratch.client(cluster, user);
        // Ignore errors: failed requests produce the most log output to check.
        let _ = client.send(&Request::get("/version", ""));
        let _ = client.open("/watch", "", Duration::from_secs(5));
    }
    let logged = CAPTURE.0.lock().unwrap().clone();
    assert!(plain.seen().iter().any(|seen| seen.header("authorization") == "Bearer s3cr3t"));
    assert!(plain.seen().iter().any(|seen| seen.line.starts_with("CONNECT ")), "{:?}", plain.lines());
    assert!(tls.seen().iter().any(|seen| seen.client_certificate.is_some()));
    assert!(logged.contains("ureq"), "nothing of ureq was captured");
    assert!(logged.contains("insecure-skip-tls-verify is set"), "{logged}");
    assert!(logged.contains("gc_client::http GET /version: 401 after "), "-v 8 shows each request: {logged}");
    let encoded = data("u:s3cr3t");
    let key_line = leaf.key.lines().nth(1).unwrap();
    for secret in ["s3cr3t", &encoded, key_line] {
        let line = logged.lines().find(|line| line.contains(secret));
        assert_eq!(line, None, "a secret is in the log");
    }
}

/// Runs a reflector until the end of its first probe, which takes three seconds. The server answers the check of its
/// watch cache with `code` and `body`.
fn probe_slowly(code: u16, body: &'static str) {
    let list = || json(200, "", EMPTY_LIST);
    let server = Server::plain(move |seen| match seen.line.as_str() {
        line if line.contains("watch=true") => json(200, "", ""),
        line if line.contains("NotOlderThan") => json(code, "", body),
        line if line.ends_with("?limit=1") => Reply::Late(Duration::from_secs(3), Box::new(list())),
        _ => list(),
    });
    let client = anonymous_client(&server.url());
    Reflector::new(client, config_maps(), ReflectorOptions::default()).run(&never(), &mut |event| {
        let is_done = matches!(event, WatchEvent::Resumed | WatchEvent::Failed(_));
        if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    assert!(server.lines().iter().any(|line| line.contains("NotOlderThan")), "{:?}", server.lines());
}

#[test]
fn s5_only_a_stalled_watch_cache_is_logged() {
    capture_logs();
    let warning = "configmaps: the API server's watch cache is stalled";
    let warnings = || CAPTURE.0.lock().unwrap().matches(warning).count();
    probe_slowly(200, EMPTY_LIST);
    assert_eq!(warnings(), 0, "the server is slow, but its cache is up to date");
    probe_slowly(504, CACHE_IS_BEHIND);
    assert_eq!(warnings(), 1);
}

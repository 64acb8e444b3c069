//! How the daemon works with other programs: HTTP pages, signals, exit status, and servers that are not an API server.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::process::{Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use expect_test::{Expect, expect};
use gc_daemon::flags::Flags;
use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method};

use crate::process::{DEADLINE, Daemon, command, eventually, kubeconfig, write_kubeconfig};
use crate::world::{World, define_things, for_daemon, uid};

/// The time limit for a shutdown (R6).
const STOPS_WITHIN: Duration = Duration::from_secs(5);

#[test]
fn r2b_status_quotes_why_a_kind_is_not_listed() {
    let message = "the conversion webhook does not respond".to_owned();
    let broken = Effect::Status { code: 500, reason: "InternalError".into(), message, retry_after_s: None };
    let world = World::starting("", &[], |server| {
        define_things(server);
        server.faults.push(for_daemon(FaultRule::new("/apis/example.com/v1/things", broken)));
    });
    world.until("the status names the kind", |world| {
        let (code, page) = world.daemon.page("/status?format=json");
        let status: serde_json::Value = serde_json::from_str(&page).unwrap();
        let kinds = status["failingKinds"]["items"].as_array().unwrap();
        let things = kinds.iter().find(|kind| kind["name"] == "things.example.com");
        code == 200 && things.is_some_and(|it| it["message"].as_str().unwrap().contains("conversion webhook"))
    });
}

#[test]
fn r2_metrics_have_kube_controller_managers_names() {
    let world = World::new("cm/owner @ns\nsecret/child @ns owners=[cm/owner]");
    world.delete("cm/owner @ns", "Background");
    world.becomes(&expect![[""]]);
    world.settle();
    let (code, page) = world.daemon.page("/metrics");
    assert_eq!(code, 200);
    let mut names: Vec<&str> = Vec::new();
    for line in page.lines().filter(|line| !line.is_empty()) {
        if let Some(rest) = line.strip_prefix("# TYPE ") {
            names.push(rest);
        } else if !line.starts_with('#') {
            let (name, value) = line.rsplit_once(' ').unwrap();
            assert!(value.parse::<f64>().is_ok(), "{line}");
            assert!(!name.contains("child") && !name.contains("owner\""), "no object is a label: {line}");
        }
    }
    names.sort_unstable();
    expect![[r#"
        garbagecollector_controller_resources_sync_error_total counter
        gc_absence_unconfirmed_total counter
        gc_absent_owner_cache_entries gauge
        gc_cache_entries gauge
        gc_config_outdated gauge
        gc_deletes_total counter
        gc_dry_run_writes_total counter
        gc_events_dropped_total counter
        gc_failing_objects gauge
        gc_graph_bytes gauge
        gc_graph_nodes gauge
        gc_held_cascades gauge
        gc_journal_file_lost_entries_total counter
        gc_kind_synced gauge
        gc_kinds_missing gauge
        gc_large_cascades gauge
        gc_malformed_objects gauge
        gc_orphaning_owners_waiting gauge
        gc_requests_total counter
        gc_unanswering_resources gauge
        gc_watch_failures_total counter
        gc_watch_lag_seconds histogram
        gc_watch_restarts_total counter
        process_cpu_seconds_total counter
        process_resident_memory_bytes gauge
        process_start_time_seconds gauge
        rest_client_request_duration_seconds histogram
        workqueue_adds_total counter
        workqueue_depth gauge
        workqueue_longest_running_processor_seconds gauge
        workqueue_queue_duration_seconds histogram
        workqueue_retries_total counter
        workqueue_unfinished_work_seconds gauge
        workqueue_work_duration_seconds histogram"#]]
    .assert_eq(&names.join("\n"));
    assert_eq!(world.daemon.metric("gc_deletes_total{policy=\"Background\"}"), Some(1.0));
    let name = "workqueue_adds_total{name=\"garbage_collector_attempt_to_delete\"}";
    assert!(world.daemon.metric(name).unwrap() >= 1.0);
    for name in [
        "gc_watch_lag_seconds_count",
        "rest_client_request_duration_seconds_count{verb=\"DELETE\"}",
        "workqueue_queue_duration_seconds_count{name=\"garbage_collector_attempt_to_delete\"}",
        "workqueue_queue_duration_seconds_count{name=\"garbage_collector_graph_changes\"}",
        "workqueue_work_duration_seconds_count{name=\"garbage_collector_graph_changes\"}",
    ] {
        // Some metrics are updated a moment after the last object is gone.
        world.until(name, |world| world.daemon.metric(name).is_some_and(|count| count >= 1.0));
    }
}

#[test]
fn r2_debug_graph_shows_only_related_objects() {
    let world = World::new(
        "cm/owner @ns\nsecret/child @ns owners=[cm/owner!]\ncm/apart @ns\nsecret/other @ns owners=[cm/apart]",
    );
    let owner = world.server(|server| uid(server, "cm/owner @ns"));
    for name in ["garbage-collector-controller", "garbagecollector"] {
        let (code, part) = world.daemon.page(&format!("/debug/controllers/{name}/graph?uid={owner}"));
        assert_eq!(code, 200);
        assert!(part.starts_with("strict digraph full {"), "{part}");
        assert!(part.contains("owner") && part.contains("child") && !part.contains("apart"), "{part}");
        let (_, whole) = world.daemon.page(&format!("/debug/controllers/{name}/graph"));
        assert!(whole.contains("apart") && whole.contains("other"), "{whole}");
    }
    assert_eq!(world.daemon.page("/livez").0, 200);
    assert_eq!(world.daemon.page("/healthz").0, 200);
    assert_eq!(world.daemon.page("/nothing").0, 404);
}

#[test]
fn r6_sigterm_ends_an_idle_daemon_with_0() {
    let mut world = World::new("cm/a @ns");
    world.daemon.signal("TERM");
    assert_eq!(world.daemon.wait(STOPS_WITHIN).code(), Some(0));
    assert_eq!(world.daemon.log_count("did not end in time"), 0);
}

#[test]
fn r6_sigterm_during_a_cascade_finishes_running_requests() {
    let children: String = (0..200).map(|i| format!("secret/child-{i} @ns owners=[cm/owner]\n")).collect();
    let mut world = World::new(&format!("cm/owner @ns\n{children}"));
    world.allow(Method::Delete, 50);
    world.delete("cm/owner @ns", "Background");
    world.until("it is in the middle", World::is_refused);
    world.daemon.signal("TERM");
    assert_eq!(world.daemon.wait(STOPS_WITHIN).code(), Some(0));
    assert_eq!(world.server(|server| server.objects("secrets").len()), 150);
    world.no_more_faults();
    world.restart();
    world.becomes(&expect![[""]]);
}

#[test]
fn r6_sigterm_while_the_server_does_not_answer() {
    let mut world = World::new("cm/owner @ns\nsecret/child @ns owners=[cm/owner]");
    world.fault(FaultRule::new("*/secrets/*", Effect::Delay(Duration::from_secs(30))));
    world.delete("cm/owner @ns", "Background");
    world.until("it waits for an answer", |world| {
        world.count(Method::Delete, "/api/v1/namespaces/ns/secrets/child") > 0
    });
    world.daemon.signal("TERM");
    assert_eq!(world.daemon.wait(STOPS_WITHIN).code(), Some(0));
}

/// Runs the daemon until it exits, and compares its exit code and error message with `expected`.
fn ends_with(args: &[&str], expected: &Expect) {
    let mut child = command().args(args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let start = Instant::now();
    while child.try_wait().unwrap().is_none() {
        if start.elapsed() > DEADLINE {
            child.kill().unwrap();
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    let Output { status, stdout, stderr } = child.wait_with_output().unwrap();
    let printed = String::from_utf8_lossy(&stderr).replace(env!("CARGO_TARGET_TMPDIR"), "TMP");
    let printed = printed.lines().filter(|line| line.starts_with("gc-daemon:") || line.contains("panicked"));
    expected.assert_eq(&format!("{:?} {}\n", status.code(), printed.collect::<Vec<_>>().join(" / ")));
    assert!(stdout.is_empty());
}

/// Like [`ends_with`], with a kubeconfig that contains this text.
fn ends_with_kubeconfig(text: &str, expected: &Expect) {
    let path = write_kubeconfig(text);
    let named = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("bad-{}", text.len()));
    std::fs::rename(&path, &named).unwrap();
    ends_with(&["--kubeconfig", named.to_str().unwrap(), "--metrics-bind-address", "0"], expected);
    std::fs::remove_file(&named).unwrap();
}

#[test]
fn r7_invalid_configuration_gets_a_one_line_fix() {
    ends_with(
        &["--kubeconfig", "/nowhere/at/all", "--metrics-bind-address", "0"],
        &expect![[r#"
            Some(1) gc-daemon: /nowhere/at/all: no such file; check the path in --kubeconfig or $KUBECONFIG
        "#]],
    );
    ends_with(
        &["--metrics-bind-address", "0"],
        &expect![[r#"
        Some(1) gc-daemon: found no kubeconfig: $KUBECONFIG is not set, ~/.kube/config does not exist, and this is not a pod with a service account; set --kubeconfig FILE
    "#]],
    );
    ends_with(
        &["--concurrent-gc-syncs", "many"],
        &expect![[r#"
        Some(2) gc-daemon: --concurrent-gc-syncs many: must be a whole number from 1 to 1000
    "#]],
    );
    ends_with_kubeconfig(
        "{",
        &expect![[r#"
            Some(1) gc-daemon: TMP/bad-1: line 1, column 1: unclosed bracket '{'; fix the YAML there
        "#]],
    );
}

/// Parses the flags from a configuration file with the contents `file`, and from `args`.
fn with_config(file: &str, args: &[&str]) -> Result<Flags, String> {
    let path = write_kubeconfig(file);
    let flags = Flags::from_args(["gc-daemon", "--config", path.to_str().unwrap()].iter().chain(args));
    std::fs::remove_file(&path).unwrap();
    flags.map_err(|exit| exit.text.replace(path.to_str().unwrap(), "FILE"))
}

#[test]
fn r1_command_line_takes_precedence_over_the_configuration_file() {
    let file = "concurrent-gc-syncs: 50\ngc-ignored-resources: [pods, jobs.batch]\nleader-elect: false\n\
                dry-run: true\nexit-with-stdin: false\nkube-api-qps: 2.5\nv: 4";
    let flags = with_config(file, &["-v=2", "--gc-ignored-resources=events"]).unwrap();
    let ignored = flags.gc_ignored_resources;
    assert_eq!((flags.concurrent_gc_syncs, flags.verbosity, ignored), (50, 2, vec!["events".to_owned()]));
    assert_eq!((flags.leader_elect, flags.dry_run, flags.exit_with_stdin), (false, true, false));
    assert_eq!(flags.kube_api_qps, 2.5);
    for value in ["concurrent-gc-syncs=50", "dry-run=true", "exit-with-stdin=false", "v=2", "context="] {
        assert!(
            flags.values.iter().any(|it| format!("{}={}", it.0, it.1) == value),
            "{value} is missing in {:?}",
            flags.values
        );
    }
}

#[test]
fn r7_mistakes_in_the_configuration_file_are_explained() {
    let files = [
        "concurent-gc-syncs: 50",
        "v: loud",
        "kubeconfig:",
        "config: other.yaml",
        "- v",
        "v: 1\nv: 2",
        "apiVersion: v2",
    ];
    let errors: Vec<String> = files.iter().map(|file| with_config(file, &[]).unwrap_err()).collect();
    expect![[r#"
        gc-daemon: --config FILE: --concurent-gc-syncs: no such flag; did you mean --concurrent-gc-syncs?
        gc-daemon: --config FILE: --v loud: must be a whole number from 0 to 10
        gc-daemon: --config FILE: kubeconfig: needs a value
        gc-daemon: --config FILE: config: a file cannot name another one; remove it
        gc-daemon: --config FILE: expected a mapping at line 1, column 1
        gc-daemon: --config FILE: duplicate mapping key: v at line 2, column 1
        gc-daemon: --config FILE: apiVersion "v2": is unknown; write gc-daemon/v1, or use a newer gc-daemon"#]]
    .assert_eq(&errors.join("\n"));
}

#[test]
fn r2_verbosity_changes_without_a_restart() {
    let world = World::new("cm/owner @ns\nsecret/child @ns owners=[cm/owner]");
    assert_eq!(world.daemon.send("PUT", "/debug/flags/v?to=5").0, 200);
    world.delete("cm/owner @ns", "Background");
    eventually("it logs each decision", DEADLINE, || (0 < world.daemon.log_count(" TRACE ")).then_some(()));
}

#[test]
fn r7_an_address_in_use_is_one_line() {
    let taken = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let path = write_kubeconfig(&kubeconfig("http://127.0.0.1:1"));
    let run =
        command().arg("--kubeconfig").arg(&path).args(["--metrics-bind-address", &address]).output().unwrap();
    std::fs::remove_file(&path).unwrap();
    let printed = String::from_utf8(run.stderr).unwrap().replace(&address, "ADDRESS");
    let printed = printed.split(" (os error").next().unwrap();
    expect!["Some(1) gc-daemon: --metrics-bind-address ADDRESS: Address already in use"]
        .assert_eq(&format!("{:?} {printed}", run.status.code()));
}

/// A server that is not an API server. It sends a fixed response on every connection, and closes it.
struct FakeServer {
    url: String,
    connections: Arc<AtomicUsize>,
    stop: Arc<AtomicBool>,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl FakeServer {
    fn start(answer: &'static [u8]) -> FakeServer {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let address = listener.local_addr().unwrap();
        let (connections, stop) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(false)));
        let (count, stopped) = (connections.clone(), stop.clone());
        let serve = move || {
            for stream in listener.incoming() {
                if stopped.load(Ordering::SeqCst) {
                    return;
                }
                let Ok(mut stream) = stream else { continue };
                count.fetch_add(1, Ordering::SeqCst);
                // The client may have closed the connection already.
                let _ = stream.read(&mut [0; 4_096]);
                let _ = stream.write_all(answer);
            }
        };
        let thread = Some(std::thread::Builder::new().name("impostor".into()).spawn(serve).unwrap());
        FakeServer { url: format!("http://{address}"), connections, stop, thread }
    }
}

impl Drop for FakeServer {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::SeqCst);
        let _ = TcpStream::connect(self.url.split("//").nth(1).unwrap());
        let _ = self.thread.take().map(std::thread::JoinHandle::join);
    }
}

/// Starts a daemon for a `url` at which discovery fails. Checks that the daemon retries with back-off, logs the
/// `expected` reason, and stops on SIGTERM.
fn keeps_trying(url: &str, connections: &AtomicUsize, expected: &Expect) {
    let start = Instant::now();
    let mut daemon = Daemon::start(url, &[]);
    eventually("it has tried three times", DEADLINE, || {
        let failures = daemon.metric("garbagecollector_controller_resources_sync_error_total")?;
        (3.0 <= failures).then_some(())
    });
    assert!(Duration::from_secs(3) <= start.elapsed(), "it waits 1 s, and then 2 s");
    let tried = connections.load(Ordering::SeqCst);
    // The limit allows for a fourth discovery, which may already have begun.
    assert!(tried <= 16, "{tried} connections for three discoveries");
    assert_eq!(daemon.page("/livez").0, 200);
    assert_eq!(daemon.page("/readyz").0, 503);
    let printed = daemon.first_line_with("discovery failed");
    let address = url.split("//").nth(1).unwrap();
    expected.assert_eq(&printed.replace(address, "ADDRESS"));
    daemon.signal("TERM");
    assert_eq!(daemon.wait(STOPS_WITHIN).code(), Some(0));
}

#[test]
fn r7_unreachable_server_is_retried() {
    let free = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap().local_addr().unwrap();
    keeps_trying(
        &format!("http://{free}"),
        &AtomicUsize::new(0),
        &expect!["discovery failed and will be retried: GET /api at ADDRESS: connection refused"],
    );
}

#[test]
fn r7_tls_to_a_plain_port_is_retried() {
    let front = Front::start(ApiServer::new(7)).unwrap();
    keeps_trying(
        &front.url().replace("http:", "https:"),
        &AtomicUsize::new(0),
        &expect![
            "discovery failed and will be retried: GET /api at ADDRESS: the server closed the connection before the answer was complete; if this continues, check the scheme (https://) and the port of the server's URL in the kubeconfig"
        ],
    );
    front.with(|server| assert_eq!(server.requests().count(), 0));
}

#[test]
fn r7_responses_of_other_servers_are_explained() {
    for (answer, expected) in [
        (
            b"HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n".as_slice(),
            expect![
                "discovery failed and will be retried: the server answered 400: Client sent an HTTP request to an HTTPS server.; write https:// instead of http:// in the server's URL in the kubeconfig"
            ],
        ),
        (
            b"HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 19\r\n\r\n<html>Log in</html>",
            expect![
                "discovery failed and will be retried: GET /api: cannot read the answer: it is text/html, so this is not a Kubernetes API server; check the server's URL in the kubeconfig"
            ],
        ),
        (
            b"\x00\xff\x16\x03garbage\r\n\r\n{{{{",
            expect![
                "discovery failed and will be retried: GET /api at ADDRESS: the server does not speak HTTP/1.1 (http parse fail: invalid HTTP version); check the scheme and the port of its URL"
            ],
        ),
        (
            b"",
            expect![
                "discovery failed and will be retried: GET /api at ADDRESS: the server closed the connection before the answer was complete; if this continues, check the scheme (https://) and the port of the server's URL in the kubeconfig"
            ],
        ),
    ] {
        let server = FakeServer::start(answer);
        keeps_trying(&server.url, &server.connections, &expected);
    }
}

#[test]
fn s4_not_ready_before_the_first_lists() {
    let failing = || Effect::Status {
        code: 500,
        reason: "InternalError".into(),
        message: "etcd is down".into(),
        retry_after_s: None,
    };
    let mut world = World::starting("cm/a @ns\ncm/child @ns owners=[cm/nobody#u]", &[], |server| {
        // These rules match lists and watches of objects, but not discovery.
        for path in ["/api/v1/*", "/apis/*/*/*"] {
            server.faults.push(for_daemon(FaultRule::new(path, failing()).for_method(Method::Get)));
        }
    });
    let lists = |world: &World| world.requests().iter().filter(|entry| entry.code == 500).count();
    world.until("lists have failed", |world| lists(world) > 20);
    assert_eq!(world.daemon.page("/readyz").0, 503);
    assert_eq!(world.daemon.page("/livez").0, 200);
    assert_eq!(world.written(), [""; 0], "nothing is begun");
    world.no_more_faults();
    world.daemon.wait_until_ready();
    world.becomes(&expect![[r#"
        cm/a @ns
    "#]]);
}

#[test]
fn r7_server_that_starts_later_is_found() {
    let port = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap().local_addr().unwrap().port();
    let mut daemon = Daemon::start(&format!("http://127.0.0.1:{port}"), &[]);
    eventually("it has tried", DEADLINE, || (daemon.log_count("discovery failed") > 0).then_some(()));
    let mut server = ApiServer::new(7);
    server.load(gc_tests::sim::Timestamp::now(), "cm/a @ns\ncm/child @ns owners=[cm/nobody#u]").unwrap();
    let front = Front::start_on(server, port).unwrap();
    daemon.wait_until_ready();
    eventually("it collects", DEADLINE, || {
        (front.with(|server| server.show()) == "cm/a @ns\n").then_some(())
    });
}

#[test]
fn r6_closed_stdin_ends_the_daemon() {
    let kubeconfig = write_kubeconfig(&kubeconfig("http://127.0.0.1:9"));
    let mut command = command();
    command.arg("--kubeconfig").arg(&kubeconfig).args(["--metrics-bind-address", "127.0.0.1:0"]);
    command.arg("--exit-with-stdin").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut daemon = command.spawn().unwrap();

    let mut line = String::new();
    BufReader::new(daemon.stdout.take().unwrap()).read_line(&mut line).unwrap();
    let reported: serde_json::Value = serde_json::from_str(&line).unwrap();
    TcpStream::connect(reported["metricsBindAddress"].as_str().unwrap()).unwrap();

    assert_eq!(daemon.try_wait().unwrap(), None, "it runs as long as its standard input is open");
    drop(daemon.stdin.take());
    let status = eventually("it ends", STOPS_WITHIN, || daemon.try_wait().unwrap());
    assert_eq!(status.code(), Some(0));
    std::fs::remove_file(&kubeconfig).unwrap();
}

/// When the daemon is embedded as a library, stopping it must close all its connections.
#[test]
fn r6_embedded_daemon_ends_with_its_channel() {
    let mut server = ApiServer::new(7);
    server.load(gc_tests::sim::Timestamp::now(), "cm/a @ns\ncm/child @ns owners=[cm/nobody#u]").unwrap();
    let front = Front::start(server).unwrap();
    let path = write_kubeconfig(&kubeconfig(&front.url()));
    let kubeconfig = path.to_str().unwrap();
    let args = ["gc-daemon", "--kubeconfig", kubeconfig, "--metrics-bind-address=0", "--leader-elect=false"];
    let flags = Flags::from_args(args).unwrap();
    let (stop, stopped) = crossbeam_channel::bounded::<()>(0);
    let run = move || gc_daemon::daemon::daemon(&flags, &stopped);
    let thread = std::thread::Builder::new().name("daemon".into()).spawn(run).unwrap();
    eventually("it collects", DEADLINE, || {
        (front.with(|server| server.show()) == "cm/a @ns\n").then_some(())
    });
    drop(stop);
    let start = Instant::now();
    assert_eq!(thread.join().unwrap(), Ok(()));
    assert!(start.elapsed() < STOPS_WITHIN);
    std::fs::remove_file(&path).unwrap();
    eventually("every watch is closed", DEADLINE, || {
        front.with(|server| server.load(gc_tests::sim::Timestamp::now(), "cm/b @ns").ok());
        (front.with(|server| server.open_watches()) == 0).then_some(())
    });
}

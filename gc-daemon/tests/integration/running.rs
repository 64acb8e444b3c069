//! How the daemon works with other programs: HTTP pages, signals, exit status, and servers that are not an API server.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::process::{Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use expect_test::expect;
use gc_daemon::flags::Flags;
use gc_telemetry::logging::LogFormat;
use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method};

use crate::process::{DEADLINE, Daemon, STOPS_WITHIN, TempFile, command, eventually, kubeconfig};
use crate::world::{World, define_things, for_daemon, server_with_garbage, status, wait_until_collected};

#[test]
fn r2b_status_quotes_why_a_kind_is_not_listed() {
    let broken = status(500, "InternalError", "the conversion webhook does not respond");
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
#[cfg(target_os = "linux")] // The metric of memory needs /proc.
fn r2_metrics_have_kube_controller_managers_names() {
    let world = World::new("cm/parent @ns\nsecret/child @ns owners=[cm/parent]");
    world.delete("cm/parent @ns", "Background");
    world.becomes(&[]);
    world.settle();
    let (code, page) = world.daemon.page("/metrics");
    assert_eq!(code, 200);
    let mut names: Vec<&str> = page.lines().filter_map(|line| line.strip_prefix("# TYPE ")).collect();
    for line in page.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (name, value) = line.rsplit_once(' ').unwrap();
        assert!(value.parse::<f64>().is_ok(), "{line}");
        assert!(!name.contains("child") && !name.contains("parent"), "no object is a label: {line}");
    }
    names.sort_unstable();
    expect![[r#"
        garbagecollector_controller_resources_sync_error_total counter
        gc_absence_unconfirmed_total counter
        gc_absent_owner_cache_entries gauge
        gc_build_info gauge
        gc_cache_entries gauge
        gc_config_outdated gauge
        gc_deletes_total counter
        gc_dry_run gauge
        gc_dry_run_garbage_objects gauge
        gc_dry_run_held_cascades_total counter
        gc_dry_run_writes_total counter
        gc_events_dropped_total counter
        gc_failing_objects gauge
        gc_freed_volumes_total counter
        gc_graph_bytes gauge
        gc_graph_nodes gauge
        gc_held_cascades gauge
        gc_held_objects_deleted_total counter
        gc_journal_file_lost_entries_total counter
        gc_kept_volume_bytes gauge
        gc_kept_volumes gauge
        gc_kind_synced gauge
        gc_kinds_missing gauge
        gc_large_cascades gauge
        gc_malformed_objects gauge
        gc_nodeless_pods_ended_total counter
        gc_observed_cascades_total counter
        gc_observed_data_deletions_total counter
        gc_observed_deletions_total counter
        gc_orphaning_owners_waiting gauge
        gc_permissions_missing gauge
        gc_requests_total counter
        gc_settings_differing gauge
        gc_trash_bytes gauge
        gc_trash_unrecorded_resources gauge
        gc_unanswering_resources gauge
        gc_volumes_not_kept gauge
        gc_watch_cache_stalled gauge
        gc_watch_failures_total counter
        gc_watch_lag_seconds histogram
        gc_watch_restarts_total counter
        process_cpu_seconds_total counter
        process_resident_memory_bytes gauge
        process_start_time_seconds gauge
        rest_client_request_duration_seconds histogram
        rest_client_requests_total counter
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
    let owner = world.uid("cm/owner @ns");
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
    world.daemon.terminate();
    assert_eq!(world.daemon.log_count("did not end in time"), 0);
}

#[test]
fn r6_sigterm_during_a_cascade_finishes_running_requests() {
    let children: String = (0..200).map(|i| format!("secret/child-{i} @ns owners=[cm/owner]\n")).collect();
    let mut world = World::new(&format!("cm/owner @ns\n{children}"));
    world.allow(Method::Delete, 50);
    world.delete("cm/owner @ns", "Background");
    world.until("it is in the middle", World::is_refused);
    world.daemon.terminate();
    assert_eq!(world.server(|server| server.objects("secrets").len()), 150);
    world.no_more_faults();
    world.restart();
    world.becomes(&[]);
}

#[test]
fn r6_sigterm_while_the_server_does_not_answer() {
    let mut world = World::new("cm/owner @ns\nsecret/child @ns owners=[cm/owner]");
    world.fault(FaultRule::new("*/secrets/*", Effect::Delay(Duration::from_secs(30))));
    world.delete("cm/owner @ns", "Background");
    world.until("it waits for an answer", |world| {
        world.count(Method::Delete, "/api/v1/namespaces/ns/secrets/child") > 0
    });
    world.daemon.terminate();
}

/// Runs the daemon until it exits. Returns its exit code and its error message.
fn run_to_end(args: &[&str]) -> String {
    let mut child = command().args(args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let start = Instant::now();
    while child.try_wait().unwrap().is_none() {
        if start.elapsed() > DEADLINE {
            child.kill().unwrap();
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    let Output { status, stdout, stderr } = child.wait_with_output().unwrap();
    assert!(stdout.is_empty());
    let printed = String::from_utf8_lossy(&stderr);
    let printed = printed.lines().filter(|line| line.starts_with("gc-daemon:") || line.contains("panicked"));
    format!("{:?} {}\n", status.code(), printed.collect::<Vec<_>>().join(" / "))
}

#[test]
fn r7_invalid_configuration_gets_a_one_line_fix() {
    let invalid = TempFile::new("{");
    let printed = [
        run_to_end(&["--kubeconfig", "/nowhere/at/all", "--metrics-bind-address", "0"]),
        run_to_end(&["--metrics-bind-address", "0"]),
        run_to_end(&["--concurrent-gc-syncs", "many"]),
        run_to_end(&["--kubeconfig", &invalid.path, "--metrics-bind-address", "0"]),
    ];
    expect![[r#"
        Some(1) gc-daemon: /nowhere/at/all: no such file; check the path in --kubeconfig or $KUBECONFIG
        Some(1) gc-daemon: found no kubeconfig: $KUBECONFIG is not set, ~/.kube/config does not exist, and this is not a pod with a service account; set --kubeconfig FILE
        Some(2) gc-daemon: --concurrent-gc-syncs many: must be a whole number from 1 to 1000
        Some(1) gc-daemon: FILE: line 1, column 1: unclosed bracket '{'; fix the YAML there
    "#]].assert_eq(&printed.concat().replace(&invalid.path, "FILE"));
}

/// Parses the flags from a configuration file with the contents `file`, and from `args`.
fn with_config(file: &str, args: &[&str]) -> Result<Flags, String> {
    let file = TempFile::new(file);
    let flags = Flags::from_args(["gc-daemon", "--config", &file.path].iter().chain(args));
    flags.map_err(|exit| exit.text.replace(&file.path, "FILE"))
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
        let (name, value) = value.split_once('=').unwrap();
        assert_eq!(flags.values[name], value, "{name}");
    }
}

#[test]
fn r1_logging_format_is_a_name_of_log_format() {
    for (file, args, format) in [
        ("v: 0", &["--logging-format=json"][..], LogFormat::Json),
        ("v: 0", &["--log-format=json", "--logging-format", "text"], LogFormat::Text),
        ("logging-format: json", &[], LogFormat::Json),
        ("log-format: json", &[], LogFormat::Json),
        ("logging-format: json", &["--log-format=text"], LogFormat::Text),
        ("log-format: text", &["--logging-format=json"], LogFormat::Json),
    ] {
        assert_eq!(with_config(file, args).map(|flags| flags.log_format), Ok(format), "{file} {args:?}");
    }
    let both = with_config("log-format: text\nlogging-format: json", &[]).unwrap_err();
    expect!["gc-daemon: --config FILE: logging-format: is another name of log-format; remove one"]
        .assert_eq(&both);
    let one_hyphen = with_config("v: 0", &["-logging-format=json"]).unwrap_err();
    expect!["gc-daemon: -logging-format: flags begin with two hyphens; write --logging-format"]
        .assert_eq(&one_hyphen);
}

#[test]
fn r1_empty_values_in_the_file_mean_none() {
    let safeguards = [
        "cascade-limit",
        "gc-ignored-resources",
        "keep-volumes-classes",
        "keep-volumes-for",
        "trash-dir",
        "ttl-config",
    ];
    let others = ["ttl-allowed-resources", "journal-file", "record", "tls-cert-file", "tls-private-key-file"];
    for key in safeguards.into_iter().chain(others) {
        for empty in ["[]", "\"\"", "", "null", "\n# - pods"] {
            let flags = with_config(&format!("v: 0\n{key}: {empty}\nsecure-port: 0"), &[]);
            let expected = if safeguards.contains(&key) && empty != "[]" {
                Err(format!("gc-daemon: --config FILE: {key}: needs a value at line 2; for none, write []"))
            } else {
                Ok(String::new())
            };
            assert_eq!(flags.map(|flags| flags.values[key].clone()), expected, "{key}: {empty}");
        }
    }
    let flags = with_config("cascade-limit: []", &["--cascade-limit=5"]).unwrap();
    assert_eq!(flags.values["cascade-limit"], "5");
}

/// A default instead of these values could select another cluster, or delete objects although the user wants no writes.
#[test]
fn r7_empty_values_that_could_mislead_are_refused() {
    let files = [
        "dry-run:",
        "controllers: []",
        "context: ''",
        "v: []",
        "cascade-limt: []",
        "cascade-limit: {pods: 1}",
    ];
    let errors: Vec<String> = files.iter().map(|file| with_config(file, &[]).unwrap_err()).collect();
    expect![[r#"
        gc-daemon: --config FILE: dry-run: needs a value at line 1
        gc-daemon: --config FILE: controllers: needs a value at line 1
        gc-daemon: --config FILE: context: needs a value at line 1
        gc-daemon: --config FILE: v: needs a value at line 1
        gc-daemon: --config FILE: --cascade-limt: no such flag; did you mean --cascade-limit?
        gc-daemon: --config FILE: cascade-limit: must be a value as on the command line, or a list of such values"#]]
    .assert_eq(&errors.join("\n"));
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
        gc-daemon: --config FILE: kubeconfig: needs a value at line 1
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
    world.daemon.wait_for_log(" TRACE ");
}

#[test]
fn r2_verbosity_can_be_in_the_body() {
    let world = World::new("cm/owner @ns\nsecret/child @ns owners=[cm/owner]");
    let answer = world.daemon.put("/debug/flags/v", "5");
    assert_eq!(answer, (200, "successfully set klog.logging.verbosity to 5\n".into()));
    assert!(world.daemon.page("/flagz").1.contains("\nv=5\n"));
    world.delete("cm/owner @ns", "Background");
    world.daemon.wait_for_log(" TRACE ");
}

#[test]
fn r7_an_address_in_use_is_one_line() {
    let taken = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let file = TempFile::new(&kubeconfig("http://127.0.0.1:1"));
    let run =
        command().args(["--kubeconfig", &file.path, "--metrics-bind-address", &address]).output().unwrap();
    let printed = String::from_utf8(run.stderr).unwrap().replace(&address, "ADDRESS");
    let printed = printed.split(" (os error").next().unwrap();
    expect!["Some(1) gc-daemon: --metrics-bind-address ADDRESS: Address already in use"]
        .assert_eq(&format!("{:?} {printed}", run.status.code()));
}

/// Starts a server that is not an API server. It sends `answer` on every connection, and closes the connection.
/// Returns its URL and its connection count. The server runs until the test process exits.
fn fake_server(answer: &'static [u8]) -> (String, Arc<AtomicUsize>) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let connections = Arc::new(AtomicUsize::new(0));
    let count = connections.clone();
    let serve = move || {
        for mut stream in listener.incoming().flatten() {
            count.fetch_add(1, Ordering::SeqCst);
            // The client may have closed the connection already.
            let _ = stream.read(&mut [0; 4_096]);
            let _ = stream.write_all(answer);
        }
    };
    std::thread::Builder::new().name("fake-server".into()).spawn(serve).unwrap();
    (url, connections)
}

/// Starts a daemon for a `url` at which discovery fails. Checks that the daemon retries with back-off, logs the
/// `expected` reason, and stops on SIGTERM.
fn keeps_trying(url: &str, connections: &AtomicUsize, expected: &str) {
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
    let expected = format!("discovery failed and will be retried: {expected}");
    assert_eq!(printed.replace(address, "ADDRESS"), expected);
    daemon.terminate();
}

#[test]
fn r7_unreachable_server_is_retried() {
    let free = gc_fixtures::ports::free_address().unwrap();
    keeps_trying(&format!("http://{free}"), &AtomicUsize::new(0), "GET /api at ADDRESS: connection refused");
}

#[test]
fn r7_tls_to_a_plain_port_is_retried() {
    let front = Front::start(ApiServer::new(7)).unwrap();
    keeps_trying(
        &front.url().replace("http:", "https:"),
        &AtomicUsize::new(0),
        "GET /api at ADDRESS: the server closed the connection before the answer was complete; if this continues, check the scheme (https://) and the port of the server's URL in the kubeconfig",
    );
    front.with(|server| assert_eq!(server.requests().count(), 0));
}

#[test]
fn r7_responses_of_other_servers_are_explained() {
    for (answer, expected) in [
        (
            b"HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n".as_slice(),
            "the server answered 400: Client sent an HTTP request to an HTTPS server.; write https:// instead of http:// in the server's URL in the kubeconfig",
        ),
        (
            b"HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 19\r\n\r\n<html>Log in</html>",
            "GET /api: cannot read the answer: it is text/html, so this is not a Kubernetes API server; check the server's URL in the kubeconfig",
        ),
        (
            b"\x00\xff\x16\x03garbage\r\n\r\n{{{{",
            "GET /api at ADDRESS: the server does not speak HTTP/1.1 (http parse fail: invalid HTTP version); check the scheme and the port of its URL",
        ),
        (
            b"",
            "GET /api at ADDRESS: the server closed the connection before the answer was complete; if this continues, check the scheme (https://) and the port of the server's URL in the kubeconfig",
        ),
    ] {
        let (url, connections) = fake_server(answer);
        keeps_trying(&url, &connections, expected);
    }
}

#[test]
fn s4_not_ready_before_the_first_lists() {
    let failing = status(500, "InternalError", "etcd is down");
    let mut world = World::starting("cm/a @ns\ncm/child @ns owners=[cm/nobody#u]", &[], |server| {
        // These rules match lists and watches of objects, but not discovery.
        for path in ["/api/v1/*", "/apis/*/*/*"] {
            server.faults.push(for_daemon(FaultRule::new(path, failing.clone()).for_method(Method::Get)));
        }
    });
    world.until("lists have failed", |world| world.count_where(|entry| entry.code == 500) > 20);
    assert_eq!(world.daemon.page("/readyz").0, 503);
    assert_eq!(world.daemon.page("/livez").0, 200);
    assert_eq!(world.written(), [""; 0], "nothing is begun");
    world.no_more_faults();
    world.daemon.wait_until_ready();
    world.becomes(&["cm/a @ns"]);
}

#[test]
fn r7_server_that_starts_later_is_found() {
    let port = gc_fixtures::ports::free_address().unwrap().port();
    let mut daemon = Daemon::start(&format!("http://127.0.0.1:{port}"), &[]);
    daemon.wait_for_log("discovery failed");
    let front = Front::start_on(server_with_garbage(), port).unwrap();
    daemon.wait_until_ready();
    wait_until_collected(&front);
}

#[test]
fn r6_closed_stdin_ends_the_daemon() {
    let kubeconfig = TempFile::new(&kubeconfig("http://127.0.0.1:9"));
    let mut command = command();
    command.arg("--kubeconfig").arg(&kubeconfig.path).args(["--metrics-bind-address", "127.0.0.1:0"]);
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
}

/// When the daemon is embedded as a library, stopping it must close all its connections.
#[test]
fn r6_embedded_daemon_ends_with_its_channel() {
    let front = Front::start(server_with_garbage()).unwrap();
    let file = TempFile::new(&kubeconfig(&front.url()));
    let args = ["gc-daemon", "--kubeconfig", &file.path, "--metrics-bind-address=0", "--leader-elect=false"];
    let flags = Flags::from_args(args).unwrap();
    let (stop, stopped) = crossbeam_channel::bounded::<()>(0);
    let run = move || gc_daemon::daemon::daemon(&flags, &stopped);
    let thread = std::thread::Builder::new().name("daemon".into()).spawn(run).unwrap();
    wait_until_collected(&front);
    drop(stop);
    let start = Instant::now();
    assert_eq!(thread.join().unwrap(), Ok(()));
    assert!(start.elapsed() < STOPS_WITHIN);
    eventually("every watch is closed", DEADLINE, || {
        front.with(|server| server.load(gc_tests::sim::Timestamp::now(), "cm/b @ns").ok());
        (front.with(|server| server.open_watches()) == 0).then_some(())
    });
}

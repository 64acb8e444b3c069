//! The requests and events of a reflector, with a scripted server on loopback.

use std::collections::VecDeque;
use std::fmt::Write as _;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use crate::support::{Reply, Seen, Server, anonymous_client, config_maps, hide_address, json};
use crossbeam_channel::never;
use expect_test::expect;
use gc_client::{ApiResource, Client, MetaRef, Reflector, ReflectorOptions, WatchEvent};
use gc_client::{Error, Field, Fields, ListQuery, ObjectFields};
use gc_fixtures::encode::{self, EncodeMeta};

const PROTOBUF: &str = "application/vnd.kubernetes.protobuf";
const PROTOBUF_WATCH: &str = "application/vnd.kubernetes.protobuf;stream=watch";

fn pods() -> ApiResource {
    ApiResource { resource: "pods".into(), kind: "Pod".into(), ..config_maps() }
}

/// Options with small pages and short waits.
fn quick() -> ReflectorOptions {
    ReflectorOptions {
        page_size: 2,
        watch_timeout_s: 1..=1,
        watch_within: Duration::from_millis(50),
        backoff_base: Duration::from_millis(2),
        ..ReflectorOptions::default()
    }
}

fn client(server: &Server) -> Client {
    anonymous_client(&server.url())
}

fn head(content_type: &str) -> Vec<u8> {
    format!("HTTP/1.1 200 OK\r\nContent-Type: {content_type}\r\nTransfer-Encoding: chunked\r\n\r\n")
        .into_bytes()
}

fn chunk(bytes: &[u8]) -> Vec<u8> {
    [format!("{:x}\r\n", bytes.len()).as_bytes(), bytes, b"\r\n"].concat()
}

/// A complete response.
fn whole(content_type: &str, body: &[u8]) -> Reply {
    Reply::Keep([head(content_type), chunk(body), b"0\r\n\r\n".to_vec()].concat())
}

/// A response whose connection is closed before its end.
fn cut(content_type: &str, body: &[u8]) -> Reply {
    Reply::Close([head(content_type), chunk(body)].concat())
}

/// A response that hangs after `body`.
fn hang(content_type: &str, body: &[u8]) -> Reply {
    Reply::Hang([head(content_type), chunk(body)].concat())
}

fn status(code: u16, reason: &str) -> Reply {
    json(code, "", &status_body(code, reason, "m"))
}

fn status_body(code: u16, reason: &str, message: &str) -> String {
    format!(
        r#"{{"kind":"Status","apiVersion":"v1","code":{code},"reason":"{reason}","message":"{message}"}}"#
    )
}

fn late(seconds: u64, reply: Reply) -> Reply {
    Reply::Late(Duration::from_secs(seconds), Box::new(reply))
}

fn meta<'a>(name: &'a str, resource_version: &'a str) -> EncodeMeta<'a> {
    EncodeMeta { name, resource_version, ..EncodeMeta::default() }
}

fn list(names: &[&str], resource_version: &str, continue_token: &str) -> Reply {
    let items: Vec<EncodeMeta<'_>> = names.iter().map(|name| meta(name, "1")).collect();
    whole(PROTOBUF, &encode::partial_object_metadata_list(&items, resource_version, continue_token, None))
}

fn event(event_type: &str, name: &str, resource_version: &str) -> Vec<u8> {
    encode::watch_frame(event_type, &encode::partial_object_metadata(&meta(name, resource_version)))
}

/// Formats an event, with the requested fields of its object.
fn text(event: &WatchEvent<MetaRef<'_>>) -> String {
    let fields = |meta: &MetaRef<'_>| match meta.fields {
        [] => String::new(),
        fields => format!(" {fields:?}"),
    };
    match event {
        WatchEvent::ListStarted => "list started".into(),
        WatchEvent::Listed(meta) => format!("listed {}{}", meta.name, fields(meta)),
        WatchEvent::ListDone(resource_version) => format!("list done at {resource_version}"),
        WatchEvent::Applied(it) => format!("applied {} at {}{}", it.name, it.resource_version, fields(it)),
        WatchEvent::Deleted(it) => format!("deleted {} at {}{}", it.name, it.resource_version, fields(it)),
        WatchEvent::Bookmark(resource_version) => format!("bookmark {resource_version}"),
        WatchEvent::NamespacesListed(namespaces) => format!("listed {namespaces:?}"),
        WatchEvent::VersionDecreased(resource_version) => format!("went back to {resource_version}"),
        WatchEvent::Ended => "ended".into(),
        WatchEvent::Probing => "probing".into(),
        WatchEvent::Watching => "watching".into(),
        WatchEvent::Resumed => "resumed".into(),
        WatchEvent::Failed(error) => format!("failed: {}", error_text(error)),
        WatchEvent::Died => "died".into(),
    }
}

fn error_text(error: &Error) -> String {
    hide_address(&error.to_string()).replace(" at SERVER", "")
}

/// A server that sends these responses, one after the other.
fn scripted(script: Vec<Reply>) -> Server {
    let script = Mutex::new(VecDeque::from(script));
    Server::plain(move |_| script.lock().unwrap().pop_front().unwrap_or_else(|| status(500, "ScriptIsOver")))
}

/// Runs a reflector with a server that sends these responses. Returns a line for each request, followed by its events.
fn reflect(script: Vec<Reply>) -> String {
    reflect_with(quick(), script)
}

fn reflect_with(options: ReflectorOptions, script: Vec<Reply>) -> String {
    let (server, fields) = (scripted(script), options.fields.clone());
    let (mut log, mut requests) = (String::new(), 0);
    Reflector::new(client(&server), pods(), options).run(&never(), &mut |event| {
        let event = text(&event);
        if event.contains("ScriptIsOver") {
            return ControlFlow::Break(());
        }
        for request in server.lines().iter().skip(requests) {
            requests += 1;
            let request = request.replace("GET /api/v1/pods", ">");
            log += &format!("\n{}", request.replace("watch=true&allowWatchBookmarks=true&", "watch "));
        }
        log += if event.starts_with("failed") { "\n" } else { "; " };
        log += &event;
        ControlFlow::Continue(())
    });
    if fields.is_some() {
        // Two requests of the per-namespace fallback need no fields: listing namespaces, and the `kube-system` check.
        let is_fallback = |line: &str| line.contains("/namespaces?") || line.contains("/kube-system/");
        let is_json =
            |request: &Seen| is_fallback(&request.line) || request.header("accept") == "application/json";
        assert!(server.seen().iter().all(is_json), "only full objects have fields");
    }
    format!("{}\n", log.trim_start_matches(['\n', ';', ' ']))
}

#[test]
fn s5_watch_resumes_at_last_version() {
    let events = [event("ADDED", "d", "7"), event("MODIFIED", "a", "8"), event("DELETED", "b", "9")].concat();
    expect![[r#"
        list started
        >?limit=2; listed a; listed b
        >?limit=2&continue=to%2Fken%3D; listed c; list done at 5
        >?watch timeoutSeconds=1&resourceVersion=5; watching; applied d at 7; applied a at 8; deleted b at 9; ended
        >?watch timeoutSeconds=1&resourceVersion=9; watching; bookmark 20; ended
        >?watch timeoutSeconds=1&resourceVersion=20; watching; applied e at 21; ended
    "#]]
    .assert_eq(&reflect(vec![
        list(&["a", "b"], "5", "to/ken="),
        list(&["c"], "5", ""),
        whole(PROTOBUF_WATCH, &events),
        whole(PROTOBUF_WATCH, &event("BOOKMARK", "", "20")),
        whole(PROTOBUF_WATCH, &event("ADDED", "e", "21")),
    ]));
}

#[test]
fn s5_truncated_event_is_received_again() {
    let frame = event("ADDED", "b", "6");
    let half = &frame[..frame.len() / 2];
    expect![[r#"
        list started
        >?limit=2; listed a; list done at 5
        >?watch timeoutSeconds=1&resourceVersion=5; watching; ended; probing
        >?limit=1; resumed
        >?watch timeoutSeconds=1&resourceVersion=5; watching; applied x at 5
        failed: GET /api/v1/pods: cannot read the answer: the body is truncated (after 129 bytes); probing
        >?limit=1; resumed
        >?watch timeoutSeconds=1&resourceVersion=5; watching; applied b at 6; ended
    "#]]
    .assert_eq(&reflect(vec![
        list(&["a"], "5", ""),
        // The server closes the connection in the middle of an event.
        cut(PROTOBUF_WATCH, half),
        list(&["a"], "5", ""),
        // The HTTP body ends normally, but in the middle of an event.
        whole(PROTOBUF_WATCH, &[event("ADDED", "x", "5"), half.to_vec()].concat()),
        list(&["a"], "5", ""),
        whole(PROTOBUF_WATCH, &frame),
    ]));
}

#[test]
fn s5_truncated_list_is_retried() {
    let body = encode::partial_object_metadata_list(&[meta("a", "1"), meta("b", "2")], "5", "", None);
    expect![[r#"
        list started
        >?limit=2; listed a
        failed: GET /api/v1/pods: Peer disconnected; list started
        >?limit=2; listed a
        failed: GET /api/v1/pods: cannot read the answer: the body is truncated (after 88 bytes); list started
        >?limit=2; listed a; listed b; list done at 5
    "#]]
    .assert_eq(&reflect(vec![
        cut(PROTOBUF, &body[..body.len() - 20]),
        whole(PROTOBUF, &body[..body.len() - 20]),
        list(&["a", "b"], "5", ""),
    ]));
}

#[test]
fn s5_json_lists_and_watches_are_read() {
    let list = r#"{"kind":"PodList","metadata":{"resourceVersion":"5"},"items":[{"metadata":{"name":"a"}}]}"#;
    let events = concat!(
        r#"{"type":"ADDED","object":{"kind":"Pod","metadata":{"name":"b","resourceVersion":"6"},"spec":{}}}"#,
        "\n",
        r#"{"type":"BOOKMARK","object":{"kind":"Pod","metadata":{"resourceVersion":"9"}}}"#,
        "\n",
        r#"{"type":"ERROR","object":{"kind":"Status","apiVersion":"v1","code":410,"reason":"Gone","message":"m"}}"#,
    );
    expect![[r#"
        list started
        >?limit=2
        failed: the server answered 406 NotAcceptable: m; list started
        >?limit=2; listed a; list done at 5
        >?watch timeoutSeconds=1&resourceVersion=5; watching; applied b at 6; bookmark 9
        failed: the server answered 410 Gone: m; list started
        >?limit=2; listed a; list done at 5
    "#]]
    .assert_eq(&reflect(vec![
        status(406, "NotAcceptable"),
        whole("application/json", list.as_bytes()),
        whole("application/json", events.as_bytes()),
        whole("application/json", list.as_bytes()),
    ]));
}

#[test]
fn s5_unknown_content_type_is_an_error() {
    expect![[r#"
        list started
        >?limit=2
        failed: GET /api/v1/pods: cannot read the answer: expected protobuf or JSON, found "text/html"; list started
        >?limit=2
        failed: GET /api/v1/pods: cannot read the answer: expected protobuf, which starts with "k8s\0" (after 1 bytes); list started
        >?limit=2
        failed: GET /api/v1/pods: cannot read the answer: a list without items (after 2 bytes)
        GET /api/v1/namespaces/kube-system/pods?limit=5000; list started
        >?limit=2
        failed: the server answered 501: odd; list started
        >?limit=2; list done at 5
        >?watch timeoutSeconds=1&resourceVersion=5; watching
        failed: GET /api/v1/pods: cannot read the answer: a field that is longer than the message around it (after 5 bytes)
        GET /api/v1/namespaces/kube-system/pods?limit=5000; list started
        >?limit=2
        failed: GET /api/v1/pods: cannot read the answer: expected protobuf, which starts with "k8s\0" (after 1 bytes)
        GET /api/v1/namespaces/kube-system/pods?limit=5000; list started
        >?limit=2
        failed: GET /api/v1/pods: cannot read the answer: a list without items (after 16 bytes)
        GET /api/v1/namespaces/kube-system/pods?limit=5000; list started
        >?limit=2; list done at 6
    "#]]
    .assert_eq(&reflect(vec![
        whole("text/html", b"<html>please log in</html>"),
        whole(PROTOBUF, b"<html>please log in</html>"),
        whole("application/json", b"{}"),
        // After three failures, the reflector checks whether it can list in kube-system, to decide whether to list by
        // namespace (S11). Each 500 in this script answers such a check.
        status(500, "InternalError"),
        whole("application/json", br#"{"kind":"Status","apiVersion":"v1","code":501,"message":"odd"}"#),
        list(&[], "5", ""),
        whole(PROTOBUF_WATCH, b"\0\0\0\x03abc"),
        status(500, "InternalError"),
        whole(PROTOBUF_WATCH, &event("VANISHED", "a", "6")),
        status(500, "InternalError"),
        whole("application/json", br#"{"type":"ADDED"}"#),
        status(500, "InternalError"),
        list(&[], "6", ""),
    ]));
}

/// A server whose watches send a bookmark, and nothing more.
fn idle_server() -> Server {
    Server::plain(|request| match request.line.contains("watch=true") {
        false => list(&[], "5", ""),
        true => hang(PROTOBUF_WATCH, &event("BOOKMARK", "", "6")),
    })
}

#[test]
fn s5_stop_ends_idle_watch() {
    let server = idle_server();
    let (stop, stopped) = crossbeam_channel::bounded(0);
    let mut stop = Some(stop);
    // The callback requests a stop by dropping the sender. The reflector must stop although the server sends nothing
    // more.
    Reflector::new(client(&server), pods(), quick()).run(&stopped, &mut |event| {
        if matches!(event, WatchEvent::Bookmark { .. }) {
            stop.take();
        }
        ControlFlow::Continue(())
    });
    assert!(stop.is_none());
}

#[test]
fn s5_stop_ends_busy_watch() {
    let events = event("ADDED", "a", "6").repeat(20_000);
    let server = scripted(vec![list(&[], "5", ""), hang(PROTOBUF_WATCH, &events)]);
    let (stop, stopped) = crossbeam_channel::bounded(0);
    let (mut stop, mut received) = (Some(stop), 0);
    Reflector::new(client(&server), pods(), quick()).run(&stopped, &mut |event| {
        if matches!(event, WatchEvent::Applied(_)) {
            stop.take();
            received += 1;
        }
        ControlFlow::Continue(())
    });
    assert!(0 < received && received < 10_000, "{received}");
}

/// A watch that receives no bookmark within `bookmark_within` must be reopened, without reporting a failure. After two
/// such timeouts, the reflector assumes that the server sends no bookmarks. The third watch receives a bookmark, which
/// enables the timeout again.
#[test]
fn kubernetes_48638_watch_without_bookmarks_is_reopened() {
    let options = ReflectorOptions {
        watch_timeout_s: 3600..=3600,
        bookmark_within: Duration::from_millis(100),
        ..quick()
    };
    let script = vec![
        list(&[], "5", ""),
        hang(PROTOBUF_WATCH, &event("ADDED", "a", "6")),
        list(&[], "6", ""),
        hang(PROTOBUF_WATCH, &event("ADDED", "b", "7")),
        list(&[], "7", ""),
        hang(PROTOBUF_WATCH, &event("BOOKMARK", "", "8")),
        list(&[], "8", ""),
    ];
    expect![[r#"
        list started
        >?limit=2; list done at 5
        >?watch timeoutSeconds=3600&resourceVersion=5; watching; applied a at 6; probing
        >?limit=1; resumed
        >?watch timeoutSeconds=3600&resourceVersion=6; watching; applied b at 7; probing
        >?limit=1; resumed
        >?watch timeoutSeconds=3600&resourceVersion=7; watching; bookmark 8; probing
        >?limit=1; resumed
    "#]]
    .assert_eq(&reflect_with(options, script));
}

#[test]
fn r6_shutdown_wakes_watch() {
    let server = idle_server();
    let client = client(&server);
    let (hangs, hanging) = crossbeam_channel::bounded::<()>(1);
    let closer = client.clone();
    let thread = thread::Builder::new().name("closer".into()).spawn(move || {
        hanging.recv().unwrap();
        closer.shut_down();
    });
    // The reflector checks for a stop only once an hour, so the shutdown itself must wake the watch.
    let options = ReflectorOptions { watch_within: Duration::from_secs(3600), ..quick() };
    let mut failures = Vec::new();
    Reflector::new(client, pods(), options).run(&never(), &mut |event| {
        match event {
            WatchEvent::Bookmark { .. } => hangs.send(()).unwrap(),
            WatchEvent::Failed(error) => failures.push(error.to_string()),
            _ => {}
        }
        ControlFlow::Continue(())
    });
    assert_eq!(failures, Vec::<String>::new());
    thread.unwrap().join().unwrap();
}

#[test]
fn s5_unreachable_server_is_retried() {
    let address = Server::plain(|_| status(500, "Never")).url();
    let client = anonymous_client(&address);
    let mut failures = 0;
    Reflector::new(client, pods(), quick()).run(&never(), &mut |event| {
        failures += i32::from(matches!(event, WatchEvent::Failed(_)));
        if failures == 4 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    assert_eq!(failures, 4);
}

/// A Job in JSON, with `phase` as its `status.phase`.
fn job(name: &str, resource_version: &str, phase: &str) -> String {
    format!(
        r#"{{"metadata":{{"name":"{name}","namespace":"ns","uid":"u-{name}","resourceVersion":"{resource_version}"}},"spec":{{"template":{{}}}},"status":{{"phase":"{phase}"}}}}"#
    )
}

fn phase() -> Fields {
    Fields::new([["status", "phase"]]).unwrap()
}

/// A reflector with `fields` must request full objects in JSON. If the server refuses (406) or sends metadata only, the
/// list fails and is retried.
#[test]
fn t1_reflector_requests_fields_in_json() {
    let json = "application/json";
    let items = [job("a", "3", "Running"), job("b", "4", "Completed")].join(",");
    let list = format!(r#"{{"kind":"JobList","metadata":{{"resourceVersion":"5"}},"items":[{items}]}}"#);
    let change = format!(r#"{{"type":"MODIFIED","object":{}}}"#, job("a", "6", "Failed"));
    let gone = format!(r#"{{"type":"DELETED","object":{}}}"#, job("b", "7", "Completed"));
    let metadata_only = r#"{"kind":"PartialObjectMetadataList","apiVersion":"meta.k8s.io/v1","metadata":{"resourceVersion":"5"},"items":[]}"#;
    let script = vec![
        status(406, "NotAcceptable"),
        whole(json, metadata_only.as_bytes()),
        whole(json, list.as_bytes()),
        cut(json, change.as_bytes()),
        whole(json, gone.as_bytes()),
    ];
    let options = ReflectorOptions { fields: Some(phase()), ..quick() };
    expect![[r#"
        list started
        >?limit=2
        failed: the server answered 406 NotAcceptable: m; list started
        >?limit=2
        failed: GET /api/v1/pods: cannot read the answer: metadata only, but fields were requested (after 112 bytes); list started
        >?limit=2; listed a [Value(String("Running"))]; listed b [Value(String("Completed"))]; list done at 5
        >?watch timeoutSeconds=1&resourceVersion=5; watching; applied a at 6 [Value(String("Failed"))]; ended
        >?watch timeoutSeconds=1&resourceVersion=6; watching; deleted b at 7 [Value(String("Completed"))]; ended
    "#]].assert_eq(&reflect_with(options, script));
}

#[test]
fn t2_read_returns_fields_of_requested_object() {
    let json = "application/json";
    let with_date = "application/json\r\nDate: Mon, 30 Nov 2026 13:00:00 GMT";
    let server = scripted(vec![
        whole(with_date, job("a", "9", "Completed").as_bytes()),
        whole(json, job("b", "9", "Completed").as_bytes()),
        whole(PROTOBUF, &encode::partial_object_metadata(&meta("a", "9"))),
        status(404, "NotFound"),
    ]);
    let client = client(&server);
    let mut results = String::new();
    for _ in 0..4 {
        match client.read_fields(&pods(), "ns", "a", &phase()) {
            Ok(ObjectFields { meta, values, server_time_ms }) => {
                let (name, version) = (meta.name, meta.resource_version);
                writeln!(results, "{name} at {version} {values:?}, server's time {server_time_ms:?}")
            }
            Err(error) => writeln!(results, "{}", error_text(&error)),
        }
        .unwrap();
    }
    expect![[r#"
        a at 9 [Value(String("Completed"))], server's time Some(1796043600000)
        GET /api/v1/namespaces/ns/pods/a: cannot read the answer: the answer is not the object that was asked for, but one with name "b", namespace "ns" and UID "u-b"
        GET /api/v1/namespaces/ns/pods/a: cannot read the answer: protobuf, but fields were requested, which need JSON (after 0 bytes)
        the server answered 404 NotFound: m
    "#]]
    .assert_eq(&results);
    assert!(matches!(client.read_fields(&pods(), "ns", "..", &phase()), Err(Error::Invalid { .. })));
    assert_eq!(Field::default().value(), None);
}

/// The client limits concurrent lists: if it sent a thousand at once, the server would reject most of them. But lists
/// that hang, for example because a conversion webhook is down, must not block the lists of other kinds.
#[test]
fn s3_hanging_lists_delay_others_only_briefly() {
    const AT_ONCE: usize = 16;
    let requested: Arc<Mutex<Vec<Instant>>> = Arc::default();
    let recorded = requested.clone();
    let server = Server::plain(move |seen| {
        if seen.line.contains("/stuck") {
            recorded.lock().unwrap().push(Instant::now());
            return Reply::Hang(head(PROTOBUF));
        }
        if seen.line.contains("watch=true") { hang(PROTOBUF_WATCH, b"") } else { list(&["a"], "10", "") }
    });
    let client = client(&server);
    let (list_done, listed) = crossbeam_channel::unbounded();
    let began = Instant::now();
    thread::scope(|scope| {
        let (stop, stopped) = crossbeam_channel::bounded::<()>(0);
        let read = |resource: String| {
            let reflector = Reflector::new(client.clone(), ApiResource { resource, ..pods() }, quick());
            let (stopped, list_done) = (stopped.clone(), list_done.clone());
            scope.spawn(move || {
                reflector.run(&stopped, &mut |event| {
                    if let WatchEvent::ListDone { .. } = event {
                        list_done.send(()).unwrap();
                    }
                    ControlFlow::Continue(())
                });
            });
        };
        (0..=AT_ONCE).for_each(|n| read(format!("stuck{n}")));
        let deadline = Instant::now() + Duration::from_secs(30);
        while requested.lock().unwrap().len() < AT_ONCE {
            assert!(Instant::now() < deadline, "that many lists are requested at once");
            thread::yield_now();
        }
        read("pods".to_owned());
        listed.recv_timeout(Duration::from_secs(30)).expect("the other resource is listed");
        while requested.lock().unwrap().len() <= AT_ONCE {
            assert!(Instant::now() < deadline, "one more list is requested");
            thread::yield_now();
        }
        drop(stop);
        client.shut_down();
    });
    let waited = requested.lock().unwrap()[AT_ONCE].duration_since(began);
    assert!(Duration::from_millis(6) <= waited, "one more after {waited:?}");
}

/// Lists one namespace once. Returns the requests, the listed names and the result.
fn list_once(script: Vec<Reply>) -> String {
    let server = scripted(script);
    let mut names = Vec::new();
    let end = client(&server).list(&pods(), "ns", &mut |meta| names.push(meta.name.to_owned()));
    let end = end.map_or_else(|error| error_text(&error), |()| "complete".into());
    let lines = server.lines().join(" ").replace("GET /api/v1/namespaces/ns/pods", ">");
    format!("{lines}: {}: {end}\n", names.join(" "))
}

#[test]
fn o3_list_is_complete_after_last_page() {
    let page = encode::partial_object_metadata_list(&[meta("a", "1"), meta("b", "1")], "5", "", None);
    let json_list = r#"{"kind":"PodList","metadata":{"resourceVersion":"7"},"items":[{"metadata":{"name":"a","uid":"u"}}]}"#;
    let scripts = [
        vec![list(&["a", "b"], "5", "to/ken="), list(&["c"], "5", "")],
        vec![list(&["a"], "5", "next"), status(410, "Expired")],
        vec![cut(PROTOBUF, &page[..page.len() - 5])],
        vec![status(406, "NotAcceptable"), json(200, "", json_list)],
    ];
    expect![[r#"
        >?limit=5000 >?limit=5000&continue=to%2Fken%3D: a b c: complete
        >?limit=5000 >?limit=5000&continue=next: a: the server answered 410 Expired: m
        >?limit=5000: a: GET /api/v1/namespaces/ns/pods: Peer disconnected
        >?limit=5000 >?limit=5000: a: complete
    "#]]
    .assert_eq(&scripts.map(list_once).concat());
}

#[test]
fn repeated_continue_token_fails_the_list() {
    let page = r#"{"kind":"PodList","metadata":{"continue":"again","resourceVersion":"7"},"items":[{"metadata":{"name":"a","uid":"u"}}]}"#;
    let query = ListQuery { name: "a", labels: "app=web", fields: "b=c", ..ListQuery::default() };
    let server = scripted(Vec::from_iter((0..4).map(|_| json(200, "", page))));
    let whole = client(&server).list_selected(&pods(), query, &mut drop);
    let metadata = client(&server).list_metadata(&pods(), query, &mut |_| ());
    for result in [whole, metadata] {
        assert_eq!(
            error_text(&result.unwrap_err()),
            "GET /api/v1/pods: cannot read the answer: the list repeats a page"
        );
    }
    expect![[r#"
        GET /api/v1/pods?limit=500&labelSelector=app%3Dweb&fieldSelector=b%3Dc%2Cmetadata.name%3Da
        GET /api/v1/pods?limit=500&continue=again&labelSelector=app%3Dweb&fieldSelector=b%3Dc%2Cmetadata.name%3Da
        GET /api/v1/pods?limit=5000&labelSelector=app%3Dweb&fieldSelector=b%3Dc%2Cmetadata.name%3Da
        GET /api/v1/pods?limit=5000&continue=again&labelSelector=app%3Dweb&fieldSelector=b%3Dc%2Cmetadata.name%3Da"#]]
    .assert_eq(&server.lines().join("\n"));
}

/// A list of the namespace `ns` must fail if it contains an object from another namespace. Otherwise the namespace
/// controller would delete the wrong objects, and a search for dependents would miss those in `ns`.
#[test]
fn n3_o3_list_of_another_namespace_is_an_error() {
    let list = r#"{"kind":"PodList","metadata":{"resourceVersion":"7"},"items":[
        {"metadata":{"name":"a","namespace":"ns","uid":"u"}}, {"metadata":{"name":"b","namespace":"live","uid":"v"}}]}"#;
    expect![[r#"
        >?limit=5000: a: GET /api/v1/namespaces/ns/pods: cannot read the answer: the list has objects of another namespace, "live"
    "#]]
    .assert_eq(&list_once(vec![json(200, "", list)]));
}

/// The server recovers while the reflector is in a back-off of at least 15 seconds. The back-off must end early.
#[test]
fn s5_reflectors_retry_when_an_outage_ends() {
    let is_away = Arc::new(AtomicBool::new(true));
    let away = is_away.clone();
    let server = Server::plain(move |_| {
        if away.load(Ordering::SeqCst) { Reply::Close(Vec::new()) } else { list(&["a"], "5", "") }
    });
    let client = client(&server);
    let options = ReflectorOptions { backoff_base: Duration::from_secs(30), ..quick() };
    let start = Instant::now();
    Reflector::new(client.clone(), pods(), options).run(&never(), &mut |event| match event {
        WatchEvent::Failed(_) => {
            is_away.store(false, Ordering::SeqCst);
            // Another request of the same client succeeds, which signals the end of the outage.
            let client = client.clone();
            let other = move || client.open("/api/v1/nodes", "", Duration::from_secs(5)).map(drop);
            thread::Builder::new().name("other".into()).spawn(other).unwrap();
            ControlFlow::Continue(())
        }
        WatchEvent::ListDone { .. } => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    });
    assert!(start.elapsed() < Duration::from_secs(10), "{:?}", start.elapsed());
}

/// The responses that make a reflector fall back to listing `namespaces` one by one: the failed cluster-wide lists, the
/// check in kube-system, and the list of namespaces.
fn unreadable_object(failed_lists: usize, namespaces: &[&str]) -> Vec<Reply> {
    // The fallback must not depend on the error message, which a tenant controls. A plain-text body also covers the
    // case of an oversized Status, which the client treats as plain text.
    let body = "cannot decode rpc error: x";
    let failures = (0..failed_lists).map(|_| json(500, "", body));
    failures.chain([list(&[], "1", ""), list(namespaces, "1", "")]).collect()
}

#[test]
fn s11_slow_or_deleted_namespace_blocks_no_other() {
    let mut script = unreadable_object(3, &["deleted", "slow", "victim"]);
    script.extend([list(&["a"], "1", ""), status(504, "Timeout"), list(&[], "1", ""), list(&["b"], "1", "")]);
    script.push(list(&[], "1", ""));
    script.extend(unreadable_object(1, &["victim"]));
    script.extend([list(&[], "2", ""), list(&[], "2", ""), list(&["b"], "2", "")]);
    expect![[r#"
        list started
        >?limit=2
        failed: the server answered 500: cannot decode rpc error: x; list started
        >?limit=2
        failed: the server answered 500: cannot decode rpc error: x; list started
        >?limit=2
        failed: the server answered 500: cannot decode rpc error: x
        GET /api/v1/namespaces/kube-system/pods?limit=5000
        GET /api/v1/namespaces?limit=5000; list started
        GET /api/v1/namespaces/deleted/pods?limit=5000; listed a
        GET /api/v1/namespaces/slow/pods?limit=5000
        GET /api/v1/namespaces/kube-system/pods?limit=5000
        GET /api/v1/namespaces/victim/pods?limit=5000; listed b; listed {"deleted", "victim"}
        GET /api/v1/namespaces/kube-system/pods?resourceVersion=0; list started
        >?limit=2&timeout=10s
        failed: the server answered 500: cannot decode rpc error: x
        GET /api/v1/namespaces/kube-system/pods?limit=5000
        GET /api/v1/namespaces?limit=5000; list started
        GET /api/v1/namespaces/deleted/pods?limit=5000
        GET /api/v1/namespaces/slow/pods?limit=5000
        GET /api/v1/namespaces/victim/pods?limit=5000; listed b; listed {"deleted", "slow", "victim"}; list started
    "#]].assert_eq(&reflect(script));
}

/// The third cluster-wide list takes three seconds to fail. The reflector must not retry it after the first round of
/// per-namespace lists, in which one namespace fails, but only after the second round, which succeeds.
#[test]
fn s11_slow_failure_is_not_repeated_each_round() {
    let (empty, failure) = (|| list(&[], "1", ""), || status(500, "InternalError"));
    let mut script = vec![failure(), failure(), late(3, list(&[], "1", "next")), failure()];
    script.extend([empty(), list(&["tenant"], "1", ""), failure(), empty()]);
    script.extend([empty(), list(&["tenant"], "1", ""), empty()]);
    script.push(list(&["a"], "2", ""));
    expect![[r#"
        list started
        >?limit=2
        failed: the server answered 500 InternalError: m; list started
        >?limit=2
        failed: the server answered 500 InternalError: m; list started
        >?limit=2
        >?limit=2&continue=next
        failed: the server answered 500 InternalError: m
        GET /api/v1/namespaces/kube-system/pods?limit=5000
        GET /api/v1/namespaces?limit=5000; list started
        GET /api/v1/namespaces/tenant/pods?limit=5000
        GET /api/v1/namespaces/kube-system/pods?limit=5000; listed {}
        GET /api/v1/namespaces/kube-system/pods?limit=5000
        GET /api/v1/namespaces?limit=5000; list started
        GET /api/v1/namespaces/tenant/pods?limit=5000; listed {"tenant"}; list started
        >?limit=2; listed a; list done at 2
    "#]]
    .assert_eq(&reflect(script));
}

fn cache_cannot_list() -> Reply {
    json(429, "Retry-After: 30\r\n", &status_body(429, "", "storage is (re)initializing: failed to list"))
}

#[test]
fn s11_rounds_ignore_the_watch_caches_retry_after() {
    let failure = || status(500, "InternalError");
    let mut script = vec![failure(), failure(), cache_cannot_list()];
    script.extend(unreadable_object(0, &["tenant"]));
    script.extend([failure(), list(&[], "1", ""), cache_cannot_list()]);
    script.extend(unreadable_object(0, &["second-round"]));
    let start = Instant::now();
    let transcript = reflect(script);
    assert_eq!(transcript.matches("GET /api/v1/namespaces?").count(), 2, "{transcript}");
    assert!(start.elapsed() < Duration::from_secs(20));
}

/// While a namespace keeps failing, the reflector must not retry the cluster-wide list until the server's watch cache
/// has loaded the resource.
#[test]
fn s11_broken_watch_cache_prevents_cluster_wide_lists() {
    let empty = || list(&[], "1", "");
    let mut script = unreadable_object(3, &["tenant"]);
    script.extend([status(500, "InternalError"), empty(), cache_cannot_list()]);
    script.extend(unreadable_object(0, &["tenant"]));
    script.extend([status(500, "InternalError"), empty(), empty(), list(&["a"], "2", "")]);
    expect![[r#"
        list started
        >?limit=2
        failed: the server answered 500: cannot decode rpc error: x; list started
        >?limit=2
        failed: the server answered 500: cannot decode rpc error: x; list started
        >?limit=2
        failed: the server answered 500: cannot decode rpc error: x
        GET /api/v1/namespaces/kube-system/pods?limit=5000
        GET /api/v1/namespaces?limit=5000; list started
        GET /api/v1/namespaces/tenant/pods?limit=5000
        GET /api/v1/namespaces/kube-system/pods?limit=5000; listed {}
        GET /api/v1/namespaces/kube-system/pods?resourceVersion=0
        failed: the server answered 429: storage is (re)initializing: failed to list
        GET /api/v1/namespaces/kube-system/pods?limit=5000
        GET /api/v1/namespaces?limit=5000; list started
        GET /api/v1/namespaces/tenant/pods?limit=5000
        GET /api/v1/namespaces/kube-system/pods?limit=5000; listed {}
        GET /api/v1/namespaces/kube-system/pods?resourceVersion=0; list started
        >?limit=2&timeout=10s; listed a; list done at 2
    "#]]
    .assert_eq(&reflect(script));
}

#[test]
fn s11_one_slow_failure_suffices_if_the_cache_fails() {
    let mut script = vec![late(2, status(504, "Timeout")), cache_cannot_list()];
    script.extend(unreadable_object(0, &["victim"]));
    script.push(list(&["a"], "1", ""));
    expect![[r#"
        list started
        >?limit=2
        failed: the server answered 504 Timeout: m
        GET /api/v1/namespaces/kube-system/pods?resourceVersion=0
        GET /api/v1/namespaces/kube-system/pods?limit=5000
        GET /api/v1/namespaces?limit=5000; list started
        GET /api/v1/namespaces/victim/pods?limit=5000; listed a; listed {"victim"}; list started
    "#]]
    .assert_eq(&reflect(script));
}

/// A slow list of full objects has status 200, but its body breaks off (simulated with an invalid chunk).
#[test]
fn s11_slow_truncated_list_leads_to_lists_by_namespace() {
    let begun = [head("application/json"), chunk(br#"{"kind":"PodList","items":["#), b"x\r\n".to_vec()];
    let mut script = vec![late(2, Reply::Keep(begun.concat()))];
    script.extend(unreadable_object(0, &["victim"]));
    script.push(json(200, "", r#"{"kind":"PodList","metadata":{"resourceVersion":"1"},"items":[]}"#));
    let options = ReflectorOptions { fields: Some(phase()), ..quick() };
    expect![[r#"
        list started
        >?limit=2
        failed: GET /api/v1/pods: protocol: chunk length cannot be read as a number
        GET /api/v1/namespaces/kube-system/pods?limit=5000
        GET /api/v1/namespaces?limit=5000; list started
        GET /api/v1/namespaces/victim/pods?limit=500; listed {"victim"}; list started
    "#]]
    .assert_eq(&reflect_with(options, script));
}

#[test]
fn s11_hanging_namespace_is_not_reported_as_listed() {
    let mut script = unreadable_object(3, &["hangs", "victim"]);
    script.extend([Reply::Hang(Vec::new()), list(&[], "1", ""), list(&["b"], "1", "")]);
    let start = Instant::now();
    let transcript = reflect(script);
    assert!(transcript.contains(r#"listed b; listed {"victim"}"#), "{transcript}");
    assert!(start.elapsed() < Duration::from_secs(15), "the long timeout is only for repeated slow lists");
}

#[test]
fn s11_broken_storage_ends_the_lists_by_namespace() {
    let mut script = unreadable_object(3, &["a", "b"]);
    script.extend([status(500, "InternalError"), status(500, "InternalError")]);
    expect![[r#"
        list started
        >?limit=2
        failed: the server answered 500: cannot decode rpc error: x; list started
        >?limit=2
        failed: the server answered 500: cannot decode rpc error: x; list started
        >?limit=2
        failed: the server answered 500: cannot decode rpc error: x
        GET /api/v1/namespaces/kube-system/pods?limit=5000
        GET /api/v1/namespaces?limit=5000; list started
        GET /api/v1/namespaces/a/pods?limit=5000
        GET /api/v1/namespaces/kube-system/pods?limit=5000
        failed: the server answered 500 InternalError: m; list started
    "#]]
    .assert_eq(&reflect(script));
}

/// The probe (a list of one object) takes three seconds, which suggests that the server's watch cache is stalled. The
/// reflector must check the cache with another request, so that it can log a warning. It must not relist, which could
/// make the server decode a very slow object again.
#[test]
fn s5_slow_probe_triggers_a_watch_cache_check() {
    let probe = late(3, list(&[], "9", ""));
    let script = vec![list(&[], "5", ""), whole(PROTOBUF_WATCH, b""), probe, cache_is_behind()];
    expect![[r#"
        list started
        >?limit=2; list done at 5
        >?watch timeoutSeconds=1&resourceVersion=5; watching; ended; probing
        >?limit=1
        >?limit=1&resourceVersionMatch=NotOlderThan&resourceVersion=9; resumed
    "#]]
    .assert_eq(&reflect(script));
}

fn cache_is_behind() -> Reply {
    json(504, "", &status_body(504, "Timeout", "Timeout: Too large resource version: 9, current: 5"))
}

#[test]
fn s5_stale_cache_leads_to_lists_without_pages() {
    let script = || vec![list(&["a"], "9", "next"), cache_is_behind(), list(&["a", "b"], "9", "")];
    expect![[r#"
        list started
        >?limit=2; listed a
        >?limit=2&continue=next
        failed: the server answered 504 Timeout: Timeout: Too large resource version: 9, current: 5; list started
        >?limit=0; listed a; listed b; list done at 9
    "#]].assert_eq(&reflect(script()));
    expect![[r#"
        >?limit=5000 >?limit=5000&continue=next >: a a b: complete
    "#]]
    .assert_eq(&list_once(script()));
}

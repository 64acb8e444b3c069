//! Tests of the client with a server on loopback, without TLS.

use std::io::{self, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use crate::support::{CHUNKED, Reply, Server, anonymous_client, client_with_token, config_maps, json};
use crate::support::{response, server_version, stalled_stream};
use expect_test::expect;
use gc_client::wire::Parts;
use gc_client::{Client, DeleteOptions, Error, Method, PatchType, Propagation, Request, Writer};

const OBJECT: &str = r#"{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/v1","metadata":{"name":"a",
    "namespace":"ns","uid":"u1","resourceVersion":"7","ownerReferences":[{"apiVersion":"v1","kind":"Pod","name":"p","uid":"u2"}]}}"#;

fn client(server: &Server) -> Client {
    client_with_token(&server.url())
}

fn writer(server: &Server) -> Writer {
    Writer::new(client(server))
}

fn options<'a>(uid: &'a str, resource_version: &'a str) -> DeleteOptions<'a> {
    DeleteOptions { uid, resource_version, propagation_policy: Propagation::Background }
}

#[test]
fn kubernetes_59848_reads_request_metadata_and_bypass_caches() {
    // The request must omit `resourceVersion` to get a quorum read. `resourceVersion=0` could return stale data.
    let server = Server::plain(|_| json(200, "", OBJECT));
    let object = client(&server).read(&config_maps(), "ns", "a").unwrap();
    assert_eq!([object.name, object.uid, object.resource_version], ["a", "u1", "7"]);
    assert_eq!(object.owner_references[0].uid, "u2");
    expect![[r#"
        GET /api/v1/namespaces/ns/configmaps/a
        accept: application/vnd.kubernetes.protobuf;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json
        authorization: Bearer t0k3n
        accept-encoding: 
    "#]]
    .assert_eq(&server.seen()[0].text(&["accept", "authorization", "accept-encoding"]));
}

#[test]
fn d16_response_with_another_object_is_an_error() {
    for (other, what) in [
        (r#"{"error":"please log in"}"#, "name \"\", namespace \"\" and UID \"\""),
        (r#"{"kind":"ConfigMap","metadata":{"name":"a"}}"#, "UID \"\""),
        (r#"{"kind":"ConfigMap","metadata":{"name":"b","uid":"u2"}}"#, "name \"b\""),
        (r#"{"kind":"ConfigMap","metadata":{"name":"a","namespace":"b","uid":"u2"}}"#, "namespace \"b\""),
        (r#"{"kind":"ConfigMapList","metadata":{"resourceVersion":"7"},"items":[]}"#, "name \"\""),
    ] {
        let server = Server::plain(move |_| json(200, "", other));
        let error = client(&server).read(&config_maps(), "ns", "a").unwrap_err();
        assert!(matches!(error, Error::Decode { .. }) && error.to_string().contains(what), "{error}");
    }
}

#[test]
fn d11_a_delete_always_carries_uid_and_version() {
    let server =
        Server::plain(|_| json(200, "", r#"{"kind":"Status","apiVersion":"v1","status":"Success"}"#));
    let writer_with_id = writer(&server).with_audit_id("gc-7");
    writer_with_id.delete(&config_maps(), "ns", "a", &options("u1", "7")).unwrap();
    expect![[r#"
        DELETE /api/v1/namespaces/ns/configmaps/a
        audit-id: gc-7
        content-type: application/json

        {"apiVersion":"v1","kind":"DeleteOptions","preconditions":{"resourceVersion":"7","uid":"u1"},"propagationPolicy":"Background"}
    "#]]
    .assert_eq(&server.seen()[0].text(&["audit-id", "content-type"]));
    for incomplete in [options("", "7"), options("u1", "")] {
        let refused = writer(&server).delete(&config_maps(), "ns", "a", &incomplete).unwrap_err();
        assert!(matches!(refused, Error::Invalid { .. }), "{refused}");
    }
    assert_eq!(server.lines().len(), 1);
}

#[test]
fn d11_delete_refuses_names_that_change_the_path() {
    let server = Server::plain(|_| json(200, "", "{}"));
    for (namespace, name) in
        [("ns", ""), ("ns", "."), ("ns", ".."), ("ns", "a/b"), ("ns", "a%2fb"), ("", "a"), ("x/y", "a")]
    {
        let refused =
            writer(&server).delete(&config_maps(), namespace, name, &options("u1", "7")).unwrap_err();
        assert!(matches!(refused, Error::Invalid { .. }), "{namespace:?} {name:?}: {refused}");
    }
    assert_eq!(server.lines(), Vec::<String>::new());
}

#[test]
fn r1c_limited_writer_changes_nothing_elsewhere() {
    let server = Server::plain(|_| json(200, "", "{}"));
    let writer = writer(&server).limited_to(gc_client::NamespaceFilter::only(["a*"])).with_audit_id("1");
    let (maps, parts) = (config_maps(), Parts::Metadata);
    let refused = [
        writer.delete(&maps, "ns", "a", &options("u1", "7")),
        writer.patch(&maps, "ns", "a", PatchType::Json, b"[]", parts).map(drop),
        writer.replace(&maps, ("ns", "a", "status"), &serde_json::json!({})).map(drop),
    ];
    assert!(refused.iter().all(|it| matches!(it, Err(Error::Invalid { .. }))), "{refused:?}");
    assert_eq!(server.lines(), Vec::<String>::new());
    writer.delete(&maps, "ab", "a", &options("u1", "7")).unwrap();
    assert_eq!(server.lines().len(), 1);
}

#[test]
fn r4_client_without_a_writer_changes_nothing() {
    let server = Server::plain(|_| json(200, "", "{}"));
    for method in [Method::POST, Method::PUT, Method::PATCH, Method::DELETE] {
        let expected = format!("{method} /x: not sent: this client only reads; changes need a Writer");
        let refused = client(&server).send(&Request { method, ..Request::get("/x", "") }).unwrap_err();
        assert_eq!(refused.to_string(), expected);
    }
    assert_eq!(server.lines(), Vec::<String>::new());
}

#[test]
fn r3_permission_is_checked_before_each_write() {
    let server = Server::plain(|_| json(200, "", OBJECT));
    let is_leader = Arc::new(AtomicBool::new(true));
    let flag = Arc::clone(&is_leader);
    let permission =
        move || if flag.load(Ordering::SeqCst) { Ok(()) } else { Err("another instance leads".to_owned()) };
    let writer = Writer::with_permission(client(&server), permission);
    writer.delete(&config_maps(), "ns", "a", &options("u1", "7")).unwrap();
    is_leader.store(false, Ordering::SeqCst);
    let refused = writer.delete(&config_maps(), "ns", "a", &options("u1", "7")).unwrap_err();
    assert!(refused.to_string().ends_with("not sent: another instance leads"), "{refused}");
    client(&server).read(&config_maps(), "ns", "a").unwrap();
    assert_eq!(server.lines().len(), 2);
}

#[test]
fn d12_patches_have_their_type() {
    let server = Server::plain(|_| json(200, "", OBJECT));
    writer(&server).patch(&config_maps(), "ns", "a", PatchType::Json, b"[]", Parts::Metadata).unwrap();
    expect![[r#"
        PATCH /api/v1/namespaces/ns/configmaps/a
        content-type: application/json-patch+json

        []
    "#]]
    .assert_eq(&server.seen().iter().map(|seen| seen.text(&["content-type"])).collect::<String>());
}

#[test]
fn r2_events_are_created_in_their_namespace() {
    let server = Server::plain(|_| json(201, "", "{}"));
    writer(&server).create_event("ns", &serde_json::json!({"apiVersion": "v1", "kind": "Event"})).unwrap();
    assert_eq!(server.lines(), ["POST /api/v1/namespaces/ns/events"]);
}

#[test]
fn d16_error_response_can_prove_absence() {
    let not_found = r#"{"kind":"Status","apiVersion":"v1","reason":"NotFound","code":404,"details":{"name":"a","kind":"configmaps"}}"#;
    let server = Server::plain(|seen| match seen.line.as_str() {
        "GET /api/v1/namespaces/ns/configmaps/a" => json(404, "", not_found),
        _ => response(404, "Content-Type: text/plain\r\n", "404 page not found"),
    });
    let client = client(&server);
    let proves = |name: &str| match client.read(&config_maps(), "ns", name) {
        Err(Error::Status(status)) => status.proves_absent(&config_maps(), name),
        other => panic!("{other:?}"),
    };
    assert!(proves("a"));
    assert!(!proves("b"));
}

#[test]
fn non_object_responses_are_errors() {
    let server = Server::plain(|seen| match seen.line.as_str() {
        line if line.ends_with("/redirect") => response(302, "Location: /other\r\n", ""),
        _ => response(200, "Content-Type: text/html\r\n", "<html>"),
    });
    let client = client(&server);
    expect![[r#"GET /api/v1/namespaces/ns/configmaps/a: cannot read the answer: expected protobuf or JSON, found "text/html""#]]
        .assert_eq(&client.read(&config_maps(), "ns", "a").unwrap_err().to_string());
    expect!["the server answered 302"]
        .assert_eq(&client.read(&config_maps(), "ns", "redirect").unwrap_err().to_string());
    assert!(!server.lines().contains(&"GET /other".to_owned()));
}

#[test]
fn get_waits_after_a_429() {
    let calls = AtomicUsize::new(0);
    let server = Server::plain(move |_| match calls.fetch_add(1, Ordering::SeqCst) {
        0 => json(429, "Retry-After: 0\r\n", "{}"),
        1 => json(429, "Retry-After: 1\r\n", "{}"),
        _ => json(200, "", OBJECT),
    });
    let started = Instant::now();
    client(&server).send_ok(&Request::get("/a", "")).unwrap();
    assert_eq!(server.lines().len(), 3);
    assert!(started.elapsed() >= Duration::from_secs(1));
}

#[test]
fn f1_reads_of_objects_return_429_at_once() {
    let server = Server::plain(|_| json(429, "Retry-After: 0\r\n", "{}"));
    let error = client(&server).read(&config_maps(), "ns", "a").unwrap_err();
    assert_eq!((error.to_string().as_str(), server.lines().len()), ("the server answered 429: {}", 1));
}

/// The client must never retry a write, because the caller's decision to write may be stale by then.
#[test]
fn d11_s7_writes_are_sent_once() {
    let server = Server::plain(|seen| match seen.line.rsplit('/').next() {
        Some("busy") => json(429, "Retry-After: 1\r\n", "{}"),
        Some("starting") => json(503, "Retry-After: 0\r\n", "{}"),
        Some("unknown") => json(401, "", "{}"),
        Some("away") => json(502, "", "{}"),
        _ => Reply::Close(Vec::new()),
    });
    let writer = writer(&server);
    let mut results = String::new();
    let retry_after = |error: &Error| match error {
        Error::Status(status) => status.retry_after,
        _ => None,
    };
    for name in ["busy", "starting", "unknown", "away", "cut"] {
        let maps = config_maps();
        let deleted = writer.delete(&maps, "ns", name, &options("u1", "7")).unwrap_err();
        let patched = writer.patch(&maps, "ns", name, PatchType::Json, b"[]", Parts::Metadata).unwrap_err();
        assert_eq!(retry_after(&deleted), retry_after(&patched));
        results += &format!("{name}: {deleted}, {:?}\n", retry_after(&deleted));
    }
    results += &server.lines().join("\n");
    expect![[r#"
        busy: the server answered 429: {}, Some(1s)
        starting: the server answered 503: {}, Some(0ns)
        unknown: the server answered 401: {}, None
        away: the server answered 502: {}, None
        cut: DELETE /api/v1/namespaces/ns/configmaps/cut at SERVER: the server closed the connection before the answer was complete, None
        DELETE /api/v1/namespaces/ns/configmaps/busy
        PATCH /api/v1/namespaces/ns/configmaps/busy
        DELETE /api/v1/namespaces/ns/configmaps/starting
        PATCH /api/v1/namespaces/ns/configmaps/starting
        DELETE /api/v1/namespaces/ns/configmaps/unknown
        PATCH /api/v1/namespaces/ns/configmaps/unknown
        DELETE /api/v1/namespaces/ns/configmaps/away
        PATCH /api/v1/namespaces/ns/configmaps/away
        DELETE /api/v1/namespaces/ns/configmaps/cut
        PATCH /api/v1/namespaces/ns/configmaps/cut"#]]
    .assert_eq(&results.replace(server.url().trim_start_matches("http://"), "SERVER"));
}

#[test]
fn retries_are_bounded() {
    let server = Server::plain(|seen| match seen.line.as_str() {
        "GET /busy" => json(429, "Retry-After: 0\r\n", "{}"),
        "GET /silent" => json(429, "", "{}"),
        "GET /later" => json(503, "Retry-After: 3600\r\n", "{}"),
        _ => json(503, "Retry-After: 0\r\n", "{}"),
    });
    let client = client(&server);
    for (path, requests) in [("/busy", 6), ("/silent", 1), ("/later", 1), ("/starting", 6)] {
        let before = server.lines().len();
        client.send(&Request::get(path, "")).unwrap();
        assert_eq!(server.lines().len() - before, requests, "{path}");
    }
}

#[test]
fn dropped_connection_fails_deletes_but_not_gets() {
    // The server closes the connection instead of answering the first GET and the DELETE, as if its idle timeout had
    // just expired. The client may retry only the GET.
    let calls = AtomicUsize::new(0);
    let server = Server::plain(move |_| match calls.fetch_add(1, Ordering::SeqCst) {
        0 | 2 => Reply::Close(Vec::new()),
        _ => json(200, "", OBJECT),
    });
    let client = client(&server);
    client.read(&config_maps(), "ns", "a").unwrap();
    let error = Writer::new(client).delete(&config_maps(), "ns", "a", &options("u1", "7")).unwrap_err();
    expect!["DELETE /api/v1/namespaces/ns/configmaps/a at SERVER: the server closed the connection before the answer was complete"]
        .assert_eq(&error.to_string().replace(server.url().trim_start_matches("http://"), "SERVER"));
    assert_eq!(server.lines().len(), 3);
}

#[test]
fn connections_are_reused() {
    let server = Server::plain(|_| json(404, "", "{}"));
    let client = client(&server);
    for _ in 0..5 {
        client.send(&Request::get("/x", "")).unwrap();
    }
    assert_eq!(server.connections(), [0, 0, 0, 0, 0]);
}

#[test]
fn refused_connection_is_reported() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    drop(listener);
    let client = anonymous_client(&url);
    let error = server_version(&client).unwrap_err().to_string();
    expect!["GET /version at SERVER: connection refused"]
        .assert_eq(&error.replace(url.trim_start_matches("http://"), "SERVER"));
}

#[test]
fn a_path_cannot_choose_another_host() {
    let server = Server::plain(|_| json(200, "", "{}"));
    for path in ["@evil.example/", "", "evil", ":1@evil.example/"] {
        let refused = client(&server).send(&Request::get(path, "")).unwrap_err();
        assert!(matches!(refused, Error::Invalid { .. }), "{path:?}: {refused}");
    }
}

#[test]
fn r7_endless_body_is_cut_off() {
    let server = Server::plain(|_| response(200, "", &"x".repeat(20_000_000)));
    let error = client(&server).send(&Request::get("/big", "")).unwrap_err();
    expect!["GET /big: cannot read the answer: the answer is larger than 16 MiB"]
        .assert_eq(&error.to_string());
}

/// If the response headers are too large, the client must say so instead of reporting a protocol error or retrying.
#[test]
fn r7_too_large_response_head_is_explained() {
    let server = Server::plain(|seen| {
        let headers = match seen.line.as_str() {
            "GET /long" => format!("X-Long: {}\r\n", "x".repeat(9_000)),
            "GET /many" => "a: b\r\n".repeat(200),
            _ => format!("X-Long: {}\r\n", "x".repeat(8_000)),
        };
        response(200, &headers, "")
    });
    let client = client(&server);
    let error = |path: &str| client.send(&Request::get(path, "")).unwrap_err().to_string();
    assert_eq!(client.send(&Request::get("/fits", "")).unwrap().code, 200);
    expect!["GET /long: cannot read the answer: the headers of the answer are larger than 8 KiB"]
        .assert_eq(&error("/long"));
    expect!["GET /many: cannot read the answer: the answer has more than 128 headers"]
        .assert_eq(&error("/many"));
    let maps = config_maps();
    assert!(Writer::new(client.clone()).delete(&maps, "ns", "a", &options("u1", "7")).is_ok());
    assert_eq!(server.lines().len(), 4);
    let opened = client.open("/long", "", Duration::from_secs(5)).unwrap_err();
    assert!(opened.to_string().ends_with("larger than 8 KiB"), "{opened}");
}

#[test]
fn s5_stream_survives_timeouts_and_detects_truncation() {
    let server = Server::plain(|seen| match seen.line.as_str() {
        "GET /watch" => stalled_stream("5\r\nhello\r\n5\r\nwo"),
        "GET /cut" => Reply::Close(format!("{CHUNKED}5\r\nhello\r\n5\r\nwo").into_bytes()),
        "GET /whole" => Reply::Close(format!("{CHUNKED}5\r\nhello\r\n0\r\n\r\n").into_bytes()),
        _ => json(410, "", r#"{"kind":"Status","apiVersion":"v1","reason":"Expired","code":410}"#),
    });
    let client = client(&server);
    let read_all = |path: &str| {
        let mut stream = client.open(path, "application/json", Duration::from_millis(200)).unwrap();
        assert_eq!(stream.content_type(), "application/json");
        let mut text = String::new();
        let end = stream.read_to_string(&mut text).map_err(|error| error.kind());
        (text, end)
    };
    assert_eq!(read_all("/whole"), ("hello".into(), Ok(5)));
    assert_eq!(read_all("/cut").1, Err(io::ErrorKind::UnexpectedEof));

    let mut stream = client.open("/watch", "", Duration::from_millis(200)).unwrap();
    let mut bytes = [0; 7];
    stream.read_exact(&mut bytes).unwrap();
    assert_eq!(&bytes, b"hellowo");
    for _ in 0..2 {
        assert_eq!(stream.read(&mut bytes).unwrap_err().kind(), io::ErrorKind::TimedOut);
    }

    match client.open("/gone", "", Duration::from_secs(5)) {
        Err(Error::Status(status)) => assert!(status.is_expired()),
        other => panic!("{other:?}"),
    }
}

#[test]
fn r6_shutdown_wakes_readers_and_senders() {
    let server = Server::plain(|seen| match seen.line.as_str() {
        "GET /watch" => stalled_stream("5\r\nhello\r\n"),
        "GET /waiting" => json(429, "Retry-After: 20\r\n", "{}"),
        _ => Reply::Hang(Vec::new()),
    });
    let client = client(&server);
    let mut stream = client.open("/watch", "", Duration::from_secs(60)).unwrap();
    let started = Instant::now();
    std::thread::scope(|scope| {
        let reader = scope.spawn(|| {
            let mut bytes = [0; 5];
            stream.read_exact(&mut bytes).unwrap();
            stream.read(&mut bytes).map_err(|error| error.kind())
        });
        let hanging = scope.spawn(|| client.send(&Request::get("/hang", "")));
        let waiting = scope.spawn(|| client.send(&Request::get("/waiting", "")));
        while server.lines().len() < 3 {
            std::thread::yield_now();
        }
        client.shut_down();
        assert_eq!(reader.join().unwrap(), Err(io::ErrorKind::ConnectionAborted));
        assert_eq!(hanging.join().unwrap(), Err(Error::ShutDown));
        assert_eq!(waiting.join().unwrap(), Err(Error::ShutDown));
    });
    assert!(started.elapsed() < Duration::from_secs(10));
    let request = Request::json(Method::POST, "/x", b"");
    assert_eq!(Writer::new(client.clone()).send(&request), Err(Error::ShutDown));
    assert!(matches!(client.open("/watch", "", Duration::from_secs(1)), Err(Error::ShutDown)));
}

/// A server whose first connection responds only once. Its other connections respond only if `accepts_new` is true.
/// `/watch` is an idle stream on any connection.
fn stalling_server(accepts_new: bool) -> Server {
    let is_first = AtomicBool::new(true);
    Server::plain(move |seen| match seen.line.as_str() {
        "GET /watch" => stalled_stream("2\r\nhi\r\n"),
        _ if is_first.swap(false, Ordering::SeqCst) || (accepts_new && seen.connection > 0) => {
            json(200, "", "{}")
        }
        _ => Reply::Hang(Vec::new()),
    })
}

#[test]
fn kubernetes_48638_dead_connections_are_found_and_replaced() {
    let server = stalling_server(true);
    let client = anonymous_client(&server.url());
    let (probe, within) = (Request::get("/api", ""), Duration::from_millis(300));
    assert_eq!(client.probe(&probe, within).unwrap().code, 200);
    let mut stream = client.open("/watch", "", Duration::from_secs(60)).unwrap();
    assert_eq!(stream.read(&mut [0; 2]).unwrap(), 2);

    let start = Instant::now();
    assert_eq!(client.probe(&probe, within).unwrap().code, 200);
    assert!(stream.read(&mut [0; 2]).is_err());
    assert!(start.elapsed() < Duration::from_secs(30), "{:?}", start.elapsed());
    assert_eq!(client.send(&Request::get("/version", "")).unwrap().code, 200);
    assert_eq!(server.lines(), ["GET /api", "GET /watch", "GET /api", "GET /api", "GET /version"]);
    assert_eq!(server.connections(), [0, 1, 0, 2, 3]);
}

#[test]
fn kubernetes_48638_slow_server_keeps_its_connections() {
    let server = stalling_server(false);
    let client = anonymous_client(&server.url());
    let (probe, within) = (Request::get("/api", ""), Duration::from_millis(100));
    client.probe(&probe, within).unwrap();
    let mut stream = client.open("/watch", "", Duration::from_millis(50)).unwrap();
    assert_eq!(stream.read(&mut [0; 2]).unwrap(), 2);
    assert!(matches!(client.probe(&probe, within).unwrap_err(), Error::Transport { .. }));
    // The probe failed on a new connection too, so the server may just be slow. The client must not close the old
    // connections, including this stream.
    assert_eq!(stream.read(&mut [0; 2]).unwrap_err().kind(), io::ErrorKind::TimedOut);
}

#[test]
fn probe_refuses_to_write() {
    let server = Server::plain(|_| json(200, "", "{}"));
    let client = anonymous_client(&server.url());
    let delete = Request::json(Method::DELETE, "/api/v1/namespaces/shop", b"");
    let result = client.probe(&delete, Duration::from_secs(5));
    assert!(matches!(result, Err(Error::Invalid { .. })), "{result:?}");
    assert_eq!(server.lines(), [""; 0]);
}

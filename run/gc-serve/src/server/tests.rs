use expect_test::{Expect, expect};
use gc_client::{Client, Config, Options, Request};
use gc_core::State;
use gc_graph::Uid;
use gc_telemetry::health::Health;
use gc_telemetry::metrics::{self, Metrics};
use gc_telemetry::sources::Sources;
use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, ClientConnection, RootCertStore, ServerConfig};
use serde_json::{Value, json};

use super::*;
use crate::certificate::{Files, TlsSettings};
use crate::pages::Routes;
use crate::request::Query;
use crate::socket::HEAD_TIMEOUT;

/// An optional part with a public file, a page, and a stream of events that say whether the daemon is ready.
struct Part(Arc<Health>);

impl Routes for Part {
    fn index(&self) -> &'static str {
        "/part       an optional part\n"
    }

    fn file(&self, path: &str) -> Option<Answer> {
        (path == "/part").then(|| Answer::json(&"file"))
    }

    fn page(&self, path: &str, _: &Query, _: &Viewer<'_>) -> Option<Answer> {
        match path {
            "/part/data" => Some(Answer::json(&"data")),
            "/part/events" => {
                Some(Answer::ok(EVENTS, format!("data: {}\n\n", self.0.readyz(Instant::now()).code())))
            }
            _ => None,
        }
    }
}

pub(crate) fn pages() -> Pages {
    let sources = Sources::new(State::new(gc_core::Options::default()));
    Pages {
        parts: vec![Arc::new(Part(Arc::clone(&sources.health)))],
        sources: sources.clone(),
        lease: None,
        flags: Arc::new(Mutex::new(
            [("concurrent-gc-syncs".into(), "50".into()), ("v".into(), "0".into())].into(),
        )),
        metrics: Arc::new(Metrics::new(sources)),
        graph_dot: Arc::new(|uids| {
            let uids: Vec<String> = uids.iter().map(Uid::to_string).collect();
            format!("strict digraph full {{ // {uids:?}\n}}\n")
        }),
        to_config: |values| values,
        is_secure: false,
        commit: "unknown",
    }
}

fn plain() -> Port {
    Port::Plain(Guard::for_user().unwrap())
}

fn start(pages: Pages) -> Server {
    Server::start(SocketAddr::from(([127, 0, 0, 1], 0)), pages, plain()).expect("loopback has a free port")
}

/// Starts a secure port whose API server is unreachable.
fn start_secure() -> Server {
    let access = Access::new(&Config::plain("http://127.0.0.1:1"), &Options::default()).unwrap();
    let security = Security { certificate: Certificate::new(None, TlsSettings::default()).unwrap(), access };
    Server::start(SocketAddr::from(([127, 0, 0, 1], 0)), pages(), Port::Secure(Box::new(security))).unwrap()
}

/// Opens a connection and sends `request`.
fn connect(server: &Server, request: &[u8]) -> TcpStream {
    let mut stream = TcpStream::connect(server.local_addr).expect("connect");
    stream.set_read_timeout(Some(Duration::from_secs(20))).expect("set a timeout");
    stream.write_all(request).expect("send");
    stream
}

/// Sends a request and reads the whole response.
fn ask(server: &Server, request: &[u8]) -> String {
    io::read_to_string(connect(server, request)).unwrap()
}

fn get(server: &Server, target: &str) -> String {
    ask(server, format!("GET {target} HTTP/1.1\r\nHost: localhost\r\n\r\n").as_bytes())
}

/// The status line and the body of a response.
fn outline(answer: &str) -> String {
    let (head, body) = answer.split_once("\r\n\r\n").expect("a head and a body");
    format!("{} | {}", head.lines().next().unwrap_or_default(), body.trim_end().replace('\n', " | "))
}

/// Sends each request in `script`, and compares its response with the expected `>` line below it.
#[track_caller]
fn check(script: &Expect) {
    let server = start(pages());
    gc_fixtures::script::check(script, |line| {
        outline(&ask(&server, format!("{line} HTTP/1.1\r\nHost: localhost\r\n\r\n").as_bytes()))
    });
}

#[test]
fn r2_health_checks_and_pages_respond() {
    check(&expect![[r#"
        GET /healthz
        > HTTP/1.1 200 OK | ok
        GET /livez?verbose
        > HTTP/1.1 200 OK | [+]ping ok | [+]event-loop ok | livez check passed
        GET /readyz
        > HTTP/1.1 503 Service Unavailable | [+]ping ok | [+]event-loop ok | [-]collecting failed: starting | readyz check failed
        GET /readyz?verbose=1
        > HTTP/1.1 503 Service Unavailable | [+]ping ok | [+]event-loop ok | [-]collecting failed: starting | readyz check failed
        HEAD /livez
        > HTTP/1.1 200 OK | 
        GET /debug/controllers/garbage-collector-controller/graph
        > HTTP/1.1 200 OK | strict digraph full { // [] | }
        GET /flagz
        > HTTP/1.1 200 OK | concurrent-gc-syncs=50 | v=0
        GET /status?format=html
        > HTTP/1.1 400 Bad Request | unknown format "html"; use json or text
        GET /debug/controllers/garbagecollector/graph?uid=a&uid=b%20%C3%A9+c&other=x&uid
        > HTTP/1.1 200 OK | strict digraph full { // ["a", "b é c", ""] | }
    "#]]);
}

#[test]
fn r13_strangers_get_only_health_and_metrics() {
    let guard = Guard::with_token_only();
    let server =
        Server::start(SocketAddr::from(([127, 0, 0, 1], 0)), pages(), Port::Plain(guard.clone())).unwrap();
    let code = |answer: String| answer.split(' ').nth(1).unwrap().to_owned();
    let token = guard.token();
    for path in ["/livez", "/healthz", "/metrics", "/part"] {
        assert_eq!(code(get(&server, path)), "200", "{path}");
    }
    for path in ["/", "/status", "/flagz", "/statusz", "/part/data"] {
        assert_eq!(code(get(&server, path)), "403", "{path}");
        assert_eq!(code(get(&server, &format!("{path}?token="))), "403", "{path}");
        assert_eq!(code(get(&server, &format!("{path}?token={token}"))), "200", "{path}");
        let request = format!("GET {path} HTTP/1.1\r\nAuthorization: Bearer {token}\r\n\r\n");
        assert_eq!(code(ask(&server, request.as_bytes())), "200", "{path}");
    }
    assert_eq!(code(get(&server, "/part/events")), "403");
    assert_eq!(code(ask(&server, b"PUT /debug/flags/v?to=4 HTTP/1.1\r\n\r\n")), "403");
    assert!(get(&server, "/readyz").contains("failed: reason withheld"));
    assert!(get(&server, &format!("/readyz?token={token}")).contains("failed: starting"));
}

#[test]
fn r13_closed_connection_has_no_user() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (stream, _) = listener.accept().unwrap();
    let guard = Guard::for_user().unwrap();
    assert!(guard.admits(&stream, None));
    drop(client);
    assert!(!guard.admits(&stream, None));
}

#[test]
fn r7_bad_requests_get_a_code_and_a_reason() {
    check(&expect![[r#"
        GET /nothing
        > HTTP/1.1 404 Not Found | no such page; / lists them
        GET /readyz/ping
        > HTTP/1.1 404 Not Found | no such page; / lists them
        GET /livez/
        > HTTP/1.1 404 Not Found | no such page; / lists them
        POST /metrics
        > HTTP/1.1 405 Method Not Allowed | only GET and HEAD are answered
        DELETE /
        > HTTP/1.1 405 Method Not Allowed | only GET and HEAD are answered
        GET /debug/flags/v
        > HTTP/1.1 406 Not Acceptable | unsupported http method
        PUT /debug/flags/v
        > HTTP/1.1 400 Bad Request | the body must be a whole number, such as 4
        PUT /debug/flags/v?to=11
        > HTTP/1.1 400 Bad Request | ?to= must be a whole number from 0 to 10
        PUT /debug/flags/v?to=%4
        > HTTP/1.1 400 Bad Request | ?to= must be a whole number from 0 to 10
        PUT /debug/flags/v?to=%ff
        > HTTP/1.1 400 Bad Request | ?to= must be a whole number from 0 to 10
        GET
        > HTTP/1.1 400 Bad Request | not an HTTP/1.1 request: invalid token
    "#]]);
}

#[test]
fn r2_verbosity_is_read_from_any_kind_of_body() {
    let server = start(pages());
    let mut actual = String::new();
    for (header, body) in [
        ("Content-Length: 1", "4"),
        ("content-length: 2", "5\n"),
        ("Content-Length: 3", "300"),
        ("Transfer-Encoding: chunked", "1\r\n0\r\n2\r\n3\n\r\n0\r\n\r\n"),
        ("Content-Length: 2", "-1"),
        ("Content-Length: 2", "1"),
        ("Content-Length: many", "1"),
        ("Transfer-Encoding: chunked", "1\r\n12\r\n0\r\n\r\n"),
    ] {
        let mut stream =
            connect(&server, format!("PUT /debug/flags/v HTTP/1.1\r\n{header}\r\n\r\n").as_bytes());
        // Clients often send the body in a later packet than the head.
        std::thread::sleep(Duration::from_millis(20));
        // The server may already have refused the request.
        _ = stream.write_all(body.as_bytes()).and_then(|()| stream.shutdown(Shutdown::Write));
        let answer = outline(&io::read_to_string(stream).unwrap());
        actual += &format!("v={} {answer}\n", lock(&server.shared.pages.flags)["v"]);
    }
    expect![[r#"
        v=4 HTTP/1.1 200 OK | successfully set klog.logging.verbosity to 4
        v=5 HTTP/1.1 200 OK | successfully set klog.logging.verbosity to 5
        v=10 HTTP/1.1 200 OK | successfully set klog.logging.verbosity to 300
        v=3 HTTP/1.1 200 OK | successfully set klog.logging.verbosity to 3
        v=3 HTTP/1.1 400 Bad Request | the body must be a whole number, such as 4
        v=3 HTTP/1.1 400 Bad Request | the body is incomplete, malformed or too long; send only the level, such as 4
        v=3 HTTP/1.1 400 Bad Request | the body is incomplete, malformed or too long; send only the level, such as 4
        v=3 HTTP/1.1 400 Bad Request | the body is incomplete, malformed or too long; send only the level, such as 4
    "#]]
    .assert_eq(&actual);
}

#[test]
fn r2_index_page_lists_all_pages() {
    expect![[r#"
        HTTP/1.1 200 OK
        Content-Type: text/plain; charset=utf-8
        Content-Length: 1081
        X-Content-Type-Options: nosniff
        Content-Security-Policy: default-src 'none'
        Cache-Control: no-cache, private
        Connection: close

        gc-daemon, the Kubernetes garbage collector

        /healthz    whether the process lives (as /livez)
        /livez      whether the process lives; ?verbose lists the checks
        /readyz     whether it collects; ?verbose lists the checks
        /status     what keeps objects from being deleted; ?format=json for programs;
                    ?namespace=NAMESPACE and ?limit=N select the held deletions; ?limit=N also the objects of a dry run
        /metrics    OpenMetrics where the scraper asks for it, else Prometheus text
        /debug/controllers/garbage-collector-controller/graph
                    the ownership graph in DOT; ?uid=UID (up to 100 of them) for the part around these objects
        /debug/controllers/garbagecollector/graph
                    the same, under the name that older versions of Kubernetes use
        /flagz      the flags that are in effect, also those from --config
        /configz    the same in JSON, which --config can read
        /statusz    the version, the commit, and when gc-daemon was started
        /debug/flags/v
                    PUT changes how much is logged: the body 4, or ?to=4, has the effect of -v 4
        /part       an optional part
    "#]]
    .assert_eq(&get(&start(pages()), "/").replace('\r', ""));
}

#[test]
fn r14_event_streams_send_changes_and_block_nobody() {
    use std::io::{BufRead, BufReader};
    let server = start(pages());
    let open = |_| {
        let stream = connect(&server, b"GET /part/events HTTP/1.1\r\n\r\n");
        let mut lines = BufReader::new(stream).lines().map(Result::unwrap);
        let head: String = lines.by_ref().take_while(|line| !line.is_empty()).collect();
        assert!(head.contains("text/event-stream") && !head.contains("Content-Length"), "{head}");
        assert!(lines.next().unwrap() == "data: 503");
        lines
    };
    let mut streams: Vec<_> = (0..=CONNECTIONS_MAX).map(open).collect();
    assert!(get(&server, "/metrics").starts_with("HTTP/1.1 200"));
    server.shared.pages.sources.health.set_ready();
    assert!(streams.pop().unwrap().any(|line| line == "data: 200"));
}

#[test]
fn r14b_decisions_expire_and_failures_hide_objects() {
    let front = Front::start(ApiServer::new(7)).unwrap();
    let access = Access::new(&Config::plain(&front.url()), &Options::default()).unwrap();
    let start = Instant::now();
    let may_list = |name: &str, after_s, reviews_left: u32, answer: Option<bool>| {
        let rule =
            |allowed| FaultRule::new("*reviews", Effect::Json(json!({"status": {"allowed": allowed}})));
        front.with(|server| server.faults = answer.into_iter().map(rule).collect());
        let (user, now) = (json!({ "username": name }), start + Duration::from_secs(after_s));
        Viewer::User { access: &access, user, now, reviews_left: reviews_left.into() }
            .may_list("pods", "shop")
    };
    assert!(!may_list("jane", 0, 2, None), "the API server fails");
    assert!(!may_list("jane", 0, 0, Some(true)), "no question is left");
    assert!(may_list("jane", 0, 2, Some(true)));
    assert!(may_list("jane", 29, 2, Some(false)), "the answer is cached");
    assert!(!may_list("joe", 29, 2, Some(false)), "but not for another user");
    assert!(!may_list("jane", 30, 2, Some(false)));
}

#[test]
fn r14_names_of_other_sites_are_refused() {
    let server = start(pages());
    let code = |path: &str, host: &str| {
        let answer = ask(&server, format!("GET {path} HTTP/1.1\r\n{host}\r\n\r\n").as_bytes());
        answer.split(' ').nth(1).unwrap().parse::<u16>().unwrap()
    };
    for host in ["localhost", "LOCALHOST:80", "127.0.0.1:10262", "[::1]:10262", "[::1]", "10.0.0.1"] {
        assert_eq!(code("/part/data", &format!("Host: {host}")), 200, "{host}");
    }
    for host in ["example.com", "localhost.example.com:80", "127.0.0.1.example.com", "", ":", "a:localhost"] {
        assert_eq!(code("/status", &format!("Host: {host}")), 403, "{host}");
        assert_eq!(code("/livez", &format!("Host: {host}")), 200, "{host}");
    }
    assert_eq!(code("/metrics", "Accept: */*"), 200);
}

#[test]
fn r14_r13_only_the_files_of_the_page_are_public() {
    let server = start_secure();
    let client = secure_client(server.local_addr);
    let paths = ["/part", "/part/data", "/part/events"];
    let codes = paths.map(|path| client.send(&Request::get(path, "")).unwrap().code);
    // The API server is unreachable, so all paths that need authorization return 503.
    assert_eq!(codes, [200, 503, 503]);
}

#[test]
fn r7_method_not_allowed_lists_allowed_methods() {
    let body = "x".repeat(30_000);
    let request = format!("POST / HTTP/1.1\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    let answer = ask(&start(pages()), request.as_bytes());
    assert!(answer.starts_with("HTTP/1.1 405 ") && answer.contains("\r\nAllow: GET, HEAD\r\n"), "{answer}");
}

#[test]
fn r2_metrics_format_follows_the_accept_header() {
    let server = start(pages());
    let prometheus =
        "Accept: application/openmetrics-text;version=1.0.0;q=0.6,text/plain;version=0.0.4;q=0.5,*/*;q=0.1";
    for (accept, content_type, is_open_metrics) in [
        (prometheus, metrics::OPEN_METRICS_CONTENT_TYPE, true),
        ("Accept: */*", metrics::PROMETHEUS_TEXT_CONTENT_TYPE, false),
        ("accept: text/plain", metrics::PROMETHEUS_TEXT_CONTENT_TYPE, false),
        ("X: application/openmetrics-text", metrics::PROMETHEUS_TEXT_CONTENT_TYPE, false),
    ] {
        let answer = ask(&server, format!("GET /metrics HTTP/1.1\r\n{accept}\r\n\r\n").as_bytes());
        assert!(answer.contains(&format!("\r\nContent-Type: {content_type}\r\n")), "{accept}\n{answer}");
        assert_eq!(answer.ends_with("# EOF\n"), is_open_metrics, "{accept}\n{answer}");
    }
}

#[test]
fn r7_invalid_request_heads_are_refused() {
    let server = start(pages());
    let long = [b"GET /".as_slice(), &[b'a'; 9_000]].concat();
    let many = format!("GET / HTTP/1.1\r\n{}\r\n", "a: b\r\n".repeat(65));
    let mut actual = String::new();
    for (what, request) in [
        ("a TLS handshake", b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\r\n\r\n".as_slice()),
        ("HTTP/2", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
        ("blank lines", b"\r\n\r\n\r\n\r\n"),
        ("a long line", &long),
        ("many headers", many.as_bytes()),
    ] {
        actual += &format!("{what}: {}\n", outline(&ask(&server, request)));
    }
    expect![[r#"
        a TLS handshake: HTTP/1.1 400 Bad Request | not an HTTP/1.1 request: invalid token
        HTTP/2: HTTP/1.1 400 Bad Request | not an HTTP/1.1 request: invalid HTTP version
        blank lines: HTTP/1.1 400 Bad Request | the request ends before its headers are complete
        a long line: HTTP/1.1 431 Request Header Fields Too Large | the head of the request is larger than 8 KiB
        many headers: HTTP/1.1 431 Request Header Fields Too Large | the request has more than 64 headers
    "#]].assert_eq(&actual);
}

#[test]
fn r7_more_than_a_hundred_uids_are_refused() {
    let server = start(pages());
    let target = |count| format!("/debug/controllers/garbagecollector/graph?{}", "uid=a&".repeat(count));
    assert!(get(&server, &target(100)).starts_with("HTTP/1.1 200 "));
    assert!(get(&server, &target(101)).starts_with("HTTP/1.1 400 "));
}

#[test]
fn r7_a_request_that_is_cut_off_is_refused() {
    let server = start(pages());
    let stream = connect(&server, b"GET /livez HTTP/1.1\r\nHost");
    stream.shutdown(Shutdown::Write).unwrap();
    let answer = io::read_to_string(stream).unwrap();
    assert_eq!(
        outline(&answer),
        "HTTP/1.1 400 Bad Request | the request ends before its headers are complete"
    );
}

#[test]
fn r7_request_sent_byte_by_byte_is_read() {
    let server = start(pages());
    let mut stream = TcpStream::connect(server.local_addr).unwrap();
    stream.set_nodelay(true).unwrap();
    for byte in b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n" {
        stream.write_all(&[*byte]).unwrap();
    }
    let answer = io::read_to_string(stream).unwrap();
    assert_eq!(outline(&answer), "HTTP/1.1 200 OK | ok");
}

#[test]
fn r7_silent_client_gets_request_timeout() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (accepted, _) = listener.accept().unwrap();
    // Pretend that the connection was accepted five seconds ago.
    let start = Instant::now().checked_sub(HEAD_TIMEOUT).expect("the machine is up for five seconds");
    self::start(pages()).shared.serve_connection(0, &accepted, start).unwrap();
    drop(accepted);
    let answer = io::read_to_string(client).unwrap();
    assert_eq!(outline(&answer), "HTTP/1.1 408 Request Timeout | no complete request came within 5 seconds");
}

#[test]
fn r2_more_clients_than_threads_are_all_answered() {
    let server = start(pages());
    let try_get = || {
        let mut stream = TcpStream::connect(server.local_addr).ok()?;
        stream.write_all(b"GET /livez HTTP/1.1\r\n\r\n").ok()?;
        let answer = io::read_to_string(stream).ok()?;
        (!answer.is_empty()).then(|| outline(&answer))
    };
    // Retry, because on a busy machine a connection may be evicted before its thread has run.
    let get = || std::iter::repeat_with(try_get).flatten().next();
    std::thread::scope(|scope| {
        for _ in 0..3 * CONNECTIONS_MAX {
            scope.spawn(|| assert_eq!(get().as_deref(), Some("HTTP/1.1 200 OK | ok")));
        }
    });
}

#[test]
fn r7_clients_that_leave_do_not_stop_the_server() {
    let graph_dot = Arc::new(|_: &[Uid]| "x".repeat(32 << 20));
    let server = start(Pages { graph_dot, ..pages() });
    for request in ["", "GET", "GET /debug/controllers/garbagecollector/graph HTTP/1.1\r\n\r\n"] {
        for _ in 0..2 * PAGES_MAX {
            connect(&server, request.as_bytes());
        }
    }
    assert_eq!(outline(&get(&server, "/livez")), "HTTP/1.1 200 OK | ok");
    let graph = get(&server, "/debug/controllers/garbagecollector/graph");
    assert!(graph.contains("\r\nContent-Type: text/vnd.graphviz\r\n"));
    assert!(graph.ends_with(&"x".repeat(32 << 20)));
}

#[test]
fn r7_panic_in_a_page_returns_500() {
    let graph_dot = Arc::new(|_: &[Uid]| panic!("this panic belongs to the test"));
    let server = start(Pages { graph_dot, ..pages() });
    for _ in 0..2 * PAGES_MAX {
        let answer = get(&server, "/debug/controllers/garbagecollector/graph");
        assert!(answer.starts_with("HTTP/1.1 500 "), "{answer}");
    }
    assert_eq!(outline(&get(&server, "/livez")), "HTTP/1.1 200 OK | ok");
}

#[test]
fn r6_stopping_ends_idle_connections() {
    let server = start(pages());
    let address = server.local_addr;
    let idle: Vec<_> = (0..2 * CONNECTIONS_MAX).map(|_| TcpStream::connect(address).unwrap()).collect();
    let begin = Instant::now();
    drop(server);
    // The shutdown must close the connections, and not wait until they time out.
    assert!(begin.elapsed() < HEAD_TIMEOUT);
    for mut stream in idle {
        let ended = stream.read(&mut [0]);
        assert!(matches!(ended, Ok(0) | Err(_)), "{ended:?}");
    }
}

#[test]
fn r7_an_address_that_is_taken_is_an_error() {
    let first = start(pages());
    let error = Server::start(first.local_addr, pages(), plain()).err().map(|error| error.kind());
    assert_eq!(error, Some(io::ErrorKind::AddrInUse));
}

/// A client for the secure port that sends a token.
fn secure_client(address: SocketAddr) -> Client {
    let config = json!({
        "current-context": "x", "contexts": [{"name": "x", "context": {"cluster": "x", "user": "x"}}],
        "clusters": [{"name": "x", "cluster": {
            "server": format!("https://{address}"), "insecure-skip-tls-verify": true,
        }}],
        "users": [{"name": "x", "user": {"token": "x"}}],
    });
    let file = tempfile::NamedTempFile::new().unwrap().into_temp_path();
    std::fs::write(&file, config.to_string()).unwrap();
    let config = Config::load(Some(&file), None).unwrap();
    Client::new(&config, &Options::default()).unwrap()
}

#[test]
fn r13_silent_clients_do_not_delay_health_checks() {
    let server = start_secure();
    let silent: Vec<_> =
        (0..2 * SECURE_CONNECTIONS_MAX).map(|_| TcpStream::connect(server.local_addr).unwrap()).collect();
    let begin = Instant::now();
    let answer = secure_client(server.local_addr).send(&Request::get("/readyz", "")).unwrap();
    // The response must arrive before the silent clients time out.
    assert!(begin.elapsed() < HEAD_TIMEOUT, "{:?}", begin.elapsed());
    drop(silent);
    // `/readyz` needs no token, so it must withhold the reason for a failure, which could contain object names.
    expect![[r#"
        503: [+]ping ok
        [+]event-loop ok
        [-]collecting failed: reason withheld
        readyz check failed
    "#]]
    .assert_eq(&format!("{}: {}", answer.code, String::from_utf8_lossy(&answer.body)));
}

#[test]
fn r13_api_server_decides_who_reads_a_page() {
    let front = Front::start(ApiServer::new(7)).unwrap();
    let access = Access::new(&Config::plain(&front.url()), &Options::default()).unwrap();
    let start = Instant::now();
    let check = |authorization: &str, after_s, answers: &[(&str, Value)]| {
        let rule = |(review, status): &(&str, Value)| {
            FaultRule::new(&format!("*/{review}reviews"), Effect::Json(json!({ "status": status })))
        };
        front.with(|server| server.faults = answers.iter().map(rule).collect());
        let now = start + Duration::from_secs(after_s);
        match access.check(Credential::of(None, authorization.as_bytes()), Action::get("/metrics"), now) {
            Ok(_) => "allowed\n".to_owned(),
            Err(Answer { code, body, .. }) => format!("{code} {body}"),
        }
    };
    let invalid = ("token", json!({"authenticated": false}));
    let jane = ("token", json!({"authenticated": true, "user": {"username": "jane"}}));
    let may = |allowed: bool| ("subjectaccess", json!({ "allowed": allowed }));
    let actual = [
        check("", 0, &[jane.clone(), may(true)]),
        check("Basic amFuZTpqYW5l", 0, &[jane.clone(), may(true)]),
        check("Bearer ", 0, &[jane.clone(), may(true)]),
        check("Bearer a", 0, &[]),
        check("Bearer a", 0, &[invalid, may(true)]),
        check("Bearer a", 0, std::slice::from_ref(&jane)),
        check("Bearer a", 0, &[jane.clone(), may(false)]),
        check("bearer a", 0, &[jane.clone(), may(true)]),
        // The permission is cached for 10 s, and only for this token.
        check("Bearer a", 9, &[]),
        check("Bearer b", 9, &[]),
        check("Bearer a", 10, &[]),
    ];
    expect![[r#"
        401 send a token in the header: Authorization: Bearer TOKEN
        401 send a token in the header: Authorization: Bearer TOKEN
        401 send a token in the header: Authorization: Bearer TOKEN
        503 the API server cannot be asked who may read this page; see the log of gc-daemon
        401 the API server does not accept this token
        503 the API server cannot be asked who may read this page; see the log of gc-daemon
        403 "jane" may not get /metrics; bind a ClusterRole with this nonResourceURL
        allowed
        allowed
        503 the API server cannot be asked who may read this page; see the log of gc-daemon
        503 the API server cannot be asked who may read this page; see the log of gc-daemon
    "#]]
    .assert_eq(&actual.concat());
}

/// Whether a client that trusts only this certificate accepts the server.
fn is_trusted(config: Arc<ServerConfig>, certificate: &str) -> bool {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(certificate.as_bytes()).unwrap()).unwrap();
    let provider = gc_client::crypto_provider();
    let client = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let client = client.with_root_certificates(roots).with_no_client_auth();
    let mut client = ClientConnection::new(Arc::new(client), "localhost".try_into().unwrap()).unwrap();
    let mut server = ServerConnection::new(config).unwrap();
    let (mut hello, mut reply) = (Vec::new(), Vec::new());
    client.write_tls(&mut hello).unwrap();
    server.read_tls(&mut hello.as_slice()).unwrap();
    server.process_new_packets().unwrap();
    while server.wants_write() {
        server.write_tls(&mut reply).unwrap();
    }
    client.read_tls(&mut reply.as_slice()).unwrap();
    client.process_new_packets().is_ok()
}

#[test]
fn r13_replaced_certificate_is_used() {
    let made = [(); 2].map(|()| rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap());
    let [old, new] = made.map(|it| (it.cert.pem(), it.signing_key.serialize_pem()));
    let directory = tempfile::tempdir().unwrap();
    let file = |name| directory.path().join(name);
    let files = Files { certificate: file("crt"), key: file("key") };
    std::fs::write(&files.certificate, &old.0).unwrap();
    std::fs::write(&files.key, &old.1).unwrap();
    let certificate = Certificate::new(Some(files.clone()), TlsSettings::default()).unwrap();
    let later = |seconds| certificate.server_config(Instant::now() + Duration::from_secs(seconds));
    // The new key does not match the old certificate, so the previous pair stays in use.
    std::fs::write(&files.key, &new.1).unwrap();
    assert!(is_trusted(later(20), &old.0));
    let error = Certificate::new(Some(files.clone()), TlsSettings::default()).err().unwrap().to_string();
    assert!(error.ends_with("; use the key of the certificate in --tls-cert-file"), "{error}");
    std::fs::write(&files.certificate, &new.0).unwrap();
    assert!(is_trusted(later(40), &new.0) && !is_trusted(later(40), &old.0));
}

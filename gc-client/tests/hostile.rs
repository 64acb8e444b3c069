//! Invalid and malicious responses. The client must reject them, using bounded time and memory.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::ops::ControlFlow::{Break, Continue};
use std::thread;
use std::time::{Duration, Instant};

use crate::support::{Reply, Server, client_with_token, config_maps, server_version};
use crossbeam_channel::never;
use expect_test::expect;
use gc_client::{Error, Reflector, ReflectorOptions, Request, WatchEvent};

/// Sends `head` (the status line and headers) and `body`, then closes the connection.
fn raw(head: &str, body: &[u8]) -> Reply {
    Reply::Close([head.replace('\n', "\r\n").as_bytes(), b"\r\n\r\n", body].concat())
}

const JSON: &str = "HTTP/1.1 200 OK\nContent-Type: application/json";

/// Serves `answer` first to a list request, then to a watch request that follows a valid list. Returns a line for each
/// request, with its error or the unexpected event that it produced.
fn read(answer: impl Fn() -> Reply + Send + Sync + Clone + 'static) -> String {
    let mut results = String::new();
    for (request, is_watch) in [("list", false), ("watch", true)] {
        let answer = answer.clone();
        let server = Server::plain(move |seen| match seen.line.contains("watch=true") == is_watch {
            true => answer(),
            false => raw(JSON, br#"{"kind":"ConfigMapList","metadata":{"resourceVersion":"5"},"items":[]}"#),
        });
        let reflector =
            Reflector::new(client_with_token(&server.url()), config_maps(), ReflectorOptions::default());
        reflector.run(&never(), &mut |event| {
            let line = match event {
                WatchEvent::ListStarted | WatchEvent::ListDone(_) | WatchEvent::Watching => {
                    return Continue(());
                }
                WatchEvent::Failed(error) => format!("{request}: {error}\n"),
                other => format!("{other:?}\n"),
            };
            let address = server.url().replace("http://", " at ");
            results += &line.replace(&address, "").replace("GET /api/v1/configmaps: ", "");
            Break(())
        });
    }
    results
}

#[test]
fn r7_garbage_response_is_an_error() {
    expect![[r#"
        list: the server does not speak HTTP/1.1 (http parse fail: invalid HTTP version); check the scheme and the port of its URL
        watch: the server does not speak HTTP/1.1 (http parse fail: invalid HTTP version); check the scheme and the port of its URL
    "#]]
    .assert_eq(&read(|| Reply::Close(b"\x00\xff\x16\x03garbage\r\n\r\n{{{{".to_vec())));
}

#[test]
fn r7_a_header_without_end() {
    expect![[r#"
        list: cannot read the answer: the headers of the answer are larger than 8 KiB
        watch: cannot read the answer: the headers of the answer are larger than 8 KiB
    "#]]
    .assert_eq(&read(|| raw(&format!("{JSON}\nX: {}", "x".repeat(1 << 20)), b"{}")));
    expect![[r#"
        list: cannot read the answer: the answer has more than 128 headers
        watch: cannot read the answer: the answer has more than 128 headers
    "#]]
    .assert_eq(&read(|| raw(&format!("{JSON}{}", "\nX: x".repeat(10_000)), b"{}")));
}

#[test]
fn r7_unrequested_compressed_body() {
    // `{}` in gzip.
    let gzip = b"\x1f\x8b\x08\x00\x00\x00\x00\x00\x02\x03\xab\xae\x05\x00\x43\xbf\xa6\xa3\x02\x00\x00\x00";
    expect![[r#"
        list: cannot read the answer: a list without items (after 2 bytes)
        watch: cannot read the answer: a watch event without an object (after 2 bytes)
    "#]]
    .assert_eq(&read(|| raw(&format!("{JSON}\nContent-Encoding: gzip"), gzip)));
}

/// Following a redirect could leak the token to another server.
#[test]
fn r7_redirects_are_not_followed() {
    let elsewhere = Server::plain(|_| raw(JSON, b"{}"));
    let to = elsewhere.url();
    expect![[r#"
        list: the server answered 302
        watch: the server answered 302
    "#]]
    .assert_eq(&read(move || raw(&format!("HTTP/1.1 302 Found\nLocation: {to}/api/v1/configmaps"), b"")));
    let to = elsewhere.url();
    let server = Server::plain(move |_| raw(&format!("HTTP/1.1 307 X\nLocation: {to}/version"), b""));
    let client = client_with_token(&server.url());
    assert_eq!(client.send(&Request::get("/version", "")).unwrap().code, 307);
    assert!(matches!(server_version(&client), Err(Error::Status(_))));
    assert_eq!(elsewhere.seen().len(), 0);
}

/// Starts a server that sends `text`, and then repeats `letter` every 20 ms without end. Returns the server's URL.
fn drip(text: &'static str, letter: &'static [u8]) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let serve = move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            let drip = move || -> std::io::Result<()> {
                let _request = stream.read(&mut [0; 4096])?;
                stream.write_all(text.replace('\n', "\r\n").as_bytes())?;
                loop {
                    thread::sleep(Duration::from_millis(20));
                    stream.write_all(letter)?;
                }
            };
            thread::Builder::new().name("drip".into()).spawn(drip).unwrap();
        }
    };
    thread::Builder::new().name("drips".into()).spawn(serve).unwrap();
    url
}

#[test]
fn r7_dripping_response_head_times_out() {
    let client = client_with_token(&drip("HTTP/1.1 200 OK\nX: ", b"x"));
    let start = Instant::now();
    let error = client.open("/api/v1/configmaps", "", Duration::from_millis(300)).unwrap_err();
    assert!(matches!(error, Error::Transport { .. }), "{error}");
    assert!(start.elapsed() < Duration::from_secs(10), "{:?}", start.elapsed());
}

/// The reflector waits up to ten minutes for a page that arrives very slowly. Shutting down the client must cancel the
/// request sooner.
#[test]
fn r6_shutdown_ends_slow_list() {
    let client = client_with_token(&drip("HTTP/1.1 200 OK\nContent-Type: application/json\n\n", b" "));
    let closer = client.clone();
    let close = move || {
        thread::sleep(Duration::from_millis(200));
        closer.shut_down();
    };
    let thread = thread::Builder::new().name("closer".into()).spawn(close).unwrap();
    let start = Instant::now();
    let mut events = 0;
    Reflector::new(client, config_maps(), ReflectorOptions::default()).run(&never(), &mut |_| {
        events += 1;
        Continue(())
    });
    assert!(start.elapsed() < Duration::from_secs(10), "{:?}", start.elapsed());
    assert_eq!(events, 1, "the list had begun");
    thread.join().unwrap();
}

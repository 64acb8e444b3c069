//! How a client behaves with the configuration of a kubectl plugin, and how it uses a SOCKS proxy.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use flate2::{Compression, write::GzEncoder};
use gc_client::{Client, Config, Error, KubectlFlags, Method, Options, Request, Writer};

use crate::support::{Reply, Scratch, Seen, Server, anonymous_client, config_maps, json};
use crate::support::{server_version, stalled_stream};

const LIST: &str = r#"{"kind":"PartialObjectMetadataList","apiVersion":"meta.k8s.io/v1","metadata":{"resourceVersion":"1"},
    "items":[{"metadata":{"name":"a","namespace":"shop","uid":"u","resourceVersion":"1"}}]}"#;

fn plugin_client(server: &Server, set: impl FnOnce(&mut KubectlFlags)) -> Client {
    let (scratch, mut flags) = (Scratch::new(), KubectlFlags::default());
    (flags.kubeconfig, flags.server) = (scratch.write("config", ""), server.url());
    set(&mut flags);
    Client::new(&Config::load_like_kubectl(&flags).unwrap(), &Options::default()).unwrap()
}

fn names(client: &Client) -> Result<Vec<String>, Error> {
    let mut names = Vec::new();
    client.list(&config_maps(), "", &mut |meta| names.push(meta.name.to_owned())).map(|()| names)
}

/// A server that answers the first `count` requests with `failure`.
fn failing(count: usize, failure: impl Fn() -> Reply + Send + Sync + 'static) -> Server {
    let seen = AtomicUsize::new(0);
    Server::plain(
        move |_| if seen.fetch_add(1, Ordering::SeqCst) < count { failure() } else { json(200, "", LIST) },
    )
}

#[test]
fn x9_reads_are_retried_as_by_kubectl() {
    let again = "Retry-After: 0\r\n";
    let cases = [(429, again, 10, 11), (500, again, 1, 2), (504, again, 1, 2), (429, again, 11, 11)];
    // kubectl would give up on these at once.
    let twice = [(429, "", 2, 3), (500, "", 2, 3), (503, "", 3, 3)];
    let never = [(403, again, 1, 1), (504, "", 1, 1)];
    for (code, header, failures, requests) in cases.into_iter().chain(twice).chain(never) {
        let reads: [fn(&Client) -> bool; 3] = [
            |it| names(it).is_ok(),
            |it| server_version(it).is_ok(),
            |it| it.read_object(&config_maps(), "shop", "a").is_ok(),
        ];
        for read in reads {
            let server = failing(failures, move || json(code, header, "{}"));
            let is_ok = read(&plugin_client(&server, |_| {}));
            assert_eq!(
                (is_ok, server.seen().len()),
                (failures < requests, requests),
                "{failures} times {code}"
            );
        }
    }
    let server = failing(2, || Reply::Close(Vec::new()));
    assert_eq!(names(&plugin_client(&server, |_| {})).unwrap(), ["a"]);
}

#[test]
fn x6_writes_of_a_plugin_are_never_retried() {
    let failures: [fn() -> Reply; 2] =
        [|| json(429, "Retry-After: 0\r\n", "{}"), || Reply::Close(Vec::new())];
    for failure in failures {
        let server = failing(1, failure);
        _ = Writer::new(plugin_client(&server, |_| {})).send(&Request::json(Method::PATCH, "/x", b"{}"));
        assert_eq!(server.lines(), ["PATCH /x"]);
    }
}

#[test]
fn x9_warnings_about_changes_are_kept_once() {
    let server = Server::plain(|_| json(200, "Warning: 299 - \"keep \\\"db\\\"\"\r\n", LIST));
    let client = plugin_client(&server, |_| {});
    server_version(&client).unwrap();
    assert!(client.take_warnings().is_empty());
    for _ in 0..2 {
        Writer::new(client.clone()).send(&Request::json(Method::PATCH, "/x", b"{}")).unwrap();
    }
    assert_eq!([client.take_warnings(), client.take_warnings()], [vec![r#"keep "db""#], vec![]]);
}

/// Compresses the list if the client asks for that, and leaves out the last `cut` bytes of the compressed data.
fn compressed(seen: &Seen, cut: usize) -> Reply {
    if seen.header("accept-encoding") != "gzip" {
        return json(200, "", LIST);
    }
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(LIST.as_bytes()).unwrap();
    let mut body = encoder.finish().unwrap();
    body.truncate(body.len() - cut);
    let headers = "Content-Type: application/json\r\nContent-Encoding: gzip";
    let head = format!("HTTP/1.1 200 X\r\n{headers}\r\nContent-Length: {}\r\n\r\n", body.len());
    Reply::Keep([head.into_bytes(), body].concat())
}

#[test]
fn x9_only_the_plugin_asks_for_gzip() {
    let server = Server::plain(|seen| compressed(seen, 0));
    let plugin = plugin_client(&server, |_| {});
    let without = plugin_client(&server, |flags| flags.disable_compression = true);
    for client in [&plugin, &plugin, &without, &anonymous_client(&server.url())] {
        assert_eq!(names(client).unwrap(), ["a"]);
    }
    let encodings: Vec<String> = server.seen().iter().map(|seen| seen.header("accept-encoding")).collect();
    assert_eq!(encodings, ["gzip", "gzip", "", ""]);
    assert_eq!(server.connections(), [0, 0, 1, 2]);

    let server = Server::plain(|seen| compressed(seen, 30));
    names(&plugin_client(&server, |_| {})).unwrap_err();
}

#[test]
fn x9_request_timeout_ends_reads_and_lists() {
    let stalls: [fn() -> Reply; 2] = [|| Reply::Hang(Vec::new()), || stalled_stream("1\r\n{\r\n")];
    for stall in stalls {
        let server = Server::plain(move |_| stall());
        let client = plugin_client(&server, |flags| flags.request_timeout = Duration::from_millis(200));
        for error in [names(&client).unwrap_err(), server_version(&client).unwrap_err()] {
            assert!(error.to_string().ends_with("it took longer than --request-timeout"), "{error}");
        }
    }
}

#[test]
fn x9_plugin_uses_one_connection_for_everything() {
    let server = Server::plain(|seen| compressed(seen, 0));
    let client = plugin_client(&server, |_| {});
    let within = Duration::from_secs(60);
    client.probe(&Request::get("/api", ""), within).unwrap();
    client.send(&Request::get("/apis", "")).unwrap();
    names(&client).unwrap();
    client.open_watch("/watch", "", within).unwrap().read_to_end(&mut Vec::new()).unwrap();
    assert_eq!(server.connections(), [0, 0, 0, 0]);
    let encodings: Vec<String> = server.seen().iter().map(|seen| seen.header("accept-encoding")).collect();
    assert_eq!(encodings, ["gzip", "gzip", "gzip", ""]);
}

#[test]
fn x9_unanswered_request_counts_as_begun() {
    let server = Server::plain(|_| Reply::Hang(Vec::new()));
    let client = plugin_client(&server, |_| {});
    std::thread::scope(|threads| {
        threads.spawn(|| server_version(&client));
        while server.seen().is_empty() {
            std::thread::sleep(Duration::from_millis(5));
        }
        let counts = client.request_counts();
        let seen = (counts.begun(), counts.snapshot().len());
        client.shut_down();
        assert_eq!(seen, (1, 0));
    });
}

#[test]
fn r1_socks_proxy_resolves_the_name() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let cluster = format!(
        "server: http://cluster.invalid:6443\nproxy-url: socks5://{}",
        listener.local_addr().unwrap()
    );
    let client = Scratch::new().client(&cluster, "{}");
    let proxy = move || {
        let mut stream = listener.accept().unwrap().0;
        let mut greeting = [0; 3];
        stream.read_exact(&mut greeting).unwrap();
        stream.write_all(&[5, 0]).unwrap();
        let mut request = [0; 22];
        stream.read_exact(&mut request).unwrap();
        // "Host unreachable".
        stream.write_all(&[5, 4, 0, 1, 0, 0, 0, 0, 0, 0]).unwrap();
        request
    };
    let proxy = std::thread::Builder::new().name("proxy".into()).spawn(proxy).unwrap();
    let error = server_version(&client).unwrap_err().to_string();
    assert!(error.ends_with("host unreachable"), "{error}");
    assert_eq!(&proxy.join().unwrap(), b"\x05\x01\x00\x03\x0fcluster.invalid\x19\x2b");
}

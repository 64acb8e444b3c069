//! How the client gets around an API server that is frozen, and leaves a slow one alone.

use std::io::{self, ErrorKind, Read};
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use gc_client::{Client, Options, Request, Stream};

use crate::support::pki::Authority;
use crate::support::{Reply, Scratch, Seen, Server, anonymous_client, json, stalled_stream};

const INTERVAL: Duration = Duration::from_millis(50);

/// A client that sends pings, and has a silent watch on the connection 0.
struct Pinging {
    server: Server,
    client: Client,
    watch: Stream,
}

impl Pinging {
    fn start(answer_ping: fn(&Seen) -> Reply) -> Pinging {
        let authority = Authority::new("servers");
        let server = Server::tls(authority.server_config(&["127.0.0.1"], None), move |seen| {
            if seen.line == "GET /watch" { stalled_stream("") } else { answer_ping(seen) }
        });
        let client = Scratch::new().client(&authority.cluster(&server.url()), "token: t");
        let watch = client.open_watch("/watch", "", Duration::from_secs(1)).unwrap();
        let pinging = client.clone();
        thread::Builder::new().name("ping".into()).spawn(move || pinging.ping_connections(INTERVAL)).unwrap();
        Pinging { server, client, watch }
    }

    fn is_watch_open(&mut self) -> bool {
        self.watch.read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::TimedOut)
    }
}

impl Drop for Pinging {
    fn drop(&mut self) {
        self.client.shut_down();
    }
}

fn wait_until(mut is_done: impl FnMut() -> bool) {
    let began = Instant::now();
    while !is_done() {
        assert!(began.elapsed() < Duration::from_secs(60), "timed out");
        thread::sleep(INTERVAL);
    }
}

fn ok() -> Reply {
    json(200, "", "{}")
}

#[test]
fn s5_one_frozen_server_ends_all_watches() {
    let mut pinging =
        Pinging::start(|seen| if seen.connection.is_multiple_of(2) { Reply::Hang(Vec::new()) } else { ok() });
    wait_until(|| !pinging.is_watch_open());
    pinging.client.open_watch("/watch", "", Duration::from_secs(60)).unwrap();
}

#[test]
fn s5_slow_server_keeps_its_watches() {
    let mut pinging = Pinging::start(|_| Reply::Late(8 * INTERVAL, Box::new(ok())));
    wait_until(|| 6 <= pinging.server.seen().len());
    assert!(pinging.is_watch_open());
}

#[test]
fn s5_errors_on_new_connections_keep_watches() {
    let mut pinging =
        Pinging::start(|seen| if seen.connection == 1 { Reply::Hang(Vec::new()) } else { json(503, "", "") });
    wait_until(|| 6 <= pinging.server.seen().len());
    assert!(pinging.is_watch_open());
}

#[test]
fn s5_ping_connections_are_renewed() {
    let mut pinging = Pinging::start(|_| ok());
    wait_until(|| pinging.server.connections().contains(&9));
    assert!(pinging.is_watch_open());
}

#[test]
fn s5_no_pings_without_tls() {
    let server = Server::plain(|_| ok());
    anonymous_client(&server.url()).ping_connections(INTERVAL);
    assert_eq!(server.lines(), [""; 0]);
}

fn copy_in_background(mut from: TcpStream, mut to: TcpStream) {
    thread::Builder::new().name("balancer".into()).spawn(move || io::copy(&mut from, &mut to)).unwrap();
}

#[test]
fn s5_unanswered_handshake_is_overtaken() {
    let authority = Authority::new("servers");
    let server = Server::tls(authority.server_config(&["127.0.0.1"], None), |_| ok());
    let upstream = format!("127.0.0.1:{}", server.port());
    let balancer = TcpListener::bind("127.0.0.1:0").unwrap();
    let cluster = authority.cluster(&format!("https://{}", balancer.local_addr().unwrap()));
    let balance = move || {
        let _to_frozen_server = balancer.accept().unwrap();
        for client in balancer.incoming() {
            let client = client.unwrap();
            let server = TcpStream::connect(&upstream).unwrap();
            copy_in_background(client.try_clone().unwrap(), server.try_clone().unwrap());
            copy_in_background(server, client);
        }
    };
    thread::Builder::new().name("balancer".into()).spawn(balance).unwrap();

    let client = Scratch::new().client(&cluster, "token: t");
    assert_eq!(client.send(&Request::get("/api", "")).unwrap().code, 200);
    assert_eq!(server.lines(), ["GET /api"]);
}

#[test]
fn s5_unanswered_handshake_is_a_connect_timeout() {
    // The kernel accepts connections for a frozen server, too.
    let frozen = TcpListener::bind("127.0.0.1:0").unwrap();
    let cluster = Authority::new("servers").cluster(&format!("https://{}", frozen.local_addr().unwrap()));
    let config = Scratch::new().load(&cluster, "token: t").unwrap();
    let client = Client::new(&config, &Options { response_timeout: INTERVAL, ..Options::default() }).unwrap();
    let error = client.probe(&Request::get("/api", ""), INTERVAL).unwrap_err();
    assert!(error.to_string().contains("timed out (connect)"), "{error}");
}

//! Which server certificates the client accepts, and which client certificate it sends.

use std::io::{BufRead, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::support::pki::{Authority, Leaf, data, der, user};
use crate::support::{Reply, Scratch, Seen, Server, anonymous_client, hide_address, json, server_version};
use crate::support::{print_credential, stalled_stream};
use expect_test::expect;
use gc_client::{Client, Error, Method, Request, Writer};
use rustls::{ServerConnection, StreamOwned};

/// A client with a bearer token for this kubeconfig cluster.
fn client(cluster: &str) -> Client {
    Scratch::new().client(cluster, "token: t")
}

/// Sends a request that must fail, and returns its error.
fn error(client: &Client) -> String {
    hide_address(&server_version(client).unwrap_err().to_string())
}

fn version(_: &Seen) -> Reply {
    json(200, "", r#"{"gitVersion":"v1.36.3"}"#)
}

/// Starts a server with a certificate for `name`. If `clients` is set, it requires a client certificate from that CA.
/// Returns the server and a kubeconfig cluster that trusts it.
fn start(name: &str, clients: Option<&Authority>) -> (Server, String) {
    let authority = Authority::new("servers");
    let server = Server::tls(authority.server_config(&[name], clients), version);
    let cluster = authority.cluster(&server.url());
    (server, cluster)
}

/// Returns a client, and a function that accepts the client's next connection. The test acts as the server, so it can
/// control individual TLS records.
fn raw_server() -> (Client, impl Fn() -> StreamOwned<ServerConnection, TcpStream>) {
    let authority = Authority::new("right");
    let config = Arc::new(authority.server_config(&["127.0.0.1"], None));
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = client(&authority.cluster(&format!("https://{}", listener.local_addr().unwrap())));
    let connection = move || ServerConnection::new(config.clone()).unwrap();
    (client, move || StreamOwned::new(connection(), listener.accept().unwrap().0))
}

#[test]
fn r1_trusted_server_connection_is_reused() {
    let (server, cluster) = start("127.0.0.1", None);
    let client = client(&cluster);
    for _ in 0..3 {
        assert_eq!(server_version(&client), Ok("v1.36.3".into()));
    }
    assert_eq!(server.connections(), [0; 3]);
    assert_eq!(server.authorizations(), ["Bearer t"; 3]);
}

#[test]
fn r1_plain_server_behind_an_https_proxy() {
    let authority = Authority::new("right");
    let proxy = Server::tls(authority.server_config(&["127.0.0.1"], None), version);
    let cluster = format!("{}\nproxy-url: {}", authority.cluster("http://prod.example"), proxy.url());
    // Like kubectl, the client asks for a tunnel only if the server has TLS.
    assert_eq!(server_version(&client(&cluster)), Ok("v1.36.3".into()));
    assert_eq!(proxy.lines().first().map(String::as_str), Some("GET http://prod.example/version"));
}

#[test]
fn r1_untrusted_server_gets_no_token() {
    let (server, _) = start("127.0.0.1", None);
    let client = client(&Authority::new("wrong").cluster(&server.url()));
    expect!["GET /version at SERVER: TLS: invalid peer certificate: UnknownIssuer; set certificate-authority to the authority that signed the server's certificate"].assert_eq(&error(&client));
    assert!(server.seen().is_empty());
}

/// The error message must not contain the current time, so that the log can deduplicate it.
#[test]
fn r7_an_expired_server_certificate_says_since_when() {
    let authority = Authority::new("right");
    let server = Server::tls(authority.server_config_of_year(2021, &["127.0.0.1"]), version);
    let cluster = authority.cluster(&server.url());
    expect!["GET /version at SERVER: TLS: the server's certificate expired at 2021-12-31T00:00:00Z; renew it (with kubeadm: kubeadm certs renew apiserver)"].assert_eq(&error(&client(&cluster)));
}

#[test]
fn r1_server_certificate_for_another_name_is_refused() {
    let (server, cluster) = start("other.example", None);
    let error = error(&client(&cluster));
    assert!(error.contains("set tls-server-name"), "{error}");
    assert!(server.seen().is_empty());
}

#[test]
fn r1_tls_server_name_sets_sni_and_expected_name() {
    let (server, cluster) = start("kubernetes.default", None);
    let cluster = cluster + "\ntls-server-name: kubernetes.default";
    assert_eq!(server_version(&client(&cluster)), Ok("v1.36.3".into()));
    let seen = &server.seen()[0];
    assert_eq!(seen.server_name.as_deref(), Some("kubernetes.default"));
    assert_eq!(seen.header("host"), format!("127.0.0.1:{}", server.port()));

    let cluster = cluster.replace("kubernetes.default", "evil.example");
    let error = error(&client(&cluster));
    assert!(error.contains("set tls-server-name"), "{error}");
}

#[test]
fn r1_insecure_skip_tls_verify_accepts_any_certificate() {
    let (server, _) = start("other.example", None);
    let cluster = format!("server: {}\ninsecure-skip-tls-verify: true", server.url());
    assert_eq!(server_version(&client(&cluster)), Ok("v1.36.3".into()));
}

#[test]
fn r1_only_the_right_client_certificate_authenticates() {
    let (clients, scratch) = (Authority::new("clients"), Scratch::new());
    let (server, cluster) = start("127.0.0.1", Some(&clients));
    let leaf = clients.client();
    assert_eq!(server_version(&scratch.client(&cluster, &leaf.user())), Ok("v1.36.3".into()));
    assert_eq!(server.seen()[0].client_certificate, Some(der(&leaf.certificate).to_vec()));

    let foreign = Authority::new("foreign").client();
    for user in ["token: t", &foreign.user()] {
        let refused = server_version(&scratch.client(&cluster, user)).unwrap_err();
        assert!(matches!(refused, Error::Transport { .. }), "{refused}");
    }
    assert_eq!(server.seen().len(), 1);
}

#[test]
fn r1_plugin_can_supply_client_certificate() {
    let (clients, scratch) = (Authority::new("clients"), Scratch::new());
    let (server, cluster) = start("127.0.0.1", Some(&clients));
    let leaf = clients.client();
    let status = serde_json::json!({"clientCertificateData": leaf.certificate, "clientKeyData": leaf.key});
    let client = scratch.client(&cluster, &scratch.plugin(&print_credential(&status.to_string())));
    assert_eq!(server_version(&client), Ok("v1.36.3".into()));
    let seen = &server.seen()[0];
    assert_eq!(seen.client_certificate, Some(der(&leaf.certificate).to_vec()));
    assert_eq!(seen.header("authorization"), "");
}

/// A kubeconfig user that refers to the files written by [`write_identity`].
const IDENTITY_FILES: &str = "client-certificate: pki/client.crt\nclient-key: pki/client.key";

fn write_identity(scratch: &Scratch, leaf: &Leaf) {
    scratch.write("pki/client.crt", &leaf.certificate);
    scratch.write("pki/client.key", &leaf.key);
}

/// Returns a server that answers 401 unless the client presents `accepted`, and a client that still has an old
/// certificate in `pki/client.crt`.
fn rotating(scratch: &Scratch, clients: &Authority, accepted: &Leaf) -> (Server, Client) {
    let servers = Authority::new("servers");
    let accepted = der(&accepted.certificate).to_vec();
    let config = servers.server_config(&["127.0.0.1"], Some(clients));
    let server = Server::tls(config, move |seen| {
        match (seen.line.as_str(), seen.client_certificate.as_ref() == Some(&accepted)) {
            ("GET /stream", _) => stalled_stream("2\r\nhi\r\n"),
            (_, true) => version(seen),
            (_, false) => json(401, "", "{}"),
        }
    });
    write_identity(scratch, &clients.client());
    scratch.write("ca.crt", servers.pem());
    let cluster = format!("server: {}\ncertificate-authority: ca.crt", server.url());
    let client = scratch.client(&cluster, IDENTITY_FILES);
    (server, client)
}

#[test]
fn r1_rotated_certificates_do_not_interrupt_streams() {
    let (clients, scratch) = (Authority::new("clients"), Scratch::new());
    let new = clients.client();
    let (server, client) = rotating(&scratch, &clients, &new);
    let mut streams = [Client::open, Client::open_watch]
        .map(|open| open(&client, "/stream", "", Duration::from_secs(60)).unwrap());
    write_identity(&scratch, &new);
    assert_eq!(server_version(&client), Ok("v1.36.3".into()));
    assert_eq!(server.lines(), ["GET /stream", "GET /stream", "GET /version", "GET /version"]);
    // The streams that were opened with the old certificate must stay open until the client shuts down.
    let mut bytes = [0; 2];
    for stream in &mut streams {
        stream.read_exact(&mut bytes).unwrap();
    }
    let started = Instant::now();
    client.shut_down();
    for stream in &mut streams {
        assert_eq!(stream.read(&mut bytes).unwrap_err().kind(), std::io::ErrorKind::ConnectionAborted);
    }
    assert!(started.elapsed() < Duration::from_secs(30));
}

#[test]
fn r2c_expiry_follows_the_rotated_certificate() {
    let clients = Authority::new("clients");
    let scratch = Scratch::new();
    let (_server, client) = rotating(&scratch, &clients, &clients.client());
    assert_eq!(client.certificate_expiry().unwrap().to_string(), "4096-01-01T00:00:00Z");
    write_identity(&scratch, &clients.client_of_year(2990));
    // The 401 makes the client read the files again.
    server_version(&client).unwrap_err();
    assert_eq!(client.certificate_expiry().unwrap().to_string(), "2990-12-31T00:00:00Z");
}

#[test]
fn r1_incomplete_rotation_keeps_old_certificate() {
    let (clients, scratch) = (Authority::new("clients"), Scratch::new());
    let new = clients.client();
    let (server, client) = rotating(&scratch, &clients, &new);
    // Simulate a half-finished rotation: the certificate is replaced, but the key is not.
    scratch.write("pki/client.crt", &new.certificate);
    let refused = client.send(&Request::get("/version", "")).unwrap();
    assert_eq!((refused.code, server.lines().len()), (401, 1));
}

#[test]
fn r1_authority_is_reread_after_untrusted_certificate() {
    let (old, new) = (Authority::new("old"), Authority::new("new"));
    let server = Server::tls(new.server_config(&["127.0.0.1"], None), version);
    let scratch = Scratch::new();
    scratch.write("ca.crt", old.pem());
    let cluster = format!("server: {}\ncertificate-authority: ca.crt", server.url());
    let client = scratch.client(&cluster, "token: t");
    scratch.write("ca.crt", new.pem());
    assert_eq!(server_version(&client), Ok("v1.36.3".into()));
    assert_eq!(server.lines(), ["GET /version"]);
}

#[test]
fn r1_client_certificate_is_reread_after_failed_handshake() {
    let (clients, scratch) = (Authority::new("clients"), Scratch::new());
    let (server, cluster) = start("127.0.0.1", Some(&clients));
    write_identity(&scratch, &Authority::new("foreign").client());
    let client = scratch.client(&cluster, IDENTITY_FILES);
    write_identity(&scratch, &clients.client());
    assert_eq!(server_version(&client), Ok("v1.36.3".into()));
    assert_eq!(server.lines(), ["GET /version"]);
}

#[test]
fn s5_tls_stream_survives_timeouts() {
    let authority = Authority::new("right");
    let config = authority.server_config(&["127.0.0.1"], None);
    let server = Server::tls(config, |_| stalled_stream("5\r\nhello\r\n5\r\nwo"));
    for open in [Client::open, Client::open_watch] {
        let client = client(&authority.cluster(&server.url()));
        let mut stream = open(&client, "/stream", "", Duration::from_millis(300)).unwrap();
        let mut bytes = [0; 7];
        stream.read_exact(&mut bytes).unwrap();
        assert_eq!(&bytes, b"hellowo");
        for _ in 0..2 {
            assert_eq!(stream.read(&mut bytes).unwrap_err().kind(), std::io::ErrorKind::TimedOut);
        }
        client.shut_down();
        assert_eq!(stream.read(&mut bytes).unwrap_err().kind(), std::io::ErrorKind::ConnectionAborted);
    }
}

/// Covers TLS record sizes from a few bytes to the maximum.
#[test]
fn s5_long_tls_stream_arrives_complete() {
    let body: Vec<u8> = (0..1_500_000_u32).map(|n| (n % 251) as u8).collect();
    for record_bytes in [32, 333, 4_096, 5_000, 16_000, 16_389] {
        let authority = Authority::new("right");
        let mut config = authority.server_config(&["127.0.0.1"], None);
        config.max_fragment_size = Some(record_bytes);
        // The server sends the whole body for `/whole`. For `/cut`, it closes the connection before the last byte.
        let sent = body.clone();
        let server = Server::tls(config, move |seen| {
            let head = format!("HTTP/1.1 200 X\r\nContent-Length: {}\r\n\r\n", sent.len());
            let is_whole = seen.line == "GET /whole";
            let end = if is_whole { sent.len() } else { sent.len() - 1 };
            let bytes = [head.as_bytes(), &sent[..end]].concat();
            if is_whole { Reply::Keep(bytes) } else { Reply::Close(bytes) }
        });
        let client = client(&authority.cluster(&server.url()));
        for (pool, open) in ["list", "watch"].into_iter().zip([Client::open, Client::open_watch]) {
            let case = format!("{pool}, records of {record_bytes} bytes");
            let read = |path| {
                let mut came = Vec::new();
                let mut stream = open(&client, path, "", Duration::from_secs(60)).unwrap();
                stream.read_to_end(&mut came).map(|_| came)
            };
            assert!(read("/whole").unwrap() == body, "{case}");
            let cut = read("/cut").unwrap_err();
            assert_eq!(cut.kind(), std::io::ErrorKind::UnexpectedEof, "{case}: {cut}");
        }
        assert_eq!(server.connections(), [0, 0, 1, 1]);
    }
}

/// The token and the response headers are larger than the socket buffers of a watch. The records are small, so the
/// headers arrive in parts, and the client must not free the buffer that holds the first parts.
#[test]
fn s5_tls_watch_handles_large_headers_and_chunks() {
    let numbers = |count| (0..count).map(|n| format!("{n:05}")).collect::<String>();
    let (token, chunk) = (format!("t{}", numbers(820)), numbers(10_000));
    let chunks = format!("{:x}\r\n{chunk}\r\n", chunk.len()).repeat(3);
    let authority = Authority::new("right");
    let mut config = authority.server_config(&["127.0.0.1"], None);
    config.max_fragment_size = Some(1_000);
    let server = Server::tls(config, move |seen| {
        let long = "x".repeat(if seen.line == "GET /fits" { 8_000 } else { 9_000 });
        let head = format!("HTTP/1.1 200 X\r\nX-Long: {long}\r\nTransfer-Encoding: chunked\r\n\r\n");
        Reply::Keep(format!("{head}{chunks}0\r\n\r\n").into())
    });
    let client = Scratch::new().client(&authority.cluster(&server.url()), &format!("token: {token}"));
    let open = |path| client.open_watch(path, "", Duration::from_secs(60));
    assert!(std::io::read_to_string(open("/fits").unwrap()).unwrap() == chunk.repeat(3));
    assert_eq!(server.authorizations(), [format!("Bearer {token}")]);
    expect!["GET /long: cannot read the answer: the headers of the answer are larger than 8 KiB"]
        .assert_eq(&open("/long").unwrap_err().to_string());
}

/// Headers and body must share one TLS record. Otherwise the server would process two packets for each deletion.
#[test]
fn a_request_and_its_body_are_one_record() {
    let (client, accept) = raw_server();
    let serve = move || {
        let mut stream = accept();
        let mut records = Vec::new();
        for _ in 0..3 {
            // `fill_buf` returns the plaintext of one TLS record.
            let record = String::from_utf8(stream.fill_buf().unwrap().to_vec()).unwrap();
            stream.consume(record.len());
            let (first, last) = (record.lines().next().unwrap(), record.lines().last().unwrap());
            records.push(format!("{first} … {last}\n"));
            stream.write_all(b"HTTP/1.1 200 X\r\nContent-Length: 2\r\n\r\n{}").unwrap();
        }
        records.concat()
    };
    let server = std::thread::Builder::new().name("server".into()).spawn(serve).unwrap();
    let writer = Writer::new(client);
    for (method, body) in [(Method::DELETE, "{one}"), (Method::GET, ""), (Method::PATCH, "{three}")] {
        let request = Request { method, body: body.as_bytes(), ..Request::get("/x", "a/b") };
        assert_eq!(writer.send(&request).unwrap().code, 200);
    }
    expect![[r#"
        DELETE /x HTTP/1.1 … {one}
        GET /x HTTP/1.1 … 
        PATCH /x HTTP/1.1 … {three}
    "#]]
    .assert_eq(&server.join().unwrap());
}

/// The server answers the first request twice. The client must not take the extra response as the answer to its next
/// request, or all later responses would be off by one.
#[test]
fn d16_unsolicited_response_answers_no_request() {
    let (client, accept) = raw_server();
    let serve = move || {
        // Keeps the connections open.
        let mut streams = Vec::new();
        for answers in [&["first", "surplus"][..], &["second"]] {
            let mut stream = accept();
            let asked = stream.fill_buf().unwrap().len();
            stream.consume(asked);
            for answer in answers {
                let body = format!("{{\"gitVersion\":\"{answer}\"}}");
                let head = format!("HTTP/1.1 200 X\r\nContent-Length: {}\r\n\r\n", body.len());
                // Each response is a separate TLS record, but all are sent in one packet.
                stream.conn.writer().write_all(format!("{head}{body}").as_bytes()).unwrap();
            }
            stream.flush().unwrap();
            streams.push(stream);
        }
    };
    std::thread::Builder::new().name("server".into()).spawn(serve).unwrap();
    assert_eq!([(); 2].map(|()| server_version(&client).unwrap()), ["first", "second"]);
}

#[test]
fn r7_tls_to_a_plain_port_is_explained() {
    let server = Server::plain(version);
    let cluster =
        format!("server: {}\ninsecure-skip-tls-verify: true", server.url().replace("http:", "https:"));
    expect![
        "GET /version at SERVER: TLS: received corrupt message of type InvalidContentType; if the server has no TLS, write http:// instead of https:// in its URL"
    ]
    .assert_eq(&error(&client(&cluster)));
}

#[test]
fn r7_plain_http_to_a_tls_port_is_explained() {
    let (server, _) = start("127.0.0.1", None);
    let client = anonymous_client(&server.url().replace("https:", "http:"));
    expect!["GET /version at SERVER: the server does not speak HTTP/1.1 (http parse fail: invalid HTTP version); check the scheme and the port of its URL"].assert_eq(&error(&client));
}

#[test]
fn r1_server_certificate_may_be_the_authority_itself() {
    let outcome = |presented: &Leaf, trusted: &Leaf| {
        let server = Server::tls(presented.server_config(), version);
        let cluster =
            format!("server: {}\ncertificate-authority-data: {}", server.url(), data(&trusted.certificate));
        let outcome = server_version(&client(&cluster));
        assert_eq!(server.seen().len(), usize::from(outcome.is_ok()));
        outcome.unwrap_or_else(|error| hide_address(&error.to_string())) + "\n"
    };
    let valid = || Leaf::own_authority("127.0.0.1", (2020, 2990), &[]);
    let own = [
        valid(),
        Leaf::own_authority("other.example", (2020, 2990), &[]),
        Leaf::own_authority("127.0.0.1", (2020, 2021), &[]),
        Leaf::own_authority("127.0.0.1", (2980, 2990), &[]),
        Leaf::own_authority("127.0.0.1", (2020, 2990), &[rcgen::ExtendedKeyUsagePurpose::ClientAuth]),
    ];
    expect![[r#"
        v1.36.3
        GET /version at SERVER: TLS: invalid peer certificate: certificate not valid for name "127.0.0.1"; certificate is only valid for DnsName("other.example"); the server's URL has another name than its certificate: set tls-server-name to a name in the certificate
        GET /version at SERVER: TLS: the server's certificate expired at 2021-01-01T00:00:00Z; renew it (with kubeadm: kubeadm certs renew apiserver)
        GET /version at SERVER: TLS: the server's certificate is not valid before 2980-01-01T00:00:00Z (check the clock of this machine); renew it (with kubeadm: kubeadm certs renew apiserver)
        GET /version at SERVER: TLS: invalid peer certificate: InvalidPurpose
        GET /version at SERVER: TLS: the server uses the certificate of an authority, and it is not the configured one; if you trust it, set certificate-authority to this certificate
    "#]].assert_eq(&(own.map(|it| outcome(&it, &it)).concat() + &outcome(&valid(), &valid())));
}

#[test]
fn r1_client_certificate_may_be_version_1() {
    let error = |user: &str| {
        let config = Scratch::new().load("server: https://a\ninsecure-skip-tls-verify: true", user);
        config.err().map(|error| error.to_string()).unwrap_or_default()
    };
    let leaf = Leaf::version_1(2040);
    assert_eq!(error(&leaf.user()), "");
    assert!(error(&user(&leaf.certificate, &Leaf::version_1(2040).key)).contains("does not belong to"));
    assert!(error(&Leaf::version_1(2021).user()).contains("expired at 2021-01-01"));
}

/// Entra ID issues such tokens to users with many groups. A plugin's token arrives after the client was created.
#[test]
fn r1_long_tokens_are_sent_on_all_connections() {
    let (secure, cluster) = start("127.0.0.1", None);
    let plain = Server::plain(version);
    for (server, cluster) in [(&secure, cluster), (&plain, format!("server: {}", plain.url()))] {
        for length in [8_166, 8_167, 8_170, 8_192, 60_000] {
            let (token, scratch) = ("t".repeat(length), Scratch::new());
            let plugin = scratch.plugin(&print_credential(&format!(r#"{{"token":"{token}"}}"#)));
            for user in [format!("token: {token}"), plugin] {
                let (client, before) = (scratch.client(&cluster, &user), server.seen().len());
                server_version(&client).unwrap();
                for open in [Client::open, Client::open_watch] {
                    open(&client, "/version", "", Duration::from_secs(60)).unwrap();
                }
                assert!(server.authorizations()[before..] == vec![format!("Bearer {token}"); 3]);
            }
        }
    }
}

#[test]
fn upgrade_continues_through_a_proxy_and_tls() {
    let authority = Authority::new("right");
    let config = Arc::new(authority.server_config(&["prod.example"], None));
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = proxy.local_addr().unwrap();
    let client =
        client(&format!("{}\nproxy-url: http://{address}", authority.cluster("https://prod.example")));
    let read_head = |stream: &mut dyn Read| {
        let lines = std::io::BufReader::new(stream).lines().map(Result::unwrap);
        Vec::from_iter(lines.take_while(|line| !line.is_empty())).join("\n").to_lowercase()
    };
    let serve = move || {
        // Under load, the client opens further connections, and closes all but one.
        for stream in proxy.incoming() {
            let (mut stream, config) = (stream.unwrap(), Arc::clone(&config));
            let tunnel = move || {
                assert!(read_head(&mut stream).starts_with("connect prod.example:443 "));
                stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
                let mut stream = StreamOwned::new(ServerConnection::new(config).unwrap(), stream);
                let head = read_head(&mut stream);
                assert!(
                    head.contains("\nupgrade: echo") && head.contains("\nauthorization: bearer "),
                    "{head}"
                );
                stream.write_all(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: echo\r\n\r\nearly ").unwrap();
                let mut received = [0; 4];
                stream.read_exact(&mut received).unwrap();
                stream.write_all(&received).unwrap();
            };
            std::thread::Builder::new().name("tunnel".into()).spawn(tunnel).unwrap();
        }
    };
    std::thread::Builder::new().name("proxy".into()).spawn(serve).unwrap();

    let headers = [(ureq::http::header::UPGRADE, "echo".parse().unwrap())].into_iter().collect();
    let (answer, mut connection) = client.upgrade("/echo", &headers, Duration::from_secs(600)).unwrap();
    assert_eq!(answer["upgrade"], "echo");
    connection.write_all(b"late").unwrap();
    let mut received = [0; 10];
    connection.read_exact(&mut received).unwrap();
    assert_eq!(&received, b"early late");
}

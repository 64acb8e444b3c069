//! HTTP servers that forward requests to the API server, record them, and inject faults.

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex};

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, ClientConnection, RootCertStore, ServerConfig, ServerConnection, StreamOwned};
use serde_json::json;

use crate::support::failure::{Doing, Result};
use crate::support::net;
use crate::support::threads::lock;

/// The response to a request for `/a.yaml`.
const MANIFEST: &str = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n";

/// A failure of the requests whose path ends with `path`.
#[derive(Clone, Copy)]
pub struct Fault {
    pub path: &'static str,
    pub reply: Reply,
    /// Whether only the first request fails.
    pub is_once: bool,
}

/// What a client gets instead of the API server's response.
#[derive(Clone, Copy)]
pub enum Reply {
    Status(u16),
    /// A status with the header `Retry-After`, in seconds.
    RetryAfter(u16, u32),
    /// The connection is closed.
    Close,
    /// The connection stays open, without a response.
    Silence,
}

/// What the relays and proxies of one program have seen during a row.
#[derive(Default)]
pub struct Traffic {
    pub fault: Option<Fault>,
    /// The names of the servers that were used, and `fault` if one was injected.
    pub route: BTreeSet<&'static str>,
    /// The request lines and headers.
    pub requests: String,
}

/// The way to the API server.
#[derive(Clone)]
pub struct Relay {
    upstream: SocketAddr,
    client: Arc<ClientConfig>,
    server: Arc<ServerConfig>,
    traffic: Arc<Mutex<Traffic>>,
}

impl Relay {
    /// `pki` is the directory with the API server's certificate.
    pub fn new(upstream: SocketAddr, pki: &Path, traffic: Arc<Mutex<Traffic>>) -> Result<Relay> {
        let cannot = || format!("cannot use the certificates in {}", pki.display());
        let certificate = |name: &str| CertificateDer::from_pem_file(pki.join(name)).doing(cannot);
        let key = PrivateKeyDer::from_pem_file(pki.join("server.key")).doing(cannot)?;
        let provider = gc_client::crypto_provider();
        let mut roots = RootCertStore::empty();
        roots.add(certificate("ca.crt")?).doing(cannot)?;
        let client = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .doing(cannot)?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let server = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .doing(cannot)?
            .with_no_client_auth()
            .with_single_cert(vec![certificate("server.crt")?], key)
            .doing(cannot)?;
        Ok(Relay { upstream, client: Arc::new(client), server: Arc::new(server), traffic })
    }

    /// Starts an HTTPS server with the name `relay`, which passes on the client's token.
    pub fn serve_tls(self) -> Result<SocketAddr> {
        net::serve("relay", move |client| {
            client.set_nodelay(true)?;
            let connection = ServerConnection::new(Arc::clone(&self.server)).map_err(io::Error::other)?;
            let mut client = StreamOwned::new(connection, client);
            self.answer("relay", &mut client, None)?;
            client.conn.send_close_notify();
            client.flush()
        })
    }

    /// Starts an HTTP server with the name `plain`, which uses its own token, as `kubectl proxy` does.
    pub fn serve_plain(self, token: String) -> Result<SocketAddr> {
        net::serve("plain", move |mut client| self.answer("plain", &mut client, Some(&token)))
    }

    /// Answers one request. Removes the prefix `/k8s/clusters/local` from its path, as Rancher does.
    fn answer(
        &self,
        name: &'static str,
        client: &mut (impl Read + Write),
        token: Option<&str>,
    ) -> io::Result<()> {
        let head = read_head(client)?;
        let length = head.lines().find_map(|line| header(line, "content-length")?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        client.read_exact(&mut body)?;
        let path = head.split([' ', '?']).nth(1).unwrap_or_default();
        match self.record(name, &head, path) {
            Some(Reply::Status(code)) => return respond(client, code, "", &status(code)),
            Some(Reply::RetryAfter(code, seconds)) => {
                return respond(client, code, &format!("Retry-After: {seconds}\r\n"), &status(code));
            }
            Some(Reply::Close) => return Ok(()),
            Some(Reply::Silence) => return io::copy(client, &mut io::sink()).map(drop),
            None if path == "/a.yaml" => return respond(client, 200, "", MANIFEST),
            None => {}
        }
        let is_replaced = |line: &str| {
            header(line, "connection").is_some()
                || (token.is_some() && header(line, "authorization").is_some())
        };
        let head = head.replacen(" /k8s/clusters/local/", " /", 1);
        let kept = head.lines().filter(|line| !line.is_empty() && !is_replaced(line));
        let mut request: String = kept.map(|line| format!("{line}\r\n")).collect();
        request.extend(token.map(|token| format!("Authorization: Bearer {token}\r\n")));
        request += "Connection: close\r\n\r\n";
        let connection = ClientConnection::new(Arc::clone(&self.client), self.upstream.ip().into());
        let mut server =
            StreamOwned::new(connection.map_err(io::Error::other)?, TcpStream::connect(self.upstream)?);
        server.sock.set_nodelay(true)?;
        server.write_all(&[request.as_bytes(), &body].concat())?;
        io::copy(&mut server, client).map(drop)
    }

    /// Records a request, and returns the fault to inject.
    fn record(&self, name: &'static str, head: &str, path: &str) -> Option<Reply> {
        let mut traffic = lock(&self.traffic);
        traffic.route.insert(name);
        traffic.requests += head;
        let fault = traffic.fault.filter(|fault| path.ends_with(fault.path))?;
        let is_first = traffic.route.insert("fault");
        (is_first || !fault.is_once).then_some(fault.reply)
    }
}

/// Reads the request line and the headers, and nothing after them.
pub fn read_head(client: &mut impl Read) -> io::Result<String> {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        client.read_exact(&mut byte)?;
        head.push(byte[0]);
    }
    Ok(String::from_utf8_lossy(&head).into_owned())
}

fn header<'l>(line: &'l str, name: &str) -> Option<&'l str> {
    line.split_once(':').filter(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
}

fn status(code: u16) -> String {
    json!({ "apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code, "message": "injected fault" })
        .to_string()
}

fn respond(client: &mut impl Write, code: u16, headers: &str, body: &str) -> io::Result<()> {
    let usual =
        format!("Content-Type: application/json\r\nContent-Length: {}\r\nConnection: close", body.len());
    client.write_all(format!("HTTP/1.1 {code} -\r\n{headers}{usual}\r\n\r\n{body}").as_bytes())
}

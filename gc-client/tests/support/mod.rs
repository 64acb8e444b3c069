//! An HTTP/1.1 server on loopback, with or without TLS. It answers with a handler function and records all requests.

// Each test binary uses only a part of this module.
#![allow(dead_code)]
// A test fails by panicking.
#![allow(clippy::unwrap_used)]

use std::fmt::Write as _;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::Builder;
use std::time::Duration;

pub mod pki;

use gc_client::{ApiResource, Client, Config, ConfigError, Error, Options, Request};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use tempfile::TempDir;

pub fn config_maps() -> ApiResource {
    ApiResource { namespaced: true, ..ApiResource::new("", "v1", "configmaps", "ConfigMap") }
}

/// A client without credentials for the server at `url`.
pub fn anonymous_client(url: &str) -> Client {
    Client::new(&Config::plain(url), &Options::default()).unwrap()
}

/// A client with the bearer token `t0k3n` for the server at `url`.
pub fn client_with_token(url: &str) -> Client {
    Scratch::new().client(&format!("server: {url}"), "token: t0k3n")
}

/// Replaces the server's address with `SERVER`, because the port is random.
pub fn hide_address(text: &str) -> String {
    let Some((before, after)) = text.split_once("127.0.0.1:") else { return text.to_owned() };
    format!("{before}SERVER{}", after.trim_start_matches(|c: char| c.is_ascii_digit()))
}

/// Reads the server's version. Tests call this when any request will do.
pub fn server_version(client: &Client) -> Result<String, Error> {
    let response = client.send_ok(&Request::get("/version", "application/json"))?;
    let version: serde_json::Value = serde_json::from_slice(&response.body).unwrap_or_default();
    Ok(version["gitVersion"].as_str().unwrap_or_default().to_owned())
}

/// A received request.
#[derive(Clone, Debug, Default)]
pub struct Seen {
    /// The method and the path, for example `GET /version`.
    pub line: String,
    /// The headers as (name, value), with names in lower case.
    pub headers: Vec<(String, String)>,
    pub body: String,
    /// The index of the connection on which the request arrived.
    pub connection: usize,
    /// The server name (SNI) in the TLS handshake.
    pub server_name: Option<String>,
    /// The client's certificate in the TLS handshake.
    pub client_certificate: Option<Vec<u8>>,
}

impl Seen {
    /// All values of a header, joined with `, `.
    pub fn header(&self, name: &str) -> String {
        let values = self.headers.iter().filter(|(n, _)| n == name).map(|(_, v)| v.as_str());
        values.collect::<Vec<_>>().join(", ")
    }

    /// Formats the request as text. Omits all headers except `headers`.
    pub fn text(&self, headers: &[&str]) -> String {
        let mut text = format!("{}\n", self.line);
        for name in headers {
            let _ = writeln!(text, "{name}: {}", self.header(name));
        }
        if !self.body.is_empty() {
            let _ = writeln!(text, "\n{}", self.body);
        }
        text
    }
}

/// The bytes of a response, and what happens to the connection after them.
pub enum Reply {
    /// Write and wait for the next request.
    Keep(Vec<u8>),
    /// Write and close the connection.
    Close(Vec<u8>),
    /// Write, then stall until the client closes the connection.
    Hang(Vec<u8>),
    /// Send the reply after this delay.
    Late(Duration, Box<Reply>),
}

/// A complete response with a JSON body.
pub fn json(code: u16, extra_headers: &str, body: &str) -> Reply {
    response(code, &format!("Content-Type: application/json\r\n{extra_headers}"), body)
}

/// A complete response. Each of the `headers` ends with CRLF.
pub fn response(code: u16, headers: &str, body: &str) -> Reply {
    Reply::Keep(format!("HTTP/1.1 {code} X\r\n{headers}Content-Length: {}\r\n\r\n{body}", body.len()).into())
}

/// A chunked response that stalls after `chunks`.
pub fn stalled_stream(chunks: &str) -> Reply {
    Reply::Hang(format!("{CHUNKED}{chunks}").into())
}

/// The head of a chunked JSON response.
pub const CHUNKED: &str =
    "HTTP/1.1 200 X\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n";

pub struct Server {
    address: String,
    scheme: &'static str,
    seen: Arc<Mutex<Vec<Seen>>>,
    stopping: Arc<AtomicBool>,
}

type Handler = Arc<dyn Fn(&Seen) -> Reply + Send + Sync>;

impl Server {
    pub fn plain(handler: impl Fn(&Seen) -> Reply + Send + Sync + 'static) -> Server {
        Server::start(None, Arc::new(handler))
    }

    pub fn tls(config: ServerConfig, handler: impl Fn(&Seen) -> Reply + Send + Sync + 'static) -> Server {
        Server::start(Some(Arc::new(config)), Arc::new(handler))
    }

    fn start(tls: Option<Arc<ServerConfig>>, handler: Handler) -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let scheme = if tls.is_some() { "https" } else { "http" };
        let (seen, stopping) = (Arc::new(Mutex::new(Vec::new())), Arc::new(AtomicBool::new(false)));
        let server = Server { address, scheme, seen: seen.clone(), stopping: stopping.clone() };
        let accept = move || {
            for (connection, stream) in listener.incoming().enumerate() {
                if stopping.load(Ordering::SeqCst) {
                    return;
                }
                let (tls, handler, seen) = (tls.clone(), handler.clone(), seen.clone());
                let answer = move |request: Seen| {
                    let request = Seen { connection, ..request };
                    seen.lock().unwrap().push(request.clone());
                    handler(&request)
                };
                // Errors are ignored: some tests expect the client to disconnect or to reject the certificate.
                let serve = move || _ = serve(stream.unwrap(), tls, answer);
                Builder::new().name("connection".into()).spawn(serve).unwrap();
            }
        };
        Builder::new().name("server".into()).spawn(accept).unwrap();
        server
    }

    pub fn url(&self) -> String {
        format!("{}://{}", self.scheme, self.address)
    }

    pub fn port(&self) -> &str {
        self.address.rsplit(':').next().unwrap()
    }

    pub fn seen(&self) -> Vec<Seen> {
        self.seen.lock().unwrap().clone()
    }

    /// The connection index of each received request.
    pub fn connections(&self) -> Vec<usize> {
        self.seen().iter().map(|seen| seen.connection).collect()
    }

    /// The `Authorization` header of each received request.
    pub fn authorizations(&self) -> Vec<String> {
        self.seen().iter().map(|seen| seen.header("authorization")).collect()
    }

    /// The method and path of each received request.
    pub fn lines(&self) -> Vec<String> {
        self.seen().into_iter().map(|seen| seen.line).collect()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.stopping.store(true, Ordering::SeqCst);
        // Wakes the accept loop.
        let _ = TcpStream::connect(&self.address);
    }
}

fn serve(
    stream: TcpStream,
    tls: Option<Arc<ServerConfig>>,
    answer: impl Fn(Seen) -> Reply,
) -> io::Result<()> {
    let Some(config) = tls else { return talk(stream, |_, request| answer(request)) };
    let stream = StreamOwned::new(ServerConnection::new(config).unwrap(), stream);
    talk(stream, |StreamOwned { conn, .. }, request| {
        let server_name = conn.server_name().map(str::to_owned);
        let client_certificate = conn.peer_certificates().map(|chain| chain[0].to_vec());
        answer(Seen { server_name, client_certificate, ..request })
    })
}

/// Reads requests and writes responses until the connection ends.
fn talk<S: Read + Write>(stream: S, answer: impl Fn(&S, Seen) -> Reply) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let reply = match read_request(&mut stream) {
            Ok(Some(request)) => answer(stream.get_ref(), request),
            Ok(None) => return Ok(()),
            // Go's HTTP server also answers 400 to data that is not HTTP.
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                Reply::Close(b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n".into())
            }
            Err(error) => return Err(error),
        };
        if !send(stream.get_mut(), &reply)? {
            return Ok(());
        }
    }
}

/// Sends `reply`. Returns whether the connection stays open.
fn send(stream: &mut (impl Read + Write), reply: &Reply) -> io::Result<bool> {
    match reply {
        Reply::Keep(bytes) | Reply::Close(bytes) | Reply::Hang(bytes) => stream.write_all(bytes)?,
        Reply::Late(delay, reply) => {
            std::thread::sleep(*delay);
            return send(stream, reply);
        }
    }
    stream.flush()?;
    if let Reply::Hang(_) = reply {
        io::copy(stream, &mut io::sink())?;
    }
    Ok(matches!(reply, Reply::Keep(_)))
}

fn read_request(stream: &mut impl BufRead) -> io::Result<Option<Seen>> {
    let mut line = String::new();
    if stream.read_line(&mut line)? == 0 {
        return Ok(None);
    }
    let line = line.trim_end().trim_end_matches(" HTTP/1.1").to_owned();
    let mut headers = Vec::new();
    loop {
        let mut header = String::new();
        stream.read_line(&mut header)?;
        let Some((name, value)) = header.trim_end().split_once(':') else { break };
        headers.push((name.to_ascii_lowercase(), value.trim().to_owned()));
    }
    let length = headers.iter().find(|(n, _)| n == "content-length").and_then(|(_, v)| v.parse().ok());
    let mut body = vec![0; length.unwrap_or(0)];
    stream.read_exact(&mut body)?;
    Ok(Some(Seen { line, headers, body: String::from_utf8(body).unwrap(), ..Seen::default() }))
}

/// A directory for one test, removed when the test ends.
pub struct Scratch(TempDir);

impl Scratch {
    pub fn new() -> Scratch {
        Scratch(TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).unwrap())
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn write(&self, name: &str, text: impl AsRef<[u8]>) -> PathBuf {
        let path = self.path(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, text).unwrap();
        path
    }

    /// Creates an exec plugin `./plugin` that runs this shell script. Returns the kubeconfig user that calls it.
    ///
    /// The command is a symlink to the shell, with the script as its argument. Executing a newly written file would be
    /// flaky: it fails with "text file busy" if another test forks while the file is open.
    pub fn plugin(&self, script: &str) -> String {
        let script = self.write("plugin.sh", script);
        std::os::unix::fs::symlink("/bin/sh", self.path("plugin")).unwrap();
        format!(
            "exec:\n  apiVersion: client.authentication.k8s.io/v1\n  interactiveMode: Never\n  command: ./plugin\n  args:\n  - {}",
            script.display()
        )
    }

    /// Writes and loads a kubeconfig with one context, from the YAML of its cluster and its user.
    pub fn load(&self, cluster: &str, user: &str) -> Result<Config, ConfigError> {
        let indented = |text: &str| text.lines().map(|line| format!("    {line}\n")).collect::<String>();
        let (cluster, user) = (indented(cluster), indented(user));
        let text = format!(
            "apiVersion: v1\nkind: Config\ncurrent-context: c\n\
             contexts:\n- name: c\n  context: {{cluster: prod, user: dev}}\n\
             clusters:\n- name: prod\n  cluster:\n{cluster}users:\n- name: dev\n  user:\n{user}"
        );
        Config::load(Some(&self.write("config", text)), None)
    }

    pub fn client(&self, cluster: &str, user: &str) -> Client {
        Client::new(&self.load(cluster, user).unwrap(), &Options::default()).unwrap()
    }
}

/// A shell script that prints an ExecCredential with this `status`. The shell expands variables in it.
pub fn print_credential(status: &str) -> String {
    let kind = r#""kind":"ExecCredential","apiVersion":"client.authentication.k8s.io/v1""#;
    format!("cat <<END\n{{{kind},\"status\":{status}}}\nEND")
}

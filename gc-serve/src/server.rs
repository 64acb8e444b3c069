//! A small HTTP server for health checks, metrics and the debug graph.
//!
//! It uses only the standard library, httparse and rustls, because its task is simple: the only request body is a
//! number, each page is a string, and each connection is closed after one response. There are two such servers. The
//! *secure port* has TLS and authentication (R13). The *plain port* has neither, and listens only on a loopback address.

pub(crate) mod access;
pub(crate) mod certificate;
mod live_page;
mod verbosity;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread::{Builder, JoinHandle};
use std::time::{Duration, Instant};

use gc_client::StatusCode;
use gc_core::explain::Remaining;
use gc_graph::{Coordinate, Uid};
use gc_telemetry::health::Report;
use gc_telemetry::metrics::{self, Metrics};
use gc_telemetry::sources::Sources;
use gc_telemetry::status::Status;
use gc_threads::{STACK_BYTES, lock};
use rustls::ServerConnection;
use serde::Serialize;

use access::{Access, Action, Viewer};
use certificate::Certificate;

/// The connection limit of the plain port. Each connection has a thread. At the limit, a new connection evicts one that
/// is not being served, so that idle clients cannot lock others out.
const CONNECTIONS_MAX: usize = 16;
/// The connection limit of the secure port, which other machines can reach.
pub const SECURE_CONNECTIONS_MAX: usize = 64;
/// Roughly how long a new client of the plain port has to send its request before its connection can be evicted. At the
/// connection limit, the server pauses before each eviction to allow this time.
const REQUEST_WITHIN: Duration = Duration::from_millis(250);
/// The number of pages that are served concurrently, not counting health checks. This is enough for a scraper and two
/// users. The limit bounds memory, because each dump of a large graph can take hundreds of megabytes.
const PAGES_MAX: usize = 4;
/// The maximum size of a request's head, from the first byte to the blank line. Browsers send less than 2 KiB.
const HEAD_BYTES_MAX: usize = 8 * 1024;
/// The maximum number of request headers, which sizes httparse's buffer. A browser sends about 20.
const HEADERS_MAX: usize = 64;
/// The time limit for reading from a client, counted from when its connection was accepted. It covers the TLS
/// handshake, the request, and `discard_unread_input`.
const HEAD_TIMEOUT: Duration = Duration::from_secs(5);
/// If a client reads nothing for this long, its connection is closed.
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);
/// The time limit for a whole response. It stops clients that read very slowly from occupying a connection.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);
/// Limits the input that `discard_unread_input` reads after the request's head, for example an unwanted body.
const DISCARDED_BYTES_MAX: usize = 64 * 1024;
/// The back-off after a failed `accept`. The usual cause is too many open files, so an immediate retry would fail, too.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// The interval between the server-sent events that update the live page.
const EVENT_INTERVAL: Duration = Duration::from_secs(2);
/// A server-sent event stream is closed after this time, before [`ANSWER_TIMEOUT`] expires. The live page then
/// reconnects.
const STREAM_TIME_MAX: Duration = Duration::from_secs(45);
/// The maximum number of UIDs in a request for a part of the graph. For more objects, the whole graph is more useful.
const UIDS_MAX: usize = 100;

const PLAIN_TEXT: &str = "text/plain; charset=utf-8";
const JSON: &str = "application/json";
/// The content type that kube-controller-manager uses for the graph.
const GRAPHVIZ: &str = "text/vnd.graphviz";

const INDEX: &str = "\
gc-daemon, the Kubernetes garbage collector

/ui         a page for the browser: what is deleted, what waits, and why
/healthz    whether the process lives (as /livez)
/livez      whether the process lives; ?verbose lists the checks
/readyz     whether it collects; ?verbose lists the checks
/status     what keeps objects from being deleted; ?format=json for programs
/metrics    OpenMetrics where the scraper asks for it, else Prometheus text
/debug/controllers/garbage-collector-controller/graph
            the ownership graph in DOT; ?uid=UID (up to 100 of them) for the part around these objects
/debug/controllers/garbagecollector/graph
            the same, under the name that older versions of Kubernetes use
/debug/journal
            why objects were deleted or changed, the newest first, in JSON;
            ?uid=UID, or ?resource=pods&namespace=NAMESPACE&name=NAME, or ?auditID=ID
/debug/remaining
            the objects that block the deletion of ?uid=UID, in JSON
/flagz      the flags that are in effect, also those from --config
/configz    the same in JSON, which --config can read
/statusz    the version, and when gc-daemon was started
/debug/flags/v
            PUT changes how much is logged: the body 4, or ?to=4, has the effect of -v 4
";

/// These endpoints need no authentication, so that the kubelet can probe them.
const HEALTH_CHECKS: [&str; 3] = ["/healthz", "/livez", "/readyz"];

/// The effective value of each flag, by name.
pub type FlagValues = Arc<Mutex<BTreeMap<String, String>>>;

/// Converts flag values to the keys and values of an equivalent configuration file.
pub type ToConfig = fn(BTreeMap<String, String>) -> BTreeMap<String, String>;

/// The data sources from which the server renders its pages.
#[derive(Clone)]
pub struct Pages {
    /// The state, the queues, the health and the journal.
    pub sources: Sources,
    /// The metrics that `/metrics` serves.
    pub metrics: Arc<Metrics>,
    /// Renders the debug graph.
    graph_dot: GraphDot,
    /// The leader election Lease, if any. `/status` names it in the command that releases a held cascade.
    pub lease: Option<Coordinate>,
    /// The current flag values, which `/flagz` and `/configz` show.
    pub flags: FlagValues,
    /// Renders `/configz`.
    to_config: ToConfig,
    /// True on the secure port. There the `Host` header is not checked. Health checks omit the reasons for failures,
    /// because unauthenticated clients can read them.
    is_secure: bool,
}

impl Pages {
    /// Creates the pages. `lease` is the Lease of the leader election, if there is one.
    pub fn new(
        sources: Sources,
        metrics: Arc<Metrics>,
        lease: Option<Coordinate>,
        flags: FlagValues,
        to_config: ToConfig,
    ) -> Pages {
        let state = Arc::clone(&sources.state);
        let graph_dot: GraphDot = Arc::new(move |uids| lock(&state).graph().dot(uids));
        Pages { sources, metrics, graph_dot, lease, flags, to_config, is_secure: false }
    }
}

/// TLS and access control for the secure port.
pub struct Security {
    /// The server's certificate.
    pub certificate: Certificate,
    /// Who may read the pages.
    pub access: Access,
}

/// Renders the graph in DOT format: the connected components of the given UIDs, or the whole graph if the slice is
/// empty. Tests replace it with a function that panics or returns a huge page.
pub(crate) type GraphDot = Arc<dyn Fn(&[Uid]) -> String + Send + Sync>;

/// A running server. Dropping it stops the server.
pub struct Server {
    shared: Arc<Shared>,
    /// The bound address. For port 0, it has the port that the system selected.
    pub local_addr: SocketAddr,
    acceptor: Option<JoinHandle<()>>,
}

struct Shared {
    listener: TcpListener,
    pages: Pages,
    /// `None` for plain HTTP.
    security: Option<Security>,
    stopping: AtomicBool,
    connections: Mutex<Connections>,
    /// Notified when a connection is removed, or when its `has_slot` is cleared.
    changed: Condvar,
}

/// The open connections by ID. IDs increase in the order in which the connections were accepted.
type Connections = BTreeMap<u64, Connection>;

struct Connection {
    stream: Arc<TcpStream>,
    client: IpAddr,
    /// Whether the connection holds one of the [`PAGES_MAX`] slots for serving a page. If so, it is not evicted.
    has_slot: bool,
}

impl Server {
    /// Binds the address and starts the thread `http`, which spawns a thread for each connection.
    ///
    /// # Errors
    ///
    /// The address is in use or does not belong to this machine, or a thread could not be started. The error does not
    /// contain the address.
    pub fn start(address: SocketAddr, pages: Pages, security: Option<Security>) -> io::Result<Server> {
        // For a wildcard address, try `::` first, because an IPv6 socket also accepts IPv4. Fall back to `0.0.0.0` on
        // systems without IPv6.
        let all = [Ipv6Addr::UNSPECIFIED.into(), Ipv4Addr::UNSPECIFIED.into()];
        let listener = TcpListener::bind(expand_wildcard(address, all).as_slice())?;
        let local_addr = listener.local_addr()?;
        let shared = Arc::new(Shared {
            listener,
            pages: Pages { is_secure: security.is_some(), ..pages },
            security,
            stopping: AtomicBool::new(false),
            connections: Mutex::default(),
            changed: Condvar::new(),
        });
        let acceptor = Arc::clone(&shared);
        let thread = Builder::new().name("http".to_owned()).stack_size(STACK_BYTES);
        let acceptor = Some(thread.spawn(move || acceptor.accept_connections())?);
        Ok(Server { shared, local_addr, acceptor })
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.shared.stopping.store(true, Ordering::SeqCst);
        if let Some(security) = &self.shared.security {
            security.access.stop();
        }
        let connections = std::mem::take(&mut *lock(&self.shared.connections));
        connections.values().for_each(Connection::close);
        self.shared.changed.notify_all();
        // Connect to the listener to unblock `accept`. If that fails, the listen queue is full, so `accept` is not
        // blocked anyway.
        let loopback = [Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()];
        let connects = |it: &SocketAddr| TcpStream::connect_timeout(it, Duration::from_secs(1)).is_ok();
        let _ = expand_wildcard(self.local_addr, loopback).iter().any(connects);
        // A panic in the thread was already logged.
        let _ = self.acceptor.take().map(JoinHandle::join);
    }
}

impl Connection {
    fn close(&self) {
        // Ignore the error: the connection may already be closed.
        let _ = self.stream.shutdown(Shutdown::Both);
    }
}

/// The oldest connection of the client with the most connections. Ignores connections that are being served a page.
fn connection_to_evict(connections: &Connections) -> Option<(u64, &Connection)> {
    let waiting = || connections.iter().filter(|(_, it)| !it.has_slot);
    let count = |client: IpAddr| waiting().filter(|(_, it)| it.client == client).count();
    let (id, connection) = waiting().max_by_key(|(id, it)| (count(it.client), Reverse(**id)))?;
    Some((*id, connection))
}

/// Expands a wildcard address (`0.0.0.0` or `::`) to the addresses in `any`. Returns any other address unchanged.
fn expand_wildcard(address: SocketAddr, any: [IpAddr; 2]) -> Vec<SocketAddr> {
    let ips = if address.ip().is_unspecified() { any.to_vec() } else { vec![address.ip()] };
    ips.into_iter().map(|ip| SocketAddr::new(ip, address.port())).collect()
}

impl Shared {
    /// The accept loop. Returns when the server stops and all connection threads have exited.
    fn accept_connections(&self) {
        std::thread::scope(|scope| {
            for id in 0.. {
                let (stream, client) = match self.listener.accept() {
                    _ if self.is_stopping() => break,
                    Ok((stream, client)) => (Arc::new(stream), client.ip()),
                    // The client closed the connection early (ECONNABORTED), or there are too few file descriptors.
                    Err(e) => {
                        log::debug!("accepting a connection: {e}");
                        std::thread::sleep(ACCEPT_PAUSE);
                        continue;
                    }
                };
                self.add_connection(id, Arc::clone(&stream), client);
                let thread = Builder::new().name(format!("http-{id}")).stack_size(STACK_BYTES);
                let for_thread = Arc::clone(&stream);
                if thread.spawn_scoped(scope, move || self.answer_connection(id, &for_thread)).is_err() {
                    // Respond on this thread, because health checks must work even if no thread can be started.
                    self.answer_connection(id, &stream);
                }
            }
        });
    }

    /// Registers a new connection. At the limit, evicts another connection first.
    fn add_connection(&self, id: u64, stream: Arc<TcpStream>, client: IpAddr) {
        // On the plain port, all clients share a loopback address, so an eviction cannot single out the client that
        // opens too many connections. Therefore, first wait briefly for a connection to close. Do not wait on the
        // secure port: one client could then fill the listen queue and lock out the kubelet.
        let (max, pause) = match self.security {
            Some(_) => (SECURE_CONNECTIONS_MAX, Duration::ZERO),
            None => (CONNECTIONS_MAX, REQUEST_WITHIN / CONNECTIONS_MAX as u32),
        };
        let is_full = |open: &mut Connections| max <= open.len();
        let waited = self.changed.wait_timeout_while(lock(&self.connections), pause, is_full);
        let (mut connections, _) = waited.unwrap_or_else(PoisonError::into_inner);
        if is_full(&mut connections)
            && let Some((oldest, connection)) = connection_to_evict(&connections)
        {
            connection.close();
            connections.remove(&oldest);
            self.changed.notify_all();
        }
        connections.insert(id, Connection { stream, client, has_slot: false });
    }

    fn answer_connection(&self, id: u64, stream: &TcpStream) {
        // This does not race with shutdown: the connection is already registered, so either `Server::drop` closes it or
        // this check sees the `stopping` flag.
        if !self.is_stopping() {
            let serve = || self.serve_connection(id, stream, Instant::now());
            match catch_unwind(AssertUnwindSafe(serve)) {
                Ok(Ok(())) => {}
                // The client may close the connection at any time.
                Ok(Err(e)) => log::trace!("answering a connection: {e}"),
                Err(_) => log::error!("a panic while answering a connection; the server continues"),
            }
        }
        lock(&self.connections).remove(&id);
        self.changed.notify_all();
    }

    /// Reads one request and writes the response. The connection was accepted at `start`.
    fn serve_connection(&self, id: u64, stream: &TcpStream, start: Instant) -> io::Result<()> {
        stream.set_write_timeout(Some(WRITE_TIMEOUT))?;
        let mut socket = Socket { stream, start };
        if let Some(security) = &self.security {
            let config = security.certificate.server_config(start);
            let mut tls = ServerConnection::new(config).map_err(io::Error::other)?;
            self.serve_request(id, &mut rustls::Stream::new(&mut tls, &mut socket))?;
            tls.send_close_notify();
            tls.write_tls(&mut socket)?;
        } else {
            self.serve_request(id, &mut socket)?;
        }
        self.free_slot(id);
        stream.shutdown(Shutdown::Write)?;
        discard_unread_input(stream, start)
    }

    /// Reads a request, and sends a page or a stream of server-sent events. Before each event, the connection waits for
    /// one of the [`PAGES_MAX`] slots and is authorized again. Between events, the connection can be evicted.
    fn serve_request(&self, id: u64, stream: &mut (impl Read + Write)) -> io::Result<()> {
        let request = match read_request(stream) {
            // Port scanners and connection pools connect without sending a request.
            Ok(request) if request.is_empty() => return Ok(()),
            Err(e) if e.kind() == io::ErrorKind::TimedOut => {
                let timeout = Answer::error(408, "no complete request came within 5 seconds");
                return send(stream, &timeout.to_bytes());
            }
            request => request?,
        };
        let next =
            || answer(&request, &self.pages, &|action, authorization| self.admit(id, action, authorization));
        let (start, first) = (Instant::now(), next());
        send(stream, &first.to_bytes())?;
        while first.content_type == live_page::EVENTS && !first.head_only && start.elapsed() < STREAM_TIME_MAX
        {
            self.free_slot(id);
            let is_open = |open: &mut Connections| open.contains_key(&id);
            drop(self.changed.wait_timeout_while(lock(&self.connections), EVENT_INTERVAL, is_open));
            let Answer { code: 200, body, .. } = next() else { break };
            send(stream, body.as_bytes())?;
        }
        Ok(())
    }

    /// Waits for one of the [`PAGES_MAX`] slots for serving a page, takes it, and authorizes the request.
    fn admit(&self, id: u64, action: Action<'_>, authorization: &[u8]) -> Result<Viewer<'_>, Answer> {
        let must_wait = |open: &mut Connections| {
            open.contains_key(&id) && PAGES_MAX <= open.values().filter(|it| it.has_slot).count()
        };
        let waited = self.changed.wait_while(lock(&self.connections), must_wait);
        match waited.unwrap_or_else(PoisonError::into_inner).get_mut(&id) {
            Some(connection) => connection.has_slot = true,
            // The connection was evicted while it waited.
            None => return Err(Answer::error(503, "there are too many connections")),
        }
        let Some(security) = &self.security else { return Ok(Viewer::Unrestricted) };
        security.access.check(authorization, action, Instant::now()).inspect_err(|_| self.free_slot(id))
    }

    fn free_slot(&self, id: u64) {
        if let Some(connection) = lock(&self.connections).get_mut(&id) {
            connection.has_slot = false;
            self.changed.notify_all();
        }
    }

    fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::SeqCst)
    }
}

/// A connection with read and write deadlines, which also apply to the TLS handshake.
struct Socket<'s> {
    stream: &'s TcpStream,
    /// When the connection was accepted.
    start: Instant,
}

impl Read for Socket<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let left = HEAD_TIMEOUT.saturating_sub(self.start.elapsed());
        if left.is_zero() {
            return Err(io::ErrorKind::TimedOut.into());
        }
        self.stream.set_read_timeout(Some(left))?;
        // Unix reports a timeout as `WouldBlock`, after which rustls would try again.
        self.stream.read(buffer).map_err(|error| match error.kind() {
            io::ErrorKind::WouldBlock => io::ErrorKind::TimedOut.into(),
            _ => error,
        })
    }
}

impl Write for Socket<'_> {
    fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
        if ANSWER_TIMEOUT < self.start.elapsed() {
            return Err(io::ErrorKind::TimedOut.into());
        }
        // The socket's write timeout makes this call block for at most `WRITE_TIMEOUT`.
        self.stream.write(buffer)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads the head of a request, and its body if the request sets the verbosity. Returns an incomplete request at EOF,
/// or after more than [`HEAD_BYTES_MAX`] bytes.
fn read_request(stream: &mut impl Read) -> io::Result<Vec<u8>> {
    let (mut request, mut buffer) = (Vec::new(), [0; 1024]);
    loop {
        let count = match stream.read(&mut buffer) {
            Err(e) if e.kind() == io::ErrorKind::Interrupted => continue,
            count => count?,
        };
        request.extend_from_slice(buffer.get(..count).unwrap_or_default());
        let is_complete = head_len(&request).is_some() && !verbosity::awaits_body(&request);
        if count == 0 || is_complete || HEAD_BYTES_MAX < request.len() {
            return Ok(request);
        }
    }
}

/// The length of a request's head, including the blank line that ends it. `None` if the head is incomplete.
fn head_len(request: &[u8]) -> Option<usize> {
    request.windows(4).position(|window| window == b"\r\n\r\n").map(|end| end + 4)
}

fn send(stream: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    stream.write_all(bytes)?;
    stream.flush()
}

/// Discards input until the client closes the connection, or a size or time limit is reached. Closing a socket with
/// unread input resets the connection, and the client may then lose the response.
fn discard_unread_input(mut stream: &TcpStream, start: Instant) -> io::Result<()> {
    let mut buffer = [0; 1024];
    let mut dropped = 0;
    while dropped < DISCARDED_BYTES_MAX && start.elapsed() < HEAD_TIMEOUT {
        // Wait only briefly, because some clients keep the connection open after they have read the response.
        stream.set_read_timeout(Some(Duration::from_millis(500)))?;
        match stream.read(&mut buffer)? {
            0 => break,
            count => dropped += count,
        }
    }
    Ok(())
}

/// Authorizes a request, given its action and its `Authorization` header. It is not called for health checks, or for
/// the static files of the live page.
type Admit<'a> = &'a dyn Fn(Action<'_>, &[u8]) -> Result<Viewer<'a>, Answer>;

/// Parses a request, and returns the response.
pub(crate) fn answer(bytes: &[u8], pages: &Pages, admit: Admit<'_>) -> Answer {
    if HEAD_BYTES_MAX < head_len(bytes).unwrap_or(bytes.len()) {
        return Answer::error(431, "the head of the request is larger than 8 KiB");
    }
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    let after_head = match request.parse(bytes) {
        Ok(httparse::Status::Complete(length)) => bytes.get(length..).unwrap_or_default(),
        Ok(httparse::Status::Partial) => {
            return Answer::error(400, "the request ends before its headers are complete");
        }
        Err(httparse::Error::TooManyHeaders) => {
            return Answer::error(431, "the request has more than 64 headers");
        }
        Err(e) => return Answer::error(400, &format!("not an HTTP/1.1 request: {e}")),
    };
    let (method, target) = (request.method.unwrap_or_default(), request.path.unwrap_or_default());
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let query = match parse_query(query) {
        Ok(query) => query,
        Err(what) => return Answer::error(400, &what),
    };
    let values = |name: &'static str| {
        let headers = request.headers.iter().filter(|header| header.name.eq_ignore_ascii_case(name));
        headers.map(|header| header.value)
    };
    let is_health_check = HEALTH_CHECKS.contains(&path);
    // Skip the `Host` check for probes and scrapes, because a proxy may put its own name in that header.
    let allows_any_host = is_health_check || path == "/metrics";
    // Check the `Host` header to prevent DNS rebinding. The secure port needs no such check, because it requires a
    // token.
    if !pages.is_secure && !allows_any_host && !values("host").all(is_local) {
        let why = "use localhost or an IP address in the URL; other names may belong to a hostile web site";
        return Answer::error(403, why);
    }
    let authorization = values("authorization").next().unwrap_or_default();
    if path == verbosity::PATH {
        let verb = method.to_ascii_lowercase();
        let answer = match admit(Action { verb: &verb, path }, authorization) {
            Ok(_) => verbosity::answer(&request, after_head, &query, pages),
            Err(refusal) => refusal,
        };
        return Answer { head_only: method == "HEAD", ..answer };
    }
    if !matches!(method, "GET" | "HEAD") {
        return Answer::error(405, "only GET and HEAD are answered");
    }
    if let Some(file) = live_page::file(path) {
        return Answer { head_only: method == "HEAD", ..file };
    }
    let accepts = |media_type: &str| values("accept").any(|accept| lists_media_type(accept, media_type));
    let admitted =
        if is_health_check { Ok(Viewer::Unrestricted) } else { admit(Action::get(path), authorization) };
    let page = || match admitted {
        Ok(viewer) => live_page::data(path, &query, pages, &viewer)
            .unwrap_or_else(|| page(path, &query, &accepts, pages)),
        Err(refusal) => refusal,
    };
    let page = catch_unwind(AssertUnwindSafe(page)).unwrap_or_else(|_| {
        log::error!("a panic while making the page {path}; the server continues");
        Answer::error(500, "this page could not be made; the log says more")
    });
    Answer { head_only: method == "HEAD", ..page }
}

/// Whether a `Host` header is `localhost` or an IP address. This prevents DNS rebinding: a hostile web site could
/// resolve its name to a loopback address, and read the pages through the browser of a user who has forwarded the port.
fn is_local(host: &[u8]) -> bool {
    let host = std::str::from_utf8(host).unwrap_or_default();
    let name = host.rsplit_once(':').filter(|(_, port)| port.bytes().all(|it| it.is_ascii_digit()));
    let name = name.map_or(host, |(name, _)| name);
    name.eq_ignore_ascii_case("localhost") || name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
}

/// Whether an `Accept` header lists this media type explicitly. `*/*`, which browsers and curl send, does not count.
fn lists_media_type(accept: &[u8], media_type: &str) -> bool {
    let accept = String::from_utf8_lossy(accept);
    let mut named = accept.split(',').map(|part| part.split(';').next().unwrap_or_default().trim());
    named.any(|named| named.eq_ignore_ascii_case(media_type))
}

/// Renders `/statusz`, with some of the fields that Kubernetes' own components show there.
fn statusz(uptime: Duration) -> String {
    let started = jiff::Timestamp::now().checked_sub(uptime).unwrap_or_default();
    let (seconds, version) = (uptime.as_secs(), env!("CARGO_PKG_VERSION"));
    format!("gc-daemon statusz\n\nStarted: {started:.0}\nUp: {seconds} s\nBinary version: {version}\n")
}

fn page(path: &str, query: &Query, accepts: &dyn Fn(&str) -> bool, pages: &Pages) -> Answer {
    let Pages { sources: Sources { health, journal, .. }, metrics, graph_dot, is_secure, .. } = pages;
    let status = || Status::new(&pages.sources, pages.lease.as_ref());
    let flags = || lock(&pages.flags).clone();
    let probe = |endpoint: &str, report: Report| {
        let report = if *is_secure { report.without_reasons() } else { report };
        let body = report.body(endpoint, parameter(query, "verbose").is_some());
        Answer { code: report.code(), ..Answer::ok(PLAIN_TEXT, body) }
    };
    match path {
        "/" => Answer::ok(PLAIN_TEXT, INDEX.to_owned()),
        "/healthz" | "/livez" => probe(&path[1..], health.livez(Instant::now())),
        "/readyz" => probe("readyz", health.readyz(Instant::now())),
        "/status" => {
            match parameter(query, "format").unwrap_or(if accepts(JSON) { "json" } else { "text" }) {
                "json" => Answer::json(&status()),
                "text" => Answer::ok(PLAIN_TEXT, status().to_string()),
                other => Answer::error(400, &format!("unknown format {other:?}; use json or text")),
            }
        }
        "/metrics" => {
            let (content_type, page) = if accepts("application/openmetrics-text") {
                (metrics::OPEN_METRICS_CONTENT_TYPE, metrics.open_metrics())
            } else {
                (metrics::PROMETHEUS_TEXT_CONTENT_TYPE, metrics.prometheus_text())
            };
            page.map_or_else(|e| Answer::error(500, &e.to_string()), |page| Answer::ok(content_type, page))
        }
        "/debug/controllers/garbage-collector-controller/graph"
        | "/debug/controllers/garbagecollector/graph" => {
            let uids = query.iter().filter(|(key, _)| key == "uid");
            let uids: Vec<Uid> = uids.map(|(_, uid)| Uid::new(uid)).collect();
            if uids.len() > UIDS_MAX {
                return Answer::error(400, "more than 100 UIDs; ask for the whole graph without ?uid=");
            }
            Answer::ok(GRAPHVIZ, graph_dot(&uids))
        }
        "/flagz" => Answer::ok(PLAIN_TEXT, flags().iter().map(|(key, it)| format!("{key}={it}\n")).collect()),
        "/configz" => Answer::json(&(pages.to_config)(flags())),
        "/statusz" => Answer::ok(PLAIN_TEXT, statusz(journal.now())),
        "/debug/journal" => match journal.find(query) {
            Ok(records) => Answer::json(&records),
            Err(error) => Answer::error(400, &error),
        },
        "/debug/remaining" => Answer::json(&remaining(query, pages)),
        _ => Answer::error(404, "no such page; / lists them"),
    }
}

/// The objects that block the deletion of a terminating object, for `kubectl gc why` (X1c).
fn remaining(query: &Query, pages: &Pages) -> Option<Remaining> {
    let uid = Uid::new(parameter(query, "uid")?);
    let state = lock(&pages.sources.state);
    let remaining = Remaining::new(&state, &uid, pages.sources.journal.now())?;
    let target = state.graph().get(&uid)?.coordinate();
    drop(state);
    Some(Remaining { last_gone_seconds: pages.sources.journal.last_gone_seconds(&target), ..remaining })
}

pub(crate) struct Answer {
    code: u16,
    content_type: &'static str,
    body: String,
    head_only: bool,
}

impl Answer {
    fn ok(content_type: &'static str, body: String) -> Answer {
        Answer { code: 200, content_type, body, head_only: false }
    }

    fn json(page: &impl Serialize) -> Answer {
        match serde_json::to_string_pretty(page) {
            Ok(page) => Answer::ok(JSON, page + "\n"),
            Err(error) => Answer::error(500, &error.to_string()),
        }
    }

    fn error(code: u16, what: &str) -> Answer {
        Answer { code, content_type: PLAIN_TEXT, body: format!("{what}\n"), head_only: false }
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let status = StatusCode::from_u16(self.code).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let Answer { code, content_type, body, head_only } = self;
        let hint = match code {
            401 => "WWW-Authenticate: Bearer\r\n",
            405 => "Allow: GET, HEAD\r\n",
            _ => "",
        };
        let length = match *content_type {
            live_page::EVENTS => String::new(),
            _ => format!("Content-Length: {}\r\n", body.len()),
        };
        let policy = if *content_type == live_page::HTML { live_page::POLICY } else { "default-src 'none'" };
        let head = format!(
            "HTTP/1.1 {status}\r\n{hint}Content-Type: {content_type}\r\n{length}\
             X-Content-Type-Options: nosniff\r\nContent-Security-Policy: {policy}\r\n\
             Cache-Control: no-cache, private\r\nConnection: close\r\n\r\n"
        );
        let body = if *head_only { "" } else { body };
        (head + body).into_bytes()
    }
}

/// The decoded parameters of a URL.
type Query = [(String, String)];

/// The first value of a parameter.
fn parameter<'q>(query: &'q Query, name: &str) -> Option<&'q str> {
    query.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
}

/// Splits a query such as `a=1&b` into decoded pairs.
fn parse_query(query: &str) -> Result<Vec<(String, String)>, String> {
    let decode = |text| decode(text).ok_or_else(|| format!("the query has a broken %-escape in {text:?}"));
    let pairs = query.split('&').filter(|pair| !pair.is_empty());
    let pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.map(|(key, value)| Ok((decode(key)?, decode(value)?))).collect()
}

/// Decodes percent-encoding, and `+` as a space.
fn decode(text: &str) -> Option<String> {
    let text = text.replace('+', " ");
    let mut parts = text.split('%');
    let mut decoded = Vec::from(parts.next()?);
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        decoded.push(u8::from_str_radix(digits, 16).ok()?);
        decoded.extend(rest.bytes());
    }
    String::from_utf8(decoded).ok()
}

#[cfg(test)]
pub(crate) mod tests;

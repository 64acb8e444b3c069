//! Serves the simulated API server over HTTP/1.1, for kubectl, curl and gc-client.
//!
//! The server listens on the loopback address only, without TLS, and starts one thread for each connection (at most
//! [`MAX_CONNECTIONS`]). Dropping the [`Front`] closes all connections and, on Unix, joins all threads.
//!
//! ```
//! use std::io::{Read, Write};
//! use gc_tests::{http::Front, sim::ApiServer};
//!
//! let front = Front::start(ApiServer::new(7))?;
//! let mut stream = std::net::TcpStream::connect(front.address())?;
//! stream.write_all(b"GET /readyz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")?;
//! let mut answer = String::new();
//! stream.read_to_string(&mut answer)?;
//! assert!(answer.ends_with("\r\n\r\nok"));
//! # Ok::<(), std::io::Error>(())
//! ```

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{Builder, JoinHandle};
use std::time::{Duration, Instant};

use jiff::Timestamp;

use crate::port_forward;
use crate::sim::{ApiServer, Body, Method, Request, Response, WatchId};

/// The maximum number of open connections; further ones get a 503 response. gc-daemon needs one for each watch and a
/// few more.
pub const MAX_CONNECTIONS: usize = 1_024;
/// The maximum size of the request line and headers. kube-apiserver allows 1 MiB, but clients in tests need a few KiB.
const MAX_HEAD_BYTES: usize = 64 * 1024;
/// The maximum size of a request body. Larger bodies get a 413 response, as from kube-apiserver.
const MAX_BODY_BYTES: usize = 3 * 1024 * 1024;
/// The maximum number of headers. kubectl sends about ten.
const MAX_HEADERS: usize = 64;
/// How often the thread of an idle watch wakes up. It then checks whether a bookmark is due, the watch has timed out,
/// or the client has disconnected.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The stack size of each connection's thread. A small stack is enough for recursion over JSON, because serde_json
/// accepts at most 128 levels of nesting.
const STACK_BYTES: usize = 1024 * 1024;

/// A running HTTP server. It stops when it is dropped.
pub struct Front {
    shared: Arc<Shared>,
    address: SocketAddr,
    acceptor: Option<JoinHandle<()>>,
}

struct Shared {
    inner: Mutex<Inner>,
    /// Notified when the server's state may have changed, so that watches send their events. Also notified on shutdown,
    /// so that waiting threads exit.
    changed: Condvar,
}

type Hook = Box<dyn FnMut(&mut ApiServer, &Request) + Send>;

struct Inner {
    server: ApiServer,
    before_request: Option<Hook>,
    /// Where the port-forward to any pod leads.
    pod_address: Option<SocketAddr>,
    connections: BTreeMap<u64, TcpStream>,
    next_connection: u64,
    stopping: bool,
}

impl Front {
    /// Listens on a free port of 127.0.0.1.
    ///
    /// # Errors
    ///
    /// If no port is free, or the thread cannot be started.
    pub fn start(server: ApiServer) -> io::Result<Front> {
        Front::start_on(server, 0)
    }

    /// Listens on the given port of 127.0.0.1, or on a free one if `port` is 0.
    ///
    /// # Errors
    ///
    /// If the port is in use, or the thread cannot be started.
    pub fn start_on(server: ApiServer, port: u16) -> io::Result<Front> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        let address = listener.local_addr()?;
        let inner = Inner {
            server,
            before_request: None,
            pod_address: None,
            connections: BTreeMap::new(),
            next_connection: 0,
            stopping: false,
        };
        let shared = Arc::new(Shared { inner: Mutex::new(inner), changed: Condvar::new() });
        let for_acceptor = shared.clone();
        let acceptor =
            Builder::new().name("sim-accept".into()).spawn(move || accept(&listener, &for_acceptor))?;
        Ok(Front { shared, address, acceptor: Some(acceptor) })
    }

    /// The address and port on which the server listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// `http://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Calls `act` with the locked server. Afterwards, watches send their new events.
    pub fn with<R>(&self, act: impl FnOnce(&mut ApiServer) -> R) -> R {
        let result = act(&mut self.shared.lock().server);
        self.shared.changed.notify_all();
        result
    }

    /// Calls `hook` before each request from now on, so that a test's controllers do not depend on timing.
    pub fn before_each_request(&self, hook: impl FnMut(&mut ApiServer, &Request) + Send + 'static) {
        self.shared.lock().before_request = Some(Box::new(hook));
    }

    /// From now on, the port-forward to any pod that exists leads to `address`.
    pub fn forward_ports_to(&self, address: SocketAddr) {
        self.shared.lock().pod_address = Some(address);
    }

    /// Closes all connections, including watches, like a restart of the server. Clients can reconnect at once.
    pub fn cut_connections(&self) {
        let mut inner = self.shared.lock();
        inner.server.close_all_watches();
        for stream in inner.connections.values() {
            // Ignore errors: the connection may already be closed.
            let _ = stream.shutdown(Shutdown::Both);
        }
    }
}

impl Drop for Front {
    fn drop(&mut self) {
        self.shared.lock().stopping = true;
        self.cut_connections();
        self.shared.changed.notify_all();
        // Connect once, so that the thread blocked in `accept` wakes up and sees `stopping`. If connecting fails, that
        // thread has already exited.
        let _ = TcpStream::connect(self.address);
        if let Some(acceptor) = self.acceptor.take() {
            // Ignore the result: if the thread panicked, the message was already printed.
            let _ = acceptor.join();
        }
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        // Ignore poisoning: the panic was already reported, and the data is consistent between requests.
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn accept(listener: &TcpListener, shared: &Arc<Shared>) {
    let mut threads: Vec<JoinHandle<()>> = Vec::new();
    for stream in listener.incoming() {
        if shared.lock().stopping {
            break;
        }
        threads.retain(|thread| !thread.is_finished());
        // A client may reset its connection before it is accepted. Other clients must still be served.
        let Ok(mut stream) = stream else { continue };
        let busy = b"HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";
        let Some(id) = register(shared, &stream) else {
            let _ = stream.write_all(busy);
            continue;
        };
        let for_thread = shared.clone();
        let builder = Builder::new().name(format!("sim-{id}")).stack_size(STACK_BYTES);
        let spawned = builder.spawn(move || {
            if let Err(error) = (Connection { stream, shared: &for_thread, pending: Vec::new() }).serve() {
                log::debug!("a connection to the simulator ended: {error}");
            }
            for_thread.lock().connections.remove(&id);
        });
        match spawned {
            Ok(thread) => threads.push(thread),
            Err(error) => {
                log::warn!("the simulator cannot start a thread: {error}");
                shared.lock().connections.remove(&id);
            }
        }
    }
    // Under Wine, `shutdown` does not end a read that waits, so a thread runs until its client closes the connection.
    if cfg!(windows) {
        return;
    }
    for thread in threads {
        // Ignore the result: if the thread panicked, the message was already printed.
        let _ = thread.join();
    }
}

/// Stores the connection, so that [`Front::cut_connections`] can close it. Returns `None` if there are too many
/// connections, or if the server is stopping: a connection accepted now would delay the shutdown until its client
/// closes it.
fn register(shared: &Shared, stream: &TcpStream) -> Option<u64> {
    let mut inner = shared.lock();
    if inner.stopping || inner.connections.len() >= MAX_CONNECTIONS {
        return None;
    }
    let id = inner.next_connection;
    inner.next_connection += 1;
    inner.connections.insert(id, stream.try_clone().ok()?);
    Some(id)
}

/// A connection, with the bytes that were read but not processed yet.
struct Connection<'a> {
    stream: TcpStream,
    shared: &'a Shared,
    pending: Vec<u8>,
}

/// The parts of the request line and headers that the simulator needs.
struct Head {
    /// The request without its body. `None` if API servers do not support the method.
    request: Option<Request>,
    body_length: usize,
    keep_alive: bool,
    websocket_key: Option<String>,
}

impl Connection<'_> {
    fn serve(&mut self) -> io::Result<()> {
        self.stream.set_nodelay(true)?;
        while let Some(head) = self.read_head()? {
            if head.body_length > MAX_BODY_BYTES {
                return self.refuse(413, "Request entity too large: limit is 3145728");
            }
            let body = self.read_exactly(head.body_length)?;
            let Some(request) = head.request else {
                return self.refuse(405, "the server does not allow this method on the requested resource");
            };
            let request = Request { body, ..request };
            let response = self.handle(&request);
            // The simulator has no such subresource, so any other code is that of a fault.
            if let Some(key) = head.websocket_key.filter(|_| response.code == 404)
                && let Some(pod) = self.forwarded_address(&request)
            {
                port_forward::serve(&self.stream, &key, pod)?;
                break;
            }
            if !self.answer(&response, head.keep_alive)? || !head.keep_alive {
                break;
            }
        }
        self.stream.shutdown(Shutdown::Both)
    }

    fn forwarded_address(&self, request: &Request) -> Option<SocketAddr> {
        let path =
            request.target.strip_prefix("/api/v1/namespaces/")?.strip_suffix("/portforward?ports=10262")?;
        let (namespace, name) = path.split_once("/pods/")?;
        let inner = self.shared.lock();
        inner.server.object("pods", namespace, name).and(inner.pod_address)
    }

    fn handle(&self, request: &Request) -> Response {
        let mut inner = self.shared.lock();
        let before = inner.server.resource_version();
        if let Inner { server, before_request: Some(hook), .. } = &mut *inner {
            hook(server, request);
        }
        let response = inner.server.handle(Timestamp::now(), request);
        // Notify only after writes. Reads cause no events, and waking all watch threads would cost more than the read.
        if inner.server.resource_version() != before {
            self.shared.changed.notify_all();
        }
        response
    }

    /// Reads the next request line and headers. Returns `None` if the client has closed the connection.
    fn read_head(&mut self) -> io::Result<Option<Head>> {
        loop {
            if let Some((head, length)) = parse_head(&self.pending)? {
                self.pending.drain(..length);
                return Ok(Some(head));
            }
            if self.pending.len() > MAX_HEAD_BYTES {
                return Err(io::Error::new(ErrorKind::InvalidData, "the head is too long"));
            }
            if self.read_more()? == 0 {
                return Ok(None);
            }
        }
    }

    fn read_more(&mut self) -> io::Result<usize> {
        let mut buffer = [0; 8 * 1024];
        let n = self.stream.read(&mut buffer)?;
        self.pending.extend_from_slice(buffer.get(..n).unwrap_or_default());
        Ok(n)
    }

    fn read_exactly(&mut self, length: usize) -> io::Result<Vec<u8>> {
        while self.pending.len() < length {
            if self.read_more()? == 0 {
                return Err(ErrorKind::UnexpectedEof.into());
            }
        }
        Ok(self.pending.drain(..length).collect())
    }

    fn refuse(&mut self, code: u16, message: &str) -> io::Result<()> {
        let head = head(&Response::bytes(code, "text/plain", Vec::new()), Some(message.len()), false);
        self.stream.write_all(head.as_bytes())?;
        self.stream.write_all(message.as_bytes())?;
        self.stream.shutdown(Shutdown::Both)
    }

    /// Writes a response. Returns false if the connection must be closed afterwards.
    fn answer(&mut self, response: &Response, keep_alive: bool) -> io::Result<bool> {
        self.hold_back(response.delay);
        match &response.body {
            Body::Cut => Ok(false),
            Body::Watch(id) => {
                let streamed = self.stream_watch(*id, response);
                self.shared.lock().server.close_watch(*id);
                streamed
            }
            Body::Bytes(bytes) => {
                let head = head(response, Some(bytes.len()), keep_alive);
                let cut = response.truncate_after_bytes.filter(|n| *n < bytes.len());
                let sent = cut.and_then(|n| bytes.get(..n)).unwrap_or(bytes);
                self.stream.write_all(&[head.as_bytes(), sent].concat())?;
                Ok(cut.is_none())
            }
        }
    }

    /// Delays a response by `delay`, without blocking other connections. Returns early if the server is stopping.
    fn hold_back(&self, delay: Duration) {
        drop(self.shared.changed.wait_timeout_while(self.shared.lock(), delay, |inner| !inner.stopping));
    }

    fn stream_watch(&mut self, id: WatchId, response: &Response) -> io::Result<bool> {
        self.stream.write_all(head(response, None, true).as_bytes())?;
        let mut left = response.truncate_after_bytes;
        loop {
            let Some((bytes, ended)) = self.next_chunk(id) else { return Ok(false) };
            if !bytes.is_empty() {
                let cut = left.filter(|n| *n < bytes.len());
                let sent = cut.and_then(|n| bytes.get(..n)).unwrap_or(&bytes);
                let size = format!("{:x}\r\n", bytes.len());
                self.stream.write_all(&[size.as_bytes(), sent].concat())?;
                if cut.is_some() {
                    return Ok(false);
                }
                self.stream.write_all(b"\r\n")?;
                left = left.map(|n| n - bytes.len());
            }
            if ended {
                self.stream.write_all(b"0\r\n\r\n")?;
                return Ok(true);
            }
            if bytes.is_empty() && self.client_is_gone()? {
                return Ok(false);
            }
        }
    }

    /// Waits up to `POLL_INTERVAL` for events of a watch. Returns the encoded events, if any, and whether the watch has
    /// ended. Returns `None` if the server is stopping.
    fn next_chunk(&self, id: WatchId) -> Option<(Vec<u8>, bool)> {
        let until = Instant::now() + POLL_INTERVAL;
        let mut inner = self.shared.lock();
        loop {
            if inner.stopping {
                return None;
            }
            let poll = inner.server.poll_watch(Timestamp::now(), id);
            let left = until.saturating_duration_since(Instant::now());
            if !poll.bytes.is_empty() || poll.ended || left.is_zero() {
                return Some((poll.bytes, poll.ended));
            }
            inner = self.shared.changed.wait_timeout(inner, left).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    fn client_is_gone(&self) -> io::Result<bool> {
        self.stream.set_nonblocking(true)?;
        let peeked = self.stream.peek(&mut [0]);
        self.stream.set_nonblocking(false)?;
        match peeked {
            Ok(n) => Ok(n == 0),
            Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(false),
            Err(_) => Ok(true),
        }
    }
}

/// Parses the request line and headers, and returns them with their length in bytes. Returns `None` if more bytes are
/// needed.
fn parse_head(bytes: &[u8]) -> io::Result<Option<(Head, usize)>> {
    let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
    let mut parsed = httparse::Request::new(&mut headers);
    let status = parsed.parse(bytes).map_err(|e| io::Error::new(ErrorKind::InvalidData, e))?;
    let httparse::Status::Complete(head_length) = status else { return Ok(None) };
    let header = |name: &str| {
        let found = parsed.headers.iter().rfind(|header| header.name.eq_ignore_ascii_case(name));
        found.map(|header| String::from_utf8_lossy(header.value).into_owned())
    };
    if header("transfer-encoding").is_some() {
        return Err(io::Error::new(ErrorKind::InvalidData, "a body without a Content-Length"));
    }
    let request = parsed.method.and_then(Method::parse).map(|method| Request {
        accept: header("accept").unwrap_or_default(),
        content_type: header("content-type").unwrap_or_default(),
        user_agent: header("user-agent").unwrap_or_default(),
        ..Request::new(method, parsed.path.unwrap_or_default())
    });
    let length = header("content-length").map_or(Ok(0), |length| length.parse());
    let length = length.map_err(|_| io::Error::new(ErrorKind::InvalidData, "a strange Content-Length"))?;
    let closes = header("connection").is_some_and(|value| value.eq_ignore_ascii_case("close"));
    let keep_alive = parsed.version == Some(1) && !closes;
    let websocket_key = header("sec-websocket-key");
    Ok(Some((Head { request, body_length: length, keep_alive, websocket_key }, head_length)))
}

/// Formats the status line and headers. Without a length, the body is chunked.
fn head(response: &Response, length: Option<usize>, keep_alive: bool) -> String {
    let Response { code, content_type, .. } = response;
    let body = match length {
        Some(length) => format!("Content-Length: {length}"),
        None => "Transfer-Encoding: chunked".into(),
    };
    let retry = response.retry_after_s.map(|s| format!("Retry-After: {s}\r\n")).unwrap_or_default();
    let date = if response.date.is_empty() { String::new() } else { format!("Date: {}\r\n", response.date) };
    let connection = if keep_alive { "" } else { "Connection: close\r\n" };
    // Omit the reason phrase after the status code (such as "OK"). It is optional, and clients ignore it.
    format!("HTTP/1.1 {code} \r\nContent-Type: {content_type}\r\n{date}{retry}{connection}{body}\r\n\r\n")
}

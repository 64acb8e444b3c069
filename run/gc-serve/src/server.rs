//! Accepts connections, and limits how many are open and how many are served at once.

use std::cell::OnceCell;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread::{Builder, JoinHandle};
use std::time::{Duration, Instant};

use gc_threads::{STACK_BYTES, lock};
use rustls::ServerConnection;
use serde_json::Value;

use crate::access::{Access, Action, Credential, Viewer};
use crate::answer::{Answer, EVENTS};
use crate::certificate::Certificate;
use crate::client_certificate;
use crate::dispatch::answer;
use crate::guard::Guard;
use crate::pages::Pages;
use crate::request::PAGES_MAX;
use crate::socket::{Socket, WRITE_TIMEOUT, discard_unread_input, read_request, send};

/// The connection limit of the plain port. Each connection has a thread. At the limit, a new connection evicts one that
/// is not being served, so that idle clients cannot lock others out.
const CONNECTIONS_MAX: usize = 16;
/// The connection limit of the secure port, which other machines can reach.
pub const SECURE_CONNECTIONS_MAX: usize = 64;
/// Roughly how long a new client of the plain port has to send its request before its connection can be evicted. At the
/// connection limit, the server pauses before each eviction to allow this time.
const REQUEST_WITHIN: Duration = Duration::from_millis(250);
/// The back-off after a failed `accept`. The usual cause is too many open files, so an immediate retry would fail, too.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// The interval between the server-sent events that update the live page.
const EVENT_INTERVAL: Duration = Duration::from_secs(2);
/// A server-sent event stream is closed after this time, before `ANSWER_TIMEOUT` expires. The live page then
/// reconnects.
const STREAM_TIME_MAX: Duration = Duration::from_secs(45);

/// TLS and access control for the secure port.
pub struct Security {
    /// The server's certificate.
    pub certificate: Certificate,
    /// Who may read the pages.
    pub access: Access,
}

/// The protocol of a server, and how it decides who may read its pages.
pub enum Port {
    /// HTTP, for a loopback address.
    Plain(Guard),
    /// HTTPS.
    Secure(Box<Security>),
}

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
    port: Port,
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
    pub fn start(address: SocketAddr, pages: Pages, port: Port) -> io::Result<Server> {
        // For a wildcard address, try `::` first, because an IPv6 socket also accepts IPv4. Fall back to `0.0.0.0` on
        // systems without IPv6.
        let all = [Ipv6Addr::UNSPECIFIED.into(), Ipv4Addr::UNSPECIFIED.into()];
        let listener = TcpListener::bind(expand_wildcard(address, all).as_slice())?;
        let local_addr = listener.local_addr()?;
        let shared = Arc::new(Shared {
            listener,
            pages: Pages { is_secure: matches!(port, Port::Secure(_)), ..pages },
            port,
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
        if let Port::Secure(security) = &self.shared.port {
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
    let counts: gc_fair::Shares<IpAddr> = waiting().map(|(_, it)| (it.client, 1)).collect();
    let (id, connection) = waiting().max_by_key(|(id, it)| (counts.of(&it.client), Reverse(**id)))?;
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
        let (max, pause) = match self.port {
            Port::Secure(_) => (SECURE_CONNECTIONS_MAX, Duration::ZERO),
            Port::Plain(_) => (CONNECTIONS_MAX, REQUEST_WITHIN / CONNECTIONS_MAX as u32),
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
        if let Port::Secure(security) = &self.port {
            let config = security.certificate.server_config(start);
            let mut tls = ServerConnection::new(config).map_err(io::Error::other)?;
            while tls.is_handshaking() {
                tls.complete_io(&mut socket)?;
            }
            let user = tls.peer_certificates().and_then(<[_]>::first).and_then(client_certificate::user_of);
            self.serve_request(id, stream, user.as_ref(), &mut rustls::Stream::new(&mut tls, &mut socket))?;
            tls.send_close_notify();
            tls.write_tls(&mut socket)?;
        } else {
            self.serve_request(id, stream, None, &mut socket)?;
        }
        self.free_slot(id);
        stream.shutdown(Shutdown::Write)?;
        discard_unread_input(stream, start)
    }

    /// Reads a request, and sends a page or a stream of server-sent events. Before each event, the connection waits for
    /// one of the [`PAGES_MAX`] slots and is authorized again. Between events, the connection can be evicted.
    fn serve_request(
        &self,
        id: u64,
        tcp: &TcpStream,
        certified_user: Option<&Value>,
        stream: &mut (impl Read + Write),
    ) -> io::Result<()> {
        let request = match read_request(stream) {
            // Port scanners and connection pools connect without sending a request.
            Ok(request) if request.is_empty() => return Ok(()),
            Err(e) if e.kind() == io::ErrorKind::TimedOut => {
                let timeout = Answer::error(408, "no complete request came within 5 seconds");
                return send(stream, &timeout.to_bytes());
            }
            request => request?,
        };
        // The user of a connection does not change, so a stream of events looks it up only once.
        let trust = OnceCell::new();
        let is_trusted = |token: Option<&str>| match &self.port {
            Port::Plain(guard) => *trust.get_or_init(|| guard.admits(tcp, token)),
            Port::Secure(_) => false,
        };
        let next = || {
            answer(&request, &self.pages, &is_trusted, &|action, authorization| {
                self.admit(id, action, Credential::of(certified_user, authorization))
            })
        };
        let (start, first) = (Instant::now(), next());
        send(stream, &first.to_bytes())?;
        while first.content_type == EVENTS && !first.head_only && start.elapsed() < STREAM_TIME_MAX {
            self.free_slot(id);
            let is_open = |open: &mut Connections| open.contains_key(&id);
            drop(self.changed.wait_timeout_while(lock(&self.connections), EVENT_INTERVAL, is_open));
            let Answer { code: 200, body, .. } = next() else { break };
            send(stream, body.as_bytes())?;
        }
        Ok(())
    }

    /// Waits for one of the [`PAGES_MAX`] slots for serving a page, takes it, and authorizes the request.
    fn admit(
        &self,
        id: u64,
        action: Action<'_>,
        credential: Option<Credential>,
    ) -> Result<Viewer<'_>, Answer> {
        let must_wait = |open: &mut Connections| {
            open.contains_key(&id) && PAGES_MAX <= open.values().filter(|it| it.has_slot).count()
        };
        let waited = self.changed.wait_while(lock(&self.connections), must_wait);
        match waited.unwrap_or_else(PoisonError::into_inner).get_mut(&id) {
            Some(connection) => connection.has_slot = true,
            // The connection was evicted while it waited.
            None => return Err(Answer::error(503, "there are too many connections")),
        }
        let Port::Secure(security) = &self.port else { return Ok(Viewer::Unrestricted) };
        security.access.check(credential, action, Instant::now()).inspect_err(|_| self.free_slot(id))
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

#[cfg(test)]
pub(crate) mod tests;

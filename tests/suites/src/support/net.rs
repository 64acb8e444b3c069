//! Ports, servers and proxies on the loopback interface.

use std::mem::ManuallyDrop;
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::{io, thread};

use crate::support::failure::{Doing, Failure, Result};
use crate::support::threads;

/// Below the ports that the system hands out by itself.
const RESERVABLE_PORTS: Range<u16> = 20_000..30_000;

/// Listens on a free port.
pub fn listen() -> Result<(TcpListener, SocketAddr)> {
    let no_port = || "no free port on loopback".to_owned();
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).doing(no_port)?;
    let address = listener.local_addr().doing(no_port)?;
    Ok((listener, address))
}

/// A port for a server in another process. No other suite takes it, also while that server starts or is down.
pub struct ReservedPort {
    pub number: u16,
    /// The reservation: only one process can bind the UDP port with the same number.
    _socket: UdpSocket,
}

impl ReservedPort {
    pub fn new() -> Result<ReservedPort> {
        // A port that was just given up may still get the requests of an earlier test, so each is used in turn.
        static NEXT: AtomicUsize = AtomicUsize::new(0);
        let first_of_process = std::process::id() as usize * 100;
        for _ in RESERVABLE_PORTS {
            let index = (first_of_process + NEXT.fetch_add(1, Ordering::Relaxed)) % RESERVABLE_PORTS.len();
            let number = RESERVABLE_PORTS.start + u16::try_from(index).unwrap_or_default();
            if let Ok(socket) = UdpSocket::bind((Ipv4Addr::LOCALHOST, number))
                && TcpListener::bind((Ipv4Addr::LOCALHOST, number)).is_ok()
            {
                return Ok(ReservedPort { number, _socket: socket });
            }
        }
        Err(Failure::new("no free port on loopback"))
    }

    pub fn address(&self) -> SocketAddr {
        SocketAddr::from((Ipv4Addr::LOCALHOST, self.number))
    }
}

/// Starts a server that runs until the process ends, and calls `handle` in a new thread for each connection. Errors of
/// `handle` are ignored, because a client may close its connection at any time.
pub fn serve(
    name: &'static str,
    handle: impl Fn(TcpStream) -> io::Result<()> + Send + Sync + 'static,
) -> Result<SocketAddr> {
    let server = Server::start(name, handle)?;
    Ok(ManuallyDrop::new(server).address)
}

/// A server as that of [`serve`], which accepts no more connections after it is dropped.
pub struct Server {
    pub address: SocketAddr,
    is_stopping: Arc<AtomicBool>,
}

impl Server {
    pub fn start(
        name: &'static str,
        handle: impl Fn(TcpStream) -> io::Result<()> + Send + Sync + 'static,
    ) -> Result<Server> {
        let (listener, address) = listen()?;
        let server = Server { address, is_stopping: Arc::default() };
        let (handle, is_stopping) = (Arc::new(handle), Arc::clone(&server.is_stopping));
        threads::spawn(name, move || {
            for client in listener.incoming().take_while(|_| !is_stopping.load(Ordering::Relaxed)).flatten() {
                let handle = Arc::clone(&handle);
                // If the thread cannot be started, the connection is dropped and the request fails.
                threads::spawn(name, move || handle(client)).ok();
            }
        })?;
        Ok(server)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.is_stopping.store(true, Ordering::Relaxed);
        // Wakes the thread that accepts connections.
        TcpStream::connect(self.address).ok();
    }
}

/// The core of a proxy: runs `requests` and `answers`, which each forward one direction, at the same time. When one of
/// them ends, for any reason, both connections are closed.
pub fn relay(
    [client, server]: [&TcpStream; 2],
    requests: impl FnOnce() -> io::Result<()> + Send,
    answers: impl FnOnce() -> io::Result<()>,
) -> io::Result<()> {
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let close = |result| {
        client.shutdown(Shutdown::Both).ok();
        server.shutdown(Shutdown::Both).ok();
        result
    };
    thread::scope(|scope| {
        thread::Builder::new().name("relay".into()).spawn_scoped(scope, || close(requests()))?;
        close(answers())
    })
}

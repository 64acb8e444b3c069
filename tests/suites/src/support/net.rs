//! Ports, servers and proxies on the loopback interface.

use std::mem::ManuallyDrop;
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{io, thread};

use crate::support::failure::{Doing, Result};
use crate::support::threads;

/// Listens on a free port.
pub fn listen() -> Result<(TcpListener, SocketAddr)> {
    let no_port = || "no free port on loopback".to_owned();
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).doing(no_port)?;
    let address = listener.local_addr().doing(no_port)?;
    Ok((listener, address))
}

/// Finds `N` free ports. The ports are not reserved: another process may take one before the caller binds it.
pub fn free_ports<const N: usize>() -> Result<[u16; N]> {
    // All listeners stay open until the end, otherwise the same port could be returned twice.
    let listeners = (0..N).map(|_| listen()).collect::<Result<Vec<_>>>()?;
    Ok(std::array::from_fn(|index| listeners[index].1.port()))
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

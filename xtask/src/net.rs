//! Ports and servers on the loopback interface.

use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;

use crate::failure::{Doing, Result};
use crate::threads;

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
    handle: impl Fn(TcpStream) -> std::io::Result<()> + Send + Sync + 'static,
) -> Result<SocketAddr> {
    let (listener, address) = listen()?;
    let handle = Arc::new(handle);
    threads::spawn(name, move || {
        for client in listener.incoming().map_while(Result::ok) {
            let handle = Arc::clone(&handle);
            // If the thread cannot be started, the connection is dropped and the request fails.
            threads::spawn(name, move || handle(client)).ok();
        }
    })?;
    Ok(address)
}

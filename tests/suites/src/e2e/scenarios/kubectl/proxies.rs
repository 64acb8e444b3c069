//! An HTTP proxy and a SOCKS5 proxy. Only they can resolve the name `api.invalid`, and they resolve no other name.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use super::relay::{Traffic, read_head};
use crate::support::failure::Result;
use crate::support::net;
use crate::support::threads::{self, lock};

const NAME: &str = "api.invalid";

/// The settings of both proxies.
#[derive(Clone)]
pub struct Proxies {
    /// The ports on the loopback interface that clients may reach.
    pub ports: [u16; 2],
    pub traffic: Arc<Mutex<Traffic>>,
}

impl Proxies {
    /// Starts the proxy with the name `proxy`.
    pub fn serve_http(self) -> Result<SocketAddr> {
        net::serve("proxy", move |mut client| {
            let head = read_head(&mut client)?;
            lock(&self.traffic).requests += &head;
            let target = head.split(' ').nth(1).unwrap_or_default().trim_start_matches("http://");
            let mut parts = target.split([':', '/']);
            let (host, port) =
                (parts.next().unwrap_or_default(), parts.next().and_then(|it| it.parse().ok()));
            let mut server = self.connect("proxy", host.as_bytes(), port.unwrap_or(0))?;
            if head.starts_with("CONNECT ") {
                client.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
            } else {
                server.write_all(head.as_bytes())?;
            }
            tunnel(&client, &server)
        })
    }

    /// Starts the proxy with the name `socks` (RFC 1928). It needs no authentication.
    pub fn serve_socks(self) -> Result<SocketAddr> {
        net::serve("socks", move |mut client| {
            let [_version, methods] = read(&client)?;
            client.read_exact(&mut vec![0; methods.into()])?;
            client.write_all(&[5, 0])?;
            let [5, 1, 0, 3, length] = read(&client)? else {
                return Err(io::Error::other("not a request to connect to a name"));
            };
            let mut host = vec![0; length.into()];
            client.read_exact(&mut host)?;
            let server = self.connect("socks", &host, u16::from_be_bytes(read(&client)?))?;
            client.write_all(&[5, 0, 0, 1, 0, 0, 0, 0, 0, 0])?;
            tunnel(&client, &server)
        })
    }

    fn connect(&self, proxy: &'static str, host: &[u8], port: u16) -> io::Result<TcpStream> {
        lock(&self.traffic).route.insert(proxy);
        if host != NAME.as_bytes() || !self.ports.contains(&port) {
            return Err(io::Error::other("unknown server"));
        }
        TcpStream::connect((Ipv4Addr::LOCALHOST, port))
    }
}

fn read<const N: usize>(mut stream: &TcpStream) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    stream.read_exact(&mut bytes).map(|()| bytes)
}

/// Copies bytes in both directions until one side closes its connection.
fn tunnel(client: &TcpStream, server: &TcpStream) -> io::Result<()> {
    let copy = |mut from: &TcpStream, mut to: &TcpStream| {
        to.set_nodelay(true)?;
        io::copy(&mut from, &mut to).and(to.shutdown(Shutdown::Both))
    };
    thread::scope(|scope| {
        threads::spawn_scoped(scope, "tunnel", || copy(client, server)).ok();
        copy(server, client)
    })
}

//! The kubelet's side of a port-forward over a WebSocket, for one HTTP request without a body.
//!
//! It follows `pkg/streaming/portforward/websocket.go` of `k8s.io/cri-streaming`.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use tungstenite::handshake::derive_accept_key;
use tungstenite::protocol::Role;
use tungstenite::{Message, WebSocket};

const DATA_CHANNEL: u8 = 0;
const ERROR_CHANNEL: u8 = 1;
/// The port of gc-daemon.
const PORT: u16 = 10_262;
/// Ends the thread of a connection whose server hangs.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// Accepts the upgrade that `client` has requested with the `Sec-WebSocket-Key` `key`. Then passes one request on to
/// `pod`, and its response back.
///
/// # Errors
///
/// The client has closed the connection early.
pub fn serve(mut client: impl Read + Write, key: &str, pod: SocketAddr) -> io::Result<()> {
    let head = format!(
        "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
         Sec-WebSocket-Accept: {}\r\nSec-WebSocket-Protocol: v4.channel.k8s.io\r\n\r\n",
        derive_accept_key(key.as_bytes())
    );
    client.write_all(head.as_bytes())?;
    let mut socket = WebSocket::from_raw_socket(client, Role::Server, None);
    send(&mut socket, DATA_CHANNEL, &PORT.to_le_bytes())?;
    send(&mut socket, ERROR_CHANNEL, &PORT.to_le_bytes())?;

    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        let message = socket.read().map_err(io::Error::other)?.into_data();
        request.extend(message.strip_prefix(&[DATA_CHANNEL]).unwrap_or_default());
    }
    if let Err(error) = pass_on(&request, pod, &mut socket) {
        send(&mut socket, ERROR_CHANNEL, format!("error forwarding port {PORT} to pod: {error}").as_bytes())?;
    }
    socket.close(None).map_err(io::Error::other)
}

fn pass_on(request: &[u8], pod: SocketAddr, socket: &mut WebSocket<impl Read + Write>) -> io::Result<()> {
    let mut server = TcpStream::connect(pod)?;
    server.set_read_timeout(Some(SILENCE_MAX))?;
    server.write_all(request)?;
    let mut buffer = [0; 4096];
    loop {
        match server.read(&mut buffer)? {
            0 => return Ok(()),
            count => send(socket, DATA_CHANNEL, &buffer[..count])?,
        }
    }
}

fn send(socket: &mut WebSocket<impl Read + Write>, channel: u8, data: &[u8]) -> io::Result<()> {
    socket.send(Message::binary([&[channel], data].concat())).map_err(io::Error::other)
}

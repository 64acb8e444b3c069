//! The bytes of one TCP connection, in the messages of a WebSocket.

use std::io::{self, Read, Write};

use tungstenite::protocol::Role;
use tungstenite::{Bytes, Error, Message, WebSocket};

const DATA_CHANNEL: u8 = 0;
const ERROR_CHANNEL: u8 = 1;
/// The length of the port's number, with which each channel begins.
const PORT_BYTES: usize = 2;

pub(crate) struct Tunnel<S> {
    socket: WebSocket<S>,
    /// The data of the last message that has not been read yet.
    unread: Bytes,
    /// For each channel, how much of the port's number is still to come.
    port_bytes: [usize; 2],
}

impl<S: Read + Write> Tunnel<S> {
    /// The handshake on `connection` is done.
    pub(crate) fn new(connection: S) -> Tunnel<S> {
        let socket = WebSocket::from_raw_socket(connection, Role::Client, None);
        Tunnel { socket, unread: Bytes::new(), port_bytes: [PORT_BYTES; 2] }
    }

    fn receive(&mut self, message: &Bytes) -> io::Result<()> {
        let Some(&channel) = message.first() else { return Ok(()) };
        let Some(port_bytes) = self.port_bytes.get_mut(usize::from(channel)) else { return Ok(()) };
        let skipped = (*port_bytes).min(message.len() - 1);
        *port_bytes -= skipped;
        let payload = message.slice(1 + skipped..);
        if channel == ERROR_CHANNEL && !payload.is_empty() {
            return Err(io::Error::other(String::from_utf8_lossy(&payload).into_owned()));
        }
        self.unread = payload;
        Ok(())
    }
}

impl<S: Read + Write> Read for Tunnel<S> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.unread.is_empty() {
            if !self.socket.can_read() {
                return Ok(0);
            }
            if let Message::Binary(message) = self.socket.read().map_err(into_io)? {
                self.receive(&message)?;
            }
        }
        let count = buffer.len().min(self.unread.len());
        buffer[..count].copy_from_slice(&self.unread.split_to(count));
        Ok(count)
    }
}

impl<S: Read + Write> Write for Tunnel<S> {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        self.socket.send(Message::binary([&[DATA_CHANNEL], data].concat())).map_err(into_io)?;
        Ok(data.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.socket.flush().map_err(into_io)
    }
}

fn into_io(error: Error) -> io::Error {
    match error {
        Error::Io(error) => error,
        error => io::Error::other(error),
    }
}

//! Reads from and writes to one connection, within limits of time and size.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use crate::request::{HEAD_BYTES_MAX, head_len};
use crate::verbosity;

/// The time limit for reading from a client, counted from when its connection was accepted. It covers the TLS
/// handshake, the request, and `discard_unread_input`.
pub(crate) const HEAD_TIMEOUT: Duration = Duration::from_secs(5);
/// If a client reads nothing for this long, its connection is closed.
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(5);
/// The time limit for a whole response. It stops clients that read very slowly from occupying a connection.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);
/// Limits the input that `discard_unread_input` reads after the request's head, for example an unwanted body.
const DISCARDED_BYTES_MAX: usize = 64 * 1024;

/// A connection with read and write deadlines, which also apply to the TLS handshake.
pub struct Socket<'s> {
    /// The connection.
    pub stream: &'s TcpStream,
    /// When the connection was accepted.
    pub start: Instant,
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
/// or after more than 8 KiB.
pub fn read_request(stream: &mut impl Read) -> io::Result<Vec<u8>> {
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

/// Writes all bytes, and flushes the stream.
pub fn send(stream: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    stream.write_all(bytes)?;
    stream.flush()
}

/// Discards input until the client closes the connection, or a size or time limit is reached. Closing a socket with
/// unread input resets the connection, and the client may then lose the response.
pub(crate) fn discard_unread_input(mut stream: &TcpStream, start: Instant) -> io::Result<()> {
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

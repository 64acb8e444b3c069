//! Compacts etcd's history. This is the only request that the suites send directly to etcd. It uses gRPC instead of
//! etcd's JSON API, which the etcd replacement kine does not have.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use crate::support::failure::{Doing, Result, ensure};
use crate::support::http2::{DATA, END_HEADERS, END_STREAM, Frames, HEADERS, PREFACE, SETTINGS, encode};

const DEADLINE: Duration = Duration::from_secs(60);
/// The HTTP/2 stream ID of the request, which is the first on its connection.
const STREAM: u32 = 1;

/// Compacts the history of etcd or kine up to `revision`. Returns false if the request is rejected, for example because
/// the revision is already compacted.
pub fn compact(etcd: SocketAddr, revision: u64) -> Result<bool> {
    let doing = || format!("cannot compact the storage at {etcd}");
    let mut connection = TcpStream::connect(etcd).doing(doing)?;
    connection.set_read_timeout(Some(DEADLINE)).doing(doing)?;
    connection.write_all(&request(revision)).doing(doing)?;
    let mut frames = Frames::after(0);
    let mut piece = [0; 1 << 10];
    loop {
        let count = connection.read(&mut piece).doing(doing)?;
        ensure(count != 0, || format!("{}: it closed the connection", doing()))?;
        frames.push(&piece[..count]);
        while let Some(frame) = frames.next() {
            // Only a successful gRPC response has a body. Errors are reported in the headers.
            match (frame.stream, frame.kind) {
                (STREAM, DATA) => return Ok(true),
                (STREAM, HEADERS) if frame.flags & END_STREAM != 0 => return Ok(false),
                _ => {}
            }
        }
    }
}

fn request(revision: u64) -> Vec<u8> {
    let mut headers = Vec::new();
    for (name, value) in [
        (":method", "POST"),
        (":scheme", "http"),
        (":path", "/etcdserverpb.KV/Compact"),
        (":authority", "etcd"),
        ("content-type", "application/grpc"),
        ("te", "trailers"),
    ] {
        // Encode the header as an HPACK literal without indexing (RFC 7541, 6.2.2).
        headers.push(0);
        for text in [name, value] {
            headers.push(text.len() as u8);
            headers.extend_from_slice(text.as_bytes());
        }
    }
    // CompactionRequest: field 1 is the revision. Field 2 (`physical`) delays the response until compaction is done.
    let mut message = vec![0x08];
    let mut rest = revision;
    while rest >= 0x80 {
        message.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    message.extend([rest as u8, 0x10, 1]);
    // The gRPC message prefix: a compression flag (0) and the length in four bytes.
    let prefix = [0, 0, 0, 0, message.len() as u8];
    [
        PREFACE,
        &encode(SETTINGS, 0, 0, &[]),
        &encode(HEADERS, END_HEADERS, STREAM, &headers),
        &encode(DATA, END_STREAM, STREAM, &[&prefix, message.as_slice()].concat()),
    ]
    .concat()
}

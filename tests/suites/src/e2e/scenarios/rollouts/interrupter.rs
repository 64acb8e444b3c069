//! A proxy that lets only a number of the plugin's writes through, so that a seed decides where a rescue is interrupted.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::support::failure::Result;
use crate::support::net;

const PIECE_BYTES: usize = 16 << 10;

pub struct Interrupter {
    server: net::Server,
    writes: Arc<AtomicUsize>,
    writes_max: usize,
}

impl Interrupter {
    /// `upstream` speaks plain HTTP. Only the writes of workloads and their revisions count.
    pub fn start(upstream: SocketAddr, writes_max: usize) -> Result<Interrupter> {
        let writes = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&writes);
        let server = net::Server::start("interrupter", move |client| {
            let server = TcpStream::connect(upstream)?;
            net::relay(
                [&client, &server],
                || forward_requests(&client, &server, &counted, writes_max),
                || io::copy(&mut &server, &mut &client).map(drop),
            )
        })?;
        Ok(Interrupter { server, writes, writes_max })
    }

    pub fn address(&self) -> SocketAddr {
        self.server.address
    }

    /// Whether a write was dropped.
    pub fn has_struck(&self) -> bool {
        self.writes.load(Ordering::Relaxed) > self.writes_max
    }
}

fn forward_requests(
    mut client: &TcpStream,
    mut server: &TcpStream,
    writes: &AtomicUsize,
    writes_max: usize,
) -> io::Result<()> {
    let mut piece = [0; PIECE_BYTES];
    loop {
        let count = client.read(&mut piece)?;
        if count == 0 {
            return Ok(());
        }
        // The client waits for each response, so a request begins a piece.
        if is_workload_write(&piece[..count]) && writes.fetch_add(1, Ordering::Relaxed) >= writes_max {
            return Ok(());
        }
        server.write_all(&piece[..count])?;
    }
}

fn is_workload_write(request: &[u8]) -> bool {
    let request = String::from_utf8_lossy(request);
    let line = request.lines().next().unwrap_or_default();
    let is_write = line.starts_with("POST /apis/apps/") || line.starts_with("PATCH /apis/apps/");
    is_write && !line.contains("dryRun")
}

//! A proxy between a kube-apiserver and etcd that can delay watch events while it forwards all other traffic. The watch
//! cache of that server is then stale, while its reads and writes are current.
//!
//! gRPC runs on HTTP/2. For a watch, the client keeps its side of the stream open. For every other request, the client
//! closes its side before the response arrives. So frame headers are enough to recognize a watch.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hashbrown::HashSet;

use crate::support::failure::Result;
use crate::support::http2::{DATA, END_STREAM, Frames, HEADERS, PREFACE, WINDOW_UPDATE, encode};
use crate::support::net;
use crate::support::threads::lock;

/// How often an idle connection checks whether it may forward the watch events that it has held back.
const TICK: Duration = Duration::from_millis(20);

/// How much the proxy adds to the HTTP/2 flow-control window of each connection. Watch events that are held back use up
/// the window, because the client cannot acknowledge them. Without the extra space, they could fill the window and
/// block all other responses too.
const EXTRA_WINDOW_BYTES: u32 = 1 << 30;

/// A running proxy. After it is dropped, it accepts no more connections.
pub struct EtcdProxy {
    pub address: SocketAddr,
    holds_watches: Arc<AtomicBool>,
    _server: net::Server,
}

/// The IDs of the HTTP/2 streams on which the client has finished sending. All other streams are treated as watches.
type SentRequests = Mutex<HashSet<u32>>;

impl EtcdProxy {
    /// Starts a proxy on a free port of the loopback interface.
    pub fn start(etcd: SocketAddr) -> Result<EtcdProxy> {
        let holds_watches = Arc::<AtomicBool>::default();
        let holds = Arc::clone(&holds_watches);
        let server = net::Server::start("etcd-proxy", move |client| {
            let (server, sent) = (TcpStream::connect(etcd)?, SentRequests::default());
            server.set_read_timeout(Some(TICK))?;
            let requests = || pass_requests(&client, &server, &sent);
            net::relay([&client, &server], requests, || pass_answers(&server, &client, &sent, &holds))
        })?;
        Ok(EtcdProxy { address: server.address, holds_watches, _server: server })
    }

    /// Starts or stops holding back watch events. Stopping flushes the held events.
    pub fn hold_watches(&self, hold: bool) {
        self.holds_watches.store(hold, Ordering::Relaxed);
    }
}

/// Forwards the client's frames to etcd. When the client has finished sending on a stream, adds the stream to `sent`.
fn pass_requests(mut from: &TcpStream, mut to: &TcpStream, sent: &SentRequests) -> io::Result<()> {
    to.write_all(PREFACE)?;
    let mut frames = Frames::after(PREFACE.len());
    let mut window_update = Some(encode(WINDOW_UPDATE, 0, 0, &EXTRA_WINDOW_BYTES.to_be_bytes()));
    let mut piece = [0; 16 << 10];
    loop {
        let count = from.read(&mut piece)?;
        if count == 0 {
            return Ok(());
        }
        frames.push(&piece[..count]);
        while let Some(frame) = frames.next() {
            if matches!(frame.kind, DATA | HEADERS) && frame.flags & END_STREAM != 0 {
                lock(sent).insert(frame.stream);
            }
            // Forward the frame only after updating `sent`. Otherwise `pass_answers` could mistake a fast response for
            // a watch event.
            to.write_all(&frame.bytes)?;
            // Enlarge the window only now, because the first frame of a connection must be the client's SETTINGS.
            if let Some(frame) = window_update.take() {
                to.write_all(&frame)?;
            }
        }
    }
}

/// Forwards etcd's frames to the client. While `holds_watches` is set, the data frames of watches are buffered instead.
fn pass_answers(
    mut from: &TcpStream,
    mut to: &TcpStream,
    sent: &SentRequests,
    holds_watches: &AtomicBool,
) -> io::Result<()> {
    let mut frames = Frames::after(0);
    let mut held: Vec<u8> = Vec::new();
    let mut piece = [0; 16 << 10];
    loop {
        if !holds_watches.load(Ordering::Relaxed) && !held.is_empty() {
            to.write_all(&std::mem::take(&mut held))?;
        }
        match from.read(&mut piece) {
            Ok(0) => return Ok(()),
            Ok(count) => frames.push(&piece[..count]),
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => continue,
            Err(error) => return Err(error),
        }
        // Read `holds_watches` again, because it may have changed while `read` was blocked.
        let holds = holds_watches.load(Ordering::Relaxed);
        while let Some(frame) = frames.next() {
            let is_watch = frame.kind == DATA && !lock(sent).contains(&frame.stream);
            if is_watch && (holds || !held.is_empty()) {
                held.extend_from_slice(&frame.bytes);
            } else {
                to.write_all(&frame.bytes)?;
            }
        }
    }
}

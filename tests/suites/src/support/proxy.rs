//! A proxy between gc-daemon and the API server that can delay, truncate or close connections. It copies bytes without
//! parsing them, so TLS works through it, and a failure can hit any position in a list, a watch event or a handshake.

use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use gc_tests::random::Random;

use crate::support::failure::Result;
use crate::support::net;
use crate::support::threads::lock;

/// How often a connection's threads check whether it was closed or a stall has ended.
const TICK: Duration = Duration::from_millis(20);
const PIECE_BYTES: usize = 16 << 10;
/// The value of `Connection::left` for a connection without a limit.
const UNLIMITED: u64 = u64::MAX;

/// What the proxy does with its connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Forwards everything.
    Pass,
    /// Forwards everything, but delays each request by this time.
    Far(Duration),
    /// Closes all existing connections, and closes new ones as soon as they are accepted.
    Cut,
    /// Accepts connections, but delays all data until the mode changes.
    Stall,
    /// Closes each connection after a random number of bytes from the server.
    Truncate,
    /// Stops forwarding in both directions after a random number of bytes from the server. The connection stays open.
    FallSilent,
    /// Stops forwarding on a connection that has had no data for this time. The connection stays open.
    ForgetIdle(Duration),
    /// Forwards nothing on a third of the new connections, which are chosen at random. They stay open.
    FrozenThird,
    /// Serves new connections one after the other, and needs this time for each, even if its client has given up.
    SlowHandshakes(Duration),
}

/// A running proxy. Dropping it closes all connections.
pub struct Proxy {
    pub address: SocketAddr,
    shared: Arc<Shared>,
    _server: net::Server,
}

struct Shared {
    upstream: SocketAddr,
    state: Mutex<State>,
    accepted: AtomicU64,
}

struct State {
    mode: Mode,
    random: Random,
    connections: Vec<Arc<Connection>>,
    /// In the mode `SlowHandshakes`, when the last new connection is served.
    busy_until: Instant,
}

/// A connection from gc-daemon, and the corresponding connection to the server.
struct Connection {
    client: TcpStream,
    server: TcpStream,
    /// How many more bytes from the server may be forwarded before the connection is closed or falls silent.
    /// `UNLIMITED` except in the modes `Truncate` and `FallSilent`.
    left: AtomicU64,
    /// Nothing is forwarded any more, but the connection stays open.
    is_silent: AtomicBool,
    /// When either side has last sent data.
    active_at: Mutex<Instant>,
    is_closed: AtomicBool,
}

impl Proxy {
    /// Starts a proxy on a free port of the loopback interface. It forwards everything at first.
    pub fn start(upstream: SocketAddr, seed: u64) -> Result<Proxy> {
        let state = State {
            mode: Mode::Pass,
            random: Random::new(seed),
            connections: Vec::new(),
            busy_until: Instant::now(),
        };
        let shared = Arc::new(Shared { upstream, state: Mutex::new(state), accepted: AtomicU64::new(0) });
        let serving = Arc::clone(&shared);
        let server = net::Server::start("proxy", move |client| serving.serve(client))?;
        Ok(Proxy { address: server.address, shared, _server: server })
    }

    /// How many connections were accepted.
    pub fn accepted(&self) -> u64 {
        self.shared.accepted.load(Ordering::Relaxed)
    }

    /// Changes the mode, for existing and new connections.
    pub fn set(&self, mode: Mode) {
        let mut state = lock(&self.shared.state);
        state.mode = mode;
        state.connections.retain(|connection| !connection.is_closed());
        let connections = state.connections.clone();
        for connection in connections {
            connection.take_budget(mode, &mut state.random);
        }
    }

    /// Stops forwarding on all existing connections, but keeps them open. New connections are not affected.
    pub fn forget(&self) {
        for connection in &lock(&self.shared.state).connections {
            connection.is_silent.store(true, Ordering::Relaxed);
        }
    }

    /// Like [`Proxy::forget`], for every second connection. The first connection keeps working.
    pub fn forget_half(&self) {
        for connection in lock(&self.shared.state).connections.iter().skip(1).step_by(2) {
            connection.is_silent.store(true, Ordering::Relaxed);
        }
    }

    /// Like [`Proxy::forget`], for every third connection, and with [`Mode::FrozenThird`] for new ones.
    pub fn freeze_third(&self) {
        let mut state = lock(&self.shared.state);
        state.mode = Mode::FrozenThird;
        for connection in state.connections.iter().step_by(3) {
            connection.is_silent.store(true, Ordering::Relaxed);
        }
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.set(Mode::Cut);
    }
}

impl Shared {
    /// A connection that cannot be proxied is dropped. gc-daemon must tolerate this like any injected fault.
    fn serve(&self, client: TcpStream) -> std::io::Result<()> {
        self.accepted.fetch_add(1, Ordering::Relaxed);
        if lock(&self.state).mode == Mode::Cut {
            return Ok(());
        }
        self.wait_for_handshake();
        let server = TcpStream::connect(self.upstream)?;
        for stream in [&client, &server] {
            stream.set_read_timeout(Some(TICK))?;
        }
        let connection = Arc::new(Connection {
            client,
            server,
            left: AtomicU64::new(UNLIMITED),
            is_silent: AtomicBool::new(false),
            active_at: Mutex::new(Instant::now()),
            is_closed: AtomicBool::new(false),
        });
        {
            let mut state = lock(&self.state);
            connection.take_budget(state.mode, &mut state.random);
            let is_frozen = state.mode == Mode::FrozenThird && state.random.below(3) == 0;
            connection.is_silent.store(is_frozen, Ordering::Relaxed);
            state.connections.push(connection.clone());
        }
        let forward = |is_from_server| {
            let result = self.forward(&connection, is_from_server);
            connection.close();
            result
        };
        net::relay([&connection.client, &connection.server], || forward(false), || forward(true))
    }

    fn wait_for_handshake(&self) {
        let mut state = lock(&self.state);
        let Mode::SlowHandshakes(time) = state.mode else { return };
        state.busy_until = state.busy_until.max(Instant::now()) + time;
        let wait = state.busy_until.saturating_duration_since(Instant::now());
        drop(state);
        thread::sleep(wait);
    }

    /// Copies bytes in one direction, and applies the current mode. Returns when the connection must be closed.
    fn forward(&self, connection: &Connection, is_from_server: bool) -> std::io::Result<()> {
        let (mut from, mut to) = match is_from_server {
            true => (&connection.server, &connection.client),
            false => (&connection.client, &connection.server),
        };
        let mut piece = [0; PIECE_BYTES];
        while !connection.is_closed() {
            let count = match from.read(&mut piece) {
                // The server has closed a silent connection. Keep the client's side open, so the client cannot tell.
                Ok(0) if is_from_server && connection.is_silent.load(Ordering::Relaxed) => {
                    thread::sleep(TICK);
                    continue;
                }
                Ok(0) => return Ok(()),
                Ok(count) => count,
                Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => continue,
                Err(error) => return Err(error),
            };
            let mode = lock(&self.state).mode;
            let idle = std::mem::replace(&mut *lock(&connection.active_at), Instant::now()).elapsed();
            if matches!(mode, Mode::ForgetIdle(idle_max) if idle >= idle_max) {
                connection.is_silent.store(true, Ordering::Relaxed);
            }
            if let (Mode::Far(latency), false) = (mode, is_from_server) {
                thread::sleep(latency);
            }
            while lock(&self.state).mode == Mode::Stall && !connection.is_closed() {
                thread::sleep(TICK);
            }
            let count = if is_from_server { connection.spend(count) } else { count };
            if !connection.is_silent.load(Ordering::Relaxed) {
                to.write_all(&piece[..count])?;
            }
            if connection.left.load(Ordering::Relaxed) == 0 {
                match lock(&self.state).mode {
                    Mode::FallSilent => connection.is_silent.store(true, Ordering::Relaxed),
                    _ => return Ok(()),
                }
            }
        }
        Ok(())
    }
}

impl Connection {
    fn take_budget(&self, mode: Mode, random: &mut Random) {
        let left = match mode {
            // Choose the order of magnitude of the byte limit at random, so that faults hit both TLS handshakes and
            // long lists.
            Mode::Truncate | Mode::FallSilent => {
                let magnitude = 6 + random.number_below(12);
                random.number_below(1 << magnitude)
            }
            Mode::Pass
            | Mode::Far(_)
            | Mode::Cut
            | Mode::Stall
            | Mode::ForgetIdle(_)
            | Mode::FrozenThird
            | Mode::SlowHandshakes(_) => UNLIMITED,
        };
        self.left.store(left, Ordering::Relaxed);
        if mode == Mode::Cut {
            self.close();
        }
    }

    /// Returns how many of `count` bytes may be forwarded, and subtracts them from the byte budget.
    fn spend(&self, count: usize) -> usize {
        let left = self.left.load(Ordering::Relaxed);
        if left == UNLIMITED {
            return count;
        }
        let count = count.min(usize::try_from(left).unwrap_or(usize::MAX));
        self.left.fetch_sub(count as u64, Ordering::Relaxed);
        count
    }

    fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
        // Ignore errors, because either socket may be closed already.
        self.client.shutdown(Shutdown::Both).ok();
        self.server.shutdown(Shutdown::Both).ok();
    }

    fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn echo() -> SocketAddr {
        net::serve("echo", |stream| std::io::copy(&mut &stream, &mut &stream).map(drop)).unwrap()
    }

    fn connect(proxy: &Proxy) -> TcpStream {
        let stream = TcpStream::connect(proxy.address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
        stream
    }

    fn echoes(stream: &mut TcpStream, bytes: &[u8]) -> bool {
        let mut back = vec![0; bytes.len()];
        stream.write_all(bytes).is_ok() && stream.read_exact(&mut back).is_ok() && back == bytes
    }

    #[test]
    fn proxy_resumes_stalled_but_drops_forgotten_connections() {
        let proxy = Proxy::start(echo(), 7).unwrap();
        let mut stream = connect(&proxy);
        assert!(echoes(&mut stream, b"before"));
        proxy.set(Mode::Stall);
        stream.write_all(b"held up").unwrap();
        stream.set_read_timeout(Some(TICK * 5)).unwrap();
        assert!(stream.read(&mut [0; 8]).is_err());
        stream.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
        proxy.set(Mode::Pass);
        let mut back = [0; 7];
        stream.read_exact(&mut back).unwrap();
        assert_eq!(&back, b"held up");

        proxy.forget();
        stream.set_read_timeout(Some(TICK * 5)).unwrap();
        assert!(!echoes(&mut stream, b"forgotten"));
        assert!(echoes(&mut connect(&proxy), b"another"));
        assert_eq!(proxy.accepted(), 2);
    }
}

//! Opens another connection while a handshake is late, and uses the one that is ready first.
//!
//! A TCP balancer can keep choosing an API server that is frozen. The connection then opens, but its handshake never
//! ends. A short timeout would lock the client out of a server that is only slow. So the first attempt keeps its whole
//! timeout, and short further attempts, the *hedges*, run beside it.

use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};
use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, bounded};
use ureq::unversioned::resolver::Resolver;
use ureq::unversioned::transport::{ConnectionDetails, Connector, NextTimeout, ShutdownHandle};

use crate::limits::semaphore::{Limiter, Permit};

/// The time after which a handshake is late, and the timeout of a hedge. A handshake takes two round trips.
const LATE_AFTER: Duration = Duration::from_secs(1);
/// The limit for concurrent hedges. It bounds their load on a server that is slow, and their file descriptors.
const HEDGES_MAX: usize = 8;
/// The stack size of the first attempt's thread. A TLS handshake needs less than a twentieth of it.
const STACK_BYTES: usize = 1 << 20;

/// Shared by all clients, like the file descriptors.
static HEDGES: LazyLock<Limiter> = LazyLock::new(|| bounded(HEDGES_MAX));

/// Runs `connector` once or several times for each connection to the API server.
#[derive(Debug)]
pub(super) struct HedgedConnector<C, R> {
    pub(super) connector: Arc<C>,
    pub(super) resolver: R,
    /// A connection to a proxy is part of an attempt, and is not hedged again.
    pub(super) server_host: String,
}

/// An attempt that runs on its own thread.
struct FirstAttempt<T> {
    result: Receiver<Result<Option<T>, ureq::Error>>,
    sockets: Arc<Mutex<Vec<Weak<dyn ShutdownHandle>>>>,
}

impl<C: Connector, R: Resolver + Clone> Connector for HedgedConnector<C, R> {
    type Out = C::Out;

    fn connect(&self, details: &ConnectionDetails, _: Option<()>) -> Result<Option<C::Out>, ureq::Error> {
        if !details.needs_tls() || details.uri.host() != Some(&self.server_host) {
            return self.connector.connect(details, None);
        }
        let mut next_hedge_at = Instant::now() + LATE_AFTER;
        let Some(first) = self.start_first(details) else { return self.connector.connect(details, None) };
        loop {
            match first.result.recv_deadline(next_hedge_at) {
                Ok(result) => return result,
                Err(RecvTimeoutError::Disconnected) => return Err(ureq::Error::ConnectionFailed),
                Err(RecvTimeoutError::Timeout) => next_hedge_at = Instant::now() + LATE_AFTER,
            }
            if let Some(connection) = self.hedge(details) {
                first.abort();
                return Ok(Some(connection));
            }
        }
    }
}

impl<C: Connector, R: Resolver + Clone> HedgedConnector<C, R> {
    /// Returns `None` if no thread can be started.
    fn start_first(&self, details: &ConnectionDetails) -> Option<FirstAttempt<C::Out>> {
        let (sender, result) = bounded(1);
        let first = FirstAttempt { result, sockets: Arc::default() };
        // The thread can outlive this call, so it needs its own copy of everything.
        let sockets = Arc::clone(&first.sockets);
        let connector = Arc::clone(&self.connector);
        let resolver = self.resolver.clone();
        let uri = details.uri.clone();
        let addrs = details.addrs.clone();
        let config = details.config.clone();
        let ConnectionDetails { request_level, now, timeout, .. } = *details;
        let current_time = Arc::clone(&details.current_time);
        let run_connector = Arc::clone(&details.run_connector);
        let register_with_pool = Arc::clone(&details.register_shutdown);
        let register_shutdown = Arc::new(move |socket: Weak<dyn ShutdownHandle>| {
            sockets.lock().unwrap_or_else(PoisonError::into_inner).push(socket.clone());
            register_with_pool(socket)
        });
        let attempt = move || {
            let details = ConnectionDetails {
                uri: &uri,
                addrs,
                config: &config,
                request_level,
                resolver: &resolver,
                now,
                timeout,
                current_time,
                run_connector,
                register_shutdown,
            };
            _ = sender.send(connector.connect(&details, None));
        };
        thread::Builder::new().name("connect".into()).stack_size(STACK_BYTES).spawn(attempt).ok()?;
        Some(first)
    }

    /// Makes one short attempt, unless too many are running. Its error is dropped: the first attempt decides.
    fn hedge(&self, details: &ConnectionDetails) -> Option<C::Out> {
        HEDGES.0.try_send(()).ok()?;
        let _permit = Permit(&HEDGES);
        let details = ConnectionDetails {
            addrs: details.addrs.clone(),
            now: (details.current_time)(),
            timeout: NextTimeout { after: LATE_AFTER.into(), ..details.timeout },
            current_time: Arc::clone(&details.current_time),
            run_connector: Arc::clone(&details.run_connector),
            register_shutdown: Arc::clone(&details.register_shutdown),
            ..*details
        };
        self.connector.connect(&details, None).ok()?
    }
}

impl<T> FirstAttempt<T> {
    /// Closes the attempt's connection, which ends its thread.
    fn abort(self) {
        let sockets = self.sockets.lock().unwrap_or_else(PoisonError::into_inner);
        for socket in sockets.iter().filter_map(Weak::upgrade) {
            socket.shutdown();
        }
    }
}

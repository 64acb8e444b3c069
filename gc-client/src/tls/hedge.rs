//! Opens another connection while a handshake is late, and uses the one that is ready first.
//!
//! A TCP balancer can keep choosing an API server that is frozen. The connection then opens, but its handshake never
//! ends. A short timeout would lock the client out of a server that is only slow. So the first attempt keeps its whole
//! timeout, and short further attempts, the *hedges*, run beside it. All attempts need the [`ConnectionBudget`].

use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, bounded};
use ureq::unversioned::resolver::Resolver;
use ureq::unversioned::transport::{ConnectionDetails, Connector, NextTimeout, ShutdownHandle};

use crate::limits::handshakes::LATE_AFTER;
use crate::tls::connection_budget::{ConnectionBudget, HandshakePermit};

/// How often a late attempt asks the budget for a hedge.
const HEDGE_INTERVAL: Duration = Duration::from_millis(50);
/// The stack size of the first attempt's thread. A TLS handshake needs less than a twentieth of it.
const STACK_BYTES: usize = 1 << 20;

/// Runs `connector` once or several times for each connection to the API server.
#[derive(Debug)]
pub(super) struct HedgedConnector<C, R> {
    pub(super) connector: Arc<C>,
    pub(super) resolver: R,
    pub(super) budget: Arc<ConnectionBudget>,
}

/// An attempt that runs on its own thread.
struct FirstAttempt<T> {
    result: Receiver<Result<Option<T>, ureq::Error>>,
    sockets: Arc<Mutex<Vec<Weak<dyn ShutdownHandle>>>>,
}

impl<C: Connector, R: Resolver + Clone> Connector for HedgedConnector<C, R> {
    type Out = C::Out;

    fn connect(&self, details: &ConnectionDetails, _: Option<()>) -> Result<Option<C::Out>, ureq::Error> {
        // A connection to a proxy is part of an attempt, which has its permit already.
        if !details.needs_tls() || !self.budget.covers(details.uri) {
            return self.connector.connect(details, None);
        }
        // The wait counts against the timeout, so that a write is sent no later after its decision. The handshake keeps
        // half of the time, because the server also works on one that is abandoned.
        let asked_at = Instant::now();
        let timeout = *details.timeout.after;
        let permit = self.budget.wait(timeout / 2).ok_or(ureq::Error::Timeout(details.timeout.reason))?;
        let details = with_timeout(details, timeout.saturating_sub(asked_at.elapsed()));
        let result = match self.start_first(&details) {
            Some(first) => self.race(first, &details, &permit),
            None => self.connector.connect(&details, None),
        };
        if result.is_ok() {
            permit.connected();
        }
        result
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

    /// Waits for the first attempt, and hedges it once it is late.
    fn race(
        &self,
        first: FirstAttempt<C::Out>,
        details: &ConnectionDetails,
        permit: &HandshakePermit<'_>,
    ) -> Result<Option<C::Out>, ureq::Error> {
        let mut patience = LATE_AFTER;
        loop {
            match first.result.recv_timeout(patience) {
                Ok(result) => return result,
                Err(RecvTimeoutError::Disconnected) => return Err(ureq::Error::ConnectionFailed),
                Err(RecvTimeoutError::Timeout) => patience = HEDGE_INTERVAL,
            }
            if let Some(connection) = self.hedge(details, permit) {
                first.abort();
                return Ok(Some(connection));
            }
        }
    }

    /// Makes one short attempt, if the budget allows it. Its error is dropped: the first attempt decides.
    fn hedge(&self, details: &ConnectionDetails, first: &HandshakePermit<'_>) -> Option<C::Out> {
        let permit = first.hedge()?;
        let connection = self.connector.connect(&with_timeout(details, LATE_AFTER), None).ok()??;
        permit.connected();
        Some(connection)
    }
}

/// The same connection, with a timeout that begins now.
fn with_timeout<'a>(details: &ConnectionDetails<'a>, timeout: Duration) -> ConnectionDetails<'a> {
    ConnectionDetails {
        addrs: details.addrs.clone(),
        now: (details.current_time)(),
        timeout: NextTimeout { after: timeout.into(), ..details.timeout },
        current_time: Arc::clone(&details.current_time),
        run_connector: Arc::clone(&details.run_connector),
        register_shutdown: Arc::clone(&details.register_shutdown),
        ..*details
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

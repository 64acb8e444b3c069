//! A collector loses all its connections to an API server that is short of CPU time, and completes only ten TLS
//! handshakes a second. Other clients must still get in.

use std::fmt;
use std::path::Path;
use std::time::{Duration, Instant};

use gc_client::Propagation;

use super::STOP_DEADLINE;
use super::play::{WARM_UP, delete};
use super::tenant::Tenant;
use crate::differential::side::Side;
use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::interrupt;
use crate::support::proxy::Mode;

pub const DESCRIPTION: &str = "handshakes: the API server completes ten a second";
/// Another client must connect within this time.
pub const WAIT_MAX: Duration = Duration::from_secs(3);
const HANDSHAKE_TIME: Duration = Duration::from_millis(100);
const OBSERVED_FOR: Duration = Duration::from_secs(60);
/// How often another client connects.
const VISIT_INTERVAL: Duration = Duration::from_secs(1);

pub struct Played {
    /// Those of the collector, in [`OBSERVED_FOR`].
    connections: u64,
    /// The longest time that another client has needed for a request on a new connection.
    pub longest_wait: Duration,
    /// The time of a cascade afterwards, while the server is still busy.
    cascade: Duration,
}

impl fmt::Display for Played {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Played { connections, longest_wait, cascade } = self;
        write!(f, "{connections} connections, others wait {longest_wait:.1?}, a cascade takes {cascade:.1?}")
    }
}

/// Without `daemon`, the reference collects.
pub fn play(side: &Side, daemon: Option<&Path>) -> Result<Played> {
    let tenant = Tenant::create(side.api(), "handshakes".into(), 1, 50)?;
    let (proxy, kubeconfig) = side.start_proxy()?;
    let collector = side.start_collector(daemon, kubeconfig.clone())?;
    interrupt::sleep(WARM_UP)?;

    // The API server restarts.
    proxy.set(Mode::Cut);
    proxy.set(Mode::SlowHandshakes(HANDSHAKE_TIME));
    let accepted_before = proxy.accepted();
    let began = Instant::now();
    let mut visits = 0;
    let mut longest_wait = Duration::ZERO;
    while began.elapsed() < OBSERVED_FOR {
        let asked_at = Instant::now();
        // A visit that times out counts with that time.
        Api::load(&kubeconfig)?.text("/version").ok();
        longest_wait = longest_wait.max(asked_at.elapsed());
        visits += 1;
        interrupt::sleep(VISIT_INTERVAL)?;
    }
    let connections = proxy.accepted().saturating_sub(accepted_before + visits);

    let cascade = delete(std::slice::from_ref(&tenant), Propagation::Background)?;
    collector.stop(STOP_DEADLINE)?;
    tenant.remove_all()?;
    Ok(Played { connections, longest_wait, cascade })
}

//! Decides how many TLS handshakes may be in flight. This file reads no clock and takes no lock;
//! [`connection_budget`](crate::tls::connection_budget) runs its decisions.
//!
//! A handshake costs the API server far more CPU time than a request, and the server finishes it even if the client has
//! given up. A client that opens connections faster than a busy server completes them keeps all others out.
//!
//! The limit is a congestion window, as in TCP's slow start: each quick handshake raises it by one, a late one halves it,
//! and it starts again from its minimum after a pause.
//!
//! A handshake can also hang because a load balancer has chosen a frozen server. Then later handshakes *overtake* it,
//! which does not happen in the queue of a busy server. An overtaken handshake no longer counts, and gets a *hedge*: a
//! second attempt beside it. Without that evidence, hedges are only probes, with an exponential back-off.

use std::time::Duration;

/// The time after which a handshake is late, and the timeout of a hedge. A handshake takes two round trips.
pub(crate) const LATE_AFTER: Duration = Duration::from_secs(1);
/// Only a handshake within this time raises the limit, so that the server's queue stays shorter than [`LATE_AFTER`].
const QUICK_WITHIN: Duration = Duration::from_millis(500);
/// With this many, a client behind a slow link still gets its watches within seconds.
const WINDOW_MIN: usize = 4;
/// With this many, the threads that release the dependents of an owner connect at once.
const WINDOW_MAX: usize = 64;
/// After this time without a handshake, the limit says nothing about the server any more.
const IDLE_MAX: Duration = Duration::from_secs(1);
/// A handshake is overtaken if it is this many times as old as another one has taken.
const OVERTAKEN_FACTOR: u32 = 4;
const PROBE_PAUSE_MIN: Duration = Duration::from_millis(125);
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(8);
/// The limit for concurrent hedges, which bounds their file descriptors.
const HEDGES_MAX: usize = 8;

/// Identifies a handshake in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct HandshakeId(u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HandshakeEnd {
    Connected,
    Failed,
}

/// Which handshakes wait for the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Limited {
    All,
    /// For a command. It needs one short burst of connections, and a rescue can be in a race with a provisioner.
    OnlyHedges,
}

#[derive(Debug)]
pub(crate) struct Handshakes {
    limited: Limited,
    window: usize,
    in_flight: Vec<Handshake>,
    next_id: u64,
    /// When a handshake has last ended.
    ended_at: Duration,
    next_probe_at: Duration,
    probe_pause: Duration,
}

#[derive(Debug)]
struct Handshake {
    id: HandshakeId,
    began_at: Duration,
    attempt: Attempt,
    is_overtaken: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Attempt {
    First,
    Hedge,
}

impl Handshakes {
    pub(crate) fn new(limited: Limited) -> Handshakes {
        Handshakes {
            limited,
            window: WINDOW_MIN,
            in_flight: Vec::new(),
            next_id: 0,
            ended_at: Duration::ZERO,
            next_probe_at: Duration::ZERO,
            probe_pause: PROBE_PAUSE_MIN,
        }
    }

    /// Begins the first handshake of a connection. `None` if it has to wait until another one has ended.
    pub(crate) fn begin(&mut self, now: Duration) -> Option<HandshakeId> {
        if self.in_flight.is_empty() && now >= self.ended_at + IDLE_MAX {
            self.window = WINDOW_MIN;
        }
        let may_begin = self.limited == Limited::OnlyHedges || self.is_below_window();
        may_begin.then(|| self.add(Attempt::First, now))
    }

    /// Begins a hedge for the late handshake `first`. `None` if the caller has to ask again later.
    pub(crate) fn begin_hedge(&mut self, first: HandshakeId, now: Duration) -> Option<HandshakeId> {
        let hedges = self.in_flight.iter().filter(|handshake| handshake.attempt == Attempt::Hedge);
        if hedges.count() >= HEDGES_MAX {
            return None;
        }
        let is_overtaken = self.in_flight.iter().find(|handshake| handshake.id == first)?.is_overtaken;
        if is_overtaken && self.is_below_window() {
            return Some(self.add(Attempt::Hedge, now));
        }
        self.take_probe(now).then(|| self.add(Attempt::Hedge, now))
    }

    pub(crate) fn end(&mut self, id: HandshakeId, end: HandshakeEnd, now: Duration) {
        let Some(position) = self.in_flight.iter().position(|handshake| handshake.id == id) else { return };
        let ended = self.in_flight.swap_remove(position);
        let took = now.saturating_sub(ended.began_at);
        self.ended_at = now;
        if took >= LATE_AFTER && !ended.is_overtaken {
            self.window = (self.window / 2).max(WINDOW_MIN);
        }
        if end == HandshakeEnd::Failed {
            return;
        }
        if took < QUICK_WITHIN {
            self.window = (self.window + 1).min(WINDOW_MAX);
        }
        for other in &mut self.in_flight {
            if !other.is_overtaken && now.saturating_sub(other.began_at) > took * OVERTAKEN_FACTOR {
                other.is_overtaken = true;
                // New connections work, so the next hedge is likely to help too.
                self.probe_pause = PROBE_PAUSE_MIN;
                self.next_probe_at = now;
            }
        }
    }

    fn is_below_window(&self) -> bool {
        self.in_flight.iter().filter(|handshake| !handshake.is_overtaken).count() < self.window
    }

    /// Whether a probe is due. If so, it counts as sent.
    fn take_probe(&mut self, now: Duration) -> bool {
        if now < self.next_probe_at {
            return false;
        }
        // No handshake has been late for a while, so this is a new outage.
        if now >= self.next_probe_at + PROBE_PAUSE_MAX {
            self.probe_pause = PROBE_PAUSE_MIN;
        }
        self.next_probe_at = now + self.probe_pause;
        self.probe_pause = (self.probe_pause * 2).min(PROBE_PAUSE_MAX);
        true
    }

    fn add(&mut self, attempt: Attempt, now: Duration) -> HandshakeId {
        let id = HandshakeId(self.next_id);
        self.next_id += 1;
        self.in_flight.push(Handshake { id, began_at: now, attempt, is_overtaken: false });
        id
    }
}

#[cfg(test)]
mod tests;

//! A proxy that imitates a slow network. It copies bytes without parsing them, so TLS works through it.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use crate::support::failure::Result;
use crate::support::net;
use crate::support::threads::{self, lock};

/// The size of the pieces in which connections take turns.
const PIECE_BYTES: usize = 4 << 10;

/// What has passed through a link.
#[derive(Default)]
pub struct Traffic {
    pub connections: AtomicUsize,
    /// In both directions, with the overhead of TLS.
    pub bytes: AtomicUsize,
}

/// A link whose bandwidth is shared by all connections and both directions.
struct Link {
    bits_per_second: f64,
    round_trip: Duration,
    /// When the last accepted piece will have been sent.
    busy_until: Mutex<Instant>,
    traffic: Arc<Traffic>,
}

/// Starts a proxy for `upstream` that runs until the process ends, and returns its address.
pub fn start(upstream: SocketAddr, bits_per_second: f64, round_trip: Duration) -> Result<SocketAddr> {
    start_counting(upstream, bits_per_second, round_trip, Arc::default())
}

/// Like [`start`], and counts the traffic.
pub fn start_counting(
    upstream: SocketAddr,
    bits_per_second: f64,
    round_trip: Duration,
    traffic: Arc<Traffic>,
) -> Result<SocketAddr> {
    let link = Link { bits_per_second, round_trip, busy_until: Mutex::new(Instant::now()), traffic };
    net::serve("slow-link", move |client| {
        link.traffic.connections.fetch_add(1, Ordering::Relaxed);
        // The TCP handshake takes one round trip.
        thread::sleep(round_trip);
        let server = TcpStream::connect(upstream)?;
        net::relay([&client, &server], || link.carry(&client, &server), || link.carry(&server, &client))
    })
}

impl Link {
    /// Copies one direction of a connection. A second thread delivers the pieces, so that latency does not reduce
    /// throughput.
    fn carry(&self, mut from: &TcpStream, mut to: &TcpStream) -> io::Result<()> {
        let (sender, in_flight) = crossbeam_channel::unbounded::<(Instant, Vec<u8>)>();
        let deliver = move || {
            let delivered = in_flight.iter().try_for_each(|(arrival, piece)| {
                sleep_until(arrival);
                to.write_all(&piece)
            });
            delivered.and(to.shutdown(Shutdown::Both))
        };
        thread::scope(move |scope| {
            threads::spawn_scoped(scope, "slow-link", deliver).ok();
            let mut piece = [0; PIECE_BYTES];
            loop {
                let count = from.read(&mut piece)?;
                self.traffic.bytes.fetch_add(count, Ordering::Relaxed);
                let (begins, ends) = self.reserve(count, Instant::now());
                if count == 0 || sender.send((ends + self.round_trip / 2, piece[..count].to_vec())).is_err() {
                    drop(sender);
                    return Ok(());
                }
                // Stay one piece ahead, so that the link is not idle when this thread wakes up late.
                sleep_until(begins);
            }
        })
    }

    /// Reserves the link for `bytes`. Returns when their transmission begins and ends.
    fn reserve(&self, bytes: usize, now: Instant) -> (Instant, Instant) {
        let mut busy_until = lock(&self.busy_until);
        let begins = now.max(*busy_until);
        *busy_until = begins + Duration::from_secs_f64(bytes as f64 * 8.0 / self.bits_per_second);
        (begins, *busy_until)
    }
}

fn sleep_until(time: Instant) {
    thread::sleep(time.saturating_duration_since(Instant::now()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_share_the_bandwidth() {
        let now = Instant::now();
        let at = |seconds| now + Duration::from_secs(seconds);
        let link = Link {
            bits_per_second: 2e6,
            round_trip: Duration::ZERO,
            busy_until: Mutex::new(now),
            traffic: Arc::default(),
        };
        assert_eq!(link.reserve(250_000, now), (now, at(1)));
        assert_eq!(link.reserve(500_000, now), (at(1), at(3)));
        // Idle time is not saved up.
        assert_eq!(link.reserve(250_000, at(10)), (at(10), at(11)));
    }
}

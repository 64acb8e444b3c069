//! Concurrency and rate limits for requests and lists. Shutting down the client wakes all blocked threads.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, TryRecvError, after, bounded, never, select};

use crate::Error;

/// The limit for concurrent lists. An API server that receives thousands of list requests at once queues only a few
/// hundred. It rejects the rest with 429 and a growing `Retry-After`.
const LISTS_MAX: usize = 16;

/// How long the next list waits for a permit before it starts without one. Slow lists can hold all permits for seconds,
/// and must not block the others (S3). One extra list per 6.25 ms adds at most 160 requests in a second; the API server
/// can queue a few hundred.
const LIST_WAIT_MAX: Duration = Duration::from_micros(6_250);

/// Enforces a client's concurrency and rate limits. Closing the gate wakes all waiting threads.
pub(crate) struct Gate {
    requests: Limiter,
    /// Limits concurrent lists. A reflector holds its permit until its watch is open.
    lists: Limiter,
    /// Held by the list that is next in line for a permit. Without this lock, all waiting lists would reach
    /// `LIST_WAIT_MAX` together and start at once.
    next_list: Mutex<()>,
    bucket: Option<Mutex<TokenBucket>>,
    /// Dropped to close the gate.
    open: Mutex<Option<Sender<()>>>,
    /// The receiver for `open`. Dropping `open` disconnects the channel, which wakes all threads that wait on it.
    closed: Receiver<()>,
}

/// A semaphore: a bounded channel with one message for each request or list in flight.
type Limiter = (Sender<()>, Receiver<()>);

/// A permit for one request or list, released on drop.
pub(crate) struct Permit<'g>(&'g Limiter);

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        // The channel can be empty, because `wait` adds no message for a permit that it grants on timeout.
        _ = self.0.1.try_recv();
    }
}

impl Gate {
    /// A `qps` of zero means that the rate is not limited. A `max_in_flight` or `burst` of zero is treated as one.
    pub(crate) fn new(max_in_flight: usize, qps: f32, burst: u32) -> Gate {
        let has_rate = qps > 0.0 && qps.is_finite();
        let (open, closed) = bounded(0);
        Gate {
            requests: bounded(max_in_flight.max(1)),
            lists: bounded(LISTS_MAX),
            next_list: Mutex::default(),
            bucket: has_rate.then(|| Mutex::new(TokenBucket::new(qps, burst, Instant::now()))),
            open: Mutex::new(Some(open)),
            closed,
        }
    }

    /// Waits until a request may be sent.
    pub(crate) fn acquire(&self) -> Result<Permit<'_>, Error> {
        let permit = self.wait(&self.requests, &never())?;
        if let Some(bucket) = &self.bucket {
            let wait = bucket.lock().unwrap_or_else(PoisonError::into_inner).reserve(Instant::now());
            self.pause(wait)?;
        }
        Ok(permit)
    }

    /// Blocks until a list may start.
    pub(crate) fn acquire_list(&self) -> Result<Permit<'_>, Error> {
        let _next = self.next_list.lock().unwrap_or_else(PoisonError::into_inner);
        self.wait(&self.lists, &after(LIST_WAIT_MAX))
    }

    /// Blocks until `limiter` has a free slot. If `timeout` fires first, the permit is granted anyway.
    fn wait<'g>(&self, limiter: &'g Limiter, timeout: &Receiver<Instant>) -> Result<Permit<'g>, Error> {
        self.pause(Duration::ZERO)?;
        select! {
            send(limiter.0, ()) -> _ => Ok(Permit(limiter)),
            recv(timeout) -> _ => Ok(Permit(limiter)),
            recv(self.closed) -> _ => Err(Error::ShutDown),
        }
    }

    /// Sleeps for `duration`. Returns `Error::ShutDown` as soon as the gate is closed.
    pub(crate) fn pause(&self, duration: Duration) -> Result<(), Error> {
        match self.closed.recv_timeout(duration) {
            Err(RecvTimeoutError::Timeout) => Ok(()),
            _ => Err(Error::ShutDown),
        }
    }

    pub(crate) fn close(&self) {
        self.open.lock().unwrap_or_else(PoisonError::into_inner).take();
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.closed.try_recv() == Err(TryRecvError::Disconnected)
    }
}

/// A token bucket as in client-go: `burst` requests at once, then `qps` per second. Requests reserve their token in
/// order, so none of them starves.
struct TokenBucket {
    qps: f64,
    burst: f64,
    /// The available tokens. The number is negative while requests wait for tokens that they have reserved.
    tokens: f64,
    updated: Instant,
}

impl TokenBucket {
    fn new(qps: f32, burst: u32, now: Instant) -> TokenBucket {
        let burst = f64::from(burst.max(1));
        TokenBucket { qps: f64::from(qps), burst, tokens: burst, updated: now }
    }

    /// Reserves one token, and returns how long the caller must wait until that token is available.
    fn reserve(&mut self, now: Instant) -> Duration {
        let elapsed_s = now.saturating_duration_since(self.updated).as_secs_f64();
        self.updated = self.updated.max(now);
        self.tokens = (self.tokens + elapsed_s * self.qps).min(self.burst) - 1.0;
        if self.tokens >= 0.0 {
            return Duration::ZERO;
        }
        Duration::try_from_secs_f64(-self.tokens / self.qps).unwrap_or(Duration::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r1_token_bucket_allows_burst_then_rate() {
        let start = Instant::now();
        let mut bucket = TokenBucket::new(10.0, 3, start);
        let waits_ms: Vec<u128> = (0..5).map(|_| bucket.reserve(start).as_millis()).collect();
        assert_eq!(waits_ms, [0, 0, 0, 100, 200]);
        // After a long pause, the bucket must refill only up to `burst` tokens.
        let later = start + Duration::from_secs(60);
        let waits_ms: Vec<u128> = (0..4).map(|_| bucket.reserve(later).as_millis()).collect();
        assert_eq!(waits_ms, [0, 0, 0, 100]);
    }

    #[test]
    fn r1_token_bucket_survives_frozen_clock_and_tiny_rate() {
        let start = Instant::now() + Duration::from_secs(1);
        let mut bucket = TokenBucket::new(f32::MIN_POSITIVE, 0, start);
        assert_eq!(bucket.reserve(start), Duration::ZERO);
        assert_eq!(bucket.reserve(start - Duration::from_secs(1)), Duration::MAX);
    }

    #[test]
    fn s3_slow_lists_lose_their_places() {
        let gate = Gate::new(1, 0.0, 0);
        let slow: Vec<Permit<'_>> = (0..LISTS_MAX + 7).map(|_| gate.acquire_list().unwrap()).collect();
        assert!(gate.lists.1.is_full());
        drop(gate.acquire_list());
        assert!(!gate.lists.1.is_full(), "fast lists no longer wait");
        drop(slow);
        assert!(gate.lists.1.is_empty());
    }

    #[test]
    fn r6_closing_wakes_senders_and_sleepers() {
        let gate = Gate::new(1, 0.0, 0);
        let held = gate.acquire().unwrap();
        std::thread::scope(|scope| {
            let sender = scope.spawn(|| gate.acquire().map(drop));
            let sleeper = scope.spawn(|| gate.pause(Duration::from_secs(3600)));
            gate.close();
            assert_eq!(sender.join().unwrap(), Err(Error::ShutDown));
            assert_eq!(sleeper.join().unwrap(), Err(Error::ShutDown));
        });
        drop(held);
        assert_eq!(gate.acquire().map(drop), Err(Error::ShutDown));
        assert_eq!(gate.acquire_list().map(drop), Err(Error::ShutDown));
    }
}

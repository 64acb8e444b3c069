//! Concurrency and rate limits for requests and lists. Shutting down the client wakes all blocked threads.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, TryRecvError, after, bounded, never, select};

use crate::Error;
use crate::limits::rate_limit::RateLimit;
use crate::limits::semaphore::{Limiter, Permit};
use crate::limits::throttle::Throttle;

/// The limit for concurrent lists. An API server that receives thousands of list requests at once queues only a few
/// hundred. It rejects the rest with 429 and a growing `Retry-After`.
const LISTS_MAX: usize = 16;

/// How long the next list waits for a permit before it starts without one. Slow lists can hold all permits for seconds,
/// and must not block the others.
const LIST_WAIT_MAX: Duration = Duration::from_micros(6_250);

/// The limit for concurrent lists including the slow ones. If this many are slow, the server is probably busy, and more
/// lists would overflow its queue.
const SLOW_LISTS_MAX: usize = 128;

/// Like [`LIST_WAIT_MAX`], for [`SLOW_LISTS_MAX`]. A busy server ends some list within this time, but kinds that hang
/// do not.
const SLOW_LIST_WAIT_MAX: Duration = Duration::from_millis(25);

/// Permission for one list, and for opening the watch that follows it.
pub(crate) struct ListPermit<'g> {
    _of_lists: Permit<'g>,
    _of_slow_lists: Permit<'g>,
}

/// Enforces a client's concurrency and rate limits. Closing the gate wakes all waiting threads.
pub(crate) struct Gate {
    requests: Limiter,
    /// Limits concurrent lists. A reflector holds its permit until its watch is open.
    lists: Limiter,
    slow_lists: Limiter,
    /// Held by the list that is next in line for a permit. Without this lock, all waiting lists would reach
    /// `LIST_WAIT_MAX` together and start at once.
    next_list: Mutex<()>,
    pub(crate) throttle: Throttle,
    /// `None` if the rate is not limited.
    pub(crate) rate: Option<RateLimit>,
    /// Dropped to close the gate.
    open: Mutex<Option<Sender<()>>>,
    /// The receiver for `open`. Dropping `open` disconnects the channel, which wakes all threads that wait on it.
    closed: Receiver<()>,
}

impl Gate {
    /// A `qps` of zero means that the rate is not limited. A `max_in_flight` or `burst` of zero is treated as one.
    pub(crate) fn new(max_in_flight: usize, qps: f32, burst: u32) -> Gate {
        let has_rate = qps > 0.0 && qps.is_finite();
        let (open, closed) = bounded(0);
        Gate {
            requests: bounded(max_in_flight.max(1)),
            lists: bounded(LISTS_MAX),
            slow_lists: bounded(SLOW_LISTS_MAX),
            next_list: Mutex::default(),
            throttle: Throttle::new(),
            rate: has_rate.then(|| RateLimit::new(qps, burst)),
            open: Mutex::new(Some(open)),
            closed,
        }
    }

    /// Waits until a request may be sent.
    pub(crate) fn acquire(&self) -> Result<Permit<'_>, Error> {
        let permit = self.wait(&self.requests, &never())?;
        if let Some(rate) = &self.rate {
            self.pause(rate.spend())?;
        }
        Ok(permit)
    }

    /// Like [`Gate::acquire`], but later requests wait for the rate limit in place of this one.
    pub(crate) fn acquire_in_advance(&self) -> Result<Permit<'_>, Error> {
        if let Some(rate) = &self.rate {
            rate.spend();
        }
        self.wait(&self.requests, &never())
    }

    /// Blocks until a list may start.
    pub(crate) fn acquire_list(&self) -> Result<ListPermit<'_>, Error> {
        let _next = self.next_list.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(ListPermit {
            _of_slow_lists: self.wait(&self.slow_lists, &after(SLOW_LIST_WAIT_MAX))?,
            _of_lists: self.wait(&self.lists, &after(LIST_WAIT_MAX))?,
        })
    }

    /// Blocks until `limiter` has a free slot. If `timeout` fires first, the permit is granted anyway.
    pub(crate) fn wait<'g>(
        &self,
        limiter: &'g Limiter,
        timeout: &Receiver<Instant>,
    ) -> Result<Permit<'g>, Error> {
        if self.is_closed() {
            return Err(Error::ShutDown);
        }
        // Usually a slot is free, and `select!` is much slower.
        if limiter.0.try_send(()).is_ok() {
            return Ok(Permit(limiter));
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn s3_slow_lists_lose_their_places() {
        let gate = Gate::new(1, 0.0, 0);
        let slow: Vec<ListPermit<'_>> = (0..LISTS_MAX + 7).map(|_| gate.acquire_list().unwrap()).collect();
        assert!(gate.lists.1.is_full());
        drop(gate.acquire_list());
        assert!(!gate.lists.1.is_full(), "fast lists no longer wait");
        drop(slow);
        assert!(gate.lists.1.is_empty());
    }

    #[test]
    fn s3_many_slow_lists_make_the_next_wait_longer() {
        let gate = Gate::new(1, 0.0, 0);
        let _slow: Vec<ListPermit<'_>> = (0..SLOW_LISTS_MAX).map(|_| gate.acquire_list().unwrap()).collect();
        let began = Instant::now();
        drop(gate.acquire_list());
        assert!(SLOW_LIST_WAIT_MAX <= began.elapsed());
        assert!(!gate.slow_lists.1.is_full(), "fast lists no longer wait");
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

//! Lets threads wait for one of the [`Seats`].

use std::marker::PhantomData;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use crate::limits::seats::Seats;

/// How often a waiting thread asks again. Nobody wakes it when a seat expires, or when the client shuts down.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// [`Seats`] that threads share. A thread has at most one seat.
#[derive(Debug)]
pub(crate) struct Throttle {
    seats: Mutex<Seats<Holder>>,
    start: Instant,
}

#[derive(Clone, Debug)]
struct Holder(Thread);

impl PartialEq for Holder {
    fn eq(&self, other: &Holder) -> bool {
        self.0.id() == other.0.id()
    }
}

/// Lets the requests of this thread pass the limit that a 429 has caused, until one of them is rejected itself. See
/// [`Client::wait_for_seat`](crate::Client::wait_for_seat).
#[derive(Debug)]
#[must_use]
pub struct Seat<'c> {
    /// `None` if the thread already had a seat.
    throttle: Option<&'c Throttle>,
    /// The seat belongs to a thread, so it must not be `Send`.
    thread: PhantomData<*const ()>,
}

impl Throttle {
    pub(crate) fn new() -> Throttle {
        Throttle { seats: Mutex::default(), start: Instant::now() }
    }

    /// Blocks until this thread has a seat. Returns `None` as soon as `should_give_up` returns true.
    pub(crate) fn wait(&self, should_give_up: impl Fn() -> bool) -> Option<Seat<'_>> {
        let holder = Holder(thread::current());
        let mut seats = self.seats();
        if seats.has_seat(&holder) {
            return Some(Seat { throttle: None, thread: PhantomData });
        }
        while !seats.take(&holder, self.start.elapsed()) {
            if should_give_up() {
                seats.leave(&holder);
                wake_first(&seats);
                return None;
            }
            drop(seats);
            thread::park_timeout(POLL_INTERVAL);
            seats = self.seats();
        }
        // More than one seat may have become free.
        wake_first(&seats);
        Some(Seat { throttle: Some(self), thread: PhantomData })
    }

    /// See [`Seats::served`]. A client that has had no rejection never calls `kind`.
    pub(crate) fn served(&self, kind: impl FnOnce() -> String) {
        let mut seats = self.seats();
        let now = self.start.elapsed();
        if seats.awaits_successes(now) {
            seats.served(&kind(), now);
        }
    }

    /// See [`Seats::rejected`].
    pub(crate) fn rejected(&self, kind: &str) {
        let mut seats = self.seats();
        seats.rejected(&Holder(thread::current()), kind, self.start.elapsed());
        wake_first(&seats);
    }

    fn seats(&self) -> MutexGuard<'_, Seats<Holder>> {
        self.seats.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn wake_first(seats: &Seats<Holder>) {
    if let Some(Holder(thread)) = seats.first_in_line() {
        thread.unpark();
    }
}

impl Drop for Seat<'_> {
    fn drop(&mut self) {
        if let Some(throttle) = self.throttle {
            let mut seats = throttle.seats();
            seats.leave(&Holder(thread::current()));
            wake_first(&seats);
        }
    }
}

//! The places for the writes of delete workers, and the objects that wait for one (F1).

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use gc_api::Target;
use gc_fair::WritePlaces;
use gc_graph::Uid;
use gc_threads::lock;

/// How long a worker waits for a place before it turns to other objects. Without a webhook, a place is free within
/// milliseconds, and waiting is cheaper than a second attempt.
const WAIT_MAX: Duration = Duration::from_millis(100);

/// [`WritePlaces`] that threads share.
#[derive(Debug)]
pub(crate) struct SharedPlaces {
    places: Mutex<WritePlaces<Uid>>,
    freed: Condvar,
}

/// A place that is taken until it is dropped.
pub(crate) struct Place<'a> {
    shared: &'a SharedPlaces,
    target: &'a Target,
    taken_at: Instant,
}

impl SharedPlaces {
    pub(crate) fn new(workers: usize) -> SharedPlaces {
        SharedPlaces { places: Mutex::new(WritePlaces::new(workers)), freed: Condvar::new() }
    }

    /// Takes a place for a write in the attempt at `object`. If none becomes free soon, the attempt must end, and
    /// [`SharedPlaces::next_waiting`] returns the object later.
    pub(crate) fn take_or_add_waiting<'a>(&'a self, target: &'a Target, object: &Uid) -> Option<Place<'a>> {
        let began = Instant::now();
        let mut places = lock(&self.places);
        while !places.take(target) {
            let Some(remaining) = WAIT_MAX.checked_sub(began.elapsed()) else {
                places.add_waiting(target, object.clone());
                return None;
            };
            places = self.freed.wait_timeout(places, remaining).unwrap_or_else(PoisonError::into_inner).0;
        }
        Some(Place { shared: self, target, taken_at: Instant::now() })
    }

    /// See [`WritePlaces::next_waiting`].
    pub(crate) fn next_waiting(&self) -> Option<Uid> {
        lock(&self.places).next_waiting()
    }

    pub(crate) fn retain_waiting(&self, is_kept: impl Fn(&Uid) -> bool) {
        lock(&self.places).retain_waiting(is_kept);
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        lock(&self.shared.places).release(self.target, self.taken_at.elapsed());
        // If the woken worker has another namespace and cannot use the place, the others find it at their timeout.
        self.shared.freed.notify_one();
    }
}

//! A condition variable that makes no system call if nobody waits. Each request gives several signals.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Condvar, MutexGuard, PoisonError};
use std::time::Duration;

#[derive(Debug, Default)]
pub(crate) struct Condition {
    condvar: Condvar,
    /// Changes only under the lock, so a thread that has held the lock since sees each waiter that its change concerns.
    waiters: AtomicUsize,
}

impl Condition {
    pub(crate) fn wait<'m, T>(&self, guard: MutexGuard<'m, T>, time_max: Duration) -> MutexGuard<'m, T> {
        self.waiters.fetch_add(1, Ordering::Relaxed);
        let (guard, _) = self.condvar.wait_timeout(guard, time_max).unwrap_or_else(PoisonError::into_inner);
        self.waiters.fetch_sub(1, Ordering::Relaxed);
        guard
    }

    pub(crate) fn notify_one(&self) {
        if self.has_waiters() {
            self.condvar.notify_one();
        }
    }

    pub(crate) fn notify_all(&self) {
        if self.has_waiters() {
            self.condvar.notify_all();
        }
    }

    fn has_waiters(&self) -> bool {
        0 < self.waiters.load(Ordering::Relaxed)
    }
}

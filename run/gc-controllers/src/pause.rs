//! Pauses the garbage collector's workers while the graph cannot be trusted (S4, S7).

use std::sync::{Condvar, Mutex};

use gc_threads::lock;

/// While the workers are paused, they begin no attempt and send no write.
#[derive(Debug, Default)]
pub(crate) struct Pause {
    is_paused: Mutex<bool>,
    resumed: Condvar,
}

impl Pause {
    /// Pauses the workers until [`Pause::end`] is called.
    pub(crate) fn begin(&self) {
        *lock(&self.is_paused) = true;
    }

    /// Lets the workers continue.
    pub(crate) fn end(&self) {
        *lock(&self.is_paused) = false;
        self.resumed.notify_all();
    }

    pub(crate) fn is_paused(&self) -> bool {
        *lock(&self.is_paused)
    }

    /// Blocks while the workers are paused.
    pub(crate) fn wait(&self) {
        drop(self.resumed.wait_while(lock(&self.is_paused), |is_paused| *is_paused));
    }
}

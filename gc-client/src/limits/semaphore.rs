//! A semaphore that a `select!` can wait for.

use crossbeam_channel::{Receiver, Sender};

/// A semaphore: a bounded channel with one message for each request or list in flight.
pub(crate) type Limiter = (Sender<()>, Receiver<()>);

/// A permit for one request or list, released on drop.
pub(crate) struct Permit<'g>(pub(crate) &'g Limiter);

impl Permit<'_> {
    /// Keeps the slot occupied. The caller frees it later, by receiving a message from the limiter.
    pub(crate) fn detach(self) {
        std::mem::forget(self);
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        // The channel can be empty, because `Gate::wait` adds no message for a permit that it grants on timeout.
        _ = self.0.1.try_recv();
    }
}

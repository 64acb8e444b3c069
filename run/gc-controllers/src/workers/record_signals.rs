//! How the workers and the thread that stores the orphan record wake each other (O4).

use std::sync::Condvar;

use crossbeam_channel::{Receiver, Sender, bounded};

#[derive(Debug)]
pub(crate) struct RecordSignals {
    /// Wakes the workers that wait, with the lock of the state, until the record has been read.
    pub changed: Condvar,
    /// Has a message if the record may need a request.
    pub woken: Receiver<()>,
    wake: Sender<()>,
}

impl RecordSignals {
    pub(super) fn new() -> RecordSignals {
        let (wake, woken) = bounded(1);
        RecordSignals { changed: Condvar::new(), woken, wake }
    }

    pub(crate) fn wake(&self) {
        // If the channel is full, a wakeup is already pending.
        _ = self.wake.try_send(());
    }
}

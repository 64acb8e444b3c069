//! Deduplicates concurrent reads of the same owner. An owner's dependents are queued together, so several workers need
//! the owner at once: one worker reads it, and the others wait for the result.

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Instant;

use gc_api::Target;
use gc_fair::LATE_AFTER;
use gc_threads::lock;

/// The reads that are in flight, at most one per worker.
#[derive(Debug, Default)]
pub(crate) struct Reads {
    in_flight: Mutex<Vec<(Target, Instant)>>,
    one_ended: Condvar,
}

/// Tells a worker whether to read an owner itself, or what happened to another worker's read.
#[derive(Debug)]
pub(crate) enum SharedRead<'r> {
    /// The caller must read the owner.
    Send(Reading<'r>),
    /// Another worker's read of the owner has just finished or failed.
    Ended,
    /// Another worker's read of the owner has been in flight for [`LATE_AFTER`] or longer.
    Late,
}

/// A guard for a read that other workers wait for. Drop it once the result is stored in `gc_core::State`, or the read
/// has failed.
#[derive(Debug)]
pub(crate) struct Reading<'r> {
    reads: &'r Reads,
    target: Target,
}

impl Reads {
    /// Registers a read of the owner `target`. If another worker is already reading it, blocks until that read ends,
    /// for at most [`LATE_AFTER`].
    pub(crate) fn begin(&self, target: &Target) -> SharedRead<'_> {
        let mut in_flight = lock(&self.in_flight);
        let mut has_waited = false;
        while let Some((_, since)) = in_flight.iter().find(|(read, _)| read == target) {
            let left = LATE_AFTER.saturating_sub(since.elapsed());
            if left.is_zero() {
                return SharedRead::Late;
            }
            has_waited = true;
            in_flight =
                self.one_ended.wait_timeout(in_flight, left).unwrap_or_else(PoisonError::into_inner).0;
        }
        if has_waited {
            return SharedRead::Ended;
        }
        in_flight.push((target.clone(), Instant::now()));
        SharedRead::Send(Reading { reads: self, target: target.clone() })
    }
}

impl Drop for Reading<'_> {
    fn drop(&mut self) {
        lock(&self.reads.in_flight).retain(|(target, _)| *target != self.target);
        self.reads.one_ended.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use gc_tests::experiment::config_maps;

    use super::*;

    fn owner(name: &str) -> Target {
        Target { resource: Arc::new(config_maps()), namespace: "ns".into(), name: name.into() }
    }

    #[test]
    fn d15_concurrent_reads_of_one_owner_are_shared() {
        let reads = Reads::default();
        let SharedRead::Send(reading) = reads.begin(&owner("a")) else { panic!("nobody reads it yet") };
        assert!(matches!(reads.begin(&owner("b")), SharedRead::Send(_)), "another owner is not waited for");
        std::thread::scope(|scope| {
            // Accept `Send` too, because a thread may start only after the read has ended.
            let wait = || matches!(reads.begin(&owner("a")), SharedRead::Ended | SharedRead::Send(_));
            let workers = [(); 3].map(|()| scope.spawn(wait));
            assert!(!workers.iter().any(|it| it.is_finished()), "while it is being read nobody goes on");
            drop(reading);
            assert_eq!(workers.map(|it| it.join().unwrap()), [true; 3]);
        });
        assert!(lock(&reads.in_flight).is_empty());
        assert!(matches!(reads.begin(&owner("a")), SharedRead::Send(_)));
    }

    #[test]
    fn f1_hanging_read_does_not_block_other_workers() {
        let reads = Reads::default();
        let _hangs = reads.begin(&owner("a"));
        assert!(matches!(reads.begin(&owner("a")), SharedRead::Late));
        let start = Instant::now();
        assert!(matches!(reads.begin(&owner("a")), SharedRead::Late));
        assert!(start.elapsed() < LATE_AFTER);
    }

    #[test]
    fn r7_read_can_be_repeated_after_a_panic() {
        let reads = Reads::default();
        let read = std::panic::catch_unwind(|| {
            let _reading = reads.begin(&owner("a"));
            panic!("for the test");
        });
        assert!(read.is_err() && matches!(reads.begin(&owner("a")), SharedRead::Send(_)));
    }
}

//! The additional threads for releases that each wait for a hanging webhook (F1).

use std::sync::Mutex;

use gc_threads::lock;

use crate::open_files;

/// The number of threads that are not in use.
#[derive(Debug)]
pub(super) struct ReleaseThreads(Mutex<usize>);

/// Dropping this value gives the threads back.
pub(super) struct TakenThreads<'a> {
    pool: &'a ReleaseThreads,
    pub count: usize,
}

impl ReleaseThreads {
    pub(super) fn new(workers: usize) -> ReleaseThreads {
        ReleaseThreads(Mutex::new(open_files::for_slow_releases(open_files::limit(), workers)))
    }

    /// Takes up to `wanted` threads. `None` if all are in use.
    pub(super) fn take(&self, wanted: usize) -> Option<TakenThreads<'_>> {
        let mut free = lock(&self.0);
        let count = wanted.min(*free);
        *free -= count;
        (0 < count).then(|| TakenThreads { pool: self, count })
    }
}

impl Drop for TakenThreads<'_> {
    fn drop(&mut self) {
        *lock(&self.pool.0) += self.count;
    }
}

//! A parallel map over a range of indexes.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use crate::failure::{Doing, Failure};
use crate::interrupt;

/// Calls `work` for each index in `0..count`, on up to `threads` threads. Returns the results in order.
pub fn in_parallel<T: Send>(
    threads: usize,
    count: usize,
    work: impl Fn(usize) -> Result<T, Failure> + Sync,
) -> Result<Vec<T>, Failure> {
    let (next, failed) = (AtomicUsize::new(0), AtomicBool::new(false));
    let run = || -> Result<Vec<(usize, T)>, Failure> {
        let mut done = Vec::new();
        loop {
            let n = next.fetch_add(1, Ordering::Relaxed);
            if n >= count || failed.load(Ordering::Relaxed) {
                return Ok(done);
            }
            interrupt::check()?;
            match work(n) {
                Ok(outcome) => done.push((n, outcome)),
                Err(failure) => {
                    failed.store(true, Ordering::Relaxed);
                    return Err(failure);
                }
            }
        }
    };
    let outcomes = thread::scope(|scope| -> Result<Vec<(usize, T)>, Failure> {
        let mut handles = Vec::new();
        for number in 0..threads.min(count) {
            let builder = thread::Builder::new().name(format!("worker-{number}"));
            handles.push(builder.spawn_scoped(scope, run).doing(|| "cannot start a thread".into())?);
        }
        let mut all = Vec::with_capacity(count);
        for handle in handles {
            all.extend(handle.join().unwrap_or_else(|_| Err(Failure::new("a thread has panicked")))?);
        }
        Ok(all)
    });
    let mut outcomes = outcomes?;
    outcomes.sort_unstable_by_key(|(n, _)| *n);
    Ok(outcomes.into_iter().map(|(_, outcome)| outcome).collect())
}

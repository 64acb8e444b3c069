//! Starts and joins threads, and runs work in parallel.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle, Scope, ScopedJoinHandle};

use crate::failure::{Doing, Failure, Result};
use crate::interrupt;

/// Calls `work` for each index in `0..count`, on up to `threads` threads. Returns the results in order.
pub fn in_parallel<T: Send>(
    threads: usize,
    count: usize,
    work: impl Fn(usize) -> Result<T> + Sync,
) -> Result<Vec<T>> {
    let (next, failed) = (AtomicUsize::new(0), AtomicBool::new(false));
    let run = || -> Result<Vec<(usize, T)>> {
        let mut done = Vec::new();
        loop {
            let n = next.fetch_add(1, Ordering::Relaxed);
            if n >= count || failed.load(Ordering::Relaxed) {
                return Ok(done);
            }
            interrupt::check()?;
            done.push((n, work(n).inspect_err(|_| failed.store(true, Ordering::Relaxed))?));
        }
    };
    let mut outcomes = Vec::with_capacity(count);
    thread::scope(|scope| -> Result<()> {
        let start = |number| spawn_scoped(scope, &format!("worker-{number}"), run);
        for worker in (0..threads.min(count)).map(start).collect::<Result<Vec<_>>>()? {
            outcomes.extend(join(worker)??);
        }
        Ok(())
    })?;
    outcomes.sort_unstable_by_key(|(n, _)| *n);
    Ok(outcomes.into_iter().map(|(_, outcome)| outcome).collect())
}

/// Runs `work` once per CPU, in parallel.
pub fn on_each_cpu(work: impl Fn() + Sync) {
    thread::scope(|scope| {
        for _ in 1..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(&work);
        }
        work();
    });
}

pub fn spawn<T: Send + 'static>(
    name: &str,
    run: impl FnOnce() -> T + Send + 'static,
) -> Result<JoinHandle<T>> {
    thread::Builder::new().name(name.into()).spawn(run).doing(|| "cannot start a thread".into())
}

pub fn spawn_scoped<'scope, T: Send + 'scope>(
    scope: &'scope Scope<'scope, '_>,
    name: &str,
    run: impl FnOnce() -> T + Send + 'scope,
) -> Result<ScopedJoinHandle<'scope, T>> {
    thread::Builder::new().name(name.into()).spawn_scoped(scope, run).doing(|| "cannot start a thread".into())
}

pub fn join<T>(thread: ScopedJoinHandle<'_, T>) -> Result<T> {
    thread.join().map_err(|_| Failure::new("a thread has panicked"))
}

/// Locks `mutex` even if it is poisoned. The thread that panicked has already printed its message.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

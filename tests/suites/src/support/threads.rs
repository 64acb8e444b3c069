//! Starts and joins threads, and runs work in parallel.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle, Scope, ScopedJoinHandle};

pub use gc_threads::lock;

use crate::support::failure::{Doing, Failure, Result};
use crate::support::interrupt;

/// The default of the standard library.
const STACK_BYTES: usize = 2 << 20;

/// Calls `work` for each index in `0..count`, on up to `threads` threads. Returns the results in order, or
/// stops at the first failure.
pub fn in_parallel<T: Send>(
    threads: usize,
    count: usize,
    work: impl Fn(usize) -> Result<T> + Sync,
) -> Result<Vec<T>> {
    let (has_failed, outcomes) = (AtomicBool::new(false), Mutex::new(BTreeMap::new()));
    gc_threads::for_each_in_parallel(0..count, threads, "worker", STACK_BYTES, |index| {
        if !has_failed.load(Ordering::Relaxed) {
            let outcome = interrupt::check().and_then(|()| work(index));
            has_failed.fetch_or(outcome.is_err(), Ordering::Relaxed);
            lock(&outcomes).insert(index, outcome);
        }
    });
    std::mem::take(&mut *lock(&outcomes)).into_values().collect()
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

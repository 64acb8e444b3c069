//! Sends requests in parallel.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::{panic, thread};

use gc_threads::{for_each_in_parallel, lock};

/// The maximum number of concurrent requests, if these can be large lists or a long stream of writes.
const THREADS: usize = 16;
/// The same for requests about single objects, whose time is mostly the round trip.
pub(crate) const SMALL_REQUESTS_MAX: usize = 32;
/// The stack size of a thread that sends requests. It is Rust's default, because these threads parse whole objects.
const STACK_BYTES: usize = 2 << 20;

/// Calls `handle` for each item, on up to `THREADS` threads.
pub(crate) fn send_in_parallel<T: Send>(items: Vec<T>, handle: impl Fn(T) + Sync) {
    for_each_in_parallel(items.into_iter(), THREADS, "request", STACK_BYTES, handle);
}

/// Like [`send_in_parallel`], for small requests, such as the patches that race with a provisioner.
pub(crate) fn send_urgently<T: Send>(items: Vec<T>, handle: impl Fn(T) + Sync) {
    for_each_in_parallel(items.into_iter(), SMALL_REQUESTS_MAX, "request", STACK_BYTES, handle);
}

/// Like [`send_urgently`], and returns the results in the order of `items`.
pub(crate) fn map_in_parallel<T: Send, R: Send>(items: Vec<T>, handle: impl Fn(T) -> R + Sync) -> Vec<R> {
    let results = Mutex::new(BTreeMap::new());
    send_urgently(items.into_iter().enumerate().collect(), |(index, item)| {
        let result = handle(item);
        lock(&results).insert(index, result);
    });
    std::mem::take(&mut *lock(&results)).into_values().collect()
}

/// Runs two independent reads at once.
pub(crate) fn both<A: Send, B>(first: impl Fn() -> A + Sync, second: impl FnOnce() -> B) -> (A, B) {
    thread::scope(|threads| {
        let builder = thread::Builder::new().name("request".into()).stack_size(STACK_BYTES);
        let running = builder.spawn_scoped(threads, &first);
        let of_second = second();
        let of_first = match running {
            // If the thread has panicked, so does the caller, as with any scoped thread.
            Ok(running) => running.join().unwrap_or_else(|cause| panic::resume_unwind(cause)),
            Err(_) => first(),
        };
        (of_first, of_second)
    })
}

/// The results of reads that many threads need. Each is read once, by the first thread that asks for it.
pub(crate) struct SharedReads<T>(Mutex<BTreeMap<String, Arc<OnceLock<Arc<T>>>>>);

impl<T> SharedReads<T> {
    pub(crate) fn new() -> SharedReads<T> {
        SharedReads(Mutex::default())
    }

    pub(crate) fn get(&self, key: &str, read: impl FnOnce() -> T) -> Arc<T> {
        let result = Arc::clone(lock(&self.0).entry(key.into()).or_default());
        Arc::clone(result.get_or_init(|| Arc::new(read())))
    }
}

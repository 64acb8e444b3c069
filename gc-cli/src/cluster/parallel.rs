//! Sends requests in parallel.

use std::collections::BTreeMap;
use std::sync::Mutex;

use gc_threads::{for_each_in_parallel, lock};

/// The maximum number of concurrent requests, if these can be large lists or a long stream of writes.
const THREADS: usize = 8;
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

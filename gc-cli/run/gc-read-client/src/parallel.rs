//! Sends requests in parallel. Calls inside other calls share the threads of the outermost one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread::{self, Builder, Scope};

use gc_threads::lock;

/// How many requests a command has in flight. The client sends fewer while the server answers 429.
pub const REQUESTS_MAX: usize = 32;
/// The stack size of a thread that sends requests. It is Rust's default, because these threads parse whole objects.
const STACK_BYTES: usize = 2 << 20;

thread_local! {
    /// How many more threads the outermost call may start. `None` outside of a call.
    static SPARE_THREADS: RefCell<Option<Arc<AtomicUsize>>> = const { RefCell::new(None) };
}

/// Calls `handle` for each item, and returns the results in the order of `items`.
pub fn map_in_parallel<T: Send, R: Send>(items: Vec<T>, handle: impl Fn(T) -> R + Sync) -> Vec<R> {
    let mut items = Vec::from_iter(items.into_iter().enumerate());
    gc_threads::schedule(&mut items);
    let items = Mutex::new(items.into_iter());
    let results = Mutex::new(BTreeMap::new());
    let handle_next = || {
        let (index, item) = lock(&items).next()?;
        let result = handle(item);
        lock(&results).insert(index, result);
        Some(())
    };
    let work = || while handle_next().is_some() {};
    with_threads(|threads| {
        // Other calls free their threads over time, so this one asks again before each item.
        loop {
            let left = lock(&items).len();
            for _ in 1..left {
                if !start(threads, &work) {
                    break;
                }
            }
            if handle_next().is_none() {
                return;
            }
        }
    });
    std::mem::take(&mut *lock(&results)).into_values().collect()
}

/// Runs two independent reads at once. `second` stays on this thread.
pub fn both<A: Send, B>(first: impl Fn() -> A + Sync, second: impl FnOnce() -> B) -> (A, B) {
    let of_first = Mutex::new(None);
    let work = || *lock(&of_first) = Some(first());
    let of_second = with_threads(|threads| {
        start(threads, &work);
        second()
    });
    (lock(&of_first).take().unwrap_or_else(&first), of_second)
}

fn with_threads<'e, R>(run: impl for<'s> FnOnce(&'s Scope<'s, 'e>) -> R) -> R {
    let outer = SPARE_THREADS.with_borrow(Clone::clone);
    SPARE_THREADS.set(outer.clone().or_else(|| Some(Arc::new(AtomicUsize::new(REQUESTS_MAX - 1)))));
    let result = thread::scope(run);
    SPARE_THREADS.set(outer);
    result
}

/// Runs `work` on a spare thread. Returns whether there is one.
fn start<'s>(threads: &'s Scope<'s, '_>, work: &'s (dyn Fn() + Sync)) -> bool {
    if gc_threads::is_simulated() {
        return false;
    }
    let Some(spare) = SPARE_THREADS.with_borrow(Clone::clone) else { return false };
    if spare.try_update(Ordering::Relaxed, Ordering::Relaxed, |count| count.checked_sub(1)).is_err() {
        return false;
    }
    let builder = Builder::new().name("request".into()).stack_size(STACK_BYTES);
    let started = builder.spawn_scoped(threads, move || {
        SPARE_THREADS.set(Some(Arc::clone(&spare)));
        work();
        spare.fetch_add(1, Ordering::Relaxed);
    });
    started.is_ok()
}

/// The results of reads that many threads need. Each is read once, by the first thread that asks for it.
pub struct SharedReads<T>(Mutex<BTreeMap<String, Arc<OnceLock<Arc<T>>>>>);

impl<T> Default for SharedReads<T> {
    fn default() -> SharedReads<T> {
        SharedReads(Mutex::default())
    }
}

impl<T> SharedReads<T> {
    /// The result for `key`. Calls `read` unless another thread has done so.
    pub fn get(&self, key: &str, read: impl FnOnce() -> T) -> Arc<T> {
        let result = Arc::clone(lock(&self.0).entry(key.into()).or_default());
        Arc::clone(result.get_or_init(|| Arc::new(read())))
    }
}

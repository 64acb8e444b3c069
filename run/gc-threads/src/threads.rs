//! Spawns and joins threads, and locks mutexes.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{Builder, JoinHandle, Scope, ScopedJoinHandle};
use std::time::{Duration, Instant};

use log::warn;

use crate::error::ThreadError;
use crate::simulation::is_simulated;

/// The stack size of the threads that this crate and the HTTP servers start. It is small, because there can be
/// thousands of threads.
pub const STACK_BYTES: usize = 512 << 10;

/// Starts a thread.
///
/// # Errors
///
/// The system cannot start another thread.
pub fn spawn(name: &str, body: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>, ThreadError> {
    // Without the box, the standard library would keep several copies of the closure on the new thread's stack.
    let body: Box<dyn FnOnce() + Send> = Box::new(body);
    let thread = Builder::new().name(name.to_owned()).stack_size(STACK_BYTES).spawn(body);
    thread.map_err(|error| ThreadError::cannot_start(name, &error))
}

/// Maps `work` over the items on at most `threads` threads, including the caller's. The results are unordered.
pub fn in_parallel<T: Sync, R: Send>(
    items: &[T],
    threads: usize,
    name: &str,
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let results = Mutex::new(Vec::with_capacity(items.len()));
    for_each_in_parallel(items.iter(), threads, name, STACK_BYTES, |item| {
        let result = work(item);
        lock(&results).push(result);
    });
    results.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Calls `work` for each item on at most `threads` threads, including the caller's. Each new thread has a stack of
/// `stack_bytes`. A panic in `work` reaches the caller when all threads have ended.
pub fn for_each_in_parallel<T>(
    items: impl ExactSizeIterator<Item = T> + Send,
    threads: usize,
    name: &str,
    stack_bytes: usize,
    work: impl Fn(T) + Sync,
) {
    let threads = if is_simulated() { 1 } else { threads.min(items.len()) };
    let items = Mutex::new(items);
    let worker = || {
        loop {
            // With `while let`, the lock would be held during the work.
            let Some(item) = lock(&items).next() else { return };
            work(item);
        }
    };
    std::thread::scope(|scope| {
        for i in 1..threads {
            // If a thread cannot be started, the others process its items.
            let thread = Builder::new().name(format!("{name}-{i}")).stack_size(stack_bytes);
            let _ = thread.spawn_scoped(scope, worker);
        }
        worker();
    });
}

/// Optional work that runs beside the caller, on a thread with Rust's default stack size.
pub struct Task<'scope, R>(TaskState<'scope, R>);

enum TaskState<'scope, R> {
    Running(ScopedJoinHandle<'scope, R>),
    Done(R),
    NotStarted,
}

impl<'scope, R: Send + 'scope> Task<'scope, R> {
    /// Starts `work`. In a [simulation](crate::simulate), it has ended when this returns.
    pub fn start(
        scope: &'scope Scope<'scope, '_>,
        name: &str,
        work: impl FnOnce() -> R + Send + 'scope,
    ) -> Task<'scope, R> {
        if is_simulated() {
            return Task(TaskState::Done(work()));
        }
        let thread = Builder::new().name(name.to_owned()).spawn_scoped(scope, work);
        Task(thread.map_or(TaskState::NotStarted, TaskState::Running))
    }

    /// Waits for the result. `None` if the thread could not be started, or has panicked.
    pub fn join(self) -> Option<R> {
        match self.0 {
            TaskState::Running(thread) => thread.join().ok(),
            TaskState::Done(result) => Some(result),
            TaskState::NotStarted => None,
        }
    }
}

/// Locks a mutex and ignores poisoning, so that the other threads continue after a panic. This is safe because each
/// change leaves the shared data consistent.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The name of the first thread that has ended.
pub fn first_ended<'t>(threads: impl IntoIterator<Item = &'t JoinHandle<()>>) -> Option<String> {
    let ended = threads.into_iter().find(|thread| thread.is_finished())?;
    Some(ended.thread().name().unwrap_or("without a name").to_owned())
}

/// Waits until these threads have ended, or until the deadline.
pub fn wait_for(threads: &[JoinHandle<()>], deadline: Instant) {
    while threads.iter().any(|thread| !thread.is_finished()) && Instant::now() < deadline {
        std::thread::park_timeout(Duration::from_millis(5));
    }
}

/// Joins the threads that end before the deadline. The others are detached, with a warning.
pub fn join_within(threads: Vec<JoinHandle<()>>, deadline: Instant) {
    wait_for(&threads, deadline);
    let (ended, hanging): (Vec<_>, Vec<_>) = threads.into_iter().partition(JoinHandle::is_finished);
    for thread in ended {
        // A panic in the thread was already logged.
        let _ = thread.join();
    }
    if !hanging.is_empty() {
        // A thread can be stuck in an uninterruptible call, such as a DNS query. Abandoning it is safe, because it
        // sends no more writes.
        warn!("{} threads did not end in time and end with the process", hanging.len());
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn r8_a_thread_that_panicked_is_found() {
        let (keep_alive, waits) = mpsc::channel::<()>();
        let lives = spawn("lives", move || _ = waits.recv()).unwrap();
        let panics = spawn("discovery", || panic!("on purpose")).unwrap();
        wait_for(std::slice::from_ref(&panics), Instant::now() + Duration::from_secs(60));
        assert_eq!(first_ended([&lives]), None);
        assert_eq!(first_ended([&lives, &panics]).as_deref(), Some("discovery"));
        drop(keep_alive);
    }
}

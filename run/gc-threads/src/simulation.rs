//! A clock and an order of parallel work that a test can take over, so that its run does not depend on the machine.
//!
//! Outside of [`simulate`], everything here does what the standard library does.

use std::cell::RefCell;
use std::ops::Add;
use std::rc::Rc;
use std::sync::LazyLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Stands in for the operating system's clock and scheduler.
pub trait Scheduler {
    /// The time since the Unix epoch. It must never go back.
    fn now(&self) -> Duration;
    /// Lets this much time pass.
    fn sleep(&self, duration: Duration);
    /// Chooses which of `count` waiting tasks runs next. The result must be less than `count`.
    fn choose(&self, count: usize) -> usize;
}

thread_local! {
    static SCHEDULER: RefCell<Option<Rc<dyn Scheduler>>> = const { RefCell::new(None) };
}

/// Puts the earlier scheduler back, also after a panic.
struct Guard(Option<Rc<dyn Scheduler>>);

impl Drop for Guard {
    fn drop(&mut self) {
        SCHEDULER.set(self.0.take());
    }
}

/// Calls `run` with `scheduler` as the clock of this thread. Parallel work stays on this thread meanwhile.
pub fn simulate<R>(scheduler: Rc<dyn Scheduler>, run: impl FnOnce() -> R) -> R {
    let _guard = Guard(SCHEDULER.replace(Some(scheduler)));
    run()
}

fn scheduler() -> Option<Rc<dyn Scheduler>> {
    SCHEDULER.with_borrow(Clone::clone)
}

/// Whether this thread is in [`simulate`], and so must start no other thread that sends requests or reads the clock.
pub fn is_simulated() -> bool {
    scheduler().is_some()
}

/// In a simulation, puts parallel `tasks` into the order in which they run.
pub fn schedule<T>(tasks: &mut [T]) {
    let Some(scheduler) = scheduler() else { return };
    // A Fisher-Yates shuffle.
    for count in (2..=tasks.len()).rev() {
        tasks.swap(count - 1, scheduler.choose(count) % count);
    }
}

/// Like [`std::thread::sleep`].
pub fn sleep(duration: Duration) {
    match scheduler() {
        Some(scheduler) => scheduler.sleep(duration),
        None => std::thread::sleep(duration),
    }
}

/// The time since the Unix epoch.
pub fn unix_time() -> Duration {
    match scheduler() {
        Some(scheduler) => scheduler.now(),
        None => SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default(),
    }
}

/// Like [`std::time::Instant`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instant(Duration);

impl Instant {
    /// The present time.
    pub fn now() -> Instant {
        static ORIGIN: LazyLock<std::time::Instant> = LazyLock::new(std::time::Instant::now);
        Instant(scheduler().map_or_else(|| ORIGIN.elapsed(), |scheduler| scheduler.now()))
    }

    /// The time that has passed since this instant.
    pub fn elapsed(self) -> Duration {
        Instant::now().0.saturating_sub(self.0)
    }
}

impl Add<Duration> for Instant {
    type Output = Instant;

    fn add(self, duration: Duration) -> Instant {
        Instant(self.0.saturating_add(duration))
    }
}

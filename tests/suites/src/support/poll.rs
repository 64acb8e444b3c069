//! Waits for a condition, with a deadline.

use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use crate::support::failure::{Failure, Result};
use crate::support::interrupt;

/// The first pause between two checks. It is short, because most conditions become true within milliseconds.
const FIRST_PAUSE: Duration = Duration::from_millis(5);
/// The longest pause between two checks: long enough to use little CPU, and short enough to add no noticeable delay.
const LONGEST_PAUSE: Duration = Duration::from_millis(100);

/// A wait says this often what it waits for.
const REPORT_INTERVAL: Duration = Duration::from_secs(60);
/// How many characters of the state that line has.
const REPORTED_CHARS_MAX: usize = 400;

/// Multiplies the deadlines and the longest pauses of [`eventually`].
static SLOWDOWN: AtomicU32 = AtomicU32::new(1);

/// From now on, this process waits `factor` times as long for each condition, and checks it less often.
pub fn slow_down(factor: u32) {
    SLOWDOWN.store(factor, Ordering::Relaxed);
}

/// The result of one check.
pub enum Poll<T> {
    /// The condition is true.
    Done(T),
    /// The condition is not true yet. The text describes the current state, and appears in the timeout error.
    NotYet(String),
}

impl Poll<()> {
    /// `Done` if `result` is `Ok`, otherwise `NotYet` with the error message.
    pub fn done_if_ok<T>(result: Result<T>) -> Poll<()> {
        result.map_or_else(|failure| Poll::NotYet(failure.to_string()), |_| Poll::Done(()))
    }
}

/// Calls `look` with exponential back-off until it returns `Poll::Done`. Fails if `look` fails, or after `deadline`.
/// `what` describes the condition in the timeout error.
pub fn eventually<T>(what: &str, deadline: Duration, look: impl FnMut() -> Result<Poll<T>>) -> Result<T> {
    eventually_to(LONGEST_PAUSE, what, deadline, look)
}

/// Like [`eventually`], but pauses at most `longest_pause` between checks. A short pause gives a more precise result to
/// callers that measure how long the wait takes.
pub fn eventually_to<T>(
    longest_pause: Duration,
    what: &str,
    deadline: Duration,
    mut look: impl FnMut() -> Result<Poll<T>>,
) -> Result<T> {
    let slowdown = SLOWDOWN.load(Ordering::Relaxed);
    let deadline = deadline.saturating_mul(slowdown);
    let longest_pause = longest_pause.saturating_mul(slowdown);
    let start = Instant::now();
    let mut pause = FIRST_PAUSE;
    let mut next_report = REPORT_INTERVAL;
    loop {
        interrupt::check()?;
        match look()? {
            Poll::Done(value) => return Ok(value),
            Poll::NotYet(state) if start.elapsed() >= deadline => {
                let waited_s = deadline.as_secs();
                return Err(Failure::new(format!("not within {waited_s} s: {what}; last seen: {state}")));
            }
            Poll::NotYet(state) if start.elapsed() >= next_report => {
                let waited_s = start.elapsed().as_secs();
                eprintln!("waiting for {waited_s} s until {what}; last seen: {state:.REPORTED_CHARS_MAX$}");
                next_report = start.elapsed() + REPORT_INTERVAL;
            }
            Poll::NotYet(_) => thread::sleep(pause),
        }
        pause = (pause * 2).min(longest_pause);
    }
}

/// Repeats `request` every `interval` until it succeeds. After `deadline`, returns its last error.
pub fn retry<T>(interval: Duration, deadline: Duration, mut request: impl FnMut() -> Result<T>) -> Result<T> {
    let start = Instant::now();
    loop {
        interrupt::check()?;
        match request() {
            Err(_) if start.elapsed() <= deadline => thread::sleep(interval),
            result => return result,
        }
    }
}

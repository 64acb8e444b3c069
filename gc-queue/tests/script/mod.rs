//! A text format for tests: a script of queue operations and its trace.
//!
//! Each line has one operation: `add ITEM`, `after ITEM TIME`, `limited ITEM`, `reschedule ITEM TIME`, `get`,
//! `done ITEM`, `forget ITEM`, `requeues ITEM`, `shut down`, and `+TIME`, which lets time pass. A TIME is a number with
//! the unit `ms`, `s` or `h`.
//!
//! Each line also contains the expected trace: the time after the operation, the operation's result, and the state of
//! the queue. `r`, `w` and `p` count the items that are ready, waiting and being processed, and `next` is the time at
//! which the next item is ready. `UPDATE_EXPECT=1 cargo test` writes everything except the operations.
#![expect(clippy::panic, clippy::unwrap_used, reason = "a script that is wrong fails its test")]

use std::fmt::Write;
use std::time::Duration;

use expect_test::Expect;
use gc_queue::{Limit, RateLimiter, WorkQueue};

/// Runs the script on a queue with an exponential back-off from 1 ms to 1 s, and compares the resulting trace with the
/// one in the script.
pub fn check(expected: &Expect) {
    let limit = Limit::Exponential { base: Duration::from_millis(1), max: Duration::from_secs(1) };
    check_with(RateLimiter::new(limit), expected);
}

/// Like [`check`], for a queue with this rate limiter.
pub fn check_with(rate_limiter: RateLimiter, expected: &Expect) {
    let mut queue = WorkQueue::new(rate_limiter);
    let mut now = Duration::ZERO;
    let mut trace = String::new();
    for line in expected.data().lines().map(str::trim).filter(|line| !line.is_empty()) {
        // The operation follows the time column, which is eight characters wide.
        let line = line.get(8..).unwrap_or(line).trim_start().split("  ").next().unwrap_or_default();
        let answer = run(&mut queue, &mut now, line);
        let next = queue.next_ready(now).map_or("never".to_owned(), |next| format!("{next:?}"));
        let state =
            format!("r{} w{} p{} next {next}", queue.len(), queue.waiting_len(), queue.processing_len());
        writeln!(trace, "{:<8} {line:<20} {answer:<16} {state}", format!("{now:?}")).unwrap();
    }
    expected.assert_eq(&trace);
}

fn run(queue: &mut WorkQueue<String>, now: &mut Duration, line: &str) -> String {
    let words: Vec<&str> = line.split_whitespace().collect();
    let own = |item: &str| item.to_owned();
    match words[..] {
        ["add", item] => _ = queue.add(*now, own(item)),
        ["after", item, delay] => _ = queue.add_after(*now, own(item), time(delay)),
        ["limited", item] => _ = queue.add_rate_limited(*now, own(item)),
        ["reschedule", item, delay] => _ = queue.reschedule_after(*now, own(item), time(delay)),
        ["get"] => {
            let nothing = if queue.is_shutting_down() { "shut down" } else { "nothing" };
            return queue.get(*now).unwrap_or(own(nothing));
        }
        ["done", item] if queue.done(*now, &own(item)) => {}
        ["done", _] => return own("not processing"),
        ["forget", item] => queue.forget(&own(item)),
        ["requeues", item] => return queue.num_requeues(&own(item)).to_string(),
        ["shut", "down"] => queue.shut_down(),
        [passing] if passing.starts_with('+') => *now += time(&passing[1..]),
        _ => panic!("not an operation: {line}"),
    }
    String::new()
}

fn time(text: &str) -> Duration {
    let digits = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let number: u64 = text[..digits].parse().unwrap_or_else(|_| panic!("not a time: {text}"));
    match &text[digits..] {
        "ms" => Duration::from_millis(number),
        "s" => Duration::from_secs(number),
        "h" => Duration::from_secs(3600 * number),
        _ => panic!("not a time: {text}"),
    }
}

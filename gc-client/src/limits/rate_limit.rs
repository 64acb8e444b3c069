//! The rate limit for requests.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

use crossbeam_channel::bounded;

use crate::limits::semaphore::Limiter;

/// The tokens that are reserved for new work take at most this many seconds of the rate, or are one token.
const NEW_WORK_SECONDS: f32 = 0.5;
/// New work lets other requests go first for the time of this many tokens. Without a bound, a long task that always has
/// a request waiting would keep all new work from starting.
const YIELDED_TOKENS_MAX: f64 = 8.0;
/// Bounds the memory of `RateLimit::turns`. No program has more threads that send requests.
const TURNS_MAX: u32 = 10_000;

/// A token bucket, and the tokens that threads have taken from it in advance.
pub(crate) struct RateLimit {
    state: Mutex<State>,
    /// Has a message for each token of `Client::wait_for_turn` that has not been spent or dropped.
    pub(crate) turns: Limiter,
}

struct State {
    bucket: TokenBucket,
    held: Vec<HeldToken>,
}

/// The state of a `RateToken` that has not been spent.
struct HeldToken {
    thread: ThreadId,
    asked_at: Instant,
    is_turn: bool,
}

impl RateLimit {
    pub(crate) fn new(qps: f32, burst: u32) -> RateLimit {
        // With more turns than `burst`, threads would wait for tokens that other threads are about to give back.
        let turns = ((qps * NEW_WORK_SECONDS) as u32).min(burst).clamp(1, TURNS_MAX);
        let state = State { bucket: TokenBucket::new(qps, burst, Instant::now()), held: Vec::new() };
        RateLimit { state: Mutex::new(state), turns: bounded(turns as usize) }
    }

    /// Spends this thread's token, or else one from the bucket. Returns how long the request must wait.
    pub(crate) fn spend(&self) -> Duration {
        let mut state = self.state();
        if self.remove_held(&mut state) { Duration::ZERO } else { state.bucket.reserve(Instant::now()) }
    }

    /// Reserves a token for this thread's next request. Returns how long it takes until the token is available.
    pub(crate) fn hold(&self, asked_at: Instant, is_turn: bool) -> Duration {
        let mut state = self.state();
        state.held.push(HeldToken { thread: thread::current().id(), asked_at, is_turn });
        state.bucket.reserve(Instant::now())
    }

    /// Returns this thread's token to the bucket, unless it was spent.
    pub(crate) fn give_back(&self) {
        let mut state = self.state();
        if self.remove_held(&mut state) {
            state.bucket.give_back();
        }
    }

    /// When this thread asked for the token that it holds.
    pub(crate) fn asked_at(&self) -> Option<Instant> {
        let thread = thread::current().id();
        self.state().held.iter().find(|token| token.thread == thread).map(|token| token.asked_at)
    }

    /// How long it takes until there is a token that nobody has reserved.
    pub(crate) fn next_token_in(&self) -> Duration {
        self.state().bucket.next_token_in(Instant::now())
    }

    /// How long new work lets other requests go first.
    pub(crate) fn longest_yield(&self) -> Duration {
        self.state().bucket.time_for(YIELDED_TOKENS_MAX)
    }

    /// Removes this thread's token, and returns whether there was one.
    fn remove_held(&self, state: &mut State) -> bool {
        let thread = thread::current().id();
        let Some(place) = state.held.iter().position(|token| token.thread == thread) else { return false };
        if state.held.swap_remove(place).is_turn {
            _ = self.turns.1.try_recv();
        }
        true
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A token bucket as in client-go: `burst` requests at once, then `qps` per second. Requests reserve their token in
/// order, so none of them starves.
struct TokenBucket {
    qps: f64,
    burst: f64,
    /// The available tokens. The number is negative while requests wait for tokens that they have reserved.
    tokens: f64,
    updated: Instant,
}

impl TokenBucket {
    fn new(qps: f32, burst: u32, now: Instant) -> TokenBucket {
        let burst = f64::from(burst.max(1));
        TokenBucket { qps: f64::from(qps), burst, tokens: burst, updated: now }
    }

    /// Reserves one token, and returns how long the caller must wait until that token is available.
    fn reserve(&mut self, now: Instant) -> Duration {
        let wait = self.next_token_in(now);
        self.tokens -= 1.0;
        wait
    }

    /// How long it takes until there is a token that nobody has reserved.
    fn next_token_in(&mut self, now: Instant) -> Duration {
        let elapsed_s = now.saturating_duration_since(self.updated).as_secs_f64();
        self.updated = self.updated.max(now);
        self.tokens = (self.tokens + elapsed_s * self.qps).min(self.burst);
        self.time_for((1.0 - self.tokens).max(0.0))
    }

    fn time_for(&self, tokens: f64) -> Duration {
        Duration::try_from_secs_f64(tokens / self.qps).unwrap_or(Duration::MAX)
    }

    /// Returns a reserved token. The next `reserve` applies the limit of `burst`.
    fn give_back(&mut self) {
        self.tokens += 1.0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Client, Config, Options};

    #[test]
    fn r1_token_bucket_allows_burst_then_rate() {
        let start = Instant::now();
        let mut bucket = TokenBucket::new(10.0, 3, start);
        let waits_ms: Vec<u128> = (0..5).map(|_| bucket.reserve(start).as_millis()).collect();
        assert_eq!(waits_ms, [0, 0, 0, 100, 200]);
        // After a long pause, the bucket must refill only up to `burst` tokens.
        let later = start + Duration::from_secs(60);
        let waits_ms: Vec<u128> = (0..4).map(|_| bucket.reserve(later).as_millis()).collect();
        assert_eq!(waits_ms, [0, 0, 0, 100]);
    }

    #[test]
    fn r1_token_bucket_survives_frozen_clock_and_tiny_rate() {
        let start = Instant::now() + Duration::from_secs(1);
        let mut bucket = TokenBucket::new(f32::MIN_POSITIVE, 0, start);
        assert_eq!(bucket.reserve(start), Duration::ZERO);
        assert_eq!(bucket.reserve(start - Duration::from_secs(1)), Duration::MAX);
    }

    /// The bucket has two tokens, and gets the next one only after years. Each wait would hang the test.
    #[test]
    fn r1_token_is_spent_once_or_given_back() {
        let options = Options { qps: 1e-9, burst: 2, ..Options::default() };
        let client = Client::new(&Config::plain("http://127.0.0.1:1"), &options).unwrap();
        let rate = client.gate().rate.as_ref().unwrap();
        (0..5).for_each(|_| drop(client.wait_for_turn().unwrap()));
        let (turn, same_token) = (client.wait_for_turn().unwrap(), client.wait_for_token().unwrap());
        assert!(rate.turns.1.is_full() && client.token_asked_at().is_some());
        let of_other_thread = thread::scope(|scope| scope.spawn(|| client.token_asked_at()).join().unwrap());
        assert_eq!(of_other_thread, None);
        assert_eq!(rate.spend(), Duration::ZERO);
        assert!(rate.turns.1.is_empty() && client.token_asked_at().is_none());
        drop((turn, same_token));
        assert_eq!([rate.spend(), rate.spend()].map(|wait| wait.is_zero()), [true, false]);
    }
}

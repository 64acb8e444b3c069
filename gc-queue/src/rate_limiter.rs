//! Calculates how long an item waits before it is retried.

use std::time::Duration;

use crate::time::{Nanos, to_nanos};

/// The longest time in which an empty [`TokenBucket`] becomes full. A time near the end of [`Nanos`] would saturate,
/// and so turn the limit off.
const REFILL_TIME_MAX: Duration = Duration::from_secs(100 * 365 * 24 * 3600);

/// A rule that calculates a delay from an item's retry count. For a rule of your own, see
/// [`Queue::with_custom_limiter`](crate::Queue::with_custom_limiter).
///
/// ```
/// use gc_queue::{Limit, RateLimiter, TokenBucket};
/// use std::time::Duration;
///
/// let now = Duration::ZERO;
/// let mut limiter = RateLimiter::new(Limit::MaxOf(vec![
///     Limit::Exponential { base: Duration::from_millis(5), max: Duration::from_secs(1000) },
///     Limit::TokenBucket(TokenBucket::per_second(10, 2)),
/// ]));
/// assert_eq!(limiter.when(now, 0), Duration::from_millis(5));
/// assert_eq!(limiter.when(now, 1), Duration::from_millis(10));
/// assert_eq!(limiter.when(now, 2), Duration::from_millis(100), "the bucket of two is empty");
/// ```
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Limit {
    /// `base × 2ⁿ` for an item with the retry count `n`, but at most `max`. If `base` is zero, there is no
    /// delay.
    Exponential {
        /// The delay of the first retry.
        base: Duration,
        /// The longest delay. The calculation never overflows.
        max: Duration,
    },
    /// A token bucket for all items of a flow, or with [`RateLimiter::shared_by_flows`] for all items of the queue.
    TokenBucket(TokenBucket),
    /// `fast` for the first `max_fast_attempts` retries of an item, then `slow`.
    FastSlow {
        /// The delay of the first retries.
        fast: Duration,
        /// The delay of all later retries.
        slow: Duration,
        /// Number of retries with the fast delay.
        max_fast_attempts: u32,
    },
    /// Evaluates all of these limits, and returns the longest delay. An empty list means no delay.
    MaxOf(Vec<Limit>),
}

/// A bucket of tokens that is filled at a constant rate. In a queue, a retry takes a token when its back-off has ended,
/// and waits if there is none. [`RateLimiter::when`] instead reserves a future token, and returns the wait for it.
///
/// ```
/// use gc_queue::{Limit, RateLimiter, TokenBucket};
/// use std::time::Duration;
///
/// let mut limiter = RateLimiter::new(Limit::TokenBucket(TokenBucket::per_second(10, 1)));
/// assert_eq!(limiter.when(Duration::ZERO, 0), Duration::ZERO);
/// assert_eq!(limiter.when(Duration::ZERO, 0), Duration::from_millis(100));
/// assert_eq!(limiter.when(Duration::from_millis(150), 0), Duration::from_millis(50));
/// ```
#[derive(Clone, Debug)]
pub struct TokenBucket {
    /// The time between two new tokens. Zero means no limit.
    interval: Nanos,
    burst: u32,
    /// When the bucket will be full again. This is the only state that the generic cell rate algorithm (GCRA) needs.
    /// Unlike a fractional token count, an integer time accumulates no rounding errors.
    full_at: Nanos,
}

/// Calculates the delays of retries from a [`Limit`], with an optional maximum and jitter.
///
/// A limiter belongs to one queue and is moved into it, so two queues cannot change each other's state
/// (virtual-kubelet#953). The limiter stores nothing about items: the queue keeps the retry count of each.
///
/// With the default, a retry first waits for the back-off of its item (5 ms × 2ⁿ, up to 1000 s). Then it waits for a
/// token from its flow's bucket of 100, which refills at 10 per second. [`client_go`](Self::client_go) has one such
/// bucket for all flows.
#[derive(Clone, Debug)]
pub struct RateLimiter {
    limit: Limit,
    max_delay: Duration,
    jitter: Option<Jitter>,
    pub(crate) ignores_early_retries: bool,
    pub(crate) scope: Scope,
}

/// Which items take their tokens from the same buckets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    Queue,
    Flow,
    /// The items of a flow, until that flow is empty.
    BusyFlow,
}

#[derive(Clone, Debug)]
struct Jitter {
    max_percent: u32,
    random: u64,
}

impl Default for RateLimiter {
    fn default() -> Self {
        Self::new(Limit::MaxOf(vec![
            Limit::Exponential { base: Duration::from_millis(5), max: Duration::from_secs(1000) },
            Limit::TokenBucket(TokenBucket::per_second(10, 100)),
        ]))
    }
}

impl RateLimiter {
    /// Creates a limiter without a maximum delay and without jitter.
    pub fn new(limit: Limit) -> Self {
        Self {
            limit,
            max_delay: Duration::MAX,
            jitter: None,
            ignores_early_retries: false,
            scope: Scope::Flow,
        }
    }

    /// client-go's `DefaultTypedControllerRateLimiter`: the default, with one bucket for all flows.
    pub fn client_go() -> Self {
        Self::default().shared_by_flows()
    }

    /// Makes each [`TokenBucket`] limit the retries of all flows together. The failures of one flow then delay the
    /// retries of the others. By default, each flow has its own bucket.
    ///
    /// ```
    /// use gc_queue::{Clock, Config, Limit, Queue, RateLimiter, TokenBucket};
    ///
    /// let rate_limiter = RateLimiter::new(Limit::TokenBucket(TokenBucket::per_second(10, 3))).shared_by_flows();
    /// let queue = Queue::new(Config { rate_limiter, clock: Clock::Manual, ..Config::default() });
    /// for tenant in 1..=5 {
    ///     queue.add_to_flow(tenant, tenant);
    /// }
    /// for _ in 1..=5 {
    ///     queue.get().unwrap().retry();
    /// }
    /// assert_eq!(queue.len(), 3, "the other two wait for a token");
    /// ```
    #[must_use]
    pub fn shared_by_flows(mut self) -> Self {
        self.scope = Scope::Queue;
        self
    }

    /// Gives a flow a full bucket whenever it has been empty, so that only a lasting backlog of retries is limited.
    #[must_use]
    pub fn refilling_empty_flows(mut self) -> Self {
        self.scope = Scope::BusyFlow;
        self
    }

    /// Caps the delay that the [`Limit`] returns, including the wait for a token, so retries can exceed the rate. Jitter
    /// is added after the cap.
    #[must_use]
    pub fn with_max_delay(mut self, max_delay: Duration) -> Self {
        self.max_delay = max_delay;
        self
    }

    /// Increases an item's back-off only when its previous delay has expired. If another add cancels the delay (an
    /// *early retry*), the back-off stays the same. By default, as in client-go, every retry increases it: after 18
    /// failures during a short outage, an item waits for 11 minutes.
    ///
    /// ```
    /// use gc_queue::{RateLimiter, WorkQueue};
    /// use std::time::Duration;
    ///
    /// let now = Duration::ZERO;
    /// let mut queue = WorkQueue::new(RateLimiter::default().ignoring_early_retries());
    /// for _ in 0..18 {
    ///     queue.add(now, "busy");
    ///     queue.get(now);
    ///     queue.add_rate_limited(now, "busy");
    ///     queue.done(now, &"busy");
    /// }
    /// assert_eq!(queue.next_ready(now), Some(Duration::from_millis(5)));
    /// assert_eq!(queue.num_requeues(&"busy"), 18);
    /// ```
    #[must_use]
    pub fn ignoring_early_retries(mut self) -> Self {
        self.ignores_early_retries = true;
        self
    }

    /// Extends each back-off by a random amount of up to `max_percent` (at most 100), so that items that failed together
    /// are not retried together. The same seed gives the same delays.
    ///
    /// ```
    /// use gc_queue::{Limit, RateLimiter};
    /// use std::time::Duration;
    ///
    /// let second = Duration::from_secs(1);
    /// let limit = Limit::FastSlow { fast: second, slow: second, max_fast_attempts: 0 };
    /// let mut limiter = RateLimiter::new(limit).with_jitter(10, 42);
    /// let mut again = limiter.clone();
    /// let delay = limiter.when(Duration::ZERO, 0);
    /// assert!((second..second * 11 / 10).contains(&delay));
    /// assert_eq!(delay, again.when(Duration::ZERO, 0));
    /// ```
    #[must_use]
    pub fn with_jitter(mut self, max_percent: u32, seed: u64) -> Self {
        self.jitter = Some(Jitter { max_percent: max_percent.min(100), random: seed });
        self
    }

    /// The delay for an item with the retry count `requeues`. Takes a token from each [`TokenBucket`] of this
    /// limiter.
    ///
    /// `now` is the time since any fixed start, which must be the same in all calls.
    pub fn when(&mut self, now: Duration, requeues: u32) -> Duration {
        let token_wait = Duration::from_nanos(self.limit.take(to_nanos(now)));
        self.cap_and_add_jitter(self.back_off(requeues).max(token_wait))
    }

    /// The part of the delay that depends on `requeues`.
    pub(crate) fn back_off(&self, requeues: u32) -> Duration {
        self.limit.back_off(requeues)
    }

    pub(crate) fn cap_and_add_jitter(&mut self, delay: Duration) -> Duration {
        let delay = delay.min(self.max_delay);
        self.jitter.as_mut().map_or(delay, |jitter| jitter.stretch(delay))
    }

    /// After this time, a retry no longer waits for a token.
    pub(crate) fn longest_wait(&mut self) -> Option<Duration> {
        (self.max_delay < Duration::MAX).then(|| self.cap_and_add_jitter(Duration::MAX))
    }

    pub(crate) fn buckets(&self) -> Vec<TokenBucket> {
        self.limit.buckets()
    }
}

impl Limit {
    fn back_off(&self, requeues: u32) -> Duration {
        match self {
            Self::Exponential { base, max } => exponential(*base, *max, requeues),
            Self::FastSlow { fast, max_fast_attempts, .. } if requeues < *max_fast_attempts => *fast,
            Self::FastSlow { slow, .. } => *slow,
            Self::TokenBucket(_) => Duration::ZERO,
            Self::MaxOf(limits) => {
                limits.iter().map(|limit| limit.back_off(requeues)).max().unwrap_or_default()
            }
        }
    }

    /// Takes or reserves a token of each bucket, and returns the longest wait.
    fn take(&mut self, now: Nanos) -> Nanos {
        match self {
            Self::Exponential { .. } | Self::FastSlow { .. } => 0,
            Self::TokenBucket(bucket) => bucket.take(now),
            Self::MaxOf(limits) => limits.iter_mut().map(|limit| limit.take(now)).max().unwrap_or(0),
        }
    }

    fn buckets(&self) -> Vec<TokenBucket> {
        match self {
            Self::Exponential { .. } | Self::FastSlow { .. } => Vec::new(),
            Self::TokenBucket(bucket) => vec![bucket.clone()],
            Self::MaxOf(limits) => limits.iter().flat_map(Self::buckets).collect(),
        }
    }
}

/// `base × 2ⁿ`, at most `max`. Also returns `max` if the shift could overflow.
fn exponential(base: Duration, max: Duration, requeues: u32) -> Duration {
    let base_ns = to_nanos(base);
    if base_ns == 0 {
        return Duration::ZERO;
    }
    if requeues >= base_ns.leading_zeros() {
        return max;
    }
    Duration::from_nanos(base_ns << requeues).min(max)
}

impl TokenBucket {
    /// Creates a full bucket of `burst` tokens (at least one), which refills at `tokens_per_second`. A rate of zero
    /// means no limit, and `0.5 as u32` is zero: for less than one token a second, use [`every`](Self::every).
    pub fn per_second(tokens_per_second: u32, burst: u32) -> Self {
        let interval = Nanos::from(1_000_000_000_u32).checked_div(Nanos::from(tokens_per_second));
        Self { interval: interval.unwrap_or(0), burst: burst.max(1), full_at: 0 }
    }

    /// Creates a full bucket of `burst` tokens (at least one), which gets a new token after each `interval`. An
    /// interval of zero means no limit. An empty bucket is full again after at most 100 years.
    ///
    /// ```
    /// use gc_queue::{Limit, RateLimiter, TokenBucket};
    /// use std::time::Duration;
    ///
    /// let two_a_minute = TokenBucket::every(Duration::from_secs(30), 1);
    /// let mut limiter = RateLimiter::new(Limit::TokenBucket(two_a_minute));
    /// assert_eq!(limiter.when(Duration::ZERO, 0), Duration::ZERO);
    /// assert_eq!(limiter.when(Duration::ZERO, 0), Duration::from_secs(30));
    /// ```
    pub fn every(interval: Duration, burst: u32) -> Self {
        let burst = burst.max(1);
        let interval = to_nanos(interval.min(REFILL_TIME_MAX / burst));
        Self { interval, burst, full_at: 0 }
    }

    /// Takes a token, or reserves a future token if the bucket is empty. Returns how long to wait for it.
    pub(crate) fn take(&mut self, now: Nanos) -> Nanos {
        let wait = self.next_token_at().saturating_sub(now);
        self.full_at = self.full_at.max(now).saturating_add(self.interval);
        wait
    }

    /// From this time on, the bucket has a token.
    pub(crate) fn next_token_at(&self) -> Nanos {
        self.full_at.saturating_sub(self.interval.saturating_mul(Nanos::from(self.burst - 1)))
    }

    pub(crate) fn full_at(&self) -> Nanos {
        self.full_at
    }
}

impl Jitter {
    fn stretch(&mut self, delay: Duration) -> Duration {
        let part = u128::from(self.next_random() >> 32);
        let extra = (u128::from(to_nanos(delay)) * u128::from(self.max_percent) * part / 100) >> 32;
        delay.saturating_add(Duration::from_nanos(Nanos::try_from(extra).unwrap_or(Nanos::MAX)))
    }

    /// Returns the next number of the splitmix64 generator. The generator is random enough for jitter, and gives the
    /// same numbers on every machine.
    fn next_random(&mut self) -> u64 {
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.random;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const START: Duration = Duration::ZERO;

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn delays(limiter: &mut RateLimiter, requeues: impl IntoIterator<Item = u32>) -> Vec<Duration> {
        requeues.into_iter().map(|n| limiter.when(START, n)).collect()
    }

    /// client-go: `TestItemExponentialFailureRateLimiter`.
    #[test]
    fn q2_exponential_doubles_from_the_base() {
        let mut limiter = RateLimiter::new(Limit::Exponential { base: ms(1), max: ms(1000) });
        assert_eq!(delays(&mut limiter, 0..5), [ms(1), ms(2), ms(4), ms(8), ms(16)]);
        assert_eq!(delays(&mut limiter, [9, 10, 11]), [ms(512), ms(1000), ms(1000)]);
    }

    /// client-go: `TestItemExponentialFailureRateLimiterOverFlow`. In client-go, an overflow once caused delays of
    /// zero, and therefore a busy loop.
    #[test]
    fn kubernetes_31396_ten_thousand_failures_stay_at_the_longest_delay() {
        for (base, max) in [(ms(1), ms(1_000_000)), (ms(60_000), Duration::MAX), (Duration::MAX, ms(7))] {
            let mut limiter = RateLimiter::new(Limit::Exponential { base, max });
            let all = delays(&mut limiter, 0..10_000);
            assert!(all.is_sorted(), "delays never shrink");
            assert_eq!(all.last(), Some(&max));
            assert_eq!(limiter.when(START, u32::MAX), max);
        }
    }

    /// client-go: `TestItemFastSlowRateLimiter`.
    #[test]
    fn q2_fast_slow_limits_the_number_of_fast_retries() {
        let limit = Limit::FastSlow { fast: ms(5), slow: ms(10_000), max_fast_attempts: 3 };
        let mut limiter = RateLimiter::new(limit);
        assert_eq!(delays(&mut limiter, 0..5), [ms(5), ms(5), ms(5), ms(10_000), ms(10_000)]);
    }

    /// client-go: `TestMaxOfRateLimiter`.
    #[test]
    fn q2_max_of_takes_the_longest() {
        let mut limiter = RateLimiter::new(Limit::MaxOf(vec![
            Limit::FastSlow { fast: ms(5), slow: ms(3000), max_fast_attempts: 3 },
            Limit::Exponential { base: ms(1), max: ms(1000) },
        ]));
        assert_eq!(delays(&mut limiter, 0..5), [ms(5), ms(5), ms(5), ms(3000), ms(3000)]);
        assert_eq!(RateLimiter::new(Limit::MaxOf(vec![])).when(START, 9), START);
    }

    /// client-go: `TestWithMaxWaitRateLimiter`.
    #[test]
    fn q2_max_delay_applies_to_any_limit() {
        let limit = Limit::FastSlow { fast: ms(5), slow: ms(1_000_000), max_fast_attempts: 100 };
        let mut limiter = RateLimiter::new(limit).with_max_delay(ms(500_000));
        assert!(delays(&mut limiter, 0..100).iter().all(|&delay| delay == ms(5)));
        assert!(delays(&mut limiter, 100..200).iter().all(|&delay| delay == ms(500_000)));
    }

    #[test]
    fn q2_default_is_the_longer_of_two_delays() {
        let mut limiter = RateLimiter::default();
        let first_hundred = delays(&mut limiter, std::iter::repeat_n(0, 100));
        assert!(first_hundred.iter().all(|&delay| delay == ms(5)), "the burst is 100");
        assert_eq!(delays(&mut limiter, [0, 0, 20]), [ms(100), ms(200), Duration::from_secs(1000)]);
    }

    /// The expected numbers are the reference output that the authors of splitmix64 publish for this seed.
    #[test]
    fn q4_jitter_is_drawn_from_splitmix64() {
        let mut jitter = Jitter { max_percent: 10, random: 1_234_567 };
        let drawn = [(); 5].map(|()| jitter.next_random());
        assert_eq!(
            drawn,
            [
                6_457_827_717_110_365_317,
                3_203_168_211_198_807_973,
                9_817_491_932_198_370_423,
                4_593_380_528_125_082_431,
                16_408_922_859_458_223_821,
            ]
        );
    }

    #[test]
    fn q2_jitter_spreads_delays_evenly() {
        let limit = Limit::FastSlow { fast: ms(1_000), slow: ms(1_000), max_fast_attempts: 0 };
        let mut limiter = RateLimiter::new(limit).with_jitter(50, 7);
        let mut tenths = [0; 10];
        for delay in delays(&mut limiter, 0..10_000) {
            let extra_ms = (delay - ms(1_000)).as_millis();
            tenths[usize::try_from(extra_ms / 50).unwrap()] += 1;
        }
        assert!(tenths.iter().all(|count| (900..1_100).contains(count)), "{tenths:?}");
    }

    #[test]
    fn q2_rate_can_be_below_one_a_second() {
        let mut limiter = RateLimiter::new(Limit::TokenBucket(TokenBucket::every(ms(2_500), 2)));
        assert_eq!(delays(&mut limiter, [0; 4]), [ms(0), ms(0), ms(2_500), ms(5_000)]);
    }

    #[test]
    fn q2_longest_interval_still_limits() {
        let mut limiter = RateLimiter::new(Limit::TokenBucket(TokenBucket::every(Duration::MAX, 2)));
        let all = delays(&mut limiter, [0; 50]);
        assert_eq!(all[..2], [START; 2]);
        assert!(all[2..].iter().all(|delay| *delay >= REFILL_TIME_MAX / 2));
    }

    #[test]
    fn q2_rate_0_means_no_limit() {
        let mut limiter = RateLimiter::new(Limit::TokenBucket(TokenBucket::per_second(0, 0)));
        assert!(delays(&mut limiter, 0..1000).iter().all(Duration::is_zero));
    }

    proptest! {
        /// In any interval, the bucket grants at most `burst` tokens plus those that were refilled during the interval.
        #[test]
        fn q2_token_bucket_never_exceeds_burst_and_rate(
            burst in 1u32..20,
            gaps_ms in prop::collection::vec(0u64..150, 1..200),
        ) {
            let mut bucket = TokenBucket::per_second(10, burst);
            let mut now = 0;
            let mut fired: Vec<Nanos> = Vec::new();
            for gap in gaps_ms {
                now += gap * 1_000_000;
                fired.push(now + bucket.take(now));
            }
            prop_assert!(fired.is_sorted(), "first come, first served");
            for (first, start) in fired.iter().enumerate() {
                for (last, end) in fired.iter().enumerate().skip(first) {
                    let flowed_in = (end - start) / 100_000_000;
                    prop_assert!((first..=last).count() as u64 <= u64::from(burst) + flowed_in);
                }
            }
        }

        #[test]
        fn q2_jitter_stays_within_its_percentage(seed: u64, percent in 0u32..200, delay: Duration) {
            let limit = Limit::FastSlow { fast: delay, slow: delay, max_fast_attempts: 0 };
            let stretched = RateLimiter::new(limit).with_jitter(percent, seed).when(START, 0);
            let part = (delay / 100 * percent.min(100)).saturating_add(Duration::from_nanos(100));
            let longest = delay.saturating_add(part);
            prop_assert!(delay <= stretched && stretched <= longest);
        }
    }
}

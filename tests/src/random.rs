//! Reproducible random numbers: splitmix64.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// A random number generator. The same seed always gives the same numbers.
#[derive(Clone, Debug)]
pub struct Random(u64);

impl Random {
    /// A generator with this seed.
    pub fn new(seed: u64) -> Random {
        Random(seed)
    }

    /// Derives an independent random stream from the seed for each `purpose`.
    pub(crate) fn apart(seed: u64, purpose: u64) -> Random {
        let mut random = Random(seed ^ purpose.wrapping_mul(0xd134_2543_de82_ef95));
        Random(random.next())
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A number less than `limit`, or 0 if `limit` is 0.
    pub fn below(&mut self, limit: usize) -> usize {
        usize::try_from(self.number_below(u64::try_from(limit).unwrap_or(u64::MAX))).unwrap_or_default()
    }

    /// Like [`Random::below`], for a number that is no index.
    pub fn number_below(&mut self, limit: u64) -> u64 {
        // Modulo bias does not matter here.
        self.next().checked_rem(limit).unwrap_or_default()
    }

    /// A new seed for each run, short enough to type.
    pub fn fresh_seed() -> u64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::from(since.subsec_nanos()) ^ u64::from(std::process::id())
    }

    /// A number between `from` and `to`, inclusive.
    pub(crate) fn within(&mut self, from: u32, to: u32) -> u32 {
        let span = to.saturating_sub(from).saturating_add(1);
        from + u32::try_from(self.next() % u64::from(span)).unwrap_or_default()
    }

    /// Returns true with a probability of `share` / 1000.
    pub(crate) fn permille(&mut self, share: u32) -> bool {
        self.within(1, 1000) <= share
    }

    /// A random element, or `None` if there is none.
    pub fn pick<'t, T>(&mut self, of: &'t [T]) -> Option<&'t T> {
        of.get(self.below(of.len()))
    }

    /// Like [`Random::pick`], for an array, which must not be empty.
    pub(crate) fn one_of<T: Copy, const N: usize>(&mut self, of: &[T; N]) -> T {
        of[self.below(N)]
    }

    pub(crate) fn millis(&mut self, from: u32, to: u32) -> Duration {
        Duration::from_millis(u64::from(self.within(from, to)))
    }
}

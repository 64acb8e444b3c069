//! Random numbers for jitter (xorshift64*, Vigna 2016). The generator is seeded, so that simulations are reproducible.
//!
//! A library would give other numbers, and may change them in any release. The rare seeds that the simulation's tests
//! name would then no longer reach their cases.

use std::ops::RangeInclusive;
use std::time::Duration;

#[derive(Debug)]
pub(super) struct Random(u64);

impl Random {
    /// Creates a generator from `seed` and a hash (FNV-1a) of `text`. A reflector passes its resource's path as `text`,
    /// so that each resource has its own sequence.
    pub(super) fn new(seed: u64, text: &str) -> Random {
        let hash = text.bytes().fold(seed ^ 0xcbf2_9ce4_8422_2325, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
        });
        // xorshift needs a nonzero state; otherwise it generates only zeros.
        Random(hash.max(1))
    }

    /// Returns a duration from zero up to but not including the bound.
    pub(super) fn below(&mut self, bound: Duration) -> Duration {
        // With 32 random bits the product does not overflow.
        let share = self.next() >> 32;
        let nanos = bound.as_nanos().saturating_mul(u128::from(share)) >> 32;
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }

    /// Returns a number in `range`. If the range is empty, returns its start.
    pub(super) fn within(&mut self, range: &RangeInclusive<u64>) -> u64 {
        let span = range.end().saturating_sub(*range.start()).saturating_add(1);
        range.start() + self.next() % span
    }

    fn next(&mut self) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        self.0.wrapping_mul(0x2545_f491_4f6c_dd1d)
    }
}

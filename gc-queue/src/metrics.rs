//! The queue's metrics, as plain data.
//!
//! There is no global registry. The caller reads a [`Snapshot`] and exports it in any format, with any labels. So two
//! queues cannot overwrite each other's metrics, and items never become labels.

use std::time::Duration;

use crate::time::{Nanos, to_nanos, to_seconds};

/// The metrics of a queue at one time. If client-go has the same metric, the field has its name without the prefix
/// `workqueue_`, so existing dashboards can be used.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Snapshot {
    /// Number of items that are ready for a worker. Delayed items are not included.
    ///
    /// client-go's gauge also counts items that were added again while being processed. That value is `depth +
    /// pending_again`.
    pub depth: usize,
    /// Items that were added again while being processed. They become ready when they are done.
    pub pending_again: usize,
    /// Delayed items (`add_after`, `add_rate_limited`, `reschedule_after`).
    pub waiting: usize,
    /// Items that workers are processing.
    pub processing: usize,
    /// Items outside the queue whose retry count is still stored; see
    /// [`MAX_REMEMBERED_ITEMS`](crate::MAX_REMEMBERED_ITEMS).
    pub remembered: usize,
    /// Number of adds, excluding duplicates. An add is a duplicate if the item is already ready, or will be ready when
    /// its worker is done. A delayed add is counted when it is due.
    pub adds_total: u64,
    /// Number of adds with a delay (`add_after`, `add_rate_limited`, `reschedule_after`), even if they change nothing.
    pub retries_total: u64,
    /// Number of adds, retries and requeues that lead to no processing, because the queue was shut down or their item
    /// was removed. client-go has no such metric.
    pub dropped_total: u64,
    /// How long items waited for a worker, in seconds, measured from when they were added or became due.
    pub queue_duration_seconds: Histogram,
    /// How long workers took to process items, in seconds.
    pub work_duration_seconds: Histogram,
    /// Total seconds spent so far on the items in progress. If workers are stuck, this value keeps growing.
    pub unfinished_work_seconds: f64,
    /// Seconds that the longest-running worker has spent on its current item.
    pub longest_running_processor_seconds: f64,
    /// Seconds that the oldest item at the front of any flow has been waiting for a worker. client-go has no such
    /// metric.
    pub longest_wait_seconds: f64,
}

/// A histogram of durations with client-go's buckets: 10 ns, 100 ns, … 10 s, and one for longer durations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Histogram {
    counts: [u64; Self::BOUNDS_SECONDS.len() + 1],
    sum_ns: u128,
}

impl Histogram {
    /// The upper bounds of the buckets in seconds, inclusive. The last bucket has no bound and is not listed.
    pub const BOUNDS_SECONDS: [f64; 10] = [1e-8, 1e-7, 1e-6, 1e-5, 1e-4, 1e-3, 1e-2, 1e-1, 1.0, 10.0];

    /// Number of observations in each bucket, not cumulative. The last bucket is for more than 10 seconds.
    pub fn counts(&self) -> [u64; Self::BOUNDS_SECONDS.len() + 1] {
        self.counts
    }

    /// Number of observations.
    pub fn count(&self) -> u64 {
        self.counts.iter().sum()
    }

    /// The sum of all observations, in seconds.
    pub fn sum_seconds(&self) -> f64 {
        to_seconds(self.sum_ns)
    }

    /// Adds `count` observations of the same duration.
    pub fn observe(&mut self, duration: Duration, count: u64) {
        self.add(to_nanos(duration), count);
    }

    /// Adds all observations of `other`.
    pub fn merge(&mut self, other: &Histogram) {
        for (count, more) in self.counts.iter_mut().zip(other.counts) {
            *count += more;
        }
        self.sum_ns += other.sum_ns;
    }

    pub(crate) fn add(&mut self, nanos: Nanos, count: u64) {
        // Bucket `n` ends at 10^(n + 1) ns, inclusive. So 10 ns belongs to bucket 0, and 11 ns to bucket 1.
        let digits = nanos.saturating_sub(1).checked_ilog10().unwrap_or(0) as usize;
        self.counts[digits.min(Self::BOUNDS_SECONDS.len())] += count;
        self.sum_ns += u128::from(nanos) * u128::from(count);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn q3_the_bounds_are_inclusive_and_decimal() {
        let bucket = |nanos| {
            let mut histogram = Histogram::default();
            histogram.add(nanos, 1);
            histogram.counts().iter().position(|&count| count == 1)
        };
        assert_eq!([0, 1, 10].map(bucket), [Some(0); 3]);
        assert_eq!([11, 100].map(bucket), [Some(1); 2]);
        assert_eq!([1_000_000_001, 10_000_000_000].map(bucket), [Some(9); 2]);
        assert_eq!([10_000_000_001, u64::MAX].map(bucket), [Some(10); 2]);
    }

    #[test]
    fn q3_the_sum_is_in_seconds() {
        let mut histogram = Histogram::default();
        histogram.add(1_500_000_000, 1);
        histogram.observe(Duration::from_millis(500), 3);
        assert_eq!((histogram.count(), histogram.sum_seconds()), (4, 3.0));
    }

    #[test]
    fn q3_merge_adds_counts_and_sums() {
        let (mut first, mut second) = (Histogram::default(), Histogram::default());
        first.observe(Duration::from_secs(2), 2);
        second.observe(Duration::from_secs(3), 3);
        first.merge(&second);
        assert_eq!((first.count(), first.sum_seconds()), (5, 13.0));
    }
}

//! The files of a trash. Each has entries of one bucket, and is dropped as a whole.

use std::collections::{BTreeMap, BinaryHeap};

use serde::{Deserialize, Serialize};

/// A file takes no more entries once it has this size.
const BYTES_MAX: u64 = 1 << 20;
/// A smaller file counts as this much, which bounds the number of files.
const BYTES_MIN: u64 = 32 << 10;
/// A file takes entries for this long.
const SPAN_S: i64 = 3_600;

/// One file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Segment {
    /// When it was created, in seconds since the Unix epoch.
    #[serde(rename = "started")]
    pub started_s: i64,
    /// Orders the files of one second.
    pub number: u32,
    /// See [`bucket`](crate::bucket).
    pub bucket: String,
    /// Its size.
    pub bytes: u64,
}

impl Segment {
    /// The segment of a file. `None` for any other name, also one with a directory.
    pub fn parse(name: &str, bytes: u64) -> Option<Segment> {
        let [bucket, started, number] = Vec::from_iter(name.strip_suffix(".trash")?.split('_'))[..] else {
            return None;
        };
        let is_plain = bucket.chars().all(|letter| letter.is_ascii_alphanumeric() || "-.".contains(letter));
        let segment = Segment {
            bucket: bucket.into(),
            started_s: started.parse().ok()?,
            number: number.parse().ok()?,
            bytes,
        };
        (is_plain && segment.file_name() == name).then_some(segment)
    }

    /// `BUCKET_TIME_NUMBER.trash`
    pub fn file_name(&self) -> String {
        format!("{}_{}_{}.trash", self.bucket, self.started_s, self.number)
    }

    /// No entry is newer than this.
    pub fn end_s(&self) -> i64 {
        self.started_s.saturating_add(SPAN_S)
    }

    /// Whether it takes more entries.
    pub fn is_open(&self, now_s: i64) -> bool {
        self.bytes < BYTES_MAX && (self.started_s..self.end_s()).contains(&now_s)
    }

    /// What it counts towards [`Limits::bytes`].
    pub fn weight(&self) -> u64 {
        self.bytes.max(BYTES_MIN)
    }
}

/// The bounds of a trash.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Entries are kept at least this long, unless the size limit is reached.
    pub age_s: i64,
    /// The size of all files together.
    pub bytes: u64,
}

impl Limits {
    /// Whether all entries of a segment are too old.
    pub fn has_expired(&self, segment: &Segment, now_s: i64) -> bool {
        segment.end_s().saturating_add(self.age_s) < now_s
    }
}

/// The files to drop: the expired ones, and then the oldest of the largest bucket until the rest fits. So a bucket loses
/// nothing to one that is larger.
pub fn evictions(segments: &[Segment], limits: Limits, now_s: i64) -> Vec<&Segment> {
    let (mut dropped, mut rest): (Vec<_>, Vec<_>) =
        segments.iter().partition(|it| limits.has_expired(it, now_s));
    let weigh = |segments: &[&Segment]| segments.iter().map(|segment| segment.weight()).sum::<u64>();
    let mut total = weigh(&rest);
    if total <= limits.bytes {
        return dropped;
    }
    rest.sort_unstable();
    let mut buckets: BTreeMap<&str, Vec<&Segment>> = BTreeMap::new();
    rest.into_iter().rev().for_each(|segment| buckets.entry(&segment.bucket).or_default().push(segment));
    let age = |files: &[&Segment]| files.last().map(|oldest| now_s.saturating_sub(oldest.started_s));
    let mut largest: BinaryHeap<_> =
        buckets.into_values().map(|files| (weigh(&files), age(&files), files)).collect();
    while limits.bytes < total
        && let Some((weight, _, mut files)) = largest.pop()
        && let Some(oldest) = files.pop()
    {
        total -= oldest.weight();
        dropped.push(oldest);
        largest.push((weight - oldest.weight(), age(&files), files));
    }
    dropped
}

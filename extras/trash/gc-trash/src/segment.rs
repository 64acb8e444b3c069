//! The files of a trash. Each has entries of one bucket, and is dropped as a whole.

use std::collections::{BTreeMap, BinaryHeap};

use serde::{Deserialize, Serialize};

/// A file takes no more entries once it has this size.
const BYTES_MAX: u64 = 1 << 20;
/// A smaller file counts as this much, which bounds the number of files.
const BYTES_MIN: u64 = 32 << 10;
/// A file takes entries for this long.
const SPAN_S: i64 = 3_600;
/// A file below [`BYTES_MIN`] takes entries for up to this long. Otherwise a few hundred namespaces with one deletion
/// an hour would fill the trash with files that are nearly empty.
const SMALL_SPAN_MAX_S: i64 = 86_400;
/// Its span is also at most this part of [`Limits::age_s`], because its first entry is kept as long as its last.
const SMALL_SPANS_PER_AGE: i64 = 7;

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
        self.started_s.saturating_add(SMALL_SPAN_MAX_S)
    }

    /// Whether it takes more entries under any limits. A small file [takes them for longer](Limits::is_open).
    pub fn is_open(&self, now_s: i64) -> bool {
        self.bytes < BYTES_MAX && self.has_started_within(SPAN_S, now_s)
    }

    fn has_started_within(&self, span_s: i64, now_s: i64) -> bool {
        (self.started_s..self.started_s.saturating_add(span_s)).contains(&now_s)
    }

    /// Its place in the order of files, which does not change when it grows.
    pub(crate) fn position(&self) -> impl Ord + '_ {
        (self.started_s, self.number, &self.bucket)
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
    /// Whether a segment takes more entries.
    pub fn is_open(&self, segment: &Segment, now_s: i64) -> bool {
        segment.is_open(now_s)
            || segment.bytes < BYTES_MIN && segment.has_started_within(self.span_s(), now_s)
    }

    /// Whether all entries of a segment are too old, if it was written under these limits.
    pub fn has_expired(&self, segment: &Segment, now_s: i64) -> bool {
        segment.started_s.saturating_add(self.span_s()).saturating_add(self.age_s) < now_s
    }

    /// The longest time for which a file takes entries.
    fn span_s(&self) -> i64 {
        (self.age_s / SMALL_SPANS_PER_AGE).clamp(SPAN_S, SMALL_SPAN_MAX_S)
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

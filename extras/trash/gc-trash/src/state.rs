//! How far the trash has got, and what it has missed. All times are seconds since the Unix epoch.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::segment::Segment;

/// The version of the format that this crate writes, and the latest that it reads.
pub const FORMAT: u32 = 2;
/// Beyond these numbers, gaps are joined and widened. None is forgotten.
const GAPS_MAX: usize = 100;
const NAMES_MAX: usize = 100;
/// A watch that works gets a bookmark every minute.
const SILENCE_MAX_S: i64 = 300;
/// A trash that works writes its state every ten seconds. The rest is for slow disks and for clocks that differ.
const UNWRITTEN_MAX_S: i64 = 30;
const UNWRITTEN: &str = "it has written nothing since";

/// The file `state.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct State {
    /// See [`FORMAT`].
    pub format: u32,
    /// The Secret with the private key, as `NAMESPACE/NAME`.
    pub key_secret: String,
    /// Earlier deletions were not recorded, or may have expired.
    #[serde(rename = "since")]
    pub since_s: i64,
    /// By the name of the resource.
    pub cursors: BTreeMap<String, Cursor>,
    /// In the order in which they were noticed.
    pub gaps: Vec<Gap>,
}

/// Every deletion of a resource up to here is in the files, or in a gap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    /// The resourceVersion. 0 before the first watch.
    pub version: u64,
    /// When that was the present.
    #[serde(rename = "time")]
    pub time_s: i64,
}

/// A period of which deletions may be missing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    /// Its start.
    #[serde(rename = "from")]
    pub from_s: i64,
    /// Its end, or `i64::MAX` if it [has not ended](Gap::is_open).
    #[serde(rename = "to")]
    pub to_s: i64,
    /// A clause that follows "because".
    pub reason: String,
    /// Empty for all.
    pub resources: BTreeSet<String>,
    /// Empty for all.
    pub buckets: BTreeSet<String>,
}

/// All that is not encrypted.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Index {
    /// The state.
    pub state: State,
    /// The files, the oldest first.
    pub segments: Vec<Segment>,
}

impl Gap {
    /// A gap of one resource.
    pub fn of_resource(resource: &str, from_s: i64, to_s: i64, reason: &str) -> Gap {
        Gap {
            from_s,
            to_s,
            reason: reason.into(),
            resources: [resource.into()].into(),
            buckets: BTreeSet::new(),
        }
    }

    /// A gap of one bucket.
    pub fn of_bucket(bucket: &str, from_s: i64, to_s: i64, reason: &str) -> Gap {
        Gap {
            from_s,
            to_s,
            reason: reason.into(),
            resources: BTreeSet::new(),
            buckets: [bucket.into()].into(),
        }
    }

    /// A gap of all resources that has not ended.
    pub fn open(from_s: i64, reason: &str) -> Gap {
        Gap {
            from_s,
            to_s: i64::MAX,
            reason: reason.into(),
            resources: BTreeSet::new(),
            buckets: BTreeSet::new(),
        }
    }

    /// The gap that begins with each write of the state. It counts if the next write does not come, as after a crash.
    pub fn until_next_write(now_s: i64) -> Gap {
        Gap::open(now_s, UNWRITTEN)
    }

    /// Whether it had not ended when the state was written. A watch can still catch up, so such a gap is replaced with
    /// each write.
    pub fn is_open(&self) -> bool {
        self.to_s == i64::MAX
    }

    /// Whether it has a moment of this period.
    pub fn overlaps(&self, from_s: i64, to_s: i64) -> bool {
        self.from_s <= to_s && from_s <= self.to_s
    }

    fn join(&mut self, other: Gap) {
        (self.from_s, self.to_s) = (self.from_s.min(other.from_s), self.to_s.max(other.to_s));
        if self.reason != other.reason {
            self.reason = "of several interruptions".into();
        }
        for (names, mut more) in [(&mut self.resources, other.resources), (&mut self.buckets, other.buckets)]
        {
            let is_all = names.is_empty() || more.is_empty();
            names.append(&mut more);
            if is_all || NAMES_MAX < names.len() {
                names.clear();
            }
        }
    }
}

impl State {
    /// The state of a trash that begins now.
    pub fn new(now_s: i64) -> State {
        State {
            format: FORMAT,
            key_secret: String::new(),
            since_s: now_s,
            cursors: BTreeMap::new(),
            gaps: Vec::new(),
        }
    }

    /// The state of a trash whose own is lost. Nobody knows any more what its `segments` lack.
    pub fn recovered(segments: &[Segment], now_s: i64) -> State {
        let since_s = segments.iter().map(|segment| segment.started_s).min().unwrap_or(now_s);
        let mut state = State::new(since_s);
        state
            .add_gap(Gap { to_s: now_s, ..Gap::open(since_s, "its file state.json was damaged or missing") });
        state
    }

    /// Records a gap.
    pub fn add_gap(&mut self, gap: Gap) {
        match self
            .gaps
            .iter_mut()
            .rfind(|old| old.reason == gap.reason && old.overlaps(gap.from_s - 1, gap.to_s))
        {
            Some(old) => old.join(gap),
            None => self.gaps.push(gap),
        }
        if GAPS_MAX < self.gaps.len() {
            let oldest = self.gaps.remove(0);
            self.gaps[0].join(oldest);
        }
    }

    /// Forgets everything before a time.
    pub fn expire(&mut self, time_s: i64) {
        self.since_s = self.since_s.max(time_s);
        self.gaps.retain(|gap| time_s <= gap.to_s);
    }

    /// The resources that have not been recorded lately.
    pub fn stalled(&self, now_s: i64) -> impl Iterator<Item = (&String, &Cursor)> {
        self.cursors
            .iter()
            .filter(move |(_, cursor)| cursor.version == 0 || cursor.time_s + SILENCE_MAX_S < now_s)
    }

    /// The recorded gaps, and those that have not ended.
    pub fn all_gaps(&self, now_s: i64) -> Vec<Gap> {
        let mut all = self.clone();
        all.gaps.retain(|gap| gap.reason != UNWRITTEN || gap.from_s.saturating_add(UNWRITTEN_MAX_S) < now_s);
        for (resource, cursor) in self.stalled(now_s) {
            let has_resource = |gap: &Gap| gap.resources.is_empty() || gap.resources.contains(resource);
            let is_covered =
                all.gaps.iter().any(|gap| gap.is_open() && gap.from_s <= cursor.time_s && has_resource(gap));
            if !is_covered {
                all.add_gap(Gap::of_resource(
                    resource,
                    cursor.time_s,
                    now_s,
                    "nothing has been recorded since",
                ));
            }
        }
        for gap in all.gaps.iter_mut().filter(|gap| gap.is_open()) {
            gap.to_s = now_s.max(gap.from_s);
        }
        all.gaps
    }
}

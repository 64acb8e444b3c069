//! What a reader asks for, and what it gets.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::segment::Segment;

/// Selects frames. The answer can have more, but never fewer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query {
    /// The start of the period in which the frames were written, in seconds since the Unix epoch.
    pub from_s: i64,
    /// Its end.
    pub to_s: i64,
    /// The namespaces, besides the cluster-scoped objects. `None` for all.
    pub namespaces: Option<BTreeSet<String>>,
    /// Identifies the reader's key, as in a [`Header`](crate::Header).
    pub key: String,
    /// A frame needs one of these tags, which have no separators. Empty for all frames.
    pub tags: String,
    /// Continues a search with the files that are older than this one.
    pub before: Option<Segment>,
}

/// A part of the answer to a [`Query`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// The files that have a selected frame or a problem, the newest first.
    pub files: Vec<FileFrames>,
    /// The name of the file for [`Query::before`], unless this page is the last.
    pub next: Option<String>,
}

/// The selected frames of one file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileFrames {
    /// The name of the file.
    pub name: String,
    /// The oldest first, without their headers.
    pub frames: Vec<String>,
    /// Why frames may be missing: a clause that follows "because".
    pub problem: Option<String>,
}

impl FileFrames {
    /// A file without frames.
    pub fn new(name: String) -> FileFrames {
        FileFrames { name, ..FileFrames::default() }
    }
}

impl Query {
    /// All frames of a period.
    pub fn new(from_s: i64, to_s: i64) -> Query {
        Query { from_s, to_s, namespaces: None, key: String::new(), tags: String::new(), before: None }
    }

    /// Whether the objects of a bucket are wanted. Only the buckets of cluster-scoped objects have a dot.
    pub fn has_bucket(&self, bucket: &str) -> bool {
        bucket.contains('.') || self.namespaces.as_ref().is_none_or(|namespaces| namespaces.contains(bucket))
    }

    /// The files that can have a selected frame, the newest first. `segments` must be sorted.
    pub fn files<'a>(&self, segments: &'a [Segment]) -> Vec<&'a Segment> {
        let mut next_starts: BTreeMap<&str, i64> = BTreeMap::new();
        let mut files = Vec::new();
        for segment in segments.iter().rev() {
            // A file takes no more entries once its bucket has a newer one.
            let next_start_s = next_starts.insert(&segment.bucket, segment.started_s);
            let end_s = segment.end_s().min(next_start_s.unwrap_or(i64::MAX));
            let is_in_period = self.from_s <= end_s && segment.started_s <= self.to_s;
            let is_unread = self.before.as_ref().is_none_or(|before| segment.position() < before.position());
            if is_in_period && is_unread && self.has_bucket(&segment.bucket) {
                files.push(segment);
            }
        }
        files
    }
}

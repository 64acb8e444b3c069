//! One read of the trash: goes through the files from the newest to the oldest, and keeps only the wanted entries.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::parse_object_or_stub;
use gc_trash::{Entry, FileFrames, Query, Segment};
use gc_trash_store::PrivateKey;
use gc_undo::{Records, Replay};
use serde_json::Value;

use super::source::Source;
use crate::output::failure::Failure;
use crate::output::json::time;
use crate::output::style::Style;

/// The line of one entry.
type Line = Box<[u8]>;

pub(super) struct Reading<'a> {
    key: &'a PrivateKey,
    query: Query,
    /// The words behind the tags of `query`.
    words: &'a BTreeSet<String>,
    is_wanted: &'a dyn Fn(&Value) -> bool,
    bytes_max: u64,
    /// The size of `files`.
    bytes: u64,
    /// The wanted entries of each file, the newest file first.
    files: Vec<Vec<Line>>,
    /// Earlier entries were not read, because of `bytes_max`.
    cut_at_s: Option<i64>,
    /// The names of the files that were not read in full, by the reason.
    problems: BTreeMap<String, BTreeSet<String>>,
    /// Why the read has ended early.
    failure: Option<Failure>,
}

/// The problem of files with a frame that the key does not open.
const UNOPENED: &str = "they are damaged, or encrypted for another key";

impl<'a> Reading<'a> {
    pub(super) fn new(
        key: &'a PrivateKey,
        query: Query,
        words: &'a BTreeSet<String>,
        bytes_max: u64,
        is_wanted: &'a dyn Fn(&Value) -> bool,
    ) -> Reading<'a> {
        Reading {
            key,
            query,
            words,
            is_wanted,
            bytes_max,
            bytes: 0,
            files: Vec::new(),
            cut_at_s: None,
            problems: BTreeMap::new(),
            failure: None,
        }
    }

    pub(super) fn run(&mut self, source: &Source) {
        loop {
            let page = match source.page(&self.query) {
                Ok(page) => page,
                Err(failure) => return self.failure = Some(failure),
            };
            for file in page.files {
                self.add_file(file);
            }
            self.query.before = page.next.and_then(|name| Segment::parse(&name, 0));
            if self.query.before.is_none() {
                return;
            }
        }
    }

    fn add_file(&mut self, file: FileFrames) {
        let Some(segment) = Segment::parse(&file.name, 0) else { return };
        if !self.query.has_bucket(&segment.bucket) {
            return;
        }
        let mut problem = file.problem;
        let mut lines = Vec::new();
        for frame in &file.frames {
            let is_complete = self.add_frame(frame, &mut lines);
            if !is_complete {
                problem = Some(UNOPENED.into());
            }
        }
        if let Some(problem) = problem {
            self.problems.entry(problem).or_default().insert(file.name);
        }
        self.bytes += lines.iter().map(|line| line.len() as u64).sum::<u64>();
        self.files.push(lines);
        // The read goes on with a shorter period, because a file that has begun earlier can have newer entries.
        if self.bytes_max < self.bytes && self.cut_at_s.is_none() && self.query.from_s < segment.started_s {
            self.cut_at_s = Some(segment.started_s);
            self.query.from_s = segment.started_s;
        }
    }

    /// Adds the wanted entries of a frame to `lines`. Returns whether all of the frame could be read.
    fn add_frame(&self, frame: &str, lines: &mut Vec<Line>) -> bool {
        let Some(plain) = self.key.open(frame) else { return false };
        let mut is_complete = true;
        for line in plain.split_inclusive(|byte| *byte == b'\n') {
            match self.wants(line) {
                Ok(true) => lines.push(line.into()),
                Ok(false) => {}
                Err(_) => is_complete = false,
            }
        }
        is_complete
    }

    /// An unreadable object is judged by its metadata, so that the command can name it.
    fn wants(&self, line: &[u8]) -> serde_json::Result<bool> {
        let entry: Entry<'_> = serde_json::from_slice(line)?;
        // A frame of format 1 has no time, so the source cannot leave it out.
        if !(self.query.from_s..=self.query.to_s).contains(&entry.time_s) || !self.may_want(&entry) {
            return Ok(false);
        }
        let object = parse_object_or_stub(entry.object.get().as_bytes())?;
        Ok((self.is_wanted)(&object))
    }

    /// A frame with one wanted entry has many others. This skips them without building their objects.
    fn may_want(&self, entry: &Entry<'_>) -> bool {
        self.words.is_empty()
            || entry.words().is_none_or(|words| words.iter().any(|it| self.words.contains(it)))
    }

    /// A sentence for each part that was not read.
    pub(super) fn sentences(&self, style: &Style) -> Vec<String> {
        let mut sentences = Vec::new();
        if let Some(time_s) = self.cut_at_s {
            sentences.push(format!(
                "The trash has too many deletions to read those before {}; name the object, or add -n or --since.",
                time(time_s)
            ));
        }
        for (problem, names) in &self.problems {
            sentences.push(format!(
                "Files of the trash were not read in full, because {problem}: {}.",
                style.list(names)
            ));
        }
        if self.problems.contains_key(UNOPENED) || self.problems.contains_key(gc_trash_store::OTHER_KEY) {
            sentences.push("To read them with a copy of an earlier key, add --trash-key FILE.".into());
        }
        if let Some(failure) = &self.failure {
            sentences.push(format!("The trash was not read in full: {failure}."));
        }
        sentences
    }

    pub(super) fn into_records(self) -> Records {
        let mut replay = Replay::default();
        for line in self.files.into_iter().rev().flatten() {
            // `add_frame` has parsed this line before. As text, it took a fraction of the memory.
            let Ok(entry) = serde_json::from_slice::<Entry<'_>>(&line) else { continue };
            let Ok(object) = parse_object_or_stub(entry.object.get().as_bytes()) else { continue };
            replay.apply_trashed(entry.kind, &object, (entry.after_s, entry.time_s));
        }
        replay.finish().0
    }
}

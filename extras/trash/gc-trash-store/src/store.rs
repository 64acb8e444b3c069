//! Writes the directory of a trash. Entries reach the disk before the state that promises them, so after a crash some
//! are written twice, and none is skipped.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use gc_trash::{FORMAT, Gap, Header, Limits, Segment, State, evictions, words_of};

use crate::directory::{Error, STATE_FILE, StoredState, at, list_segments, read_state};
use crate::keys::PublicKey;
use crate::lines::{self, Lines};

/// The one writer of a directory.
#[derive(Debug)]
pub struct Store {
    /// What [`Store::commit`] writes.
    pub state: State,
    /// The [open](Gap::is_open) gaps, which [`Store::commit`] writes with the state.
    pub open_gaps: Vec<Gap>,
    /// Whether the state was damaged or missing, and [was replaced](State::recovered).
    pub was_recovered: bool,
    directory: PathBuf,
    limits: Limits,
    /// Sorted.
    segments: Vec<Segment>,
    /// The last file of each bucket, if this process has written all of it. Another may end in half a line.
    open: BTreeMap<String, Segment>,
    _lock: File,
}

impl Store {
    /// Opens or creates a trash.
    ///
    /// # Errors
    ///
    /// If the directory is in use, has a later format, or cannot be read.
    pub fn open(directory: &Path, limits: Limits, now_s: i64) -> Result<Store, Error> {
        fs::create_dir_all(directory).map_err(at(directory))?;
        let lock = private().append(true).create(true).open(directory.join("lock")).map_err(at(directory))?;
        // Some network file systems have no locks.
        if let Err(TryLockError::WouldBlock) = lock.try_lock() {
            return Err(Error::InUse(directory.into()));
        }
        let stored = read_state(directory)?;
        let segments = list_segments(directory)?;
        let mut was_recovered = false;
        let mut state = match stored {
            StoredState::Intact(state) => state,
            StoredState::Missing if segments.is_empty() => State::new(now_s),
            StoredState::Missing | StoredState::Damaged => {
                was_recovered = true;
                State::recovered(&segments, now_s)
            }
        };
        state.format = FORMAT;
        state.gaps.retain(|gap| !gap.is_open());
        Ok(Store {
            state,
            open_gaps: Vec::new(),
            was_recovered,
            directory: directory.into(),
            limits,
            segments,
            open: BTreeMap::new(),
            _lock: lock,
        })
    }

    /// Adds lines of entries to a bucket, as one frame.
    ///
    /// # Errors
    ///
    /// If they cannot be written. The caller records the gap.
    pub fn append(&mut self, key: &PublicKey, bucket: &str, lines: &[u8], now_s: i64) -> Result<(), Error> {
        let sealed = key.seal(lines).map_err(at(&self.directory))?;
        let tags = key.tags(&words_of(lines).unwrap_or_default());
        let frame = format!("{} {sealed}\n", Header::new(now_s, &key.id(), &tags));
        lines::check_frame(&frame).map_err(at(&self.directory))?;
        let index = self.take_open(bucket, now_s).unwrap_or_else(|| self.begin_segment(bucket, now_s));
        let path = self.directory.join(self.segments[index].file_name());
        if let Err(error) = write(private().append(true).create(true), &path, frame.as_bytes()) {
            // Empty files must not push out those that have entries.
            if self.segments[index].bytes == 0 {
                self.segments.remove(index);
                let _ = fs::remove_file(&path);
            }
            return Err(Error::File(path, error));
        }
        self.segments[index].bytes += frame.len() as u64;
        self.open.insert(bucket.into(), self.segments[index].clone());
        Ok(())
    }

    /// The position of the file that takes the next entries of a bucket, if there is one.
    fn take_open(&mut self, bucket: &str, now_s: i64) -> Option<usize> {
        let segment = self.open.remove(bucket).filter(|segment| self.limits.is_open(segment, now_s))?;
        let index = self.segments.binary_search(&segment).ok()?;
        // Readers take the start of the next file as the end of this one. There can be one if the clock was set back.
        let is_last = self.segments[index + 1..].iter().all(|later| later.bucket != bucket);
        is_last.then_some(index)
    }

    /// Adds an empty segment, and returns its position.
    fn begin_segment(&mut self, bucket: &str, now_s: i64) -> usize {
        let index = self.segments.partition_point(|segment| segment.started_s <= now_s);
        let last = self.segments[..index].last().filter(|segment| segment.started_s == now_s);
        let number = last.map_or(0, |segment| segment.number.saturating_add(1));
        self.segments.insert(index, Segment { started_s: now_s, number, bucket: bucket.into(), bytes: 0 });
        index
    }

    /// Whether an expired file still has a recent frame. This happens after the maximum age was lowered, because files
    /// stayed open for longer before that.
    fn has_unexpired_frame(&self, segment: &Segment, now_s: i64) -> bool {
        let expired_s = now_s.saturating_sub(self.limits.age_s);
        if !self.limits.has_expired(segment, now_s) || segment.end_s() < expired_s {
            return false;
        }
        let Ok(mut lines) = Lines::open(&self.directory.join(segment.file_name())) else { return false };
        while let Ok(Some(line)) = lines.next_line() {
            if header_of(line).is_some_and(|header| expired_s <= header.time_s) {
                return true;
            }
        }
        false
    }

    /// Writes the state, and drops the files that are over the limits.
    ///
    /// # Errors
    ///
    /// If the state cannot be written. The earlier one stays.
    pub fn commit(&mut self, now_s: i64) -> Result<(), Error> {
        let mut dropped: Vec<Segment> =
            evictions(&self.segments, self.limits, now_s).into_iter().cloned().collect();
        dropped.retain(|segment| !self.has_unexpired_frame(segment, now_s));
        for segment in dropped.iter().filter(|segment| !self.limits.has_expired(segment, now_s)) {
            let next = self.segments.iter().find(|next| segment < *next && next.bucket == segment.bucket);
            let end_s = next.map_or(now_s, |next| next.started_s).min(segment.end_s());
            self.state.add_gap(Gap::of_bucket(
                &segment.bucket,
                segment.started_s - 1,
                end_s,
                "the trash was full",
            ));
        }
        self.state.expire(now_s.saturating_sub(self.limits.age_s));
        let written = self.write_state().map_err(at(&self.directory));
        dropped.sort_unstable();
        for segment in &dropped {
            let _ = fs::remove_file(self.directory.join(segment.file_name()));
        }
        self.segments.retain(|segment| dropped.binary_search(segment).is_err());
        self.open.retain(|_, segment| self.limits.is_open(segment, now_s));
        written
    }

    fn write_state(&self) -> io::Result<()> {
        let mut state = self.state.clone();
        state.gaps.extend_from_slice(&self.open_gaps);
        let partial = self.directory.join("state.partial");
        write(private().write(true).create(true).truncate(true), &partial, &serde_json::to_vec(&state)?)?;
        // This makes the names of new files last. Windows cannot sync a directory.
        let _ = File::open(&self.directory).and_then(|directory| directory.sync_all());
        fs::rename(partial, self.directory.join(STATE_FILE))
    }

    /// The [ID](PublicKey::id) of the key of the last frame in the newest file. `None` without frames, and for format 1.
    pub fn key_id(&self) -> Option<String> {
        let mut lines = Lines::open(&self.directory.join(self.segments.last()?.file_name())).ok()?;
        let mut key_id = None;
        while let Ok(Some(line)) = lines.next_line() {
            key_id = header_of(line).map(|header| header.key.to_owned());
        }
        key_id
    }

    /// What the files count towards the limit.
    pub fn bytes(&self) -> u64 {
        self.segments.iter().map(Segment::weight).sum()
    }
}

fn header_of(line: &[u8]) -> Option<Header<'_>> {
    Header::split(str::from_utf8(line).ok()?).0
}

fn private() -> OpenOptions {
    #[cfg_attr(not(unix), expect(unused_mut, reason = "only Unix has a mode"))]
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

fn write(options: &OpenOptions, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = options.open(path)?;
    file.write_all(bytes)?;
    file.sync_data()
}

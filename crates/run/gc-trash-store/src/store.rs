//! Writes the directory of a trash. Entries reach the disk before the state that promises them, so after a crash some
//! are written twice, and none is skipped.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use gc_trash::{Gap, Limits, Segment, State, evictions};

use crate::directory::{Error, STATE_FILE, at, list_segments, read_state};
use crate::keys::PublicKey;

/// The one writer of a directory.
#[derive(Debug)]
pub struct Store {
    /// What [`Store::commit`] writes.
    pub state: State,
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
        let state = match read_state(directory) {
            Err(Error::File(_, error)) if error.kind() == ErrorKind::NotFound => State::new(now_s),
            state => state?,
        };
        let segments = list_segments(directory)?;
        Ok(Store { state, directory: directory.into(), limits, segments, open: BTreeMap::new(), _lock: lock })
    }

    /// Adds lines of entries to a bucket, as one frame.
    ///
    /// # Errors
    ///
    /// If they cannot be written. The caller records the gap.
    pub fn append(&mut self, key: &PublicKey, bucket: &str, lines: &[u8], now_s: i64) -> Result<(), Error> {
        let frame = key.seal(lines).map_err(at(&self.directory))? + "\n";
        let open = self.open.remove(bucket).filter(|segment| segment.is_open(now_s));
        let index =
            open.and_then(|segment| self.segments.binary_search(&segment).ok()).unwrap_or_else(|| {
                let index = self.segments.partition_point(|segment| segment.started_s <= now_s);
                let last = self.segments[..index].last().filter(|segment| segment.started_s == now_s);
                let number = last.map_or(0, |segment| segment.number.saturating_add(1));
                self.segments
                    .insert(index, Segment { started_s: now_s, number, bucket: bucket.into(), bytes: 0 });
                index
            });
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

    /// Writes the state, and drops the files that are over the limits.
    ///
    /// # Errors
    ///
    /// If the state cannot be written. The earlier one stays.
    pub fn commit(&mut self, now_s: i64) -> Result<(), Error> {
        let mut dropped: Vec<Segment> =
            evictions(&self.segments, self.limits, now_s).into_iter().cloned().collect();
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
        self.open.retain(|_, segment| segment.is_open(now_s));
        written
    }

    fn write_state(&self) -> io::Result<()> {
        let partial = self.directory.join("state.partial");
        write(
            private().write(true).create(true).truncate(true),
            &partial,
            &serde_json::to_vec(&self.state)?,
        )?;
        // This makes the names of new files last. Windows cannot sync a directory.
        let _ = File::open(&self.directory).and_then(|directory| directory.sync_all());
        fs::rename(partial, self.directory.join(STATE_FILE))
    }

    /// What the files count towards the limit.
    pub fn bytes(&self) -> u64 {
        self.segments.iter().map(Segment::weight).sum()
    }
}

fn private() -> OpenOptions {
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

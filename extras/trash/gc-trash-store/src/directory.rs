//! Reads the directory of a trash, also while gc-daemon writes it.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use gc_trash::{FORMAT, Header, Index, Segment, State};
use serde::Deserialize;

use crate::lines::Lines;

pub(crate) const STATE_FILE: &str = "state.json";
/// A larger state counts as damaged. Each resource takes at most 700 bytes of it, and the gaps together at most 7 MB.
const STATE_BYTES_MAX: u64 = 32 << 20;

/// Why a trash cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file cannot be read or written.
    #[error("{}: {}", .0.display(), .1)]
    File(PathBuf, io::Error),
    /// A later version of gc-daemon has written it.
    #[error("the trash has the format {0}, but this program knows only {FORMAT}; upgrade it")]
    Format(u64),
    /// Another process writes it.
    #[error("{}: another gc-daemon writes to this directory; each instance needs its own", .0.display())]
    InUse(PathBuf),
}

pub(crate) fn at(path: &Path) -> impl Fn(io::Error) -> Error {
    move |error| Error::File(path.into(), error)
}

/// The state, and the files. If the state is damaged or missing, the index has [a gap instead](State::recovered).
///
/// # Errors
///
/// If the directory is no trash, or has a later format.
pub fn read_index(directory: &Path) -> Result<Index, Error> {
    // In this order, the files have all that the state promises.
    let stored = read_state(directory)?;
    let segments = list_segments(directory)?;
    let state = match stored {
        StoredState::Intact(state) => state,
        StoredState::Missing if segments.is_empty() => {
            return Err(Error::File(directory.join(STATE_FILE), io::ErrorKind::NotFound.into()));
        }
        StoredState::Missing | StoredState::Damaged => {
            State::recovered(&segments, seconds(SystemTime::now()))
        }
    };
    Ok(Index { state, segments })
}

/// What the file `state.json` has.
pub(crate) enum StoredState {
    Intact(State),
    Damaged,
    Missing,
}

/// The field that the state has in every format.
#[derive(Deserialize)]
struct Version {
    format: u64,
}

pub(crate) fn read_state(directory: &Path) -> Result<StoredState, Error> {
    let path = directory.join(STATE_FILE);
    let file = match File::open(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(StoredState::Missing),
        opened => opened.map_err(at(&path))?,
    };
    let mut bytes = Vec::new();
    file.take(STATE_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(at(&path))?;
    if bytes.len() as u64 > STATE_BYTES_MAX {
        return Ok(StoredState::Damaged);
    }
    match serde_json::from_slice(&bytes) {
        Ok(Version { format }) if format > u64::from(FORMAT) => Err(Error::Format(format)),
        _ => Ok(serde_json::from_slice(&bytes).map_or(StoredState::Damaged, StoredState::Intact)),
    }
}

/// Seconds since the Unix epoch.
pub(crate) fn seconds(time: SystemTime) -> i64 {
    let since_epoch = time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since_epoch.as_secs()).unwrap_or(i64::MAX)
}

pub(crate) fn list_segments(directory: &Path) -> Result<Vec<Segment>, Error> {
    let files = fs::read_dir(directory).map_err(at(directory))?.flatten();
    let segment =
        |file: fs::DirEntry| Segment::parse(file.file_name().to_str()?, file.metadata().ok()?.len());
    let mut segments: Vec<Segment> = files.filter_map(segment).collect();
    segments.sort_unstable();
    Ok(segments)
}

/// The frames of one file, without their headers. A last line without an end is left out: its write has not finished.
///
/// # Errors
///
/// If `name` is not that of a segment, or the file cannot be read or is larger than any that a trash writes.
pub fn read_segment(directory: &Path, name: &str) -> Result<Vec<String>, Error> {
    let path = directory.join(name);
    Segment::parse(name, 0).ok_or_else(|| at(&path)(io::ErrorKind::NotFound.into()))?;
    let mut lines = Lines::open(&path).map_err(at(&path))?;
    let mut frames = Vec::new();
    while let Some(line) = lines.next_line().map_err(at(&path))? {
        frames.push(Header::split(&String::from_utf8_lossy(line)).1.to_owned());
    }
    Ok(frames)
}

//! Reads the directory of a trash, also while gc-daemon writes it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use gc_trash::{FORMAT, Index, Segment, State};
use serde_json::Value;

pub(crate) const STATE_FILE: &str = "state.json";

/// Why a trash cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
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

/// The state, and the files.
///
/// # Errors
///
/// If the directory is no trash, or has a later format.
pub fn read_index(directory: &Path) -> Result<Index, Error> {
    // In this order, the files have all that the state promises.
    Ok(Index { state: read_state(directory)?, segments: list_segments(directory)? })
}

pub(crate) fn read_state(directory: &Path) -> Result<State, Error> {
    let path = directory.join(STATE_FILE);
    let invalid = |error: serde_json::Error| at(&path)(error.into());
    let state: Value = serde_json::from_slice(&fs::read(&path).map_err(at(&path))?).map_err(invalid)?;
    match state["format"].as_u64() {
        Some(format) if u64::from(FORMAT) < format => Err(Error::Format(format)),
        _ => serde_json::from_value(state).map_err(invalid),
    }
}

pub(crate) fn list_segments(directory: &Path) -> Result<Vec<Segment>, Error> {
    let files = fs::read_dir(directory).map_err(at(directory))?.flatten();
    let segment =
        |file: fs::DirEntry| Segment::parse(file.file_name().to_str()?, file.metadata().ok()?.len());
    let mut segments: Vec<Segment> = files.filter_map(segment).collect();
    segments.sort_unstable();
    Ok(segments)
}

/// The frames of one file. A last line without an end is left out: its write has not finished.
///
/// # Errors
///
/// If `name` is not that of a segment, or the file cannot be read.
pub fn read_segment(directory: &Path, name: &str) -> Result<Vec<String>, Error> {
    let path = directory.join(name);
    Segment::parse(name, 0).ok_or_else(|| at(&path)(io::ErrorKind::NotFound.into()))?;
    let bytes = fs::read(&path).map_err(at(&path))?;
    let lines = bytes.split_inclusive(|byte| *byte == b'\n').filter_map(|line| line.strip_suffix(b"\n"));
    Ok(lines.map(|line| String::from_utf8_lossy(line).into_owned()).collect())
}

//! Reads the files that a command line names, up to a size limit.
//!
//! A file that the plugin has written has no limit, because it can be the only copy of its objects. Its start says so.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The size limit for one file, for the standard input, and for the output of `kubectl kustomize`.
const BYTES_MAX: u64 = 128 << 20;
/// This much of a file is read to see what it is.
const START_BYTES_MAX: u64 = 16 << 10;

/// Why a file cannot be read. The caller adds the name of the file, and advice.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("it is larger than the limit of {} MiB", BYTES_MAX >> 20)]
    TooLarge,
}

/// Reads a file, a pipe or a device. `is_own` says from the start of the text whether the plugin has written it.
pub(crate) fn read_file(path: &Path, is_own: fn(&str) -> bool) -> Result<Vec<u8>, ReadError> {
    let file = File::open(path)?;
    let size = file.metadata()?.len();
    read(file, size, is_own)
}

/// Like [`read_file`]. `size` is 0 if it is not known.
pub(crate) fn read(mut input: impl Read, size: u64, is_own: fn(&str) -> bool) -> Result<Vec<u8>, ReadError> {
    let mut bytes = read_start(&mut input)?;
    if is_own(&decode(&bytes)) {
        input.read_to_end(&mut bytes)?;
        return Ok(bytes);
    }
    check_size(size)?;
    input.take(BYTES_MAX + 1 - bytes.len() as u64).read_to_end(&mut bytes)?;
    check_size(bytes.len() as u64)?;
    // The buffer has grown to up to twice the size.
    bytes.shrink_to_fit();
    Ok(bytes)
}

/// Reads enough to see what a file is.
pub(crate) fn read_start(input: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(START_BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(bytes)
}

pub(crate) fn check_size(bytes: u64) -> Result<(), ReadError> {
    if BYTES_MAX < bytes {
        return Err(ReadError::TooLarge);
    }
    Ok(())
}

/// Decodes UTF-8, or UTF-16 with a byte order mark. Invalid bytes are replaced, because a comment may be in Latin-1.
pub(crate) fn decode(bytes: &[u8]) -> Cow<'_, str> {
    let (text, _, _) = encoding_rs::UTF_8.decode(bytes);
    text
}

//! Reads and decodes configuration files.

use std::borrow::Cow;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// The size limit for configuration, token and certificate files. They have a few kilobytes, but a wrong path may point
/// to a device or a log file.
const FILE_BYTES_MAX: u64 = 4 << 20;
/// The size limit for a kubeconfig. A context with its own certificates takes about 5 KB.
pub(crate) const KUBECONFIG_BYTES_MAX: u64 = 64 << 20;

/// Why a configuration file cannot be read. `Display` shows the cause and advice.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FileError<'a> {
    #[error("{}", file_error(path, error, default_fix))]
    Unreadable { path: PathBuf, error: io::Error, default_fix: &'a str },
    #[error("it is larger than the limit of {} MiB; check that this is the right file", bytes_max >> 20)]
    TooLarge { bytes_max: u64 },
}

/// Reads a configuration file of at most 4 MiB.
///
/// # Errors
///
/// Returns a message with the cause and advice if the file is unreadable or too large. `default_fix` is the advice for
/// errors that have no specific advice.
pub fn read_file(path: &Path, default_fix: &str) -> Result<Vec<u8>, String> {
    read(path, default_fix).map_err(|error| error.to_string())
}

/// Like [`read_file`], with a typed error.
pub(crate) fn read<'a>(path: &Path, default_fix: &'a str) -> Result<Vec<u8>, FileError<'a>> {
    read_up_to(path, FILE_BYTES_MAX, default_fix)
}

/// Like [`read`], with another limit.
pub(crate) fn read_up_to<'a>(
    path: &Path,
    bytes_max: u64,
    default_fix: &'a str,
) -> Result<Vec<u8>, FileError<'a>> {
    let failed = |error| FileError::Unreadable { path: path.to_owned(), error, default_fix };
    let file = std::fs::File::open(path).map_err(failed)?;
    let mut bytes = Vec::new();
    file.take(bytes_max + 1).read_to_end(&mut bytes).map_err(failed)?;
    if bytes.len() as u64 > bytes_max {
        return Err(FileError::TooLarge { bytes_max });
    }
    Ok(bytes)
}

/// Describes a file error and how to fix it. `default_fix` is the advice for errors that have no specific advice.
pub fn file_error(path: &Path, error: &io::Error, default_fix: &str) -> String {
    // `~` and `$NAME` can arrive unexpanded, for example from a manifest or from `--flag=~/file`.
    let is_shell_syntax = |part: &str| part.starts_with('~') || part.starts_with('$');
    let is_unexpanded = path.iter().any(|part| part.to_str().is_some_and(is_shell_syntax));
    match error.kind() {
        io::ErrorKind::NotFound if is_unexpanded => {
            "no such file; ~ and $VARIABLES are not expanded here; write the full path".to_owned()
        }
        io::ErrorKind::NotFound => format!("no such file; {default_fix}"),
        io::ErrorKind::PermissionDenied => {
            "permission denied; change the file mode, or run as the owner of the file".to_owned()
        }
        io::ErrorKind::IsADirectory => "it is a directory; use a file in this directory".to_owned(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => format!("{error}; free some space"),
        _ => format!("{error}; {default_fix}"),
    }
}

/// Decodes UTF-8, or UTF-16 with a byte order mark, which PowerShell's `>` writes. Returns `None` for other content.
pub fn decode_text(bytes: &[u8]) -> Option<Cow<'_, str>> {
    let (text, _, has_errors) = encoding_rs::UTF_8.decode(bytes);
    (!has_errors).then_some(text)
}

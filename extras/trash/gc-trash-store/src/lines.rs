//! Reads the lines of a file of frames, within limits that no file of a trash reaches.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Take};
use std::path::Path;

/// A file takes no more frames once it has 1 MiB, and gc-daemon writes frames of a few megabytes.
const FILE_BYTES_MAX: usize = 64 << 20;
/// With this much, a frame fits into each file that still takes frames.
const FRAME_BYTES_MAX: usize = FILE_BYTES_MAX - (1 << 20);
/// A frame has more than 90 bytes, so a file has fewer than 12,000. Each line costs a reader memory, even an empty one.
const LINES_MAX: usize = 100_000;
const BUFFER_BYTES: usize = 128 << 10;

/// The complete lines of one file.
pub(crate) struct Lines {
    reader: Take<BufReader<File>>,
    line: Vec<u8>,
    count: usize,
}

impl Lines {
    pub(crate) fn open(path: &Path) -> io::Result<Lines> {
        let reader = BufReader::with_capacity(BUFFER_BYTES, File::open(path)?);
        Ok(Lines { reader: reader.take(FILE_BYTES_MAX as u64 + 1), line: Vec::new(), count: 0 })
    }

    /// The next line without its end. A last line without an end is left out: its write has not finished.
    pub(crate) fn next_line(&mut self) -> io::Result<Option<&[u8]>> {
        self.line.clear();
        self.reader.read_until(b'\n', &mut self.line)?;
        if self.reader.limit() == 0 {
            return Err(too_large(format!(
                "the file is larger than the limit of {} MiB",
                FILE_BYTES_MAX >> 20
            )));
        }
        let Some(line) = self.line.strip_suffix(b"\n") else { return Ok(None) };
        self.count += 1;
        if self.count > LINES_MAX {
            return Err(too_large(format!("the file has more than the limit of {LINES_MAX} lines")));
        }
        Ok(Some(line))
    }
}

/// Fails for a frame that readers would refuse.
pub(crate) fn check_frame(frame: &str) -> io::Result<()> {
    if frame.len() > FRAME_BYTES_MAX {
        return Err(too_large(format!("a frame is larger than the limit of {} MiB", FRAME_BYTES_MAX >> 20)));
    }
    Ok(())
}

fn too_large(message: String) -> io::Error {
    io::Error::new(io::ErrorKind::FileTooLarge, message)
}

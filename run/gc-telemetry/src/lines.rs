//! Reads the lines of the journal and of a recording.
//!
//! After a power cut, such a file can end with half a line, followed by zeros in place of the blocks that were not
//! written. JSON has no zero bytes, so they end a line too.

use std::io::{self, BufRead};

/// The size limit for a line that does not begin as gc-daemon's own lines do. Those have no limit.
pub const FOREIGN_LINE_BYTES_MAX: usize = 1 << 20;

/// Why a line ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// It is complete.
    LineBreak,
    /// A zero byte follows.
    Zeros,
    /// The file ends without a line break.
    EndOfFile,
    /// It exceeds [`FOREIGN_LINE_BYTES_MAX`]. The next line is the rest of it.
    Limit,
}

/// Reads the next line, without its end. `own_start` is how the lines begin that gc-daemon writes. Returns `None` at
/// the end of the file.
///
/// # Errors
///
/// If `reader` fails.
pub fn read_line(reader: &mut impl BufRead, own_start: &str) -> io::Result<Option<(Vec<u8>, End)>> {
    let mut line = Vec::new();
    loop {
        let buffer = reader.fill_buf()?;
        if buffer.is_empty() {
            return Ok((!line.is_empty()).then_some((line, End::EndOfFile)));
        }
        let length = memchr::memchr2(b'\n', 0, buffer).unwrap_or(buffer.len());
        let (text, rest) = buffer.split_at(length);
        line.extend_from_slice(text);
        let (end, end_length) = match rest.first() {
            Some(0) => (Some(End::Zeros), rest.iter().take_while(|byte| **byte == 0).count()),
            Some(_) => (Some(End::LineBreak), 1),
            None => (None, 0),
        };
        reader.consume(length + end_length);
        if let Some(end) = end {
            return Ok(Some((line, end)));
        }
        if FOREIGN_LINE_BYTES_MAX < line.len() && !line.starts_with(own_start.as_bytes()) {
            return Ok(Some((line, End::Limit)));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use super::*;

    fn lengths(text: &str) -> Vec<(usize, End)> {
        let mut reader = BufReader::new(text.as_bytes());
        let lines = std::iter::from_fn(|| read_line(&mut reader, "{").unwrap());
        lines.map(|(line, end)| (line.len(), end)).collect()
    }

    #[test]
    fn zeros_end_a_line() {
        assert_eq!(lengths("a\nbb\0\0\0ccc"), [(1, End::LineBreak), (2, End::Zeros), (3, End::EndOfFile)]);
    }

    #[test]
    fn only_foreign_lines_have_a_limit() {
        let long = "x".repeat(2 * FOREIGN_LINE_BYTES_MAX);
        assert_eq!(lengths(&format!("{{{long}\n")), [(long.len() + 1, End::LineBreak)]);
        assert_eq!(lengths(&long)[0].1, End::Limit);
    }
}

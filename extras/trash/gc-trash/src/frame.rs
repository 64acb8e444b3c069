//! The header of a frame. It is not encrypted, so that a program without the key can choose the frames for a reader.

use std::collections::BTreeSet;
use std::fmt;

/// The number of characters of a tag. With 24 bits, a search of a million objects fetches hardly any frame in vain.
pub const TAG_LENGTH: usize = 4;

/// `TIME:KEY:TAGS`. A frame of format 1 has no header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header<'a> {
    /// When the frame was written, in seconds since the Unix epoch.
    pub time_s: i64,
    /// Identifies the key. Tags of different keys cannot be compared.
    pub key: &'a str,
    /// The tags of the frame's [words](crate::words_of), without separators. Empty if the words are unknown.
    pub tags: &'a str,
}

impl<'a> Header<'a> {
    /// A header with these fields.
    pub fn new(time_s: i64, key: &'a str, tags: &'a str) -> Header<'a> {
        Header { time_s, key, tags }
    }

    /// Divides a line into its header and the encrypted frame. A line without a valid header is all frame.
    pub fn split(line: &'a str) -> (Option<Header<'a>>, &'a str) {
        let Some((first, frame)) = line.split_once(' ') else { return (None, line) };
        match Header::parse(first) {
            Some(header) => (Some(header), frame),
            None => (None, line),
        }
    }

    fn parse(text: &'a str) -> Option<Header<'a>> {
        let (time, rest) = text.split_once(':')?;
        let (key, tags) = rest.split_once(':')?;
        Some(Header { time_s: time.parse().ok()?, key, tags })
    }

    /// Whether the frame may have an entry with one of these tags.
    pub fn may_have(&self, tags: &BTreeSet<&[u8]>) -> bool {
        self.tags.is_empty() || self.tags.as_bytes().chunks(TAG_LENGTH).any(|tag| tags.contains(tag))
    }
}

impl fmt::Display for Header<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.time_s, self.key, self.tags)
    }
}

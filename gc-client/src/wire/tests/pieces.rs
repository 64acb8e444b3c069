//! A reader for tests.

use std::io::{self, Read};

/// Returns a few bytes per read, so that values are split across buffer boundaries.
pub(crate) struct Pieces<'b> {
    bytes: &'b [u8],
    piece_bytes: usize,
}

impl<'b> Pieces<'b> {
    pub(crate) fn new(bytes: &'b [u8], piece_bytes: usize) -> Pieces<'b> {
        Pieces { bytes, piece_bytes }
    }
}

impl Read for Pieces<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let count = into.len().min(self.piece_bytes);
        self.bytes.read(&mut into[..count])
    }
}

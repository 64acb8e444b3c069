//! A buffered reader that tracks its offset in the stream.

use std::io::{self, Read};

use gc_api::append;

use super::WireError;

/// The buffer size for a list: one full TLS record. Few lists are read at once, so their buffers use little memory.
const LIST_BYTES: usize = 16 << 10;
/// The buffer size for a watch. It is small, since there is one watch for each resource, and most are idle.
const WATCH_BYTES: usize = 1 << 10;
/// The buffer size for a single object. It is small, because a buffer is allocated and zeroed for every response.
const OBJECT_BYTES: usize = 2 << 10;

/// A buffered reader for one response body.
#[derive(Debug)]
pub(super) struct Source<R> {
    reader: R,
    buffer: Vec<u8>,
    /// `buffer` grows for a larger JSON value, and shrinks back to this size once it is empty.
    normal_size: usize,
    start: usize,
    end: usize,
    /// How many bytes of the body come before `buffer[start]`.
    offset: u64,
}

impl<R: Read> Source<R> {
    pub(super) fn of_list(reader: R) -> Source<R> {
        Source::new(reader, LIST_BYTES)
    }

    pub(super) fn of_watch(reader: R) -> Source<R> {
        Source::new(reader, WATCH_BYTES)
    }

    pub(super) fn of_object(reader: R) -> Source<R> {
        Source::new(reader, OBJECT_BYTES)
    }

    fn new(reader: R, normal_size: usize) -> Source<R> {
        Source { reader, buffer: vec![0; normal_size], normal_size, start: 0, end: 0, offset: 0 }
    }

    /// How many bytes have been consumed.
    pub(super) fn offset(&self) -> u64 {
        self.offset
    }

    /// Whether the stream has ended. Waits for the next byte.
    pub(super) fn at_end(&mut self) -> io::Result<bool> {
        Ok(self.peek()?.is_none())
    }

    /// The next byte, which is not consumed; `None` at the end of the stream.
    pub(super) fn peek(&mut self) -> io::Result<Option<u8>> {
        Ok(self.available()?.first().copied())
    }

    /// Consumes the next byte. The end of the stream is an error.
    pub(super) fn byte(&mut self) -> Result<u8, WireError> {
        let byte = self.peek()?.ok_or_else(|| self.truncated())?;
        self.consume(1);
        Ok(byte)
    }

    /// Discards the next `count` bytes.
    #[inline]
    pub(super) fn skip(&mut self, count: u64) -> Result<(), WireError> {
        if count <= (self.end - self.start) as u64 {
            self.consume(count as usize);
            return Ok(());
        }
        self.consume_pieces(count, |_| ())
    }

    /// Consumes the next `count` bytes and appends them to `into`. The caller must limit `count`, which determines how
    /// much memory is allocated.
    pub(super) fn take(&mut self, count: usize, into: &mut Vec<u8>) -> Result<(), WireError> {
        self.consume_pieces(count as u64, |piece| append(into, piece))
    }

    /// Consumes `count` bytes, and passes them to `sink` in chunks as they arrive.
    fn consume_pieces(&mut self, mut count: u64, mut sink: impl FnMut(&[u8])) -> Result<(), WireError> {
        while count > 0 {
            let step = self.available()?.len().min(usize::try_from(count).unwrap_or(usize::MAX));
            if step == 0 {
                return Err(self.truncated());
            }
            sink(self.take_buffered(step));
            count -= step as u64;
        }
        Ok(())
    }

    /// An error at the current offset.
    pub(super) fn malformed(&self, what: impl Into<String>) -> WireError {
        WireError::malformed(self.offset, what)
    }

    /// The error for a stream that ends too early.
    pub(super) fn truncated(&self) -> WireError {
        let end = self.offset + self.buffered().len() as u64;
        WireError::malformed(end, "the body is truncated")
    }

    /// The buffered bytes, possibly none.
    #[inline]
    pub(super) fn buffered(&self) -> &[u8] {
        &self.buffer[self.start..self.end]
    }

    /// Reads more bytes without discarding unconsumed data. The buffer may grow to `bytes_max`. Returns false at the
    /// end of the stream.
    pub(super) fn read_more(&mut self, bytes_max: usize) -> io::Result<bool> {
        if self.end == self.buffer.len() && self.start > 0 {
            self.buffer.copy_within(self.start..self.end, 0);
            (self.start, self.end) = (0, self.end - self.start);
        } else if self.end == self.buffer.len() {
            self.buffer.resize((2 * self.end).min(bytes_max), 0);
        }
        self.read()
    }

    /// Consumes `count` buffered bytes and returns them.
    pub(super) fn take_buffered(&mut self, count: usize) -> &[u8] {
        let start = self.start;
        self.consume(count);
        &self.buffer[start..self.start]
    }

    /// The buffered bytes; waits for some if there are none. Empty at the end of the stream.
    fn available(&mut self) -> io::Result<&[u8]> {
        if self.start == self.end {
            if self.normal_size < self.buffer.len() {
                self.buffer = vec![0; self.normal_size];
            }
            (self.start, self.end) = (0, 0);
            self.read()?;
        }
        Ok(&self.buffer[self.start..self.end])
    }

    /// Reads into the free end of the buffer. Returns false at the end of the stream.
    fn read(&mut self) -> io::Result<bool> {
        let free = &mut self.buffer[self.end..];
        loop {
            match self.reader.read(free) {
                Ok(count) => {
                    // A broken reader may claim more bytes than there was room for; it must not cause a panic.
                    self.end += count.min(free.len());
                    return Ok(count > 0);
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Consumes up to `count` buffered bytes.
    #[inline]
    pub(super) fn consume(&mut self, count: usize) {
        let count = count.min(self.end - self.start);
        self.start += count;
        self.offset += count as u64;
    }
}

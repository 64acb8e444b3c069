//! Derives pseudo-random values from the bytes of a fuzz input, so that structured inputs can be stored, mutated and
//! shrunk as plain bytes.

/// Turns the bytes of a fuzz input into numbers, booleans and strings. Bytes past the end of the input count as zeros.
#[derive(Debug)]
pub struct ByteSource<'b>(&'b [u8]);

impl<'b> ByteSource<'b> {
    /// Creates a source that reads `bytes` from the start.
    pub fn new(bytes: &'b [u8]) -> ByteSource<'b> {
        ByteSource(bytes)
    }

    /// The next byte.
    pub fn byte(&mut self) -> u8 {
        self.0.split_off_first().copied().unwrap_or(0)
    }

    /// A number below the limit; 0 if the limit is 0.
    pub fn below(&mut self, limit: usize) -> usize {
        let number = if limit <= 256 {
            usize::from(self.byte())
        } else {
            usize::from(self.byte()) << 16 | usize::from(self.byte()) << 8 | usize::from(self.byte())
        };
        number.checked_rem(limit).unwrap_or_default()
    }

    /// A random boolean.
    pub fn flag(&mut self) -> bool {
        self.byte() & 1 == 1
    }

    /// A random item of the slice; `None` if the slice is empty.
    pub fn pick<'t, T: ?Sized>(&mut self, of: &[&'t T]) -> Option<&'t T> {
        of.get(self.below(of.len())).copied()
    }

    /// A short string: usually lower-case letters, sometimes any characters.
    pub fn text(&mut self) -> String {
        let length = self.below(12);
        if self.below(4) > 0 {
            return (0..length).map(|_| char::from(b'a' + self.byte() % 26)).collect();
        }
        (0..length)
            .map(|_| match self.byte() {
                ordinary @ 0..0x80 => char::from(ordinary),
                high => char::from_u32(u32::from(high) << 9 | u32::from(self.byte())).unwrap_or('\u{fffd}'),
            })
            .collect()
    }

    /// Whether all bytes were read.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

//! Splits a JSON stream into values, so that serde_json can parse each value from a slice. serde_json's own stream
//! reader works byte by byte, and is ten times slower.

use std::io::Read;

use memchr::memchr2;

use crate::wire::WireError;
use crate::wire::source::Source;

/// The size limit for one JSON value. By default etcd stores objects of at most 1.5 MiB, but their JSON can be several
/// times as long, since an escaped character takes six bytes.
const VALUE_BYTES_MAX: usize = 64 << 20;

/// Consumes the next value and returns it. The value is not validated; the caller parses it.
pub(super) fn next_value<R: Read>(source: &mut Source<R>) -> Result<&[u8], WireError> {
    next_byte(source)?;
    let (mut end, mut searched) = (ValueEnd::default(), 0);
    loop {
        let buffered = source.buffered();
        if let Some(length) = end.find(&buffered[searched..]) {
            return Ok(source.take_buffered(searched + length));
        }
        searched = buffered.len();
        if VALUE_BYTES_MAX <= searched {
            source.consume(searched);
            return Err(source.malformed("an object of more bytes than any server sends"));
        }
        if !source.read_more(VALUE_BYTES_MAX)? {
            return Err(source.truncated());
        }
    }
}

/// Consumes the next value and returns it. Fails unless it is an object.
pub(super) fn next_object<'s, R: Read>(source: &'s mut Source<R>, what: &str) -> Result<&'s [u8], WireError> {
    check_next(source, b'{', what)?;
    next_value(source)
}

/// Returns the next byte that is not white space. It is not consumed.
pub(super) fn next_byte<R: Read>(source: &mut Source<R>) -> Result<u8, WireError> {
    skip_space(source)?.ok_or_else(|| source.truncated())
}

/// Consumes white space and returns the byte after it; `None` at the end of the stream.
pub(super) fn skip_space<R: Read>(source: &mut Source<R>) -> Result<Option<u8>, WireError> {
    loop {
        match source.peek()? {
            Some(b' ' | b'\t' | b'\n' | b'\r') => source.consume(1),
            other => return Ok(other),
        }
    }
}

/// Consumes the next byte that is not white space. Fails unless it equals `byte`.
pub(super) fn expect<R: Read>(source: &mut Source<R>, byte: u8, what: &str) -> Result<(), WireError> {
    check_next(source, byte, what)?;
    source.consume(1);
    Ok(())
}

fn check_next<R: Read>(source: &mut Source<R>, byte: u8, what: &str) -> Result<(), WireError> {
    match next_byte(source)? {
        found if found == byte => Ok(()),
        found => Err(source.malformed(format!("JSON: expected {what}, found {:?}", char::from(found)))),
    }
}

/// Returns whether the current object or array has another member or element. Consumes the comma before that member or
/// element, or the closing bracket `close` if none is left.
pub(super) fn has_next<R: Read>(
    source: &mut Source<R>,
    is_first: &mut bool,
    close: u8,
) -> Result<bool, WireError> {
    if next_byte(source)? == close {
        source.consume(1);
        return Ok(false);
    }
    if !std::mem::replace(is_first, false) {
        expect(source, b',', "a comma")?;
    }
    Ok(true)
}

/// Finds the end of a value whose bytes arrive in pieces.
#[derive(Debug, Default)]
struct ValueEnd {
    open_brackets: usize,
    is_in_string: bool,
    /// Whether the last byte was a backslash that escapes the next one.
    is_escaped: bool,
    /// Whether the value is a number, a boolean or null, which ends where the next token begins.
    is_word: bool,
}

impl ValueEnd {
    /// Scans the next chunk. Returns the offset in `bytes` at which the value ends, or `None` if the value continues.
    fn find(&mut self, bytes: &[u8]) -> Option<usize> {
        let mut at = 0;
        while let Some(byte) = bytes.get(at) {
            at += 1;
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'"' => {
                    self.is_in_string = !self.is_in_string;
                    if !self.is_in_string && self.open_brackets == 0 {
                        return Some(at);
                    }
                }
                b'\\' if self.is_in_string => self.is_escaped = true,
                _ if self.is_in_string => at += memchr2(b'"', b'\\', &bytes[at..])?,
                b'{' | b'[' => self.open_brackets += 1,
                b',' | b'}' | b']' if self.is_word => return Some(at - 1),
                b'}' | b']' => {
                    self.open_brackets = self.open_brackets.saturating_sub(1);
                    if self.open_brackets == 0 {
                        return Some(at);
                    }
                }
                _ => self.is_word = self.open_brackets == 0,
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::tests::pieces::Pieces;

    fn elements<R: Read>(source: &mut Source<R>) -> Result<Vec<String>, WireError> {
        let (mut elements, mut is_first) = (Vec::new(), true);
        expect(source, b'[', "an array")?;
        while has_next(source, &mut is_first, b']')? {
            elements.push(String::from_utf8(next_value(source)?.to_vec()).unwrap());
        }
        Ok(elements)
    }

    #[test]
    fn values_end_where_the_next_token_begins() {
        let text = r#" [1,true , "a,]\"\\", [[],{"}":"]"}] ,{"a":-1.5e3}, null] 7"#;
        let expected = ["1", "true ", r#""a,]\"\\""#, r#"[[],{"}":"]"}]"#, r#"{"a":-1.5e3}"#, "null"];
        for piece in [1, 2, 3, 100] {
            let mut source = Source::of_watch(Pieces::new(text.as_bytes(), piece));
            assert_eq!(elements(&mut source).unwrap(), expected);
            assert_eq!(skip_space(&mut source).unwrap(), Some(b'7'));
        }
    }

    #[test]
    fn damaged_arrays_are_errors() {
        for text in ["", "[", "[1", "[1,", "{}", "[1,\"]", "[[1]", "[\"a\" \"b\"]"] {
            assert!(elements(&mut Source::of_list(text.as_bytes())).is_err(), "{text}");
        }
    }
}

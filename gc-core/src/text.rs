//! Bounds the size of untrusted text that is kept in memory.

/// The length at which strings are truncated. Most object names have at most 253 bytes, but an owner reference can
/// contain any text.
const TEXT_BYTES_MAX: usize = 253;

pub(crate) fn shorten(text: &str) -> Box<str> {
    let end = (0..=TEXT_BYTES_MAX.min(text.len())).rfind(|end| text.is_char_boundary(*end));
    text.get(..end.unwrap_or_default()).unwrap_or_default().into()
}

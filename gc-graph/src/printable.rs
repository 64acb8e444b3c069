//! Escaping and quoting of tenant-controlled strings in messages.

use std::borrow::Cow;

/// Escapes non-printable characters, such as line breaks, terminal control codes and bidirectional text marks.
pub fn printable(text: &str) -> String {
    // Every log line passes through here, and nearly all of them are plain ASCII.
    if text.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        return text.to_owned();
    }
    let mut line = String::with_capacity(text.len());
    for c in text.chars() {
        let is_visible = matches!(c, '"' | '\'' | '\\') || c.escape_debug().len() == 1;
        if is_visible { line.push(c) } else { line.extend(c.escape_debug()) }
    }
    line
}

/// Quotes a string if it contains whitespace. An owner reference can contain whole sentences, which could otherwise be
/// mistaken for advice from this program.
pub fn quoted(text: &str) -> Cow<'_, str> {
    if text.contains(char::is_whitespace) { format!("{text:?}").into() } else { text.into() }
}

/// Quotes `text` if a POSIX shell would interpret it.
pub fn shell_word(text: &str) -> String {
    let is_plain = text.chars().all(|it| it.is_ascii_alphanumeric() || "-_./:@=,".contains(it));
    if is_plain && !text.is_empty() { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r2b_texts_of_tenants_are_escaped_and_quoted() {
        let text = "é日\\ \"it's\" \u{202e}\u{2028}\u{1b}[31m\n";
        assert_eq!(printable(text), "é日\\ \"it's\" \\u{202e}\\u{2028}\\u{1b}[31m\\n");
        assert_eq!(["a ~", "a\x1f", "a\x7f"].map(printable), ["a ~", "a\\u{1f}", "a\\u{7f}"]);
        assert_eq!(quoted("apps/v1"), "apps/v1");
        assert_eq!(quoted("v1: run \"x\"\u{202e}"), r#""v1: run \"x\"\u{202e}""#);
    }
}

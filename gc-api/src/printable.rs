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

/// Quotes `text` if a shell of this system would interpret it: cmd or PowerShell on Windows, and otherwise a POSIX shell.
pub fn shell_word(text: &str) -> String {
    if cfg!(windows) { windows_word(text) } else { posix_word(text) }
}

fn is_plain(text: &str, punctuation: &str) -> bool {
    // At the start of a word, zsh expands `=`, and PowerShell `@`.
    !text.is_empty()
        && !text.starts_with(['=', '@'])
        && text.chars().all(|it| it.is_ascii_alphanumeric() || punctuation.contains(it))
}

fn posix_word(text: &str) -> String {
    if is_plain(text, "-_./:@=,") { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}

/// cmd and PowerShell share double quotes, but no way to escape within them. A character that one of them would
/// interpret becomes `?`, so that the command fails instead of running a part of a name.
fn windows_word(text: &str) -> String {
    if is_plain(text, "-_./:@=") {
        return text.to_owned();
    }
    // kubectl takes a patch as YAML, which has single quotes, unless it begins with a brace.
    let is_patch = (text.starts_with("{\"") || text.starts_with("[{\"")) && !text.contains(['\'', '\\']);
    let text = if is_patch { format!("--- {}", text.replace('"', "'")) } else { text.to_owned() };
    let mut word = String::from('"');
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        word.push(match (letter, letters.peek()) {
            // As in the path `\\wsl$\Ubuntu`.
            ('$', Some('\\')) => letter,
            ('"' | '“' | '”' | '„' | '`' | '%' | '$', _) => '?',
            // The end of a directory's path must not escape the quote.
            ('\\', None) => '/',
            _ => letter,
        });
    }
    word + "\""
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_stay_text_on_windows() {
        for (text, word) in [
            ("pod/db-0", "pod/db-0"),
            (r"Z:\My Files\a.yaml", r#""Z:\My Files\a.yaml""#),
            (r"\\wsl$\saved\", r#""\\wsl$\saved/""#),
            ("a=b,c=d", r#""a=b,c=d""#),
            (r#"{"spec":{"a":null}}"#, r#""--- {'spec':{'a':null}}""#),
            (r#"a" & $(b) %c%"#, r#""a? & ?(b) ?c?""#),
        ] {
            assert_eq!(windows_word(text), word);
        }
    }

    #[test]
    fn r2b_texts_of_tenants_are_escaped_and_quoted() {
        let text = "é日\\ \"it's\" \u{202e}\u{2028}\u{1b}[31m\n";
        assert_eq!(printable(text), "é日\\ \"it's\" \\u{202e}\\u{2028}\\u{1b}[31m\\n");
        assert_eq!(["a ~", "a\x1f", "a\x7f"].map(printable), ["a ~", "a\\u{1f}", "a\\u{7f}"]);
        assert_eq!(quoted("apps/v1"), "apps/v1");
        assert_eq!(quoted("v1: run \"x\"\u{202e}"), r#""v1: run \"x\"\u{202e}""#);
    }
}

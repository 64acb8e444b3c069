//! Breaks a paragraph into lines.

use textwrap::core::Word;
use textwrap::{Options, WordSeparator, WordSplitter};

/// A word that is too long stays whole. The terminal continues it on the next row, and copies it as one.
pub(crate) fn wrap(text: &str, columns: usize, first: &str, rest: &str) -> String {
    let options = Options::new(columns)
        .initial_indent(first)
        .subsequent_indent(rest)
        .break_words(false)
        .word_separator(WordSeparator::Custom(|line| Box::new(words(line).into_iter().map(Word::from))))
        .word_splitter(WordSplitter::NoHyphenation);
    textwrap::fill(text, options)
}

/// Splits `text` where a line may end. Users copy `NAME -n NAMESPACE` and text in backticks, so each is one word.
pub(crate) fn words(text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut start = 0;
    let mut is_quoted = false;
    for (at, letter) in text.char_indices() {
        let (before, after) = text.split_at(at);
        let is_namespace = after.starts_with("-n ") || before.ends_with(" -n ");
        if before.ends_with(' ') && letter != ' ' && !is_quoted && !is_namespace {
            words.push(&text[start..at]);
            start = at;
        }
        if letter == '`' {
            is_quoted = !is_quoted && after[1..].contains('`');
        }
    }
    words.push(&text[start..]);
    words
}

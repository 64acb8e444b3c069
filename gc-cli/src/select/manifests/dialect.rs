//! Rewrites the scalars that kubectl, which follows YAML 1.1, reads in another way than the parser does.

use std::borrow::Cow;

use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle};

/// kubectl knows these words in lower case, in upper case and with a capital first letter. The parser ignores the case.
const WORDS: [&str; 10] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null", ".inf"];
/// YAML 1.1 takes these for line breaks, so kubectl indents the text after them.
const SEPARATORS: [char; 2] = ['\u{2028}', '\u{2029}'];

/// Returns `text` in a form from which the parser reads what kubectl reads. The lines keep their numbers.
pub(super) fn as_kubectl_reads(text: &str) -> Cow<'_, str> {
    let (mut rewritten, mut copied) = (String::new(), 0);
    // The real parser reports the errors.
    for (event, span) in Parser::new_from_str(text).map_while(Result::ok) {
        let (Event::Scalar { style, tag: None, .. }, Some(range)) = (event, span.byte_range()) else {
            continue;
        };
        let (Some(before), Some(source)) = (text.get(copied..range.start), text.get(range.clone())) else {
            continue;
        };
        let replacement = match style {
            ScalarStyle::Plain { .. } => plain(source),
            ScalarStyle::Literal { .. } => without_indentation(source, span.start.col()),
            ScalarStyle::SingleQuoted { .. } => without_indentation(source, usize::MAX),
            _ => None,
        };
        if let Some(replacement) = replacement {
            rewritten.extend([before, &replacement]);
            copied = range.end;
        }
    }
    if copied == 0 { text.into() } else { (rewritten + &text[copied..]).into() }
}

fn plain(source: &str) -> Option<String> {
    let unsigned = source.trim_start_matches(['+', '-']);
    let is_mixed_case =
        WORDS.iter().any(|word| word.eq_ignore_ascii_case(unsigned)) && !has_usual_case(unsigned);
    let is_not_a_number = unsigned.eq_ignore_ascii_case(".nan");
    // A commit such as 12e4567 is too large for a number.
    let overflows = source.parse::<f64>().is_ok_and(|it| !it.is_finite());
    (is_mixed_case || is_not_a_number || overflows).then(|| format!("'{source}'"))
}

fn has_usual_case(word: &str) -> bool {
    let rest = word.trim_start_matches('.').get(1..).unwrap_or_default();
    word == word.to_ascii_uppercase() || rest == rest.to_ascii_lowercase()
}

/// Removes up to `width` spaces after each separator.
fn without_indentation(source: &str, width: usize) -> Option<String> {
    let unindented = source.split_inclusive(SEPARATORS).enumerate().map(|(index, part)| {
        let spaces = part.len() - part.trim_start_matches(' ').len();
        &part[if index == 0 { 0 } else { spaces.min(width) }..]
    });
    source.contains(SEPARATORS).then(|| unindented.collect())
}

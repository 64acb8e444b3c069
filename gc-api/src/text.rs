//! Phrases that the messages of several crates share.

use std::fmt::Display;

/// Ends a shortened list with the number of items that it does not show.
///
/// ```
/// assert_eq!(gc_api::and_more("a, b", 5), "a, b and 5 more");
/// assert_eq!(gc_api::and_more("a, b", 0), "a, b");
/// ```
pub fn and_more(shown: impl Display, others: usize) -> String {
    if others == 0 { shown.to_string() } else { format!("{shown} and {others} more") }
}

/// Joins the first `shown_max` of `names` with commas, and says how many of all `count` are left out.
///
/// ```
/// assert_eq!(gc_api::list_names(["a", "b", "c"], 7, 2), "a, b and 5 more");
/// ```
pub fn list_names(names: impl IntoIterator<Item: Display>, count: usize, shown_max: usize) -> String {
    let shown: Vec<String> = names.into_iter().take(shown_max).map(|name| name.to_string()).collect();
    and_more(shown.join(", "), count.saturating_sub(shown.len()))
}

/// The start of `text` that has at most `bytes_max` bytes, and ends at a character boundary.
pub fn truncate(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

/// Like [`truncate`], but a truncated text ends with `…`, which counts towards `bytes_max`.
///
/// ```
/// assert_eq!(gc_api::shorten("éééé", 8), "éééé");
/// assert_eq!(gc_api::shorten("ééééé", 8), "éé…");
/// ```
pub fn shorten(text: &str, bytes_max: usize) -> String {
    if text.len() <= bytes_max {
        return text.to_owned();
    }
    format!("{}…", truncate(text, bytes_max.saturating_sub("…".len())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r9_long_texts_are_shortened_at_a_character() {
        assert_eq!(shorten("short", 1_024), "short");
        assert_eq!(shorten(&"x".repeat(1_024), 1_024).len(), 1_024);
        let long = shorten(&"é".repeat(5_000), 1_024);
        assert!(long.len() <= 1_024 && long.ends_with("é…"));
    }

    #[test]
    fn r9_long_lists_say_how_many_names_follow() {
        assert_eq!(list_names(["a", "b"], 2, 2), "a, b");
        assert_eq!(list_names(["a", "b"], 9, 1), "a and 8 more");
    }
}

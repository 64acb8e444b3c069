//! Helpers that validate names, and that shorten lists and strings for messages.

/// The maximum length of a DNS subdomain (RFC 1123).
pub const DNS_SUBDOMAIN_BYTES_MAX: usize = 253;

/// Checks for a DNS subdomain (RFC 1123), which the names of most objects must be.
pub fn is_dns_subdomain(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    let is_label = |it: &str| !it.is_empty() && it.trim_matches('-') == it && it.chars().all(is_allowed);
    text.len() <= DNS_SUBDOMAIN_BYTES_MAX && text.split('.').all(is_label)
}

/// Joins at most `max` of the `count` names with commas, and appends "and N more" for the rest.
pub fn list_names<T: Into<String>>(names: impl IntoIterator<Item = T>, count: usize, max: usize) -> String {
    let names: Vec<String> = names.into_iter().take(max).map(Into::into).collect();
    gc_api::and_more(names.join(", "), count.saturating_sub(names.len()))
}

/// Truncates a string to at most `bytes_max` bytes, at a character boundary.
pub(crate) fn truncate(text: &str, bytes_max: usize) -> &str {
    let mut end = bytes_max.min(text.len());
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    text.get(..end).unwrap_or_default()
}

/// Like `truncate`, but a truncated string ends with `…`.
pub fn shorten(text: &str, bytes_max: usize) -> String {
    if text.len() <= bytes_max {
        return text.to_owned();
    }
    format!("{}…", truncate(text, bytes_max.saturating_sub("…".len())))
}

/// Formats the error of the YAML parser as one line, with the key and its position.
pub fn yaml_problem(error: &impl std::fmt::Display) -> String {
    let words = error.to_string();
    let words = words.lines().next().unwrap_or_default();
    words
        .replace(", set DuplicateKeyPolicy in Options if acceptable", "")
        .replace("mapping start", "a mapping")
        .replace("sequence start", "a list")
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

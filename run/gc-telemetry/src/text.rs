//! Helpers that validate names, and that word the errors of the YAML parser.

/// The maximum length of a DNS subdomain (RFC 1123).
pub const DNS_SUBDOMAIN_BYTES_MAX: usize = 253;

/// Checks for a DNS subdomain (RFC 1123), which the names of most objects must be.
pub fn is_dns_subdomain(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    let is_label = |it: &str| !it.is_empty() && it.trim_matches('-') == it && it.chars().all(is_allowed);
    text.len() <= DNS_SUBDOMAIN_BYTES_MAX && text.split('.').all(is_label)
}

/// Formats the error of the YAML parser as one line, with the key and its position.
pub fn yaml_problem(error: &impl std::fmt::Display) -> String {
    let words = error.to_string();
    let words = words.lines().next().unwrap_or_default();
    words
        .replace(", set DuplicateKeyPolicy in Options if acceptable", "")
        .replace("cannot deserialize null into string; use Option<String>", "a value is missing")
        .replace("mapping start", "a mapping")
        .replace("sequence start", "a list")
}

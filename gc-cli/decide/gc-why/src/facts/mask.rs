//! Masks passwords and tokens in messages, in lines of logs and in annotations.

/// The ends of the keys whose values are masked, in lower case.
const KEYS: [&str; 14] = [
    "password",
    "passwd",
    "pwd",
    "token",
    "apikey",
    "api_key",
    "secretkey",
    "secret_key",
    "accesskey",
    "access_key",
    "accountkey",
    "client_secret",
    "sig",
    "signature",
];

pub(super) fn mask(text: &mut String) {
    let mut from = 0;
    while let Some(start) = text[from..].find("://").map(|at| from + at + "://".len()) {
        let authority = text[start..].split(['/', ' ', '"']).next().unwrap_or_default();
        if let Some(length) = authority.rfind('@') {
            text.replace_range(start..start + length, "***");
        }
        from = start;
    }
    // MySQL's driver writes `user:password@tcp(host)`.
    for end in Vec::from_iter(text.rmatch_indices("@tcp(").map(|(at, _)| at)) {
        if let Some(start) = text.get(..end).map(|it| it.rfind([' ', '"', '=', '(']).map_or(0, |at| at + 1)) {
            text.replace_range(start..end, "***");
        }
    }
    for key in KEYS {
        let ends =
            Vec::from_iter(text.to_ascii_lowercase().rmatch_indices(key).map(|(at, _)| at + key.len()));
        for end in ends {
            if let Some((start, length)) = text.get(end..).and_then(value) {
                text.replace_range(end + start..end + start + length, "***");
            }
        }
    }
}

/// The start and the length of the value in what follows a key: `=value`, `="value"` or `": "value"`.
fn value(rest: &str) -> Option<(usize, usize)> {
    let after_quote = rest.trim_start_matches('\\').strip_prefix(['"', '\'']);
    let quoted = after_quote
        .and_then(|it| it.strip_prefix(':'))
        .map(str::trim_start)
        .filter(|it| it.starts_with(['"', '\'', '\\']));
    let after = rest.strip_prefix('=').or(quoted)?;
    let value = after.trim_start_matches('\\').strip_prefix(['"', '\'']);
    let ends: &[char] =
        if value.is_some() { &['"', '\'', '\\'] } else { &[' ', '"', '\'', '\\', '&', ',', ';', ')'] };
    let value = value.unwrap_or(after);
    Some((rest.len() - value.len(), value.find(ends).unwrap_or(value.len())))
        .filter(|(_, length)| 0 < *length)
}

//! Values that must never appear in logs, errors or debug output.

use std::fmt;

/// A token, a password or a key. `Debug` redacts it, and there is no `Display`.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Secret(Vec<u8>);

impl Secret {
    pub(crate) fn new(value: impl Into<Vec<u8>>) -> Secret {
        Secret(value.into())
    }

    /// The name of every accessor begins with `reveal`, so that one search finds all code that reads a secret.
    pub(crate) fn reveal(&self) -> &[u8] {
        &self.0
    }

    /// Returns the value as text, or an empty string if it is not valid UTF-8.
    pub(crate) fn reveal_str(&self) -> &str {
        std::str::from_utf8(&self.0).unwrap_or_default()
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("<redacted>")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r2_debug_output_hides_secrets() {
        let shown = format!("{:?} {:#?}", Secret::new("hunter2"), Some(Secret::new("hunter2")));
        assert!(!shown.contains("hunter2"), "{shown}");
        assert!(shown.contains("<redacted>"), "{shown}");
    }
}

//! Collects the `Warning` headers of responses.

use std::sync::{Mutex, PoisonError};

use ureq::http::HeaderMap;
use ureq::http::header::WARNING;

#[derive(Default)]
pub(crate) struct Warnings(Mutex<Vec<String>>);

impl Warnings {
    pub(crate) fn add(&self, headers: &HeaderMap) {
        let mut warnings = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for text in headers.get_all(WARNING).iter().filter_map(|value| parse(value.as_bytes())) {
            if !warnings.contains(&text) {
                warnings.push(text);
            }
        }
    }

    pub(crate) fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// The API server sends `299 - "TEXT"`. It escapes only quotes and backslashes, so the text is also a JSON string.
fn parse(value: &[u8]) -> Option<String> {
    serde_json::from_slice(value.strip_prefix(b"299 - ")?).ok()
}

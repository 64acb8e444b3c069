//! The errors of a watch of whole objects.

use serde_json::Value;

use crate::{Error, Status, parse_status};

/// The error in the object of an `ERROR` event.
pub fn watch_error(json: &str) -> Error {
    let code = serde_json::from_str::<Value>(json)
        .ok()
        .and_then(|status| u16::try_from(status["code"].as_u64()?).ok());
    parse_status(code.unwrap_or(500), None, json.as_bytes()).into()
}

/// The version from which the watch cache has all events: the second number in `too old resource version: 1 (2345)`.
pub fn oldest_version(expired: &Status) -> Option<u64> {
    expired.message.rsplit_once('(')?.1.strip_suffix(')')?.parse().ok()
}

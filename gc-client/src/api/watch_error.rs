//! The errors of a watch of whole objects.

use serde_json::Value;

use crate::{Error, parse_status};

/// The error in the object of an `ERROR` event.
pub fn watch_error(json: &str) -> Error {
    let code = serde_json::from_str::<Value>(json)
        .ok()
        .and_then(|status| u16::try_from(status["code"].as_u64()?).ok());
    parse_status(code.unwrap_or(500), None, json.as_bytes()).into()
}

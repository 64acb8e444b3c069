//! Label selectors.

use gc_api::LabelSelector;
use serde_json::Value;

use crate::json::Json;

/// Whether a `LabelSelector` selects `object`. An empty selector selects everything.
pub(crate) fn selects(selector: &Value, object: &Value) -> bool {
    LabelSelector::from_json(selector).matches(object)
}

/// Writes labels as the parameter `labelSelector`.
pub(crate) fn as_parameter(labels: &Value) -> String {
    let pairs = labels.entries("").map(|(key, value)| format!("{key}={}", value.text("")));
    pairs.collect::<Vec<_>>().join(",")
}

//! Label selectors.

use gc_api::LabelSelector;
use gc_api::json::Json;
use serde_json::Value;

/// Whether a `LabelSelector` selects `object`. An empty selector selects everything.
pub(crate) fn selects(selector: &Value, object: &Value) -> bool {
    LabelSelector::from_json(selector).matches(object)
}

/// Writes labels as the parameter `labelSelector`.
pub(crate) fn as_parameter(labels: &Value) -> String {
    let pairs = labels.entries("").map(|(key, value)| format!("{key}={}", value.text("")));
    pairs.collect::<Vec<_>>().join(",")
}

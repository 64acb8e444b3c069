//! Label selectors.

use serde_json::Value;

use crate::json::Json;

/// Whether a `LabelSelector` selects `object`. An empty selector selects everything.
pub(crate) fn selects(selector: &Value, object: &Value) -> bool {
    let labels = object.at("metadata.labels");
    let holds = |expression: &Value| {
        let value = labels[expression.text("key")].as_str();
        let is_listed = value.is_some_and(|value| expression.has("values", value));
        match expression.text("operator") {
            "In" => is_listed,
            "NotIn" => !is_listed,
            "Exists" => value.is_some(),
            "DoesNotExist" => value.is_none(),
            _ => false,
        }
    };
    selector.entries("matchLabels").all(|(key, value)| labels[key] == *value)
        && selector.items("matchExpressions").iter().all(holds)
}

/// Writes labels as the parameter `labelSelector`.
pub(crate) fn as_parameter(labels: &Value) -> String {
    let pairs = labels.entries("").map(|(key, value)| format!("{key}={}", value.text("")));
    pairs.collect::<Vec<_>>().join(",")
}

//! Reads fields of Kubernetes objects in JSON.

use serde_json::Value;

/// Accessors that treat a missing field as empty.
pub trait ValueExt {
    /// The value as a string.
    fn text(&self) -> &str;

    /// The elements of an array.
    fn elements(&self) -> std::slice::Iter<'_, Value>;

    /// `metadata.FIELD` as a string.
    fn meta(&self, field: &str) -> &str;
}

impl ValueExt for Value {
    fn text(&self) -> &str {
        self.as_str().unwrap_or_default()
    }

    fn elements(&self) -> std::slice::Iter<'_, Value> {
        self.as_array().map(|array| array.iter()).unwrap_or_default()
    }

    fn meta(&self, field: &str) -> &str {
        self["metadata"][field].text()
    }
}

/// Whether a Pod or a Node has the condition `Ready`.
pub fn is_ready(object: &Value) -> bool {
    object["status"]["conditions"].elements().any(|it| it["type"] == "Ready" && it["status"] == "True")
}

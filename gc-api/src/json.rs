//! Reads the fields of objects for which [`ObjectExt`](crate::ObjectExt) has no method.
//! A field that is missing or has another type counts as empty.

use jiff::Timestamp;
use serde_json::Value;

/// A path is a list of keys with dots between them, such as `spec.nodeName`. The empty path is the value itself.
pub trait Json {
    /// The value, or `null`.
    fn at(&self, path: &str) -> &Value;

    /// A string.
    fn text(&self, path: &str) -> &str {
        text(self.at(path))
    }

    /// An integer, or 0.
    fn number(&self, path: &str) -> i64 {
        self.at(path).as_i64().unwrap_or_default()
    }

    /// The elements of a list.
    fn items(&self, path: &str) -> &[Value] {
        items(self.at(path))
    }

    /// The keys and values of a mapping.
    fn entries(&self, path: &str) -> impl Iterator<Item = (&String, &Value)> {
        self.at(path).as_object().into_iter().flatten()
    }

    /// Whether the list at `path` contains `text`.
    fn has(&self, path: &str, text: &str) -> bool {
        self.items(path).iter().any(|it| it == text)
    }

    /// Whether the list at `path` contains `text` or `*`.
    fn allows(&self, path: &str, text: &str) -> bool {
        self.has(path, text) || self.has(path, "*")
    }

    /// A time, in seconds since the Unix epoch.
    fn time_s(&self, path: &str) -> Option<i64> {
        parse_time(self.text(path))
    }
}

impl Json for Value {
    fn at(&self, path: &str) -> &Value {
        path.split_terminator('.').fold(self, |value, key| &value[key])
    }
}

/// Empty if the value is not a string.
pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Empty if the value is not a list.
pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Parses RFC 3339. Some programs write UTC without saying so.
pub fn parse_time(text: &str) -> Option<i64> {
    let time = text.parse::<Timestamp>().or_else(|_| format!("{text}Z").parse());
    time.ok().map(Timestamp::as_second)
}

/// Formats seconds since the Unix epoch as RFC 3339.
pub fn format_time(seconds: i64) -> String {
    Timestamp::from_second(seconds).map(|time| time.to_string()).unwrap_or_default()
}

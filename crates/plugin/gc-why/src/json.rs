//! Reads fields of objects. A field that is missing or has another type counts as empty.

use jiff::Timestamp;
use serde_json::Value;

/// A path is a list of keys with dots between them, such as `metadata.name`. The empty path is the value itself.
pub(crate) trait Json {
    fn at(&self, path: &str) -> &Value;

    fn text(&self, path: &str) -> &str {
        self.at(path).as_str().unwrap_or_default()
    }

    fn number(&self, path: &str) -> i64 {
        self.at(path).as_i64().unwrap_or_default()
    }

    fn items(&self, path: &str) -> &[Value] {
        self.at(path).as_array().map_or(&[], Vec::as_slice)
    }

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

    fn name(&self) -> &str {
        self.text("metadata.name")
    }

    fn namespace(&self) -> &str {
        self.text("metadata.namespace")
    }

    fn label(&self, key: &str) -> &str {
        self.at("metadata.labels")[key].text("")
    }

    fn annotation(&self, key: &str) -> &str {
        self.at("metadata.annotations")[key].text("")
    }

    fn is_terminating(&self) -> bool {
        !self.text("metadata.deletionTimestamp").is_empty()
    }

    /// When the deletion began, which is before `deletionTimestamp` if there is a grace period.
    fn deleted_s(&self) -> Option<i64> {
        let grace_s = self.number("metadata.deletionGracePeriodSeconds");
        Some(self.time_s("metadata.deletionTimestamp")?.saturating_sub(grace_s))
    }

    /// The condition of this type, or `null`.
    fn condition(&self, name: &str) -> &Value {
        self.items("status.conditions").iter().find(|it| it["type"] == name).unwrap_or(&Value::Null)
    }

    /// The reference to the owner that controls the object.
    fn controller_reference(&self) -> Option<&Value> {
        self.items("metadata.ownerReferences").iter().find(|it| it["controller"] == true)
    }
}

impl Json for Value {
    fn at(&self, path: &str) -> &Value {
        path.split_terminator('.').fold(self, |value, key| &value[key])
    }
}

/// Parses RFC 3339. Some programs write UTC without saying so.
pub(crate) fn parse_time(text: &str) -> Option<i64> {
    let time = text.parse::<Timestamp>().or_else(|_| format!("{text}Z").parse());
    time.ok().map(Timestamp::as_second)
}

pub(crate) fn format_time(seconds: i64) -> String {
    Timestamp::from_second(seconds).map(|time| time.to_string()).unwrap_or_default()
}

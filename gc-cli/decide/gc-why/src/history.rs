//! Reads from an object when it was deleted, and who has changed it.

use jiff::Timestamp;
use serde_json::Value;

/// What an object's metadata says about its deletion and about who has changed it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObjectHistory {
    /// When the object was created, in seconds since the Unix epoch.
    pub created_s: Option<i64>,
    /// When the object's deletion began, in seconds since the Unix epoch.
    pub deleted_s: Option<i64>,
    /// When the deletion's grace period ends (`metadata.deletionTimestamp`), in seconds since the Unix epoch.
    pub grace_ends_s: Option<i64>,
    /// The clients that have changed the object, from `metadata.managedFields`.
    pub writers: Vec<FieldManager>,
    /// The messages of status conditions that have changed since the deletion began, and the detach error of a
    /// VolumeAttachment.
    pub messages: Vec<String>,
}

/// An entry of `metadata.managedFields`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldManager {
    /// The name of the field manager, which the client chooses.
    pub name: String,
    /// When the manager last changed its fields, in seconds since the Unix epoch.
    pub written_s: Option<i64>,
    /// The finalizers that this manager has added.
    pub finalizers: Vec<String>,
}

impl ObjectHistory {
    /// Reads the history from the object's full JSON. Fields that are missing or invalid are ignored.
    pub fn new(object: &Value) -> ObjectHistory {
        let metadata = object.get("metadata").unwrap_or(&Value::Null);
        let grace = metadata["deletionGracePeriodSeconds"].as_i64().unwrap_or(0);
        let grace_ends_s = seconds(&metadata["deletionTimestamp"]);
        let deleted_s = grace_ends_s.map(|end| end.saturating_sub(grace));
        let writers = metadata["managedFields"].as_array().into_iter().flatten().map(|entry| {
            let finalizers = entry.pointer("/fieldsV1/f:metadata/f:finalizers").and_then(Value::as_object);
            let names =
                finalizers.into_iter().flat_map(|it| it.keys()).filter_map(|key| key.strip_prefix("v:"));
            FieldManager {
                name: entry["manager"].as_str().unwrap_or_default().into(),
                written_s: seconds(&entry["time"]),
                finalizers: names.filter_map(|name| serde_json::from_str(name).ok()).collect(),
            }
        });
        ObjectHistory {
            created_s: seconds(&metadata["creationTimestamp"]),
            deleted_s,
            grace_ends_s,
            writers: writers.collect(),
            messages: messages(object, deleted_s),
        }
    }
}

fn messages(object: &Value, deleted_s: Option<i64>) -> Vec<String> {
    let conditions = object.pointer("/status/conditions").and_then(Value::as_array);
    let is_new = |it: &&Value| deleted_s.is_some() && deleted_s <= seconds(&it["lastTransitionTime"]);
    let new = conditions.into_iter().flatten().filter(is_new);
    let messages = new.filter_map(|it| Some((it["type"].as_str()?, it["message"].as_str()?)));
    let detach_error = object.pointer("/status/detachError/message").and_then(Value::as_str);
    let all = messages.chain(detach_error.map(|message| ("detachError", message)));
    all.filter(|(_, message)| !message.is_empty())
        .map(|(kind, message)| format!("{kind}: {message}"))
        .collect()
}

fn seconds(time: &Value) -> Option<i64> {
    time.as_str()?.parse::<Timestamp>().ok().map(Timestamp::as_second)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn x1_history_has_the_deletion_and_new_messages() {
        let history = ObjectHistory::new(&json!({
            "metadata": {"deletionTimestamp": "2026-01-02T11:00:30Z", "deletionGracePeriodSeconds": 30},
            "status": {"conditions": [
                {"type": "Ready", "message": "old", "lastTransitionTime": "2026-01-01T00:00:00Z"},
                {"type": "Deleting", "message": "bucket not empty", "lastTransitionTime": "2026-01-02T11:30:00Z"},
            ]},
        }));
        assert_eq!(history.deleted_s, seconds(&json!("2026-01-02T11:00:00Z")));
        assert_eq!(history.messages, ["Deleting: bucket not empty"]);
        let invalid = json!({"metadata": {"managedFields": 7}, "status": []});
        assert_eq!(ObjectHistory::new(&invalid), ObjectHistory::default());
    }
}

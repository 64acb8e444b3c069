//! The messages in the status of an object.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use super::handlers;
use super::message::{Message, Source, Weight};
use crate::facts::Facts;
use crate::time::LASTING_S;
use crate::vendors::{Habit, known};
use crate::words::{is_conflict, is_failure, one_line};

/// The failing conditions of any age, those that have changed since the deletion, and other messages of the status.
pub(crate) fn messages(facts: &Facts, object: &Value) -> Vec<Message> {
    let mut messages = handlers::messages(facts, object);
    messages.extend(object.items("status.conditions").iter().filter_map(|it| condition(facts, object, it)));
    let is_read = |key: &str| {
        let others = known!(Habit::Progress(path) | Habit::OtherOperation(path) => *path);
        others.chain(["conditions"]).any(|path| path.split('.').next() == Some(key))
    };
    let mut fields = Vec::new();
    for (key, value) in object.entries("status").filter(|(key, _)| !is_read(key)) {
        find_messages(key, value, 0, &mut fields);
    }
    for (path, text) in fields {
        let text = one_line(text);
        let has_it = |it: &Message| {
            it.text.contains(&text)
                || matches!(&it.source, Source::Condition { reason, .. } if *reason == text)
        };
        if !messages.iter().any(has_it) {
            // A list of errors is a history, which does not say whether they still occur.
            let is_current =
                !object["status"].at(&path).is_array() && is_current(object, object.at("status"));
            let is_error = is_failure(&text) || (is_failure(&path) && !path.ends_with("eason"));
            let weight = weigh(facts, object, is_error && is_current, None);
            messages.push(Message { source: Source::Field(path), text, weight, since_s: None, is_current });
        }
    }
    messages
}

fn condition(facts: &Facts, object: &Value, condition: &Value) -> Option<Message> {
    const BAD_IF_TRUE: [&str; 20] = [
        "Error",
        "Fail",
        "Degraded",
        "Stalled",
        "Blocked",
        "Pressure",
        "Unavailable",
        "Paused",
        "Suspended",
        "Remaining",
        "Terminal",
        "Invalid",
        "NotReady",
        "Warning",
        "Deleting",
        "Terminating",
        "Disruption",
        "Recoverable",
        "Reconciling",
        "Progressing",
    ];
    let [name, status, reason, message] =
        ["type", "status", "reason", "message"].map(|it| condition.text(it));
    // Entries without a type are a history of phases, as in OLM.
    if name.is_empty() && (object.items("status.conditions").last() != Some(condition) || !is_failure(reason))
    {
        return None;
    }
    let is_bad_if_true = BAD_IF_TRUE.iter().any(|it| name.contains(it)) && !name.starts_with("NoError");
    let is_failing = status.is_empty() || (status == "True") == is_bad_if_true;
    let changed_s = condition.time_s("lastTransitionTime");
    let is_new =
        changed_s.zip(object.deleted_s()).is_some_and(|(changed_s, deleted_s)| deleted_s <= changed_s);
    // A condition that is false when all is well says nothing, however new it is.
    let is_all_clear = is_bad_if_true && status == "False" && !(name == "Progressing" && is_failure(message));
    let is_shown =
        if object["kind"] == "Pod" { is_failing && !message.is_empty() } else { is_failing || is_new };
    if !is_shown || is_all_clear || (!is_failing && message.is_empty()) {
        return None;
    }
    let is_error = is_failure(message) || is_failure(reason) || (is_bad_if_true && is_failure(name));
    // A condition from before the deletion is about something else, unless the controller has confirmed it since.
    let is_relevant = is_current(object, condition) && !["Pod", "Node"].contains(&object.text("kind"));
    let is_error = is_failing && is_error && is_relevant && !is_conflict(message);
    // A controller that reports on the deletion in another condition may have left this one behind.
    let is_since = |it: &Value| object.deleted_s() <= it.time_s("lastTransitionTime");
    let is_left = changed_s.is_some() && !is_new && object.items("status.conditions").iter().any(is_since);
    let weight = weigh(facts, object, is_error, changed_s);
    Some(Message {
        source: Source::Condition { name: name.into(), status: status.into(), reason: reason.into() },
        text: one_line(message),
        weight: if is_left { weight.min(Weight::Failure) } else { weight },
        since_s: changed_s,
        is_current: is_relevant && !is_left,
    })
}

/// False if `part` of the status describes an earlier generation. A deletion increases the generation.
fn is_current(object: &Value, part: &Value) -> bool {
    let observed = part["observedGeneration"].as_i64().or(object.at("status.observedGeneration").as_i64());
    let is_older = observed.is_some_and(|it| it < object.number("metadata.generation"));
    let changed_s = part.time_s("lastTransitionTime");
    !is_older
        || changed_s.zip(object.deleted_s()).is_some_and(|(changed_s, deleted_s)| deleted_s <= changed_s)
}

fn weigh(facts: &Facts, object: &Value, is_error: bool, since_s: Option<i64>) -> Weight {
    let Some(deleted_s) = object.deleted_s() else { return Weight::None };
    Weight::new(is_error, LASTING_S <= facts.since(deleted_s.max(since_s.unwrap_or(deleted_s))))
}

/// Collects the texts whose key suggests a message, such as `errorMessage` or `detachError.message`.
fn find_messages<'a>(path: &str, value: &'a Value, depth: usize, found: &mut Vec<(String, &'a str)>) {
    const DEPTH_MAX: usize = 2;
    const FOUND_MAX: usize = 5;
    let key = path.rsplit('.').next().unwrap_or_default().to_lowercase();
    let is_message = ["message", "msg", "error", "errors", "reason"].iter().any(|it| key.ends_with(it));
    let is_state = ["phase", "state", "status"].contains(&key.as_str()) && depth == 0;
    match value {
        Value::String(text) if found.len() < FOUND_MAX && !text.is_empty() => {
            let is_sentence = text.contains(' ');
            if (is_message && (depth == 0 || is_sentence)) || (is_state && (is_sentence || is_failure(text)))
            {
                found.push((path.to_owned(), text));
            }
        }
        Value::Object(fields) if depth < DEPTH_MAX => {
            fields
                .iter()
                .for_each(|(key, value)| find_messages(&format!("{path}.{key}"), value, depth + 1, found));
        }
        Value::Array(items) if is_message => {
            items.iter().for_each(|it| find_messages(path, it, depth, found));
        }
        _ => {}
    }
}

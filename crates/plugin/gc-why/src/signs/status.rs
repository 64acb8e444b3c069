//! The messages in the status of an object, and the progress that Kopf stores.

use serde_json::Value;

use super::message::{Message, Weight};
use crate::facts::Facts;
use crate::finding::{LASTING_S, REACTION_S, SLOW_S};
use crate::json::Json;
use crate::words::{is_failure, is_pending, one_line};

/// The failing conditions of any age, those that have changed since the deletion, and other messages of the status.
pub(crate) fn messages(facts: &Facts, object: &Value) -> Vec<Message> {
    let mut messages = kopf(facts, object);
    messages.extend(object.items("status.conditions").iter().filter_map(|it| condition(facts, object, it)));
    let mut fields = Vec::new();
    for (key, value) in
        object.entries("status").filter(|(key, _)| !["conditions", "kopf"].contains(&key.as_str()))
    {
        find_messages(key, value, 0, &mut fields);
    }
    for (path, text) in fields {
        let text = one_line(text);
        if !messages.iter().any(|it| it.text.contains(&text)) {
            // A list of errors is a history, which does not say whether they still occur.
            let is_history = object["status"].at(&path).is_array();
            let is_error =
                !is_history && (is_failure(&text) || (is_failure(&path) && !path.ends_with("eason")));
            let weight = weigh(facts, object, is_error && is_current(object, object.at("status")), None);
            messages.push(Message { text: format!("{path}: {text}"), weight });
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
    let state = if status.is_empty() { name.to_owned() } else { format!("{name}={status}") };
    let line = one_line(message);
    let parts = [&state, reason, &line].into_iter().filter(|it| !it.is_empty());
    let ago = changed_s.map(|it| format!(" (for {})", facts.age(it))).unwrap_or_default();
    let text = format!("{}{ago}", parts.collect::<Vec<_>>().join(": "));
    let is_error = is_failure(message) || is_failure(reason) || (is_bad_if_true && is_failure(name));
    // A condition from before the deletion is about something else, unless the controller has confirmed it since.
    let is_relevant = is_current(object, condition) && !["Pod", "Node"].contains(&object.text("kind"));
    let is_error = is_failing && is_error && is_relevant && !message.contains("the object has been modified");
    // A controller that reports on the deletion in another condition may have left this one behind.
    let is_since = |it: &Value| object.deleted_s() <= it.time_s("lastTransitionTime");
    let is_left = changed_s.is_some() && !is_new && object.items("status.conditions").iter().any(is_since);
    let weight = weigh(facts, object, is_error, changed_s);
    Some(Message { text, weight: if is_left { weight.min(Weight::Failure) } else { weight } })
}

/// False if `part` of the status describes an earlier generation. A deletion increases the generation.
fn is_current(object: &Value, part: &Value) -> bool {
    let is_older =
        part["observedGeneration"].as_i64().is_some_and(|it| it < object.number("metadata.generation"));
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
        // The last operation of Argo CD is a sync, and not the deletion.
        Value::Object(fields) if depth < DEPTH_MAX && key != "operationstate" => {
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

/// Kopf stores the progress of each handler in an annotation with any prefix, in the status, or in both.
fn kopf(facts: &Facts, object: &Value) -> Vec<Message> {
    let annotations = object.entries("metadata.annotations").filter_map(|(key, text)| {
        Some((key.rsplit('/').next()?.to_owned(), serde_json::from_str::<Value>(text.as_str()?).ok()?))
    });
    let in_status = object.entries("status.kopf.progress").map(|(key, value)| (key.clone(), value.clone()));
    let mut messages = Vec::new();
    for (handler, progress) in annotations.chain(in_status) {
        let (Some(retries), Some(started_s)) = (progress["retries"].as_i64(), progress.time_s("started"))
        else {
            continue;
        };
        if progress["success"] == true || retries == 0 {
            continue;
        }
        let (message, lasted_s) = (one_line(progress.text("message")), facts.since(started_s));
        let text = format!(
            "the handler {handler} has not succeeded in {retries} attempts for {}",
            facts.age(started_s)
        );
        // A handler from before the deletion is about something else. Kopf also retries a handler that only polls.
        let is_error = object.deleted_s().is_some_and(|it| it - REACTION_S <= started_s)
            && (!is_pending(&message) || SLOW_S <= lasted_s);
        let text = if message.is_empty() { text } else { format!("{text}: {message}") };
        let message = Message { text, weight: Weight::new(is_error, LASTING_S <= lasted_s) };
        if !messages.contains(&message) {
            messages.push(message);
        }
    }
    messages
}

//! The events about an object. By default, the API server keeps them for an hour.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use super::message::{Message, Source, Weight};
use crate::facts::Facts;
use crate::time::LASTING_S;
use crate::words::{is_conflict, is_failure, one_line};

/// The number of events that are shown for one object.
const SHOWN_MAX: usize = 5;

/// The events about an object, the oldest first. Without a UID, they are about any object of that name.
pub(crate) fn about<'a>(facts: &'a Facts, id: &ObjectId) -> Vec<&'a Value> {
    if id.name.is_empty() {
        return Vec::new();
    }
    let escape = |text: &str| text.replace('\\', r"\\").replace(',', r"\,").replace('=', r"\=");
    // By name, because some programs leave out the UID, and the kubelet writes the name of a node in its place.
    let fields = format!("involvedObject.kind={},involvedObject.name={}", escape(&id.kind), escape(&id.name));
    // Most events about cluster-scoped objects are stored in the namespace `default`.
    let namespace = if id.namespace.is_empty() { "default" } else { &id.namespace };
    let is_about = |event: &&Value| {
        let uid = event.text("involvedObject.uid");
        id.uid.is_empty() || uid.is_empty() || uid == id.uid || uid == id.name
    };
    let mut events: Vec<&Value> =
        facts.select("events", namespace, "", &fields).unwrap_or_default().iter().filter(is_about).collect();
    events.sort_by_key(|event| last_s(event));
    events
}

/// The warnings about `object`, and the other events since its deletion. The oldest is first.
pub(crate) fn messages(facts: &Facts, object: &Value, is_relevant: &dyn Fn(&Value) -> bool) -> Vec<Message> {
    let deleted_s = object.deleted_s().unwrap_or(i64::MAX);
    let mut events = about(facts, &ObjectId::of(object));
    events.retain(|event| is_relevant(event));
    events.retain(|event| is_warning(event) || deleted_s <= last_s(event));
    let newest_s = events.last().map_or(0, |event| last_s(event));
    let weigh = |event: &Value| {
        let is_error = is_warning(event) || is_failure(event.text("message"));
        // A controller that has gone on to something else has got past the failure.
        let is_current = deleted_s <= last_s(event) && newest_s - last_s(event) < LASTING_S;
        let same = events.iter().filter(|it| it["reason"] == event["reason"]);
        let began_s = same.map(|it| first_s(it)).min().unwrap_or(i64::MAX).max(deleted_s);
        let is_lasting =
            LASTING_S / 2 <= last_s(event).saturating_sub(began_s) && LASTING_S <= facts.since(began_s);
        let weight = Weight::new(is_error && !is_conflict(event.text("message")) && is_current, is_lasting);
        Message { weight, is_current, ..quote_series(event, &events) }
    };
    newest(&events).into_iter().map(weigh).collect()
}

/// gc-daemon says only once that it delays the deletions of garbage that keeps coming back, so that event is usually
/// about an earlier object of this name.
pub(crate) fn earlier_back_off(facts: &Facts, id: &ObjectId) -> Option<Message> {
    let mut namesakes = id.clone();
    namesakes.uid.clear();
    let event = about(facts, &namesakes).into_iter().rfind(|event| event["reason"] == "GarbageReturns")?;
    (event.text("involvedObject.uid") != id.uid).then(|| quote(event))
}

/// The newest warning for each reason.
pub(crate) fn warnings(facts: &Facts, id: &ObjectId) -> Vec<Message> {
    let warnings: Vec<&Value> = about(facts, id).into_iter().filter(|it| is_warning(it)).collect();
    newest(&warnings).into_iter().map(quote).collect()
}

/// The newest event for each reason, the oldest first. If there are many, warnings take precedence.
pub(crate) fn newest<'a>(events: &[&'a Value]) -> Vec<&'a Value> {
    let mut newest: Vec<&Value> = Vec::new();
    for event in events.iter().rev() {
        if !newest.iter().any(|it| it["reason"] == event["reason"]) {
            newest.push(event);
        }
    }
    newest.sort_by_key(|event| !is_warning(event));
    newest.truncate(SHOWN_MAX);
    newest.reverse();
    newest.sort_by_key(|event| last_s(event));
    newest
}

/// An event as a message that proves nothing.
pub(crate) fn quote(event: &Value) -> Message {
    let count = count(event);
    Message {
        source: Source::Event { reason: event.text("reason").into(), last_s: last_s(event), count },
        text: one_line(event.text("message")),
        weight: Weight::None,
        since_s: Some(first_s(event)),
        is_current: false,
    }
}

/// Like [`quote`], but counts the others of `all` that say the same. Some programs create an event for each repetition.
fn quote_series(event: &Value, all: &[&Value]) -> Message {
    let same = all.iter().filter(|it| it["reason"] == event["reason"] && it["message"] == event["message"]);
    let count = same.clone().map(|it| count(it).max(1)).fold(0, i64::saturating_add);
    Message {
        source: Source::Event { reason: event.text("reason").into(), last_s: last_s(event), count },
        since_s: same.map(|it| first_s(it)).min(),
        ..quote(event)
    }
}

fn count(event: &Value) -> i64 {
    event.number("count").max(event.number("series.count"))
}

pub(crate) fn is_warning(event: &Value) -> bool {
    event["type"] == "Warning"
}

/// Whether an event is about giving a claim its storage. That goes on during a deletion, and never delays it.
pub(crate) fn is_about_provisioning(event: &Value) -> bool {
    const WORDS: [&str; 6] = ["Provisioning", "Binding", "WaitFor", "Resiz", "Expand", "VolumeMismatch"];
    WORDS.iter().any(|word| event.text("reason").contains(word))
}

/// The program that has reported an event.
pub(crate) fn source(event: &Value) -> &str {
    let names = ["source.component", "reportingComponent"].map(|it| event.text(it));
    names.into_iter().find(|it| !it.is_empty()).unwrap_or_default()
}

pub(crate) fn last_s(event: &Value) -> i64 {
    let times = ["series.lastObservedTime", "lastTimestamp", "eventTime", "metadata.creationTimestamp"];
    times.iter().find_map(|it| event.time_s(it)).unwrap_or_default()
}

fn first_s(event: &Value) -> i64 {
    ["firstTimestamp", "eventTime"].iter().find_map(|it| event.time_s(it)).unwrap_or_else(|| last_s(event))
}

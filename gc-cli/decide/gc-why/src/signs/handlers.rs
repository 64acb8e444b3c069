//! The progress that a framework stores for each handler of an operator.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use super::message::{Message, Source, Weight};
use crate::facts::Facts;
use crate::time::{LASTING_S, REACTION_S, SLOW_S};
use crate::vendors::{Habit, known};
use crate::words::{is_pending, one_line};

/// The handlers that have been tried, and have not succeeded.
pub(super) fn messages(facts: &Facts, object: &Value) -> Vec<Message> {
    let annotations = object.annotations().filter_map(|(key, text)| {
        Some((key.rsplit('/').next()?.to_owned(), serde_json::from_str::<Value>(text.as_str()?).ok()?))
    });
    let in_status = known!(Habit::Progress(path) => path).flat_map(|path| object["status"].entries(path));
    let mut messages = Vec::new();
    for (name, progress) in annotations.chain(in_status.map(|(key, it)| (key.clone(), it.clone()))) {
        let (Some(retries), Some(started_s)) = (progress["retries"].as_i64(), progress.time_s("started"))
        else {
            continue;
        };
        if progress["success"] == true || retries == 0 {
            continue;
        }
        let (text, lasted_s) = (one_line(progress.text("message")), facts.since(started_s));
        // A handler from before the deletion is about something else. A handler that only polls is retried, too.
        let is_current = object.deleted_s().is_some_and(|it| it - REACTION_S <= started_s);
        let weight =
            Weight::new(is_current && (!is_pending(&text) || SLOW_S <= lasted_s), LASTING_S <= lasted_s);
        let source = Source::Handler { name, retries };
        let message = Message { source, text, weight, since_s: Some(started_s), is_current };
        if !messages.contains(&message) {
            messages.push(message);
        }
    }
    messages
}

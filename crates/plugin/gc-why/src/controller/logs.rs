//! The lines of a controller's log that concern an object.

use serde_json::Value;

use super::state::Container;
use crate::command::Command;
use crate::facts::{Answer, Facts, Question};
use crate::finding::{Finding, LASTING_S, Label};
use crate::json::{Json, parse_time};
use crate::object::ObjectId;
use crate::signs::message::{Message, Weight};
use crate::words::{is_failure, names, one_line};

/// The number of lines that are quoted.
const QUOTED_MAX: usize = 3;
/// A controller retries after at most 1,000 s. A failure that is older than this has not been repeated.
const RETRY_MAX_S: i64 = 30 * 60;

/// Quotes the last lines that name one of `objects`, and adds the command that prints the log. Without objects, quotes
/// the end of the log.
pub(crate) fn quote(
    facts: &Facts,
    container: &Container,
    objects: &[&Value],
    finding: &mut Finding,
) -> Vec<Message> {
    let resource =
        objects.first().and_then(|it| facts.kind_of(&ObjectId::of(it))).map(|it| it.plural.clone());
    let words =
        objects.iter().map(|it| it.name().to_owned()).chain(resource.iter().map(|it| format!("{it}\"")));
    let words = words.chain(resource.iter().map(|it| format!("{it}\\\"")));
    let Container { namespace, pod, name, is_previous } = container.clone();
    let mut command = Command::new("logs").word(&pod).namespace(&namespace).word("-c").word(&name);
    if is_previous {
        command = command.word("--previous");
    }
    let answer =
        facts.ask(Question::Log { namespace, pod, container: name, is_previous, words: words.collect() });
    let (messages, text) = match answer {
        Some(Answer::Lines(lines)) => {
            let messages = select(facts, lines, objects);
            let is_silent = messages.is_empty() && !objects.is_empty();
            (
                messages,
                if is_silent {
                    "its last lines do not name the object; for the whole log"
                } else {
                    "for the whole log"
                }
                .into(),
            )
        }
        Some(Answer::Failed(403, _)) => {
            (Vec::new(), "you may not read the log; somebody who may can run".into())
        }
        Some(Answer::Failed(_, message)) => {
            (Vec::new(), format!("the log cannot be read ({}); try", one_line(message)))
        }
        _ => (Vec::new(), "for the log".to_owned()),
    };
    messages.iter().for_each(|it| finding.row(Label::Log, &it.text));
    finding.step(Label::Log, text, command);
    messages
}

fn select(facts: &Facts, lines: &[String], objects: &[&Value]) -> Vec<Message> {
    let deleted_s = objects.iter().filter_map(|it| it.deleted_s()).min();
    let lines = lines.iter().map(|line| {
        match line.split_once(' ').and_then(|(time, text)| Some((parse_time(time)?, text))) {
            Some((time_s, text)) => (Some(time_s), text),
            None => (None, line.as_str()),
        }
    });
    let is_relevant = |(time_s, text): &(Option<i64>, &str)| {
        let is_about = objects.iter().any(|it| is_about(text, it))
            || (text.contains("forbidden") && text.contains("cannot"));
        let is_old = time_s.zip(deleted_s).is_some_and(|(time_s, deleted_s)| time_s < deleted_s);
        !text.trim().is_empty() && (objects.is_empty() || (is_about && !is_old))
    };
    let lines: Vec<(Option<i64>, &str)> = lines.filter(is_relevant).collect();
    // A controller logs other lines between its attempts, so the failures say more than the very last lines.
    let failures: Vec<(Option<i64>, &str)> =
        lines.iter().copied().filter(|(_, text)| is_failure(text)).collect();
    let is_current = |time_s: Option<i64>| {
        let newest_s = lines.last().and_then(|it| it.0).unwrap_or(facts.now_s());
        time_s.is_none_or(|it| facts.since(it) < RETRY_MAX_S && newest_s - it < LASTING_S / 2)
    };
    let has_failures = failures.last().is_some_and(|it| is_current(it.0));
    // The tail of a busy log covers little time, so repeated failures long after the deletion are enough. One failure
    // can be several lines.
    let is_repeated =
        3 <= failures.len() || failures.first().map(|it| it.0) != failures.last().map(|it| it.0);
    // After an hour, a controller retries so rarely that the tail may have only its last attempt.
    let is_last_word =
        failures.last() == lines.last() && deleted_s.is_some_and(|it| 6 * LASTING_S <= facts.since(it));
    let is_lasting =
        is_last_word || (is_repeated && deleted_s.is_some_and(|it| LASTING_S <= facts.since(it)));
    let shown = if !failures.is_empty() && (has_failures || objects.is_empty()) { &failures } else { &lines };
    let mut messages: Vec<Message> = Vec::new();
    let without_digits = |text: &str| text.replace(|it: char| it.is_ascii_hexdigit(), "");
    for (_, text) in shown.iter().rev() {
        let text = one_line(text);
        if messages.len() < QUOTED_MAX
            && !messages.iter().any(|it| without_digits(&it.text) == without_digits(&text))
        {
            messages.insert(0, Message { text, weight: Weight::new(has_failures, is_lasting) });
        }
    }
    messages
}

/// Whether a line names `object`, and not an object of the same name in another namespace.
fn is_about(line: &str, object: &Value) -> bool {
    let (namespace, name) = (object.namespace(), object.name());
    let has_namespace = names(line, "namespace") || line.contains(&format!("/{name}"));
    names(line, name) && (namespace.is_empty() || !has_namespace || names(line, namespace))
}

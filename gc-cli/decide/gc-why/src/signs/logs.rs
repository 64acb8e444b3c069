//! The lines of a controller's log that concern an object.

use std::collections::BTreeSet;

use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use super::fault::{self, Fault};
use super::log_line::Line;
use super::message::{Message, Source, Weight};
use crate::facts::{ANY_FAILURE, Answer, Facts, Question};
use crate::time::{LASTING_S, STALLED_S};
use crate::words::{names, one_line};

/// The number of lines that are quoted.
const QUOTED_MAX: usize = 3;
/// A controller retries after at most 1,000 s. A failure that is older than this has not been repeated.
const RETRY_MAX_S: i64 = 30 * 60;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Container {
    pub(crate) namespace: String,
    pub(crate) pod: String,
    pub(crate) name: String,
    /// Whether the log of the previous run is the interesting one.
    pub(crate) is_previous: bool,
}

/// What has come of reading a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reading {
    Read,
    /// Its end does not name the objects.
    Silent,
    /// Its end names them only before their deletion.
    SilentSinceDeletion,
    Forbidden,
    Failed(String),
    NotAsked,
}

/// The last lines that name one of `objects`. Without objects, the end of the log.
pub(crate) fn about(facts: &Facts, container: &Container, objects: &[&Value]) -> (Vec<Message>, Reading) {
    let resource =
        objects.first().and_then(|it| facts.kind_of(&ObjectId::of(it))).map(|it| it.plural.clone());
    let words =
        objects.iter().map(|it| it.name().to_owned()).chain(resource.iter().map(|it| format!("{it}\"")));
    let words = words.chain(resource.iter().map(|it| format!("{it}\\\"")));
    match read(facts, container, words.collect()) {
        Ok(lines) => {
            let is_named = lines.iter().any(|line| objects.iter().any(|it| is_about(facts, line, it)));
            let messages = select(facts, lines, objects);
            let reading = match (messages.is_empty() && !objects.is_empty(), is_named) {
                (false, _) => Reading::Read,
                (true, false) => Reading::Silent,
                (true, true) => Reading::SilentSinceDeletion,
            };
            (messages, reading)
        }
        Err(reading) => (Vec::new(), reading),
    }
}

/// The current errors that are about no single object. They are lasting if they keep a controller from working.
pub(crate) fn general_errors(facts: &Facts, container: &Container, kind: &str) -> Vec<Message> {
    let mut lines = read(facts, container, vec![ANY_FAILURE.into()]).unwrap_or_default();
    lines.retain(|it| {
        let is_current = it.time_s.is_none_or(|time_s| facts.since(time_s) < RETRY_MAX_S);
        is_current
            && it.is_failure()
            && !it.is_casual()
            && !it.has_subject()
            && it.subject_of_kind(kind).is_none()
            && fault::subject(it.raw).is_none()
    });
    let mut messages = quotes(facts, &lines, &[]);
    messages.retain_mut(|(message, count)| {
        // A cache that cannot be filled logs its error for ever, however little of the log there is.
        let stops_cache = matches!(Fault::read(&message.text), Some(fault) if fault.stops_cache());
        (message.weight, message.is_current) = (Weight::new(true, stops_cache), true);
        stops_cache || 1 < *count
    });
    messages.into_iter().map(|(message, _)| message).collect()
}

fn read<'a>(facts: &'a Facts, container: &Container, words: Vec<String>) -> Result<Vec<Line<'a>>, Reading> {
    let Container { namespace, pod, name, is_previous } = container.clone();
    match facts.ask(Question::Log { namespace, pod, container: name, is_previous, words }) {
        Some(Answer::Lines(lines)) => Ok(lines
            .iter()
            .map(|it| Line::parse(it))
            .filter(|it| !it.raw.trim().is_empty() && !it.is_about_event() && !it.is_admission())
            .collect()),
        Some(Answer::Failed(403, _)) => Err(Reading::Forbidden),
        Some(Answer::Failed(_, message)) => Err(Reading::Failed(one_line(message))),
        _ => Err(Reading::NotAsked),
    }
}

fn select(facts: &Facts, mut lines: Vec<Line<'_>>, objects: &[&Value]) -> Vec<Message> {
    let deleted_s = objects.iter().filter_map(|it| it.deleted_s()).min();
    lines.retain(|line| {
        let is_about = objects.iter().any(|it| is_about(facts, line, it) || refuses_resource(line, it));
        let is_old = line.time_s.zip(deleted_s).is_some_and(|(time_s, deleted_s)| time_s < deleted_s);
        objects.is_empty() || (is_about && !is_old)
    });
    if !objects.is_empty() {
        discount_echoes(facts, &mut lines);
    }
    let newest_s = lines.last().and_then(|it| it.time_s).unwrap_or(facts.now_s());
    let is_current = |time_s: Option<i64>| time_s.is_none_or(|it| newest_s - it < LASTING_S / 2);
    let is_older = |limit_s: i64| deleted_s.is_some_and(|it| limit_s <= facts.since(it));
    // A controller logs other lines between its attempts, so the failures say more than the very last lines.
    let failures: Vec<&Line<'_>> = lines.iter().filter(|it| it.is_failure()).collect();
    let is_last_word = lines.last().is_some_and(|it| it.is_failure() && !it.is_casual());
    let (first, last) = (failures.first().and_then(|it| it.time_s), failures.last().and_then(|it| it.time_s));
    let is_recent = last.is_none_or(|it| facts.since(it) < RETRY_MAX_S);
    // The tail of a busy log covers little time, so repeated failures long after the deletion are enough. One failure
    // can be several lines, and mere information has to be repeated three times.
    let is_casual = failures.iter().all(|it| it.is_casual());
    let is_repeated = match is_casual {
        true => quotes(facts, failures.iter().copied(), objects).iter().any(|(_, count)| 3 <= *count),
        false => 3 <= failures.len() || first != last,
    };
    let has_failures = !failures.is_empty() && is_current(last) && (is_recent || is_last_word);
    // After an hour, a controller retries so rarely that the tail may have only its last attempt.
    let is_lasting = (is_last_word && is_older(STALLED_S)) || (is_repeated && is_older(LASTING_S));
    let weight = Weight::new(has_failures && (is_repeated || !is_casual), is_lasting && is_recent);
    let shows_failures = !failures.is_empty() && (weight != Weight::None || objects.is_empty());
    let shown =
        if shows_failures { quotes(facts, failures, objects) } else { quotes(facts, &lines, objects) };
    let weigh = |(message, _): (Message, usize)| {
        let is_current = matches!(message.source, Source::Log { last_s, .. } if is_current(last_s));
        Message { weight, is_current, ..message }
    };
    shown.into_iter().map(weigh).collect()
}

/// A line that was written during this diagnosis can be a webhook's reaction to its dry run, and the same words before
/// that the reaction to an earlier run. Such lines are no sign of work, and do not make a failure look overcome.
fn discount_echoes(facts: &Facts, lines: &mut Vec<Line<'_>>) {
    let during = lines.iter().filter(|line| line.time_s.is_some_and(|time_s| facts.since(time_s) <= 1));
    let echoes: BTreeSet<String> = during.filter_map(Line::possible_echo).map(String::from).collect();
    let is_echo = |line: &Line<'_>| line.possible_echo().is_some_and(|said| echoes.contains(said));
    if lines.iter().any(Line::is_failure) {
        lines.retain(|line| !is_echo(line));
    }
    for line in lines.iter_mut().filter(|line| is_echo(line)) {
        line.time_s = None;
    }
}

/// The last lines that differ in more than numbers, each with the number of such lines.
fn quotes<'a>(
    facts: &Facts,
    lines: impl IntoIterator<Item = &'a Line<'a>>,
    objects: &[&Value],
) -> Vec<(Message, usize)> {
    let names: Vec<(&str, &str)> = objects.iter().map(|it| (it.namespace(), it.name())).collect();
    let without_digits = |text: &str| text.replace(|it: char| it.is_ascii_hexdigit(), "");
    let mut quotes: Vec<(Message, usize)> = Vec::new();
    for line in lines {
        let text = line.quote(&names);
        let earlier = quotes.iter().position(|(it, _)| without_digits(&it.text) == without_digits(&text));
        let (since_s, count) = match earlier.map(|at| quotes.remove(at)) {
            Some((earlier, count)) if earlier.text == text => (earlier.since_s, count + 1),
            // A number that changes is progress. The first line of the tail need not be the first of its kind.
            Some((_, count)) => (line.time_s, count + 1),
            None => (None, 1),
        };
        let subject = objects.iter().find(|it| is_about(facts, line, it) || refuses_resource(line, it));
        let source = Source::Log { last_s: line.time_s, subject_uid: subject.map(|it| it.uid().to_owned()) };
        quotes.push((Message { source, text, weight: Weight::None, since_s, is_current: false }, count));
    }
    quotes.split_off(quotes.len().saturating_sub(QUOTED_MAX))
}

/// Whether a line says that RBAC refuses a request in the namespace of `object`, and names no other object.
fn refuses_resource(line: &Line<'_>, object: &Value) -> bool {
    let is_here = |fault: &Fault| matches!(fault, Fault::Forbidden(it) if ["", object.namespace()].contains(&it.namespace.as_str()));
    !line.has_subject() && fault::subject(line.raw).is_none() && Fault::all(line.raw).iter().any(is_here)
}

/// Whether a line names `object`, and not an object of the same name in another namespace or of another kind.
fn is_about(facts: &Facts, line: &Line<'_>, object: &Value) -> bool {
    let namespace = object.namespace();
    let name = object.name();
    let has_path = line.raw.contains(&format!("/{name}"));
    let is_about_another = match line.subject_of_kind(object.kind()) {
        Some(subject) => !names(subject, name),
        None => !has_path && !line.has_subject() && misses_namesake(line, name),
    };
    let has_namespace = has_path || names(line.raw, "namespace");
    if !names(line.raw, name) || is_about_another {
        return false;
    }
    namespace.is_empty() || line.can_be_in(namespace) || !(has_namespace || has_namesake(facts, object))
}

/// Whether another namespace is known to have an object of this kind and name.
fn has_namesake(facts: &Facts, object: &Value) -> bool {
    let Some(kind) = facts.kind_of(&ObjectId::of(object)) else { return false };
    let named =
        facts.select_unless_replayed(&kind.resource(), "", "", &format!("metadata.name={}", object.name()));
    named.unwrap_or_default().iter().any(|other| other.namespace() != object.namespace())
}

/// Whether a line has `name` only in quotes, and says that an object of this name is not found. Ours exists.
fn misses_namesake(line: &Line<'_>, name: &str) -> bool {
    let text = line.quote(&[]).replace("\\\"", "\"");
    let quoted = format!("\"{name}\"");
    text.contains(&format!("{quoted} not found")) && !names(&text.replace(&quoted, ""), name)
}

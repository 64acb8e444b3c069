//! Takes a line of a log apart: JSON, logfmt, klog, zap's console format, or plain text.

use gc_api::json::parse_time;
use serde_json::{Map, Value};

use crate::words::{is_conflict, is_failure, is_plain_failure, names, one_line};

/// Fields that every line has, or that repeat another field. They are compared in lower case.
const ROUTINE: &str = "level lvl severity log.level v ts time timestamp @timestamp date logger logger_name caller file \
    line func function source thread thread_name controller controllergroup controllerkind reconciler reconcileid \
    commit stacktrace stack stack_trace errorverbose errorcauses trace_id traceid span_id service.version service.type \
    ecs.version iteration log.logger worker @t @l @i @version level_value levelname target span spans";
const LEVELS: [&str; 6] = ["level", "lvl", "severity", "log.level", "@l", "levelname"];
const MESSAGES: [&str; 5] = ["msg", "message", "event", "@m", "@mt"];
const ERRORS: [&str; 5] = ["error", "err", "error.message", "exception", "exc_info"];
/// Fields that have the error only inside a stack trace.
const TRACES: [&str; 3] = ["stack_trace", "error.stack_trace", "@x"];
/// The number of characters of the other fields that are quoted.
const FIELDS_MAX: usize = 240;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Level {
    Info,
    Error,
    /// A warning, or a line without a level.
    Other,
}

/// The part of a program that has written a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Origin {
    Reconciler,
    Webhook,
    Unknown,
}

pub(super) struct Line<'a> {
    pub(super) raw: &'a str,
    /// When the kubelet has received it.
    pub(super) time_s: Option<i64>,
    level: Level,
    /// The message, followed by the error.
    said: String,
    has_error: bool,
    origin: Origin,
    fields: Map<String, Value>,
}

impl<'a> Line<'a> {
    pub(super) fn parse(line: &'a str) -> Line<'a> {
        let timed = line.split_once(' ').and_then(|(time, text)| Some((Some(parse_time(time)?), text)));
        let (time_s, raw) = timed.unwrap_or((None, line));
        let (head, mut fields) = with_json(raw).unwrap_or_else(|| with_pairs(raw));
        // Rust's tracing nests the message and the error.
        if let Some(Value::Object(nested)) = fields.remove("fields") {
            fields.extend(nested);
        }
        let (level, head) = without_header(&head);
        let named = LEVELS.iter().find_map(|it| fields.get(*it)?.as_str());
        let level = named.and_then(level_of).or(level).unwrap_or(Level::Other);
        let mut take = |keys: &[&str]| {
            let texts = keys.iter().filter_map(|key| fields.remove(*key)).filter(|it| !it.is_null());
            texts
                .map(|it| as_text(&it))
                .find(|it| !["", "<nil>", "nil", "null"].contains(&it.as_str()))
                .unwrap_or_default()
        };
        let (error, trace) = (take(&ERRORS), take(&TRACES));
        let error = if error.is_empty() { root_cause(&trace).to_owned() } else { error };
        let parts = [head.trim_matches([' ', '\t']).to_owned(), take(&MESSAGES), error];
        let has_error = !parts[2].is_empty();
        let said = parts.into_iter().filter(|it| !it.is_empty()).collect::<Vec<_>>().join(": ");
        let origin = origin_of(&said, &fields);
        let is_routine = |key: &str| {
            ROUTINE.split(' ').any(|it| key.split(' ').next().is_some_and(|key| key.eq_ignore_ascii_case(it)))
        };
        fields.retain(|key, _| !is_routine(key));
        Line { raw, time_s, level, said, has_error, origin, fields }
    }

    /// Programs say "not found" or "in use" in passing, so an informational line has to be explicit.
    pub(super) fn is_failure(&self) -> bool {
        !is_conflict(&self.said)
            && match self.level {
                Level::Error => true,
                Level::Info => self.has_error || is_plain_failure(&self.said),
                Level::Other => self.has_error || is_failure(&self.said),
            }
    }

    /// A controller goes on if the API server refuses one of its events.
    pub(super) fn is_about_event(&self) -> bool {
        let said = self.said.replace("\\\"", "\"");
        ["rejected event", "Unable to write event", "events is forbidden", "resource \"events\""]
            .iter()
            .any(|it| said.contains(it))
    }

    /// Whether a webhook only says that it was called. Each request does that, also the dry run of a diagnosis.
    pub(super) fn is_admission(&self) -> bool {
        self.origin == Origin::Webhook && !self.is_failure()
    }

    /// Its message, if a webhook can have written that about a request that it accepted.
    pub(super) fn possible_echo(&self) -> Option<&str> {
        (self.origin != Origin::Reconciler && !self.is_failure()).then_some(&self.said)
    }

    /// Whether it names `namespace`, other than as the place to which its object deploys.
    pub(super) fn can_be_in(&self, namespace: &str) -> bool {
        let mut places =
            self.fields.iter().filter(|(key, _)| key.to_lowercase().ends_with("namespace")).peekable();
        if places.peek().is_none() || self.raw.contains(&format!("{namespace}/")) {
            return names(self.raw, namespace);
        }
        let is_nested = self.fields.values().any(|value| value["namespace"] == namespace);
        is_nested
            || places.any(|(key, value)| {
                value == namespace && !key.starts_with("dest") && !key.starts_with("target")
            })
    }

    /// The name in a field that is called like `kind`, as in `application=shop`.
    pub(super) fn subject_of_kind(&self, kind: &str) -> Option<&str> {
        let (_, value) = self.fields.iter().find(|(key, _)| key.eq_ignore_ascii_case(kind))?;
        let subject = value.as_str().or(value["name"].as_str())?;
        // The field `namespace` says where an object is.
        (kind != "Namespace").then_some(subject)
    }

    /// Whether its program calls it no more than information.
    pub(super) fn is_casual(&self) -> bool {
        self.level == Level::Info && !self.has_error
    }

    /// Whether a field says that it is about one object.
    pub(super) fn has_subject(&self) -> bool {
        let is_name = |key: &str| {
            ["name", "request", "request.name", "key", "object"].iter().any(|it| key.eq_ignore_ascii_case(it))
        };
        self.fields.iter().any(|(key, value)| is_name(key) || value.get("name").is_some())
    }

    /// The message, the error, and the fields that say more than `(namespace, name)` of one of `objects`.
    pub(super) fn quote(&self, objects: &[(&str, &str)]) -> String {
        let is_known = |value: &Value| {
            let text = value.as_str().or(value["name"].as_str()).unwrap_or("-");
            let is_own = |(namespace, name): &(&str, &str)| {
                [*namespace, *name].contains(&text) || text.split_once('/') == Some((namespace, name))
            };
            text.is_empty() || objects.iter().any(is_own)
        };
        let fields = self.fields.iter().filter(|(_, value)| !is_known(value) && !value.is_null());
        let mut fields: Vec<String> =
            fields.map(|(key, value)| format!("{key}={}", as_text(value))).collect();
        let mut length = 0;
        fields.retain(|field| {
            let fits = length + field.len() <= FIELDS_MAX;
            length += if fits { field.len() } else { 0 };
            fits
        });
        match (self.said.is_empty(), fields.is_empty()) {
            (true, _) => one_line(self.raw),
            (false, true) => one_line(&self.said),
            (false, false) => one_line(&format!("{} ({})", self.said, fields.join(", "))),
        }
    }
}

/// controller-runtime gives each reconciliation an ID, and Kubebuilder calls the logger of a webhook `KIND-resource`.
fn origin_of(said: &str, fields: &Map<String, Value>) -> Origin {
    if fields.contains_key("reconcileID") {
        return Origin::Reconciler;
    }
    let in_console_format = said.split_once('\t').map(|(logger, _)| logger);
    let logger = fields.get("logger").and_then(Value::as_str).or(in_console_format).unwrap_or_default();
    let is_webhook = logger.ends_with("-resource")
        || logger.split(['.', '-', '/']).any(|word| matches!(word, "webhook" | "webhooks" | "admission"));
    if is_webhook && !logger.contains("controller") { Origin::Webhook } else { Origin::Unknown }
}

fn root_cause(trace: &str) -> &str {
    trace
        .lines()
        .rev()
        .find_map(|it| it.strip_prefix("Caused by: "))
        .or(trace.lines().next())
        .unwrap_or_default()
}

fn as_text(value: &Value) -> String {
    value.as_str().or(value["message"].as_str()).map_or_else(|| value.to_string(), Into::into)
}

/// The text before a JSON object that ends the line, and its fields.
fn with_json(line: &str) -> Option<(String, Map<String, Value>)> {
    let at = line.find("{\"")?;
    // After a colon, it is a response that the message quotes.
    let head = Some(&line[..at]).filter(|it| !it.trim_end().ends_with([':', '=']))?;
    Some((head.to_owned(), serde_json::from_str(&line[at..]).ok()?))
}

/// The text before `key=value` pairs that end the line, and these pairs.
fn with_pairs(line: &str) -> (String, Map<String, Value>) {
    const TRIES_MAX: usize = 60;
    let starts = std::iter::once(0).chain(line.match_indices(' ').map(|(at, _)| at + 1));
    let is_structured = |(at, fields): &(usize, Map<String, Value>)| {
        line[..*at].trim_end().ends_with('"')
            || MESSAGES.iter().chain(&ERRORS).any(|it| fields.contains_key(*it))
    };
    let found = starts.take(TRIES_MAX).filter_map(|at| Some((at, pairs(&line[at..])?))).find(is_structured);
    found.map_or_else(|| (line.to_owned(), Map::new()), |(at, fields)| (line[..at].to_owned(), fields))
}

/// `None` unless all of `text` is pairs. A key or a value can be a JSON string, and a value any JSON.
fn pairs(mut text: &str) -> Option<Map<String, Value>> {
    let mut fields = Map::new();
    while !text.is_empty() {
        let (key, rest) = text.split_once('=')?;
        let is_quoted = key.starts_with('"') && key.ends_with('"') && key.matches('"').count() == 2;
        if !is_quoted && key.contains([' ', '"']) {
            return None;
        }
        let mut json = serde_json::Deserializer::from_str(rest).into_iter::<Value>();
        let (value, end) = match rest.starts_with(['"', '{', '[']).then(|| json.next()).flatten() {
            Some(Ok(value)) => (value, json.byte_offset()),
            _ => rest.split(' ').next().map(|word| (word.into(), word.len()))?,
        };
        fields.insert(key.trim_matches('"').to_owned(), value);
        text = rest[end..].trim_start();
    }
    (!fields.is_empty()).then_some(fields)
}

/// The level, and what follows the time and the level.
fn without_header(text: &str) -> (Option<Level>, &str) {
    // klog writes `E1227 10:22:34.123456 1 file.go:12] "message"`.
    if let Some((header, rest)) = text.split_once("] ")
        && let Some((letter, day)) = header.split(' ').next().and_then(|it| it.split_at_checked(1))
        && day.len() == 4
        && day.parse::<u16>().is_ok()
    {
        // client-go begins with the place of its caller.
        let place = rest.split_once(": ").filter(|(place, _)| place.contains(".go:") && !place.contains(' '));
        let rest = place.map_or(rest, |(_, rest)| rest);
        let quoted = rest.trim_end().strip_circumfix('"', '"');
        return (level_of(letter), quoted.unwrap_or(rest));
    }
    let mut rest = text.trim_start();
    while let Some(word) = rest.split_whitespace().next() {
        let (bare, after) = (word.trim_matches(['[', ']', ':']), rest[word.len()..].trim_start());
        // "Error reading …" and "I cannot …" are sentences.
        let is_marked =
            word.starts_with('[') || after.starts_with('|') || rest[word.len()..].starts_with('\t');
        if let Some(level) =
            level_of(bare).filter(|_| is_marked || (1 < bare.len() && bare == bare.to_uppercase()))
        {
            return (Some(level), after.trim_start_matches(['|', '-', ']']));
        }
        let is_time = bare.starts_with(|it: char| it.is_ascii_digit()) && bare.contains([':', '-', '/', '.']);
        if !is_time || bare.contains(|it: char| it.is_alphabetic() && !"TZe".contains(it)) {
            break;
        }
        rest = after;
    }
    let mut words = rest.split_whitespace().take(4).map(|it| it.trim_matches(['[', ']', ':']));
    (words.find_map(|it| level_of(it).filter(|_| 3 < it.len() && it == it.to_uppercase())), rest)
}

fn level_of(word: &str) -> Option<Level> {
    match word.to_lowercase().as_str() {
        "i" | "d" | "inf" | "info" | "dbg" | "debug" | "trace" => Some(Level::Info),
        "w" | "wrn" | "warn" | "warning" => Some(Level::Other),
        "e" | "f" | "err" | "error" | "fatal" | "critical" | "severe" => Some(Level::Error),
        _ => None,
    }
}

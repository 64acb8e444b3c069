//! Parses the text of a manifest file into Kubernetes objects.

use std::cell::Cell;
use std::rc::Rc;
use std::{fmt, io, thread};

use serde_json::Value;
use serde_saphyr::budget::{BudgetBreach, BudgetReport};
use serde_saphyr::{DuplicateKeyPolicy, Error, NonFiniteFloatPolicy, Options};

use super::appended;
use super::budget::{Budget, EXTRA_MEMORY_BYTES, EXTRA_NODES, EXTRA_TEXT_BYTES, MEMORY_FACTOR};
use super::dialect::as_kubectl_reads;
use super::document::{self, Document, Fields};

/// The deepest nesting in YAML. It equals the limit of the JSON parser.
const DEPTH_MAX: usize = 128;
/// The YAML parser is recursive. At `DEPTH_MAX` levels, it can need more than the default stack of a thread.
const STACK_BYTES: usize = 16 << 20;

/// Why a file has no valid manifests. `Display` shows one line for the user.
pub(super) enum ParseError {
    NoThread(io::Error),
    Panicked,
    NotText,
    TooMuchMemory,
    Json(serde_json::Error),
    Yaml { line: usize, fault: YamlFault },
    Document { line: usize, fault: DocumentFault },
}

pub(super) enum YamlFault {
    TooDeep,
    TooManyAliases,
    Template,
    NoBreakSpaces,
    SecondObject,
    /// With the parser's message.
    Other(String),
}

/// Why a document is not a Kubernetes object. `Display` completes the sentence "the document ...".
#[derive(Debug, thiserror::Error)]
pub(super) enum DocumentFault {
    #[error("is not a Kubernetes object: it has no {}", .0.join(" and no "))]
    Missing(Vec<&'static str>),
    #[error("has metadata that is not a mapping")]
    MetadataNotMapping,
    #[error("has a metadata.{0} that is not a string; put it in quotes")]
    NotString(&'static str),
    #[error("has metadata.ownerReferences that are not a list; begin each reference with -")]
    ReferencesNotList,
    /// The first item of a list has the number 1.
    #[error("has an item, number {number}, that {fault}")]
    InItem { number: usize, fault: Box<DocumentFault> },
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ParseError::NoThread(error) => write!(f, "cannot start a thread: {error}"),
            ParseError::Panicked => f.write_str("the parser has failed"),
            ParseError::NotText => {
                f.write_str("it is not text in UTF-8, or in UTF-16 with a byte order mark; save it as UTF-8")
            }
            ParseError::TooMuchMemory => write!(
                f,
                "its objects need more memory than the limit of {MEMORY_FACTOR} times the size of the input plus {} MiB; \
                 check that this is the right file",
                EXTRA_MEMORY_BYTES >> 20
            ),
            ParseError::Json(error) => write!(f, "it is not valid JSON: {error}"),
            ParseError::Yaml { line, fault } => match fault {
                YamlFault::TooDeep => {
                    write!(
                        f,
                        "line {line}: the YAML has more than the limit of {DEPTH_MAX} levels of nesting"
                    )
                }
                YamlFault::TooManyAliases => write!(
                    f,
                    "line {line}: aliases expand the YAML by more than the limit of {EXTRA_NODES} keys and values, or {} \
                     MiB of text; use fewer aliases",
                    EXTRA_TEXT_BYTES >> 20
                ),
                YamlFault::Template => write!(
                    f,
                    "line {line} is not valid YAML; if it is a template, render it first, as with helm template"
                ),
                YamlFault::NoBreakSpaces => write!(
                    f,
                    "line {line} is not valid YAML; replace the no-break spaces (U+00A0) with plain spaces"
                ),
                YamlFault::SecondObject => write!(
                    f,
                    "line {line} repeats a key of the document, so one object would replace another; put a line --- \
                     between them"
                ),
                YamlFault::Other(cause) => write!(f, "line {line} is not valid YAML: {cause}"),
            },
            ParseError::Document { line, fault } => write!(f, "the document at line {line} {fault}"),
        }
    }
}

/// Parses YAML documents or a sequence of JSON values.
pub(super) fn objects(
    text: &str,
    fields: Fields,
    budget: &mut Budget,
    prepare: fn(&mut Value),
) -> Result<Vec<Value>, ParseError> {
    thread::scope(|scope| {
        let builder = thread::Builder::new().name("parser".into()).stack_size(STACK_BYTES);
        let parser = builder.spawn_scoped(scope, || parse(text, fields, budget, prepare));
        let parser = parser.map_err(ParseError::NoThread)?;
        parser.join().unwrap_or(Err(ParseError::Panicked))
    })
}

fn parse(
    text: &str,
    fields: Fields,
    budget: &mut Budget,
    prepare: fn(&mut Value),
) -> Result<Vec<Value>, ParseError> {
    // This is UTF-16 without a byte order mark. The parser would only name a character that no editor shows.
    if text.contains('\0') {
        return Err(ParseError::NotText);
    }
    let documents = documents(text, fields, budget)?;
    let mut objects = Vec::new();
    for (line, mut document) in documents.into_iter().filter(|(_, document)| !document.is_null()) {
        prepare(&mut document);
        add_objects(document, &mut objects).map_err(|fault| ParseError::Document { line, fault })?;
    }
    Ok(objects)
}

/// Returns each document with the number of its first line.
fn documents(text: &str, fields: Fields, budget: &mut Budget) -> Result<Vec<(usize, Value)>, ParseError> {
    if !text.trim_start().starts_with('{') {
        return yaml_documents(text, fields, budget);
    }
    let mut memory_bytes = budget.memory_bytes;
    let parsed = document::within(fields, &mut memory_bytes, || json_documents(text));
    match parsed.ok_or(ParseError::TooMuchMemory)? {
        Ok(documents) => {
            budget.memory_bytes = memory_bytes;
            Ok(documents)
        }
        // YAML can begin with a brace too.
        Err(error) => yaml_documents(text, fields, budget).map_err(|_| error),
    }
}

/// Returns each value with the number of its first line.
fn json_documents(text: &str) -> Result<Vec<(usize, Value)>, ParseError> {
    let mut stream = serde_json::Deserializer::from_str(text).into_iter::<Document>();
    let (mut documents, mut line, mut counted) = (Vec::new(), 1, 0);
    loop {
        let start = text.len() - text[stream.byte_offset()..].trim_start().len();
        line += text[counted..start].matches('\n').count();
        counted = start;
        let Some(document) = stream.next() else { return Ok(documents) };
        documents.push((line, document.map_err(ParseError::Json)?.0));
    }
}

/// Returns each document with the number of its first line. Like kubectl, this parses each document on its own.
fn yaml_documents(
    text: &str,
    fields: Fields,
    budget: &mut Budget,
) -> Result<Vec<(usize, Value)>, ParseError> {
    let mut parts = Vec::new();
    for (line, part) in split_documents(text) {
        let split = appended::split(line, part);
        parts.extend(split.map_err(|line| ParseError::Yaml { line, fault: YamlFault::SecondObject })?);
    }
    let mut documents = Vec::new();
    for (line, part) in parts {
        let rewritten = as_kubectl_reads(part.trim_start_matches('\u{feff}'));
        let used = Rc::new(Cell::new(BudgetReport::default()));
        let report_to = Rc::clone(&used);
        let options = options(budget).with_budget_report(move |report| report_to.set(report));
        let parsed = document::within(fields, &mut budget.memory_bytes, || {
            serde_saphyr::from_multiple_with_options::<Document>(&rewritten, options)
        });
        let parsed =
            parsed.ok_or(ParseError::TooMuchMemory)?.map_err(|error| describe(&error, line, part))?;
        budget.charge(&used.take());
        documents.extend(parsed.into_iter().map(|document| (line, document.0)));
    }
    Ok(documents)
}

/// Splits at lines that have only `---` and maybe a comment. Returns each part with the number of its first line.
///
/// The parser can split too, but refuses the byte order marks inside files that were joined with `cat`.
fn split_documents(text: &str) -> Vec<(usize, &str)> {
    let (mut parts, mut first_line, mut start, mut end) = (Vec::new(), 1, 0, 0);
    // A directive such as `%YAML 1.1` belongs to the document after the separator.
    let mut has_directive = false;
    for (index, line) in text.split_inclusive('\n').enumerate() {
        let rest = line.trim_start_matches('\u{feff}').strip_prefix("---").map(str::trim);
        if rest.is_some_and(|it| it.is_empty() || it.starts_with('#')) && !std::mem::take(&mut has_directive)
        {
            parts.push((first_line, &text[start..end]));
            (first_line, start) = (index + 2, end + line.len());
        }
        has_directive |= line.starts_with("%YAML ") || line.starts_with("%TAG ");
        end += line.len();
    }
    parts.push((first_line, &text[start..]));
    parts
}

/// The parser counts aliases as the keys and values that they stand for, so they need no limit of their own.
fn options(budget: &Budget) -> Options {
    serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_depth: DEPTH_MAX,
            max_documents: usize::MAX,
            max_events: usize::MAX,
            max_nodes: budget.nodes,
            max_aliases: usize::MAX,
            max_anchors: usize::MAX,
            max_merge_keys: usize::MAX,
            max_total_scalar_bytes: budget.text_bytes,
            enforce_alias_anchor_ratio: false,
        },
        duplicate_keys: DuplicateKeyPolicy::LastWins,
        non_finite_float_policy: NonFiniteFloatPolicy::AsString,
        // A file mode such as 0644.
        legacy_octal_numbers: true,
        ignore_binary_tag_for_string: true,
        with_snippet: false,
    }
}

/// Describes an error in the document `text`, which begins at `first_line` of its file.
fn describe(error: &Error, first_line: usize, text: &str) -> ParseError {
    let index = error.location().map_or(0, |it| usize::try_from(it.line()).unwrap_or(0).saturating_sub(1));
    let line = first_line + index;
    let message = error.render_with_formatter(&serde_saphyr::UserMessageFormatter);
    let cause = message.lines().next().unwrap_or_default();
    // The position in the message counts from the beginning of the document.
    let cause = cause.rsplit_once(" at line ").map_or(cause, |(cause, _)| cause);
    let fault = match origin(error) {
        Error::Budget { breach: BudgetBreach::Depth { .. }, .. } => YamlFault::TooDeep,
        Error::Budget { .. } | Error::AliasReplayLimitExceeded { .. } => YamlFault::TooManyAliases,
        _ if text.lines().nth(index).is_some_and(|it| it.contains("{{")) => YamlFault::Template,
        _ if text.contains(":\u{a0}") || text.contains("\n\u{a0}") => YamlFault::NoBreakSpaces,
        _ => YamlFault::Other(cause.to_owned()),
    };
    ParseError::Yaml { line, fault }
}

/// The error itself, without the aliases through which the parser has reached it.
fn origin(error: &Error) -> &Error {
    match error.without_snippet() {
        Error::AliasError { error, .. } => origin(error),
        error => error,
    }
}

/// Adds `document` to `objects`, or its items if it is a list.
fn add_objects(mut document: Value, objects: &mut Vec<Value>) -> Result<(), DocumentFault> {
    if !document.is_object() {
        return Err(DocumentFault::Missing(vec!["apiVersion", "kind"]));
    }
    let item_kind = document["kind"].as_str().and_then(|kind| kind.strip_suffix("List")).map(str::to_owned);
    let items = match document.get_mut("items") {
        Some(Value::Array(items)) => std::mem::take(items),
        Some(Value::Null) if item_kind.is_some() => Vec::new(),
        _ => {
            check(&document)?;
            objects.push(document);
            return Ok(());
        }
    };
    for (index, mut item) in items.into_iter().enumerate() {
        // The items of a list from the API server, such as a PodList, have no type of their own.
        if item.is_object() && item["kind"].is_null() && item["apiVersion"].is_null() {
            item["kind"] = item_kind.clone().into();
            item["apiVersion"] = document["apiVersion"].clone();
        }
        add_objects(item, objects)
            .map_err(|fault| DocumentFault::InItem { number: index + 1, fault: Box::new(fault) })?;
    }
    Ok(())
}

/// Checks the fields that identify an object and its owners. A field of another type would be taken for a missing one.
fn check(object: &Value) -> Result<(), DocumentFault> {
    let missing =
        ["apiVersion", "kind"].into_iter().filter(|key| object[key].as_str().is_none_or(str::is_empty));
    let missing: Vec<&str> = missing.collect();
    if !missing.is_empty() {
        return Err(DocumentFault::Missing(missing));
    }
    let metadata = &object["metadata"];
    if !metadata.is_null() && !metadata.is_object() {
        return Err(DocumentFault::MetadataNotMapping);
    }
    if let Some(key) =
        ["name", "namespace"].iter().find(|key| !metadata[key].is_null() && !metadata[key].is_string())
    {
        return Err(DocumentFault::NotString(key));
    }
    match &metadata["ownerReferences"] {
        Value::Null | Value::Array(_) => Ok(()),
        _ => Err(DocumentFault::ReferencesNotList),
    }
}

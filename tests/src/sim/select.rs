//! Label and field selectors.

use serde_json::Value;

use super::object;
use super::request::Request;
use super::resources::Resource;
use super::status::ApiError;

/// Limits a list, a watch or a DELETE of a collection to some objects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Selector {
    labels: Vec<Term>,
    fields: Vec<Term>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Term {
    key: String,
    values: Vec<String>,
    kind: TermKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TermKind {
    In,
    NotIn,
    Exists,
    DoesNotExist,
}

impl Selector {
    pub fn parse(resource: &Resource, request: &Request) -> Result<Selector, ApiError> {
        let labels = label_terms(&request.query("labelSelector").unwrap_or_default())?;
        let fields = field_terms(&request.query("fieldSelector").unwrap_or_default())?;
        if let Some(unknown) =
            fields.iter().find(|term| !known_fields(resource).any(|known| known == term.key))
        {
            return Err(ApiError::bad_request(&format!("{:?} is not a known field selector", unknown.key)));
        }
        Ok(Selector { labels, fields })
    }

    pub fn is_empty(&self) -> bool {
        self.labels.is_empty() && self.fields.is_empty()
    }

    pub fn matches(&self, object: &Value) -> bool {
        let labels = object::meta(object, "labels");
        self.labels.iter().all(|t| t.matches(labels.and_then(|l| l.get(&t.key)).and_then(Value::as_str)))
            && self.fields.iter().all(|t| t.matches(Some(field(object, &t.key))))
    }
}

impl Term {
    fn matches(&self, value: Option<&str>) -> bool {
        let is_in = value.is_some_and(|v| self.values.iter().any(|w| w == v));
        match self.kind {
            TermKind::In => is_in,
            TermKind::NotIn => !is_in,
            TermKind::Exists => value.is_some(),
            TermKind::DoesNotExist => value.is_none(),
        }
    }
}

/// The fields that a field selector can use: name and namespace for all resources, and more for some.
fn known_fields(resource: &Resource) -> impl Iterator<Item = &'static str> {
    let more: &[&str] = match (resource.custom, resource.plural.as_str()) {
        (false, "pods") => {
            &["spec.nodeName", "status.phase", "spec.restartPolicy", "spec.serviceAccountName"]
        }
        (false, "events") => &[
            "involvedObject.kind",
            "involvedObject.namespace",
            "involvedObject.name",
            "involvedObject.uid",
            "involvedObject.apiVersion",
            "involvedObject.fieldPath",
            "reason",
            "type",
        ],
        (false, "namespaces") => &["status.phase"],
        (false, "nodes") => &["spec.unschedulable"],
        (false, "secrets") => &["type"],
        (false, "jobs") => &["status.successful"],
        _ => &[],
    };
    ["metadata.name", "metadata.namespace"].into_iter().chain(more.iter().copied())
}

fn field<'a>(object: &'a Value, path: &str) -> &'a str {
    let found = path.split('.').try_fold(object, |value, key| value.get(key));
    found.and_then(Value::as_str).unwrap_or_default()
}

fn field_terms(text: &str) -> Result<Vec<Term>, ApiError> {
    let parts = text.split(',').filter(|p| !p.is_empty());
    parts
        .map(|part| {
            let message = || format!("invalid selector: '{text}'; can't understand '{part}'");
            let (key, value, kind) = comparison(part).ok_or_else(|| ApiError::bad_request(&message()))?;
            Ok(Term { key: key.into(), values: vec![value.into()], kind })
        })
        .collect()
}

/// Splits `key=value`, `key==value` or `key!=value`.
fn comparison(part: &str) -> Option<(&str, &str, TermKind)> {
    let operators = [("!=", TermKind::NotIn), ("==", TermKind::In), ("=", TermKind::In)];
    operators.into_iter().find_map(|(operator, kind)| part.split_once(operator).map(|(k, v)| (k, v, kind)))
}

fn label_terms(text: &str) -> Result<Vec<Term>, ApiError> {
    split_outside(text, ',', ['(', ')']).map(label_term).collect()
}

fn label_term(part: &str) -> Result<Term, ApiError> {
    let term = |key: &str, values: Vec<String>, kind: TermKind| {
        let key = key.trim();
        let is_invalid = |text: &str| text.chars().any(|c| c.is_whitespace() || "=!(),".contains(c));
        if key.is_empty() || is_invalid(key) || values.iter().any(|value| is_invalid(value)) {
            let message = format!("unable to parse requirement: found '{part}', expected: identifier");
            return Err(ApiError::bad_request(&message));
        }
        Ok(Term { key: key.into(), values, kind })
    };
    if let Some((head, rest)) = part.split_once('(') {
        let values = rest.trim().trim_end_matches(')').split(',').map(|v| v.trim().to_string()).collect();
        let head = head.trim();
        if let Some(key) = head.strip_suffix(" notin") {
            return term(key, values, TermKind::NotIn);
        }
        return term(head.strip_suffix(" in").unwrap_or_default(), values, TermKind::In);
    }
    if let Some((key, value, kind)) = comparison(part) {
        return term(key, vec![value.trim().into()], kind);
    }
    match part.trim().strip_prefix('!') {
        Some(key) => term(key, Vec::new(), TermKind::DoesNotExist),
        None => term(part, Vec::new(), TermKind::Exists),
    }
}

/// Splits `text` at each `separator` that is not between the brackets `open` and `close`. Skips empty parts.
pub(crate) fn split_outside(
    text: &str,
    separator: char,
    [open, close]: [char; 2],
) -> impl Iterator<Item = &str> {
    let mut depth = 0_u32;
    let parts = text.split(move |c| {
        depth = (depth + u32::from(c == open)).saturating_sub(u32::from(c == close));
        c == separator && depth == 0
    });
    parts.filter(|part| !part.is_empty())
}

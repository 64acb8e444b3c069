//! Label selectors, for objects that come from manifests. For all other objects, the API server applies the selector.

use serde_json::Value;

/// The requirements of a selector such as `app=web,tier notin (cache,db),!canary`. An empty selector matches everything.
pub(crate) struct LabelSelector(Vec<(String, Requirement)>);

enum Requirement {
    In(Vec<String>),
    NotIn(Vec<String>),
    Exists(bool),
    Above(i64),
    Below(i64),
}

impl LabelSelector {
    /// The error is the part of `text` that is invalid.
    pub(crate) fn parse(text: &str) -> Result<LabelSelector, &str> {
        if text.trim().is_empty() {
            return Ok(LabelSelector(Vec::new()));
        }
        let mut is_in_set = false;
        let parts = text.split(move |it| {
            is_in_set = it == '(' || (is_in_set && it != ')');
            it == ',' && !is_in_set
        });
        parts.map(|part| requirement(part.trim()).ok_or(part)).collect::<Result<_, _>>().map(LabelSelector)
    }

    pub(crate) fn matches(&self, object: &Value) -> bool {
        self.0.iter().all(|(key, requirement)| {
            let value = object["metadata"]["labels"].get(key).map(|value| match value {
                Value::String(text) => text.clone(),
                Value::Null => String::new(),
                other => other.to_string(),
            });
            let number = value.as_ref().and_then(|it| it.parse::<i64>().ok());
            match requirement {
                Requirement::In(values) => value.is_some_and(|it| values.contains(&it)),
                Requirement::NotIn(values) => value.is_none_or(|it| !values.contains(&it)),
                Requirement::Exists(exists) => value.is_some() == *exists,
                Requirement::Above(limit) => number.is_some_and(|it| *limit < it),
                Requirement::Below(limit) => number.is_some_and(|it| it < *limit),
            }
        })
    }
}

fn requirement(text: &str) -> Option<(String, Requirement)> {
    let (is_negated, text) = text.strip_prefix('!').map_or((false, text), |rest| (true, rest.trim_start()));
    let (key, rest) = text.split_at(text.find(|it| !is_plain(it) && it != '/').unwrap_or(text.len()));
    let rest = rest.trim_start();
    let operator = ["==", "!=", "=", ">", "<", "in", "notin"].into_iter().find(|it| rest.starts_with(it));
    let operand = rest[operator.map_or(0, str::len)..].trim_start();
    let set =
        || operand.strip_prefix('(')?.strip_suffix(')')?.split(',').map(value).collect::<Option<Vec<_>>>();
    let requirement = match operator {
        None if rest.is_empty() => Requirement::Exists(!is_negated),
        _ if is_negated => return None,
        Some("=" | "==") => Requirement::In(vec![value(operand)?]),
        Some("!=") => Requirement::NotIn(vec![value(operand)?]),
        Some(">") => Requirement::Above(operand.parse().ok()?),
        Some("<") => Requirement::Below(operand.parse().ok()?),
        Some("in") => Requirement::In(set()?),
        Some("notin") => Requirement::NotIn(set()?),
        _ => return None,
    };
    (!key.is_empty()).then(|| (key.to_owned(), requirement))
}

fn value(text: &str) -> Option<String> {
    text.trim().chars().all(is_plain).then(|| text.trim().to_owned())
}

fn is_plain(it: char) -> bool {
    it.is_ascii_alphanumeric() || "-_.".contains(it)
}

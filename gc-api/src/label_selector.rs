//! Label selectors, as text and as a field of an object.

use serde_json::Value;

/// The requirements of a selector such as `app=web,tier notin (cache,db),!canary`. An empty selector matches everything.
#[derive(Clone, Debug)]
pub struct LabelSelector(Vec<(String, Requirement)>);

#[derive(Clone, Debug)]
enum Requirement {
    In(Vec<String>),
    NotIn(Vec<String>),
    Exists(bool),
    Above(i64),
    Below(i64),
    /// An unknown operator, which no object satisfies.
    Unknown,
}

impl LabelSelector {
    /// Parses the syntax of `kubectl -l`.
    ///
    /// # Errors
    ///
    /// The part of `text` that is invalid.
    pub fn parse(text: &str) -> Result<LabelSelector, &str> {
        if text.trim().is_empty() {
            return Ok(LabelSelector(Vec::new()));
        }
        let mut is_in_set = false;
        let parts = text.split(move |letter| {
            is_in_set = letter == '(' || (is_in_set && letter != ')');
            letter == ',' && !is_in_set
        });
        parts.map(|part| requirement(part.trim()).ok_or(part)).collect::<Result<_, _>>().map(LabelSelector)
    }

    /// Reads a selector with `matchLabels` and `matchExpressions`, such as the `spec.selector` of a Deployment. A
    /// selector with an unknown operator matches nothing.
    pub fn from_json(selector: &Value) -> LabelSelector {
        let labels = selector["matchLabels"].as_object().into_iter().flatten();
        let labels = labels.map(|(key, value)| (key.clone(), Requirement::In(vec![label_text(value)])));
        let expressions = selector["matchExpressions"].as_array().into_iter().flatten();
        LabelSelector(labels.chain(expressions.map(expression)).collect())
    }

    /// Whether the `metadata.labels` of `object` satisfy all requirements.
    pub fn matches(&self, object: &Value) -> bool {
        self.0.iter().all(|(key, requirement)| {
            let value = object["metadata"]["labels"].get(key).map(label_text);
            let number = value.as_ref().and_then(|value| value.parse::<i64>().ok());
            match requirement {
                Requirement::In(values) => value.is_some_and(|value| values.contains(&value)),
                Requirement::NotIn(values) => value.is_none_or(|value| !values.contains(&value)),
                Requirement::Exists(exists) => value.is_some() == *exists,
                Requirement::Above(limit) => number.is_some_and(|number| *limit < number),
                Requirement::Below(limit) => number.is_some_and(|number| number < *limit),
                Requirement::Unknown => false,
            }
        })
    }
}

/// In a manifest, the value of a label can be a number, a boolean or null.
fn label_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

fn expression(expression: &Value) -> (String, Requirement) {
    let values = || expression["values"].as_array().into_iter().flatten().map(label_text).collect();
    let requirement = match expression["operator"].as_str() {
        Some("In") => Requirement::In(values()),
        Some("NotIn") => Requirement::NotIn(values()),
        Some("Exists") => Requirement::Exists(true),
        Some("DoesNotExist") => Requirement::Exists(false),
        _ => Requirement::Unknown,
    };
    (expression["key"].as_str().unwrap_or_default().to_owned(), requirement)
}

fn requirement(text: &str) -> Option<(String, Requirement)> {
    let (is_negated, text) = text.strip_prefix('!').map_or((false, text), |rest| (true, rest.trim_start()));
    let (key, rest) =
        text.split_at(text.find(|letter| !is_plain(letter) && letter != '/').unwrap_or(text.len()));
    let rest = rest.trim_start();
    let operator =
        ["==", "!=", "=", ">", "<", "in", "notin"].into_iter().find(|operator| rest.starts_with(operator));
    let operand = rest[operator.map_or(0, str::len)..].trim_start();
    let set = || operand.strip_circumfix('(', ')')?.split(',').map(value).collect::<Option<Vec<_>>>();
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

//! The conditions in the tables, such as the setting that keeps a cloud resource.

use serde_json::Value;

/// A condition on a whole object: tests joined by ` and `, and such groups joined by ` or `. The empty condition never
/// holds.
///
/// | Test | Holds if the field |
/// |---|---|
/// | `FIELD` | is set, and is not empty |
/// | `!FIELD` | is missing or empty |
/// | `FIELD=TEXT`, `FIELD!=TEXT` | is, or is not, this string, number or boolean |
/// | `FIELD~TEXT`, `FIELD!~TEXT` | has, or lacks, this item. The field is a list, or a string with commas |
///
/// A field is a JSON pointer such as `/spec/prune`, or `annotation:KEY`, or `label:KEY`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Condition(pub &'static str);

impl Condition {
    /// Whether the condition has no test.
    pub fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    /// Whether `object` meets the condition.
    pub fn holds(self, object: &Value) -> bool {
        let all_pass = |tests: &str| tests.split(" and ").all(|test| passes(test, object));
        !self.is_empty() && self.0.split(" or ").any(all_pass)
    }
}

fn passes(test: &str, object: &Value) -> bool {
    // In a JSON pointer, `~0` and `~1` are escapes.
    let is_operator = |(at, sign): &(usize, &str)| *sign == "=" || !test[at + 1..].starts_with(['0', '1']);
    let Some((at, sign)) = test.match_indices(['=', '~']).find(is_operator) else {
        let name = test.strip_prefix('!');
        return is_set(field(name.unwrap_or(test), object)) == name.is_none();
    };
    let (name, wanted) = (&test[..at], &test[at + 1..]);
    let value = field(name.trim_end_matches('!'), object);
    let is_found = match value {
        Value::String(text) if sign == "~" => text.split(',').any(|item| item.trim() == wanted),
        Value::Array(items) => sign == "~" && items.iter().any(|item| item == wanted),
        Value::String(text) => text == wanted,
        Value::Bool(_) | Value::Number(_) => wanted.parse::<Value>().is_ok_and(|wanted| wanted == *value),
        Value::Null | Value::Object(_) => false,
    };
    is_found != name.ends_with('!')
}

/// The value of a field, or null.
pub fn field<'a>(name: &str, object: &'a Value) -> &'a Value {
    match name.split_once(':') {
        Some(("annotation", key)) => &object["metadata"]["annotations"][key],
        Some(("label", key)) => &object["metadata"]["labels"][key],
        _ => object.pointer(name).unwrap_or(&Value::Null),
    }
}

fn is_set(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
        Value::Bool(_) | Value::Number(_) => true,
    }
}

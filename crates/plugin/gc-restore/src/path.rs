//! Names of fields in messages, such as `spec.ports[0].nodePort`.

use gc_api::and_more;

/// How many fields a message names.
const SHOWN_MAX: usize = 12;

/// The field `key` of the mapping at `parent`.
pub(crate) fn field(parent: &str, key: &str) -> String {
    match parent {
        "" => key.into(),
        _ if key.contains(['.', '/', ' ']) => format!("{parent}[{key}]"),
        _ => format!("{parent}.{key}"),
    }
}

pub(crate) fn element(parent: &str, index: usize) -> String {
    format!("{parent}[{index}]")
}

pub(crate) fn list(names: &[String]) -> String {
    let (shown, hidden) = names.split_at(names.len().min(SHOWN_MAX));
    and_more(shown.join(", "), hidden.len())
}

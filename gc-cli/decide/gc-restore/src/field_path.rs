//! Names of fields in messages, such as `spec.ports[0].nodePort`.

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

//! The source with all mistakes planted. An environment variable turns one of them on.

use std::collections::BTreeMap;

use super::known::KNOWN;
use super::rules::RULES;

/// The environment variable that turns on a mistake in the copy of the workspace.
pub const VARIABLE: &str = "GC_MISTAKE";

/// Applies the edits of all known mistakes, and returns the changed files. `read` returns the text of a file in the
/// workspace.
///
/// # Errors
///
/// If `read` fails, or an edit no longer matches the code. In the second case, update the edit in [`KNOWN`] or [`RULES`].
pub fn edited(
    read: impl Fn(&str) -> Result<String, String>,
) -> Result<BTreeMap<&'static str, String>, String> {
    let mut files = BTreeMap::new();
    for root in ROOTS {
        files.insert(root, read(root)? + HAS_MISTAKE);
    }
    let of_known = KNOWN.iter().flat_map(|known| known.edits.iter().map(|edit| (known.name, edit)));
    for (name, edit) in of_known.chain(RULES.iter().map(|rule| (rule.name, &rule.edit))) {
        let file = edit.file();
        let source = files.remove(file).map_or_else(|| read(file), Ok)?;
        files.insert(file, edit.apply(name, &source)?);
    }
    Ok(files)
}

/// The first file of each crate that is edited.
const ROOTS: [&str; 4] = [
    "gc-core/src/lib.rs",
    "gc-core/crates/gc-fair/src/lib.rs",
    "run/gc-workers/src/lib.rs",
    "gc-client/src/lib.rs",
];

/// Code that is appended to each of the [`ROOTS`]. The environment variable that it reads must match [`VARIABLE`].
const HAS_MISTAKE: &str = r#"
/// Whether this mistake is turned on.
pub(crate) fn has_mistake(name: &str) -> bool {
    static NAME: std::sync::LazyLock<Option<String>> = std::sync::LazyLock::new(|| std::env::var("GC_MISTAKE").ok());
    NAME.as_deref() == Some(name)
}
"#;

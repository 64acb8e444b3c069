//! The file in which `kubectl gc delete` saves objects: a comment with the version of the format, and one YAML document
//! for each object.

use gc_api::ObjectExt;
use gc_api::json::parse_time;
use serde_json::Value;
use serde_saphyr::SerializeError;

use crate::object::{add_reference, set};

/// The version of the format that this crate writes, and the latest that it reads.
pub const VERSION: u32 = 1;

/// The first line of a file, without the version.
const MARK: &str = "# Objects saved by kubectl gc, format ";

/// The beginning of a file. `origin` says when and where the objects were read.
pub fn header(origin: &str) -> String {
    let origin = gc_api::printable(origin);
    format!("{MARK}{VERSION}\n# {origin}\n# To create them again: kubectl gc restore -f FILE\n")
}

/// Ends the `origin` in the header of a file that was written before the deletion, and so has all that went.
pub const BEFORE_DELETION: &str = ", before the deletion";

/// The time in the header at the start of `text`, if that has [`BEFORE_DELETION`].
pub fn time_before_deletion(text: &str) -> Option<i64> {
    version(text)?;
    let origin = text.lines().nth(1)?.strip_prefix("# ")?.strip_suffix(BEFORE_DELETION)?;
    parse_time(origin.split(',').next()?)
}

/// The version in the first line of `text`, or `None` if another program has written the file.
pub fn version(text: &str) -> Option<u32> {
    text.lines().next()?.strip_prefix(MARK)?.trim().parse().ok()
}

/// The document for one object. `managedFields` are long, and are kept only if somebody uses server-side apply.
///
/// # Errors
///
/// If the object cannot be written as YAML.
pub fn document(mut object: Value) -> Result<String, SerializeError> {
    if !is_applied(&object)
        && let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut)
    {
        metadata.remove("managedFields");
    }
    // In quotes, a text means the same in YAML 1.1, which kubectl reads, and in YAML 1.2.
    let options = serde_saphyr::ser_options! { quote_all: true };
    Ok(format!("---\n{}", serde_saphyr::to_string_with_options(&object, options)?))
}

/// Gives a later version of a saved object those of its `earlier` owner references back that it can still have.
pub fn keep_references<'a>(object: &mut Value, earlier: impl Iterator<Item = &'a Value>) {
    let mut references = object.owners().to_vec();
    for reference in earlier {
        add_reference(&mut references, reference.clone());
    }
    if !references.is_empty() {
        set(object, &["metadata", "ownerReferences"], references);
    }
}

/// Gives an object that was read from such a file empty `managedFields` if it has none. There, their absence means that
/// nobody has used server-side apply. In the output of kubectl, it only means that they are hidden.
pub fn fill_in_managed_fields(object: &mut Value) {
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.entry("managedFields").or_insert_with(|| Value::Array(Vec::new()));
    }
}

/// Whether these `managedFields` have an entry of server-side apply, other than for a subresource.
pub(crate) fn is_applied(object: &Value) -> bool {
    object.managers().iter().any(|entry| entry["operation"] == "Apply" && entry["subresource"].is_null())
}

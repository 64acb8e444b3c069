//! Who has written to an object, according to its field managers.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use crate::vendors::{Habit, known};
use crate::{FieldManager, ObjectHistory};

/// The API server gives this name to a client without a User-Agent.
pub(crate) const UNNAMED: &str = "unknown";

/// The field manager that has added `finalizer`.
pub(crate) fn adder(object: &Value, finalizer: &str) -> Option<String> {
    let mut writers = ObjectHistory::new(object).writers.into_iter();
    writers.find(|it| it.finalizers.iter().any(|it| it == finalizer)).map(|it| it.name)
}

/// Whether a field manager applies manifests. It copies a finalizer from a file, and does not remove it.
pub(crate) fn is_tool(manager: &str) -> bool {
    let manager = manager.to_lowercase();
    // A plugin of a tool adds "-provider" or "-plugin" to its name.
    let is_it =
        |tool: &str| manager.strip_prefix(tool).is_some_and(|it| it.is_empty() || it.starts_with("-p"));
    manager.starts_with("kubectl") || known!(Habit::Tool(tool) => *tool).any(is_it)
}

/// The field manager that is probably the controller of `finalizer`: the one that has added it, or else the one that
/// writes the status. The second value is true in the first case.
pub(crate) fn controller(object: &Value, finalizer: &str) -> Option<(String, bool)> {
    let is_foreign = |name: &str| {
        let mut deployers = known!(Habit::Deployer { manager, own } => (*manager, *own));
        is_tool(name) || deployers.any(|(it, own)| it == name && own.is_none_or(|it| !finalizer.contains(it)))
    };
    match adder(object, finalizer) {
        Some(adder) if !is_foreign(&adder) => Some((adder, true)),
        _ => status_writers(object).find(|it| !is_tool(it)).map(|it| (it.to_owned(), false)),
    }
}

pub(crate) fn status_writers(object: &Value) -> impl Iterator<Item = &str> {
    let entries = object.managers().iter();
    entries.filter(|it| it["fieldsV1"]["f:status"] == true).map(|it| it.text("manager"))
}

/// When `manager` has last changed the object, after its deletion if it is terminating. A write in the same second may
/// have come before.
pub(crate) fn last_write_s(object: &Value, manager: &str) -> Option<i64> {
    let history = ObjectHistory::new(object);
    let own = history.writers.iter().filter(|it: &&FieldManager| it.name == manager);
    own.filter_map(|it| it.written_s).max().filter(|written_s| history.deleted_s < Some(*written_s))
}

//! What an undo cannot promise. Each result is a clause that follows the name of an object.

use gc_api::ObjectExt;
use serde_json::Value;

use crate::object::is_uninstalled;
use crate::record::Record;

/// The revision to roll back to, if Helm will still take the release for uninstalled after the undo.
pub fn uninstalled_revision<'a>(record: &Record, object: &'a Value) -> Option<&'a str> {
    let stays_marked = record.release.is_some() && (record.gone_by.is_none() || is_uninstalled(object));
    object.label("version").filter(|_| stays_marked)
}

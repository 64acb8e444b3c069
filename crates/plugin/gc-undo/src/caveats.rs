//! What an undo cannot promise. Each result is a clause that follows the name of an object.

use gc_api::ObjectExt;
pub use gc_loss::Deployer as Source;
use gc_loss::Rule;
use serde_json::Value;

use crate::object::is_uninstalled;
use crate::record::Record;

/// What the finalizers of a deleted object do outside the API server. `object` is the record's.
#[deprecated(note = "gc-restore says this in its remarks")]
pub fn destroyed(record: &Record, object: &Value) -> Option<String> {
    // gc-restore looks at the volumes themselves.
    if record.deleted_by.is_none()
        || record.is_core("PersistentVolumeClaim")
        || record.is_core("PersistentVolume")
    {
        return None;
    }
    if let Some(rule) = Rule::in_force(object).find(|rule| rule.class.is_data()) {
        return Some(format!(
            "only the object comes back, not what its deletion destroys: {}",
            rule.destroys
        ));
    }
    let unknown = Rule::unknown_finalizer(object)?;
    Some(format!(
        "only the object comes back, not what its finalizer {unknown} may remove outside the cluster"
    ))
}

/// The revision to roll back to, if Helm will still take the release for uninstalled after the undo.
pub fn uninstalled_revision<'a>(record: &Record, object: &'a Value) -> Option<&'a str> {
    let stays_marked = record.release.is_some() && (record.gone_by.is_none() || is_uninstalled(object));
    object.label("version").filter(|_| stays_marked)
}

//! Builds JSON merge patches, which built-in and custom resources both accept.
//!
//! A merge patch replaces a whole list. Each patch therefore names the UID and the resourceVersion, so that the API
//! server refuses it if the object has changed.

use serde_json::{Value, json};

use crate::error::Error;
use crate::metadata::{Metadata, Reference};
use crate::owner::Owner;
use crate::references::{with_owner, without_owner};

/// A merge patch that makes `owner` the controller of this version of `dependent`.
///
/// # Errors
///
/// As [`set_controller_reference`](crate::set_controller_reference), or the dependent has no UID or resourceVersion.
pub fn adopt_patch(dependent: &impl Metadata, owner: &Owner<'_>) -> Result<Value, Error> {
    patch(dependent, "ownerReferences", with_owner(dependent, owner, true)?.iter().map(to_json).collect())
}

/// A merge patch that removes `owner` from this version of `dependent`. Sent as a strategic merge patch, it removes
/// nothing.
///
/// # Errors
///
/// As [`remove_owner_reference`](crate::remove_owner_reference), or the dependent has no UID or resourceVersion.
pub fn release_patch(dependent: &impl Metadata, owner: &Owner<'_>) -> Result<Value, Error> {
    patch(dependent, "ownerReferences", without_owner(dependent, owner)?.iter().map(to_json).collect())
}

/// A merge patch that stores the finalizers of `metadata` in this version of the object.
///
/// # Errors
///
/// The object has no UID or resourceVersion.
pub fn finalizers_patch(metadata: &impl Metadata) -> Result<Value, Error> {
    patch(metadata, "finalizers", metadata.finalizers().into())
}

fn patch(metadata: &impl Metadata, list: &str, entries: Value) -> Result<Value, Error> {
    let mut fields = serde_json::Map::from_iter([(list.to_owned(), entries)]);
    for (field, value) in [("uid", metadata.uid()), ("resourceVersion", metadata.resource_version())] {
        if value.is_empty() {
            return Err(Error::MissingPrecondition { field });
        }
        fields.insert(field.into(), value.into());
    }
    Ok(json!({ "metadata": fields }))
}

fn to_json(reference: &Reference<'_>) -> Value {
    let Reference { api_version, kind, name, uid, controller, block_owner_deletion } = *reference;
    let texts = [("apiVersion", api_version), ("kind", kind), ("name", name), ("uid", uid)];
    let flags = [("controller", controller), ("blockOwnerDeletion", block_owner_deletion)];
    let flags = flags.into_iter().filter_map(|(field, flag)| Some((field, Value::from(flag?))));
    texts.into_iter().map(|(field, text)| (field, Value::from(text))).chain(flags).collect()
}

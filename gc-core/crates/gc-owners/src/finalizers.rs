//! Adds, removes and finds finalizers.

use crate::metadata::Metadata;

/// Appends `finalizer`, unless the object has it. Returns whether the metadata has changed.
pub fn add_finalizer(metadata: &mut impl Metadata, finalizer: &str) -> bool {
    let is_missing = !contains_finalizer(metadata, finalizer);
    if is_missing {
        metadata.set_finalizers([metadata.finalizers(), &[finalizer.to_owned()]].concat());
    }
    is_missing
}

/// Removes each occurrence of `finalizer`. Returns whether the metadata has changed.
pub fn remove_finalizer(metadata: &mut impl Metadata, finalizer: &str) -> bool {
    let is_present = contains_finalizer(metadata, finalizer);
    if is_present {
        metadata
            .set_finalizers(metadata.finalizers().iter().filter(|it| *it != finalizer).cloned().collect());
    }
    is_present
}

/// Whether the object has `finalizer`.
pub fn contains_finalizer(metadata: &impl Metadata, finalizer: &str) -> bool {
    metadata.finalizers().iter().any(|it| it == finalizer)
}

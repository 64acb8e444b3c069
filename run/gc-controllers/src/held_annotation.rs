//! The annotation of the Lease that passes the held cascades on to the next leader (R5g).

use gc_core::cascades::{Cascades, HeldCascade};

/// The annotation of the Lease in which the leader saves the held cascades for the next leader (R5g).
pub(crate) const HELD_ANNOTATION: &str = HeldCascade::ANNOTATION;

/// The value of [`HELD_ANNOTATION`]; empty if nothing is held.
pub(crate) fn to_annotation(cascades: &Cascades) -> String {
    let saved = cascades.saved();
    if saved.is_empty() { String::new() } else { serde_json::to_string(&saved).unwrap_or_default() }
}

/// Parses the value of [`HELD_ANNOTATION`]. An invalid value is logged and treated as empty.
pub(crate) fn from_annotation(text: &str) -> Vec<HeldCascade> {
    if text.is_empty() {
        return Vec::new();
    }
    serde_json::from_str(text).unwrap_or_else(|error| {
        log::warn!("the annotation {HELD_ANNOTATION} of the Lease is invalid, so all cascades are counted again: {error}");
        Vec::new()
    })
}

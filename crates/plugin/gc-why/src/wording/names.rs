//! The names of objects, and ages.

use gc_api::ObjectId;
use gc_print::age;
use serde_json::{Value, json};

use crate::diagnosis::View;

impl View {
    pub(super) fn name(&self, object: &ObjectId) -> String {
        object.shown(&self.namespace)
    }

    /// For example "a, b, c and 5 more". `count` includes objects that are not in `objects`.
    pub(super) fn names(&self, objects: &[ObjectId], count: usize) -> String {
        let mut names: Vec<String> = objects.iter().map(|it| self.name(it)).collect();
        names.sort_unstable();
        names.dedup();
        shorten(names, count, if self.is_wide { usize::MAX } else { 3 })
    }

    /// The time since `time_s`, as kubectl prints it.
    pub(super) fn age(&self, time_s: i64) -> String {
        age(self.now_s.saturating_sub(time_s))
    }
}

/// Joins the first `shown_max` names, as in "a, b and 5 more". `count` includes names that are not known.
pub(super) fn shorten(mut names: Vec<String>, count: usize, shown_max: usize) -> String {
    let count = count.max(names.len());
    names.truncate(shown_max);
    gc_api::and_more(names.join(", "), count - names.len())
}

/// `text` if `is_true`, and otherwise nothing.
pub(super) fn only(is_true: bool, text: &str) -> &str {
    if is_true { text } else { "" }
}

/// An ObjectReference without its empty fields.
pub(super) fn reference_json(id: &ObjectId) -> Value {
    let mut reference = json!(id);
    if let Some(fields) = reference.as_object_mut() {
        fields.retain(|_, value| value != "");
    }
    reference
}

//! The names of objects, and ages.

use gc_api::ObjectId;
use gc_api::list_names;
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
        list_names(&names, count.max(names.len()), if self.is_wide { usize::MAX } else { 3 })
    }

    /// The time since `time_s`, as kubectl prints it.
    pub(super) fn age(&self, time_s: i64) -> String {
        age(self.now_s.saturating_sub(time_s))
    }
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

//! Helpers that the tests of gc-core and gc-namespaces share.

use gc_api::ApiResource;

/// A namespaced resource, as discovery returns it.
pub(crate) fn resource(group: &str, resource: &str, kind: &str) -> ApiResource {
    ApiResource {
        group: group.into(),
        version: "v1".into(),
        resource: resource.into(),
        kind: kind.into(),
        namespaced: true,
        preferred: true,
        can_delete: true,
        can_list: true,
        can_watch: true,
    }
}

/// Joins short lines with `; ` to keep transcripts compact.
pub(crate) fn fill(text: &str) -> String {
    let mut filled = String::new();
    let mut width = 0;
    for line in text.lines() {
        width += line.len() + 2;
        if width <= 110 && !filled.is_empty() {
            filled += "; ";
        } else if !filled.is_empty() {
            width = line.len();
            filled += "\n";
        }
        filled += line;
    }
    filled
}

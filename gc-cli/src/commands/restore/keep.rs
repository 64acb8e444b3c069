//! Data that a finalizer is about to destroy, and that a setting of its object can still keep.

use std::collections::BTreeMap;

use gc_api::ObjectExt;
use gc_claims::Snapshot;
use gc_loss::Rule;
use gc_print::Command;
use serde_json::Value;

use crate::output::report::Report;

/// Gives the commands that `why` has under "Keep". The whole `objects` exist, and are being deleted.
pub(crate) fn advise_keeping(objects: &[Value], out: &mut Report<'_>) {
    // One command for each patch and namespace.
    let mut groups: BTreeMap<[&str; 2], Vec<String>> = BTreeMap::new();
    // The policy of a content keeps nothing if its copy goes with a group.
    for object in objects.iter().filter(|object| Snapshot::new(object).group().is_none()) {
        for rule in Rule::in_force(object).filter(|rule| rule.class.is_data() && !rule.keep.is_empty()) {
            let name = object.reference().type_and_name();
            let names = groups.entry([rule.keep, object.namespace()]).or_default();
            if !names.contains(&name) {
                names.push(name);
            }
        }
    }
    for ([patch, namespace], names) in groups {
        let text = format!(
            "The data of {} may not be destroyed yet. To keep it, run at once:",
            out.style.list(&names)
        );
        out.advise(&text, Command::kubectl("patch").words(names).namespace(namespace).merge_patch(patch));
    }
}

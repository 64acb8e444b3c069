//! Data that a finalizer is about to destroy, and that a setting of its object can still keep.

use std::collections::BTreeMap;

use gc_api::ObjectExt;
use gc_loss::Rule;
use gc_why::shell_word;
use serde_json::Value;

use crate::output::report::Report;

/// Gives the commands that `why` has under "Keep". The whole `objects` exist, and are being deleted.
pub(crate) fn advise_keeping(objects: &[Value], out: &mut Report<'_>) {
    // One command for each patch and namespace.
    let mut groups: BTreeMap<[&str; 2], Vec<String>> = BTreeMap::new();
    for object in objects {
        for rule in Rule::in_force(object).filter(|rule| rule.class.is_data() && !rule.keep.is_empty()) {
            let name = object.reference().shown(object.namespace());
            groups.entry([rule.keep, object.namespace()]).or_default().push(name);
        }
    }
    for ([patch, namespace], names) in groups {
        let text = format!(
            "The data of {} may not be destroyed yet. To keep it, run at once:",
            out.style.list(&names)
        );
        let place =
            if namespace.is_empty() { String::new() } else { format!(" -n {}", shell_word(namespace)) };
        let flags = &out.style.cluster_flags;
        out.advise(
            &text,
            &format!("kubectl patch {}{place} --type=merge -p {}{flags}", names.join(" "), shell_word(patch)),
        );
    }
}

//! The parts of the output that the listing, `keep` and `confirm` share.

use std::collections::BTreeMap;

use gc_core::cascades::{CASCADE_LIMIT_MAX, CascadeCause, CascadeSize, HeldCascade};
use gc_graph::Uid;
use serde_json::Value;

use crate::args::Format;
use crate::cluster::ClusterView;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::output::text::and_more;
pub(super) use crate::output::text::objects;

/// What is held, as in "the dependents of deployment.apps/web in shop".
pub(super) fn subject(hold: &HeldCascade) -> String {
    let dependents = if hold.cause == CascadeCause::Restored { "" } else { "dependents of " };
    let place = if hold.namespace.is_empty() { "" } else { " in " };
    format!("the {dependents}{}{place}{}", hold.title(), hold.namespace)
}

/// A number that gc-daemon has counted.
pub(super) fn counted(count: usize) -> String {
    if count <= CASCADE_LIMIT_MAX { count.to_string() } else { format!("more than {CASCADE_LIMIT_MAX}") }
}

/// The largest resources of a cascade, as in "5000 pods, 1 replicasets.apps".
pub(super) fn resources(size: &CascadeSize, is_wide: bool) -> String {
    let all = size.resources();
    let shown = if is_wide { all.len() } else { all.len().min(3) };
    let names: Vec<String> = all[..shown].iter().map(|(name, count)| format!("{count} {name}")).collect();
    and_more(names.join(", "), all.len() - shown)
}

/// One row for each resource among `objects`, with their number and names. Only the first row has the `label`.
pub(super) fn rows_by_resource(
    cluster: &ClusterView,
    label: &str,
    objects: &[Uid],
    namespace: &str,
    style: &Style,
) -> Vec<Vec<String>> {
    let mut by_resource: BTreeMap<String, Vec<Uid>> = BTreeMap::new();
    for node in objects.iter().filter_map(|uid| cluster.inventory.graph().get(uid)) {
        let resource = cluster.inventory.resource(node).map(ToString::to_string).unwrap_or_default();
        by_resource.entry(resource).or_default().push(node.uid());
    }
    let labels = std::iter::once(label).chain(std::iter::repeat(""));
    let row = |(label, (resource, uids)): (&str, (&String, &Vec<Uid>))| {
        vec![
            label.to_owned(),
            format!("{} {resource}: {}", uids.len(), style.list(&cluster.all_names(uids, namespace))),
        ]
    };
    labels.zip(&by_resource).map(row).collect()
}

/// Writes the plan for one held deletion.
pub(super) fn write_plan(title: &str, rows: &[Vec<String>], out: &mut Report<'_>) {
    out.separate();
    out.lines("", title);
    out.table("  ", rows);
}

/// Writes a line of text output.
pub(super) fn say(out: &mut Report<'_>, line: &str) {
    if out.format == Format::Text {
        out.lines("", line);
    }
}

/// Adds a result for scripts, unless the output is text.
pub(super) fn add_result(out: &mut Report<'_>, fields: Value) {
    if out.format != Format::Text {
        out.add(fields);
    }
}

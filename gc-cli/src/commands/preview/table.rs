//! The table of deleted objects: one row for each kind.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{Derived, quoted};
use gc_graph::{Node, Uid, group_of};

use crate::cluster::ClusterView;
use crate::output::report::Report;
use crate::output::text::fit;

/// Kinds whose deletion can destroy more than the object itself. They are printed first, in this order.
const DANGEROUS: [&str; 4] =
    ["PersistentVolumeClaim", "PersistentVolume", "Namespace", "CustomResourceDefinition"];

/// Objects that Kubernetes derives from others get a row only with `-o wide`, or if they are among the `targets`.
pub(super) fn write(cluster: &ClusterView, deleted: &[Uid], targets: &BTreeSet<Uid>, out: &mut Report<'_>) {
    let nodes = deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let is_hidden =
        |node: &Node<'_>| !out.style.is_wide && is_derived(*node) && !targets.contains(&node.uid());
    let (hidden, shown): (Vec<_>, Vec<_>) = nodes.partition(is_hidden);
    let mut kinds: BTreeMap<(usize, &str, &str), Vec<String>> = BTreeMap::new();
    for node in shown {
        let rank = DANGEROUS.iter().position(|kind| *kind == node.kind()).unwrap_or(DANGEROUS.len());
        let is_near = ["", &cluster.namespace].contains(&node.namespace());
        let place = if is_near { String::new() } else { format!("{}/", node.namespace()) };
        let names = kinds.entry((rank, node.kind(), group_of(node.api_version()))).or_default();
        names.push(format!("{place}{}", quoted(node.name())));
    }
    let mut rows = vec![["DELETED", "COUNT", "NAMES"].map(String::from).to_vec()];
    for ((_, kind, group), names) in &kinds {
        let mut resources = cluster.discovery.resources.iter();
        let is_ambiguous =
            group.contains('.') && resources.any(|other| other.kind == *kind && other.group != *group);
        let kind = if is_ambiguous { format!("{kind}.{group}") } else { (*kind).to_owned() };
        rows.push(vec![kind, names.len().to_string(), String::new()]);
    }
    let width = out.style.layout.last_column_width(&rows);
    for (row, mut names) in rows.iter_mut().skip(1).zip(kinds.into_values()) {
        names.sort_unstable();
        row[2] = if out.style.is_wide { names.join(", ") } else { fit(&names, width) };
    }
    out.listing("", &rows);
    if hidden.is_empty() {
        return;
    }
    let line = format!("and {} that Kubernetes derives from these; -o wide shows all", hidden.len());
    out.lines("", &line);
}

fn is_derived(node: Node<'_>) -> bool {
    match Derived::of(group_of(node.api_version()), node.kind(), node.name()) {
        Some(Derived::FromController) => node.named_owners().next().is_some(),
        Some(Derived::Always | Derived::FromService) => true,
        _ => false,
    }
}

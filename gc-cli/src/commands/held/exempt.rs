//! The setting that exempts a kind of owner whose deletions are held again and again.

use std::collections::BTreeMap;
use std::io::{self, Write};

use gc_core::cascades::HoldOrder;
use gc_core::scratch::{ExemptOwner, Exemptions};
use gc_core::{CascadeCause, GroupKind, HeldCascade};
use gc_graph::group_of;

use super::holds::Holds;
use crate::cluster::Cluster;

/// Writes the setting for the most frequent kind of owner among `listed` that is not exempt yet, if it has many.
pub(super) fn write_setting<'a>(
    cluster: &Cluster,
    holds: &Holds,
    listed: impl Iterator<Item = &'a HeldCascade>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for hold in listed.filter(|hold| !holds.data(hold).is_empty()) {
        if let CascadeCause::Owner(owner) = &hold.cause {
            let kind = GroupKind { group: group_of(&owner.api_version).into(), kind: owner.kind.clone() };
            *counts.entry(kind.to_string()).or_default() += 1;
        }
    }
    // An owner reference can have any text as its kind.
    counts.retain(|kind, count| HoldOrder::MANY <= *count && ExemptOwner::parse(kind).is_some());
    if counts.is_empty() {
        return Ok(());
    }
    let current = holds.daemon_flag("scratch-owners");
    let mut owners: Vec<String> = match current.as_deref() {
        // This gc-daemon is older than the flag.
        Some("") => return Ok(()),
        Some(list) => {
            list.split(',').map(str::trim).filter(|kind| *kind != "none").map(String::from).collect()
        }
        None => Exemptions::default().owners.iter().map(ToString::to_string).collect(),
    };
    counts.retain(|kind, _| !owners.iter().any(|exempt| exempt.eq_ignore_ascii_case(kind)));
    let Some((kind, count)) = counts.into_iter().max_by_key(|(_, count)| *count) else { return Ok(()) };
    let mut text = format!(
        "{count} of these owners have the kind {kind}. If nothing that belongs to this kind is ever worth keeping, exempt \
         it: its data is then deleted without a hold or an alert, in all namespaces."
    );
    if kind == "Pod" {
        text += " That includes the claims that a StatefulSet deletes when it scales down.";
    }
    text += " scratch-namespaces and scratch-labels can exempt less. Existing holds stay.";
    if current.is_none() {
        text += " If you have set scratch-owners, add only the last entry.";
    }
    text += " In gc-daemon's --config, or below config in the chart's values:";
    cluster.layout.paragraph(out, &text)?;
    owners.push(kind);
    writeln!(out, "  scratch-owners: {}", owners.join(","))
}

//! The setting that exempts a kind of owner whose deletions are held again and again.

use std::collections::BTreeMap;

use gc_client::NamespaceFilter;
use gc_core::cascades::{CascadeCause, GroupKind, HeldCascade, HoldOrder};
use gc_graph::group_of;
use gc_loss::scratch::{ExemptOwner, Exemptions};

use super::holds::Holds;
use crate::output::report::Report;
use crate::output::text::printable;

/// Writes the setting for the most frequent kind of owner among `listed` that is not exempt yet, if it has many.
pub(super) fn write_setting<'a>(
    holds: &Holds,
    listed: impl Iterator<Item = &'a HeldCascade>,
    out: &mut Report<'_>,
) {
    let mut by_kind: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    let exempt = exempt_namespaces(holds);
    for hold in listed
        .filter(|hold| !holds.data(hold).is_empty() && !NamespaceFilter::matches(&exempt, &hold.namespace))
    {
        if let CascadeCause::Owner(owner) = &hold.cause {
            let kind = GroupKind { group: group_of(&owner.api_version).into(), kind: owner.kind.clone() };
            by_kind.entry(kind.to_string()).or_default().push(&hold.namespace);
        }
    }
    // An owner reference can have any text as its kind.
    by_kind
        .retain(|kind, namespaces| HoldOrder::MANY <= namespaces.len() && ExemptOwner::parse(kind).is_some());
    if by_kind.is_empty() {
        return;
    }
    let current = holds.daemon_flag("scratch-owners");
    let mut owners: Vec<String> = match current.as_deref() {
        // This gc-daemon is older than the flag.
        Some("") => return,
        Some(list) => {
            list.split(',').map(str::trim).filter(|kind| *kind != "none").map(String::from).collect()
        }
        None => Exemptions::default().owners.iter().map(ToString::to_string).collect(),
    };
    by_kind.retain(|kind, _| !owners.iter().any(|exempt| exempt.eq_ignore_ascii_case(kind)));
    let Some((kind, namespaces)) = by_kind.into_iter().max_by_key(|(_, namespaces)| namespaces.len()) else {
        return;
    };
    let mut text = format!(
        "{} of these owners have the kind {kind}. If such deletions are routine, exempt them in gc-daemon's --config, or \
         below config in the chart's values. Their data is then deleted without a hold or an alert. Existing holds stay.",
        namespaces.len()
    );
    if current.is_none() {
        text += " If you have such a list already, add only the last entry to it.";
    }
    out.paragraph(&text);
    write_namespace(exempt, namespaces, out);
    let scale_down = if kind == "Pod" {
        ", not even the claims that a StatefulSet gives to its pods when it scales down"
    } else {
        ""
    };
    out.paragraph(&format!("If nothing that this kind owns is worth keeping in any namespace{scale_down}:"));
    owners.push(kind);
    out.lines("  ", &format!("scratch-owners: {}", owners.join(",")));
}

/// Writes the setting for the namespace that most of `namespaces` name. Production can have owners of the same kind.
fn write_namespace(mut exempt: Vec<String>, mut namespaces: Vec<&str>, out: &mut Report<'_>) {
    namespaces.sort_unstable();
    let majority = namespaces.chunk_by(|a, b| a == b).find(|same| namespaces.len() < 2 * same.len());
    let Some(namespace) =
        majority.and_then(<[_]>::first).filter(|name| !name.is_empty()).map(|name| printable(name))
    else {
        return;
    };
    out.paragraph(&format!("If nothing in the namespace {namespace} is worth keeping:"));
    exempt.push(namespace);
    out.lines("  ", &format!("scratch-namespaces: {}", exempt.join(",")));
}

fn exempt_namespaces(holds: &Holds) -> Vec<String> {
    holds
        .daemon_flag("scratch-namespaces")
        .unwrap_or_default()
        .split_terminator(',')
        .map(|name| name.trim().into())
        .collect()
}

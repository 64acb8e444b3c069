//! Names what a deletion destroys. Data is never shortened to "and 5 more".

use std::collections::{BTreeMap, BTreeSet};

use gc_api::is_built_in;
use gc_assess::{Claim, Loss, Pruning, Unseen};
use gc_explain::FinalizerEntry;
use gc_graph::{Node, Uid, group_of};
use gc_loss::{Class, Rule};
use gc_volumes::RETAIN_WARNING;

use super::consequences::{Consequences, is_volume_or_claim};
use crate::cluster::{Cluster, ClusterView};
use crate::output::report::Report;
use crate::output::text::{name, node_name, shorten};

/// How many of the objects of an inventory are named. The table of deleted objects counts all of them.
const PRUNED_NAMES_MAX: usize = 8;

/// Writes the sections about data, each followed by an empty line. With `is_saved`, the objects can be restored.
pub(crate) fn write_losses(
    cluster: &ClusterView,
    consequences: &Consequences,
    is_saved: bool,
    out: &mut Report<'_>,
) {
    let Consequences { assessment, spared, .. } = consequences;
    let (protected, lost): (Vec<&Loss>, Vec<_>) =
        assessment.losses.iter().partition(|loss| spared.contains(&loss.object));
    let (saved, lost): (Vec<_>, Vec<_>) = lost.into_iter().partition(|loss| is_saved && loss.is_in_object);
    let (kept, lost): (Vec<_>, Vec<_>) =
        lost.into_iter().partition(|loss| consequences.kept_until.contains_key(&loss.object));
    write_section(cluster, "DESTROYED FOR GOOD", &lost, out);
    write_not_kept(cluster, consequences, &lost, out);
    write_kept(cluster, consequences, &kept, out);
    write_section(cluster, "DESTROYED IF THE PROTECTION LABEL IS REMOVED", &protected, out);
    write_section(cluster, "LOST WITHOUT THE SAVED FILE", &saved, out);
    if !assessment.prunings.is_empty() {
        out.lines("", "PRUNED");
        for pruning in &assessment.prunings {
            write_pruning(cluster, pruning, out);
        }
        out.blank();
    }
    write_unseen(cluster, consequences, out);
    write_retained(cluster, consequences, out);
    if !consequences.exposed.is_empty() {
        let names = out.style.list(&consequences.exposed);
        let sentence =
            format!("Warning: {RETAIN_WARNING}. To be safe, copy the files of these volumes: {names}");
        out.hanging("", "  ", &sentence);
        out.blank();
    }
}

fn write_retained(cluster: &ClusterView, consequences: &Consequences, out: &mut Report<'_>) {
    let Consequences { assessment, rescued, .. } = consequences;
    let (of_rescues, others): (Vec<_>, Vec<_>) =
        assessment.retained.iter().cloned().partition(|uid| rescued.contains_key(uid));
    if !others.is_empty() {
        let names = cluster.names(&others, out.style);
        out.hanging(
            "",
            "  ",
            &format!("The data of these volumes stays, because their policy is Retain: {names}"),
        );
        out.blank();
    }
    // The clause with the latest time is true of all.
    if let Some(since) = rescued.values().max() {
        let names = cluster.names(&of_rescues, out.style);
        let program = out.style.program();
        let sentence = format!(
            "These volumes are {since}, so they stay and cost money until {program} undo --finish ends that: {names}"
        );
        out.hanging("", "  ", &sentence);
        out.blank();
    }
}

fn write_section(cluster: &ClusterView, title: &str, losses: &[&Loss], out: &mut Report<'_>) {
    if losses.is_empty() {
        return;
    }
    let mut groups: BTreeMap<(Class, String), Vec<&Loss>> = BTreeMap::new();
    losses.iter().for_each(|loss| groups.entry((loss.class, heading(loss))).or_default().push(loss));
    out.lines("", title);
    for ((_, heading), losses) in groups {
        out.lines("  ", &heading);
        let (of_claims, others): (Vec<_>, Vec<_>) =
            losses.into_iter().partition(|loss| !loss.claims.is_empty());
        let mut lines: BTreeSet<String> =
            of_claims.into_iter().flat_map(|loss| claim_lines(cluster, loss)).collect();
        let names: BTreeSet<String> = others.iter().map(|loss| object_name(cluster, &loss.object)).collect();
        lines.extend((!names.is_empty()).then(|| Vec::from_iter(names).join(", ")));
        for line in &lines {
            out.hanging("    ", "      ", line);
        }
    }
    out.blank();
}

fn write_not_kept(
    cluster: &ClusterView,
    consequences: &Consequences,
    losses: &[&Loss],
    out: &mut Report<'_>,
) {
    let mut names_by_reason: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for loss in losses {
        if let Some(reason) = consequences.not_kept.get(&loss.object) {
            names_by_reason.entry(reason).or_default().extend(loss_names(cluster, loss));
        }
    }
    for (reason, names) in names_by_reason {
        let names = out.style.list(&Vec::from_iter(names));
        let sentence = format!("Do not count on the trash for {names}: {reason}.");
        out.hanging("", "  ", &sentence);
        out.blank();
    }
}

fn write_kept(cluster: &ClusterView, consequences: &Consequences, losses: &[&Loss], out: &mut Report<'_>) {
    if losses.is_empty() {
        return;
    }
    out.lines("", &format!("DESTROYED LATER, unless {} undo takes the deletion back", out.style.program()));
    let mut lines = BTreeSet::new();
    for loss in losses {
        let Some(time) = consequences.kept_until.get(&loss.object) else { continue };
        if loss.is_in_object {
            let name = object_name(cluster, &loss.object);
            lines.insert(format!("{name}, kept until {time}, or until the trash is full"));
        }
        lines.extend(claim_lines(cluster, loss).map(|claim| format!("{claim}, kept until {time}")));
    }
    for line in &lines {
        out.lines("  ", line);
    }
    out.blank();
}

fn heading(loss: &Loss) -> String {
    match &loss.doubt {
        Some(doubt) => format!("Perhaps {} ({doubt}):", loss.destroys),
        None => {
            let mut letters = loss.destroys.chars();
            format!("{}{}:", letters.next().unwrap_or_default().to_uppercase(), letters.as_str())
        }
    }
}

/// People know their claims, not the names of volumes. So each line begins with a claim.
fn claim_lines<'a>(cluster: &'a ClusterView, loss: &'a Loss) -> impl Iterator<Item = String> + 'a {
    let is_of_driver = !is_volume_or_claim(cluster, &loss.object);
    loss.claims.iter().map(move |claim| {
        let size = if claim.size.is_empty() { String::new() } else { format!("{} ", claim.size) };
        let place = if is_of_driver {
            format!("{}, whatever the volume's reclaim policy", object_name(cluster, &loss.object))
        } else {
            name("PersistentVolume", "v1", "", &claim.volume, "")
        };
        format!("{}: {size}in {place}", claim_name(cluster, claim))
    })
}

fn write_pruning(cluster: &ClusterView, pruning: &Pruning, out: &mut Report<'_>) {
    let holder = object_name(cluster, &pruning.holder);
    out.lines("  ", &format!("With {holder}, {} deletes:", pruning.vendor));
    let nodes = pruning.objects.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    // Custom resources come early too, because they can have inventories and data of their own.
    let is_plain = |node: Node<'_>| match group_of(node.api_version()) {
        "" => !matches!(node.kind(), "Namespace" | "PersistentVolumeClaim"),
        group => is_built_in(group),
    };
    let names: BTreeSet<(bool, String)> =
        nodes.map(|node| (is_plain(node), node_name(node, &cluster.namespace))).collect();
    let shown = if out.style.is_wide { usize::MAX } else { PRUNED_NAMES_MAX };
    out.lines("    ", &shorten(names.iter().map(|(_, name)| name.as_str()).collect(), shown));
}

/// The finalizers about which nothing is known, and those whose work depends on the user's own code.
pub(super) fn unseen<'a>(
    cluster: &'a ClusterView,
    consequences: &'a Consequences,
) -> impl Iterator<Item = &'a Unseen> {
    consequences.assessment.unseen.iter().filter(|Unseen { object, finalizer, .. }| {
        let Some(node) = cluster.inventory.graph().get(object) else { return false };
        let group = group_of(node.api_version());
        Rule::of_finalizer(finalizer, node.kind(), group).is_some()
            || FinalizerEntry::find(finalizer, group).is_none()
    })
}

fn write_unseen(cluster: &ClusterView, consequences: &Consequences, out: &mut Report<'_>) {
    let mut objects: BTreeMap<&str, Vec<Uid>> = BTreeMap::new();
    for Unseen { object, finalizer, .. } in unseen(cluster, consequences) {
        objects.entry(finalizer).or_default().push(object.clone());
    }
    if objects.is_empty() {
        return;
    }
    out.lines("", "NOT KNOWN");
    for (finalizer, objects) in objects {
        let line =
            format!("What the finalizer {finalizer} destroys with {}", cluster.names(&objects, out.style));
        out.hanging("  ", "    ", &line);
    }
    out.blank();
}

pub(super) fn object_name(cluster: &ClusterView, uid: &Uid) -> String {
    cluster.all_names(std::slice::from_ref(uid), &cluster.namespace).concat()
}

fn claim_name(cluster: &Cluster, claim: &Claim) -> String {
    name("PersistentVolumeClaim", "v1", &claim.namespace, &claim.name, &cluster.namespace)
}

/// The names by which the user knows the data: its claims, or else its object.
pub(crate) fn loss_names(cluster: &ClusterView, loss: &Loss) -> Vec<String> {
    let claims: Vec<String> = loss.claims.iter().map(|claim| claim_name(cluster, claim)).collect();
    if claims.is_empty() { vec![object_name(cluster, &loss.object)] } else { claims }
}

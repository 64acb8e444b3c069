//! Says how to delete and still keep data or workloads.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::Reference;
use gc_assess::{Loss, Pruning, Remedy};
use gc_graph::{Uid, group_of};
use gc_print::Command;
use gc_volumes::Volume;

use crate::cluster::ClusterView;
use crate::output::report::Report;

/// How the user keeps volumes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum VolumeAdvice {
    /// With a flag of `kubectl gc delete`.
    Flag,
    /// With kubectl, before any other deletion.
    Patch,
}

/// What a paragraph keeps, in the order of the paragraphs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Topic {
    Workloads,
    Volumes,
    Other,
}

/// Writes a paragraph for each way to keep something, that of the vendor first. Returns whether it has printed a command.
pub(crate) fn write_remedies(
    cluster: &ClusterView,
    losses: &[&Loss],
    prunings: &[&Pruning],
    advice: VolumeAdvice,
    out: &mut Report<'_>,
) -> bool {
    let mut groups: BTreeMap<(Topic, String), Vec<(&Uid, Remedy)>> = BTreeMap::new();
    for Pruning { vendor, keep, .. } in prunings {
        let title = format!("To keep what {vendor} has deployed, run this first:");
        groups
            .entry((Topic::Workloads, title))
            .or_default()
            .extend(keep.iter().map(|(holder, remedy)| (holder, *remedy)));
    }
    for loss @ Loss { remedy, destroys, .. } in losses {
        let key = match remedy {
            Remedy::Retain => (Topic::Volumes, "To keep the data of the volumes, run this first:".into()),
            // The rest of the text names the setting that the command changes.
            _ => (
                Topic::Other,
                format!("To keep {}, run this first:", destroys.split([',', ':']).next().unwrap_or_default()),
            ),
        };
        groups.entry(key).or_default().extend(loss.remedies());
    }
    let mut has_commands = false;
    for ((topic, title), objects) in groups {
        let commands = commands(cluster, &objects);
        if topic == Topic::Volumes && advice == VolumeAdvice::Flag {
            out.paragraph("To keep the data of the volumes for a restore, add --keep-volumes.");
            continue;
        }
        if commands.is_empty() {
            continue;
        }
        has_commands = true;
        out.paragraph(&title);
        for command in commands {
            out.command("  ", command);
        }
        let is_here = |pruning: &&&Pruning| {
            topic == Topic::Workloads
                && pruning.keep.iter().any(|(holder, remedy)| objects.contains(&(holder, *remedy)))
        };
        let mut notes = Vec::from_iter(
            prunings.iter().filter(is_here).map(|pruning| pruning.advice).collect::<BTreeSet<_>>(),
        );
        notes.insert(0, "If Git or a controller manages these objects, make the change there too.");
        out.lines("", notes.join(" ").trim_end());
    }
    has_commands
}

/// One command for each resource and namespace. The objects keep their order.
pub(super) fn commands(cluster: &ClusterView, objects: &[(&Uid, Remedy)]) -> Vec<Command> {
    let (mut groups, mut seen) = (Vec::<(String, Remedy, Vec<&Uid>)>::new(), BTreeSet::new());
    for (uid, remedy) in objects.iter().filter(|(uid, _)| seen.insert(*uid)) {
        let Some(target) = cluster.target_of(uid) else { continue };
        let path = target.resource.path(&target.namespace, "");
        match groups.iter_mut().find(|(of, same, _)| *of == path && same == remedy) {
            Some((.., uids)) => uids.push(uid),
            None => groups.push((path, *remedy, vec![uid])),
        }
    }
    groups.iter().filter_map(|(_, remedy, uids)| patch_command(cluster, uids, *remedy)).collect()
}

fn patch_of(remedy: Remedy) -> Option<&'static str> {
    match remedy {
        Remedy::Retain => Some(Volume::RETAIN_PATCH),
        Remedy::Patch(patch) => Some(patch),
        Remedy::None => None,
    }
}

/// The command that applies a remedy to objects of one namespace. It names that namespace whatever the context's is.
fn patch_command(cluster: &ClusterView, objects: &[&Uid], remedy: Remedy) -> Option<Command> {
    let patch = patch_of(remedy)?;
    let nodes: Vec<_> = objects.iter().filter_map(|uid| cluster.inventory.graph().get(uid)).collect();
    let namespace = nodes.first()?.namespace();
    let references = nodes
        .iter()
        .map(|node| Reference::new(group_of(node.api_version()), node.kind(), namespace, node.name()));
    let names = references.map(|reference| reference.type_and_name());
    Some(Command::kubectl("patch").words(names).namespace(namespace).merge_patch(patch))
}

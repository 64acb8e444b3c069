//! Says what does not come back, and what may be deleted again.

use std::collections::BTreeMap;

use gc_past::Gap;
use gc_undo::Record;
use gc_undo::caveats::{Source, destroyed, uninstalled_revision};
use gc_why::shell_word;
use serde_json::Value;

use super::contents::Contents;
use crate::cluster::Cluster;
use crate::commands::shared::past::print;
use crate::output::report::Report;

/// Returns whether something may be missing after the restore.
pub(super) fn tell(cluster: &Cluster, contents: &Contents, roots: &[Record], out: &mut Report<'_>) -> bool {
    let (style, members) = (out.style, contents.members());
    print::gaps(&contents.gaps, style).iter().chain(&contents.trash_gaps).for_each(|gap| out.tell(gap));
    let mut clauses: BTreeMap<String, Vec<&Record>> = BTreeMap::new();
    for &member in &members {
        clauses_of(member).into_iter().for_each(|clause| clauses.entry(clause).or_default().push(member));
    }
    let has_gap = contents.gaps.values().any(|gap| matches!(gap, Gap::Expired | Gap::Failed(_)));
    let is_incomplete =
        has_gap || !contents.trash_gaps.is_empty() || contents.lacks_orphans || !clauses.is_empty();
    let mut sources: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
    for (root, object) in roots.iter().filter_map(|root| Some((root, root.object()?))) {
        if let Some(source) = Source::of(&object) {
            let candidates = sources.entry(source.resource).or_insert_with(|| list(cluster, source.resource));
            clauses.entry(source.verdict(&object, candidates)).or_default().push(root);
        }
    }
    for (clause, records) in clauses {
        out.tell(&format!("{}: {clause}.", print::names(records, style)));
    }
    if !contents.volumes.is_empty() {
        out.tell(&format!(
            "{}: deleted too, with the policy Retain, and restored for its claim. Whether its disk still exists is unknown.",
            print::names(contents.volumes.values(), style)
        ));
    }
    if contents.lacks_orphans {
        out.tell(&format!(
            "It is too late to read the owner references that the Orphan policy has removed. {} adopt sets them again.",
            style.program
        ));
    }
    for namespace in contents.namespaces.values() {
        let text = format!("The whole {} was deleted. To bring all of it back:", print::name(namespace));
        out.advise(&text, &print::undo_command(namespace, style));
    }
    if let Some(first) = contents.unrelated.values().next().filter(|_| contents.namespaces.is_empty()) {
        let text = format!(
            "Deleted since then too, but not saved, because nothing links them to this deletion: {}. To choose among them:",
            print::names(contents.unrelated.values(), style)
        );
        out.advise(
            &text,
            &format!("{} undo -n {}{}", style.program, first.id.namespace, style.cluster_flags),
        );
    }
    is_incomplete
}

fn clauses_of(member: &Record) -> Vec<String> {
    let Some(object) = member.object() else {
        return vec!["could not be read, and does not come back".into()];
    };
    let rollback = member.release.as_ref().zip(uninstalled_revision(member, &object)).map(|(release, revision)| {
        let command = format!("helm rollback {} {} -n {}", shell_word(release), shell_word(revision), member.id.namespace);
        format!("Helm still takes the release for uninstalled; afterwards, run `{command}` against this cluster")
    });
    destroyed(member, &object).into_iter().chain(rollback).collect()
}

/// The objects that can be read.
fn list(cluster: &Cluster, resource: &str) -> Vec<Value> {
    let mut objects = Vec::new();
    if let Some(resource) = cluster.resource_named(resource) {
        let _ = cluster.client.list_objects(resource, "", &mut |object| objects.push(object));
    }
    objects
}

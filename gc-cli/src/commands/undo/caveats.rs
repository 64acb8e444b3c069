//! Says what does not come back.

use std::collections::BTreeSet;

use gc_api::json::Json;
use gc_api::{ObjectExt, is_built_in};
use gc_deployers::helm::Release;
use gc_print::Command;
use gc_undo::caveats::uninstalled_revision;
use gc_undo::{Contents, Gap, Record, Undo, is_being_deleted};
use gc_uninstall::gaps::Affected;
use gc_uninstall::references::required_by_pods;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::past::{Sources, print};
use crate::unread::Hidden;

/// Returns those of the sentences that say what may be missing after the restore.
pub(super) fn tell(
    cluster: &Cluster,
    undo: &Undo,
    sources: &Sources,
    is_asked: bool,
    out: &mut Report<'_>,
) -> Vec<String> {
    let style = out.style;
    let contents = undo.contents();
    let trash_failure = sources.trash_failure();
    let mut gaps = print::failures(&contents.gaps, style);
    gaps.extend(contents.omissions.iter().chain(&trash_failure).cloned());
    let mut losses = Vec::new();
    let mut unread = contents.members();
    unread.retain(|member| !member.has_object());
    if !unread.is_empty() {
        losses.push(format!("{}: could not be read, and does not come back.", print::names(unread, style)));
    }

    // Any namespace can be empty, but with a gap that is more likely an incomplete answer.
    let empty = contents.empty_namespaces();
    let is_only_trashed = empty.iter().any(|namespace| undo.history().only_in_trash.contains(&namespace.uid));
    let is_doubtful = contents.has_gap()
        || !contents.gaps.is_empty()
        || trash_failure.is_some()
        || sources.is_trash_hidden()
        || is_only_trashed;
    if !empty.is_empty() && is_doubtful {
        losses.push(format!(
            "{}: comes back empty. No contents were found, but the sources may not have had them all.",
            print::names(empty, style)
        ));
    }
    if contents.lacks_orphans {
        losses.push(format!(
            "It is too late to read the owner references that the Orphan policy has removed. {} adopt sets them again.",
            style.program()
        ));
    }
    let hidden = hidden(cluster, contents, is_asked);
    let members = contents.members();
    let has_any_kind = members.iter().any(|member| can_take_any_kind(member));
    let decisive = hidden.names(style).filter(|_| has_any_kind || members.iter().any(|it| has_claims(it)));
    if let Some(names) = &decisive {
        losses.push(format!(
            "Objects may be missing, because you may not list {names}. Have somebody who may list them run this \
             command at once."
        ));
    }
    if let Some(sentence) = print::rights(cluster, &contents.gaps, Some(sources), style) {
        let may_matter = has_any_kind || !hidden.accepted.is_empty() || !hidden.decisive.is_empty();
        if may_matter && decisive.is_none() {
            out.tell(&sentence);
        } else {
            out.detail(&sentence);
        }
    }
    for sentence in gaps.iter().chain(&losses) {
        out.tell(sentence);
    }
    if !sources.server.unused().is_empty() {
        out.detail("The search for what was deleted at the same time can miss short-lived custom resources.");
    }
    for namespace in contents.namespaces.values() {
        let text = format!("The whole {} was deleted. To bring all of it back:", print::name(namespace));
        out.advise(&text, print::undo_command(namespace));
    }
    if contents.has_gap() { [gaps, losses].concat() } else { losses }
}

/// The forbidden resources whose objects can have gone with the members.
fn hidden(cluster: &Cluster, contents: &Contents, is_asked: bool) -> Hidden {
    let members = contents.members();
    let is_local = members.iter().all(|member| !member.id.namespace.is_empty());
    let is_at_home = members.iter().all(|member| member.id.namespace == cluster.namespace);
    let mut forbidden = BTreeSet::new();
    for (name, gap) in &contents.forbidden {
        // The search for a release covers the whole cluster, but `delete` lists only the namespaces of its objects.
        let is_beyond = match gap {
            Gap::OtherNamespaces => is_at_home,
            _ => is_local && cluster.resource_named(name).is_some_and(|resource| !resource.namespaced),
        };
        if !is_beyond {
            forbidden.insert(name.clone());
        }
    }
    let mut owner_kinds = BTreeSet::new();
    for object in members.iter().filter_map(|member| member.object()) {
        owner_kinds.extend(object.owners().iter().map(|owner| owner.text("kind").to_owned()));
    }
    Hidden::new(cluster, &Affected { is_local, owner_kinds }, &forbidden, is_asked)
}

/// The dependents of other objects are of well-known kinds as a rule, so it hardly matters what the user may not list.
fn can_take_any_kind(member: &Record) -> bool {
    member.is_core("Namespace")
        || member.is_definition()
        || member.release.is_some()
        || !is_built_in(&member.id.group)
}

fn has_claims(member: &Record) -> bool {
    let object = member.object().unwrap_or_default();
    member.is_core("PersistentVolumeClaim")
        || !object.items("spec.volumeClaimTemplates").is_empty()
        || required_by_pods(&object).iter().any(|(kind, _)| *kind == "PersistentVolumeClaim")
}

/// Names each release that Helm takes for uninstalled. Ask after the restore: an uninstallation that was under
/// way can have finished meanwhile, and its record is then restored as it was before.
pub(super) fn name_uninstalled_releases(cluster: &Cluster, undo: &Undo, out: &mut Report<'_>) {
    for member in undo.contents().members() {
        let Some(release) = &member.release else { continue };
        let object = member.object().unwrap_or_default();
        let Some(revision) = uninstalled_revision(member, &object) else { continue };
        if read_live(cluster, member).is_some_and(|live| !is_being_deleted(&live)) {
            continue;
        }
        let mut finding = Finding::new(Topic::Warning, "Helm still takes the release for uninstalled; ");
        // The command `helm` would create the objects beside the records.
        if Release::of_record(&object).is_some_and(|it| it.target_namespace != it.storage_namespace) {
            finding.text += "leave that to the program that has installed it, such as Flux.";
        } else {
            finding.text += "after the restore, run against this cluster:";
            finding
                .commands
                .push(Command::helm("rollback").word(release).word(revision).namespace(&member.id.namespace));
        }
        out.conclude(finding);
    }
}

/// The object that has the name of a record now, if it can be read.
pub(super) fn read_live(cluster: &Cluster, Record { id, api_version, .. }: &Record) -> Option<Value> {
    cluster.get(cluster.kinds.resolve(api_version, &id.kind)?, &id.namespace, &id.name).for_advice()
}

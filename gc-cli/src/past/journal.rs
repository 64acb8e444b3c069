//! Reads the deletions in gc-daemon's journal, and says which it lacks.

use std::collections::BTreeSet;

use gc_journal::journal::{ActionName, DELETED_OBJECTS_MAX, DeletedObject, Deletions, Record};
use gc_undo::{History, Noted};
use serde_json::json;

use super::table::ROWS_MAX;
use crate::cluster::Cluster;
use crate::cluster::daemon::{self, Daemon};
use crate::output::failure::Failure;
use crate::output::json::time;

/// The clocks of gc-daemon and of the API server can differ by this much.
const CLOCK_MARGIN_S: i64 = 60;

/// `since` and `filters` are query parameters. The objects come oldest first.
pub(crate) fn read(
    cluster: &Cluster,
    daemon: &Daemon,
    since: &str,
    filters: &[(&str, String)],
) -> Result<Deletions, Failure> {
    let mut deletions = read_all(daemon, since, filters)?;
    for object in deletions.causes.iter_mut().map(|cause| &mut cause.object).chain(&mut deletions.objects) {
        complete_type(cluster, object);
    }
    deletions.objects.sort_by_key(|object| object.time);
    // The journal does not know the namespace of an owner that it has not seen. It is that of the dependents.
    for root in
        deletions.causes.iter_mut().map(|cause| &mut cause.object).filter(|it| it.namespace.is_empty())
    {
        if cluster.resource_named(&root.resource).is_some_and(|resource| resource.namespaced)
            && let Some(dependent) = deletions.objects.iter().find(|object| object.cause == root.uid)
        {
            root.namespace.clone_from(&dependent.namespace);
        }
    }
    Ok(deletions)
}

/// Adds all that went together with the first objects of `uids`, so that the rows of a table have their whole counts.
pub(crate) fn add_cascades(
    cluster: &Cluster,
    daemon: &Daemon,
    history: &mut History,
    uids: &[String],
) -> Result<(), Failure> {
    let mut asked = BTreeSet::new();
    // An answer can name an earlier cause, which has taken still more along.
    loop {
        let everything = history.account(&|_| true);
        let mut added = Vec::new();
        for root in uids.iter().filter_map(|uid| everything.root_of(uid)) {
            if asked.len() < ROWS_MAX && asked.insert(root.uid.clone()) {
                let since = time((history.period(root).earliest_s - CLOCK_MARGIN_S).max(0));
                added.extend(entries(&read(cluster, daemon, &since, &[("because", root.uid.clone())])?));
            }
        }
        if added.is_empty() {
            return Ok(());
        }
        history.add_journal(added);
    }
}

/// What the journal adds to a history. An owner that was only found missing may never have been deleted.
pub(crate) fn entries(deletions: &Deletions) -> Vec<Noted> {
    let causes = deletions.causes.iter().map(|cause| &cause.object).filter(|root| root.was_observed);
    let to_entry = |object: &DeletedObject| {
        let metadata = json!({"namespace": object.namespace, "name": object.name, "uid": object.uid});
        let mut entry = Noted {
            object: json!({"apiVersion": object.api_version, "kind": object.kind, "metadata": metadata}),
            ..Noted::default()
        };
        entry.cause.clone_from(&object.cause);
        entry.time_s = object.time.as_second();
        entry.is_exact = !object.was_seen_late;
        entry.is_terminating = object.is_terminating;
        entry
    };
    causes.chain(&deletions.objects).map(to_entry).collect()
}

/// Reads all pages, and returns the last one with the objects of all.
fn read_all(daemon: &Daemon, since: &str, filters: &[(&str, String)]) -> Result<Deletions, Failure> {
    let limit = DELETED_OBJECTS_MAX.to_string();
    let read = |since: &str, next: &str| {
        let mut parameters =
            vec![("since", since), ("limit", &limit), ("causes", &limit), ("continue", next)];
        parameters.extend(filters.iter().map(|(key, value)| (*key, value.as_str())));
        daemon.get::<Deletions>(&daemon::path("/debug/journal/deleted", &parameters))
    };
    let mut all = read(since, "")?;
    while !all.next.is_empty() {
        let mut page = read(&all.since.to_string(), &all.next)?;
        page.objects.splice(..0, all.objects);
        all = page;
    }
    Ok(all)
}

/// Fills in the kind or the resource from discovery, if the journal knows only the other.
fn complete_type(cluster: &Cluster, object: &mut DeletedObject) {
    if object.kind.is_empty() {
        // kubectl accepts the plural in place of the kind.
        let (plural, group) = object.resource.split_once('.').unwrap_or((&object.resource, ""));
        let served = cluster.resource_named(&object.resource).map(|it| (it.api_version(), it.kind.clone()));
        (object.api_version, object.kind) =
            served.unwrap_or_else(|| (format!("{group}/"), plural.to_owned()));
    } else if object.resource.is_empty() {
        let served = cluster.kinds.resolve(&object.api_version, &object.kind);
        object.resource = served.map(ToString::to_string).unwrap_or_default();
    }
}

/// One sentence or two for each gap in the requested period. `is_one_cascade` is true with `--because`.
pub(crate) fn gaps(deletions: &Deletions, is_one_cascade: bool) -> Vec<String> {
    let Deletions { since, complete_since, started_at, has_file, unwritten_entries, .. } = *deletions;
    // A cascade cannot have deleted anything before its cause.
    let causes = deletions.causes.iter().map(|it| &it.object).chain(&deletions.objects);
    let is_known = |_: &_| is_one_cascade && causes.clone().all(|it| !it.was_seen_late && it.was_observed);
    let is_whole = deletions.causes.iter().all(|it| it.lost == 0);
    let first = causes.clone().map(|it| it.time).min().filter(is_known).filter(|_| is_whole);
    let since = first.map_or(since, |first| first.max(since));

    let mut gaps = Vec::new();
    if since < complete_since {
        gaps.push(match (has_file, complete_since <= started_at) {
            (false, true) => format!("The journal begins at {started_at:.0}, when gc-daemon started without --journal-file."),
            (false, false) => format!(
                "The journal was full, and has dropped its entries before {complete_since:.0}. To keep more, run \
                 gc-daemon with --journal-file."
            ),
            (true, true) => format!("The journal begins at {complete_since:.0}."),
            (true, false) => format!(
                "The journal's files have more entries than gc-daemon keeps or reads at once, so it begins at \
                 {complete_since:.0}. Select one namespace with -n."
            ),
        });
    }
    if since.max(complete_since) < started_at {
        gaps.push(format!(
            "gc-daemon was restarted at {started_at:.0}, and its journal lacks the time in which it was not running."
        ));
    }
    if 0 < unwritten_entries {
        gaps.push(format!(
            "This list may be incomplete: {unwritten_entries} entries could not be written to --journal-file. The \
             log of gc-daemon says why."
        ));
    }
    gaps
}

/// The record for the deletion of the newest object. `records` are sorted newest first.
pub(crate) fn deletion_among(records: &[Record]) -> Option<&Record> {
    let newest = records.iter().find(|record| is_deletion(record))?;
    // Prefer the record of gc-daemon's own delete request. There can be a newer, misleading record: if gc-daemon
    // restarts while the object is terminating, it attributes the deletion to another client.
    let is_own = |record: &&Record| {
        record.uid == newest.uid
            && record.action == ActionName::Delete
            && record.answer == "accepted"
            && is_deletion(record)
    };
    // For the same reason, the first of several observations counts.
    let is_observed =
        |record: &&Record| record.uid == newest.uid && record.action == ActionName::ObservedDeletion;
    let first_observed = || records.iter().rfind(is_observed).filter(|_| is_observed(&newest));
    Some(records.iter().find(is_own).or_else(first_observed).unwrap_or(newest))
}

/// Whether the journal record shows that its object was deleted.
fn is_deletion(record: &Record) -> bool {
    match record.action {
        ActionName::ObservedDeletion => true,
        _ if record.ends_grace_period() => false,
        // `gone` is the time at which the object disappeared. The journal file does not store this time, so an accepted
        // delete request also counts as a deletion.
        ActionName::Delete => !record.gone.is_empty() || record.answer == "accepted",
        ActionName::WouldDelete => !record.gone.is_empty(),
        ActionName::PatchOwnerReferences | ActionName::PatchFinalizers => false,
    }
}

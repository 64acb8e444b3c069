//! The data of `/ui/past`: what `kubectl gc deleted` lists, in the form that the live page shows.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_journal::journal::Volumes;
use gc_print::Command;
use gc_undo::{Deletion, History, Record, Selection};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::output::failure::Failure;
use crate::output::json::time;
use crate::output::style::Style;
use crate::past::disks::Disks;
use crate::past::explain::{Explained, explain, first_objects};
use crate::past::{self, Sources, journal, print};

/// The page shows the last hour.
const PERIOD_S: i64 = 3_600;
/// A row names this many of its objects.
const OBJECTS_MAX: usize = 200;

/// Reads the history of all namespaces, because the page filters them itself.
pub(super) fn read(
    cluster: &Cluster,
    connection: &Connection,
    daemon: &Daemon,
    style: &Style,
) -> Result<Value, Failure> {
    let sources = Sources::find(cluster, connection, None)?;
    let mut selection = Selection::default();
    selection.since_s = Some(cluster.now_s() - PERIOD_S);
    let mut history = past::search(cluster, &sources, selection, style);
    // The page has the journal's own deletions already, so it only adds causes and times here.
    let noted = journal::read(cluster, daemon, &PERIOD_S.to_string(), &[]).ok();
    history.add_journal(noted.as_ref().map(journal::entries).unwrap_or_default());

    let rows = history.rows_of(&|record| {
        history.selection.since_s <= Some(history.period(record).latest_s)
            && history.selection.selects(record)
    });
    let explained = explain(cluster, &history, first_objects(&history, &rows), noted.as_ref());
    let members = Vec::from_iter(rows.iter().flat_map(|row| &row.members).copied());
    let disks = Disks::read(cluster, &history, &members, Volumes::default(), None, style);
    let rows = rows.iter().map(|row| to_json(cluster, &history, row, &explained, &disks, style));
    Ok(json!({
        "since": time(print::known_since_s(&history, &sources)),
        "gaps": print::omissions(cluster, &history, Some(&sources), style),
        "rows": Value::from_iter(rows),
        "volumes": disks.items,
    }))
}

fn to_json(
    cluster: &Cluster,
    history: &History,
    row: &Deletion<'_>,
    explained: &[Explained<'_>],
    disks: &Disks,
    style: &Style,
) -> Value {
    let headline = row.headline();
    let is_member = |record: &Record| row.members.iter().any(|member| member.uid == record.uid);
    let wrong =
        Vec::from_iter(explained.iter().filter(|it| it.cause.is_wrong_reference() && is_member(it.record)));
    let owners = Vec::from_iter(wrong.iter().filter_map(|it| it.record.object()));
    let explanation = wrong.first().map(|Explained { record, cause }| {
        match record.uid == headline.uid && row.roots.len() == 1 {
            true => cause.to_string(),
            false => format!("{}: {cause}", print::name(record)),
        }
    });
    let is_lost = !row.is_recreated() || disks.can_be_saved_among(&row.members);
    let missing = row.members.iter().copied().find(|member| !member.is_routine && !member.is_recreated);
    let lost = if is_lost { Some(headline) } else { missing };
    let namespaces = BTreeSet::from_iter(row.members.iter().map(|member| member.home()));
    let command = lost.map(|record| match row.roots[..] {
        [_] => print::undo_command(record),
        // The command for one of them would leave the others out, so the user chooses from a list.
        _ => Command::plugin("undo")
            .namespace(namespaces.first().filter(|_| namespaces.len() == 1).unwrap_or(&"")),
    });
    let objects = row.members.iter().take(OBJECTS_MAX).map(|it| print::to_json(cluster, history, it));

    let mut fields = print::to_json(cluster, history, headline);
    fields["time"] = time(history.shown_period(row.first).latest_s).into();
    fields["release"] = json!(headline.release);
    fields["claim"] =
        json!(print::claim_of(headline).map(|claim| format!("{}/{}", claim.namespace, claim.name)));
    fields["rootCount"] = row.roots.len().into();
    fields["namespaces"] = json!(namespaces);
    fields["explanation"] = json!(explanation);
    fields["command"] = json!(command.map(|command| style.renderer.line(&command)));
    fields["absentOwners"] =
        owners.iter().flat_map(|object| object.owners()).map(|it| it["uid"].clone()).collect();
    fields["uids"] = row.members.iter().map(|member| &*member.uid).collect();
    fields["objects"] = objects.collect();
    let parts = split_by_namespace(row);
    if !parts.is_empty() {
        fields["parts"] =
            parts.iter().map(|part| to_json(cluster, history, part, explained, disks, style)).collect();
    }
    fields
}

/// The parts of a row whose roots are in several namespaces, for the filter of the page. Empty for any other row.
fn split_by_namespace<'a>(row: &Deletion<'a>) -> Vec<Deletion<'a>> {
    let mut parts = BTreeMap::new();
    for &root in &row.roots {
        let empty = Deletion { first: root, roots: Vec::new(), members: Vec::new(), period: row.period };
        parts.entry(root.home()).or_insert(empty).roots.push(root);
    }
    if parts.len() < 2 {
        return Vec::new();
    }
    for &member in &row.members {
        if let Some(part) = parts.get_mut(member.home()) {
            part.members.push(member);
        }
    }
    parts.into_values().collect()
}

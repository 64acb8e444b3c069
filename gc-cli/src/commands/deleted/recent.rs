//! `kubectl gc deleted` without gc-daemon: what the API server still remembers.

use gc_print::Command;
use gc_undo::{Deletion, History, Links, Record, Selection, Wanted};
use serde_json::{Value, json};

use super::Flags;
use crate::args::Format;
use crate::cluster::{Cluster, ClusterView};
use crate::commands::shared::past::{self, print};
use crate::output::failure::Failure;
use crate::output::json::time;
use crate::output::report::Report;
use crate::output::style::Style;

/// `reason` says why there is no journal.
pub(super) fn run(
    cluster: &ClusterView,
    flags: &Flags,
    reason: &str,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let since_s = flags.since.time_s(cluster.now_s());
    let mut all = Selection::default();
    all.namespace = cluster.searched_namespace().into();
    all.since_s = Some(since_s);
    let (word, name) = flags.type_and_name();
    let mut shown = all.clone();
    if !word.is_empty() {
        shown.types = types(cluster, word, name, out.style)?;
    }
    let mut causes = all;
    match flags.because.split_once('/') {
        Some((word, name)) => causes.types = types(cluster, word, name, out.style)?,
        None => causes.uids.extend(Some(flags.because.clone()).filter(|uid| !uid.is_empty())),
    }
    let history = past::search(cluster, causes, out.style)?;
    let is_shown = |record: &Record| word.is_empty() || shown.selects(record);
    let mut deletions = history.deletions_of(&|record| {
        let is_asked_for = !word.is_empty() && flags.because.is_empty() && is_shown(record);
        since_s <= history.period(record).latest_s && (is_asked_for || history.selection.selects(record))
    });
    deletions.retain(|deletion| deletion.members.iter().any(|member| is_shown(member)));
    let mut gaps = print::limits(cluster, &history, None, out.style);
    gaps.push(format!("The journal of gc-daemon was not read: {reason}"));
    if out.format != Format::Text {
        let (causes, objects) = to_json(cluster, &history, &deletions, &is_shown);
        let since = time(since_s);
        out.add(json!({"since": since, "gaps": gaps, "volumes": [], "volumeCount": 0, "rootCauses": causes, "objects": objects}));
    } else if deletions.is_empty() {
        out.lines("", &format!("Found no such deletion in the recent past ({}).", cluster.server));
    } else {
        past::table(cluster, &deletions, &history, out);
        if !(word.is_empty() && flags.because.is_empty()) {
            let members =
                deletions.iter().flat_map(|deletion| &deletion.members).filter(|member| is_shown(member));
            let mut rows: Vec<Vec<String>> = members.map(|member| vec![print::name(member)]).collect();
            rows.sort_unstable();
            out.paragraph("The objects:");
            out.listing("  ", &rows);
        }
        let command = Command::plugin("undo").namespace(&shown.namespace);
        out.advise("To save the objects before they expire, and take a deletion back:", command);
    }
    out.tell(&gaps.join(" "));
    Ok(())
}

fn types(cluster: &Cluster, word: &str, name: &str, style: &Style) -> Result<Vec<Wanted>, Failure> {
    past::wanted(cluster, word, name).ok_or_else(|| {
        Failure::new(format!("the server doesn't have a resource type {word:?}")).hint_to_run(
            "if its definition was deleted, run:",
            Command::plugin("undo crd"),
            style,
        )
    })
}

/// The roots that have followers, and all objects, the oldest first.
fn to_json(
    cluster: &Cluster,
    history: &History,
    deletions: &[Deletion<'_>],
    is_shown: &dyn Fn(&Record) -> bool,
) -> (Vec<Value>, Vec<Value>) {
    let links = Links::new(&history.found.records);
    let mut causes = Vec::new();
    let mut objects = Vec::new();
    for root in deletions.iter().rev().flat_map(|deletion| &deletion.roots) {
        let members =
            Vec::from_iter(links.members([&*root.uid]).into_iter().filter(|member| is_shown(member)));
        let count = members.iter().filter(|member| member.uid != root.uid).count();
        if 0 < count {
            let mut cause = print::to_json(cluster, history, root);
            (cause["count"], cause["lost"]) = (count.into(), 0.into());
            causes.push(cause);
        }
        objects.extend(
            members.into_iter().map(|member| (member, if member.uid == root.uid { "" } else { &root.uid })),
        );
    }
    objects.sort_by_key(|(member, _)| (member.deleted_by, &member.uid));
    objects.dedup_by_key(|(member, _)| &member.uid);
    let objects = objects.into_iter().map(|(member, cause)| {
        let mut object = print::to_json(cluster, history, member);
        object["cause"] = cause.into();
        object
    });
    (causes, objects.collect())
}

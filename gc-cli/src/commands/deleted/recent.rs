//! `kubectl gc deleted` without gc-daemon: what the API server still remembers.

use gc_undo::{Deletion, Links, Record};
use serde_json::{Value, json};

use super::Flags;
use crate::args::Format;
use crate::cluster::Cluster;
use crate::commands::shared::past::{Filter, Search, print};
use crate::output::failure::Failure;
use crate::output::json::time;
use crate::output::report::Report;

/// `reason` says why there is no journal.
pub(super) fn run(
    cluster: &Cluster,
    flags: &Flags,
    reason: &str,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let since_s = flags.since.time_s(cluster.now_s());
    let all = || Filter {
        namespace: cluster.searched_namespace().into(),
        since_s: Some(since_s),
        ..Filter::default()
    };
    let (mut shown, mut causes, (word, name)) = (all(), all(), flags.type_and_name());
    if !word.is_empty() {
        shown.add(cluster, word, name, out.style)?;
    }
    match flags.because.split_once('/') {
        Some((word, name)) => causes.add(cluster, word, name, out.style)?,
        None => causes.uids.extend(Some(flags.because.clone()).filter(|uid| !uid.is_empty())),
    }
    let mut search = Search::run(cluster, &causes)?;
    search.widen();
    let is_shown = |record: &Record| word.is_empty() || shown.selects(record);
    let mut deletions = search.deletions_of(&|record| {
        let is_asked_for = !word.is_empty() && flags.because.is_empty() && is_shown(record);
        since_s <= search.period(record).latest_s && (is_asked_for || causes.selects(record))
    });
    deletions.retain(|deletion| deletion.members.iter().any(|member| is_shown(member)));
    let mut gaps =
        vec![format!("{} The journal of gc-daemon was not read: {reason}", print::window(&search))];
    gaps.extend(print::gaps(&search.found.gaps, out.style));
    if out.format != Format::Text {
        let (causes, objects) = to_json(&search, &deletions, &is_shown);
        let since = time(since_s);
        out.add(json!({"since": since, "gaps": gaps, "volumes": [], "volumeCount": 0, "rootCauses": causes, "objects": objects}));
    } else if deletions.is_empty() {
        out.lines("", "Found no such deletion in the recent past.")?;
    } else {
        print::table(&deletions, &search, out)?;
        if !(word.is_empty() && flags.because.is_empty()) {
            let members =
                deletions.iter().flat_map(|deletion| &deletion.members).filter(|member| is_shown(member));
            let mut rows: Vec<Vec<String>> = members.map(|member| vec![print::name(member)]).collect();
            rows.sort_unstable();
            out.paragraph("The objects:")?;
            out.table("  ", &rows)?;
        }
        let place =
            if shown.namespace.is_empty() { String::new() } else { format!(" -n {}", shown.namespace) };
        let command = format!("{} undo{place}{}", out.style.program, out.style.cluster_flags);
        out.advise("To save the objects before they expire, and take a deletion back:", &command);
    }
    gaps.iter().for_each(|gap| out.tell(gap));
    Ok(())
}

/// The roots that have followers, and all objects, the oldest first.
fn to_json(
    search: &Search<'_>,
    deletions: &[Deletion<'_>],
    is_shown: &dyn Fn(&Record) -> bool,
) -> (Vec<Value>, Vec<Value>) {
    let (links, mut causes, mut objects) = (Links::new(&search.found.records), Vec::new(), Vec::new());
    for root in deletions.iter().rev().flat_map(|deletion| &deletion.roots) {
        let members =
            Vec::from_iter(links.members([&*root.uid]).into_iter().filter(|member| is_shown(member)));
        let count = members.iter().filter(|member| member.uid != root.uid).count();
        if 0 < count {
            let mut cause = print::to_json(search, root);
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
        let mut object = print::to_json(search, member);
        object["cause"] = cause.into();
        object
    });
    (causes, objects.collect())
}

//! Words what was found in the past. Only names and times are printed, never the contents of an object.

use std::collections::BTreeMap;
use std::io;

use gc_core::explain::age;
use gc_past::Gap;
use gc_undo::{Deletion, Period, Record};
use gc_why::shell_word;
use serde_json::{Value, json};

use super::Search;
use crate::output::json::time;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::output::text::{self, and_more, shorten};

/// Without `-o wide`, a table has this many deletions.
const ROWS_MAX: usize = 20;
/// A time that is known this precisely is shown as one number.
const PRECISE_S: i64 = 3;

pub(crate) fn name(Record { id, api_version, .. }: &Record) -> String {
    text::name(&id.kind, api_version, &id.namespace, &id.name, "")
}

pub(crate) fn names<'a>(records: impl IntoIterator<Item = &'a Record>, style: &Style) -> String {
    let mut names: Vec<String> = records.into_iter().map(name).collect();
    names.sort_unstable();
    style.list(&names)
}

/// Like [`name`], but the record of an uninstalled release stands for the release.
pub(crate) fn subject(record: &Record) -> String {
    match &record.release {
        Some(release) => format!("Helm release {release} -n {}", record.id.namespace),
        None => name(record),
    }
}

pub(crate) fn title(deletion: &Deletion<'_>) -> String {
    and_more(subject(deletion.first), deletion.roots.len() - 1)
}

/// The command that takes the deletion of one object back.
pub(crate) fn undo_command(record: &Record, style: &Style) -> String {
    let what = match &record.release {
        Some(release) => format!("--helm {} -n {}", shell_word(release), record.id.namespace),
        None => name(record),
    };
    format!("{} undo {what}{}", style.program, style.cluster_flags)
}

pub(crate) fn ago(Period { earliest_s, latest_s }: Period, now_s: i64) -> String {
    let [least, most] = [latest_s, earliest_s].map(|time_s| age((now_s - time_s).max(0)));
    match latest_s - earliest_s <= PRECISE_S || least == most {
        true => format!("{most} ago"),
        false if now_s <= latest_s => format!("at most {most} ago"),
        false => format!("{least} to {most} ago"),
    }
}

/// Writes the newest deletions with their numbers, and returns how many those are.
pub(crate) fn table(
    deletions: &[Deletion<'_>],
    search: &Search<'_>,
    out: &mut Report<'_>,
) -> io::Result<usize> {
    let shown = if out.style.is_wide { deletions.len() } else { deletions.len().min(ROWS_MAX) };
    let mut rows = vec![["#", "WHEN", "DELETED", "WITH IT", "STATE", "UID"].map(String::from).to_vec()];
    for (number, deletion) in (1..).zip(&deletions[..shown]) {
        let Deletion { first, roots, members, period } = deletion;
        let is_only_trashed = search.only_in_trash.contains(&first.uid);
        let state = match roots.iter().all(|root| root.is_recreated) {
            _ if is_only_trashed => "in the trash",
            true => "exists again",
            false if roots.iter().any(|root| root.gone_by.is_none() && root.release.is_none()) => {
                "terminating"
            }
            false => "gone",
        };
        let is_unknown = first.is_definition() && first.gone_by.is_some()
            || first.trashed_s.is_some() && search.filter.is_narrow();
        let followers = if is_unknown { "unknown".into() } else { (members.len() - roots.len()).to_string() };
        let uids = and_more(first.uid.clone(), roots.len() - 1);
        rows.push(vec![
            format!("{number}"),
            ago(*period, search.now_s),
            title(deletion),
            followers,
            state.into(),
            uids,
        ]);
    }
    if !out.style.is_wide {
        rows.iter_mut().for_each(|row| drop(row.pop()));
    }
    out.table("", &rows)?;
    if shown < deletions.len() {
        out.lines(
            "",
            &format!("{} earlier ones are left out; add -n, a type, or -o wide.", deletions.len() - shown),
        )?;
    }
    Ok(shown)
}

/// Sentences that say how far back the search has reached.
pub(crate) fn window(Search { past, found, now_s, trash, trash_gaps, .. }: &Search<'_>) -> String {
    if let Some(trash) = trash {
        return [&[format!("The trash reaches back to {}.", time(trash.since_s()))], &trash_gaps[..]]
            .concat()
            .join(" ");
    }
    match now_s - found.clock.between(past.oldest, past.oldest, *now_s).latest_s {
        ..=0 => {
            "The API server remembers only the recent past, and how far back could not be measured.".into()
        }
        seconds => format!(
            "The API server remembers at least the last {}; an earlier deletion may have expired.",
            age(seconds)
        ),
    }
}

/// One sentence for each reason why objects may be missing.
pub(crate) fn gaps(gaps: &BTreeMap<String, Gap>, style: &Style) -> Vec<String> {
    let mut resources: BTreeMap<&Gap, Vec<&str>> = BTreeMap::new();
    gaps.iter().for_each(|(resource, gap)| resources.entry(gap).or_default().push(resource));
    let sentence = |(gap, mut names): (&Gap, Vec<&str>)| {
        // The resources with data come first, and then the other core resources.
        names.sort_by_key(|name| {
            (!["secrets", "configmaps", "persistentvolumeclaims"].contains(name), name.contains('.'))
        });
        let names = shorten(names, style.shown_max().max(6));
        match gap {
            Gap::Expired => {
                format!("Objects may be missing, because it is too late to read these as they were: {names}.")
            }
            Gap::Forbidden => format!("Not read, because you may not list them: {names}."),
            Gap::OtherNamespaces => {
                format!("Read only in your namespace, because you may not list all: {names}.")
            }
            Gap::Undefined => {
                format!("Not read, because they are no longer served; undo their definitions too: {names}.")
            }
            Gap::Failed(cause) => format!("Not read, because requests have failed: {names} ({cause})."),
        }
    };
    resources.into_iter().map(sentence).collect()
}

/// An object for scripts. `time` is the latest time at which its deletion can have begun.
pub(crate) fn to_json(search: &Search<'_>, record: &Record) -> Value {
    let (Record { id, api_version, uid, .. }, period) = (record, search.period(record));
    json!({
        "apiVersion": api_version, "kind": id.kind, "namespace": id.namespace, "name": id.name, "uid": uid,
        "resource": search.past.resource(&id.group, &id.kind).map(ToString::to_string).unwrap_or_default(),
        "time": time(period.latest_s), "notBefore": time(period.earliest_s), "isTerminating": record.gone_by.is_none(),
    })
}

//! Words what was found in the past. Only names and times are printed, never the contents of an object.

use std::collections::BTreeMap;

use gc_api::Reference;
use gc_print::{Command, age};
use gc_undo::{Deletion, Gap, History, Period, Record};
use gc_volumes::Volume;
use serde_json::{Value, json};

use super::sources::Sources;
use crate::args::Format;
use crate::cluster::Cluster;
use crate::output::json::time;
use crate::output::report::Report;
use crate::output::rights::{Rights, TRASH, resource_names};
use crate::output::style::Style;
use crate::output::text::{self, and_more};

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

/// The claim of a deleted volume, whose own name is often only a UID.
pub(crate) fn claim_of(record: &Record) -> Option<Reference> {
    let object = Some(record).filter(|it| it.is_core("PersistentVolume"))?.object()?;
    let claim = Volume::new(&object).claim?;
    Some(Reference::new("", "PersistentVolumeClaim", claim.namespace, claim.name))
}

pub(crate) fn title(deletion: &Deletion<'_>) -> String {
    and_more(subject(deletion.headline()), deletion.roots.len() - 1)
}

/// The command that takes the deletion of one object back.
pub(crate) fn undo_command(record: &Record) -> Command {
    match &record.release {
        Some(release) => Command::plugin("undo --helm").word(release).namespace(&record.id.namespace),
        None => Command::plugin("undo").object(&record.id),
    }
}

pub(crate) fn ago(Period { earliest_s, latest_s }: Period, now_s: i64) -> String {
    let [least, most] = [latest_s, earliest_s].map(|time_s| age((now_s - time_s).max(0)));
    match latest_s - earliest_s <= PRECISE_S || least == most {
        true => format!("{most} ago"),
        false if earliest_s == 0 => format!("at least {least} ago"),
        false if now_s <= latest_s => format!("at most {most} ago"),
        false => format!("{least} to {most} ago"),
    }
}

/// Sentences that say how far back the search has reached, and what it may have missed.
pub(crate) fn limits(
    cluster: &Cluster,
    history: &History,
    sources: Option<&Sources>,
    style: &Style,
) -> Vec<String> {
    [vec![reach(history, sources)], omissions(cluster, history, sources, style)].concat()
}

/// From when on the sources have the deletions, in seconds since the Unix epoch.
pub(crate) fn known_since_s(history: &History, sources: &Sources) -> i64 {
    let of_server_s = history.now_s - history.remembered_s().unwrap_or(0);
    sources.open_trash().map_or(of_server_s, |trash| trash.since_s().min(of_server_s))
}

/// The first of the [`limits`]: how far back the search has reached.
pub(crate) fn reach(history: &History, sources: Option<&Sources>) -> String {
    match (sources.and_then(Sources::open_trash), history.remembered_s()) {
        (Some(trash), Some(seconds)) => format!(
            "The API server remembers at least the last {}. The trash reaches back to {}.",
            age(seconds),
            time(trash.since_s())
        ),
        (Some(trash), None) => format!("The trash reaches back to {}.", time(trash.since_s())),
        (None, Some(seconds)) => {
            format!(
                "The API server remembers at least the last {}; an earlier deletion may have expired.",
                age(seconds)
            )
        }
        (None, None) => {
            "The API server remembers only the recent past, and how far back could not be measured.".into()
        }
    }
}

/// The other [`limits`]: what the search may have missed within that time.
pub(crate) fn omissions(
    cluster: &Cluster,
    history: &History,
    sources: Option<&Sources>,
    style: &Style,
) -> Vec<String> {
    let mut sentences = Vec::from_iter(sources.and_then(Sources::trash_failure));
    sentences.extend(history.omissions.iter().cloned());
    if !history.sampled.is_empty() && sources.and_then(Sources::open_trash).is_none() {
        let names = resource_names(history.sampled.iter().map(String::as_str).collect(), style.shown_max());
        sentences.push(format!("Objects that existed only briefly can be missing among {names}."));
    }
    sentences.extend(gaps(cluster, &history.found.gaps, sources, style));
    sentences
}

/// Tells the user several things, without empty lines between them.
pub(crate) fn tell_lines(lines: &[String], out: &mut Report<'_>) {
    for (position, line) in lines.iter().enumerate() {
        if position == 0 || out.format != Format::Text {
            out.tell(line);
        } else {
            out.lines("", line);
        }
    }
}

/// One sentence for each reason why objects may be missing.
pub(crate) fn gaps(
    cluster: &Cluster,
    gaps: &BTreeMap<String, Gap>,
    sources: Option<&Sources>,
    style: &Style,
) -> Vec<String> {
    rights(cluster, gaps, sources, style).into_iter().chain(failures(gaps, style)).collect()
}

/// The sentence about what the user may not read.
pub(crate) fn rights(
    cluster: &Cluster,
    gaps: &BTreeMap<String, Gap>,
    sources: Option<&Sources>,
    style: &Style,
) -> Option<String> {
    let mut resources = by_gap(gaps);
    let mut forbidden = resources.remove(&Gap::Forbidden).unwrap_or_default();
    if sources.is_some_and(Sources::is_trash_hidden) {
        forbidden.push(TRASH);
    }
    let only_at_home = resources.remove(&Gap::OtherNamespaces).unwrap_or_default();
    Rights { home: &cluster.namespace, only_at_home, forbidden }
        .sentence(style)
        .map(|sentence| sentence + ".")
}

fn by_gap(gaps: &BTreeMap<String, Gap>) -> BTreeMap<&Gap, Vec<&str>> {
    let mut resources: BTreeMap<&Gap, Vec<&str>> = BTreeMap::new();
    for (resource, gap) in gaps {
        resources.entry(gap).or_default().push(resource);
    }
    resources
}

/// The sentences about the other gaps.
pub(crate) fn failures(gaps: &BTreeMap<String, Gap>, style: &Style) -> Vec<String> {
    let mut sentences = Vec::new();
    for (gap, names) in by_gap(gaps) {
        let names = resource_names(names, style.shown_max().max(6));
        sentences.push(match gap {
            Gap::Expired => {
                format!("Objects may be missing, because it is too late to read these as they were: {names}.")
            }
            Gap::Forbidden | Gap::OtherNamespaces => continue,
            Gap::Undefined => {
                format!("Not read, because they are no longer served; undo their definitions too: {names}.")
            }
            Gap::Failed(cause) => format!("Not read, because requests have failed: {names} ({cause})."),
        });
    }
    sentences
}

/// An object for scripts. `time` is the latest time at which its deletion can have begun.
pub(crate) fn to_json(cluster: &Cluster, history: &History, record: &Record) -> Value {
    let Record { id, api_version, uid, .. } = record;
    let period = history.shown_period(record);
    let resource = cluster.discovery.resources.iter().find(|it| it.group == id.group && it.kind == id.kind);
    json!({
        "apiVersion": api_version, "kind": id.kind, "namespace": id.namespace, "name": id.name, "uid": uid,
        "resource": resource.map(ToString::to_string).unwrap_or_default(),
        "time": time(period.latest_s), "notBefore": time(period.earliest_s), "isTerminating": record.gone_by.is_none(),
    })
}

/// Gives an object of the journal the fields of [`to_json`] that it lacks, or that are empty.
pub(crate) fn add_fields(noted: &mut Value, others: &Value) {
    for (field, value) in others.as_object().into_iter().flatten() {
        if noted[field].is_null() || noted[field] == "" {
            noted[field] = value.clone();
        }
    }
}

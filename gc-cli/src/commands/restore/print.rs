//! Prints the plan and the result of a restore.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use gc_restore::{Action, Entry, Remark};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::output::report::Report;
use crate::output::text::{self, printable, shorten};

pub(super) fn count(objects: usize) -> String {
    if objects == 1 { "1 object".into() } else { format!("{objects} objects") }
}

pub(super) fn plan(cluster: &Cluster, entries: &[Entry], out: &mut Report<'_>) -> io::Result<()> {
    let titles = [
        (Action::Create, "Create"),
        (Action::Update, "Update"),
        (Action::Keep, "Already in the cluster:"),
        (Action::Skip, "Skip"),
        (Action::Fail, "Cannot restore"),
    ];
    for (action, title) in titles {
        let chosen: Vec<&Entry> = entries.iter().filter(|it| it.action == action).collect();
        if chosen.is_empty() {
            continue;
        }
        writeln!(out, "{title} {}", count(chosen.len()))?;
        if action == Action::Create || action == Action::Keep && out.style.is_wide {
            write_kinds(&chosen, out)?;
        }
        write_remarks(cluster, chosen.iter().flat_map(|entry| remarks(entry)), out)?;
        writeln!(out)?;
    }
    out.trim_end();
    Ok(())
}

/// Prints what has happened, without the notes that the plan had already. The warnings come again, because the last
/// lines have to say what is not back.
pub(super) fn result(
    cluster: &Cluster,
    plan: &[Entry],
    result: &[Entry],
    out: &mut Report<'_>,
) -> io::Result<()> {
    let number = |action| result.iter().filter(|it| it.action == action).count();
    let updated = match number(Action::Update) {
        0 => String::new(),
        updated => format!(", and updated {updated}"),
    };
    let unfinished = result.iter().flat_map(remarks).filter(|(_, it)| it.reason == "Unfinished").count();
    writeln!(out, "Created {}{updated}.", count(number(Action::Create) + unfinished))?;
    let known: BTreeSet<_> =
        plan.iter().flat_map(remarks).map(|(entry, remark)| (&entry.key, remark)).collect();
    let (failed, others): (Vec<&Entry>, Vec<&Entry>) =
        result.iter().partition(|it| it.action == Action::Fail);
    let (warnings, mut notes): (Vec<_>, Vec<_>) =
        others.into_iter().flat_map(remarks).partition(|(_, it)| it.is_warning);
    notes.retain(|(entry, remark)| !known.contains(&(&entry.key, *remark)));
    write_remarks(cluster, notes.into_iter().chain(warnings), out)?;
    if !failed.is_empty() {
        writeln!(out, "\nNot restored: {}", count(failed.len()))?;
        write_remarks(cluster, failed.into_iter().flat_map(remarks), out)?;
    }
    Ok(())
}

pub(super) fn waits(cluster: &Cluster, entries: &[Entry], out: &mut Report<'_>) -> io::Result<()> {
    if !entries.is_empty() {
        writeln!(out, "Waiting to restore {}", count(entries.len()))?;
    }
    write_remarks(cluster, entries.iter().flat_map(remarks), out)
}

fn remarks(entry: &Entry) -> impl Iterator<Item = (&Entry, &Remark)> {
    entry.remarks.iter().map(move |remark| (entry, remark))
}

/// One row for each kind in each namespace.
fn write_kinds(entries: &[&Entry], out: &mut Report<'_>) -> io::Result<()> {
    let mut groups: BTreeMap<[&str; 3], Vec<&str>> = BTreeMap::new();
    for Entry { key, .. } in entries {
        groups.entry([&key.namespace, &key.kind, &key.group]).or_default().push(&key.name);
    }
    let rows = groups.into_iter().map(|([namespace, kind, _], names)| {
        let place = if namespace.is_empty() { String::new() } else { format!("-n {namespace}") };
        vec![kind.to_owned(), place, shorten(names, out.style.shown_max())]
    });
    let rows: Vec<_> = rows.collect();
    text::write_table(out, "  ", &rows)
}

/// In the order in which remarks are printed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Severity {
    Note,
    Warning,
    DataLoss,
}

impl Severity {
    fn of(remark: &Remark, action: Action) -> Severity {
        match remark.reason {
            // The heading says that these objects have failed.
            _ if !remark.is_warning || action == Action::Fail => Severity::Note,
            "VolumeLost" | "VolumeWiped" | "ClaimsMissing" => Severity::DataLoss,
            _ => Severity::Warning,
        }
    }
}

/// One line for each message, with the objects that it is about. Warnings come last.
fn write_remarks<'a>(
    cluster: &Cluster,
    remarks: impl Iterator<Item = (&'a Entry, &'a Remark)>,
    out: &mut Report<'_>,
) -> io::Result<()> {
    let mut reasons: BTreeMap<(Severity, &str), BTreeMap<&str, Vec<String>>> = BTreeMap::new();
    for (Entry { key, api_version, action, .. }, remark) in remarks {
        let name = match is_about_kind(remark.reason) {
            true => key.kind.clone(),
            false => text::name(&key.kind, api_version, &key.namespace, &key.name, &cluster.namespace),
        };
        let messages = reasons.entry((Severity::of(remark, *action), remark.reason)).or_default();
        let names = messages.entry(&remark.message).or_default();
        if !(is_about_kind(remark.reason) && names.contains(&name)) {
            names.push(name);
        }
    }
    for ((severity, reason), messages) in reasons {
        let names_max = if is_about_kind(reason) { usize::MAX } else { out.style.shown_max() };
        let prefix = if severity == Severity::Note { "" } else { "Warning: " };
        for (message, names) in messages.iter().take(out.style.shown_max()) {
            let names = shorten(names.iter().map(String::as_str).collect(), names_max);
            writeln!(out, "  {prefix}{}: {}", printable(&names), printable(message))?;
        }
        let hidden: usize = messages.values().skip(out.style.shown_max()).map(Vec::len).sum();
        if 0 < hidden {
            writeln!(out, "  {prefix}{hidden} more like these; -o wide shows all")?;
        }
    }
    Ok(())
}

/// These remarks concern most objects of a file, so the text names only their kinds.
fn is_about_kind(reason: &str) -> bool {
    matches!(reason, "StatusDropped" | "StatusRestored" | "FieldsUnowned")
}

/// `objects` has what is created or updated, as in the output of the other commands that change objects.
pub(super) fn json(entries: &[Entry], digest: &str) -> Value {
    let with = |actions: &[Action]| -> Vec<Value> {
        entries.iter().filter(|it| actions.contains(&it.action)).map(entry_json).collect()
    };
    json!({
        "objects": with(&[Action::Create, Action::Update]),
        "existing": with(&[Action::Keep]),
        "skipped": with(&[Action::Skip]),
        "failed": with(&[Action::Fail]),
        "digest": digest,
    })
}

fn entry_json(Entry { key, api_version, uid, action, remarks, .. }: &Entry) -> Value {
    let remarks = remarks
        .iter()
        .map(|it| json!({"reason": it.reason, "message": it.message, "warning": it.is_warning}));
    let mut fields = json!({
        "apiVersion": api_version, "kind": key.kind, "name": key.name,
        "action": format!("{action:?}"), "remarks": remarks.collect::<Vec<_>>(),
    });
    for (field, text) in
        [("namespace", &key.namespace), ("uid", uid)].into_iter().filter(|it| !it.1.is_empty())
    {
        fields[field] = text.as_str().into();
    }
    fields
}

//! The causes of the listed deletions, for `deleted` and the live page.

use std::collections::{BTreeMap, BTreeSet};

use gc_undo::cause::{Cause, Clues, JournalClues};
use gc_undo::{Account, Deletion, History, Record};

use super::{causes, print};
use crate::cluster::Cluster;
use crate::output::report::Report;

/// Each cause can take two requests for each owner, so only this many objects get one.
const EXPLAINED_MAX: usize = 50;

/// A deleted object, and why it went.
pub(crate) struct Explained<'a> {
    pub(crate) record: &'a Record,
    pub(crate) cause: Cause,
}

/// The objects among `rows` that no other has taken along, without routine ones.
pub(crate) fn first_objects<'a>(history: &History, rows: &[Deletion<'a>]) -> Vec<&'a Record> {
    let mut records = Vec::new();
    for row in rows {
        records.extend(&row.roots);
        // Controllers create a last pod for a deleted owner all day.
        records.extend(row.members.iter().filter(|it| !it.is_routine && history.has_stale_owners(it)));
    }
    records
}

/// `everything` has all deletions of the history, and `journal` has clues by UID.
pub(crate) fn explain<'a>(
    cluster: &Cluster,
    history: &'a History,
    everything: &Account<'a>,
    mut records: Vec<&'a Record>,
    journal: &BTreeMap<&str, JournalClues>,
) -> Vec<Explained<'a>> {
    let mut seen = BTreeSet::new();
    records.retain(|record| seen.insert(&record.uid));
    let mut all = Vec::new();
    for record in &records {
        let mut clues = Clues::of(history, record, everything.root_of(&record.uid).unwrap_or(record));
        if let Some(entry) = journal.get(&*record.uid) {
            clues.add_journal(entry.clone());
        }
        all.push(clues);
    }
    let read = all.len().min(EXPLAINED_MAX);
    causes::read_owners(cluster, &mut all[..read]);
    records.into_iter().zip(all).map(|(record, clues)| Explained { record, cause: clues.cause() }).collect()
}

/// Writes one line for each cause.
pub(crate) fn write(explained: &[&Explained<'_>], out: &mut Report<'_>) {
    let mut by_cause: BTreeMap<String, Vec<&Record>> = BTreeMap::new();
    for Explained { record, cause } in explained {
        by_cause.entry(cause.to_string()).or_default().push(record);
    }
    if !by_cause.is_empty() {
        out.separate();
    }
    for (cause, records) in by_cause.iter().take(out.style.shown_max()) {
        out.hanging("", "  ", &format!("{}: {cause}", print::names(records.iter().copied(), out.style)));
    }
    if out.style.shown_max() < by_cause.len() {
        out.lines("", &format!("-o wide shows {} more such causes.", by_cause.len() - out.style.shown_max()));
    }
}

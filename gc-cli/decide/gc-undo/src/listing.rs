//! The deletions among which the user has to choose, and the files in which they wait for the answer.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use serde_json::Value;

use crate::burst;
use crate::choice::sort_by_importance;
use crate::contents::{Contents, whole_objects};
use crate::deletion::Deletion;
use crate::history::History;
use crate::record::Record;

/// How many deletions are read in full before the question. Each takes a list of every resource.
const ONGOING_MAX: usize = 5;

/// The objects of all listed deletions. `restore` takes the newest object of a name, so an earlier deletion of the same
/// name needs a file of its own.
#[derive(Debug, Default)]
pub struct ListFiles {
    /// The deletions that are the latest of their names.
    pub latest: Vec<Value>,
    /// The others, by their positions in the list.
    pub earlier: BTreeMap<usize, Vec<Value>>,
}

impl History {
    /// The most important comes first, and a burst has one row.
    pub(crate) fn to_rows<'a>(&'a self, deletions: Vec<Deletion<'a>>) -> Vec<Deletion<'a>> {
        let mut rows = burst::gather(deletions, self);
        sort_by_importance(&mut rows);
        rows
    }
}

/// The selected deletions, in the order of the list.
pub(crate) fn rows(history: &History) -> Vec<Deletion<'_>> {
    history.to_rows(history.restorable_deletions())
}

/// The roots of the deletions that may not have finished. A search finds only what is gone or terminating, but a
/// namespace deletes its claims after its pods.
pub(crate) fn ongoing(history: &History) -> Vec<Vec<Record>> {
    let mut ongoing = Vec::new();
    for (position, row) in rows(history).iter().enumerate() {
        // The garbage collector may still be at work on the first row, although its roots are gone.
        let may_go_on = position == 0 || row.members.iter().any(|member| member.gone_by.is_none());
        if may_go_on && !history.only_in_trash.contains(&row.first.uid) && ongoing.len() < ONGOING_MAX {
            ongoing.push(row.roots.iter().copied().cloned().collect());
        }
    }
    ongoing
}

/// `ongoing` has the contents of some rows, by the UID of the first root. What is in the trash does not expire, and so
/// need not lie around unencrypted.
pub(crate) fn files(history: &History, ongoing: &BTreeMap<String, Contents>) -> ListFiles {
    let rows = rows(history);
    let mut newest_first: Vec<usize> = (0..rows.len()).collect();
    newest_first.sort_by_key(|position| std::cmp::Reverse(rows[*position].first.deleted_by));
    let mut files = ListFiles::default();
    let mut names = BTreeSet::new();
    for position in newest_first {
        let row = &rows[position];
        if row.first.trashed_s.is_some() {
            continue;
        }
        let objects = match ongoing.get(&row.first.uid) {
            Some(contents) => contents.objects(),
            None => whole_objects(row.members.iter().copied()),
        };
        if row.roots.iter().any(|root| names.contains(&root.id)) {
            // Only these show a restore that the latest claim of a name may have an empty disk.
            let claims = objects.iter().filter(|object| object.is("", "PersistentVolumeClaim"));
            let is_namesake =
                |claim: &&Value| files.latest.iter().any(|it| it.reference() == claim.reference());
            let namesakes = Vec::from_iter(claims.filter(is_namesake).cloned());
            files.latest.extend(namesakes);
            files.earlier.insert(position, objects);
        } else {
            files.latest.extend(objects);
        }
        names.extend(row.members.iter().map(|member| &member.id));
    }
    files
}

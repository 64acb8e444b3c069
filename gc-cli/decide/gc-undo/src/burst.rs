//! A *burst* is what one command has deleted in many namespaces, as `kubectl delete deploy,pvc -A -l app=web` does. It
//! gets one row in a list, so that the user can choose it whole.

use std::collections::{BTreeMap, BTreeSet};

use crate::deletion::{Deletion, comes_next};
use crate::history::History;
use crate::record::Record;

/// A burst has this many namespaces if its objects have a label or a name in common.
const NAMESPACES_MIN: usize = 4;
/// The same if they share only their kind and the time. Fewer can be the work of several people.
const UNLIKE_NAMESPACES_MIN: usize = 12;

/// Roots in the order of their deletion.
type Run<'a> = Vec<&'a Record>;

/// Gathers the bursts among `deletions`. Both these and the result come newest first.
pub(crate) fn gather<'a>(deletions: Vec<Deletion<'a>>, history: &'a History) -> Vec<Deletion<'a>> {
    let mut runs = runs_by_kind(&deletions, history);
    if history.selection.labels.is_some() {
        runs.retain(|run| NAMESPACES_MIN <= homes(run).len());
    } else {
        runs = runs.into_iter().flat_map(split_by_likeness).collect();
    }
    if runs.is_empty() {
        return deletions;
    }
    runs.sort_by_key(|run| run.first().map(|root| root.deleted_by));
    let mut rows: Vec<Run<'a>> = Vec::new();
    for run in runs {
        match rows.iter_mut().rfind(|burst| continues(burst, &run, history)) {
            Some(burst) => burst.extend(run),
            None => rows.push(run),
        }
    }
    let gathered: BTreeSet<&str> = rows.iter().flatten().map(|root| &*root.uid).collect();
    for Deletion { mut roots, .. } in deletions {
        roots.retain(|root| !gathered.contains(&*root.uid));
        rows.push(roots);
    }
    let links = history.links();
    let mut deletions = Vec::new();
    for roots in rows {
        let Some(&first) = roots.first() else { continue };
        let members = links.members(roots.iter().map(|root| &*root.uid));
        deletions.push(Deletion { first, roots, members, period: history.period(first) });
    }
    deletions.sort_by_key(|deletion| std::cmp::Reverse(deletion.first.deleted_by));
    deletions
}

/// The roots of one kind that were deleted one after the other. No name occurs twice in a run.
fn runs_by_kind<'a>(deletions: &[Deletion<'a>], history: &History) -> Vec<Run<'a>> {
    let by_people = deletions.iter().filter(|deletion| !deletion.is_incidental());
    let mut roots: Run<'a> = by_people.flat_map(|deletion| deletion.roots.clone()).collect();
    roots.retain(|root| !root.home().is_empty() && root.release.is_none());
    roots.sort_by_key(|root| (&root.id.group, &root.id.kind, root.deleted_by));
    let mut runs: Vec<Run<'a>> = Vec::new();
    let mut names = BTreeSet::new();
    for root in roots {
        let precedes = |last: &&Record| {
            let is_same_kind = last.id.group == root.id.group && last.id.kind == root.id.kind;
            is_same_kind && comes_next(last, root, &history.found.clock, history.now_s)
        };
        match runs.last_mut() {
            Some(run) if run.last().is_some_and(precedes) && !names.contains(&root.id) => run.push(root),
            _ => {
                runs.push(vec![root]);
                names.clear();
            }
        }
        names.insert(&root.id);
    }
    runs
}

/// The bursts in a run. What somebody else has deleted at the same moment lacks the labels of most.
fn split_by_likeness(mut run: Run<'_>) -> Vec<Run<'_>> {
    let mut bursts = Vec::new();
    while NAMESPACES_MIN <= homes(&run).len() {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for mark in run.iter().flat_map(|root| marks(root)) {
            *counts.entry(mark).or_default() += 1;
        }
        counts.retain(|_, count| run.len() < 2 * *count);
        if counts.is_empty() {
            bursts.extend((UNLIKE_NAMESPACES_MIN <= homes(&run).len()).then_some(run));
            break;
        }
        // Any of the common labels can have been the selector. Names count only where no label does.
        if counts.keys().any(|mark| mark.contains('=')) {
            counts.retain(|mark, _| mark.contains('='));
        }
        let has_all = |root: &mut &Record| {
            let own = marks(root);
            counts.keys().all(|mark| own.contains(mark))
        };
        let alike: Run<'_> = run.extract_if(.., has_all).collect();
        if homes(&alike).len() < NAMESPACES_MIN {
            break;
        }
        bursts.push(alike);
    }
    bursts
}

/// Each label as `KEY=VALUE`, and the name without its digits.
fn marks(root: &Record) -> BTreeSet<String> {
    let object = root.object().unwrap_or_default();
    let labels = object["metadata"]["labels"].as_object().into_iter().flatten();
    let stem = root.id.name.replace(|it: char| it.is_ascii_digit(), "");
    labels.map(|(key, value)| format!("{key}={value}")).chain([stem]).collect()
}

fn homes<'a>(run: &[&'a Record]) -> BTreeSet<&'a str> {
    run.iter().map(|root| root.home()).collect()
}

/// Whether `run` is the next kind of the same command.
fn continues(burst: &[&Record], run: &[&Record], history: &History) -> bool {
    let (Some(last), Some(next)) = (burst.last(), run.first()) else { return false };
    let earlier = homes(burst);
    let later = homes(run);
    (earlier.is_subset(&later) || later.is_subset(&earlier))
        && burst.iter().all(|root| root.id.kind != next.id.kind)
        && comes_next(last, next, &history.found.clock, history.now_s)
}

//! The table of deletions. With its notes and a question, it fits on one screen.

use std::collections::BTreeSet;

use gc_print::age;
use gc_undo::{Deletion, History, Record};

use super::print::{ago, claim_of};
use crate::cluster::Cluster;
use crate::output::report::Report;
use crate::output::text::{self, and_more, printable};

/// Without `-o wide`, the table has this many deletions.
pub(super) const ROWS_MAX: usize = 12;
/// The same for its width.
const COLUMNS_MAX: usize = 100;
/// With fewer columns for the names, the counts are left out.
const NAME_COLUMNS_MIN: usize = 20;
/// A name of this length stays whole even if its row wraps.
const NAME_COLUMNS_KEPT: usize = 50;
/// A longer name is cut to fit its row, but to no less than this.
const NAME_COLUMNS_CUT: usize = 36;
/// The spaces between two columns.
const GAP: usize = 3;
const HEADER: [&str; 7] = ["#", "WHEN", "NAMESPACE", "DELETED", "OBJECTS", "STATE", "UID"];
const DELETED: usize = 3;
const OBJECTS: usize = 4;
const STATE: usize = 5;
const UID: usize = 6;

/// Writes the first deletions with their numbers, and returns how many those are.
pub(crate) fn table(
    cluster: &Cluster,
    deletions: &[Deletion<'_>],
    history: &History,
    out: &mut Report<'_>,
) -> usize {
    let shown = if out.style.is_wide { deletions.len() } else { deletions.len().min(ROWS_MAX) };
    table_from(0, cluster, &deletions[..shown], history, out);
    if shown < deletions.len() {
        out.lines("", &format!("{} more are left out; add -n, a type, or -o wide.", deletions.len() - shown));
    }
    let members = deletions[..shown].iter().filter(|row| !row.is_name_only()).flat_map(|row| &row.members);
    let name_only = members.filter(|member| member.is_name_only && !member.is_routine).count();
    if 0 < name_only {
        out.lines(
            "",
            &format!("For {name_only} of these objects only the name was found, so undo may lack them."),
        );
    }
    shown
}

/// Writes all of `deletions`, which follow `skipped` others.
pub(crate) fn table_from(
    skipped: usize,
    cluster: &Cluster,
    deletions: &[Deletion<'_>],
    history: &History,
    out: &mut Report<'_>,
) {
    let mut rows = vec![HEADER.map(String::from).to_vec()];
    rows.extend((skipped + 1..).zip(deletions).map(|(number, deletion)| row(number, deletion, history)));
    for (row, deletion) in rows.iter_mut().skip(1).zip(deletions) {
        if let Some(lifetime_s) = lifetime_of_namesake(deletion, deletions, history) {
            row[STATE] += &format!(", lived {}", age(lifetime_s));
        }
    }
    if !out.style.is_wide {
        let left = fit(&mut rows, out.style.layout.columns.unwrap_or(COLUMNS_MAX).min(COLUMNS_MAX));
        for (row, deletion) in rows.iter_mut().skip(1).zip(deletions) {
            if left < row[DELETED].chars().count() {
                let name = short_name(cluster, deletion);
                let is_kept = name.chars().count() <= NAME_COLUMNS_KEPT;
                row[DELETED] = if is_kept { name } else { abbreviate(&name, left.max(NAME_COLUMNS_CUT)) };
            }
        }
        join_last_columns(&mut rows, left);
    }
    out.separate();
    out.table("", &rows);
}

fn row(number: usize, deletion: &Deletion<'_>, history: &History) -> Vec<String> {
    let Deletion { first, roots, members, .. } = deletion;
    let headline = deletion.headline();
    let name = match &headline.release {
        Some(release) => format!("Helm release {release}"),
        None => text::name(&headline.id.kind, &headline.api_version, "", &headline.id.name, ""),
    };
    let state = if deletion.is_name_only() {
        "name only"
    } else if history.only_in_trash.contains(&headline.uid) {
        "in the trash"
    } else if deletion.is_recreated() && deletion.missing().is_some() {
        "partly back"
    } else if deletion.is_recreated() {
        "exists again"
    } else if roots.iter().any(|root| root.is_terminating()) {
        "terminating"
    } else {
        "gone"
    };
    // The objects of a definition that is gone cannot be read yet, and a narrow search reads only part of the trash.
    let may_have_more = roots.iter().any(|root| root.is_definition() && root.gone_by.is_some())
        || history.only_in_trash.contains(&headline.uid) && history.selection.is_narrow();
    vec![
        number.to_string(),
        ago(history.shown_period(first), history.now_s),
        namespaces(deletion),
        and_more(printable(&name), roots.len() - 1),
        format!("{}{}", members.len(), if may_have_more { "+" } else { "" }),
        state.into(),
        and_more(headline.uid.clone(), roots.len() - 1),
    ]
}

/// How long a deleted object with a disk has existed, if another row has the same name. That tells the original from
/// one that a sync has made.
fn lifetime_of_namesake(deletion: &Deletion<'_>, all: &[Deletion<'_>], history: &History) -> Option<i64> {
    deletion.members.iter().find(|member| member.is_core("PersistentVolumeClaim"))?;
    let own = deletion.headline();
    all.iter().flat_map(|other| &other.roots).find(|root| root.id == own.id && root.uid != own.uid)?;
    Some((history.shown_period(own).latest_s - own.created_s()?).max(0))
}

/// The first namespace, and the number of the others.
fn namespaces(deletion: &Deletion<'_>) -> String {
    let home = |root: &&Record| claim_of(root).map_or_else(|| root.home().into(), |claim| claim.namespace);
    let homes: BTreeSet<String> = deletion.roots.iter().map(home).filter(|it| !it.is_empty()).collect();
    let first = homes.first().cloned().unwrap_or_default();
    if homes.len() <= 1 { first } else { format!("{first} +{}", homes.len() - 1) }
}

/// Shortens the kind, because the user chooses by the name.
fn short_name(cluster: &Cluster, deletion: &Deletion<'_>) -> String {
    let headline = deletion.headline();
    let name = match (&headline.release, claim_of(headline)) {
        (Some(release), _) => format!("Helm {release}"),
        (None, Some(claim)) => format!("volume of {}", claim.name),
        (None, None) => {
            let short = cluster.types.short_name(&headline.id.group, &headline.id.kind);
            format!("{}/{}", short.unwrap_or(&headline.id.kind).to_lowercase(), headline.id.name)
        }
    };
    match deletion.roots.len() - 1 {
        0 => printable(&name),
        more => format!("{} +{more}", printable(&name)),
    }
}

/// Drops the UIDs, and in a narrow terminal also the counts. Returns the number of columns that are left for the names.
fn fit(rows: &mut [Vec<String>], columns: usize) -> usize {
    for row in rows.iter_mut() {
        row.truncate(UID);
    }
    if columns < width_without_names(rows) + NAME_COLUMNS_MIN {
        for row in rows.iter_mut() {
            row.remove(OBJECTS);
        }
    }
    columns.saturating_sub(width_without_names(rows))
}

/// Makes one cell of the name and what follows it. A name of more than `columns` then widens only its own row.
fn join_last_columns(rows: &mut [Vec<String>], columns: usize) {
    let width = |rows: &[Vec<String>], column: usize| {
        let widths = rows.iter().filter_map(|row| Some(row.get(column)?.chars().count()));
        widths.filter(|width| column != DELETED || *width <= columns).max().unwrap_or(0) + GAP
    };
    let widths = [DELETED, DELETED + 1, DELETED + 2].map(|column| width(rows, column));
    for row in rows {
        let cells = row.split_off(DELETED).into_iter().zip(widths);
        let padded = cells.map(|(cell, width)| format!("{:width$}", cell + &" ".repeat(GAP)));
        row.push(padded.collect::<String>().trim_end().into());
    }
}

fn width_without_names(rows: &[Vec<String>]) -> usize {
    let others = (0..rows.first().map_or(0, Vec::len)).filter(|column| *column != DELETED);
    others.map(|column| rows.iter().map(|row| row[column].len()).max().unwrap_or(0) + GAP).sum()
}

/// Cuts out the middle, because the kind is at the start, and what tells names apart is usually at the end.
fn abbreviate(text: &str, columns: usize) -> String {
    let count = text.chars().count();
    if count <= columns {
        return text.into();
    }
    let kept = columns.saturating_sub(3);
    let head: String = text.chars().take(kept / 3).collect();
    let tail: String = text.chars().skip(count - (kept - kept / 3)).collect();
    format!("{head}...{tail}")
}

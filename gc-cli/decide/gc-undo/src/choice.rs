//! The list of deletions from which a user chooses, and the meaning of the answer.

use std::collections::BTreeSet;

use crate::deletion::{Deletion, Intent};
use crate::disks::Storage;

/// Why an answer chooses nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoChoice {
    /// The user wants none.
    Quit,
    /// It is not a list of numbers of rows.
    Invalid,
    /// Two of the deletions have an object of the same name.
    SameName,
}

/// Sorts deletions that are given newest first. What is still missing comes first, and within that what a person has
/// probably deleted.
pub(crate) fn sort_by_importance(deletions: &mut [Deletion<'_>]) {
    deletions.sort_by_cached_key(|deletion| {
        // A claim that exists again can have an empty disk.
        let is_settled = deletion.is_recreated() && Storage::among(&deletion.members).is_none();
        (deletion.is_name_only(), is_settled, deletion.is_incidental())
    });
}

/// The positions of the rows that an answer such as `1,3-5` chooses. `all` takes each name from its first row.
///
/// # Errors
///
/// If it chooses none.
pub fn parse_choice(answer: &str, rows: &[Deletion<'_>]) -> Result<Vec<usize>, NoChoice> {
    match &*answer.trim().to_lowercase() {
        "" | "n" | "no" | "none" | "q" => Err(NoChoice::Quit),
        "all" | "a" => Ok((0..rows.len()).collect()),
        numbers => {
            let positions = parse_numbers(numbers, rows.len()).ok_or(NoChoice::Invalid)?;
            let chosen: Vec<Deletion<'_>> =
                positions.iter().map(|position| rows[*position].clone()).collect();
            if Intent::Named.means_all(&chosen) {
                Ok(Vec::from_iter(positions))
            } else {
                Err(NoChoice::SameName)
            }
        }
    }
}

/// There is at least one number, and all are from 1 to `highest`. The positions begin at 0.
fn parse_numbers(answer: &str, highest: usize) -> Option<BTreeSet<usize>> {
    let mut positions = BTreeSet::new();
    for part in answer.split([',', ' ']).filter(|part| !part.is_empty()) {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let first: usize = first.parse().ok()?;
        let last: usize = last.parse().ok()?;
        if first == 0 || last < first || highest < last {
            return None;
        }
        positions.extend(first - 1..last);
    }
    (!positions.is_empty()).then_some(positions)
}

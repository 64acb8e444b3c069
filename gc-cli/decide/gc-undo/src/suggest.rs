//! Finds the deletions that a user may have meant, if the arguments select none.

use std::collections::BTreeSet;

use crate::history::History;
use crate::links::Links;
use crate::record::Record;
use crate::selection::Selection;

/// A shorter word is part of too many names.
const PART_BYTES_MIN: usize = 3;

/// How well a deleted object fits the arguments, the best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    /// They would select it in another namespace, or without `--since`.
    Elsewhere,
    /// It has a name that was given, or is the definition of a type that was given.
    Name,
    /// Its name contains one that was given, or the reverse.
    PartOfName,
}

/// The objects that fit the selection best, the newest first. Each name comes once. An object that went with a
/// namespace, a definition or a release that fits as well is left out.
pub fn suggestions(history: &History) -> Vec<&Record> {
    let mut anywhere = history.selection.clone();
    anywhere.namespace.clear();
    for wanted in &mut anywhere.types {
        wanted.namespace.clear();
    }
    let fits = history.found.records.values().filter_map(|record| Some((fit(record, &anywhere)?, record)));
    let fits: Vec<(Fit, &Record)> = fits.collect();
    let best = fits.iter().map(|(fit, _)| *fit).min();
    let mut records: Vec<&Record> =
        fits.into_iter().filter(|(fit, _)| Some(*fit) == best).map(|(_, record)| record).collect();
    records.sort_by_key(|record| record.deleted_by);

    let links = Links::new(&history.found.records);
    let mut followers = BTreeSet::new();
    for leader in &records {
        if !followers.contains(&leader.uid) {
            let members = links.members([&*leader.uid]).into_iter().map(|member| &member.uid);
            followers.extend(members.filter(|uid| **uid != leader.uid));
        }
    }
    let mut names = BTreeSet::new();
    let mut suggestions = Vec::new();
    for record in records.into_iter().rev().filter(|record| !followers.contains(&record.uid)) {
        if names.insert(&record.id) {
            suggestions.push(record);
        }
    }
    suggestions
}

fn fit(record: &Record, anywhere: &Selection) -> Option<Fit> {
    let is_specific = anywhere.is_narrow() || anywhere.labels.is_some() || !anywhere.uids.is_empty();
    if is_specific && anywhere.selects(record) {
        return Some(Fit::Elsewhere);
    }
    if record.is_routine {
        return None;
    }
    let names = anywhere.types.iter().map(|wanted| &wanted.name);
    let words = names.chain(&anywhere.unknown_words).chain(&anywhere.release);
    words.filter(|word| !word.is_empty()).filter_map(|word| fit_of_word(record, word)).min()
}

fn fit_of_word(record: &Record, word: &str) -> Option<Fit> {
    let name = record.release.as_deref().unwrap_or(&record.id.name);
    if name == word || record.is_definition() && defines(record, word) {
        return Some(Fit::Name);
    }
    let is_long = PART_BYTES_MIN <= name.len().min(word.len());
    (is_long && (name.contains(word) || word.contains(name))).then_some(Fit::PartOfName)
}

/// Whether kubectl took `word` for the type of a definition.
fn defines(definition: &Record, word: &str) -> bool {
    let object = definition.object().unwrap_or_default();
    let names = &object["spec"]["names"];
    let short_names = names["shortNames"].as_array().into_iter().flatten();
    let word = word.split('.').next().unwrap_or(word);
    let all = short_names.chain([&names["plural"], &names["singular"], &names["kind"]]);
    all.filter_map(|name| name.as_str()).any(|name| name.eq_ignore_ascii_case(word))
}

//! Lists objects by their kinds. What repeats in many namespaces is counted, and what differs is named.

use std::collections::{BTreeMap, BTreeSet};

use super::style::Style;
use super::text::shorten;

/// With more rows than this, the namespaces that have the same objects share a row.
const ROWS_MAX: usize = 20;

pub(crate) struct Named<'a> {
    pub(crate) namespace: &'a str,
    pub(crate) kind: &'a str,
    pub(crate) group: &'a str,
    pub(crate) name: &'a str,
}

/// Each row has a kind, namespaces and names.
pub(crate) fn rows<'a>(objects: impl Iterator<Item = Named<'a>>, style: &Style) -> Vec<Vec<String>> {
    let mut by_place: BTreeMap<[&str; 3], Vec<&str>> = BTreeMap::new();
    for Named { namespace, kind, group, name } in objects {
        by_place.entry([namespace, kind, group]).or_default().push(name);
    }
    if by_place.len() <= ROWS_MAX || style.is_wide {
        return by_place
            .into_iter()
            .map(|([namespace, kind, _], names)| row(kind, vec![namespace], names, style))
            .collect();
    }
    let mut by_kind: BTreeMap<[&str; 2], BTreeMap<Vec<&str>, Vec<&str>>> = BTreeMap::new();
    for ([namespace, kind, group], names) in by_place {
        by_kind.entry([kind, group]).or_default().entry(names).or_default().push(namespace);
    }
    let rows_per_kind = (ROWS_MAX / by_kind.len()).clamp(1, style.shown_max());
    let mut rows = Vec::new();
    for ([kind, _], by_names) in by_kind {
        let mut groups = Vec::from_iter(by_names);
        groups.sort_by_key(|(_, namespaces)| std::cmp::Reverse(namespaces.len()));
        // The last row of a kind takes all that is left.
        let rest = groups.split_off(groups.len().min(rows_per_kind) - 1);
        rows.extend(groups.into_iter().map(|(names, namespaces)| row(kind, namespaces, names, style)));
        let names: BTreeSet<&str> = rest.iter().flat_map(|(names, _)| names).copied().collect();
        let namespaces = rest.into_iter().flat_map(|(_, namespaces)| namespaces).collect();
        rows.push(row(kind, namespaces, Vec::from_iter(names), style));
    }
    rows
}

fn row(kind: &str, namespaces: Vec<&str>, names: Vec<&str>, style: &Style) -> Vec<String> {
    let place = if namespaces == [""] { String::new() } else { format!("-n {}", shorten(namespaces, 1)) };
    vec![kind.to_owned(), place, shorten(names, style.shown_max())]
}

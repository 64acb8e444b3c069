//! Suggests a served resource when the user gives a name that the API server does not serve.

use strsim::damerau_levenshtein;

use crate::{ApiResource, Discovery};

/// The maximum edit distance for a resource name, and separately for its group. A larger difference is probably not a
/// typo.
const TYPOS_MAX: usize = 2;

/// Returns the name of the served resource that is most similar to `wanted`, or `None` if none is similar enough.
/// Tolerates a wrong group, a singular or short name, and typos.
pub fn similar_resource(wanted: &str, discovery: &Discovery) -> Option<String> {
    let (name, wanted_group) = wanted.split_once('.').unwrap_or((wanted, ""));
    let distance = |index: usize, candidate: &ApiResource| {
        let ApiResource { group, resource, kind, .. } = candidate;
        let has_name = |(other, of): &(String, usize)| *of == index && other == name;
        let typos = if resource == name || discovery.names.iter().any(has_name) {
            0
        } else if kind.to_lowercase() == name {
            1
        } else {
            1 + damerau_levenshtein(resource, name)
        };
        let group_typos = if group != wanted_group && wanted_group.is_empty() {
            1
        } else {
            damerau_levenshtein(group, wanted_group)
        };
        // If the name matches exactly, accept any group. Otherwise, both name and group must be similar. The shorter
        // the name, the fewer typos are allowed.
        let is_close =
            typos == 0 || (typos <= (1 + TYPOS_MAX).min(name.len() / 2) && group_typos <= TYPOS_MAX);
        is_close.then_some((typos, group_typos))
    };
    let candidates = discovery.resources.iter().enumerate();
    let candidates = candidates.filter_map(|(index, it)| Some((distance(index, it)?, it)));
    let (_, closest) = candidates.min_by_key(|(distance, _)| *distance)?;
    Some(closest.to_string())
}

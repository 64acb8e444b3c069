//! Finds owner references to kinds that the API server does not serve. These are often misspelled.

use gc_graph::{Coordinate, Node};

use super::State;

/// An owner reference whose kind is not served, so that its dependent is not collected.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UnservedOwner {
    /// One of the objects that have such a reference.
    pub dependent: Coordinate,
    /// The apiVersion in the reference.
    pub api_version: String,
    /// The kind in the reference.
    pub kind: String,
    /// The apiVersion and the kind that were probably meant.
    pub similar: Option<(String, String)>,
}

impl State {
    /// One reference for each apiVersion and kind that objects wait for, at most `max`. Leaves out those for which
    /// `is_known` is true, and kinds that are only missing for a while.
    pub fn unserved_owners(&self, max: usize, is_known: impl Fn(&str, &str) -> bool) -> Vec<UnservedOwner> {
        let kinds = self.kind_queue.kinds();
        let kinds = kinds.filter(|(api_version, kind)| {
            !is_known(api_version, kind) && !self.kinds.is_unserved(api_version, kind)
        });
        let owner = |(api_version, kind): (&str, &str)| {
            let names_kind =
                |it: &Node<'_>| it.named_owners().any(|([v, k, _], _)| (v, k) == (api_version, kind));
            // The waiting item is a dependent, or the virtual node of its owner.
            let items = self.kind_queue.items_of(api_version, kind).filter_map(|uid| self.graph.get(uid));
            let dependent = items.flat_map(|it| [it].into_iter().chain(it.dependents())).find(names_kind)?;
            Some(UnservedOwner {
                dependent: dependent.coordinate(),
                api_version: api_version.to_owned(),
                kind: kind.to_owned(),
                similar: self.kinds.similar(api_version, kind).map(|it| (it.api_version(), it.kind.clone())),
            })
        };
        kinds.take(max).filter_map(owner).collect()
    }
}

//! The search for dependents that are missing from the graph (O3): what to list, and what was found.

use std::sync::Arc;

use gc_api::{ApiResource, is_possible_name};
use gc_graph::{Coordinate, Uid};
use serde::{Deserialize, Serialize};

use super::RELEASES_MAX;
use crate::State;

/// Tells the caller what to list in order to find an owner's dependents. The lists must be consistent reads (without a
/// resourceVersion) that begin after the search was requested.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DependentSearch {
    /// The owner's UID.
    pub owner: Uid,
    /// The namespace to list; empty for all namespaces.
    pub namespace: String,
    /// The resources to list. If one cannot be listed, the search has failed, and the others need not be listed.
    pub resources: Vec<Arc<ApiResource>>,
}

/// The result of a [`DependentSearch`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FoundDependents {
    /// Objects with an owner reference to the owner's UID, at most [`FoundDependents::MAX`].
    pub dependents: Vec<Coordinate>,
    /// A dependent that is malformed, if any was found.
    pub malformed: Option<Coordinate>,
    /// A resource that could not be listed, and the reason.
    pub failed: Option<(Arc<ApiResource>, String)>,
    /// True if the owner has more dependents than fit in `dependents`. Later searches find the rest.
    #[serde(default)]
    pub has_more: bool,
}

impl FoundDependents {
    /// The maximum number of dependents in one result.
    pub const MAX: usize = RELEASES_MAX;

    /// Adds a dependent that the search has found.
    pub fn add(&mut self, dependent: Coordinate, is_malformed: bool) {
        // Skip a repeat of the previous dependent. Also skip names that cannot be used in a request, because objects
        // that can never be released could otherwise fill the result.
        let is_skipped = !is_possible_name(&dependent.name) || self.dependents.last() == Some(&dependent);
        if is_malformed && is_possible_name(&dependent.name) {
            self.malformed = Some(dependent);
        } else if !is_skipped && self.dependents.len() < FoundDependents::MAX {
            self.dependents.push(dependent);
        } else if !is_skipped {
            self.has_more = true;
        }
    }
}

impl State {
    /// Creates the search for an owner's dependents (O3): in its namespace, or everywhere if it is cluster-scoped.
    pub(crate) fn dependent_search(&self, owner: &Coordinate) -> DependentSearch {
        let mut resources = self.watches.resources();
        resources.retain(|resource| resource.namespaced || owner.namespace.is_empty());
        DependentSearch { owner: owner.uid.clone(), namespace: owner.namespace.clone(), resources }
    }

    /// The resources of which the graph has more than this number of objects, in any order. A search of all namespaces
    /// is expensive for them.
    pub fn resources_with_more_objects_than(&self, objects: usize) -> Vec<Arc<ApiResource>> {
        self.watches.larger_than(objects, self.graph())
    }
}

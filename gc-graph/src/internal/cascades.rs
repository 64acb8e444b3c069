//! The objects of a cascade, with a limit on the work of the search (R5).

use hashbrown::HashSet;

use crate::cascade::Cascade;
use crate::graph::Graph;
use crate::node::Node;
use crate::store::{ABSENT, NEVER_OBSERVED};
use crate::uid::Uid;

/// A cascade that has begun. Unlike in a forecast, an owner that is being deleted still keeps its dependents.
fn running_cascade<F: Fn(u32, u32) -> bool>(
    roots: Vec<u32>,
    deleted: HashSet<u32>,
    is_possible: F,
    references_max: usize,
) -> Cascade<F> {
    Cascade { roots, deleted, is_possible, do_terminating_owners_keep: true, references_max }
}

#[doc(hidden)]
impl Graph {
    /// Calls `visit` for each object in the cascading deletion of `owner`: its dependents, their dependents, and so on.
    /// `owner` must be absent or in foreground deletion. Returns false if the search stopped early, because it had read
    /// more than `references_max` owner references.
    ///
    /// The search skips malformed objects, and objects that have a live owner outside the cascade. A virtual owner does
    /// not count as live. The search does not follow the dependents of an object that is being deleted with the Orphan
    /// policy.
    ///
    /// `namespace` is the namespace of `owner`. If it is not empty, direct dependents in other namespaces are skipped,
    /// because their references cannot resolve to `owner`.
    pub fn cascade<'g>(
        &'g self,
        owner: &Uid,
        namespace: &str,
        references_max: usize,
        visit: impl FnMut(Node<'g>),
    ) -> bool {
        let is_possible = |_, dependent| ["", self.store.namespace(dependent)].contains(&namespace);
        let root: Vec<u32> = self.store.find(owner.as_ref()).into_iter().collect();
        self.visit_cascade(running_cascade(root, HashSet::new(), is_possible, references_max), visit)
    }

    /// Like [`Graph::cascade`], for the objects in `namespace` whose owner is proved absent and was never observed. An
    /// empty namespace means cluster-scoped objects. Scans all nodes.
    ///
    /// `is_absent` says whether a virtual owner counts as absent. The graph cannot always tell: the node of a missing
    /// owner stays virtual while some object refers to it by a wrong coordinate.
    pub fn cascade_of_never_observed<'g>(
        &'g self,
        namespace: &str,
        is_absent: impl Fn(&Uid) -> bool,
        references_max: usize,
        visit: impl FnMut(Node<'g>),
    ) -> bool {
        let is_in_namespace = |_, dependent| self.store.namespace(dependent) == namespace;
        let is_root = |index: &u32| {
            self.store.is(*index, NEVER_OBSERVED)
                && (self.store.is(*index, ABSENT) || is_absent(&self.store.to_uid(*index)))
        };
        let roots: Vec<u32> = self.store.indexes().filter(is_root).collect();
        self.visit_cascade(running_cascade(roots, HashSet::new(), is_in_namespace, references_max), visit)
    }

    /// Like [`Graph::cascade`], for several owners in any namespace. The owners may still exist.
    pub fn cascade_of_owners<'g, 'u>(
        &'g self,
        owners: impl IntoIterator<Item = &'u Uid>,
        references_max: usize,
        visit: impl FnMut(Node<'g>),
    ) -> bool {
        let mut roots: Vec<u32> = owners.into_iter().filter_map(|it| self.store.find(it.as_ref())).collect();
        roots.sort_unstable();
        let deleted = roots.iter().copied().collect();
        self.visit_cascade(running_cascade(roots, deleted, |_, _| true, references_max), visit)
    }
}

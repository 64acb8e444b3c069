//! Questions about one node that avoid allocations, or take constant time.

use crate::node::{Node, OwnerState};
use crate::slab::NONE;
use crate::store::{HAS_POLICY_FINALIZER, IN_FOREGROUND_DELETION, TWO_KINDS};

#[doc(hidden)]
impl<'g> Node<'g> {
    /// Whether the object has the finalizer `orphan` or `foregroundDeletion` but is not being deleted. The finalizer
    /// then decides the propagation policy of a later deletion.
    pub fn has_policy_finalizer(self) -> bool {
        self.store.is(self.index(), HAS_POLICY_FINALIZER)
    }

    /// Whether two watches report the object under two kinds, like an OpenShift Namespace, which is also a Project. The
    /// node keeps the kind that was observed first, and takes its state from the latest event of either watch.
    pub fn has_two_kinds(self) -> bool {
        self.store.is(self.index(), TWO_KINDS)
    }

    /// Like [`Node::owner_states`], but yields only the apiVersion, kind and name of each reference. The strings are
    /// borrowed, because an object may have 10,000 references.
    pub fn named_owners(self) -> impl Iterator<Item = ([&'g str; 3], OwnerState<'g>)> + 'g {
        let store = self.store;
        store
            .references(self.index())
            .map(move |edge| (store.owner_in_reference(edge), self.owner_state(edge)))
    }

    /// Yields one item per owner reference: the owner if it is in foreground deletion and the reference blocks it,
    /// otherwise `None`. The `None` items let the caller count and limit the references that it examines.
    pub fn blocked_owners(self) -> impl Iterator<Item = Option<Node<'g>>> + 'g {
        let store = self.store;
        store.references(self.index()).map(move |edge| {
            let edge = store.edge(edge);
            let is_blocked =
                edge.owner != NONE && store.blocks(edge) && store.is(edge.owner, IN_FOREGROUND_DELETION);
            is_blocked.then(|| Node::new(self.store, edge.owner))
        })
    }

    /// Whether an owner reference with this apiVersion, kind and name resolves to this object. `namespace` is the
    /// namespace of the dependent. Only the API group of the apiVersion is compared, not the version.
    pub fn is_found_by(self, typed_name: [&str; 3], namespace: &str) -> bool {
        self.store.is_found_by(self.index(), typed_name, namespace)
    }

    /// Like [`Node::dependents`], but if this object is namespaced, skips dependents in other namespaces. Their
    /// references are invalid and must not affect its deletion. Cluster-scoped dependents are not skipped.
    pub fn local_dependents(self) -> impl Iterator<Item = Node<'g>> + 'g {
        let namespace = self.namespace();
        self.dependents().filter(move |it| namespace.is_empty() || ["", namespace].contains(&it.namespace()))
    }

    /// The number of owner references that point to this node. One dependent can have several.
    pub fn incoming_references_len(self) -> usize {
        let counted = self.store.reference_counts(self.index()).map(|it| it.references as usize);
        counted.unwrap_or_else(|| self.store.references_to(self.index()).count())
    }

    /// For a virtual node, the apiVersion and kind of each incoming reference that does not match the node's
    /// coordinate. The strings are borrowed, because a tenant can create millions of such references.
    pub fn other_kinds(self) -> impl Iterator<Item = [&'g str; 2]> + 'g {
        let store = self.store;
        self.references_to_check().filter(move |edge| store.is_mismatched(*edge)).map(move |edge| {
            let [api_version, kind, _] = store.owner_in_reference(edge);
            [api_version, kind]
        })
    }

    /// Whether this node is blocked by an *idle* dependent: one that is not being deleted yet. For a node in foreground
    /// deletion, this takes constant time.
    pub fn has_idle_blocking_dependents(self) -> bool {
        match self.store.reference_counts(self.index()) {
            Some(counts) => counts.idle > 0,
            None => self.blocking_dependents().any(|dependent| !dependent.is_being_deleted()),
        }
    }
}

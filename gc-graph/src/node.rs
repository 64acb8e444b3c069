//! Read access to one node.

use std::fmt;

use hashbrown::HashSet;

use crate::change::{Coordinate, OwnerReference, SourceId, group_of};
use crate::slab::NONE;
use crate::store::{
    ABSENT, BEING_DELETED, HAS_POLICY_FINALIZER, IN_FOREGROUND_DELETION, MALFORMED, ORPHANING, Store,
    TWO_KINDS, VIRTUAL,
};
use crate::uid::Uid;

/// A view of one node, borrowed from the graph.
#[derive(Clone, Copy)]
pub struct Node<'g> {
    pub(crate) store: &'g Store,
    index: u32,
}

impl PartialEq for Node<'_> {
    /// Whether both are the same node of the same graph.
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self.store, other.store) && self.index == other.index
    }
}

impl Eq for Node<'_> {}

impl fmt::Debug for Node<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Node({})", self.coordinate())
    }
}

/// What the graph knows about the owner in an owner reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnerState<'g> {
    /// An object with this UID has been observed. Its coordinate may differ from the one in the reference.
    Observed(Node<'g>),
    /// The owner is known only from owner references.
    Virtual(Node<'g>),
    /// The owner is known not to exist at the coordinate in the reference.
    Absent,
    /// The reference has no UID, or the owner was proved absent only at a coordinate that the reference does not use.
    Unknown,
}

impl<'g> Node<'g> {
    pub(crate) fn new(store: &'g Store, index: u32) -> Node<'g> {
        Node { store, index }
    }

    pub(crate) fn index(self) -> u32 {
        self.index
    }

    /// The UID.
    pub fn uid(self) -> Uid {
        self.store.to_uid(self.index)
    }

    /// The group and version, as in `apps/v1`.
    pub fn api_version(self) -> &'g str {
        &self.store.kind(self.index).api_version
    }

    /// The kind.
    pub fn kind(self) -> &'g str {
        &self.store.kind(self.index).kind
    }

    /// The namespace; empty for a cluster-scoped object. For a virtual node, it is a guess, usually the namespace of a
    /// dependent.
    pub fn namespace(self) -> &'g str {
        self.store.namespace(self.index)
    }

    /// The name.
    pub fn name(self) -> &'g str {
        self.store.name(self.index)
    }

    /// The object's apiVersion, kind, namespace, name and UID. For a virtual node, this is where a worker will look for
    /// the object next.
    pub fn coordinate(self) -> Coordinate {
        Coordinate {
            kind: self.kind().to_owned(),
            api_version: self.api_version().to_owned(),
            namespace: self.namespace().to_owned(),
            name: self.name().to_owned(),
            uid: self.uid(),
        }
    }

    /// The last observed resourceVersion; 0 for a virtual node, after
    /// [`Graph::forget_proofs_and_versions`](crate::Graph::forget_proofs_and_versions), or if the server's versions
    /// are not numbers.
    pub fn version(self) -> u64 {
        self.store.version(self.index)
    }

    /// Whether the object is known only from owner references, not from a watch.
    pub fn is_virtual(self) -> bool {
        self.store.is(self.index, VIRTUAL)
    }

    /// Whether the object was last observed with a deletion timestamp.
    pub fn is_being_deleted(self) -> bool {
        self.store.is(self.index, BEING_DELETED)
    }

    /// Whether the object is being deleted with the finalizer `foregroundDeletion` and without `orphan`.
    pub fn is_in_foreground_deletion(self) -> bool {
        self.store.is(self.index, IN_FOREGROUND_DELETION)
    }

    /// Whether the object is being deleted with the finalizer `orphan`.
    pub fn is_orphaning(self) -> bool {
        self.store.is(self.index, ORPHANING)
    }

    /// Whether the object has the finalizer `orphan` or `foregroundDeletion` but is not being deleted. The finalizer
    /// then decides the propagation policy of a later deletion.
    #[doc(hidden)]
    pub fn has_policy_finalizer(self) -> bool {
        self.store.is(self.index, HAS_POLICY_FINALIZER)
    }

    /// Whether two watches report the object under two kinds, like an OpenShift Namespace, which is also a Project. The
    /// node keeps the kind that was observed first, and takes its state from the latest event of either watch.
    #[doc(hidden)]
    pub fn has_two_kinds(self) -> bool {
        self.store.is(self.index, TWO_KINDS)
    }

    /// Whether some of the object's metadata could not be read. Such an object can still block the deletion of its
    /// owners, but must not be deleted or changed.
    pub fn is_malformed(self) -> bool {
        self.store.is(self.index, MALFORMED)
    }

    /// The watch that reported the object; `None` for a virtual node.
    pub fn source(self) -> Option<SourceId> {
        if self.is_virtual() { None } else { Some(SourceId(self.store.node(self.index).source)) }
    }

    /// The owner references in order, including duplicates. A flag that was `false` is returned as `None`.
    pub fn owner_references(self) -> impl Iterator<Item = OwnerReference> + 'g {
        let store = self.store;
        store.references(self.index).map(move |edge| store.owner_reference(edge))
    }

    /// The owner references, each with what the graph knows about the owner.
    pub fn owner_states(self) -> impl Iterator<Item = (OwnerReference, OwnerState<'g>)> + 'g {
        let store = self.store;
        let edges = store.references(self.index);
        edges.map(move |edge| (store.owner_reference(edge), self.owner_state(edge)))
    }

    fn owner_state(self, edge: u32) -> OwnerState<'g> {
        let store = self.store;
        let edge = store.edge(edge);
        if edge.owner == NONE {
            return OwnerState::Unknown;
        }
        let owner = Node::new(self.store, edge.owner);
        if !store.is(edge.owner, ABSENT) {
            return if owner.is_virtual() { OwnerState::Virtual(owner) } else { OwnerState::Observed(owner) };
        }
        let is_in_reach = owner.namespace().is_empty() || owner.namespace() == self.namespace();
        if is_in_reach && edge.matches_owner() { OwnerState::Absent } else { OwnerState::Unknown }
    }

    /// Like [`Node::owner_states`], but yields only the apiVersion, kind and name of each reference. The strings are
    /// borrowed, because an object may have 10,000 references.
    #[doc(hidden)]
    pub fn named_owners(self) -> impl Iterator<Item = ([&'g str; 3], OwnerState<'g>)> + 'g {
        let store = self.store;
        store.references(self.index).map(move |edge| (store.owner_in_reference(edge), self.owner_state(edge)))
    }

    /// The owners that are in the graph, including virtual ones, in the order of the references.
    pub fn owners(self) -> impl Iterator<Item = Node<'g>> + 'g {
        self.named_owners().filter_map(|(_, state)| match state {
            OwnerState::Observed(owner) | OwnerState::Virtual(owner) => Some(owner),
            OwnerState::Absent | OwnerState::Unknown => None,
        })
    }

    /// Yields one item per owner reference: the owner if it is in foreground deletion and the reference blocks it,
    /// otherwise `None`. The `None` items let the caller count and limit the references that it examines.
    #[doc(hidden)]
    pub fn blocked_owners(self) -> impl Iterator<Item = Option<Node<'g>>> + 'g {
        let store = self.store;
        store.references(self.index).map(move |edge| {
            let edge = store.edge(edge);
            let is_blocked =
                edge.owner != NONE && store.blocks(edge) && store.is(edge.owner, IN_FOREGROUND_DELETION);
            is_blocked.then(|| Node::new(self.store, edge.owner))
        })
    }

    /// Whether an owner reference with `api_version`, `kind` and `name` resolves to this object. `namespace` is the
    /// namespace of the dependent. Only the API group of `api_version` is compared, not the version.
    #[doc(hidden)]
    pub fn is_found_by(self, [api_version, kind, name]: [&str; 3], namespace: &str) -> bool {
        self.kind() == kind
            && self.store.has_name(self.index, name)
            && group_of(self.api_version()) == group_of(api_version)
            && ["", namespace].contains(&self.namespace())
    }

    /// Whether any owner reference points to this node.
    pub fn has_dependents(self) -> bool {
        self.store.node(self.index).first_dependent != NONE
    }

    /// The nodes that have an owner reference to this node, each once. An object can be its own dependent.
    pub fn dependents(self) -> impl Iterator<Item = Node<'g>> + 'g {
        let store = self.store;
        store.dependents(self.index).map(move |edge| Node::new(store, store.edge(edge).dependent))
    }

    /// Like [`Node::dependents`], but if this object is namespaced, skips dependents in other namespaces. Their
    /// references are invalid and must not affect its deletion. Cluster-scoped dependents are not skipped.
    #[doc(hidden)]
    pub fn local_dependents(self) -> impl Iterator<Item = Node<'g>> + 'g {
        let namespace = self.namespace();
        self.dependents().filter(move |it| namespace.is_empty() || ["", namespace].contains(&it.namespace()))
    }

    /// The number of owner references that point to this node. One dependent can have several.
    #[doc(hidden)]
    pub fn incoming_references_len(self) -> usize {
        let counted = self.store.reference_counts(self.index).map(|it| it.references as usize);
        counted.unwrap_or_else(|| self.store.references_to(self.index).count())
    }

    /// For a virtual node, the apiVersion and kind of each incoming reference that does not match the node's
    /// coordinate. The strings are borrowed, because a tenant can create millions of such references.
    #[doc(hidden)]
    pub fn other_kinds(self) -> impl Iterator<Item = [&'g str; 2]> + 'g {
        let store = self.store;
        self.references_to_check().filter(move |edge| store.is_mismatched(*edge)).map(move |edge| {
            let [api_version, kind, _] = store.owner_in_reference(edge);
            [api_version, kind]
        })
    }

    /// The incoming references of a virtual node, for finding the coordinates that its dependents use. Unless the node
    /// is marked as ambiguous, all references agree, so only the first is returned. Empty for an observed node.
    pub(crate) fn references_to_check(self) -> impl Iterator<Item = u32> + 'g {
        let store = self.store;
        let count = match (self.is_virtual(), store.is_ambiguous(self.index)) {
            (false, _) => 0,
            (true, false) => 1,
            (true, true) => usize::MAX,
        };
        store.references_to(self.index).take(count)
    }

    /// The distinct coordinates by which dependents refer to a virtual node. Empty for an observed node.
    pub fn coordinates(self) -> impl Iterator<Item = Coordinate> + 'g {
        let store = self.store;
        let mut found = HashSet::new();
        let is_new = move |edge: &u32| {
            let edge = store.edge(*edge);
            found.insert((edge.alias(), store.node(edge.dependent).namespace))
        };
        self.references_to_check().filter(is_new).map(move |edge| {
            let reference = store.owner_reference(edge);
            reference.coordinate_in(store.namespace(store.edge(edge).dependent))
        })
    }

    /// Whether any dependent blocks the deletion of this node. For a node in foreground deletion, this takes constant
    /// time.
    pub fn is_blocked(self) -> bool {
        match self.store.reference_counts(self.index) {
            Some(counts) => counts.blocking > 0,
            None => self.blocking_dependents().next().is_some(),
        }
    }

    /// Whether this node is blocked by an *idle* dependent: one that is not being deleted yet. For a node in foreground
    /// deletion, this takes constant time.
    #[doc(hidden)]
    pub fn has_idle_blocking_dependents(self) -> bool {
        match self.store.reference_counts(self.index) {
            Some(counts) => counts.idle > 0,
            None => self.blocking_dependents().any(|dependent| !dependent.is_being_deleted()),
        }
    }

    /// The dependents that have at least one reference to this node with `blockOwnerDeletion: true`, each once.
    /// Dependents in another namespace cannot have this owner, and are left out.
    pub fn blocking_dependents(self) -> impl Iterator<Item = Node<'g>> + 'g {
        let store = self.store;
        let blocks = move |first: &u32| store.group(*first).any(|edge| store.blocks(store.edge(edge)));
        let to_node = move |edge| Node::new(self.store, store.edge(edge).dependent);
        store.dependents(self.index).filter(blocks).map(to_node)
    }
}

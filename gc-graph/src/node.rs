//! Read access to one node.

use std::fmt;

use hashbrown::HashSet;

use crate::change::{Coordinate, OwnerReference, SourceId};
use crate::slab::NONE;
use crate::store::{ABSENT, BEING_DELETED, IN_FOREGROUND_DELETION, MALFORMED, ORPHANING, Store, VIRTUAL};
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

/// The node's [`Coordinate`], like `Pod.v1 shop/web-1 (UID)`.
impl fmt::Display for Node<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.coordinate().to_string())
    }
}

impl fmt::Debug for Node<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Node({self})")
    }
}

/// What the graph knows about the owner in an owner reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnerState<'g> {
    /// An object with this UID has been observed. The reference may still be dangling, because it has another kind or
    /// name, or crosses namespaces; see [`Node::dangling_references`].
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

    /// The object's apiVersion, kind, namespace, name and UID. For a virtual node, this is where a collector should look
    /// for the object next.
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

    pub(crate) fn owner_state(self, edge: u32) -> OwnerState<'g> {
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

    /// The owners that are in the graph, including virtual ones, in the order of the references.
    ///
    /// This follows only the UIDs. Kubernetes also requires the kind and the name of a reference to match, and
    /// [`Node::dangling_references`] has those that do not.
    pub fn owners(self) -> impl Iterator<Item = Node<'g>> + 'g {
        self.store.references(self.index).filter_map(move |edge| match self.owner_state(edge) {
            OwnerState::Observed(owner) | OwnerState::Virtual(owner) => Some(owner),
            OwnerState::Absent | OwnerState::Unknown => None,
        })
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

    /// The dependents that have at least one reference to this node with `blockOwnerDeletion: true`, each once.
    /// Dependents in another namespace cannot have this owner, and are left out.
    pub fn blocking_dependents(self) -> impl Iterator<Item = Node<'g>> + 'g {
        let store = self.store;
        let blocks = move |first: &u32| store.group(*first).any(|edge| store.blocks(store.edge(edge)));
        let to_node = move |edge| Node::new(self.store, store.edge(edge).dependent);
        store.dependents(self.index).filter(blocks).map(to_node)
    }
}

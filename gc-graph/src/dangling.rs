//! The owner references that resolve to no object in the graph (G11).

use std::fmt;

use crate::change::OwnerReference;
use crate::graph::Graph;
use crate::node::{Node, OwnerState};
use crate::slab::NONE;
use crate::store::{NEVER_OBSERVED, TWO_KINDS};

/// An owner reference that resolves to no object in the graph; see [`Graph::dangling_references`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DanglingReference<'g> {
    /// The object that has the reference.
    pub dependent: Node<'g>,
    /// The reference.
    pub reference: OwnerReference,
    /// Why it resolves to no object.
    pub reason: DanglingReason<'g>,
}

/// Why an owner reference resolves to no object. A variant with a node has the object with the reference's UID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DanglingReason<'g> {
    /// The owner was deleted, or was found not to exist.
    Absent,
    /// The graph does not have the owner. **This is no proof that it is gone:** its kind may not be watched, or its watch
    /// may be behind.
    NotInGraph,
    /// The reference has no UID.
    NoUid,
    /// The object has another kind or API group. Kubernetes treats the owner as absent if it serves the kind in the
    /// reference. Otherwise it never collects the dependent.
    WrongKind(Node<'g>),
    /// The object has another name, so Kubernetes treats the owner as absent.
    WrongName(Node<'g>),
    /// The object is in another namespace, so Kubernetes treats the owner as absent.
    WrongNamespace(Node<'g>),
    /// The object is namespaced, and the dependent is cluster-scoped. Kubernetes never collects such a dependent.
    ClusterScopedDependent(Node<'g>),
}

/// One line, like `Pod.v1 shop/web-1 (UID) refers to ReplicaSet.apps/v1 web (UID): the owner does not exist`.
impl fmt::Display for DanglingReference<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} refers to {}: {}", self.dependent, self.reference.coordinate_in(""), self.reason)
    }
}

impl fmt::Display for DanglingReason<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Absent => write!(f, "the owner does not exist"),
            Self::NotInGraph => write!(f, "the owner is not in the graph, but may exist"),
            Self::NoUid => write!(f, "the reference has no UID"),
            Self::WrongKind(owner) => write!(f, "the kind or API group differs from that of {owner}"),
            Self::WrongName(owner) => write!(f, "the name differs from that of {owner}"),
            Self::WrongNamespace(owner) => write!(f, "{owner} is in another namespace"),
            Self::ClusterScopedDependent(owner) => write!(f, "{owner} cannot own a cluster-scoped object"),
        }
    }
}

impl Graph {
    /// The owner references that resolve to no object in the graph, each with the reason. Kubernetes looks an owner up
    /// by its kind and name, so a reference with the right UID can be dangling too.
    ///
    /// ```
    /// use gc_graph::{DanglingReason, Graph, Observation, OwnerReferenceRef, SourceId};
    ///
    /// let web = Observation::new(SourceId(0), "apps/v1", "Deployment", "shop", "web", "uid-1");
    /// let secret = Observation::new(SourceId(1), "v1", "Secret", "shop", "password", "uid-2");
    /// let misspelled = OwnerReferenceRef { name: "wbe", ..web.as_owner() };
    /// let mut graph = Graph::new();
    /// graph.observe(&web, &mut Vec::new());
    /// graph.observe(&Observation { owner_references: &[misspelled], ..secret }, &mut Vec::new());
    ///
    /// let dangling = graph.dangling_references().next().unwrap();
    /// assert_eq!(dangling.dependent.name(), "password");
    /// assert!(matches!(dangling.reason, DanglingReason::WrongName(owner) if owner.name() == "web"));
    /// ```
    pub fn dangling_references(&self) -> impl Iterator<Item = DanglingReference<'_>> {
        self.nodes().flat_map(Node::dangling_references)
    }
}

impl<'g> Node<'g> {
    /// Like [`Graph::dangling_references`], for the references of this object, in their order.
    pub fn dangling_references(self) -> impl Iterator<Item = DanglingReference<'g>> + 'g {
        self.store.references(self.index()).filter_map(move |edge| {
            let reason = self.dangling_reason(edge)?;
            Some(DanglingReference { dependent: self, reference: self.store.owner_reference(edge), reason })
        })
    }

    pub(crate) fn dangling_reason(self, edge: u32) -> Option<DanglingReason<'g>> {
        let store = self.store;
        let owner = match self.owner_state(edge) {
            OwnerState::Observed(owner) => owner,
            OwnerState::Absent => return Some(DanglingReason::Absent),
            OwnerState::Unknown if store.edge(edge).owner == NONE => return Some(DanglingReason::NoUid),
            // If the object with this UID was deleted, it does not matter by which name the reference looks for it.
            OwnerState::Unknown if !store.is(store.edge(edge).owner, NEVER_OBSERVED) => {
                return Some(DanglingReason::Absent);
            }
            OwnerState::Virtual(_) | OwnerState::Unknown => return Some(DanglingReason::NotInGraph),
        };
        let [api_version, kind, name] = store.owner_in_reference(edge);
        // Of an object that is served as two kinds, the graph has only the first, so another kind may be right.
        if !store.has_kind(owner.index(), api_version, kind) && !store.is(owner.index(), TWO_KINDS) {
            Some(DanglingReason::WrongKind(owner))
        } else if !store.is_in_wrong_namespace(owner.index(), self.index()) {
            (owner.name() != name).then_some(DanglingReason::WrongName(owner))
        } else if self.namespace().is_empty() {
            Some(DanglingReason::ClusterScopedDependent(owner))
        } else {
            Some(DanglingReason::WrongNamespace(owner))
        }
    }
}

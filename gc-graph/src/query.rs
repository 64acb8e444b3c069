//! Queries, which never change the graph (G11).

use std::fmt;

use hashbrown::HashSet;

use crate::change::{Coordinate, Unobserved, group_of};
use crate::cycles::strong_components;
use crate::graph::Graph;
use crate::node::Node;
use crate::slab::NONE;
use crate::store::{ABSENT, IN_FOREGROUND_DELETION, MALFORMED, NEVER_OBSERVED, ORPHANING, VIRTUAL};
use crate::uid::Uid;
use crate::uid::UidRef;

/// The maximum number of steps in a [`BlockingChain`]. This bounds the cost of the search, and a longer chain would be
/// too long for a user to read.
pub const BLOCKING_CHAIN_LIMIT: usize = 10_000;

/// The objects that block the deletion of a stuck node; see [`Graph::blocking_chain`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct BlockingChain<'g> {
    /// The stuck node, then its blocking dependents, then theirs, and so on.
    pub steps: Vec<BlockingStep<'g>>,
    /// True if steps were omitted because the chain reached [`BLOCKING_CHAIN_LIMIT`].
    pub truncated: bool,
}

/// One node of a [`BlockingChain`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct BlockingStep<'g> {
    /// The node.
    pub node: Node<'g>,
    /// The index in [`BlockingChain::steps`] of the owner that this node blocks. `None` for the first step.
    pub holds: Option<usize>,
    /// True if the node does not wait for any dependent, so the chain ends here. Always false for a repeated step.
    pub is_end: bool,
    /// True if an earlier step has the same node, because of a cycle or a second path. The node's dependents are not
    /// listed again.
    pub is_repeated: bool,
}

/// One line for each step, like `Pod.v1 shop/web-1 (UID) blocks ReplicaSet web`.
impl fmt::Display for BlockingChain<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for step in &self.steps {
            step.node.coordinate().fmt(f)?;
            if let Some(owner) = step.holds.and_then(|at| self.steps.get(at)) {
                write!(f, " blocks {} {}", owner.node.kind(), owner.node.name())?;
            }
            f.write_str(if step.is_end { ", and nothing blocks it\n" } else { "\n" })?;
        }
        f.write_str(if self.truncated { "and more\n" } else { "" })
    }
}

impl Graph {
    /// Number of nodes, including virtual ones.
    pub fn len(&self) -> usize {
        self.store.nodes.len() - self.store.absent_len
    }

    /// Whether the graph has no nodes.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Number of virtual nodes.
    #[doc(hidden)]
    pub fn virtual_len(&self) -> usize {
        self.store.virtual_len
    }

    /// The observed or virtual node with this UID.
    pub fn get(&self, uid: &Uid) -> Option<Node<'_>> {
        self.find_present(uid.as_ref()).map(|index| Node::new(&self.store, index))
    }

    /// Like [`Graph::get`], for the text of a UID. It never allocates.
    #[doc(hidden)]
    pub fn get_by_text(&self, uid: &str) -> Option<Node<'_>> {
        self.find_present(UidRef::new(uid)).map(|index| Node::new(&self.store, index))
    }

    /// Number of malformed nodes.
    #[doc(hidden)]
    pub fn malformed_len(&self) -> usize {
        self.store.malformed_len
    }

    /// The time at which exactly this coordinate was proved absent; see [`Graph::set_proof_time`]. `None` if the
    /// node is not absent. The graph keeps a proof only while an owner reference has the object's UID.
    #[doc(hidden)]
    pub fn absent_since(&self, coordinate: &Coordinate) -> Option<u32> {
        let index = self.store.find_with(&coordinate.uid, ABSENT)?;
        let is_same = self.store.is_at(index, coordinate.typed_name(), &coordinate.namespace);
        is_same.then(|| self.store.proof_time_of(index))
    }

    /// Like [`Graph::absent_since`], but accepts a proof for any version of the object's API group. The proof is
    /// returned even if a new dependent has made the absent node virtual again.
    #[doc(hidden)]
    pub fn absent_since_in_any_version(&self, coordinate: &Coordinate) -> Option<u32> {
        let index = self.store.find_with(&coordinate.uid, VIRTUAL | ABSENT)?;
        let (node, namespace) = (Node::new(&self.store, index), &coordinate.namespace);
        let is_same = node.namespace() == namespace && node.is_found_by(coordinate.typed_name(), namespace);
        Some(self.store.proof_time_of(index)).filter(|time| is_same && *time != 0)
    }

    /// The virtual and absent owners. Together with the observed objects, they are enough to rebuild the graph; see
    /// [`Graph::restore_unobserved`].
    #[doc(hidden)]
    pub fn unobserved(&self) -> impl Iterator<Item = Unobserved> {
        let unobserved = self.store.indexes().filter(|index| self.store.is(*index, VIRTUAL | ABSENT));
        unobserved.map(|index| Unobserved {
            coordinate: Node::new(&self.store, index).coordinate(),
            proof_time: self.store.proof_time_of(index),
            is_absent: self.store.is(index, ABSENT),
            was_observed: !self.store.is(index, NEVER_OBSERVED),
        })
    }

    /// Whether `owner` has never been observed since the first reference to it was added. If such an owner is absent,
    /// it was probably gone before its dependents appeared.
    #[doc(hidden)]
    pub fn was_never_observed(&self, owner: &Uid) -> bool {
        self.store.find_with(owner, NEVER_OBSERVED).is_some()
    }

    /// All observed and virtual nodes, in storage order.
    pub fn nodes(&self) -> impl Iterator<Item = Node<'_>> {
        let present = |index: &u32| !self.store.is(*index, ABSENT);
        self.store.indexes().filter(present).map(|index| Node::new(&self.store, index))
    }

    /// All nodes of one kind, including virtual ones, in storage order.
    pub fn nodes_of_kind(&self, api_version: &str, kind: &str) -> impl Iterator<Item = Node<'_>> {
        let kind = self.store.find_kind(api_version, kind).unwrap_or(NONE);
        self.nodes().filter(move |node| self.store.node(node.index()).kind == kind)
    }

    /// The UIDs of all owners that have this API group and kind, in any version. Includes virtual and absent owners.
    /// Scans all nodes.
    #[doc(hidden)]
    pub fn owners_of_kind(&self, group: &str, kind: &str) -> impl Iterator<Item = Uid> {
        let owners =
            self.store.indexes().map(|index| Node::new(&self.store, index)).filter(|it| it.has_dependents());
        owners.filter(move |it| it.kind() == kind && group_of(it.api_version()) == group).map(Node::uid)
    }

    /// Whether any owner reference has this UID. The owner may be absent.
    #[doc(hidden)]
    pub fn is_owner(&self, uid: &Uid) -> bool {
        self.store.find(uid.as_ref()).is_some_and(|index| Node::new(&self.store, index).has_dependents())
    }

    /// The nodes that have no owner in the graph, ignoring self-references.
    pub fn roots(&self) -> impl Iterator<Item = Node<'_>> {
        self.nodes().filter(|node| node.owners().all(|owner| owner == *node))
    }

    /// The objects that go with this one if it is deleted with Background or Foreground: its dependents that no other
    /// owner keeps, their dependents, and so on. Empty if the UID is not in the graph, or if the object is already
    /// being deleted with Orphan.
    ///
    /// Where the graph cannot tell, the answer names too many. It assumes that an owner that no watch has shown is
    /// absent, and that an object with the finalizer `orphan` takes its dependents along, until its deletion has begun.
    /// It follows only owner references, so it lacks the contents of a namespace, for example.
    pub fn deleted_with(&self, uid: &Uid) -> Vec<Node<'_>> {
        let Some(owner) = self.get(uid).filter(|owner| !owner.is_orphaning()) else { return Vec::new() };
        // The namespace of a virtual owner is only a guess.
        let namespace = if owner.is_virtual() { "" } else { owner.namespace() };
        let is_possible = |dependent| ["", self.store.namespace(dependent)].contains(&namespace);
        let deleted = HashSet::from([owner.index()]);
        let mut nodes = Vec::new();
        self.cascade_of(&[owner.index()], deleted, is_possible, usize::MAX, |node| nodes.push(node));
        nodes
    }

    /// The owners that keep this object from being collected, each once: those that exist and are not in foreground
    /// deletion, and [virtual](Node::is_virtual) ones, which may exist. Empty if the UID is not in the graph.
    ///
    /// An object without owner references is never collected, although no owner keeps it.
    pub fn kept_by(&self, uid: &Uid) -> Vec<Node<'_>> {
        let Some(dependent) = self.get(uid) else { return Vec::new() };
        let mut found = HashSet::new();
        let mut owners = Vec::new();
        for edge in self.store.references(dependent.index()) {
            let owner = self.store.edge(edge).owner;
            let may_exist = owner != NONE && self.store.is(owner, VIRTUAL);
            let keeps = may_exist || self.keeps_dependent(edge);
            if keeps && found.insert(owner) {
                owners.push(Node::new(&self.store, owner));
            }
        }
        owners
    }

    /// The objects that block a node in foreground deletion: its blocking dependents, their blocking dependents, and so
    /// on, down to those that do not wait for dependents. The search is breadth-first and follows each node once. The
    /// chain is empty if the UID is not in the graph, and has only the node itself if the node is not blocked or not in
    /// foreground deletion.
    pub fn blocking_chain(&self, uid: &Uid) -> BlockingChain<'_> {
        let mut chain = BlockingChain::default();
        let Some(stuck) = self.get(uid) else {
            return chain;
        };
        let mut visited: HashSet<u32> = HashSet::from([stuck.index()]);
        chain.steps.push(BlockingStep { node: stuck, holds: None, is_end: true, is_repeated: false });
        let mut at = 0;
        while let Some(&BlockingStep { node, is_repeated, .. }) = chain.steps.get(at) {
            let waits = node.is_in_foreground_deletion() && !is_repeated;
            for dependent in node.blocking_dependents().filter(|_| waits) {
                if chain.steps.len() == BLOCKING_CHAIN_LIMIT {
                    chain.truncated = true;
                    return chain;
                }
                chain.steps[at].is_end = false;
                let is_repeated = !visited.insert(dependent.index());
                let (holds, is_end) = (Some(at), !is_repeated);
                chain.steps.push(BlockingStep { node: dependent, holds, is_end, is_repeated });
            }
            at += 1;
        }
        chain
    }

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
    #[doc(hidden)]
    pub fn cascade<'g>(
        &'g self,
        owner: &Uid,
        namespace: &str,
        references_max: usize,
        visit: impl FnMut(Node<'g>),
    ) -> bool {
        let is_possible = |dependent| ["", self.store.namespace(dependent)].contains(&namespace);
        let root: Vec<u32> = self.store.find(owner.as_ref()).into_iter().collect();
        self.cascade_of(&root, HashSet::new(), is_possible, references_max, visit)
    }

    /// Like [`Graph::cascade`], for the objects in `namespace` whose owner is proved absent and was never observed. An
    /// empty namespace means cluster-scoped objects. Scans all nodes.
    ///
    /// `is_absent` says whether a virtual owner counts as absent. The graph cannot always tell: the node of a missing
    /// owner stays virtual while some object refers to it by a wrong coordinate.
    #[doc(hidden)]
    pub fn cascade_of_never_observed<'g>(
        &'g self,
        namespace: &str,
        is_absent: impl Fn(&Uid) -> bool,
        references_max: usize,
        visit: impl FnMut(Node<'g>),
    ) -> bool {
        let is_in_namespace = |dependent| self.store.namespace(dependent) == namespace;
        let is_root = |index: &u32| {
            self.store.is(*index, NEVER_OBSERVED)
                && (self.store.is(*index, ABSENT) || is_absent(&self.store.to_uid(*index)))
        };
        let roots: Vec<u32> = self.store.indexes().filter(is_root).collect();
        self.cascade_of(&roots, HashSet::new(), is_in_namespace, references_max, visit)
    }

    /// Like [`Graph::cascade`], for several owners in any namespace. The owners may still exist.
    #[doc(hidden)]
    pub fn cascade_of_owners<'g, 'u>(
        &'g self,
        owners: impl IntoIterator<Item = &'u Uid>,
        references_max: usize,
        visit: impl FnMut(Node<'g>),
    ) -> bool {
        let mut roots: Vec<u32> = owners.into_iter().filter_map(|it| self.store.find(it.as_ref())).collect();
        roots.sort_unstable();
        self.cascade_of(&roots, roots.iter().copied().collect(), |_| true, references_max, visit)
    }

    /// Visits the objects in the cascading deletion of `roots`, which must be sorted. A direct dependent of a root is
    /// skipped unless `is_possible` returns true for it; further down, a dependent is skipped if its owner is in
    /// another namespace. The nodes in `visited` count as already deleted.
    fn cascade_of<'g>(
        &'g self,
        roots: &[u32],
        mut visited: HashSet<u32>,
        is_possible: impl Fn(u32) -> bool,
        references_max: usize,
        mut visit: impl FnMut(Node<'g>),
    ) -> bool {
        let mut owners = roots.to_vec();
        let mut references = 0;
        while let Some(at) = owners.pop() {
            for edge in self.store.dependents(at) {
                let dependent = self.store.edge(edge).dependent;
                let is_foreign = match roots.binary_search(&at) {
                    Ok(_) => !is_possible(dependent),
                    Err(_) => !["", self.store.namespace(dependent)].contains(&self.store.namespace(at)),
                };
                if is_foreign {
                    continue;
                }
                // Do not scan the references of a visited object again. An object with n owners in the cascade is
                // reached n times, so that would read n² references.
                let is_visited = visited.contains(&dependent);
                references += usize::from(is_visited);
                let is_kept = !is_visited
                    && self.store.references(dependent).any(|edge| {
                        references += 1;
                        self.keeps_dependent(edge) && !visited.contains(&self.store.edge(edge).owner)
                    });
                if references_max < references {
                    return false;
                }
                if is_kept || self.store.is(dependent, MALFORMED) || !visited.insert(dependent) {
                    continue;
                }
                visit(Node::new(&self.store, dependent));
                if !self.store.is(dependent, ORPHANING) {
                    owners.push(dependent);
                }
            }
        }
        true
    }

    /// Whether the reference `edge` protects its dependent from garbage collection: the owner exists at the referenced
    /// coordinate and is not in foreground deletion.
    fn keeps_dependent(&self, edge: u32) -> bool {
        let reference = self.store.edge(edge);
        let owner = reference.owner;
        if owner == NONE || self.store.is(owner, ABSENT | VIRTUAL | IN_FOREGROUND_DELETION) {
            return false;
        }
        let namespace = self.store.namespace(reference.dependent);
        Node::new(&self.store, owner).is_found_by(self.store.owner_in_reference(edge), namespace)
    }

    /// The ownership cycles: groups of nodes that all own each other, directly or not, and nodes that own themselves.
    /// The UIDs in each group are sorted, and so is the list of groups.
    pub fn cycles(&self) -> Vec<Vec<Uid>> {
        let uids = |component: Vec<u32>| {
            let mut uids: Vec<Uid> = component.into_iter().map(|index| self.store.to_uid(index)).collect();
            uids.sort();
            uids
        };
        let mut cycles: Vec<Vec<Uid>> = strong_components(&self.store).into_iter().map(uids).collect();
        cycles.sort();
        cycles
    }

    /// An estimate of the memory that the graph uses, in bytes. It omits the text of interned strings: namespaces,
    /// kinds, and the names in owner references that do not match their owners.
    #[doc(hidden)]
    pub fn memory_bytes(&self) -> usize {
        self.store.memory_bytes()
    }
}

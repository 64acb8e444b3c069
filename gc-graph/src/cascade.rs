//! Which objects a deletion takes along, and which owners keep an object (G11).

use hashbrown::{HashMap, HashSet};

use crate::graph::Graph;
use crate::node::{Node, OwnerState};
use crate::slab::NONE;
use crate::store::{ABSENT, BEING_DELETED, IN_FOREGROUND_DELETION, MALFORMED, ORPHANING, VIRTUAL};
use crate::uid::Uid;

/// The search for the objects that go with some owners.
pub(crate) struct Cascade<F> {
    /// The owners that go, sorted.
    pub(crate) roots: Vec<u32>,
    /// The nodes that count as deleted already.
    pub(crate) deleted: HashSet<u32>,
    /// Takes a root and one of its dependents, and says whether the dependent's namespace allows that owner.
    pub(crate) is_possible: F,
    /// Whether an owner that is being deleted keeps its dependents. It does so only until it has gone.
    pub(crate) do_terminating_owners_keep: bool,
    /// The search stops after it has read more owner references than this.
    pub(crate) references_max: usize,
}

impl Graph {
    /// The objects that go with this one if it is deleted with Background or Foreground: its dependents that no other
    /// owner keeps, their dependents, and so on. Empty if the UID is not in the graph, or if the object is already
    /// being deleted with Orphan.
    ///
    /// Where the graph cannot tell, the answer names too many. It assumes that an owner that no watch has shown is
    /// absent, that an owner that is already being deleted keeps nothing, and that an object with the finalizer `orphan`
    /// takes its dependents along, until its deletion has begun.
    /// A [dangling reference](Graph::dangling_references) keeps nothing.
    ///
    /// It follows only owner references, so it lacks the contents of a namespace, for example. An owner whose deletion
    /// has not begun counts as staying, even if it is garbage itself.
    pub fn deleted_with(&self, uid: &Uid) -> Vec<Node<'_>> {
        self.deleted_with_all([uid])
    }

    /// Like [`Graph::deleted_with`], for objects that are deleted together. The answer includes the dependents that they
    /// share, but none of the objects themselves.
    pub fn deleted_with_all<'u>(&self, uids: impl IntoIterator<Item = &'u Uid>) -> Vec<Node<'_>> {
        let mut roots: Vec<u32> =
            uids.into_iter().filter_map(|uid| self.find_present(uid.as_ref())).collect();
        let deleted = roots.iter().copied().collect();
        roots.retain(|root| !self.store.is(*root, ORPHANING));
        roots.sort_unstable();
        roots.dedup();
        // The namespace of a virtual owner is only a guess.
        let is_possible = |root, dependent| {
            self.store.is(root, VIRTUAL) || !self.store.is_in_wrong_namespace(root, dependent)
        };
        let cascade = Cascade {
            roots,
            deleted,
            is_possible,
            do_terminating_owners_keep: false,
            references_max: usize::MAX,
        };
        let mut nodes = Vec::new();
        self.visit_cascade(cascade, |node| nodes.push(node));
        nodes
    }

    /// The owners that keep this object from being collected, each once: those that exist and are not in foreground
    /// deletion, and [virtual](Node::is_virtual) ones, which may exist. Empty if the UID is not in the graph.
    ///
    /// As in Kubernetes, an owner only counts if the reference has its API group, kind and name, and does not cross
    /// namespaces. [`Observation::as_owner`](crate::Observation::as_owner) makes such a reference, and
    /// [`Node::dangling_references`] says why an owner is missing here.
    ///
    /// An object without owner references is never collected, although no owner keeps it.
    pub fn kept_by(&self, uid: &Uid) -> Vec<Node<'_>> {
        let Some(dependent) = self.get(uid) else { return Vec::new() };
        let mut found = HashSet::new();
        let mut owners = Vec::new();
        for edge in self.store.references(dependent.index()) {
            let owner = match dependent.owner_state(edge) {
                OwnerState::Virtual(owner) => owner,
                OwnerState::Observed(owner) if dependent.dangling_reason(edge).is_none() => owner,
                _ => continue,
            };
            if !owner.is_in_foreground_deletion() && found.insert(owner.index()) {
                owners.push(owner);
            }
        }
        owners
    }

    /// Calls `visit` for each object that goes. Returns false if the search has stopped early.
    pub(crate) fn visit_cascade<'g>(
        &'g self,
        cascade: Cascade<impl Fn(u32, u32) -> bool>,
        mut visit: impl FnMut(Node<'g>),
    ) -> bool {
        let Cascade { roots, mut deleted, is_possible, do_terminating_owners_keep, references_max } = cascade;
        let mut owners = roots.clone();
        let mut references = 0;
        // For each object that was kept when it was last reached, the reference that kept it. An object with n owners
        // in the cascade is reached n times, so beginning at its first reference each time would read n² of them.
        let mut keepers: HashMap<u32, u32> = HashMap::new();
        while let Some(at) = owners.pop() {
            let is_root = roots.binary_search(&at).is_ok();
            for edge in self.store.dependents(at) {
                let dependent = self.store.edge(edge).dependent;
                let is_foreign = if is_root {
                    !is_possible(at, dependent)
                } else {
                    self.store.is_in_wrong_namespace(at, dependent)
                };
                if is_foreign {
                    continue;
                }
                let mut keeper = None;
                if deleted.contains(&dependent) || self.store.is(dependent, MALFORMED) {
                    references += 1;
                } else {
                    let first = keepers
                        .get(&dependent)
                        .copied()
                        .unwrap_or(self.store.node(dependent).first_reference);
                    keeper = self.store.references_from(first).find(|&edge| {
                        references += 1;
                        let owner = self.store.edge(edge).owner;
                        self.keeps_dependent(edge)
                            && !deleted.contains(&owner)
                            && (do_terminating_owners_keep || !self.store.is(owner, BEING_DELETED))
                    });
                }
                if references_max < references {
                    return false;
                }
                if let Some(edge) = keeper {
                    keepers.insert(dependent, edge);
                } else if !self.store.is(dependent, MALFORMED) && deleted.insert(dependent) {
                    visit(Node::new(&self.store, dependent));
                    if !self.store.is(dependent, ORPHANING) {
                        owners.push(dependent);
                    }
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
        self.store.is_found_by(owner, self.store.owner_in_reference(edge), namespace)
    }
}

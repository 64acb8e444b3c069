//! The owner references that the collector does not check when a watch shows them, like kube-controller-manager. The
//! liveness checks allow their objects to stay, but only for as long as kube-controller-manager would keep them.

use std::collections::BTreeSet;

use gc_client::{MetaRef, OwnerReference};
use gc_graph::{Graph, Node, Uid};

use super::truth::{Object, Owner, Truth};

#[derive(Debug, Default)]
pub(super) struct LeftAlone {
    /// The UIDs of a dependent and its owner, if the reference was correct, and was then shown with another name or kind
    /// (G4).
    rewritten: BTreeSet<(String, String)>,
    /// The same for a reference that was first shown when the owner was already in foreground deletion (G7).
    late: BTreeSet<(String, String)>,
}

impl LeftAlone {
    /// Call this before `graph` gets the object. The graph only says what was shown earlier.
    pub(super) fn note_shown(&mut self, graph: &Graph, meta: &MetaRef<'_>) {
        let known = graph.get(&Uid::new(meta.uid));
        let before: Vec<OwnerReference> = known.into_iter().flat_map(Node::owner_references).collect();
        for reference in meta.owner_references {
            let Some(owner) = graph.get(&Uid::new(reference.uid)).filter(|it| !it.is_virtual()) else {
                continue;
            };
            let pair = (meta.uid.to_owned(), reference.uid.to_owned());
            let earlier: Vec<&OwnerReference> = before.iter().filter(|it| it.uid == reference.uid).collect();
            if earlier.is_empty() && owner.is_in_foreground_deletion() {
                self.late.insert(pair.clone());
            }
            if !is_correct(&reference.to_owned(), owner) && earlier.iter().any(|it| is_correct(it, owner)) {
                self.rewritten.insert(pair);
            }
        }
    }

    /// The state of an owner, or [`Owner::Solid`] if the collector need not act on that state yet.
    pub(super) fn owner(&self, truth: &Truth, object: &Object, reference: &OwnerReference) -> Owner {
        let pair = (object.meta.uid.clone(), reference.uid.clone());
        match truth.owner(&object.meta.namespace, reference) {
            Owner::Absent if self.rewritten.contains(&pair) && truth.objects.contains_key(&reference.uid) => {
                Owner::Solid
            }
            Owner::Waiting if self.late.contains(&pair) => Owner::Solid,
            owner => owner,
        }
    }
}

fn is_correct(reference: &OwnerReference, owner: Node<'_>) -> bool {
    reference.api_version == owner.api_version()
        && reference.kind == owner.kind()
        && reference.name == owner.name()
}

//! The patches that the dry run has skipped. A patch can lead to a deletion, so a dry run cannot agree unless others
//! have made the same change.

use std::time::Duration;

use gc_core::{Class, Reason};
use gc_graph::{Coordinate, Graph, Node, Uid};
use hashbrown::HashMap;

/// What a patch would have done.
#[derive(Debug)]
enum Patch {
    /// It leaves these owners of those before. Both lists are sorted.
    References { before: Vec<Uid>, after: Vec<Uid> },
    /// It removes the reference to an owner that was deleted with Orphan.
    Release(Uid),
    /// It removes the finalizer of a policy, or breaks the cycle that keeps this finalizer.
    Finish,
}

/// What others have done about a patch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    Nothing,
    /// They have made the same change, or have deleted the object.
    Settled,
    OtherChange,
}

impl Patch {
    fn new(reason: Reason<'_>) -> Option<Patch> {
        match reason {
            Reason::Owners(owners, classes, _) => {
                let kept = owners.iter().zip(classes).filter(|(_, class)| **class == Class::Solid);
                Some(Patch::References {
                    before: sorted(owners.iter().map(|owner| Uid::new(&owner.uid))),
                    after: sorted(kept.map(|(owner, _)| Uid::new(&owner.uid))),
                })
            }
            Reason::Orphaned(owner) => Some(Patch::Release(owner.clone())),
            Reason::DependentsDone | Reason::BlockingCycle => Some(Patch::Finish),
            Reason::Expired | Reason::NamespaceDeleted => None,
        }
    }

    fn progress(&self, node: Node<'_>) -> Progress {
        let owners = || sorted(node.owner_references().map(|owner| Uid::new(&owner.uid)));
        match self {
            Patch::Finish if node.is_in_foreground_deletion() || node.is_orphaning() => Progress::Nothing,
            _ if node.is_being_deleted() => Progress::Settled,
            Patch::Release(owner) if owners().contains(owner) => Progress::Nothing,
            Patch::References { before, .. } if owners() == *before => Progress::Nothing,
            Patch::References { after, .. } if owners() != *after => Progress::OtherChange,
            _ => Progress::Settled,
        }
    }
}

fn sorted(uids: impl Iterator<Item = Uid>) -> Vec<Uid> {
    let mut uids: Vec<Uid> = uids.collect();
    uids.sort_unstable();
    uids
}

/// The skipped patches, and what has become of them.
#[derive(Debug, Default)]
pub(crate) struct Patches {
    /// The latest patch of each object that nobody has made yet, with the time of the first.
    pending: HashMap<Uid, (Duration, Patch)>,
    /// The number of objects that others have changed in another way, and the first of them.
    pub changed_otherwise: Option<(usize, Coordinate)>,
}

impl Patches {
    pub(crate) fn add(&mut self, now: Duration, uid: &Uid, reason: Reason<'_>) {
        let Some(patch) = Patch::new(reason) else { return };
        let since = self.pending.get(uid).map_or(now, |(since, _)| *since);
        self.pending.insert(uid.clone(), (since, patch));
    }

    /// Forgets the patches of the objects that others have changed or deleted.
    pub(crate) fn prune(&mut self, graph: &Graph) {
        self.pending.retain(|uid, (_, patch)| {
            let Some(node) = graph.get(uid).filter(|node| !node.is_virtual()) else { return false };
            let progress = patch.progress(node);
            if progress == Progress::OtherChange {
                self.changed_otherwise.get_or_insert_with(|| (0, node.coordinate())).0 += 1;
            }
            progress == Progress::Nothing
        });
        self.pending.shrink_to_fit();
    }

    /// The objects that nobody has patched, each with the time of the decision, the oldest first.
    pub(crate) fn pending<'g>(&self, graph: &'g Graph) -> Vec<(Duration, Node<'g>)> {
        let pending = self.pending.iter().filter_map(|(uid, (since, _))| Some((*since, graph.get(uid)?)));
        let mut pending: Vec<_> = pending.collect();
        pending.sort_unstable_by_key(|(since, node)| (*since, node.namespace(), node.name()));
        pending
    }
}

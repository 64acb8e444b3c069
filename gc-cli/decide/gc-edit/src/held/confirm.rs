//! What the confirmation of a held deletion lets gc-daemon delete.

use std::collections::BTreeSet;

use gc_core::cascades::{CASCADE_LIMIT_MAX, CascadeCause, HeldCascade};
use gc_graph::{Graph, Uid};

use crate::held::listing::Listing;

/// The plan for one held deletion.
#[derive(Debug)]
pub struct Confirmation {
    /// The deletion.
    pub hold: HeldCascade,
    /// The objects that the user's lists have shown, sorted.
    pub objects: Vec<Uid>,
    /// Those of `objects` that stay because of a hold that is not confirmed.
    pub held_otherwise: Vec<Uid>,
    /// Those of `objects` that stay because of the protection policy.
    pub protected: Vec<Uid>,
    /// A kind of their owners that is not served.
    pub removed_kind: Option<String>,
}

impl Confirmation {
    /// The plans for holds that are confirmed together.
    pub fn of_all(listing: &Listing<'_>, selected: &[HeldCascade]) -> Vec<Confirmation> {
        let others = listing.holds.iter().filter(|other| selected.iter().all(|it| it.key != other.key));
        let others: Vec<&HeldCascade> = others.collect();
        selected.iter().map(|hold| Confirmation::new(listing, hold, &others)).collect()
    }

    fn new(listing: &Listing<'_>, hold: &HeldCascade, others: &[&HeldCascade]) -> Confirmation {
        let (graph, mut objects) = (listing.inventory.graph(), listing.objects(hold));
        objects.retain(|uid| graph.get(uid).is_some_and(|it| !it.is_being_deleted()));
        let (mut held_otherwise, mut removed_kind) = (Vec::new(), None);
        for node in objects.iter().filter_map(|uid| graph.get(uid)) {
            for owner in node.owner_references() {
                let is_removed = listing.is_removed(&owner);
                // Only gc-daemon knows which owners the other causes include.
                let holds = |it: &&HeldCascade| {
                    it.covers(&owner, node.namespace())
                        && match it.cause {
                            CascadeCause::Owner(_) => true,
                            CascadeCause::Kind(_) => is_removed,
                            CascadeCause::Restored => false,
                        }
                };
                held_otherwise.extend(others.iter().any(holds).then(|| node.uid()));
                removed_kind = removed_kind.or(is_removed.then_some(owner.kind));
            }
        }
        let held_otherwise = with_dependents(graph, &objects, &held_otherwise);
        Confirmation { hold: hold.clone(), objects, held_otherwise, protected: Vec::new(), removed_kind }
    }

    /// Records the objects whose deletion the API server refuses.
    pub fn protect(&mut self, graph: &Graph, protected: &[Uid]) {
        self.protected = with_dependents(graph, &self.objects, protected);
    }

    /// The kind because of which a confirmation would end the hold now, and delete the objects at some later time.
    pub fn unprovable_kind(&self) -> Option<&str> {
        self.removed_kind.as_deref().filter(|_| self.hold.is_inherited)
    }

    /// The listed objects that stay for now.
    pub fn staying(&self) -> BTreeSet<&Uid> {
        self.held_otherwise.iter().chain(&self.protected).collect()
    }

    /// The listed objects that go.
    pub fn deleted(&self) -> Vec<Uid> {
        let staying = self.staying();
        self.objects.iter().filter(|it| !staying.contains(it)).cloned().collect()
    }

    /// The number of objects that the user is asked about.
    pub fn deleted_count(&self) -> usize {
        let count = self.count();
        if count <= CASCADE_LIMIT_MAX { count - self.staying().len() } else { count }
    }

    /// The highest number that may be confirmed. gc-daemon's count includes objects that the user may not list, but can
    /// be a minute old.
    pub fn count(&self) -> usize {
        self.objects.len().max(self.hold.size.objects)
    }

    /// The objects that a `later` plan for the same hold deletes, and this one does not.
    pub fn unapproved(&self, later: &Confirmation) -> Vec<Uid> {
        let has = |objects: &[Uid], uid: &Uid| objects.binary_search(uid).is_ok();
        let is_new = |uid: &&Uid| {
            !has(&self.objects, uid) || (has(&self.held_otherwise, uid) && !has(&later.held_otherwise, uid))
        };
        later.objects.iter().filter(is_new).cloned().collect()
    }
}

/// Those of `objects` that are among `owners`, or would be deleted only with them.
fn with_dependents(graph: &Graph, objects: &[Uid], owners: &[Uid]) -> Vec<Uid> {
    let mut all: BTreeSet<Uid> = owners.iter().cloned().collect();
    graph.cascade_of_owners(owners, usize::MAX, |node| _ = all.insert(node.uid()));
    objects.iter().filter(|it| all.contains(it)).cloned().collect()
}

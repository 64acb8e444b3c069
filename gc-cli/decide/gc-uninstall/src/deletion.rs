//! What is to be deleted, and what goes with it.

use std::collections::BTreeSet;

use gc_api::{Kinds, Propagation};
use gc_graph::Uid;
use gc_inventory::{Inventory, Preview};

/// The objects to delete, and the cluster around them.
#[derive(Clone, Debug)]
pub struct Deletion<'a> {
    pub(crate) inventory: &'a Inventory,
    pub(crate) kinds: &'a Kinds,
    pub(crate) targets: &'a [Uid],
    pub(crate) policy: Propagation,
    /// Each claim with a pod that mounts it, and each volume with its claim. The first cannot go before the second.
    pub users: Vec<(Uid, Uid)>,
    /// Pairs without an owner reference. Kubernetes deletes the second object when the first is gone, with any policy.
    pub companions: Vec<(Uid, Uid)>,
    /// A controller deletes the second object, with this policy, when the first is deleted. Unlike a companion, the
    /// second never gets a request from a stage for this reason.
    pub effects: Vec<(Uid, Uid, Propagation)>,
    /// Objects whose deletion the API server refuses. They and their dependents stay in [`Deletion::preview`].
    pub protected: Vec<Uid>,
}

impl<'a> Deletion<'a> {
    /// The deletion of `targets` with `policy`. The arguments are those of [`Inventory::preview`].
    pub fn new(
        inventory: &'a Inventory,
        kinds: &'a Kinds,
        targets: &'a [Uid],
        policy: Propagation,
    ) -> Deletion<'a> {
        let (users, companions, effects, protected) = Default::default();
        Deletion { inventory, kinds, targets, policy, users, companions, effects, protected }
    }

    /// The companions and the effects. A companion has no policy of its own.
    pub(crate) fn followers(&self) -> impl Iterator<Item = (&Uid, &Uid, Option<Propagation>)> {
        let effects = self.effects.iter().map(|(cause, object, policy)| (cause, object, Some(*policy)));
        self.companions.iter().map(|(first, second)| (first, second, None)).chain(effects)
    }

    /// Like [`Inventory::preview`], but an object also counts as deleted if its other owners are going away already,
    /// or if it is the companion or the effect of a deleted object.
    pub fn preview(&self) -> Preview {
        let Deletion { inventory, kinds, targets, policy, .. } = *self;
        let preview_of =
            |requests: &[(Uid, Propagation)]| inventory.preview_except(kinds, requests, &self.protected);
        let mut requests: Vec<_> = targets.iter().map(|it| (it.clone(), policy)).collect();
        let mut preview = preview_of(&requests);
        let mut open: Vec<_> = self.followers().collect();
        loop {
            let deleted: BTreeSet<&Uid> = preview.deleted.iter().collect();
            let due = open.extract_if(.., |(cause, ..)| deleted.contains(cause));
            let due: Vec<_> = due.filter(|(_, object, _)| !deleted.contains(object)).collect();
            if due.is_empty() {
                break;
            }
            for (_, object, policy) in due {
                requests.push((object.clone(), policy.unwrap_or_else(|| inventory.policy_of(object))));
            }
            preview = preview_of(&requests);
        }
        if preview.released.is_empty() || policy == Propagation::Orphan {
            return preview;
        }
        let mut known: BTreeSet<Uid> = preview.deleted.iter().cloned().collect();
        let leaving = inventory.leaving(kinds, |uid| known.contains(uid));
        requests.extend(leaving.iter().map(|it| (it.clone(), inventory.policy_of(it))));
        known.extend(leaving);
        let mut together = preview_of(&requests).deleted;
        together.retain(|it| !known.contains(it));
        let added: BTreeSet<&Uid> = together.iter().collect();
        preview.released.retain(|it| !added.contains(it));
        preview.deleted.extend(together);
        preview
    }
}

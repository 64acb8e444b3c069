//! Turns what the walk has found into the assessment: merges losses, and says which of them the user has asked for.

use std::collections::BTreeSet;

use gc_graph::Uid;

use super::Walk;
use crate::assessment::{Assessment, Pruning, Remedy, Route};

impl Walk<'_> {
    /// `direct` has the objects that go without any effect.
    pub(super) fn conclude(mut self, direct: &BTreeSet<Uid>) -> Assessment {
        self.result.storage = self.reached_only_by(&[Route::Reclaim, Route::Driver]);
        self.merge_storage_losses();
        self.doubt_managed_volumes();
        self.add_contained_losses();
        self.mark_losses();
        // These come last, because the user has selected none of them.
        self.add_losses_without_policy();
        self.add_losses_of_shared_storage();
        self.conclude_prunings(direct);
        let mut result = self.result;
        result.unseen.retain(|unseen| !result.storage.contains(&unseen.object));
        for volumes in [&mut result.retained, &mut result.to_retain] {
            volumes.sort_unstable();
            volumes.dedup();
        }
        result
    }

    /// The objects that go only because of effects with one of these routes.
    fn reached_only_by(&self, routes: &[Route]) -> BTreeSet<Uid> {
        let mut others = self.result.effects.clone();
        others.retain(|effect| !routes.contains(&effect.route));
        if others.len() == self.result.effects.len() {
            return BTreeSet::new();
        }
        let deleted = BTreeSet::from_iter(self.cluster.cascade(&others));
        self.result.deleted.iter().filter(|uid| !deleted.contains(uid)).cloned().collect()
    }

    /// Leaves one loss for the data of a volume: that of the volume, or that of the driver's object if it goes anyway.
    fn merge_storage_losses(&mut self) {
        let (graph, of_drivers) = (self.cluster.graph(), self.reached_only_by(&[Route::Driver]));
        let is_part = |uid: &Uid| {
            graph
                .get(uid)
                .is_some_and(|node| node.owners().any(|owner| self.volume_objects.contains(&owner.uid())))
        };
        let result = &mut self.result;
        result.losses.retain(|loss| !of_drivers.contains(&loss.object) && !is_part(&loss.object));
        // Retain does not help these volumes, and a restored one would be empty.
        let of_backends = result.losses.iter().filter(|loss| loss.remedy != Remedy::Retain);
        let doomed: BTreeSet<String> =
            of_backends.flat_map(|loss| &loss.claims).map(|claim| claim.volume.clone()).collect();
        let is_doomed = |uid: &Uid| {
            graph
                .get(uid)
                .is_some_and(|node| node.kind() == "PersistentVolume" && doomed.contains(node.name()))
        };
        result.losses.retain(|loss| !is_doomed(&loss.object));
        result.retained.retain(|uid| !is_doomed(uid));
        result.to_retain.retain(|uid| !is_doomed(uid));
        result.storage.extend(result.deleted.iter().filter(|uid| is_doomed(uid)).cloned());
    }

    fn mark_losses(&mut self) {
        let (pruned, selected) = (self.reached_only_by(&[Route::Inventory]), &self.options.selected);
        let reclaimed = self.result.effects.iter().filter(|effect| effect.route == Route::Reclaim);
        let stand_ins: BTreeSet<&Uid> = reclaimed
            .filter(|effect| selected.contains(&effect.cause))
            .map(|effect| &effect.object)
            .collect();
        for loss in &mut self.result.losses {
            loss.is_selected |= selected.contains(&loss.object) || stand_ins.contains(&loss.object);
            loss.is_pruned = pruned.contains(&loss.object);
        }
    }

    fn conclude_prunings(&mut self, direct: &BTreeSet<Uid>) {
        let is_precious = |uid: &Uid| {
            let node = self.cluster.graph().get(uid);
            node.is_some_and(|node| {
                matches!(node.kind(), "Namespace" | "CustomResourceDefinition" | "Secret")
            })
        };
        let all = std::mem::take(&mut self.result.prunings);
        for mut pruning in all.iter().cloned() {
            pruning.objects.retain(|uid| !direct.contains(uid));
            // A holder that is pruned itself stays with the one above it. One that is not would be changed back by it.
            let chain = with_holders_above(&all, &pruning.holder)
                .into_iter()
                .filter(|above| direct.contains(&above.holder));
            pruning.keep = chain.flat_map(|above| above.keep.clone()).collect();
            pruning.is_expected =
                self.options.selected.contains(&pruning.holder) && !pruning.objects.iter().any(is_precious);
            self.result.prunings.extend((!pruning.objects.is_empty()).then_some(pruning));
        }
    }
}

/// The inventory of `holder` and those that list it, directly or not. The topmost comes first.
fn with_holders_above<'a>(all: &'a [Pruning], holder: &Uid) -> Vec<&'a Pruning> {
    let mut chain: Vec<&Pruning> = all.iter().filter(|pruning| pruning.holder == *holder).collect();
    loop {
        let is_above = |above: &&Pruning| {
            chain.iter().all(|below| below.holder != above.holder)
                && chain.iter().any(|below| above.objects.contains(&below.holder))
        };
        let Some(above) = all.iter().find(is_above) else { return chain };
        chain.insert(0, above);
    }
}

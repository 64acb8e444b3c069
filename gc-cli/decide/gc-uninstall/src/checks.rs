//! The reasons not to carry out a plan. Each function returns the objects that speak against it.

use std::collections::BTreeSet;

use gc_assess::Loss;
use gc_graph::Uid;
use gc_inventory::Inventory;

use crate::index::Index;
use crate::need::Reason;
use crate::plan::Plan;

/// Those of the `kept` objects that the plan deletes, or may delete.
pub fn lost_although_kept(plan: &Plan, kept: &[Uid]) -> Vec<Uid> {
    let is_lost = |uid: &&Uid| plan.preview.deleted.contains(uid) || plan.preview.unknown.contains(uid);
    kept.iter().filter(is_lost).cloned().collect()
}

/// The objects that the plan harms, sorted.
pub fn stranded(plan: &Plan, is_ignored: impl Fn(&Uid) -> bool) -> Vec<Uid> {
    let objects = plan.stranded.iter().flat_map(|it| &it.objects).filter(|uid| !is_ignored(uid));
    BTreeSet::from_iter(objects).into_iter().cloned().collect()
}

/// The stranded objects that `--include-stranded` adds. A built-in object with a finalizer is left out: an operator can
/// put its finalizer on a namespace or a Secret that has nothing else to do with it. So are the users of storage: a pod
/// would be replaced, and a claim has data. And a binding may be the user's own.
pub fn includable(inventory: &Inventory, plan: &Plan) -> BTreeSet<Uid> {
    let (index, mut objects) = (Index::new(inventory), BTreeSet::new());
    let is_custom = |uid: &Uid| inventory.graph().get(uid).and_then(|it| index.definition_of(it)).is_some();
    for stranded in plan
        .stranded
        .iter()
        .filter(|it| !it.is_circular && !matches!(it.reason, Reason::Storage | Reason::Role))
    {
        let listed = stranded.objects.iter().filter(|it| inventory.graph().get(it).is_some());
        let is_of_finalizer = matches!(stranded.reason, Reason::Finalizer(_));
        objects.extend(listed.filter(|it| !is_of_finalizer || is_custom(it)).cloned());
    }
    objects
}

/// The `losses` of a later plan that destroy more than an object, and whose objects were not `shown` to do so.
pub fn new_losses<'a>(losses: &'a [Loss], shown: &BTreeSet<Uid>) -> Vec<&'a Loss> {
    losses.iter().filter(|loss| !loss.is_in_object && !shown.contains(&loss.object)).collect()
}

/// The objects that a later plan waits for, although reads have shown them to be `gone`.
pub fn listed_although_gone(plan: &Plan, gone: &BTreeSet<Uid>) -> Vec<Uid> {
    plan.stages.iter().flat_map(|stage| &stage.awaited).filter(|uid| gone.contains(uid)).cloned().collect()
}

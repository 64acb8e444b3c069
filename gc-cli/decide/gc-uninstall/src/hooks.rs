//! When `helm uninstall` runs. Its pre-delete hook is often a backup, so no data should go before it.

use std::collections::BTreeSet;

use gc_api::Kinds;
use gc_assess::Assessment;
use gc_graph::Uid;
use gc_inventory::Inventory;

use crate::kind::Role;
use crate::plan::{Plan, Stage, StageKind};

/// Whether Helm has to run instead of `stage`. It cannot run once a namespace or a definition of its release is gone.
pub fn is_left_to_helm(inventory: &Inventory, stage: &Stage) -> bool {
    let mut nodes = stage.awaited.iter().filter_map(|uid| inventory.graph().get(uid));
    stage.kind == StageKind::Rest || nodes.any(|node| Role::of(node).is_container())
}

/// The objects that go before Helm runs, and that hold data or may hold some.
pub fn data_before_helm(
    inventory: &Inventory,
    kinds: &Kinds,
    plan: &Plan,
    assessment: &Assessment,
) -> Vec<Uid> {
    let early = plan.stages.iter().take_while(|stage| !is_left_to_helm(inventory, stage));
    let requests: Vec<_> = early.flat_map(Stage::deletes).map(|it| (it.uid.clone(), it.policy)).collect();
    let mut with_data: BTreeSet<&Uid> = assessment.losses.iter().map(|loss| &loss.object).collect();
    with_data.extend(assessment.effects.iter().map(|effect| &effect.cause));
    with_data.extend(assessment.unseen.iter().map(|unseen| &unseen.object));
    let is_storage = |uid: &Uid| inventory.graph().get(uid).map(Role::of) == Some(Role::Storage);
    let mut objects = inventory.preview_each(kinds, &requests).deleted;
    objects.retain(|uid| with_data.contains(uid) || is_storage(uid));
    objects
}

/// Makes all stages one, so that Helm runs first. This is safe only if no object needs a program that is deleted.
pub fn put_helm_first(plan: &mut Plan) {
    let mut merged = Stage { kind: StageKind::Rest, batches: Vec::new(), awaited: Vec::new() };
    for stage in plan.stages.drain(..) {
        merged.batches.extend(stage.batches);
        merged.awaited.extend(stage.awaited);
    }
    plan.stages.extend((!merged.awaited.is_empty()).then_some(merged));
    plan.emptied.clear();
}

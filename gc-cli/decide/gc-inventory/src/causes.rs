//! Groups the listed objects that block a deletion by their cause.

use gc_explain::Cause;
use gc_explain::blockers::{Blockers, Step};
use gc_graph::Uid;

use crate::Inventory;

/// A cause, with all objects to which it applies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundCause {
    /// The cause.
    pub cause: Cause,
    /// The objects to which the cause applies directly; never empty.
    pub objects: Vec<Uid>,
    /// The chain from the first of `objects` to the target. Each object blocks the deletion of the next.
    pub path: Vec<Uid>,
}

impl Inventory {
    /// Finds what blocks the deletion of the targets. A target that was not listed has no causes.
    pub fn causes(&self, targets: &[Uid]) -> Vec<FoundCause> {
        self.grouped_causes(targets, false)
    }

    /// Like [`Inventory::causes`], but a finalizer is a separate cause in each API group, because one name can stand
    /// for several controllers. Each claim, volume, namespace and definition also has its own users or contents.
    pub fn causes_by_api_group(&self, targets: &[Uid]) -> Vec<FoundCause> {
        self.grouped_causes(targets, true)
    }

    fn grouped_causes(&self, targets: &[Uid], by_api_group: bool) -> Vec<FoundCause> {
        let blockers = Blockers::new(self);
        let steps = blockers.steps(targets);
        let found = blockers.causes(&steps, by_api_group).into_iter().map(|(cause, indexes)| FoundCause {
            cause,
            path: indexes.first().map(|first| path(&steps, *first)).unwrap_or_default(),
            objects: indexes.iter().filter_map(|index| Some(steps.get(*index)?.object.clone())).collect(),
        });
        found.collect()
    }
}

fn path(steps: &[Step], from: usize) -> Vec<Uid> {
    let above = |step: &&Step| steps.get(step.holds?.0);
    std::iter::successors(steps.get(from), above).map(|step| step.object.clone()).collect()
}

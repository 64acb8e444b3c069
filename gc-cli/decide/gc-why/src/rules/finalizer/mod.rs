//! Why a controller has not removed its finalizer.

pub(super) mod down;
pub(super) mod failing;
pub(super) mod marker;
pub(super) mod paused;
pub(super) mod place;
pub(super) mod silent;
pub(super) mod waiting;

use gc_api::CLAIM_FINALIZER;

use crate::case::Case;
use crate::finding::{Evidence, Finding, Price, Removal, Step, When};

/// Adds what is lost when the controller finishes, and if its finalizer is removed instead.
pub(crate) fn add_consequences(case: &Case<'_>, finding: &mut Finding) {
    let objects = &case.end.group.objects;
    let is_alone = silent::has_no_dependents(case);
    if !is_alone {
        finding.prices.extend(Price::finishing(When::ControllerFinishes, case.finalizer, objects));
    }
    // Other deletions can lack the same object.
    let creates = finding.steps.iter().any(|step| matches!(step, Step::Create { .. }));
    let first = objects.first().filter(|_| creates || case.controller.state().is_down());
    if case.controller.is_hosted {
        // It serves only some objects of the kind.
        finding.prices.extend(first.map(|_| Price::unblocking(When::ControllerWorks)));
    } else {
        finding.prices.extend(first.and_then(|it| Price::starting(case.finalizer, it)));
    }
    finding.note(Evidence::IfRemoved(match silent::is_unused(case) {
        true if case.finalizer == CLAIM_FINALIZER => Removal::UnusedClaim,
        true => Removal::UnusedVolume,
        false if is_alone => Removal::NoDependents,
        false => Removal::of(case.controller.entry),
    }));
}

//! Asks the API server which of the advised commands the user may run.

use std::collections::BTreeMap;

use gc_api::ObjectId;

use crate::diagnosis::Diagnosis;
use crate::effect::Effect;
use crate::facts::{Facts, Loss};
use crate::finding::{Destruction, Evidence, Request, Step};

/// Marks the steps that need an administrator, and those that must wait for one. The prices must be known.
pub(crate) fn add(facts: &Facts, mut diagnosis: Diagnosis) -> Diagnosis {
    diagnosis.view.unkeepable = unkeepable(facts, diagnosis.data.iter().flat_map(|it| &it.losses));
    let must_all_wait = !diagnosis.view.unkeepable.is_empty();
    for finding in diagnosis.causes.iter_mut().chain(&mut diagnosis.notes) {
        let losses = finding.evidence.iter().flat_map(|it| match it {
            Evidence::Destroys(_, Destruction::Losses(losses)) => losses.as_slice(),
            _ => &[],
        });
        let own = unkeepable(facts, losses);
        finding.must_wait = (must_all_wait || !own.is_empty()) && !finding.steps.is_empty();
        diagnosis.view.unkeepable.extend(own);
        let denied = |step: &Step| {
            let mut requests = Effect::of(facts, finding, step).requests().into_iter();
            Some((step.clone(), requests.find(|it| it.is_denied(facts))?))
        };
        finding.denied = finding.steps.iter().filter_map(denied).collect();
    }
    diagnosis
}

/// The objects that would keep the data, and that the user may not change or save.
pub(crate) fn unkeepable<'a>(
    facts: &Facts,
    losses: impl IntoIterator<Item = &'a Loss>,
) -> BTreeMap<ObjectId, Request> {
    let denied = |object: ObjectId| {
        let request = Request::on(facts, if object.is("", "Secret") { "get" } else { "patch" }, &object, "")?;
        request.is_denied(facts).then_some((object, request))
    };
    losses.into_iter().filter(|it| !it.is_protected).flat_map(Loss::keepers).filter_map(denied).collect()
}

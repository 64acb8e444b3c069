//! The controller runs, and fails.

use super::silent::add_dangling;
use crate::Outlook;
use crate::case::Case;
use crate::finding::{Evidence, Finding, Price, Resort, Step, stuck_if};
use crate::rules::faults;
use crate::signs::fault::Fault;
use crate::signs::message::{Message, Source, Weight};
use crate::time::{LASTING_S, REACTION_S, SLOW_S, STALLED_S};

pub(crate) fn in_closed_namespace(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    let mut faults = case.messages().filter_map(|it| Fault::read(&it.text));
    (faults.any(|it| it == Fault::NamespaceClosed) && REACTION_S <= case.age_s).then(|| {
        finding.note(Evidence::CannotCreate);
        finding.advise_all(&case.release(Resort::Only));
        Outlook::Stuck
    })
}

/// The status, the events or the lines of the log that name the object report a failure.
pub(crate) fn for_this_object(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    let weight = Some(case.weight()).filter(|it| *it != Weight::None)?;
    if case.age_s < LASTING_S {
        advise(case, finding, &failures(case));
        finding.advise(Step::WaitForRetry);
        return Some(Outlook::Unknown);
    }
    let since_s = failing_since_s(case);
    let may_pass = failures(case).iter().all(|it| Fault::may_pass(&it.text));
    // Only a resource that is said to be busy gets longer than a managed database takes to go.
    let is_busy = failures(case).iter().any(|it| Fault::read(&it.text) == Some(Fault::Occupied));
    let patience_s = if is_busy { STALLED_S } else { STALLED_S / 2 };
    if may_pass && !case.is_refused && case.facts.since(since_s) < patience_s {
        finding.note(Evidence::MayPass(since_s));
        finding.advise(Step::WaitForRetry);
        advise(case, finding, &failures(case));
        if STALLED_S / 2 <= case.facts.since(since_s) {
            finding.advise_all(&case.release(Resort::Incorrigible));
        }
        return Some(Outlook::Unknown);
    }
    // If a failure is all that the controller has ever said about an old deletion, it has not got past it.
    let is_only_sign = case.reacted_s.is_none() && case.messages().all(|it| it.weight != Weight::None);
    let is_lasting = weight == Weight::LastingFailure || is_only_sign;
    if is_lasting {
        finding.note(Evidence::KeepsFailing);
    }
    if case.is_refused {
        return refused(case, finding).map(|_| stuck_if(is_lasting));
    }
    let fault = advise(case, finding, &failures(case));
    // Removing the finalizer would go around a protection that the user can simply turn off.
    if matches!(fault, Some(Fault::Kept(_))) {
        finding.evidence.retain(|it| *it != Evidence::KeepsFailing);
        finding.note(Evidence::KeptOnPurpose);
        return Some(Outlook::Stuck);
    }
    if matches!(fault, None | Some(Fault::Absent | Fault::Panic)) {
        add_dangling(case, finding);
    }
    if matches!(fault, None | Some(Fault::Absent)) {
        finding.advise(Step::CorrectError { is_lasting });
    }
    let is_absent = fault == Some(Fault::Absent);
    finding.advise_all(&case.release(if is_absent { Resort::AlreadyDeleted } else { Resort::Incorrigible }));
    Some(stuck_if(is_lasting))
}

/// Nobody can remove the finalizer, neither the controller nor a user.
pub(crate) fn refused(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    case.is_refused.then(|| {
        finding.note(Evidence::UpdatesRefused);
        finding.advise(Step::RemoveRefusal);
        Outlook::Unknown
    })
}

/// Errors fill the log, but do not name the object.
pub(crate) fn in_general(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    let errors = Some(case.general_errors()).filter(|it| !it.is_empty())?;
    let stops_work = errors.iter().any(|it| it.weight == Weight::LastingFailure);
    finding.note(Evidence::FailsInGeneral { stops_work });
    finding.quote(errors.iter().cloned());
    // Any other error can be about another object, whose deletion would go on if the user corrected it.
    stops_work.then(|| {
        let stopping = errors.iter().rev().filter(|it| it.weight == Weight::LastingFailure);
        advise(case, finding, &Vec::from_iter(stopping));
        let first = case.end.group.objects.first();
        finding.prices.extend(first.and_then(|it| Price::starting(case.finalizer, it)));
        finding.advise_all(&case.release(Resort::Incorrigible));
        stuck_if(LASTING_S <= case.age_s)
    })
}

/// When the failures have begun. Without a time, that is the deletion.
fn failing_since_s(case: &Case<'_>) -> i64 {
    let deleted_s = case.facts.now_s().saturating_sub(case.age_s);
    // The tail of a log does not show a beginning, and over hours, events expire and conditions flap.
    let times = failures(case).into_iter().map(|it| match it.source {
        Source::Log { .. } => deleted_s,
        _ if SLOW_S <= case.age_s => deleted_s,
        _ => it.since_s.unwrap_or(deleted_s),
    });
    times.min().unwrap_or(deleted_s).max(deleted_s)
}

fn failures<'a>(case: &'a Case<'_>) -> Vec<&'a Message> {
    let mut failures: Vec<&Message> = case.messages().filter(|it| it.weight != Weight::None).collect();
    failures.sort_by_key(|it| !it.is_current);
    failures
}

fn advise(case: &Case<'_>, finding: &mut Finding, errors: &[&Message]) -> Option<Fault> {
    faults::advise_in_case(case, finding, errors.iter().copied())
}

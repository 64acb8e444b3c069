//! The controller works, or waits for other objects.

use crate::Outlook;
use crate::case::Case;
use crate::finding::{Cause, Evidence, Finding, Resort, State, Step, Task};
use crate::rules::faults;
use crate::signs::logs::Reading;
use crate::signs::message::{Message, Source, Weight};
use crate::time::{LASTING_S, SLOW_S, STALLED_S};

/// A controller reports a drain or other objects that are not gone yet as failures. They have their own causes.
pub(crate) fn for_others(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    if !case.trails.iter().any(|(_, trail)| trail.leads_on()) {
        return None;
    }
    let mut failures = case.messages().filter(|it| it.weight != Weight::None && !it.is_pending());
    if failures.any(|it| faults::is_own(&it.text)) {
        return None;
    }
    if !case.messages().any(|it| matches!(it.source, Source::Log { .. })) {
        finding
            .evidence
            .retain(|it| !matches!(it, Evidence::Log { reading, .. } if *reading != Reading::Read));
    }
    let mut found = case.trails.iter().flat_map(|(_, trail)| &trail.findings);
    if found.any(|it| {
        matches!(it.cause, Cause::Task(Task::CleanUp | Task::Hook(None), _)) && it.outlook != Outlook::Waiting
    }) {
        finding.advise_all(&case.release(Resort::SkipTask));
    }
    if STALLED_S <= case.age_s && case.trails.iter().any(|(_, trail)| trail.are_users_inferred) {
        finding.advise_all(&case.release(Resort::KeepUsers));
    }
    let is_normal = case.weight() != Weight::LastingFailure && case.age_s < STALLED_S;
    Some(if is_normal { Outlook::Waiting } else { Outlook::Unknown })
}

/// Progress is a change. A controller that repeats itself may or may not get anywhere.
pub(crate) fn at_work(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    let is_active = case.active_s().is_some_and(|it| case.facts.since(it) < LASTING_S);
    if case.controller.state() == State::Starting || (is_active && has_news(case)) {
        finding.advise(Step::Wait);
        return Some(Outlook::Waiting);
    }
    // After an hour, the last rule says for how long nothing has changed.
    if is_active && case.facts.since(case.changed_s()) < STALLED_S && case.age_s < SLOW_S {
        finding.note(Evidence::Repeats);
    }
    None
}

/// Whether the controller has begun something in the last minutes. A message that the object is still in use does not
/// count, because the controller then only waits.
fn has_news(case: &Case<'_>) -> bool {
    let said: Vec<&Message> = case.messages().filter(|it| it.is_current).collect();
    if SLOW_S <= case.age_s || said.iter().any(|it| it.is_about_users()) {
        return false;
    }
    let changed_s = match said[..] {
        [] => Some(case.changed_s()),
        _ => said.iter().filter(|it| !it.is_repeated()).filter_map(|it| it.since_s).max(),
    };
    case.age_s < LASTING_S || changed_s.is_some_and(|it| case.facts.since(it) < LASTING_S)
}

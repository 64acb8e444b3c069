//! The controller does not run, or cannot work on the objects.

use gc_api::ObjectExt;

use crate::Outlook;
use crate::case::Case;
use crate::controller::Controller;
use crate::finding::{Finding, Proof, Resort, State, Step, stuck_if};
use crate::rules::faults;
use crate::signs::message::{Source, Weight};
use crate::time::{REACTION_S, SLOW_S};

pub(crate) fn down(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    let Case { facts, controller, .. } = case;
    if !controller.state().is_down() {
        return None;
    }
    let has_role = controller.standing.steps.iter().any(|it| matches!(it, Step::Bind { .. }));
    let is_log_telling =
        controller.state() == State::Crashing || (controller.state() == State::LacksPermission && !has_role);
    if is_log_telling {
        let lines = case.messages().filter(|it| matches!(it.source, Source::Log { .. }));
        faults::advise_in_case(case, finding, lines);
    }
    finding.advise_all(&controller.standing.steps);
    let closed = case.end.sample.first().and_then(|it| facts.closed_namespace(it.namespace()));
    let resort = match controller.state() {
        State::Gone if closed.is_some() && runs_beside(controller) => {
            finding.steps.extend(closed.map(|it| Step::InstallElsewhere(it.name().into())));
            Resort::Only
        }
        State::Gone => {
            finding.advise(Step::Install {
                name: controller.name().map(Into::into),
                closed: closed.map(|it| it.name().into()),
                may_run_outside: !controller.is_certain() && controller.entry.is_none(),
            });
            Resort::GoneForGood
        }
        State::ServesAnotherNamespace => Resort::NeverServed,
        State::LacksPermission => Resort::Otherwise,
        _ => Resort::NotWanted,
    };
    if finding.steps.is_empty() {
        finding.advise(Step::Start);
    }
    // Nobody gives up kube-controller-manager.
    if resort != Resort::NotWanted || !controller.standing.steps.contains(&Step::StartControlPlane) {
        finding.advise_all(&case.release(resort));
    }
    let is_silent_for = |limit_s: i64| case.reacted_s.is_none_or(|it| limit_s <= facts.since(it));
    // A controller that has reacted to the deletion may run outside of the cluster.
    Some(stuck_if(match controller.is_certain() {
        true => is_silent_for(REACTION_S),
        false => REACTION_S <= case.age_s && (is_silent_for(SLOW_S) || case.weight() != Weight::None),
    }))
}

/// Whether the controller runs in the namespace of its objects, as the copies in other namespaces or the table show.
fn runs_beside(controller: &Controller) -> bool {
    matches!(controller.standing.proof, Proof::OtherCopy { .. })
        || controller.entry.is_some_and(|it| it.runs_beside())
}

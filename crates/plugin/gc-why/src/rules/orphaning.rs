//! Dependents that cannot lose the reference to an owner that was deleted with Orphan.

use gc_api::ObjectId;
use gc_core::ORPHAN_FINALIZER;
use gc_core::explain::Outlook;
use serde_json::Value;

use super::admission;
use crate::case::{Case, Trail};
use crate::facts::{Answer, Facts, Group, Question, Reason};
use crate::finding::{Cause, Finding};

/// The finalizer `orphan` stays until each dependent was changed.
pub(super) fn refused_dependents(case: &Case<'_>, owner: &Value, trail: &mut Trail) {
    let question = Question::Dependents(ObjectId::of(owner));
    if case.finalizer != ORPHAN_FINALIZER || !case.facts.can_answer(&question) {
        return;
    }
    let Some(Answer::Dependents(dependents)) = case.facts.ask(question) else { return };
    let dependents = dependents.iter().map(|(id, _)| id.clone()).collect();
    let sample = case.facts.sample(&Group::new(Reason::Nothing, dependents, Vec::new()));
    trail.findings.extend(refusals(case.facts, &sample));
}

/// Names all `dependents` of one owner that cannot be changed, with the error and the steps for the first.
pub(super) fn refusals(facts: &Facts, dependents: &[&Value]) -> Option<Finding> {
    let mut refused = dependents.iter().filter_map(|dependent| refusal(facts, dependent));
    let mut finding = refused.next()?;
    finding.objects.extend(refused.flat_map(|it| it.objects));
    Some(finding)
}

/// Why the API server refuses to change `dependent`, if it does.
pub(crate) fn refusal(facts: &Facts, dependent: &Value) -> Option<Finding> {
    let id = ObjectId::of(dependent);
    let resource = facts.kind_of(&id)?.resource();
    if !facts.can_answer(&Question::Update { resource, namespace: id.namespace, name: id.name }) {
        return None;
    }
    let finding = admission::refused_update(facts, dependent)?;
    (finding.cause == Cause::UpdateRefused).then_some(Finding {
        cause: Cause::NotOrphaned,
        outlook: Outlook::Stuck,
        ..finding
    })
}

//! Dependents that cannot lose the reference to an owner that was deleted with Orphan.

use gc_api::{ORPHAN_FINALIZER, ObjectId};
use serde_json::Value;

use super::admission;
use crate::Outlook;
use crate::case::{Case, Trail};
use crate::facts::{Answer, Facts, Group, Question, Reason};
use crate::finding::{Cause, Evidence, Finding};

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
    let has_failed = case.messages().any(|message| admission::is_refusal(0, &message.text));
    if has_failed
        && !sample.is_empty()
        && sample.iter().all(|dependent| accepts_update(case.facts, dependent))
    {
        trail.notes.push(Evidence::DependentsAccepted);
    }
}

fn accepts_update(facts: &Facts, dependent: &Value) -> bool {
    let question = update_of(facts, dependent);
    question.is_some_and(|question| facts.ask(question) == Some(&Answer::Accepted))
}

/// The dry run of an update, if the caller can send one.
fn update_of(facts: &Facts, dependent: &Value) -> Option<Question> {
    let id = ObjectId::of(dependent);
    let resource = facts.kind_of(&id)?.resource();
    Some(Question::Update { resource, namespace: id.namespace, name: id.name })
        .filter(|it| facts.can_answer(it))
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
    update_of(facts, dependent)?;
    let finding = admission::refused_update(facts, dependent)?;
    (finding.cause == Cause::UpdateRefused).then_some(Finding {
        cause: Cause::NotOrphaned,
        outlook: Outlook::Stuck,
        ..finding
    })
}

//! Objects that should have been deleted with their owner, namespace or definition, but are not terminating.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::Json;
use gc_api::{FOREGROUND_FINALIZER, NAMESPACE_FINALIZER, ObjectExt, ObjectId};
use serde_json::Value;

use super::namespace;
use crate::Outlook;
use crate::case::End;
use crate::controller::{Controller, find_controller};
use crate::facts::Facts;
use crate::finding::{Cause, Evidence, Finding, Price, Step, ids, stuck_if};
use crate::signs::writers::is_tool;
use crate::time::{LASTING_S, REACTION_S};

/// The finding for objects for which no rule has found an obstacle. `controller` has to delete them, for `finalizer`
/// of their `parent`.
pub(crate) fn unexplained(
    end: &End<'_>,
    parent: &ObjectId,
    finalizer: &str,
    controller: &Controller,
) -> Finding {
    let (facts, mut finding) = (end.facts, end.finding(Cause::NotDeleted));
    finding.note(Evidence::Controller(controller.identity().into()));
    let namespace = facts.read(parent).ok().filter(|_| finalizer == NAMESPACE_FINALIZER);
    let failure = namespace
        .map(|it| it.condition("NamespaceDeletionContentFailure"))
        .filter(|it| it["status"] == "True");
    finding.advise_all(&controller.standing.steps);
    if controller.state().is_down() {
        finding.prices.extend(Price::starting(finalizer, parent));
        finding.outlook = Outlook::Stuck;
        return finding;
    }
    let Some(first) = end.sample.first() else { return finding };
    if let Some(failure) = failure {
        namespace::add_failure(facts, &mut finding, first, failure);
        // The controller reports pods in their grace period as this error, too.
        let is_waiting = failure.text("message").contains("unexpected items still remain");
        finding.outlook = stuck_if(
            !is_waiting
                && facts.is_older(failure.time_s("lastTransitionTime").or(finding.since_s), LASTING_S),
        );
    }
    if finalizer == FOREGROUND_FINALIZER && facts.is_older(finding.since_s, LASTING_S) {
        finding.doubt_collector();
    }
    match facts.is_older(finding.since_s, LASTING_S) {
        true => finding.advise(Step::TryDeletion(ObjectId::of(first))),
        false if failure.is_none() => finding.advise(Step::WaitOrTryDeletion(ObjectId::of(first))),
        false => {}
    }
    finding
}

/// A finalizer that will hold the objects once they can be deleted, because its controller is down.
pub(crate) fn next_obstacle(End { facts, sample, .. }: &End<'_>) -> Option<Finding> {
    let (object, finalizer) = sample.iter().find_map(|it| Some((it, it.finalizers().next()?)))?;
    let controller = find_controller(facts, finalizer, &ObjectId::of(object));
    let objects = ids(sample.iter().filter(|it| it.has_finalizer(finalizer)));
    let mut finding = Finding::new(Cause::NextFinalizer(finalizer.into()), objects);
    finding.note(Evidence::Controller(controller.identity().into()));
    finding.advise(Step::AskAgain);
    controller.state().is_down().then_some(finding)
}

/// Dependents that are younger than the foreground deletion of their owner, anywhere in the chain.
pub(super) fn recreated(End { facts, group, sample, .. }: &End<'_>) -> Vec<Finding> {
    let mut chains: Vec<ObjectId> = group.holds.clone();
    let mut known: BTreeSet<ObjectId> = chains.iter().cloned().collect();
    for above in sample.iter().flat_map(|object| group.chain_of(object.uid())) {
        if known.insert(above.clone()) {
            chains.push(above);
        }
    }
    let above: Vec<&Value> = chains.iter().flat_map(|id| facts.read(id)).collect();
    let mut dependents: BTreeMap<&str, Vec<&Value>> = BTreeMap::new();
    for object in sample.iter().chain(&above) {
        for uid in BTreeSet::from_iter(object.owners().iter().map(|owner| owner.text("uid"))) {
            dependents.entry(uid).or_default().push(object);
        }
    }
    let owners = above.iter().filter(|it| it.has_finalizer(FOREGROUND_FINALIZER));
    owners.filter_map(|owner| younger(facts, owner, dependents.get(owner.uid())?)).collect()
}

fn younger(facts: &Facts, owner: &Value, dependents: &[&Value]) -> Option<Finding> {
    let deleted_s = owner.deleted_s()?;
    let is_younger = |it: &&Value| {
        // A controller that has not seen the deletion yet can create one last dependent.
        let margin_s = if it.is_terminating() { REACTION_S } else { 0 };
        it.created_s().is_some_and(|it| deleted_s.saturating_add(margin_s) < it)
    };
    let younger: Vec<&Value> = dependents.iter().copied().filter(is_younger).collect();
    let creator = younger.first()?.managers().iter().map(|it| it.text("manager")).find(|it| !is_tool(it));
    let cause = if younger.iter().any(|it| it.is_terminating()) { Cause::Recreated } else { Cause::Late };
    let mut finding = Finding::new(cause(ObjectId::of(owner)), ids(&younger));
    finding.note(Evidence::Recreates(creator.map(Into::into)));
    // An operator may have started it for a last backup, which the owner's end would interrupt.
    if let Some(job) = younger.iter().find(|it| is_running_job(it)) {
        finding.advise(Step::WaitForTask(ObjectId::of(job)));
        finding.since_s = Some(deleted_s);
        finding.outlook = Outlook::Waiting;
        if facts.is_older(job.created_s(), LASTING_S) {
            finding.outlook = Outlook::Unknown;
            finding.advise(Step::LetOwnerGoUnfinished(ObjectId::of(owner)));
        }
        return Some(finding);
    }
    finding.advise(Step::LetOwnerGo(ObjectId::of(owner)));
    Some(Finding {
        outlook: stuck_if(REACTION_S <= facts.since(deleted_s)),
        since_s: Some(deleted_s),
        ..finding
    })
}

fn is_running_job(object: &Value) -> bool {
    let has_ended = ["Complete", "Failed"].iter().any(|name| object.condition(name)["status"] == "True");
    ObjectId::of(object).is("batch", "Job") && !object.is_terminating() && !has_ended
}

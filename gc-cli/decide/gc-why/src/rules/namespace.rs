//! What a terminating namespace says about itself.

use std::collections::BTreeMap;

use gc_api::json::Json;
use gc_api::{FOREGROUND_FINALIZER, NAMESPACE_FINALIZER, ORPHAN_FINALIZER, ObjectExt, ObjectId};
use gc_loss::Rule;
use serde_json::Value;

use crate::Outlook;
use crate::case::End;
use crate::controller::find_controller;
use crate::facts::{Facts, Group, Holders, Reason};
use crate::finding::{Cause, Destruction, Evidence, Finding, Price, Removal, Step, When, ids, stuck_if};
use crate::time::LASTING_S;
use crate::words::{distinctive, one_line};

/// Whether the namespace controller has yet to empty the namespace.
pub(crate) fn waits_for_contents(namespace: &Value) -> bool {
    namespace.has("spec.finalizers", NAMESPACE_FINALIZER)
}

pub(crate) fn read<'a>(facts: &'a Facts, id: &ObjectId) -> Option<&'a Value> {
    facts.read(id).ok().filter(|_| id.is("", "Namespace"))
}

/// Whether a group is of namespaces that wait for the namespace controller.
pub(crate) fn are_emptying(group: &Group) -> bool {
    matches!(&group.reason, Reason::Finalizer(it) if it == NAMESPACE_FINALIZER)
        && group.objects.first().is_none_or(|it| it.group().is_empty())
}

/// Whether the namespace controller has finished, and only another finalizer in the spec is left.
pub(crate) fn waits_only_for_others(namespace: &Value) -> bool {
    !waits_for_contents(namespace) && !namespace.items("spec.finalizers").is_empty()
}

/// The finalizers in the spec that are not Kubernetes' own. `kubectl gc release` does not remove them.
pub(super) fn foreign_finalizers(facts: &Facts, id: &ObjectId, holders: &Holders) -> Vec<Finding> {
    foreign_finalizers_of(facts, read(facts, id).as_slice(), holders)
}

/// One finding for each such finalizer of these namespaces.
pub(crate) fn foreign_finalizers_of(facts: &Facts, namespaces: &[&Value], holders: &Holders) -> Vec<Finding> {
    let mut by_finalizer: BTreeMap<&str, Vec<&Value>> = BTreeMap::new();
    for namespace in namespaces {
        for finalizer in spec_finalizers(namespace).filter(|it| *it != NAMESPACE_FINALIZER) {
            by_finalizer.entry(finalizer).or_default().push(namespace);
        }
    }
    let explain = |(finalizer, namespaces): (&str, Vec<&Value>)| {
        explain_spec_finalizer(facts, finalizer, &namespaces, holders)
    };
    by_finalizer.into_iter().map(explain).collect()
}

fn spec_finalizers(namespace: &Value) -> impl Iterator<Item = &str> {
    namespace.items("spec.finalizers").iter().map(|it| it.text(""))
}

fn explain_spec_finalizer(
    facts: &Facts,
    finalizer: &str,
    namespaces: &[&Value],
    holders: &Holders,
) -> Finding {
    let group = Group::new(Reason::Finalizer(finalizer.into()), ids(namespaces), Vec::new());
    let mut finding = Finding::of_group(facts, Cause::SpecFinalizer(finalizer.into()), &group);
    let is_ignored = [FOREGROUND_FINALIZER, ORPHAN_FINALIZER].contains(&finalizer);
    if is_ignored {
        finding.note(Evidence::OnlyInMetadata);
        finding.outlook = Outlook::Stuck;
    } else if let Some(first) = group.objects.first() {
        add_controller(facts, &mut finding, finalizer, first);
        finding.advise(Step::WaitForSpecFinalizer);
    }
    for namespace in facts.sample(&group) {
        let id = ObjectId::of(namespace);
        if is_proved_empty(&id, holders) {
            let others = spec_finalizers(namespace).filter(|it| *it != finalizer).map(String::from).collect();
            let version = namespace.resource_version().into();
            finding.advise(Step::FinalizeEmpty { namespace: id, version, others, is_ignored });
        } else {
            finding.advise(Step::KeepSpecFinalizer);
        }
    }
    finding
}

/// Objects that are left in a finalized namespace stay in etcd, and cannot be changed.
fn is_proved_empty(namespace: &ObjectId, holders: &Holders) -> bool {
    // A namespace is itself the end of a chain only if no list has found an object in it.
    let is_end = |group: &Group| are_emptying(group) && group.objects.contains(namespace);
    holders.is_complete && holders.groups.iter().any(is_end)
}

fn add_controller(facts: &Facts, finding: &mut Finding, finalizer: &str, id: &ObjectId) {
    let controller = find_controller(facts, finalizer, id);
    finding.note(Evidence::Controller(controller.identity().into()));
    finding.note(Evidence::IfRemoved(Removal::of(controller.entry)));
    finding.advise_all(&controller.standing.steps);
    finding.outlook = stuck_if(controller.state().is_down() && controller.is_certain());
}

/// The finalizers that the namespace reports, on objects that the user may not list.
pub(super) fn hidden_contents(facts: &Facts, id: &ObjectId, holders: &Holders) -> Vec<Finding> {
    let Some(namespace) = read(facts, id).filter(|it| waits_for_contents(it)) else { return Vec::new() };
    // Each message is a sentence, a colon, and a list such as "widgets.example.com has 2 resource instances, …".
    let listed = |name: &str| {
        let condition = Some(namespace.condition(name)).filter(|it| it["status"] == "True");
        let list = condition.and_then(|it| it.text("message").split_once(": ")).map_or("", |it| it.1);
        list.split(", ")
            .filter_map(|it| it.split(' ').next())
            .map(|it| it.trim_end_matches('.').to_owned())
            .filter(|it| !it.is_empty())
    };
    let resources: Vec<String> =
        listed("NamespaceContentRemaining").filter(|it| holders.forbidden.contains(it)).collect();
    let Some(first) = resources.first() else { return Vec::new() };
    let is_visible = |finalizer: &String| {
        holders.groups.iter().any(|it| it.reason == Reason::Finalizer(finalizer.clone()))
    };
    let mut finalizers: Vec<Option<String>> =
        listed("NamespaceFinalizersRemaining").filter(|it| !is_visible(it)).map(Some).collect();
    finalizers.extend(finalizers.is_empty().then_some(None));
    let explain = |finalizer: Option<String>| {
        let mut finding = Finding::new(
            Cause::Hidden { resources: resources.clone(), finalizer: finalizer.clone() },
            Vec::new(),
        );
        if let Some(finalizer) = finalizer {
            let related = resources
                .iter()
                .find(|it| distinctive(it).any(|word| finalizer.contains(&word)))
                .unwrap_or(first);
            let kind = facts.kinds().iter().find(|it| it.resource() == *related);
            add_controller(
                facts,
                &mut finding,
                &finalizer,
                &kind.map(|it| it.object(&id.name, "")).unwrap_or_default(),
            );
            let rule = kind.and_then(|kind| Rule::of_finalizer(&finalizer, &kind.kind, &kind.group));
            let destruction =
                rule.filter(|it| !it.destroys.is_empty()).map(|it| Destruction::Perhaps(it.destroys));
            finding.prices.extend(destruction.map(|it| Price::known(When::ControllerFinishes, it)));
        }
        finding.advise(Step::AskSomebody { namespace: id.clone(), may_see_some: false });
        Finding { holds: vec![id.clone()], ..finding }
    };
    finalizers.into_iter().map(explain).collect()
}

/// A namespace in which no object was found.
pub(super) fn without_contents(end: &End<'_>) -> Vec<Finding> {
    let End { facts, group, sample, holders } = end;
    let Some(id) = group.objects.first().filter(|_| are_emptying(group)) else { return Vec::new() };
    let mut finding = end.finding(Cause::Finalizer(NAMESPACE_FINALIZER.into()));
    add_controller(facts, &mut finding, NAMESPACE_FINALIZER, id);
    let is_failure = |it: &&Value| it["status"] == "True" && it.text("type").ends_with("Failure");
    let failed = sample.iter().find_map(|namespace| {
        Some((namespace, namespace.items("status.conditions").iter().find(is_failure)?))
    });
    let is_long = facts.is_older(finding.since_s, LASTING_S);
    if let Some((namespace, failure)) = failed {
        add_failure(facts, &mut finding, namespace, failure);
        // If all APIs answer now, the condition is only out of date.
        let is_current = failure["type"] != "NamespaceDeletionDiscoveryFailure" || !holders.broken.is_empty();
        if is_current && facts.is_older(failure.time_s("lastTransitionTime"), LASTING_S) {
            finding.outlook = Outlook::Stuck;
        }
    } else {
        finding.quote_signs(facts, sample);
        if !holders.forbidden.is_empty() {
            finding.advise(Step::AskSomebody { namespace: id.clone(), may_see_some: true });
        } else if finding.steps.is_empty() && !is_long && holders.broken.is_empty() {
            finding.advise(Step::WaitForNamespaceController);
        }
    }
    if is_long && holders.forbidden.is_empty() {
        finding.advise(Step::ReadControllerManagerLog);
        if holders.is_complete {
            finding.advise(Step::Finalize);
        }
    }
    vec![finding]
}

/// Adds an error of the namespace controller, which is about `object`.
pub(super) fn add_failure(facts: &Facts, finding: &mut Finding, object: &Value, condition: &Value) {
    finding.note(Evidence::Error(one_line(condition.text("message"))));
    if !super::admission::advise(facts, finding, object, condition.text("message")) {
        finding.advise(Step::CorrectNamespaceError);
    }
}

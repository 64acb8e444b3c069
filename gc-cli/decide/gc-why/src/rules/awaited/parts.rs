//! The objects that a terminating object names or owns, and those that its finalizer is known to wait for.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId, is_built_in};
use gc_claims::{Snapshot, VolumeClaim};
use serde_json::Value;

use crate::case::{Case, Trail};
use crate::facts::{Answer, Facts, Question};
use crate::finding::{Evidence, State, Task};
use crate::signs::references::is_remote;
use crate::vendors::{Habit, known, users_of};

/// The number of objects that are read from a list of references.
const REFERENCES_MAX: usize = 30;

pub(crate) fn terminating_parts(case: &Case<'_>, object: &Value, trail: &mut Trail) {
    let mut parts = parts(case.facts, object);
    trail.unfollowed.extend(parts.split_off(parts.len().min(REFERENCES_MAX)));
    let parts = parts.into_iter().filter_map(|it| case.facts.read(&it).ok());
    parts.filter(|it| it.is_terminating()).for_each(|it| trail.add(it));
}

fn parts(facts: &Facts, object: &Value) -> Vec<ObjectId> {
    if is_remote(object) {
        return Vec::new();
    }
    let lists = known!(Habit::Parts(path) => object.at(path));
    let mut references: Vec<&Value> =
        lists.flat_map(|it| it.as_array().map_or(std::slice::from_ref(it), Vec::as_slice)).collect();
    references.sort_by_key(|it| !it.text("health.message").contains("deletion"));
    let resolve = |reference: &Value| {
        let groups = [
            gc_graph::group_of(reference.text("apiVersion")),
            reference.text("apiGroup"),
            reference.text("group"),
        ];
        let group = groups.into_iter().find(|it| !it.is_empty()).unwrap_or_default();
        let kind =
            facts.kinds().iter().find(|it| it.group == group && reference["kind"] == it.kind.as_str())?;
        let namespace =
            Some(reference.text("namespace")).filter(|it| !it.is_empty()).unwrap_or(object.namespace());
        Some(kind.object(namespace, reference.text("name")))
    };
    let named = known!(Habit::Part { path, api_version, kind } => ObjectId::new(api_version, kind, "", object.text(path), ""));
    references.into_iter().filter_map(resolve).chain(named.filter(|it| !it.name.is_empty())).collect()
}

pub(crate) fn known_users(case: &Case<'_>, object: &Value, trail: &mut Trail) {
    let id = ObjectId::of(object);
    let Some(kept) = users_of(&id.kind, case.finalizer) else { return };
    let resource = format!("{}{}", kept.resource, if kept.resource.ends_with('.') { id.group() } else { "" });
    let names = |user: &&Value| {
        user.text(kept.path) == id.name
            || user.items(kept.path).iter().any(|it| it["name"] == id.name.as_str())
    };
    // A source is in use only until its copy is ready.
    let is_copied = |user: &Value| {
        case.finalizer.contains("as-source")
            && (Snapshot::new(user).is_ready() || VolumeClaim::new(user).is_bound())
    };
    let Ok(all) = case.facts.list(&resource, &id.namespace) else { return };
    // The users of a namespaced object can be in other namespaces too.
    if id.namespace.is_empty() && !all.iter().any(|it| names(&it)) {
        trail.notes.push(Evidence::NoUsers { resource, object: id.clone() });
    }
    for user in all.iter().filter(names).filter(|it| !is_copied(it)) {
        let is_proxy = known!(Habit::Proxy(it) => *it).any(|it| user.text("kind").ends_with(it));
        trail.add(is_proxy.then(|| case.facts.controlling_owner(user)).flatten().unwrap_or(user));
    }
}

/// The dependents that are terminating, and those that were created to clean up. This needs many lists.
pub(crate) fn dependents(case: &Case<'_>, object: &Value, trail: &mut Trail) {
    let (facts, id) = (case.facts, ObjectId::of(object));
    if trail.awaited().next().is_some()
        || case.controller.state().is_down()
        || (case.controller.state() != State::Healthy && !case.controller.may_have_workload())
        || is_built_in(id.group())
    {
        return;
    }
    let Some(Answer::Dependents(dependents)) = facts.ask_last(Question::Dependents(id)) else { return };
    for (dependent, is_terminating) in dependents {
        if *is_terminating {
            trail.terminating.push(dependent.clone());
        } else if dependent.is("batch", "Job")
            && let Ok(job) = facts.read(dependent)
            && object.deleted_s() <= job.created_s()
        {
            trail.findings.extend(super::tasks::explain(facts, job, Task::CleanUp));
        }
    }
}

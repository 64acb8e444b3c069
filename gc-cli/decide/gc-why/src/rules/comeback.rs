//! Who creates an object again if it is deleted.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use crate::facts::Facts;
use crate::finding::{Cause, Comeback, Evidence, Finding};
use crate::signs::events;
use crate::signs::writers::is_tool;
use crate::time::LASTING_S;
use crate::vendors::{Habit, known};

/// The topmost of the controlling owners above `object` that is not being deleted. A finished Job creates no pods.
pub(super) fn recreator<'a>(facts: &'a Facts, object: &Value) -> Option<&'a Value> {
    const DEPTH_MAX: usize = 5;
    let is_active = |owner: &&Value| {
        let is_finished = owner["kind"] == "Job"
            && ["Complete", "Failed"].iter().any(|it| owner.condition(it)["status"] == "True");
        // An earlier ReplicaSet of a Deployment has no replicas.
        !owner.is_terminating() && !is_finished && owner.at("spec.replicas") != 0
    };
    // A CronJob does not create an earlier Job again.
    let above = |object: &Value| {
        facts.controlling_owner(object).filter(is_active).filter(|it| it["kind"] != "CronJob")
    };
    let is_old = object["kind"] == "ReplicaSet" && object.at("spec.replicas") == 0;
    std::iter::successors(above(object).filter(|_| !is_old), |it| above(it)).take(DEPTH_MAX).last()
}

/// Says why the object comes back after a deletion.
pub(super) fn comeback(facts: &Facts, id: &ObjectId, note: &mut Finding) -> Option<Finding> {
    let object = (note.cause == Cause::About).then(|| facts.read(id).ok())??;
    let is_deleted = object.is_terminating();
    if !is_deleted && facts.closed_namespace(&id.namespace).is_some() {
        return None;
    }
    let owner =
        recreator(facts, object).map(|it| (it, false)).or_else(|| Some((installer(facts, object)?, true)));
    let is_static =
        !is_deleted && !object.annotation("kubernetes.io/config.mirror").unwrap_or_default().is_empty();
    note.note(Evidence::ComesBack(match owner {
        Some((node, _)) if is_static => Comeback::StaticPod(ObjectId::of(node)),
        Some((owner, is_installer)) => {
            Comeback::Owner { owner: ObjectId::of(owner), is_installer, is_deleted }
        }
        None if object.controller().is_some() => return None,
        None => deployer(object).or_else(|| replacement(facts, object))?,
    }));
    None
}

/// The object that has installed `object`. No owner reference connects the two.
fn installer<'a>(facts: &'a Facts, object: &Value) -> Option<&'a Value> {
    let id = ObjectId::of(object);
    let mut all =
        known!(Habit::InstalledBy { group, kind, resource, path } => (id.is(group, kind), resource, path));
    let (_, resource, path) = all.find(|(is_it, ..)| *is_it)?;
    facts
        .list(resource, &id.namespace)
        .ok()?
        .iter()
        .find(|it| !it.is_terminating() && it.text(path) == id.name)
}

fn deployer(object: &Value) -> Option<Comeback> {
    let deployed = known!(Habit::DeployedBy(source) => source).find_map(|source| {
        let value =
            [object.annotation(source.key).unwrap_or_default(), object.label(source.key).unwrap_or_default()]
                .into_iter()
                .find(|it| !it.is_empty())?;
        Some(Comeback::Deployed(source, value.split(':').next()?.into()))
    });
    let is_addon = ["Reconcile", "EnsureExists"]
        .contains(&object.label("addonmanager.kubernetes.io/mode").unwrap_or_default());
    deployed.or(is_addon.then_some(Comeback::AddOn))
}

/// An object that seems to survive its deletion is often a new one.
fn replacement(facts: &Facts, object: &Value) -> Option<Comeback> {
    let created_s = object.created_s().filter(|it| facts.since(*it) < LASTING_S)?;
    // The times have whole seconds, and a controller often writes in the second in which a user has created the object.
    let managers = object.managers().iter();
    let first = managers.min_by_key(|it| (it.time_s("time"), !is_tool(it.text("manager"))))?;
    let manager = Some(first.text("manager")).filter(|it| !is_tool(it) && !object.is_terminating())?;
    let id = ObjectId::of(object);
    let of_name =
        events::about(facts, &ObjectId::new(&id.api_version, &id.kind, &id.namespace, &id.name, ""));
    let had_predecessor =
        of_name.iter().any(|it| !["", &id.uid, &id.name].contains(&it.text("involvedObject.uid")));
    had_predecessor.then(|| Comeback::Replaced { manager: manager.into(), created_s })
}

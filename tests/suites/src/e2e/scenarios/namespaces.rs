//! Namespace deletion.

use gc_client::Propagation;
use serde_json::Value;

use crate::e2e::scenarios::chains::unschedulable_pod;
use crate::e2e::world::{HOLD, World};
use crate::support::collector::Duty;
use crate::support::failure::{Failure, Result};
use crate::support::kinds::{self, simple_definition};
use crate::support::poll::Poll;

const GROUP: &str = "gc-e2e-namespaces.example";

/// When a namespace is deleted, its Pods must be gone before other objects are deleted. Objects with finalizers block
/// the namespace's deletion, and the namespace's conditions must report them.
pub fn contents(world: &mut World<'_>) -> Result<()> {
    let widgets = kinds::namespaced(GROUP, "v1", "widgets", "Widget");
    world.define(&widgets, &simple_definition(&widgets))?;
    world.start_collector_with(|settings| settings.duty = Duty::Namespaces)?;
    let name = world.second_namespace()?;
    let pod =
        world.object(&kinds::pod(), "held").in_namespace(&name).body(unschedulable_pod()).held().create()?;
    let config_map = world.config_map("plain").in_namespace(&name).create()?;
    let widget = world.object(&widgets, "held").in_namespace(&name).held().create()?;
    let path = kinds::namespace().path("", &name);
    world.api().delete(&path, Propagation::Background)?;
    has_condition(world, &name, "NamespaceContentRemaining", "pods. has 1 resource instances")?;
    has_condition(world, &name, "NamespaceFinalizersRemaining", &format!("{HOLD} in 1 resource instances"))?;
    for object in [&config_map, &widget] {
        if object.state(world.api())?.is_none_or(|state| state.being_deleted) {
            return Err(Failure::new(format!("{object} was deleted before the Pods were gone")));
        }
    }
    world.release(&pod)?;
    world.all_gone(&[&pod, &config_map])?;
    let remaining = format!("widgets.{GROUP} has 1 resource instances");
    has_condition(world, &name, "NamespaceContentRemaining", &remaining)?;
    world.release(&widget)?;
    world.eventually(&format!("namespace {name} is deleted"), |api| api.is_gone(&path))?;
    // Objects in a new namespace with the same name must not be deleted.
    world.api().create_namespace(&name)?;
    let new = world.config_map("plain").in_namespace(&name).create()?;
    world.all_stay(&[&new])?;
    world.api().undefine(&widgets)
}

fn has_condition(world: &mut World<'_>, name: &str, kind: &str, message: &str) -> Result<()> {
    let path = kinds::namespace().path("", name);
    world.eventually(&format!("namespace {name} has the condition {kind}: {message}"), |api| {
        let status = api.get(&path)?.unwrap_or_default()["status"].take();
        let conditions = status["conditions"].as_array().map(Vec::as_slice).unwrap_or_default();
        let is_it = |it: &&Value| it["type"] == kind && it["status"] == "True";
        let text = conditions.iter().find(is_it).and_then(|it| it["message"].as_str());
        let is_there = text.is_some_and(|text| text.contains(message)) && conditions.len() == 5;
        Ok(if is_there { Poll::Done(()) } else { Poll::NotYet(status.to_string()) })
    })
}

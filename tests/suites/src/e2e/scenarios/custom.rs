//! Custom resources whose definitions are created and deleted while the collector runs.

use std::time::Duration;

use gc_client::{ApiResource, Propagation};
use serde_json::json;

use crate::e2e::scenarios::survival::owned_by;
use crate::e2e::world::World;
use crate::support::failure::Result;
use crate::support::interrupt::sleep;
use crate::support::kinds::{self, simple_definition};
use crate::support::poll::Poll;

const GROUP: &str = "gc-e2e.example";

/// Custom resources are collected after their CRD is created, and again after the CRD is deleted and recreated.
pub fn comes_and_goes(world: &mut World<'_>) -> Result<()> {
    let widgets = kinds::namespaced(GROUP, "v1", "widgets", "Widget");
    for _ in 0..2 {
        world.define(&widgets, &simple_definition(&widgets))?;
        owner_and_dependent(world, &widgets)?;
        references_are_patched(world, &widgets)?;
        world.api().undefine(&widgets)?;
    }
    Ok(())
}

/// Deleting a CRD deletes all its objects. Their dependents must still be collected after the owners' kind has
/// disappeared from discovery.
pub fn definition_is_deleted(world: &mut World<'_>) -> Result<()> {
    // The cascade has to outlast the definition. Outside the rig, each deletion takes longer.
    let dependents = if world.cluster().as_rig().is_ok() { 300 } else { 100 };
    let widgets = kinds::namespaced("gc-e2e-deleted.example", "v1", "widgets", "Widget");
    world.start_slow_collector()?;
    world.define(&widgets, &simple_definition(&widgets))?;
    let owner = world.object(&widgets, "owner").create()?;
    for number in 0..dependents {
        world.config_map(&format!("child-{number}")).owner(&owner).create()?;
    }
    world.api().undefine(&widgets)?;
    // A slow cluster needs minutes, so each deletion renews the deadline.
    let mut left = dependents;
    while 0 < left {
        left = world.eventually("another dependent is gone", |api| {
            // Frequent lists would take the capacity of a small cluster from the collector.
            sleep(Duration::from_secs(1))?;
            let now = owned_by(api, &owner)?;
            Ok(if now < left { Poll::Done(now) } else { Poll::NotYet(format!("{now} are left")) })
        })?;
    }
    Ok(())
}

fn owner_and_dependent(world: &mut World<'_>, widgets: &ApiResource) -> Result<()> {
    let owner = world.object(widgets, "owner").create()?;
    let child = world.config_map("child").blocking_owner(&owner).create()?;
    world.catch_up(widgets, json!({}))?;
    world.all_stay(&[&owner, &child])?;
    world.delete(&owner, Propagation::Foreground)?;
    world.all_gone(&[&owner, &child])?;

    let owner = world.config_map("owner").create()?;
    let child = world.object(widgets, "child").owner(&owner).create()?;
    let grandchild = world.object(widgets, "grandchild").owner(&child).create()?;
    world.delete(&owner, Propagation::Background)?;
    world.all_gone(&[&owner, &child, &grandchild])
}

fn references_are_patched(world: &mut World<'_>, widgets: &ApiResource) -> Result<()> {
    let going = world.config_map("going").create()?;
    let orphaning = world.object(widgets, "orphaning").create()?;
    let staying = world.object(widgets, "staying").create()?;
    let child = world.object(widgets, "child-of-three");
    let child = child.owner(&going).blocking_owner(&orphaning).owner(&staying).create()?;
    world.delete(&going, Propagation::Background)?;
    world.becomes(&child, "has two owners left", |state| state.is_owned_by(&[&orphaning, &staying]))?;
    world.delete(&orphaning, Propagation::Orphan)?;
    world.all_gone(&[&going, &orphaning])?;
    world.becomes(&child, "has one owner left", |state| state.is_owned_by(&[&staying]))?;
    world.delete(&staying, Propagation::Background)?;
    world.all_gone(&[&staying, &child])
}

//! Which owner references protect an object from garbage collection.

use std::thread;
use std::time::Duration;

use gc_client::Propagation;

use crate::e2e::world::World;
use crate::support::failure::{Result, ensure};
use crate::support::kinds;

const RETRIES: &str = "workqueue_retries_total";
const ATTEMPT_TO_DELETE: &str = "name=\"garbage_collector_attempt_to_delete\"";

/// A namespaced owner protects a dependent from deletion only if both are in the same namespace.
pub fn owner_in_another_namespace(world: &mut World<'_>) -> Result<()> {
    let second = world.second_namespace()?;
    let owner = world.config_map("owner").in_namespace(&second).create()?;
    let neighbour = world.config_map("neighbour").in_namespace(&second).owner(&owner).create()?;
    // The finalizer keeps the dependent in existence until the test has found its warning Event.
    let stranger = world.config_map("stranger").owner(&owner).held().create()?;
    world.event(&stranger, "OwnerRefInvalidNamespace")?;
    world.becomes(&stranger, "is being deleted", |state| state.being_deleted)?;
    world.release(&stranger)?;
    world.all_gone(&[&stranger])?;
    world.all_stay(&[&owner, &neighbour])
}

/// The owner is deleted and recreated under the same name. Only the dependents of the old owner are garbage.
pub fn owner_replaced(world: &mut World<'_>) -> Result<()> {
    let old = world.config_map("owner").create()?;
    // The finalizer keeps `child_of_old` in existence until the new owner has been created.
    let child_of_old = world.config_map("child-of-old").owner(&old).held().create()?;
    world.delete(&old, Propagation::Background)?;
    let new = world.config_map("owner").create()?;
    let child_of_new = world.config_map("child-of-new").owner(&new).create()?;
    world.becomes(&child_of_old, "is being deleted", |state| state.being_deleted)?;
    world.release(&child_of_old)?;
    let late_child_of_old = world.config_map("late-child-of-old").owner(&old).create()?;
    world.all_gone(&[&old, &child_of_old, &late_child_of_old])?;
    world.all_stay(&[&new, &child_of_new])
}

/// A cluster-scoped object references a namespaced owner, which is invalid. The collector must not delete the object,
/// even after the owner is deleted, and must not retry it in a loop.
pub fn cluster_scoped_dependent(world: &mut World<'_>) -> Result<()> {
    let owner = world.config_map("owner").create()?;
    let child = world.object(&kinds::cluster_role(), "child").owner(&owner).create()?;
    world.event(&child, "OwnerRefInvalidNamespace")?;
    world.all_stay(&[&child])?;
    no_loop(world)?;
    world.delete(&owner, Propagation::Background)?;
    world.all_gone(&[&owner])?;
    world.all_stay(&[&child])?;
    no_loop(world)
}

/// Checks that the idle collector is not in a retry loop. The back-off starts at 5 ms and doubles, so a loop that has
/// just begun would retry nine times within `WINDOW`.
fn no_loop(world: &mut World<'_>) -> Result<()> {
    const WINDOW: Duration = Duration::from_millis(2_600);
    // Tolerate a few retries for unrelated objects in the cluster.
    const ALLOWED: f64 = 3.0;
    let before = world.metric(RETRIES, ATTEMPT_TO_DELETE)?;
    thread::sleep(WINDOW);
    let retries = world.metric(RETRIES, ATTEMPT_TO_DELETE)? - before;
    ensure(retries <= ALLOWED, || format!("{retries} retries within {WINDOW:?} in which nothing happened"))
}

/// A namespaced object may have a cluster-scoped owner.
pub fn namespaced_dependent(world: &mut World<'_>) -> Result<()> {
    let owner = world.object(&kinds::cluster_role(), "owner").create()?;
    let child = world.config_map("child").owner(&owner).create()?;
    world.all_stay(&[&child, &owner])?;
    world.delete(&owner, Propagation::Background)?;
    world.all_gone(&[&owner, &child])
}

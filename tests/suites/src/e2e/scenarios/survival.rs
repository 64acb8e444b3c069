//! Kills the collector in the middle of its work. A new collector process must complete that work.

use gc_client::Propagation;
use serde_json::Value;

use crate::e2e::object::{Object, State};
use crate::e2e::world::World;
use crate::support::api::Api;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::kinds;
use crate::support::poll::Poll;

/// The collector is killed while it orphans a thousand dependents. None of them may be deleted.
pub fn orphan_thousand(world: &mut World<'_>) -> Result<()> {
    const DEPENDENTS: usize = 1_000;
    let owner = world.config_map("owner").create()?;
    for number in 0..DEPENDENTS {
        world.config_map(&format!("child-{number}")).blocking_owner(&owner).create()?;
    }
    // With few workers, orphaning is slow enough that the collector can be killed halfway through.
    world.start_slow_collector()?;
    world.delete(&owner, Propagation::Orphan)?;
    world.eventually("some dependents have lost their owner", |api| {
        let owned = owned_by(api, &owner)?;
        Ok(if owned < DEPENDENTS - 50 { Poll::Done(()) } else { Poll::NotYet(format!("{owned} owned")) })
    })?;
    world.kill_collector();
    let owned = owned_by(world.api(), &owner)?;
    ensure(owned != 0, || "all dependents had lost their owner before the collector was killed".into())?;
    if owner.state(world.api())?.is_none() {
        return Err(Failure::new(format!("the owner is gone while {owned} dependents still name it")));
    }

    world.start_collector()?;
    world.all_gone(&[&owner])?;
    world.settle()?;
    let children = children(world.api(), world.namespace())?;
    let going = children.iter().filter(|state| state.being_deleted).count();
    let owned = children.iter().filter(|state| !state.owners.is_empty()).count();
    let there = children.len();
    ensure((there, going, owned) == (DEPENDENTS, 0, 0), || {
        format!("of {DEPENDENTS} dependents {there} are there, {going} going, {owned} owned")
    })
}

/// While no collector runs, both owners of a dependent are deleted, one with Background and the other with Orphan. The
/// dependent must survive and lose both references.
pub fn orphan_with_absent_owner(world: &mut World<'_>) -> Result<()> {
    let gone = world.config_map("gone").create()?;
    let orphaned = world.config_map("orphaned").create()?;
    let dependent = world.config_map("dependent").owner(&gone).owner(&orphaned).create()?;
    let many =
        (0..30).map(|i| world.config_map(&format!("gone-{i}")).create()).collect::<Result<Vec<_>, _>>()?;
    let shared = world.config_map("shared").owner(&orphaned);
    let shared = many.iter().fold(shared, |it, owner| it.owner(owner)).create()?;
    for owner in &many {
        world.delete(owner, Propagation::Background)?;
    }
    world.delete(&gone, Propagation::Background)?;
    world.delete(&orphaned, Propagation::Orphan)?;
    world.start_collector()?;
    world.all_gone(&[&orphaned])?;
    world.becomes(&dependent, "has no owner", |state| state.owners.is_empty())?;
    world.becomes(&shared, "has no owner", |state| state.owners.is_empty())?;
    world.all_stay(&[&dependent, &shared])
}

fn children(api: &Api, namespace: &str) -> Result<Vec<State>> {
    let is_child =
        |item: &&Value| item["metadata"]["name"].as_str().is_some_and(|name| name.starts_with("child-"));
    let config_maps = api.list(&kinds::config_map().path(namespace, ""))?;
    Ok(config_maps.iter().filter(is_child).map(State::of).collect())
}

pub fn owned_by(api: &Api, owner: &Object) -> Result<usize> {
    let children = children(api, &owner.namespace)?;
    Ok(children.iter().filter(|state| state.owners.contains(&owner.uid)).count())
}

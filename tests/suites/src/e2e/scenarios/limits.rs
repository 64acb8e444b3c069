//! Runs the collector with a limit on open files that is too low.

use gc_client::{ApiResource, Propagation};

use crate::e2e::world::World;
use crate::support::failure::Result;
use crate::support::kinds::{self, simple_definition};
use crate::support::poll::Poll;

const GROUP: &str = "gc-e2e-many.example";
/// The number of CRDs. Together with the built-in kinds, the collector has more than 300 kinds to watch.
const DEFINITIONS: usize = 260;

/// The collector must keep working with a limit of 256 open files. That is too few to watch all kinds, because each
/// watch needs its own connection.
pub fn few_open_files(world: &mut World<'_>) -> Result<()> {
    define_many(world)?;
    // The collector can raise a soft limit, so everything works.
    world.spawn_collector_with_ulimit("-Sn 256")?;
    world.wait_for_page("/readyz", "ok")?;
    collects(world, "soft")?;
    world.kill_collector();
    // The collector cannot raise a hard limit. It still collects the kinds that it can watch, and answers health
    // checks.
    world.spawn_collector_with_ulimit("-n 256")?;
    world.wait_for_page("/readyz", "this process may have only 256 open files")?;
    collects(world, "hard")?;
    world.wait_for_page("/livez", "ok")?;
    world.wait_for_page("/readyz", "this process may have only 256 open files")?;
    world.kill_collector();
    undefine_many(world)
}

fn collects(world: &mut World<'_>, name: &str) -> Result<()> {
    let owner = world.config_map(name).create()?;
    let child = world.config_map(&format!("{name}-child")).owner(&owner).create()?;
    world.delete(&owner, Propagation::Background)?;
    world.all_gone(&[&owner, &child])
}

/// Removes the definitions, so that they do not affect later scenarios.
fn undefine_many(world: &mut World<'_>) -> Result<()> {
    for number in 0..DEFINITIONS {
        world.api().delete(&kinds::definition_path(&resource(number)), Propagation::Background)?;
    }
    world.eventually("no definition is served", |api| {
        let groups = api.get("/apis")?.unwrap_or_default().to_string();
        Ok(if groups.contains(GROUP) { Poll::NotYet(format!("{GROUP} is")) } else { Poll::Done(()) })
    })
}

fn define_many(world: &mut World<'_>) -> Result<()> {
    for number in 0..DEFINITIONS {
        world.remove_at_the_end(kinds::definition_path(&resource(number)));
        world.api().create_definition(&simple_definition(&resource(number)))?;
    }
    world.eventually("all definitions are served", |api| {
        let served = api.get(&format!("/apis/{GROUP}/v1")).ok().flatten().unwrap_or_default();
        let count = served["resources"].as_array().map_or(0, Vec::len);
        Ok(if count < DEFINITIONS { Poll::NotYet(format!("{count} are")) } else { Poll::Done(()) })
    })
}

fn resource(number: usize) -> ApiResource {
    kinds::namespaced(GROUP, "v1", &format!("kinds{number}"), &format!("Kind{number}"))
}

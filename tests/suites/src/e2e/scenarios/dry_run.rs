//! A dry run announces deletions and changes nothing (R4).

use gc_client::Propagation;

use crate::e2e::world::{DEADLINE, World};
use crate::support::failure::Result;

pub fn changes_nothing(world: &mut World<'_>) -> Result<()> {
    let owner = world.config_map("owner").create()?;
    let child = world.config_map("child").owner(&owner).create()?;
    let instance = world.start_dry_run()?;
    world.delete(&owner, Propagation::Background)?;
    world.wait_for_instance_page(&instance, &format!("/debug/journal?uid={}", child.uid), "wouldDelete")?;
    instance.terminate(DEADLINE)?;
    world.exist(&[&child])?;
    world.start_collector()?;
    world.all_gone(&[&child])
}

//! A dry run announces deletions and changes nothing (R4).

use crate::api::Policy;
use crate::e2e::world::{DEADLINE, World};
use crate::failure::Failure;
use crate::poll::Poll;

pub fn changes_nothing(world: &mut World<'_>) -> Result<(), Failure> {
    let owner = world.config_map("owner").create()?;
    let child = world.config_map("child").owner(&owner).create()?;
    let instance = world.start_dry_run()?;
    world.delete(&owner, Policy::Background)?;
    world.eventually("the journal announces the deletion", |_| {
        let journal = instance.page(&format!("/debug/journal?uid={}", child.uid))?;
        Ok(if journal.contains("wouldDelete") { Poll::Done(()) } else { Poll::NotYet(journal) })
    })?;
    instance.terminate(DEADLINE)?;
    world.exist(&[&child])?;
    world.start_collector()?;
    world.all_gone(&[&child])
}

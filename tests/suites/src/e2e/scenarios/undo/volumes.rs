//! The trash's volumes, beside the real volume controller and a provisioner whose disks go.

use super::lab::Lab;
use super::trash::start;
use crate::e2e::world::World;
use crate::support::cargo::build_daemon;
use crate::support::failure::Result;

pub fn volumes(world: &mut World<'_>) -> Result<()> {
    let daemon = world.flags().suite.daemon.clone().map_or_else(build_daemon, Ok)?;
    let lab = Lab::start(
        world.flags(),
        concat!(
            include_str!("account.sh"),
            include_str!("volumes.sh"),
            include_str!("reuse.sh"),
            include_str!("tenant.sh"),
            include_str!("handover.sh")
        ),
    )?;
    lab.run(&["trash_account", "key", "legacy--before"])?;

    let instance = start(&lab, &daemon, "first", "1h")?;
    lab.run(&["no_policy"])?;
    lab.run(&[
        "restored",
        "handed_over_with_trash",
        "handed_over_from_trash",
        "reused",
        "retained_directory",
        "with_the_trash",
        "moved",
        "retained_in_trash",
        "exempt",
        "deleted_first",
        "deleted_together",
        "backup",
        "lost_claim",
        "manifest",
        "not_restored",
        "made_again",
        "three_deletions",
        "legacy--upgraded",
        "deleted_in_trash--before",
        "stopped--before",
        "turned_off--before",
        "uninstalled--before",
    ])?;
    drop(instance);
    lab.run(&["stopped--during", "marked_blindly--before"])?;

    let instance = start(&lab, &daemon, "first", "6s")?;
    lab.run(&[
        "stopped--after",
        "expiry",
        "shared_disk",
        "for_good",
        "marked_blindly--upgraded",
        "deleted_in_trash--after",
    ])?;
    drop(instance);
    let instance = start(&lab, &daemon, "first", "0")?;
    lab.run(&["turned_off--after", "legacy--turned_off"])?;
    drop(instance);
    lab.run(&["uninstalled--after"])?;
    lab.run(&["marked_blindly--uninstalled"])
}

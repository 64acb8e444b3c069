//! Restarts the node, and with it the API server and gc-daemon's static pod.

use gc_client::Propagation;

use crate::e2e::image::docker;
use crate::e2e::scenarios::node::install::{Installation, holder};
use crate::e2e::scenarios::node::site::Site;
use crate::e2e::world::World;
use crate::support::failure::{Result, ensure};
use crate::support::poll::Poll;
use crate::support::process::output;

/// A deletion that began before the restart must finish, a new one must work, and all other objects must stay.
pub fn collection_resumes(world: &mut World<'_>) -> Result<()> {
    let waiting = world.config_map("waiting").create()?;
    let held = world.config_map("held").blocking_owner(&waiting).held().create()?;
    let later = world.config_map("later").create()?;
    let later_child = world.config_map("later-child").owner(&later).create()?;
    let kept = world.config_map("kept").create()?;
    let kept_child = world.config_map("kept-child").owner(&kept).create()?;
    let site = Site::new(world)?;
    let installation = Installation::static_pod(&site)?;
    world.delete(&waiting, Propagation::Foreground)?;
    site.eventually(&format!("{held} is being deleted"), || {
        let is_deleted = site.read(&held)?["metadata"]["deletionTimestamp"].is_string();
        Ok(Poll::done_if_ok(ensure(is_deleted, || "it is not".into())))
    })?;

    let previous = holder(&site)?;
    output("docker restart", docker(&["restart", &site.node]))?;
    site.cluster.wait_until_ready()?;
    installation.wait_for_leader(&previous)?;

    world.delete(&later, Propagation::Background)?;
    site.gone(&later_child)?;
    site.read(&waiting)?;
    world.release(&held)?;
    site.gone(&waiting)?;
    world.exist(&[&kept, &kept_child])?;
    installation.remove()
}

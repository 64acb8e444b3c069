//! Scenarios that need a kubelet. The collector is gc-daemon's image on kind's node, installed as in docs/node.md.

mod install;
mod restart;
mod site;
mod volumes;
mod workloads;

use crate::e2e::scenario::{Scenario, own};
use crate::e2e::world::World;
use crate::support::failure::Result;
use install::Installation;
use site::Site;

const PROGRAMS: &[&str] = &["docker", "kubectl"];

pub const SCENARIOS: &[Scenario] = &[
    own("node_static_pod", static_pod).only_in_kind().runs(PROGRAMS).not_for_reference(),
    own("node_chart", chart).only_in_kind().runs(&["docker", "kubectl", "helm"]).not_for_reference(),
    own("node_keeps_volumes", volumes::come_back).only_in_kind().runs(PROGRAMS).not_for_reference(),
    // Runs last, because the controllers need some time after a restart.
    own("node_restart", restart::collection_resumes).only_in_kind().runs(PROGRAMS).not_for_reference(),
];

fn static_pod(world: &mut World<'_>) -> Result<()> {
    let site = Site::new(world)?;
    let installation = Installation::static_pod(&site)?;
    workloads::delete_with_each_policy(&site)?;
    installation.remove()
}

fn chart(world: &mut World<'_>) -> Result<()> {
    let site = Site::new(world)?;
    let installation = Installation::chart(&site)?;
    workloads::delete_with_each_policy(&site)?;
    installation.remove()
}

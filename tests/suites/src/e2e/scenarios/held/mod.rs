//! The hour after the owner of a database's claims was deleted: what the operator reads, and what can be saved.

mod builds;
mod incidents;
mod observer;
mod replacement;
mod site;

use super::observer::OWN_SERVER;
use crate::e2e::scenario::{Scenario, own};

pub const SCENARIOS: &[Scenario] = &[
    own("held_as_replacement", replacement::replay).only_on_rig(OWN_SERVER).not_for_reference(),
    own("held_as_observer", observer::replay).only_on_rig(OWN_SERVER).not_for_reference(),
    own("held_data", incidents::replay).only_on_rig(OWN_SERVER).not_for_reference(),
    own("held_among_builds", builds::replay).only_on_rig(OWN_SERVER).not_for_reference(),
];

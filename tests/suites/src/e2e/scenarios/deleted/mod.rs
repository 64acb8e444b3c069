//! `kubectl gc deleted` after a pruned namespace and a dropped definition, and for claims and volumes.

mod accidents;
mod lab;
mod volumes;

use crate::e2e::scenario::{Scenario, own};

const OWN_SERVER: &str = "it starts another API server, and reads its audit log";

pub const SCENARIOS: &[Scenario] = &[
    own("deleted_as_replacement", accidents::as_replacement).only_on_rig(OWN_SERVER).not_for_reference(),
    own("deleted_as_observer", accidents::as_observer).only_on_rig(OWN_SERVER).not_for_reference(),
    own("deleted_volumes", volumes::are_reported).only_on_rig(OWN_SERVER).not_for_reference(),
];

//! Checks that the API server accepts the manifests in `deploy/`. No workload controller runs, so no Pods start.

use std::fs;

use crate::e2e::world::World;
use crate::support::dirs;
use crate::support::failure::{Doing, Result};

pub fn are_accepted(world: &mut World<'_>) -> Result<()> {
    let directory = dirs::workspace().join("deploy");
    let files = fs::read_dir(&directory).doing(|| format!("cannot read {}", directory.display()))?;
    for file in files.filter_map(|entry| Some(entry.ok()?.path())) {
        if file.extension().is_none_or(|extension| extension != "yaml") {
            continue;
        }
        let manifests = fs::read_to_string(&file).doing(|| format!("cannot read {}", file.display()))?;
        world.create_manifests(&manifests).map_err(|failure| failure.context(file.display()))?;
    }
    Ok(())
}

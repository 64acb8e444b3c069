//! Dangerous or mistaken flags.

use crate::e2e::world::World;
use crate::support::collector::Duty;
use crate::support::dirs::RunDir;
use crate::support::failure::{Failure, Result};
use crate::support::kinds;
use crate::support::poll::Poll;

/// A dangerous TTL profile: it treats each active namespace as a finished job with a TTL of 0.
const NAMESPACES_EXPIRE: &str = "
profiles:
- version: v1
  resource: namespaces
  finished: { phase: status.phase, success: [Active], time: metadata.creationTimestamp }
  ttl: { seconds: 0 }
";

/// T7: gc-daemon must not start with a TTL profile that would delete all namespaces.
pub fn ttl_for_namespaces(world: &mut World<'_>) -> Result<()> {
    let dir = RunDir::new("gc-e2e-input")?;
    let config = dir.write("namespaces.yaml", NAMESPACES_EXPIRE)?;
    match world.start_collector_with(|settings| settings.duty = Duty::Both(Some(config))) {
        Err(failure) if failure.to_string().contains("--ttl-allowed-resources") => Ok(()),
        Err(failure) => Err(failure),
        Ok(()) => Err(Failure::new("gc-daemon has started with a TTL for namespaces")),
    }
}

/// S1, R9: a resource in `--gc-ignored-resources` is misspelled. The log must suggest the correct name, and must report
/// the deletion of an object that the user meant to ignore.
pub fn misspelled_resource(world: &mut World<'_>) -> Result<()> {
    let collector = world.start_instance(&["--gc-ignored-resources", "configmap", "-v", "0"])?;
    let garbage = world.garbage(&kinds::config_map(), "garbage").create()?;
    let deletion = format!("deleted configmaps {}/{}", garbage.namespace, garbage.name);
    world.eventually("the log has a warning and the deletion", |_| {
        let log = collector.process.whole_log();
        let is_logged = log.contains("did you mean configmaps?") && log.contains(&deletion);
        Ok(if is_logged { Poll::Done(()) } else { Poll::NotYet(collector.process.log_tail()) })
    })
}

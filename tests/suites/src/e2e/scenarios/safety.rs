//! Rules that must hold during the whole run.

use gc_client::Propagation;

use crate::e2e::scenarios::chains::Chain;
use crate::e2e::scenarios::ttl;
use crate::e2e::world::World;
use crate::support::failure::{Result, ensure};
use crate::support::ttl_kinds::TtlKind;

/// Every DELETE must have UID and resourceVersion preconditions, or it could hit an object that was replaced or changed
/// after the check (D11). The audit log contains all DELETE requests, even if the server refused them.
pub fn every_delete_is_conditional(world: &mut World<'_>) -> Result<()> {
    // Cause some deletions, so that there is something to check even if this scenario runs alone.
    world.start_collector()?;
    for (policy, name) in [(Propagation::Background, "background"), (Propagation::Foreground, "foreground")] {
        let chain = Chain::create(world, name)?;
        chain.collect(world, policy)?;
    }
    // Also cover a deletion by the TTL controller.
    ttl::expires(world, &TtlKind::batch(), "job")?;
    let audit = world.audit()?;
    audit.check_preconditions()?;
    let deletes = audit.deletes.len();
    // The collector has deleted two ReplicaSets, two Pods and the Job. Earlier scenarios add more deletions.
    ensure(deletes >= 5, || format!("only {deletes} deletions in the audit log"))
}

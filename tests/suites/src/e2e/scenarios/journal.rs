//! The journal, which records why an object was deleted (R5b).

use gc_client::Propagation;
use serde_json::Value;

use crate::e2e::scenarios::chains::Chain;
use crate::e2e::world::World;
use crate::support::failure::{Doing, Failure, Result, ensure};
use crate::support::json::ValueExt;

/// The audit ID links a journal entry with the API server's audit log, in both directions.
pub fn matches_the_audit_log(world: &mut World<'_>) -> Result<()> {
    let chain = Chain::create(world, "chain")?;
    chain.collect(world, Propagation::Background)?;

    let entry = find(world, &format!("uid={}", chain.pod.uid))?;
    let causes = entry["causes"].elements().map(|cause| &cause["uid"]);
    if causes.ne([&chain.replica_set.uid, &chain.deployment.uid]) {
        return Err(Failure::new(format!("the journal has other causes: {entry}")));
    }
    let id = entry["auditId"].text().to_owned();
    let audit = world.audit()?;
    let logged: Vec<_> = audit.deletes.iter().filter(|delete| delete.id == id).collect();
    match logged[..] {
        [delete] if delete.name == chain.pod.name && delete.namespace == chain.pod.namespace => {}
        _ => return Err(Failure::new(format!("{} deletions have the ID {id:?}", logged.len()))),
    }
    let found = find(world, &format!("auditID={id}"))?;
    ensure(found == entry, || format!("{id} leads to {found}"))
}

/// Waits until a journal entry that matches `query` records that its object is gone. Returns the newest matching entry.
fn find(world: &mut World<'_>, query: &str) -> Result<Value> {
    let path = format!("/debug/journal?{query}");
    let page = world.wait_for_page(&path, "\"gone\": \"2")?;
    let entries: Vec<Value> = serde_json::from_str(&page).doing(|| format!("{path}: {page}"))?;
    entries.into_iter().next().ok_or_else(|| Failure::new(format!("{path} finds nothing")))
}

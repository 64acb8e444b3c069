//! Lets the server check requests as dry runs, so that no stage begins if a later one is forbidden.

use std::collections::BTreeMap;

use gc_api::ServedBy;
use gc_client::{ApiResource, Error};
use gc_uninstall::{Plan, StageKind};

use super::Flags;
use super::object::{self, Object};
use super::send::send;
use crate::cluster::{Cluster, ClusterView};
use crate::driver::{Rehearsal, Sender};
use crate::output::failure::Failure;
use crate::output::report::Report;

/// How many objects of one resource in one namespace are checked in a stage, besides the emptied ones.
const SAMPLES_MAX: usize = 20;

/// Fails if the server denies a request of a later stage. With `--dry-run=server`, all requests are checked.
pub(super) fn rehearse(
    cluster: &ClusterView,
    sender: &Sender,
    plan: &Plan,
    flags: &Flags,
    which: Rehearsal,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let checks_all = which == Rehearsal::All;
    let mut are_webhooks_deleted = false;
    for (number, stage) in plan.stages.iter().enumerate() {
        let tolerates = |object: &Object, error: &Error| {
            0 < number && !plan.emptied.contains(&object.uid) && may_pass_later(error, are_webhooks_deleted)
        };
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for batch in stage.batches.iter().filter(|_| checks_all || 0 < number) {
            let mut requests = object::requests(cluster, batch, flags.kubectl.grace_period_s());
            requests.retain(|(Object { uid, target }, _)| {
                let count = counts.entry(target.resource.path(&target.namespace, "")).or_default();
                *count += 1;
                (checks_all || *count <= SAMPLES_MAX || plan.emptied.contains(uid))
                    && honors_dry_runs(cluster, &target.resource)
            });
            send(cluster, sender, &requests, &tolerates, out)?;
        }
        are_webhooks_deleted |= stage.kind == StageKind::Registrations;
    }
    Ok(())
}

/// Whether kube-apiserver itself serves a resource. An aggregated API can ignore `dryRun`, and delete the object.
fn honors_dry_runs(cluster: &Cluster, resource: &ApiResource) -> bool {
    cluster.served_by(resource) == Some(ServedBy::ApiServer)
}

/// A webhook may deny a deletion only while other objects exist. One that is down stops mattering when it is deleted.
fn may_pass_later(error: &Error, are_webhooks_deleted: bool) -> bool {
    let Error::Status(status) = error else { return false };
    let says = |words| status.message.contains(words);
    (says("admission webhook") && says("denied the request"))
        || (are_webhooks_deleted && says("failed calling webhook"))
}

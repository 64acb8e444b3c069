//! The requests of a restore about its disks and snapshots.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_restore::RequestError;
use gc_restore::snapshots::waits_for_source;
use gc_restore::storage::list_snapshot_api;
use gc_restore::{StorageRead, from_snapshots};
use gc_threads::Instant;
use serde_json::Value;

use super::plan::Plan;
use crate::cluster::{Cluster, ClusterView};
use crate::driver::Driver;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::safe_point::events_in;
use crate::volumes::{Claims, RetainOffers};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// For `--from-snapshots`.
pub(super) fn go_back(cluster: &Cluster, objects: &mut Vec<Value>) -> Result<(), Failure> {
    let mut live = cluster.list_volumes(|_| true).needed()?;
    for resource in ["volumesnapshotcontents", "volumesnapshots"] {
        live.extend(list_snapshot_api(cluster, resource, "").needed()?);
    }
    from_snapshots(objects, &live).map_err(|cause| Failure::new(format!("--from-snapshots: {cause}")))
}

/// Lists the claims, the volumes and the snapshots.
pub(super) fn read(cluster: &Cluster, plan: &mut Plan<'_>) {
    let namespaces = plan.restore.namespaces_of_claims();
    if namespaces.is_empty() && plan.handovers.is_empty() {
        return;
    }
    let claims =
        cluster.list_in("", "persistentvolumeclaims", &namespaces).needed().map_err(RequestError::from);
    let volumes = cluster.list_volumes(|_| true).needed().map_err(RequestError::from);
    let contents =
        list_snapshot_api(cluster, "volumesnapshotcontents", "").needed().map_err(RequestError::from);
    let is_any_pending = claims.iter().flatten().any(waits_for_source);
    let events = if is_any_pending { events_in(cluster, &namespaces) } else { Vec::new() };
    plan.restore.observe_storage(StorageRead { claims, volumes, contents, events });
}

/// Retains the disks that a finished run has left exposed. Ends with the last read.
pub(super) fn retain_rest(
    cluster: &mut ClusterView,
    plan: &mut Plan<'_>,
    offers: &mut RetainOffers<'_>,
    mut driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let started = Instant::now();
    if plan.restore.awaits_new_volume() {
        out.tell("Waiting for the new disks ...");
        out.print(cluster)?;
    }
    let mut named = BTreeSet::new();
    while plan.restore.awaits_new_volume() && started.elapsed() < plan.settings.timeout {
        for (snapshot, error) in plan.restore.errors_of_sources() {
            if named.insert(snapshot.clone()) {
                out.tell(&format!("No disk from volumesnapshot/{} yet: {error}", snapshot.name));
                out.print(cluster)?;
            }
        }
        gc_threads::sleep(POLL_INTERVAL);
        read(cluster, plan);
    }
    let expiring = plan.restore.expiring_volumes();
    let new = plan.restore.unretained_new_volumes();
    for (volumes, claims) in [(expiring, Claims::Deleted), (new, Claims::FromSnapshots)] {
        if !volumes.is_empty() {
            offers.offer(cluster, volumes, claims, driver.reborrow(), out)?;
            read(cluster, plan);
        }
    }
    Ok(())
}

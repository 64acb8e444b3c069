//! The snapshots that a restore takes, or goes back to.

use std::time::{Duration, Instant};

use gc_api::ObjectExt;
use gc_loss::volume::{ClaimSource, Volume, VolumeClaim};
use gc_print::Command;
use gc_restore::{Handover, from_snapshots};
use serde_json::Value;

use crate::cluster::{Cluster, ClusterView};
use crate::commands::shared::driver::Driver;
use crate::commands::shared::safe_point::{Disk, list};
use crate::commands::shared::volumes::{RetainOffers, name_claims};
use crate::output::failure::Failure;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) fn plan(Handover { claim, volume, receiver_uid, .. }: &Handover, classes: &[Value]) -> Disk {
    let mut disk = Disk::new(&claim.namespace, &claim.name, volume.clone());
    disk.receiver_uid.clone_from(receiver_uid);
    disk.choose_class(classes);
    disk
}

/// For `--from-snapshots`.
pub(super) fn go_back(cluster: &Cluster, objects: &mut Vec<Value>) -> Result<(), Failure> {
    let mut live = cluster.list_volumes(|_| true)?;
    for resource in ["volumesnapshotcontents", "volumesnapshots"] {
        live.extend(list(cluster, resource, "")?);
    }
    from_snapshots(objects, &live).map_err(|cause| Failure::new(format!("--from-snapshots: {cause}")))
}

/// The claims from snapshots among `objects` get new volumes, with the policy of their class. Those belong to the rescue
/// too. `again` repeats this restore.
pub(super) fn retain_new_volumes(
    cluster: &mut ClusterView,
    objects: &[Value],
    timeout: Duration,
    again: Command,
    offers: &mut RetainOffers<'_>,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let started = Instant::now();
    let mut claims = claims_from_snapshots(cluster, objects);
    let is_pending = |claim: &Value| VolumeClaim::new(claim).volume.is_none();
    if claims.iter().any(is_pending) {
        out.tell("Waiting for the new disks ...");
        out.print(cluster)?;
    }
    while claims.iter().any(is_pending) && started.elapsed() < timeout {
        std::thread::sleep(POLL_INTERVAL);
        claims = claims_from_snapshots(cluster, objects);
    }
    let has_volume = |claim: &Value, volume: &Value| Volume::new(volume).claim_uid() == Some(claim.uid());
    let volumes = cluster.list_volumes(|volume| claims.iter().any(|claim| has_volume(claim, volume)))?;
    let is_retained = |volume: &Value| !Volume::new(volume).policy.destroys_data();
    let (mut retained, others): (Vec<Value>, Vec<Value>) = volumes.into_iter().partition(is_retained);
    retained.extend(offers.offer(cluster, others, driver, out)?.into_iter().filter(is_retained));
    claims.retain(|claim| !retained.iter().any(|volume| has_volume(claim, volume)));
    if !claims.is_empty() {
        let names = name_claims(claims.iter().map(|claim| [claim.namespace(), claim.name()]), out.style);
        let text =
            format!("The new disks of {names} are not retained. When these claims are bound, run again:");
        out.conclude(Finding::new(Topic::Warning, text).with([again]));
    }
    Ok(())
}

/// As they are in the cluster.
fn claims_from_snapshots(cluster: &Cluster, objects: &[Value]) -> Vec<Value> {
    let mut claims = Vec::new();
    for saved in objects {
        let Some(source @ ClaimSource::Snapshot(_)) = VolumeClaim::new(saved).data_source() else { continue };
        let live = cluster.read_built_in("", "persistentvolumeclaims", saved.namespace(), saved.name());
        if VolumeClaim::new(&live).data_source() == Some(source) {
            claims.push(live);
        }
    }
    claims
}

//! Takes the snapshots of a safe point, or continues with those of an interrupted run.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use gc_api::ObjectExt;
use gc_client::Error;
use gc_core::Target;
use gc_fence::rescue;
use gc_restore::snapshots::{GROUP, can_continue, content_patch, is_cut, safe_point};
use serde_json::Value;

use super::{Disk, State, list};
use crate::cluster::Cluster;
use crate::commands::shared::driver::Sender;
use crate::commands::shared::volumes::{PatchError, patch_volume};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The snapshot controller also reports errors that its next attempt clears, such as conflicts.
const ERROR_PATIENCE: Duration = Duration::from_secs(15);

/// Why a disk has no safe point yet.
enum Obstacle {
    /// It can pass by itself.
    Wait(String),
    /// The snapshot's status has this error.
    Reported(String),
    Final(String),
}

impl From<Error> for Obstacle {
    fn from(error: Error) -> Obstacle {
        match &error {
            Error::Status(status) if matches!(status.code, 400 | 401 | 403 | 422) => {
                Obstacle::Final(error.to_string())
            }
            _ => Obstacle::Wait(error.to_string()),
        }
    }
}

/// Returns when no disk is [pending](State::Pending) any more.
pub(crate) fn take(cluster: &Cluster, sender: &Sender, disks: &mut [Disk], timeout: Duration) {
    let started = Instant::now();
    let mut first_error = None;
    loop {
        for disk in disks.iter_mut().filter(|disk| disk.state == State::Pending) {
            let has_time = started.elapsed() < timeout;
            disk.state = match advance(cluster, sender, disk) {
                Ok(state) => state,
                Err(Obstacle::Wait(_)) if has_time => State::Pending,
                Err(Obstacle::Reported(cause)) if has_time => {
                    let since = first_error.get_or_insert_with(Instant::now);
                    if since.elapsed() < ERROR_PATIENCE { State::Pending } else { State::Unconfirmed(cause) }
                }
                Err(Obstacle::Wait(cause) | Obstacle::Reported(cause) | Obstacle::Final(cause)) => {
                    State::Unconfirmed(cause)
                }
            };
        }
        if disks.iter().all(|disk| disk.state != State::Pending) {
            return;
        }
        thread::sleep(POLL_INTERVAL);
    }
}

fn advance(cluster: &Cluster, sender: &Sender, disk: &mut Disk) -> Result<State, Obstacle> {
    let Some(class) = &disk.class else { return Ok(State::OnlyCopy) };
    let begun = match &disk.snapshot {
        Some(begun) => begun,
        None => disk.snapshot.insert(begin(cluster, sender, disk, class)?),
    };
    let snapshot = read(cluster, &target(cluster, GROUP, "volumesnapshots", &disk.namespace, begun.name())?)?;
    // The content is retained before it is ready, because the user may not wait for that.
    let retained = match snapshot["status"]["boundVolumeSnapshotContentName"].as_str() {
        Some(content) => retain_content(cluster, sender, content, &snapshot),
        None => Err(Obstacle::Wait("it has no content".into())),
    };
    match snapshot["status"]["error"]["message"].as_str() {
        _ if is_cut(&snapshot) => retained.map(|()| State::Cut),
        Some(error) => Err(Obstacle::Reported(error.into())),
        None => Err(Obstacle::Wait("it was not ready within --timeout".into())),
    }
}

/// Returns the snapshot. The volume is retained first, because some storage systems destroy the snapshots with it.
fn begin(cluster: &Cluster, sender: &Sender, disk: &Disk, class: &Value) -> Result<Value, Obstacle> {
    let claim = read(cluster, &target(cluster, "", "persistentvolumeclaims", &disk.namespace, &disk.claim)?)?;
    if claim.is_terminating() || claim["status"]["phase"] != "Bound" {
        return Err(Obstacle::Wait("the claim is not bound, or is terminating".into()));
    }
    if claim["spec"]["volumeName"] != disk.volume.name() {
        return Err(Obstacle::Final("the claim has another volume".into()));
    }
    retain_volume(cluster, sender, disk.volume.name())?;
    let earlier = list(cluster, "volumesnapshots", &disk.namespace).unwrap_or_default();
    if let Some(snapshot) = earlier.into_iter().find(|it| can_continue(it, &claim, &disk.receiver_uid)) {
        return Ok(snapshot);
    }
    let collection = target(cluster, GROUP, "volumesnapshots", &disk.namespace, "")?;
    // The name is generated, so a second request could take a second snapshot.
    let created = sender.create(&collection, &safe_point(&claim, class, &disk.receiver_uid));
    created.map_err(|error| Obstacle::Final(error.to_string()))
}

fn retain_volume(cluster: &Cluster, sender: &Sender, name: &str) -> Result<(), Obstacle> {
    let target = target(cluster, "", "persistentvolumes", "", name)?;
    let object = read(cluster, &target)?;
    if !rescue::needs_retain(&object) {
        return Ok(());
    }
    match patch_volume(sender, &target, &rescue::retain(&object)) {
        Ok(_) => Ok(()),
        Err(PatchError::Stale(error)) => Err(error.into()),
        Err(error) => Err(Obstacle::Final(format!("cannot retain its volume: {error}"))),
    }
}

fn retain_content(cluster: &Cluster, sender: &Sender, name: &str, snapshot: &Value) -> Result<(), Obstacle> {
    let target = target(cluster, GROUP, "volumesnapshotcontents", "", name)?;
    let Some(patch) = content_patch(&read(cluster, &target)?, snapshot) else { return Ok(()) };
    match content_patch(&sender.patch(&target, &patch)?, snapshot) {
        None => Ok(()),
        Some(_) => Err(Obstacle::Final("the server has not stored the policy Retain of its content".into())),
    }
}

fn target(
    cluster: &Cluster,
    group: &str,
    resource: &str,
    namespace: &str,
    name: &str,
) -> Result<Target, Obstacle> {
    let served = cluster
        .built_in(group, resource)
        .ok_or_else(|| Obstacle::Final(format!("the server has no {resource}")))?;
    Ok(Target { resource: Arc::new(served.clone()), namespace: namespace.into(), name: name.into() })
}

fn read(cluster: &Cluster, target: &Target) -> Result<Value, Error> {
    cluster.client.read_object(&target.resource, &target.namespace, &target.name)
}

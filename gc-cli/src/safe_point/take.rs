//! Sends the requests of each disk's [`SnapshotAttempt`].

use std::time::Duration;

use gc_api::{ObjectExt, Target};
use gc_client::Error;
use gc_restore::storage::list_snapshot_api;
use gc_restore::{SnapshotAttempt, SnapshotRequests};
use gc_threads::Instant;
use serde_json::Value;

use super::{Disk, State};
use crate::cluster::{Cluster, SharedReads, map_in_parallel};
use crate::driver::Sender;
use crate::volumes::patch_volume;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Returns when no disk is [pending](State::Pending) any more.
pub(crate) fn take(cluster: &Cluster, sender: &Sender, disks: &mut [Disk], timeout: Duration) {
    let started = Instant::now();
    let mut pending = Vec::new();
    for disk in disks.iter_mut().filter(|disk| disk.state == State::Pending) {
        let Some(class) = disk.class.clone() else {
            disk.state = State::OnlyCopy;
            continue;
        };
        let attempt = SnapshotAttempt::new(
            &disk.namespace,
            &disk.claim,
            disk.volume.name(),
            class,
            &disk.receiver_uid,
            timeout,
        );
        pending.push((disk, attempt));
    }
    loop {
        // A list has to be newer than the attempt's last POST, which was in an earlier round.
        let round = Round { cluster, sender, lists: SharedReads::default() };
        map_in_parallel(pending.iter_mut().collect(), |(disk, attempt)| {
            disk.state = match attempt.round(cluster, &round, started.elapsed()) {
                None => State::Pending,
                Some(Ok(())) => State::Cut,
                Some(Err(cause)) => State::Unconfirmed(cause),
            };
            disk.snapshot = attempt.snapshot().cloned();
        });
        pending.retain(|(disk, _)| disk.state == State::Pending);
        if pending.is_empty() {
            return;
        }
        gc_threads::sleep(POLL_INTERVAL);
    }
}

/// The requests of one round of all attempts.
struct Round<'a> {
    cluster: &'a Cluster,
    sender: &'a Sender,
    /// The VolumeSnapshots of each namespace.
    lists: SharedReads<Result<Vec<Value>, Error>>,
}

impl SnapshotRequests for Round<'_> {
    fn snapshots_in(&self, namespace: &str) -> Result<Vec<Value>, Error> {
        let listed = self
            .lists
            .get(namespace, || list_snapshot_api(self.cluster, "volumesnapshots", namespace).needed());
        Result::clone(&listed)
    }

    fn create(&self, target: &Target, object: &Value) -> Result<Value, Error> {
        self.sender.create(target, object)
    }

    fn patch(&self, target: &Target, patch: &Value) -> Result<Value, Error> {
        if target.resource.kind != "PersistentVolume" {
            return self.sender.patch(target, patch);
        }
        patch_volume(self.sender, target, patch).map_err(|error| error.into_error(target))
    }
}

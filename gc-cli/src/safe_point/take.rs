//! Sends the requests of each disk's [`SnapshotAttempt`].

use std::time::Duration;

use gc_api::{ObjectExt, Target};
use gc_client::Error;
use gc_restore::{RequestError, SnapshotAttempt, SnapshotStep};
use gc_threads::Instant;
use serde_json::Value;

use super::{Disk, State, list};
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
        let lists = SharedReads::new();
        map_in_parallel(pending.iter_mut().collect(), |(disk, attempt)| {
            disk.state = round(cluster, sender, attempt, &lists, started);
            disk.snapshot = attempt.snapshot().cloned();
        });
        pending.retain(|(disk, _)| disk.state == State::Pending);
        if pending.is_empty() {
            return;
        }
        gc_threads::sleep(POLL_INTERVAL);
    }
}

/// `lists` has the VolumeSnapshots of each namespace.
fn round(
    cluster: &Cluster,
    sender: &Sender,
    attempt: &mut SnapshotAttempt,
    lists: &SharedReads<Result<Vec<Value>, Error>>,
    started: Instant,
) -> State {
    let mut step = attempt.begin_round();
    loop {
        let reply = match step {
            SnapshotStep::Wait => return State::Pending,
            SnapshotStep::Done(result) => return result.map_or_else(State::Unconfirmed, |()| State::Cut),
            SnapshotStep::Read(key) => cluster
                .locate(&key.reference())
                .and_then(|it| cluster.get(&it.resource, &it.namespace, &it.name).needed()),
            SnapshotStep::List(key) => {
                let listed =
                    lists.get(&key.namespace, || list(cluster, "volumesnapshots", &key.namespace).needed());
                Result::clone(&listed).map(Value::Array)
            }
            SnapshotStep::Create(key, body) => {
                cluster.locate(&key.reference()).and_then(|it| sender.create(&it, &body))
            }
            SnapshotStep::Patch(key, body) => {
                cluster.locate(&key.reference()).and_then(|it| patch(sender, &it, &body))
            }
        };
        let reply = reply.map_err(|error| match &error {
            Error::Status(status) => RequestError::status(status.code, error.to_string()),
            Error::Invalid { cause, .. } => RequestError::status(400, cause.clone()),
            _ => RequestError::unanswered(error.to_string()),
        });
        step = attempt.step(reply, started.elapsed());
    }
}

fn patch(sender: &Sender, target: &Target, body: &Value) -> Result<Value, Error> {
    if target.resource.kind != "PersistentVolume" {
        return sender.patch(target, body);
    }
    patch_volume(sender, target, body).map_err(|error| error.into_error(target))
}

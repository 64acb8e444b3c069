//! Takes a snapshot of each rescued disk before an application gets it.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use gc_api::ObjectExt;
use gc_core::Target;
use gc_restore::snapshots::{GROUP, class_for, is_cut, manifest};
use gc_restore::{Handover, Key, Restore};
use serde_json::Value;

use crate::cluster::{Cluster, ClusterView};
use crate::commands::shared::driver::Sender;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The snapshot controller also reports errors that its next attempt clears, such as conflicts.
const ERROR_PATIENCE: Duration = Duration::from_secs(15);

/// A rescued disk, and how far its snapshot has come.
pub(super) struct Disk {
    pub(super) handover: Handover,
    /// The whole VolumeSnapshotClass, if the plan has a snapshot.
    pub(super) class: Option<Value>,
    /// The name of the VolumeSnapshot, once that is created.
    pub(super) snapshot: Option<String>,
    pub(super) state: State,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum State {
    /// Its safe point is yet to come.
    Planned,
    /// Its snapshot is being taken.
    Pending,
    Cut,
    /// It has no snapshot. If one was planned, this is the cause.
    OnlyCopy(Option<String>),
}

pub(super) fn plan(cluster: &Cluster, restore: &Restore, is_wanted: bool) -> Vec<Disk> {
    let handovers = restore.handovers();
    let classes = if is_wanted && !handovers.is_empty() {
        list(cluster, "volumesnapshotclasses", "")
    } else {
        Vec::new()
    };
    let disks = handovers.into_iter().map(|handover| {
        let class = class_for(&handover.volume, &classes).cloned();
        Disk { handover, class, snapshot: None, state: State::Planned }
    });
    disks.collect()
}

pub(super) fn find_survivors<'a>(
    cluster: &ClusterView,
    restore: &mut Restore,
    namespaces: impl Iterator<Item = &'a String>,
) {
    if restore.has_lost_disks() {
        let mut live = list(cluster, "volumesnapshotcontents", "");
        live.extend(namespaces.flat_map(|namespace| list(cluster, "volumesnapshots", namespace)));
        restore.match_snapshots(&live);
    }
}

fn list(cluster: &Cluster, resource: &str, namespace: &str) -> Vec<Value> {
    let mut objects = Vec::new();
    if let Some(resource) = cluster.built_in(GROUP, resource) {
        cluster
            .noting(resource, cluster.client.list_objects(resource, namespace, &mut |it| objects.push(it)));
    }
    objects
}

/// Returns when no disk is [pending](State::Pending) any more.
pub(super) fn take(cluster: &Cluster, sender: &Sender, disks: &mut [Disk], timeout: Duration) {
    let started = Instant::now();
    loop {
        for disk in disks.iter_mut().filter(|disk| disk.state == State::Pending) {
            disk.state = disk.advance(cluster, sender, started.elapsed());
            if disk.state == State::Pending && timeout <= started.elapsed() {
                let cause =
                    if disk.snapshot.is_some() { "it was not cut in time" } else { "the claim is not bound" };
                disk.state = State::OnlyCopy(Some(cause.into()));
            }
        }
        if disks.iter().all(|disk| disk.state != State::Pending) {
            return;
        }
        thread::sleep(POLL_INTERVAL);
    }
}

impl Disk {
    pub(super) fn claim(&self) -> &Key {
        &self.handover.claim
    }

    /// Null if the claim does not exist, or is the old one that is about to go.
    pub(super) fn read_claim(&self, cluster: &Cluster) -> Value {
        let claim =
            cluster.read_built_in("", "persistentvolumeclaims", &self.claim().namespace, &self.claim().name);
        if claim.is_terminating() { Value::Null } else { claim }
    }

    fn advance(&mut self, cluster: &Cluster, sender: &Sender, waited: Duration) -> State {
        let Some((class, resource)) = self.class.as_ref().zip(cluster.built_in(GROUP, "volumesnapshots"))
        else {
            return State::OnlyCopy(None);
        };
        let namespace = self.claim().namespace.clone();
        if let Some(name) = &self.snapshot {
            // After a failed read, the next one decides.
            let snapshot = cluster.client.read_object(resource, &namespace, name).unwrap_or_default();
            return match snapshot["status"]["error"]["message"].as_str() {
                _ if is_cut(&snapshot) => State::Cut,
                Some(error) if ERROR_PATIENCE <= waited => State::OnlyCopy(Some(error.into())),
                _ => State::Pending,
            };
        }
        let claim = self.read_claim(cluster);
        if claim["status"]["phase"] != "Bound" {
            return State::Pending;
        }
        if claim["spec"]["volumeName"] != self.handover.volume.name() {
            return State::OnlyCopy(Some("the claim has another volume".into()));
        }
        let target = Target { resource: Arc::new(resource.clone()), namespace, name: String::new() };
        match sender.create(&target, &manifest(self.claim(), class)) {
            Ok(created) => self.snapshot = Some(created.name().into()),
            Err(error) => return State::OnlyCopy(Some(error.to_string())),
        }
        State::Pending
    }
}

//! The *safe point* of a restore: the claims and Secrets are back, and nothing runs on them yet. After it, a program that
//! cannot be predicted has the only copy of the data.

use std::collections::BTreeSet;

use serde_json::Value;

use super::Restore;
use crate::archive::Item;
use crate::disks::own_claims;
use crate::key::{Key, STATEFUL_SET};
use crate::snapshots;
use crate::view::View;
use crate::volumes::volume_of;
use crate::write::{Method, Write};

/// A rescued disk that goes to a custom resource, or to a StatefulSet with several replicas.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Handover {
    /// The claim of the disk.
    pub claim: Key,
    /// Its whole volume. Null if that cannot be read.
    pub volume: Value,
    /// The objects that get the disk as soon as they are created.
    pub receivers: BTreeSet<Key>,
}

impl Handover {
    /// Whether this write lets a program use the disk.
    pub fn begins_with(&self, write: &Write) -> bool {
        write.method == Method::Create && self.receivers.contains(&super::key_of(&write.target))
    }
}

impl Restore {
    /// The disks that the plan hands over. Their claims are created before their receivers, so the safe point is reached
    /// when a step has a write with which a handover [begins](Handover::begins_with). The caller can drop the writes of
    /// that step, take its time, and call [`Restore::resume`].
    pub fn handovers(&self) -> Vec<Handover> {
        let view = self.view();
        let mut handovers: Vec<Handover> = Vec::new();
        for receiver in self.created().into_iter().map(|index| &self.archive.items[index]) {
            for claim in received_claims(&view, receiver) {
                if let Some(known) = handovers.iter_mut().find(|it| it.claim == claim) {
                    known.receivers.insert(receiver.key.clone());
                } else if let Some(volume) = rescued_volume(&view, &claim) {
                    handovers.push(Handover { claim, volume, receivers: [receiver.key.clone()].into() });
                }
            }
        }
        handovers
    }

    /// Goes on after a break. Everything is read again, and the break does not count towards the timeout.
    pub fn resume(&mut self) {
        self.live.reads.clear();
        self.progress_at = None;
    }

    /// Whether a saved claim has lost its disk.
    pub fn has_lost_disks(&self) -> bool {
        let view = self.view();
        self.archive.items.iter().any(|item| view.is_lost(&item.key))
    }

    /// Names the snapshots of lost disks. `live` has the cluster's VolumeSnapshots and VolumeSnapshotContents.
    pub fn match_snapshots(&mut self, live: &[Value]) {
        let view = self.view();
        let warnings: Vec<_> =
            self.archive.items.iter().map(|item| snapshots::survivor(&view, item, live)).collect();
        for (history, warning) in self.histories.iter_mut().zip(warnings) {
            history.snapshot_warning = warning;
        }
    }
}

fn received_claims(view: &View<'_>, item: &Item) -> Vec<Key> {
    if item.key.kind() == STATEFUL_SET && Some(1) < item.object["spec"]["replicas"].as_u64() {
        return own_claims(view.archive, item);
    }
    view.order.disks.get(&item.key).into_iter().flatten().cloned().collect()
}

fn rescued_volume(view: &View<'_>, claim: &Key) -> Option<Value> {
    let key = volume_of(view.archive.item(claim)?)
        .filter(|_| view.restored(claim).is_some() && !view.is_lost(claim))?;
    let saved = view.archive.item(&key).map(|volume| &volume.object);
    Some(view.live.object(&key).or(saved).cloned().unwrap_or_default())
}

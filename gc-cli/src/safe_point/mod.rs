//! A *safe point* is a snapshot of a disk that a program is about to change. Its content and its volume are retained, so
//! it lasts until the user finishes the rescue.

mod take;

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_claims::Snapshot;
use gc_client::Error;
use gc_restore::snapshots::{GROUP, class_for, classes_of};
use gc_restore::storage::snapshot_classes;
use serde_json::{Value, json};

pub(crate) use self::take::take;
use super::volumes::name_claims;
use crate::cluster::{Cluster, Lookup};
use crate::output::failure::Failure;
use crate::output::style::Style;

/// A disk, and how far its snapshot has come.
pub(crate) struct Disk {
    pub(crate) namespace: String,
    pub(crate) claim: String,
    /// The whole volume. Null if that cannot be read.
    pub(crate) volume: Value,
    /// See [`gc_restore::Handover::receiver_uid`]. If it is empty, no earlier snapshot will do.
    pub(crate) receiver_uid: String,
    /// The whole VolumeSnapshotClass, if the plan has a snapshot.
    pub(crate) class: Option<Value>,
    /// Whether its driver has several classes, and none is the default.
    has_ambiguous_class: bool,
    /// The VolumeSnapshot as it was created or found.
    pub(crate) snapshot: Option<Value>,
    pub(crate) state: State,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum State {
    /// Its safe point is yet to come.
    Planned,
    /// Its snapshot is being taken.
    Pending,
    Cut,
    /// The plan has no snapshot of it.
    OnlyCopy,
    /// It is not known to have a snapshot that lasts, for this cause.
    Unconfirmed(String),
}

impl Disk {
    pub(crate) fn new(namespace: &str, claim: &str, volume: Value) -> Disk {
        Disk {
            namespace: namespace.into(),
            claim: claim.into(),
            volume,
            receiver_uid: String::new(),
            class: None,
            has_ambiguous_class: false,
            snapshot: None,
            state: State::Planned,
        }
    }

    pub(crate) fn choose_class(&mut self, classes: &[Value]) {
        self.class = class_for(&self.volume, classes).cloned();
        self.has_ambiguous_class = self.class.is_none() && !classes_of(&self.volume, classes).is_empty();
    }

    /// Whether its snapshot has failed, or could not be taken.
    pub(crate) fn lacks_snapshot(&self) -> bool {
        matches!(self.state, State::OnlyCopy | State::Unconfirmed(_))
    }

    /// Whether a new read shows the content of its snapshot, with the policy Retain.
    pub(crate) fn has_lasting_snapshot(&self, cluster: &Cluster) -> bool {
        let Some(snapshot) = &self.snapshot else { return false };
        let name = Snapshot::new(snapshot).bound_content().unwrap_or_default();
        match cluster.look_up(GROUP, "volumesnapshotcontents", "", name) {
            Lookup::Found(content) => Snapshot::new(&content).is_retained() && !content.is_terminating(),
            Lookup::Absent | Lookup::Unknown => false,
        }
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({
            "namespace": self.namespace, "claim": self.claim, "snapshotClass": self.class.as_ref().map(Value::name),
            "snapshot": self.snapshot.as_ref().map(Value::name), "cut": self.state == State::Cut,
        })
    }
}

/// Plans a snapshot of each disk for which there is a class.
pub(crate) fn choose_classes(cluster: &Cluster, disks: &mut [Disk]) -> Result<(), Failure> {
    if disks.is_empty() {
        return Ok(());
    }
    let classes = snapshot_classes(cluster).map_err(unlisted_classes)?;
    for disk in disks {
        disk.choose_class(&classes);
    }
    Ok(())
}

pub(crate) fn unlisted_classes(error: Error) -> Failure {
    Failure::new("cannot list volumesnapshotclasses").because(error).hint("run the command again")
}

/// The sentence that says how `disks` could have a snapshot, if only a default class is missing.
pub(crate) fn ambiguity<'a>(disks: impl IntoIterator<Item = &'a Disk>) -> Option<String> {
    let disk = disks.into_iter().find(|disk| disk.has_ambiguous_class)?;
    Some(format!(
        "No snapshot of {} is taken, because its driver has several VolumeSnapshotClasses. Give only the right one the \
         annotation snapshot.storage.kubernetes.io/is-default-class=true.",
        disk.claim
    ))
}

pub(crate) fn claim_names<'a>(disks: impl IntoIterator<Item = &'a Disk>, style: &Style) -> String {
    name_claims(disks.into_iter().map(|disk| [&*disk.namespace, &*disk.claim]), style)
}

/// Events only add the cause to what the claims show, so a failed list is no error.
pub(crate) fn events_in(cluster: &Cluster, namespaces: &BTreeSet<String>) -> Vec<Value> {
    cluster.list_in("", "events", namespaces).for_advice().unwrap_or_default()
}

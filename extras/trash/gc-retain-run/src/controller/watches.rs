//! The watches that fill the queue. A volume does not change when its claim goes, because the admission policy denies that.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use gc_client::{Fields, MetaRef, ReflectorOptions, WatchEvent};
use gc_controllers::{Watch, update_status};
use gc_threads::{ThreadError, lock};
use gc_volumes::{Problem, Reclaim, Volume, keys};
use serde_json::{Value, json};

use super::RetentionController;

/// The volume that each pending claim names, by the namespace and the name of the claim.
pub(crate) type PendingClaims = BTreeMap<(String, String), String>;

const PROVISIONED_BY: &str = "pv.kubernetes.io/provisioned-by";
/// The fields of [`watched_volume`], in its order.
const VOLUME_FIELDS: [&[&str]; 4] = [
    &["spec"],
    &["metadata", "creationTimestamp"],
    &["metadata", "labels", keys::EVIDENCE],
    &["metadata", "annotations", PROVISIONED_BY],
];

impl RetentionController {
    pub(crate) fn watch_volumes(self: &Arc<Self>) -> Result<Watch, ThreadError> {
        let options = ReflectorOptions {
            fields: Fields::new(VOLUME_FIELDS.map(<[&str]>::to_vec)).ok(),
            ..ReflectorOptions::default()
        };
        let this = Arc::clone(self);
        Watch::start(&self.context.client, &self.volumes, options, move |event| {
            update_status(&this.volumes_status, &this.volumes, &event);
            lock(&this.survey).observe_volume(&event);
            match &event {
                WatchEvent::Deleted(volume) => this.volume_has_gone(volume),
                WatchEvent::Listed(volume) | WatchEvent::Applied(volume) => {
                    this.queue.add(volume.name.to_owned());
                }
                WatchEvent::ListDone(_) => this.look_at_marked_volumes(),
                _ => {}
            }
            ControlFlow::Continue(())
        })
    }

    pub(crate) fn watch_claims(self: &Arc<Self>) -> Result<Watch, ThreadError> {
        let fields = Fields::new([["spec", "volumeName"], ["status", "phase"]]).ok();
        let options = ReflectorOptions { fields, ..ReflectorOptions::default() };
        let this = Arc::clone(self);
        Watch::start(&self.context.client, &self.claims, options, move |event| {
            update_status(&this.claims_status, &this.claims, &event);
            match &event {
                WatchEvent::ListStarted => lock(&this.pending_claims).clear(),
                WatchEvent::Listed(claim) | WatchEvent::Applied(claim) => this.observe_claim(claim, true),
                WatchEvent::Deleted(claim) => this.observe_claim(claim, false),
                WatchEvent::ListDone(_) => this.look_at_marked_volumes(),
                _ => {}
            }
            ControlFlow::Continue(())
        })
    }

    fn volume_has_gone(&self, last: &MetaRef<'_>) {
        self.forget(last.name);
        // On a standby instance, no worker takes the name out.
        self.queue.retain(|name| name != last.name);
        // The last state of a deleted volume shows whether its disk is left.
        let object = watched_volume(last);
        let volume = Volume::new(&object);
        if volume.is_in_trash && volume.policy == Reclaim::Delete && self.context.leadership.is_leader() {
            self.report_once(&volume, &Problem::DiskLeft);
        }
    }

    fn observe_claim(&self, claim: &MetaRef<'_>, exists: bool) {
        let Some(volume) = field(claim, 0).as_str().filter(|name| !name.is_empty()) else { return };
        let key = (claim.namespace.to_owned(), claim.name.to_owned());
        // A claim that is created from the output of `kubectl get` counts as bound already, and so becomes Lost.
        let is_waiting = matches!(field(claim, 1).as_str(), Some("Pending" | "Lost"));
        if exists && !claim.being_deleted && is_waiting {
            lock(&self.pending_claims).insert(key, volume.into());
        } else {
            lock(&self.pending_claims).remove(&key);
        }
        // A new leader looks at all volumes anyway, because the watch of volumes has queued them.
        if self.context.leadership.is_leader() || lock(&self.tracker).marked().any(|name| name == volume) {
            self.queue.add(volume.into());
        }
    }

    /// A list does not show which objects have gone while the watch was lost.
    fn look_at_marked_volumes(&self) {
        for name in lock(&self.tracker).marked() {
            self.queue.add(name.into());
        }
    }
}

/// As much of a volume as reports need. Decisions read it whole.
pub(crate) fn watched_volume(volume: &MetaRef<'_>) -> Value {
    json!({
        "spec": field(volume, 0),
        "metadata": {
            "name": volume.name,
            "uid": volume.uid,
            "creationTimestamp": field(volume, 1),
            "labels": {keys::EVIDENCE: field(volume, 2)},
            "annotations": {PROVISIONED_BY: field(volume, 3)},
        },
    })
}

pub(crate) fn field<'a>(object: &MetaRef<'a>, index: usize) -> &'a Value {
    object.fields.get(index).and_then(|field| field.value()).unwrap_or(&Value::Null)
}

//! A second content for a copy that exists, through which a new VolumeSnapshot gets it.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_claims::{Content, Snapshot};
use gc_volumes::keys;
use serde_json::{Value, json};

use crate::disks::snapshots::copy_of;
use crate::key::{Key, SNAPSHOT_CONTENT, kind_of};
use crate::object::set;

/// The node of a node-local snapshot. Its sidecar watches only the contents with this label.
const MANAGED_BY: &str = "snapshot.storage.kubernetes.io/managed-by";

/// The same in each run, unless the snapshot of that name has gone: a content cannot be bound a second time.
pub(super) fn import_name(prefix: &str, live: &[Value]) -> String {
    let mut number = 1;
    loop {
        let name = format!("{prefix}{number}");
        let earlier = live.iter().find(|it| kind_of(it) == SNAPSHOT_CONTENT && it.name() == name);
        let reference = earlier.and_then(|earlier| Snapshot::new(earlier).snapshot_reference());
        let bound_to = reference.map_or("", |reference| reference.text("uid"));
        if bound_to.is_empty() || live.iter().any(|it| it.uid() == bound_to && !it.is_terminating()) {
            return name;
        }
        number += 1;
    }
}

/// A new content with this `metadata`, through which `snapshot` gets the copy of `original`.
pub(super) fn content_for_copy(original: &Value, metadata: Value, snapshot: &Key) -> Value {
    let mut content = json!({
        "apiVersion": original.api_version(), "kind": SNAPSHOT_CONTENT.1,
        "spec": {
            "deletionPolicy": "Retain", "source": {"snapshotHandle": copy_of(original)},
            "volumeSnapshotRef": {"namespace": snapshot.namespace, "name": snapshot.name},
        },
    });
    set(&mut content, &["metadata"], metadata);
    for field in ["driver", "sourceVolumeMode", "volumeSnapshotClassName"] {
        if let Some(value) = original["spec"].get(field) {
            set(&mut content, &["spec", field], value.clone());
        }
    }
    if let Some(cut) = Snapshot::new(original).cut_time() {
        set(&mut content, &["metadata", "annotations", keys::CUT_TIME], cut.to_string());
    }
    if let Some(disk) = Content::new(original).source_disk() {
        set(&mut content, &["metadata", "annotations", keys::SOURCE_DISK], disk);
    }
    if let Some(node) = original.label(MANAGED_BY) {
        set(&mut content, &["metadata", "labels", MANAGED_BY], node);
    }
    content
}

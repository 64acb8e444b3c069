//! Prepares the content of a deleted, imported snapshot for the new one.

use gc_claims::Snapshot;
use serde_json::Value;

use crate::decide::Next;
use crate::decide::write::Method;
use crate::disks::own_snapshots::unbinding;
use crate::disks::snapshots::GROUP;
use crate::key::Key;
use crate::live::cluster::StatusWrite;
use crate::live::view::View;
use crate::object::{patch_for, set};

/// The next patch of the content, with its UID and resourceVersion. `None` if no snapshot is bound to it any more.
pub(super) fn next<'a>(view: &View<'a>, content: &Value) -> Option<Next<'a>> {
    let key = Key::of(content);
    let freeing = unbinding(content)?;
    let was_tried = view.live.status_writes.contains_key(&key);
    // The sidecar never looks at a ready content again, although another content may have destroyed its copy.
    if Snapshot::new(content).is_ready() && !was_tried && has_its_class(view, content) {
        let mut patch = patch_for(content);
        set(&mut patch, &["status", "readyToUse"], false);
        return Some(Next::PatchContent(key, Method::PatchStatus, patch));
    }
    Some(Next::PatchContent(key, Method::Patch, freeing))
}

/// Whether the content goes on saying that it is ready, although its driver is not asked.
pub(super) fn stays_unchecked(view: &View<'_>, content: &Value) -> bool {
    let is_refused = matches!(view.live.status_writes.get(&Key::of(content)), Some(StatusWrite::Refused(_)));
    Snapshot::new(content).is_ready() && (is_refused || !has_its_class(view, content))
}

/// The class that a content names.
pub(crate) fn class_of(content: &Value) -> Option<Key> {
    let name = content["spec"]["volumeSnapshotClassName"].as_str()?;
    Some(Key::new((GROUP, "VolumeSnapshotClass"), "", name))
}

/// Without its class, the sidecar cannot ask the driver, and the content would never be ready again.
fn has_its_class(view: &View<'_>, content: &Value) -> bool {
    class_of(content).is_none_or(|class| view.staying(&class).is_some())
}

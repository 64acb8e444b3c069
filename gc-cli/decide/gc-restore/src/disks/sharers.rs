//! The other contents that name the copy of a user's own snapshot. Each of them can destroy it.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_claims::{Copies, Snapshot};
use serde_json::Value;

use crate::key::{Key, NAMESPACE};
use crate::live::view::View;
use crate::object::is_same;
use crate::saved::archive::Item;
use crate::saved::claims::content_of;

/// The sharers of a saved snapshot among the contents of the live `copies`.
pub(crate) fn find(view: &View<'_>, snapshot: &Item, copies: &Copies<'_>) -> Vec<Value> {
    let Some(key) = content_of(snapshot) else { return Vec::new() };
    let saved = view.archive.item(&key).map(|saved| &saved.object);
    let own = view.live.object(&key).or(saved);
    let Some(copy) = own.and_then(|own| copies.copy_like(own)) else { return Vec::new() };
    let others = copy.contents.iter().filter(|other| other.name() != key.name);
    others.map(|other| other.object.clone()).collect()
}

/// The objects that show whether a sharer of the snapshot is about to go.
pub(crate) fn to_read(snapshot: &Item) -> impl Iterator<Item = Key> {
    snapshot.sharers.iter().flat_map(|sharer| [Key::of(sharer), namespace_of(sharer)])
}

/// The live version of a sharer, if that is about to go with its namespace, and to destroy the copy.
pub(crate) fn endangered<'a>(view: &View<'a>, sharer: &Value) -> Option<&'a Value> {
    view.live.object(&namespace_of(sharer)).filter(|namespace| namespace.is_terminating())?;
    view.live.object(&Key::of(sharer)).filter(|live| Snapshot::new(live).goes_with_snapshot())
}

/// Whether a sharer has gone since it was listed, or is going without the policy Retain.
pub(crate) fn may_destroy_copy(view: &View<'_>, sharer: &Value) -> bool {
    match view.live.object(&Key::of(sharer)).filter(|live| is_same(sharer, live)) {
        Some(live) if live.is_terminating() => Snapshot::new(live).deletes_copy(),
        Some(_) => endangered(view, sharer).is_some(),
        None => true,
    }
}

fn namespace_of(content: &Value) -> Key {
    Key::new(NAMESPACE, "", content.text("spec.volumeSnapshotRef.namespace"))
}

//! Keeps the history of an uninstalled Helm release out of that of a newer one.

use gc_api::ObjectExt;
use serde_json::Value;

use crate::object::is_same;
use crate::saved::archive::{Archive, Item};

/// Where Helm keeps the records of one release.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release {
    /// `Secret` or `ConfigMap`.
    pub kind: String,
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
}

impl Release {
    /// `None` unless the item is a record of Helm.
    pub(crate) fn of(Item { key, object, .. }: &Item) -> Option<Release> {
        let is_storage = matches!(key.kind(), ("", "Secret" | "ConfigMap"));
        let name = object.helm_release().filter(|_| is_storage)?;
        Some(Release { kind: key.kind.clone(), namespace: key.namespace.clone(), name: name.into() })
    }
}

/// Whether one of the `live` records is later than all saved ones. A record that a restore has created is not, because
/// it has the saved data.
pub(crate) fn has_moved_on(archive: &Archive, release: &Release, live: &[Value]) -> bool {
    let saved = archive.items.iter().filter(|item| Release::of(item).as_ref() == Some(release));
    let saved: Vec<&Value> = saved.map(|item| &item.object).collect();
    live.iter().any(|live| saved.iter().all(|saved| is_later(live, saved)))
}

fn is_later(live: &Value, saved: &Value) -> bool {
    !is_same(saved, live) && saved["data"] != live["data"] && saved.created_s() <= live.created_s()
}

//! Finds the UIDs of deleted objects in labels, selectors and other fields. Only the program that has written such a
//! field knows what it means, so a restore names it and does not change it.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_api::json::items;
use serde_json::Value;

use crate::decide::findings::{ObjectFinding, UidPlace};
use crate::field_path;
use crate::key::{Key, SNAPSHOT_CONTENT, STATEFUL_SET, VOLUME, is_custom};
use crate::live::cluster::Seen;
use crate::live::view::View;
use crate::saved::archive::Item;
use crate::saved::body::LAST_APPLIED;
use crate::saved::embedded::REFERENCES;

const UUID_LENGTH: usize = 36;
/// Volumes and snapshot contents are named after a UID. The name stays valid.
const NAME_PREFIXES: [&str; 2] = ["pvc-", "snapcontent-"];

/// One finding for each deleted object whose UID is in `object`, which is or becomes `item` in the cluster.
pub(crate) fn find(view: &View<'_>, item: &Item, object: &Value) -> Vec<ObjectFinding> {
    if matches!(item.key.kind(), VOLUME | SNAPSHOT_CONTENT) {
        return Vec::new();
    }
    let mut places: BTreeMap<&Key, BTreeSet<String>> = BTreeMap::new();
    each_text("", object, &mut |path, text| {
        for owner in
            candidates(text).chain(path.ends_with("uid").then_some(text)).filter_map(|it| deleted(view, it))
        {
            places.entry(owner).or_default().insert(path.into());
        }
    });
    let mut findings = Vec::new();
    for (owner, paths) in places {
        let place = place_of(item, owner, &paths);
        findings.push(ObjectFinding::OldUid { owner: owner.clone(), paths: Vec::from_iter(paths), place });
    }
    findings
}

fn place_of(item: &Item, owner: &Key, paths: &BTreeSet<String>) -> UidPlace {
    if paths.iter().any(|path| path.contains(REFERENCES)) {
        return if item.key.kind() == STATEFUL_SET { UidPlace::ClaimTemplate } else { UidPlace::Template };
    }
    let is_operators_record = is_custom(&item.key)
        && item.controller() == Some(owner)
        && paths.iter().all(|path| !path.starts_with("spec"));
    if is_operators_record { UidPlace::OperatorsRecord } else { UidPlace::Other }
}

/// The object that had this UID, if it is gone or going.
fn deleted<'a>(view: &View<'a>, old: &str) -> Option<&'a Key> {
    view.archive.uids.get(old).filter(|key| match view.live.get(key) {
        Seen::Present(live) => live.uid() != old || view.is_going(key),
        Seen::Absent | Seen::Unserved => true,
        Seen::Unknown(_) => false,
    })
}

/// The parts of `text` that have the form of a UUID.
fn candidates(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices('-').filter_map(|(dash, _)| {
        let start = dash.checked_sub(8)?;
        let part = text.get(start..start + UUID_LENGTH)?;
        let is_name = NAME_PREFIXES.iter().any(|prefix| text.get(..start) == Some(prefix));
        (!is_name && part.as_bytes().get(13) == Some(&b'-')).then_some(part)
    })
}

/// Visits the keys and the strings, except those that the server or the restore keeps correct.
fn each_text(path: &str, value: &Value, visit: &mut dyn FnMut(&str, &str)) {
    if let Some(text) = value.as_str() {
        visit(path, text);
    }
    for (index, value) in items(value).iter().enumerate() {
        each_text(&field_path::element(path, index), value, visit);
    }
    for (key, value) in value.as_object().into_iter().flatten() {
        let is_own = path == "metadata" && matches!(key.as_str(), "uid" | "managedFields" | REFERENCES);
        if !is_own && key != LAST_APPLIED {
            let path = field_path::field(path, key);
            visit(&path, key);
            each_text(&path, value, visit);
        }
    }
}

//! Gives the fields of a restored object back to the managers that had them.

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_deployers::Deployer;
use serde_json::{Value, json};

use crate::decide::findings::ObjectFinding;
use crate::object::is_same;
use crate::saved::archive::Item;
use crate::saved::body::LAST_APPLIED;
use crate::saved::file::is_applied;

/// The field manager of the requests that create objects. Patches must use another one: a restore recognizes by this
/// name that an object still lacks its saved managers.
pub const FIELD_MANAGER: &str = "kubectl-gc-restore";

/// The field manager of patches.
pub const PATCH_MANAGER: &str = "kubectl-gc";

pub(crate) const HELM_RELEASE: &str = "meta.helm.sh/release-name";

/// The `managedFields` that take the fields of a restored object from the restore, or `None` if nothing has to change.
/// Otherwise the next server-side apply of Helm, Flux or kubectl would conflict with the restore.
///
/// The fields go to their saved managers, or else to nobody. A guessed manager would also own what controllers have
/// added, and its next apply would remove that.
pub(crate) fn managers(saved: &Value, live: &Value) -> Option<Vec<Value>> {
    let [saved_entries, live_entries] = [saved, live].map(Value::managers);
    let was_created = !is_same(saved, live) && live_entries.iter().any(|it| it["manager"] == FIELD_MANAGER);
    if !was_created && !live_entries.iter().any(is_of_replacement) {
        return None;
    }
    let is_ours = |entry: &Value| {
        [FIELD_MANAGER, PATCH_MANAGER].contains(&text(&entry["manager"])) && entry["subresource"].is_null()
    };
    let mut entries: Vec<Value> = live_entries.iter().filter(|it| !is_ours(it)).cloned().collect();
    // A replaced object keeps its own managers, because only its data is the saved one.
    let saved_entries = if was_created { saved_entries } else { &[] };
    for entry in saved_entries.iter().filter(|it| it["subresource"].is_null() && !is_ours(it)) {
        let is_same =
            |it: &Value| ["manager", "operation", "subresource"].iter().all(|key| it[key] == entry[key]);
        if !entries.iter().any(is_same) {
            entries.push(with_new_uids(entry, saved, live));
        }
    }
    // If an object has no entry, its first apply gives all fields to the manager `before-first-apply`, and conflicts with
    // that. This entry names a field that does not exist.
    if entries.iter().all(|it| !it["subresource"].is_null()) {
        entries.push(json!({
            "manager": PATCH_MANAGER, "operation": "Update", "apiVersion": live["apiVersion"], "fieldsType": "FieldsV1",
            "fieldsV1": {"f:metadata": {"f:annotations": {"f:kubectl-gc/restored": {}}}},
        }));
    }
    Some(entries)
}

/// Whether this entry of `managedFields` stems from the patch of `--replace`.
fn is_of_replacement(entry: &Value) -> bool {
    entry["manager"] == PATCH_MANAGER
        && ["f:data", "f:binaryData"].iter().any(|it| entry["fieldsV1"][it].is_object())
}

/// Whether somebody is known to use server-side apply for the object. Helm does from version 4. Argo CD counts in any case,
/// because `undo --finish` may know it only by its manager.
pub(crate) fn expects_apply(saved: &Value) -> bool {
    is_applied(saved) || saved.annotation(HELM_RELEASE).is_some() || Deployer::is_applied_by_argo(saved)
}

/// Whether kubectl has left out field managers that the next apply needs. Client-side apply needs none, and controllers
/// apply again by themselves.
pub(crate) fn unowned_fields(item: &Item) -> Option<ObjectFinding> {
    let is_hidden = !item.object.uid().is_empty() && item.object["metadata"]["managedFields"].is_null();
    let may_be_applied = item.object.annotation(LAST_APPLIED).is_none() && item.controller().is_none();
    (is_hidden && may_be_applied).then_some(ObjectFinding::SavedWithoutManagers)
}

/// An entry names each owner reference by its UID.
fn with_new_uids(entry: &Value, saved: &Value, live: &Value) -> Value {
    let mut entry = entry.clone();
    let key = |reference: &Value| format!("k:{}", json!({"uid": text(&reference["uid"])}));
    if let Some(fields) =
        entry.pointer_mut("/fieldsV1/f:metadata/f:ownerReferences").and_then(Value::as_object_mut)
    {
        for old in saved.owners() {
            let new = live.owners().iter().find(|it| it["kind"] == old["kind"] && it["name"] == old["name"]);
            if let (Some(set), Some(new)) = (fields.remove(&key(old)), new) {
                fields.insert(key(new), set);
            }
        }
    }
    entry
}

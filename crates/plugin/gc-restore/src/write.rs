//! The requests that change the cluster.

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_core::Target;
use serde_json::{Value, json};

use crate::archive::Item;
use crate::body::LAST_APPLIED;
use crate::file::is_applied;
use crate::object::is_same;
use crate::plan::Remark;
use crate::reason::Reason;
use crate::unfinished::{is_unfinished, unmark};

/// The field manager of the requests that create objects. Patches must use another one: a restore recognizes by this
/// name that an object still lacks its saved managers.
pub const FIELD_MANAGER: &str = "kubectl-gc-restore";

/// The field manager of patches.
pub const PATCH_MANAGER: &str = "kubectl-gc";

pub(crate) const HELM_RELEASE: &str = "meta.helm.sh/release-name";

/// What a [`Write`] does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// A POST to the collection of the target.
    Create,
    /// A JSON merge patch. Its body has the UID and the resourceVersion as preconditions.
    Patch,
    /// The same for the subresource `status`.
    PatchStatus,
}

/// A request that the caller sends once. It passes the reply to [`Restore::written`](crate::Restore::written).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Write {
    /// The kind of request.
    pub method: Method,
    /// The object.
    pub target: Target,
    /// The body.
    pub body: Value,
    /// The item for which it is sent. For a claim, the target can be its volume.
    pub(crate) item: usize,
    /// The status that the created object gets.
    pub(crate) status: Option<Value>,
}

impl Write {
    /// The request that can follow this one at once, to get ahead of an operator. `stored` is the server's reply. If the
    /// caller does not send it, the next step does.
    pub fn follow_up(&self, stored: &Value) -> Option<Write> {
        let mut body = patch_for(stored);
        body["status"] = self.status.clone()?;
        Some(Write {
            method: Method::PatchStatus,
            target: self.target.clone(),
            body,
            item: self.item,
            status: None,
        })
    }
}

/// The merge patch that removes the mark of an unfinished restore from this version of `live`. `None` if it has no mark.
pub fn unmarking(live: &Value) -> Option<Value> {
    let mut patch = patch_for(live);
    unmark(&mut patch, live);
    is_unfinished(live).then_some(patch)
}

/// A patch that changes nothing yet, and applies only to this version of `live`.
pub(crate) fn patch_for(live: &Value) -> Value {
    json!({"metadata": {"uid": live["metadata"]["uid"], "resourceVersion": live["metadata"]["resourceVersion"]}})
}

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

/// Whether somebody is known to use server-side apply for the object. Helm does from version 4.
pub(crate) fn expects_apply(saved: &Value) -> bool {
    is_applied(saved) || saved.annotation(HELM_RELEASE).is_some()
}

/// Says what the next apply cannot do, if kubectl has left out the field managers. Client-side apply needs none, and
/// controllers apply again by themselves.
pub(crate) fn unowned_fields(item: &Item) -> Option<Remark> {
    let is_hidden = !item.object.uid().is_empty() && item.object["metadata"]["managedFields"].is_null();
    let may_be_applied = item.object.annotation(LAST_APPLIED).is_none() && item.controller().is_none();
    let message = "saved without field managers; if you use Helm 4 or server-side apply, apply once without changes, \
                   or the next apply cannot remove or rename anything";
    (is_hidden && may_be_applied).then(|| Remark::note(Reason::FieldsUnowned, message))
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

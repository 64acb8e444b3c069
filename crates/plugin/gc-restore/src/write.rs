//! The requests that change the cluster.

use gc_core::Target;
use serde_json::{Value, json};

use crate::file::is_applied;
use crate::object::{elements, references, text};

/// The field manager of the requests that create objects. Patches must use another one: a restore recognizes by this
/// name that an object still lacks its saved managers.
pub const FIELD_MANAGER: &str = "kubectl-gc-restore";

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
}

/// A patch that changes nothing yet, and applies only to this version of `live`.
pub(crate) fn patch_for(live: &Value) -> Value {
    json!({"metadata": {"uid": live["metadata"]["uid"], "resourceVersion": live["metadata"]["resourceVersion"]}})
}

/// The `managedFields` that give the fields of a restored object back to their saved managers, or `None` if nothing
/// has to change. Otherwise the next server-side apply of Helm, Flux or kubectl would conflict with the restore.
pub(crate) fn managers(saved: &Value, live: &Value) -> Option<Vec<Value>> {
    let [saved_entries, live_entries] = [saved, live].map(|it| &it["metadata"]["managedFields"]);
    let is_ours = |entry: &Value| entry["manager"] == FIELD_MANAGER;
    if !is_applied(saved_entries) || !elements(live_entries).iter().any(is_ours) {
        return None;
    }
    let mut entries: Vec<Value> = elements(live_entries).iter().filter(|it| !is_ours(it)).cloned().collect();
    for entry in elements(saved_entries).iter().filter(|it| it["subresource"].is_null() && !is_ours(it)) {
        let is_same =
            |it: &Value| ["manager", "operation", "subresource"].iter().all(|key| it[key] == entry[key]);
        if !entries.iter().any(is_same) {
            entries.push(with_new_uids(entry, saved, live));
        }
    }
    Some(entries)
}

/// An entry names each owner reference by its UID.
fn with_new_uids(entry: &Value, saved: &Value, live: &Value) -> Value {
    let mut entry = entry.clone();
    let key = |reference: &Value| format!("k:{}", json!({"uid": text(&reference["uid"])}));
    if let Some(fields) =
        entry.pointer_mut("/fieldsV1/f:metadata/f:ownerReferences").and_then(Value::as_object_mut)
    {
        for old in references(saved) {
            let new =
                references(live).iter().find(|it| it["kind"] == old["kind"] && it["name"] == old["name"]);
            if let (Some(set), Some(new)) = (fields.remove(&key(old)), new) {
                fields.insert(key(new), set);
            }
        }
    }
    entry
}

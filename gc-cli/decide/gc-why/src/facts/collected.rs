//! The question what the garbage collector deletes after some objects.

use gc_api::json::Json;
use gc_api::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER, ObjectExt, ObjectId};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// What the garbage collector deletes once some objects are gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Collected {
    /// Their dependents, and the dependents of those. Objects that are terminating already are left out.
    pub objects: Vec<ObjectId>,
    /// The resources that could not be listed, and may have more dependents.
    pub unlisted: Vec<String>,
    /// Those of `objects` that go with their namespace or their definition, whatever their owners are.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub contents: Vec<ObjectId>,
    /// A direct dependent that stays if its owner reference is removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keepable: Option<Box<Ownership>>,
    /// The owners that other finalizers still hold. Their dependents stay as long as they do.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waiting: Vec<WaitingOwner>,
}

/// A dependent and its only owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ownership {
    /// The object that has the owner reference.
    pub dependent: ObjectId,
    /// The object that the reference names.
    pub owner: ObjectId,
}

/// An owner that does not go at once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitingOwner {
    /// The owner.
    pub object: ObjectId,
    /// The finalizers that it still has.
    pub finalizers: Vec<String>,
}

impl Collected {
    /// Records the finalizers that still hold the full object `owner` after the finalizer `removed` is gone.
    pub fn record_finalizers(&mut self, owner: &Value, removed: &str) {
        let object = ObjectId::of(owner);
        let of_spec = if object.is("", "Namespace") { owner.items("spec.finalizers") } else { &[] };
        let all = owner.finalizers().chain(of_spec.iter().filter_map(Value::as_str));
        let finalizers: Vec<String> = all.filter(|name| *name != removed).map(String::from).collect();
        // With these policies, the dependents go before their owner, or do not go at all.
        let has_policy =
            finalizers.iter().any(|name| name == FOREGROUND_FINALIZER || name == ORPHAN_FINALIZER);
        if !finalizers.is_empty() && !has_policy {
            self.waiting.push(WaitingOwner { object, finalizers });
        }
    }

    /// Whether it is certain that the garbage collector deletes nothing.
    pub fn is_empty(&self) -> bool {
        self.objects.is_empty() && self.unlisted.is_empty()
    }
}

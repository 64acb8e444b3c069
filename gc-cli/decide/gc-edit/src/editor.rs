//! The changes to one version of one object.

use gc_api::{ApiResource, FOREGROUND_FINALIZER, Malformed, ORPHAN_FINALIZER, ObjectMeta, OwnerReference};
use gc_core::Class;
use gc_core::owner::{Editable, metadata};
use serde_json::{Value, json};

/// Why a change must not be made.
#[derive(Debug, PartialEq, Eq)]
pub enum Refusal {
    /// A patch replaces the whole list, so it would drop the entries that could not be decoded (S9).
    Malformed(Malformed),
    /// The object is being deleted, so no owner can keep it.
    Terminating,
    /// The same for its namespace.
    NamespaceTerminating,
    /// Only the garbage collector may remove this finalizer.
    CollectorFinalizer,
    /// The finalizer is in the spec of a namespace, whose objects would stay in etcd.
    NamespaceFinalizer,
    /// The object does not have the finalizer.
    NoSuchFinalizer,
    /// The removed owner may be the only one that keeps the object.
    LastOwner,
    /// The new owner is being deleted, and would take the object along.
    OwnerTerminating,
    /// The reference to the new owner would be invalid.
    InvalidOwner(metadata::Error),
}

/// What happens to an object after it has lost an owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It has no other owner.
    Unowned,
    /// Another owner keeps it.
    Owned,
    /// All other owners are orphaning it.
    Orphaned,
    /// It was garbage, and still is.
    Garbage,
    /// The removed owner did not keep it, and the others may not keep it either.
    Uncertain,
}

impl Fate {
    /// Whether the garbage collector leaves the object alone.
    pub fn stays(self) -> bool {
        matches!(self, Fate::Unowned | Fate::Owned | Fate::Orphaned)
    }
}

/// An object whose metadata can be patched.
#[derive(Clone, Copy, Debug)]
pub struct Editor<'a>(&'a ObjectMeta);

/// An object whose owners can be changed.
#[derive(Clone, Copy, Debug)]
pub struct OwnerEditor<'a>(&'a ObjectMeta);

impl<'a> Editor<'a> {
    /// Refuses a malformed object.
    pub fn new(meta: &'a ObjectMeta) -> Result<Editor<'a>, Refusal> {
        meta.malformed.map_or(Ok(Editor(meta)), |malformed| Err(Refusal::Malformed(malformed)))
    }

    /// The patch that removes a finalizer. `object` is the whole object.
    pub fn remove_finalizer(self, object: &Value, finalizer: &str) -> Result<Value, Refusal> {
        let mut in_spec = object["spec"]["finalizers"].as_array().into_iter().flatten();
        let is_in_spec = object["kind"] == "Namespace" && in_spec.any(|name| name == finalizer);
        if is_in_spec && !self.0.has_finalizer(finalizer) {
            return Err(Refusal::NamespaceFinalizer);
        }
        if [FOREGROUND_FINALIZER, ORPHAN_FINALIZER].contains(&finalizer) {
            return Err(Refusal::CollectorFinalizer);
        }
        if !self.0.has_finalizer(finalizer) {
            return Err(Refusal::NoSuchFinalizer);
        }
        let others = self.0.finalizers.iter().filter(|name| *name != finalizer);
        Ok(patch(self.0, "finalizers", &others.map(String::as_str).collect()))
    }

    /// Refuses an object that goes whatever its owners are.
    pub fn owners(self, is_namespace_terminating: bool) -> Result<OwnerEditor<'a>, Refusal> {
        match (self.0.being_deleted, is_namespace_terminating) {
            (true, _) => Err(Refusal::Terminating),
            (false, true) => Err(Refusal::NamespaceTerminating),
            (false, false) => Ok(OwnerEditor(self.0)),
        }
    }
}

impl OwnerEditor<'_> {
    /// The patch that removes an owner. `is_gone` must be false if that owner cannot be read. `others` has the class of
    /// each other owner, or `None` if it cannot be read.
    pub fn remove(
        self,
        removed: &OwnerReference,
        is_gone: bool,
        others: &[Option<Class>],
    ) -> Result<(Value, Fate), Refusal> {
        let fate = if others.is_empty() {
            Fate::Unowned
        } else if others.contains(&Some(Class::Solid)) {
            Fate::Owned
        } else if others.iter().all(|class| *class == Some(Class::Orphaned)) {
            // One orphaning owner is not enough. kube-controller-manager removes only the reference to that owner, and
            // then deletes the object if its other owners are gone.
            Fate::Orphaned
        } else if !is_gone {
            return Err(Refusal::LastOwner);
        } else if others.iter().all(|class| matches!(class, Some(Class::Dangling | Class::Waiting))) {
            Fate::Garbage
        } else {
            Fate::Uncertain
        };
        let kept: Vec<&OwnerReference> =
            self.0.owner_references.iter().filter(|owner| owner.uid != removed.uid).collect();
        Ok((patch(self.0, "ownerReferences", &json!(kept)), fate))
    }

    /// The patch that adds an owner, and the UIDs of the references that it replaces. The owner must be read after the
    /// object, so that a reference with its name and another UID is known to be stale.
    pub fn add(
        self,
        resource: &ApiResource,
        owner: &ObjectMeta,
        is_controller: bool,
    ) -> Result<(Value, Vec<String>), Refusal> {
        if owner.being_deleted {
            return Err(Refusal::OwnerTerminating);
        }
        let (api_version, ObjectMeta { namespace, name, uid, .. }) = (&resource.api_version(), owner);
        let kind = &resource.kind;
        let owner = metadata::Owner { api_version, kind, namespace, name, uid, block_owner_deletion: None };
        let mut edited = Editable(self.0.clone());
        let adopted = match is_controller {
            true => metadata::set_controller_reference(&mut edited, &owner),
            false => edited.add_owner(&owner),
        };
        adopted.map_err(Refusal::InvalidOwner)?;
        let references = edited.0.owner_references;
        let stale =
            self.0.owner_references.iter().filter(|old| references.iter().all(|new| new.uid != old.uid));
        Ok((patch(self.0, "ownerReferences", &json!(references)), stale.map(|old| old.uid.clone()).collect()))
    }
}

fn patch(meta: &ObjectMeta, field: &str, value: &Value) -> Value {
    json!({"uid": meta.uid, "resourceVersion": meta.resource_version, field: value})
}

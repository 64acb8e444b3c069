//! The patch that keeps one object.

use gc_api::{ObjectMeta, OwnerReference, Target};
use gc_graph::Uid;
use serde_json::{Value, json};

/// Why an [`Edit`] no longer applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stale {
    /// The object is terminating, or was replaced.
    Deleted,
    /// Somebody has changed its owners.
    OtherOwners,
}

/// A change to the owner references of one object.
#[derive(Debug)]
pub struct Edit {
    /// The object.
    pub target: Target,
    /// All references that the plan was made for.
    pub before: Vec<OwnerReference>,
    /// The references to remove, each with the object that takes the owner's place, if any.
    pub owners: Vec<(OwnerReference, Option<(Target, Uid)>)>,
}

impl Edit {
    /// The references after the change.
    pub fn references(&self) -> Vec<OwnerReference> {
        self.apply_to(&self.before)
    }

    /// The `metadata` of the patch for the object with this `uid`, which was just read as `now`. The preconditions do
    /// not cover the new owners, so the caller has to check that they still exist.
    pub fn patch(&self, uid: &Uid, now: &ObjectMeta) -> Result<Value, Stale> {
        if Uid::new(&now.uid) != *uid || now.being_deleted {
            return Err(Stale::Deleted);
        }
        // A controller may have changed the status since the plan. Only a change of the owners voids the plan.
        if now.malformed.is_some()
            || !now.owner_references.iter().map(identity).eq(self.before.iter().map(identity))
        {
            return Err(Stale::OtherOwners);
        }
        let references = self.apply_to(&now.owner_references);
        Ok(json!({"uid": now.uid, "resourceVersion": now.resource_version, "ownerReferences": references}))
    }

    fn apply_to(&self, references: &[OwnerReference]) -> Vec<OwnerReference> {
        let mut after: Vec<OwnerReference> = Vec::new();
        for reference in references {
            match self.owners.iter().find(|(lost, _)| identity(lost) == identity(reference)) {
                None => after.push(reference.clone()),
                Some((_, Some((owner, uid))))
                    if !references.iter().chain(&after).any(|it| Uid::new(&it.uid) == *uid) =>
                {
                    let (api_version, uid) = (owner.resource.api_version(), uid.to_string());
                    after.push(OwnerReference { api_version, uid, ..reference.clone() });
                }
                Some(_) => {}
            }
        }
        after
    }
}

fn identity(reference: &OwnerReference) -> (&str, &str, Uid) {
    (&reference.kind, &reference.name, Uid::new(&reference.uid))
}

//! Follows the owners of an object to the top. An owner that exists may itself be waiting to be deleted.

use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use crate::facts::{Answer, Facts, OwnerClass, Owners, Question};

/// This also ends a circle of owners.
const LEVELS_MAX: usize = 8;

/// The nearest object above another one whose deletion takes that along.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ancestor {
    pub(crate) id: ObjectId,
    pub(crate) reason: Reason,
}

/// Why an ancestor goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    Terminating,
    OwnerGone(ObjectId),
    /// Its owner is being deleted in the foreground.
    OwnerWaiting(ObjectId),
}

/// `None` if one of the object's `owners` that exist is not known to go.
pub(crate) fn find(facts: &Facts, object: &Value, owners: &Owners) -> Option<Ancestor> {
    find_within(facts, object, owners, LEVELS_MAX)
}

fn find_within(facts: &Facts, object: &Value, owners: &Owners, levels: usize) -> Option<Ancestor> {
    let mut found = None;
    for (id, class, _) in &owners.owners {
        match class {
            OwnerClass::Solid => {
                let reference = object.owners().iter().find(|reference| reference["uid"] == id.uid)?;
                let owner = facts.owner(object, reference)?;
                let ancestor = at_or_above(facts, owner, levels.checked_sub(1)?)?;
                found.get_or_insert(ancestor);
            }
            OwnerClass::Gone | OwnerClass::Waiting => {}
            OwnerClass::Orphaning | OwnerClass::Unknown => return None,
        }
    }
    found
}

fn at_or_above(facts: &Facts, object: &Value, levels: usize) -> Option<Ancestor> {
    let id = ObjectId::of(object);
    if object.is_terminating() {
        return Some(Ancestor { id, reason: Reason::Terminating });
    }
    if object.owners().is_empty() {
        return None;
    }
    let Some(Answer::Owners(owners)) = facts.ask(Question::Owners(id.clone())) else { return None };
    if !owners.is_garbage {
        return find_within(facts, object, owners, levels);
    }
    let reason = match owners.owners.first()? {
        (owner, OwnerClass::Waiting, _) => Reason::OwnerWaiting(owner.clone()),
        (owner, ..) => Reason::OwnerGone(owner.clone()),
    };
    Some(Ancestor { id, reason })
}

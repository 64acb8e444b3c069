//! Another kind with the same name, such as an operator's Role beside that of Kubernetes.

use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use crate::facts::Facts;
use crate::finding::{Cause, Finding, Step};

/// Finds the terminating object that a user has probably meant, if the one that kubectl chooses is not terminating.
pub(super) fn terminating_namesake(facts: &Facts, id: &ObjectId, _: &mut Finding) -> Option<Finding> {
    let own = facts.kind_of(id)?;
    // Only an object that exists has a UID.
    if !id.uid.is_empty() && facts.read(id).is_ok_and(Value::is_terminating) {
        return None;
    }
    let kinds =
        facts.kinds().iter().filter(|it| it.group != own.group && it.kind == own.kind && it.kind != "Event");
    let kinds = kinds.filter(|it| !it.namespaced || !id.namespace.is_empty());
    let found: Vec<_> = kinds.flat_map(|kind| facts.read(&kind.object(&id.namespace, &id.name))).collect();
    let other = ObjectId::of(found.into_iter().find(|it| it.is_terminating())?);
    Some(Finding { steps: vec![Step::AskAbout(other.clone())], ..Finding::new(Cause::Namesake, vec![other]) })
}

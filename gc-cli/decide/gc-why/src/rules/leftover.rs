//! A custom object that has outlived an earlier definition of its kind.

use gc_api::{ObjectExt, ObjectId, is_built_in};

use crate::facts::{Facts, Question};
use crate::finding::{Cause, Evidence, Finding};
use crate::time::REACTION_S;

const DEFINITIONS: &str = "customresourcedefinitions.apiextensions.k8s.io";

/// The API server sets both creation times, and accepts no object before its definition exists.
pub(super) fn older_than_definition(facts: &Facts, id: &ObjectId, note: &mut Finding) -> Option<Finding> {
    if note.cause != Cause::About || is_built_in(id.group()) {
        return None;
    }
    let name = facts.kind_of(id)?.resource();
    let question =
        Question::Get { resource: DEFINITIONS.into(), namespace: String::new(), name: name.clone() };
    if !facts.can_answer(&question) {
        return None;
    }
    let created_s = facts.read(id).ok()?.created_s()?;
    let defined_s = facts.get(DEFINITIONS, "", &name).ok()?.created_s()?;
    // The clocks of two API servers can differ.
    if created_s.saturating_add(REACTION_S) < defined_s {
        note.note(Evidence::OlderThanDefinition { created_s, defined_s });
    }
    None
}

//! Some controllers put one finalizer on an object for each object that depends on it, and can forget to remove it.

use gc_api::json::Json;
use gc_api::{ObjectId, is_built_in};
use serde_json::Value;

use crate::Outlook;
use crate::case::Case;
use crate::facts::Missing;
use crate::finding::{Evidence, Finding, Resort, State, Step};
use crate::time::LASTING_S;
use crate::words::names;

/// Removing such a finalizer lets the controller clean up, which removing its main finalizer would skip.
pub(crate) fn stale_marker(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    let [object] = case.end.sample[..] else { return None };
    let finalizers = object.items("metadata.finalizers");
    if finalizers.len() < 2 || case.age_s < LASTING_S || case.controller.state() != State::Healthy {
        return None;
    }
    if let Some(dependent) = missing_dependent(case, object, case.finalizer) {
        finding.note(Evidence::StandsFor(dependent));
        finding.advise_all(&case.release(Resort::Stale));
        return Some(Outlook::Stuck);
    }
    let marker =
        finalizers.iter().map(|it| it.text("")).find(|it| missing_dependent(case, object, it).is_some())?;
    finding.advise(Step::ReleaseOtherFirst(marker.into()));
    Some(Outlook::Unknown)
}

/// The object that a finalizer such as `user.alice` or `dependency.of.orders-db` names, if the controller says that it
/// waits for that object or its kind, and it does not exist.
fn missing_dependent(case: &Case<'_>, object: &Value, finalizer: &str) -> Option<ObjectId> {
    let (id, (prefix, name)) = (ObjectId::of(object), finalizer.rsplit_once('.')?);
    let mut messages = case.messages_about(object);
    messages.retain(|it| {
        it.is_about_users() && !is_built_in(id.group()) && name != id.name && !name.contains('/')
    });
    let is_named =
        |word: &str| messages.iter().any(|it| names(&it.text, word) && !it.text.contains(finalizer));
    let mut kinds = case.facts.kinds().iter().filter(|it| it.group == id.group());
    let kind = match kinds.find(|it| it.is_called(prefix) && is_named(&it.kind)) {
        Some(kind) => kind,
        None => case.facts.kind_of(&id).filter(|_| prefix.contains("depend") && is_named(name))?,
    };
    Some(kind.object(&id.namespace, name)).filter(|it| case.facts.read(it) == Err(Missing::Absent))
}

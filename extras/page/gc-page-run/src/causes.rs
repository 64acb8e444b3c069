//! Says why the objects of an owner that was never seen deleted are gone.

use gc_api::ObjectId;
use gc_api::json::Json;
use gc_graph::{Coordinate, Uid};
use gc_journal::{Owner, OwnerState};
use gc_threads::lock;
use serde_json::Value;

use crate::live_page::LivePage;

/// Gives each such cause in `/ui/deleted` the field `explanation`, which is about any one of its dependents.
pub(crate) fn explain_absent_owners(
    deletions: &mut Value,
    page: &LivePage,
    is_visible: &dyn Fn(&Coordinate) -> bool,
) {
    let causes = deletions.get_mut("causes").and_then(Value::as_array_mut).into_iter().flatten();
    for cause in causes.filter(|cause| cause["wasObserved"] == false) {
        let [api_version, kind, name, uid] = ["apiVersion", "kind", "name", "uid"].map(|it| cause.text(it));
        let owner = ObjectId::new(api_version, kind, "", name, uid);
        // The owner was absent in the namespace of its dependents, so one that exists is in another.
        let state = match find(page, &owner) {
            Some(live) if is_visible(&live) => OwnerState::Elsewhere(live.namespace),
            Some(_) | None => OwnerState::Missing,
        };
        let reason = Owner { id: owner, state }.why_lost();
        cause["explanation"] = format!("The garbage collector has deleted it, because {reason}.").into();
    }
}

fn find(page: &LivePage, owner: &ObjectId) -> Option<Coordinate> {
    let state = lock(&page.sources.state);
    let node = state.graph().get(&Uid::new(&owner.uid))?;
    let is_named = node.kind() == owner.kind && node.name() == owner.name;
    (is_named && !node.is_virtual() && !node.namespace().is_empty()).then(|| node.coordinate())
}

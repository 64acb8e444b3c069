//! Reads the owners of an object, and classifies them as the garbage collector does.

use gc_api::ObjectId;
use gc_client::OwnerReference;
use gc_core::Class;
use gc_why::{Answer, OwnerClass};
use gc_why_client::{OwnerState, owners, read_owner};

use super::requests::Server;

pub(super) fn read(server: &Server<'_>, id: &ObjectId) -> Answer {
    let resource = server.api.kinds.resolve(&id.api_version, &id.kind);
    let Some(meta) =
        resource.and_then(|it| server.api.get_metadata(it, &id.namespace, &id.name).needed().ok())
    else {
        return Answer::Failed(0, "the object cannot be read".into());
    };
    let states = meta.owner_references.iter().map(|it| (it, classify(server, it, &id.namespace)));
    let mut found = owners(&server.api, &id.namespace, states);
    let mut classes = found.owners.iter().map(|(_, class, _)| class);
    found.is_garbage = !found.owners.is_empty()
        && classes.all(|class| matches!(class, OwnerClass::Gone | OwnerClass::Waiting));
    found.stays_until = "somebody deletes it".into();
    Answer::Owners(found)
}

/// The class of an owner, and its state in words. `namespace` is that of the dependent.
pub(super) fn classify(
    server: &Server<'_>,
    reference: &OwnerReference,
    namespace: &str,
) -> (Option<Class>, String) {
    let state = read_owner(&server.api, reference, namespace);
    let words = match &state {
        OwnerState::Terminating(finalizers) if !finalizers.is_empty() => {
            format!("being deleted, but held by {}", finalizers.join(", "))
        }
        OwnerState::Absent(_) | OwnerState::Replaced => match other_namespace(server, reference) {
            Some(other) => format!("in the namespace {other}, so it counts as deleted"),
            // The reference can also be wrong, so the owner need not be gone.
            None if matches!(state, OwnerState::Replaced) => {
                "not found; the object with its name has another UID".into()
            }
            None => "not found".into(),
        },
        _ => state.to_string(),
    };
    (state.class(), words)
}

/// The namespace of the object with the kind, the name and the UID of `reference`.
fn other_namespace(server: &Server<'_>, reference: &OwnerReference) -> Option<String> {
    let resource =
        server.api.kinds.resolve(&reference.api_version, &reference.kind).filter(|it| it.namespaced)?;
    let fields = format!("metadata.name={}", reference.name);
    let Answer::Objects(namesakes) = server.list(&resource.to_string(), "", "", &fields) else { return None };
    namesakes.iter().map(ObjectId::of).find(|it| it.uid == reference.uid).map(|it| it.namespace)
}

//! Reads the owners of an object, and classifies them as the garbage collector does.

use gc_client::{Error, OwnerReference};
use gc_core::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER};
use gc_why::{Answer, ObjectId, OwnerClass, Owners};

use super::requests::Server;

pub(super) fn read(server: &Server<'_>, id: &ObjectId) -> Answer {
    let resource = server.kinds.resolve(&id.api_version, &id.kind);
    let Some(meta) = resource.and_then(|it| server.client.read(it, &id.namespace, &id.name).ok()) else {
        return Answer::Failed(0, "the object cannot be read".into());
    };
    let mut found = Owners::default();
    for reference @ OwnerReference { api_version, kind, name, uid, .. } in &meta.owner_references {
        let owner = ObjectId::new(api_version, kind, "", name, uid);
        let is_unavailable = server.discovery.failed.iter().any(|(version, _)| version == api_version);
        if server.kinds.resolve(api_version, kind).is_none() && !is_unavailable {
            let meant = server.kinds.similar(api_version, kind).map(|it| {
                let namespace = if it.namespaced { id.namespace.as_str() } else { "" };
                ObjectId::new(&it.api_version(), &it.kind, namespace, name, uid)
            });
            found.unserved.push((owner.clone(), meant));
        }
        let (class, state) = classify(server, reference, &id.namespace);
        found.owners.push((owner, class, state));
    }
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
) -> (OwnerClass, String) {
    let Some(resource) = server.kinds.resolve(&reference.api_version, &reference.kind) else {
        return (OwnerClass::Unknown, "unknown: its kind is not served".into());
    };
    if resource.namespaced && namespace.is_empty() {
        return (
            OwnerClass::Unknown,
            "invalid: a cluster-scoped object cannot have an owner in a namespace".into(),
        );
    }
    let namespace = if resource.namespaced { namespace } else { "" };
    let (class, state) = match server.client.read(resource, namespace, &reference.name) {
        Ok(owner) if owner.uid != reference.uid => {
            (OwnerClass::Gone, "gone; another object has its name now")
        }
        Ok(owner) if !owner.being_deleted => (OwnerClass::Solid, "exists"),
        Ok(owner) if owner.has_finalizer(ORPHAN_FINALIZER) => {
            (OwnerClass::Orphaning, "being deleted; its dependents stay")
        }
        Ok(owner) if owner.has_finalizer(FOREGROUND_FINALIZER) => {
            (OwnerClass::Waiting, "being deleted; waits for its dependents")
        }
        Ok(owner) if owner.finalizers.is_empty() => (OwnerClass::Solid, "being deleted, but still there"),
        Ok(owner) => {
            return (
                OwnerClass::Solid,
                format!("being deleted, but held by {}", owner.finalizers.join(", ")),
            );
        }
        Err(Error::Status(status)) if status.proves_absent(resource, &reference.name) => {
            (OwnerClass::Gone, "gone")
        }
        Err(error) => return (OwnerClass::Unknown, format!("unknown: {error}")),
    };
    (class, state.into())
}

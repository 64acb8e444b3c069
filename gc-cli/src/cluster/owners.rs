//! Reads the owners of an object, and classifies them as the garbage collector does.

use gc_api::policy_of_finalizers;
use gc_client::{ApiResource, ObjectMeta, OwnerReference};
use gc_core::{Class, Facts, Verdict, verdict};
use gc_why_client::{OwnerState, read_owner};

use crate::cluster::Cluster;

/// An owner reference, the garbage collector's classification of the owner, and a description of the owner's state.
pub(crate) type Owner<'a> = (&'a OwnerReference, (Option<Class>, String));

/// Reads the owners of an object. Returns the state of each owner, and the verdict that the garbage collector would
/// reach for the object. The verdict is `None` if any owner cannot be looked up.
pub(crate) fn judge<'a>(cluster: &Cluster, meta: &'a ObjectMeta) -> (Vec<Owner<'a>>, Option<Verdict>) {
    let owners = meta.owner_references.iter().map(|it| (it, state_of(cluster, it, meta)));
    let owners: Vec<Owner<'a>> = owners.collect();
    let classes: Option<Vec<Class>> = owners.iter().map(|(_, (class, _))| *class).collect();
    let verdict = classes.map(|classes| {
        verdict(&Facts {
            classes: &classes,
            has_dependents: false,
            has_dependent_in_foreground_deletion: false,
            finalizer_policy: policy_of_finalizers(|finalizer| meta.has_finalizer(finalizer)),
        })
    });
    (owners, verdict)
}

/// Reads an owner, and returns its class and a description of its state. The class is `None` if the owner cannot be
/// looked up.
fn state_of(
    cluster: &Cluster,
    reference: &OwnerReference,
    dependent: &ObjectMeta,
) -> (Option<Class>, String) {
    let state = read_owner(&cluster.client, &cluster.kinds, reference, &dependent.namespace);
    let words = match &state {
        OwnerState::NotServed if cluster.note_unavailable(|version| version == reference.api_version) => {
            "unknown: its API is not available".into()
        }
        OwnerState::Absent(resource) => describe_missing_owner(cluster, resource, reference),
        OwnerState::Unreadable(resource, error) => {
            cluster.gaps.add_unread(resource, error);
            state.to_string()
        }
        _ => state.to_string(),
    };
    (state.class(), words)
}

/// Describes an owner that a GET did not find. The owner is either gone or in another namespace. The garbage collector
/// treats both cases as a deleted owner.
fn describe_missing_owner(cluster: &Cluster, resource: &ApiResource, reference: &OwnerReference) -> String {
    let mut state = "gone".to_owned();
    // If the list fails or is forbidden, the owner is reported as gone, which is how the garbage collector treats it.
    let listed = cluster.client.list(resource, "", &mut |owner| {
        if owner.uid == reference.uid {
            state = format!("invalid: it is in the namespace {}", owner.namespace);
        }
    });
    cluster.noting(resource, listed);
    state
}

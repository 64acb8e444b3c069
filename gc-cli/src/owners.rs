//! `kubectl gc why` for an object that is not terminating: reports the state of its owners.

use std::io::Write;

use gc_client::{ApiResource, Error, ObjectMeta, OwnerReference};
use gc_core::explain::ObjectHistory;
use gc_core::{
    Class, FOREGROUND_FINALIZER, Facts, ORPHAN_FINALIZER, Target, Verdict, policy_of_finalizers, verdict,
};
use gc_graph::Uid;
use serde_json::{Value, json};

use crate::args::Format;
use crate::cluster::Cluster;
use crate::evidence::read_evidence;
use crate::failure::Failure;
use crate::jobs::stays_until;
use crate::json;
use crate::report::Report;
use crate::text::{name, printable, words_for_health, write_table};

/// An owner reference, the garbage collector's classification of the owner, and a description of the owner's state.
pub(crate) type Owner<'a> = (&'a OwnerReference, (Option<Class>, String));

/// Prints the owners of an object and the garbage collector's verdict. Returns true if the garbage collector should
/// delete the object, or if its namespace is terminating.
pub(crate) fn why_it_stays(
    cluster: &mut Cluster,
    target: &Target,
    (meta, object): (&ObjectMeta, &Value),
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let terminating = cluster.terminating_namespace(&meta.namespace);
    let (owners, verdict) = judge(cluster, meta);
    let is_overdue = matches!(verdict, Some(Verdict::Delete { .. }));
    let should_be_deleted = is_overdue || terminating.is_some();
    if out.format != Format::Text {
        let owners = owners.iter().map(|(owner, (class, state))| {
            let exists = class.map(|class| class != Class::Dangling);
            json!({
                "apiVersion": owner.api_version, "kind": owner.kind, "name": owner.name, "uid": owner.uid,
                "exists": exists, "state": state,
            })
        });
        let fields = json!({
            "object": cluster.inventory.graph().get(&Uid::new(&meta.uid)).map(json::object),
            "isTerminating": false,
            "shouldBeDeleted": should_be_deleted,
            "owners": owners.collect::<Value>(),
        });
        out.add(fields);
        return Ok(should_be_deleted);
    }
    let state = match (&terminating, &verdict) {
        (Some(namespace), _) => {
            format!("is not deleted yet, but will be, because {namespace} is being deleted.")
        }
        _ if owners.is_empty() => {
            let until = stays_until(&target.resource, object);
            format!("is not being deleted. It has no owners, so it stays until {until}.")
        }
        _ if has_solid_owner(&owners) => "is not being deleted, because it has an owner that exists.".into(),
        _ if all_are_orphaning(&owners) => {
            let until = stays_until(&target.resource, object);
            format!("is not being deleted. Its owners are orphaning it, so it stays until {until}.")
        }
        _ if owners.iter().any(|(_, (class, _))| *class == Some(Class::Orphaned)) => {
            "is not being deleted, but may be deleted later, because only some of its owners are orphaning it.".into()
        }
        (_, Some(Verdict::Delete { .. })) => {
            "should be deleted, because all of its owners have been deleted.".into()
        }
        _ => "is not being deleted. It stays only if an owner exists whose state is unknown.".into(),
    };
    writeln!(out, "{}", printable(&format!("{} {state}", cluster.target_name(target))))?;
    if owners.is_empty() {
        return Ok(should_be_deleted);
    }
    let mut rows = vec![vec!["OWNER".to_owned(), "STATE".to_owned()]];
    rows.extend(owners.into_iter().map(|(reference, (_, state))| {
        vec![name(&reference.kind, &reference.api_version, "", &reference.name, ""), state]
    }));
    writeln!(out)?;
    write_table(out, "", &rows)?;
    if is_overdue {
        let evidence = read_evidence(cluster, [FOREGROUND_FINALIZER]);
        let health = evidence.health(FOREGROUND_FINALIZER, &ObjectHistory::default());
        writeln!(out, "\nThe garbage collector {}", printable(&words_for_health(&health)))?;
    }
    Ok(should_be_deleted)
}

pub(crate) fn has_solid_owner(owners: &[Owner<'_>]) -> bool {
    owners.iter().any(|(_, (class, _))| *class == Some(Class::Solid))
}

/// One orphaning owner is not enough to keep an object. kube-controller-manager removes only the reference to that
/// owner, and then deletes the object if its other owners are gone.
pub(crate) fn all_are_orphaning(owners: &[Owner<'_>]) -> bool {
    owners.iter().all(|(_, (class, _))| *class == Some(Class::Orphaned))
}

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
    let Some(resource) = cluster.kinds.resolve(&reference.api_version, &reference.kind) else {
        if cluster.note_unavailable(|version| version == reference.api_version) {
            return (None, "unknown: its API is not available".into());
        }
        return (None, "unknown: its kind is not served".into());
    };
    if resource.namespaced && dependent.namespace.is_empty() {
        return (None, "invalid: a cluster-scoped object cannot have an owner in a namespace".into());
    }
    let namespace = if resource.namespaced { dependent.namespace.as_str() } else { "" };
    match cluster.client.read(resource, namespace, &reference.name) {
        Ok(owner) if owner.uid != reference.uid => {
            (Some(Class::Dangling), "gone; another object has its name now".into())
        }
        Ok(owner) if owner.being_deleted && owner.has_finalizer(ORPHAN_FINALIZER) => {
            (Some(Class::Orphaned), "being deleted; its dependents stay".into())
        }
        Ok(owner) if owner.being_deleted && owner.has_finalizer(FOREGROUND_FINALIZER) => {
            (Some(Class::Waiting), "being deleted; waits for its dependents".into())
        }
        Ok(owner) if owner.being_deleted => (Some(Class::Solid), "being deleted, but still there".into()),
        Ok(_) => (Some(Class::Solid), "exists".into()),
        Err(Error::Status(status)) if status.proves_absent(resource, &reference.name) => {
            (Some(Class::Dangling), describe_missing_owner(cluster, resource, reference))
        }
        Err(error) => {
            cluster.note_read_failure(resource, &error);
            (None, format!("unknown: {error}"))
        }
    }
}

/// Whether an owner is known to be gone or in foreground deletion, so that it does not keep `dependent`.
pub(crate) fn is_known_gone(cluster: &Cluster, reference: &OwnerReference, dependent: &ObjectMeta) -> bool {
    let Some(resource) = cluster.kinds.resolve(&reference.api_version, &reference.kind) else { return false };
    let namespace = if resource.namespaced { dependent.namespace.as_str() } else { "" };
    match cluster.client.read(resource, namespace, &reference.name) {
        Ok(owner) => {
            let is_waiting =
                owner.has_finalizer(FOREGROUND_FINALIZER) && !owner.has_finalizer(ORPHAN_FINALIZER);
            owner.uid != reference.uid || (owner.being_deleted && is_waiting)
        }
        Err(error) => {
            matches!(error, Error::Status(status) if status.proves_absent(resource, &reference.name))
        }
    }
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

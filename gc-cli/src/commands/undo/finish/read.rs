//! Reads what rescues have left. Every failed request is an error, because a missing claim would pass for a deleted one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use gc_api::json::Json;
use gc_api::{ObjectExt, Reference, claims_of};
use gc_client::{Error, ListQuery};
use gc_core::Target;
use gc_deployers::sync::{deployers_of, is_sync};
use gc_restore::finish::{Disk, Facts, Scope, can_have_operator};
use serde_json::Value;

use crate::cluster::{Cluster, send_in_parallel};
use crate::commands::shared::safe_point;
use crate::commands::shared::syncs::Syncs;
use crate::commands::undo::flags::Flags;
use crate::output::failure::Failure;
use crate::select::manifests;
use crate::select::saved::pairs;

pub(super) fn scope(cluster: &Cluster, flags: &Flags) -> Result<Scope, Failure> {
    let mut scope = Scope::default();
    for (word, name) in pairs(&flags.words)? {
        let is_volume = cluster.resource(word).is_some_and(|it| it.resource == "persistentvolumes");
        let Some(name) = name.filter(|_| is_volume) else {
            return Err(Failure::new(format!("--finish cannot select {:?}", flags.words.join(" ")))
                .hint("use -n NAMESPACE, -f FILE or pv/NAME"));
        };
        scope.volumes.insert(name.to_owned());
    }
    if !flags.filename.is_empty() {
        scope
            .saved
            .extend(manifests::read_saved(&flags.filename, flags.recursive)?.into_iter().map(|it| it.object));
        if scope.saved.is_empty() {
            return Err(Failure::new("there are no objects in the files of -f"));
        }
    }
    if cluster.is_namespace_given {
        scope.namespace = cluster.shown_namespace().into();
    }
    scope.default_namespace.clone_from(&cluster.namespace);
    Ok(scope)
}

pub(super) fn facts(cluster: &Cluster, scope: &Scope) -> Result<Facts, Error> {
    let mut facts = Facts::default();
    facts.volumes = cluster.list_volumes(|_| true)?;
    facts.snapshots = safe_point::list(cluster, "volumesnapshots", &scope.namespace)?;
    facts.snapshots.extend(safe_point::list(cluster, "volumesnapshotcontents", "")?);
    let disks = scope.disks(&facts);
    read_claims(cluster, &mut facts, &Vec::from_iter(&disks))?;
    for (namespace, Deployed { syncs, objects }) in deployed(cluster, scope, &facts)? {
        if syncs.is_paused() {
            facts.paused_namespaces.insert(namespace.clone());
        }
        if !syncs.prunes(&objects).is_empty() {
            facts.pruning_namespaces.insert(namespace);
        }
    }
    Ok(facts)
}

/// What syncs have deployed to the namespace of a rescue.
pub(super) struct Deployed {
    /// One that has stalled in the accident counts as paused.
    pub(super) syncs: Syncs,
    /// The claims and snapshots there, and what can take them along: workloads, owners at any depth, and the namespace.
    pub(super) objects: Vec<Value>,
}

/// By namespace.
pub(super) fn deployed(
    cluster: &Cluster,
    scope: &Scope,
    facts: &Facts,
) -> Result<BTreeMap<String, Deployed>, Error> {
    let mut deployed = BTreeMap::new();
    if !cluster.discovery.resources.iter().any(|resource| is_sync(&resource.group, &resource.kind)) {
        return Ok(deployed);
    }
    let mut namespaces: BTreeSet<String> =
        scope.disks(facts).into_iter().map(|disk| disk.namespace).collect();
    namespaces.extend(scope.own_snapshots(facts).into_iter().map(|snapshot| snapshot.namespace));
    namespaces.remove("");
    // A claim from a template has no mark of a sync, but its StatefulSet or custom resource has.
    let mut marked = cluster.list_in("apps", "statefulsets", &namespaces)?;
    marked.extend(facts.claims.iter().chain(&facts.pods).chain(&facts.snapshots).cloned());
    for namespace in namespaces {
        let contents = marked.iter().filter(|object| object.namespace() == namespace).cloned().collect();
        let mut objects = with_owners(cluster, &namespace, contents)?;
        objects.extend(read_namespace(cluster, &namespace)?);
        let named = objects.iter().flat_map(deployers_of).collect();
        let mut syncs = Syncs::read(cluster, &named, &BTreeSet::new());
        if let Some(error) = syncs.failed_read.take() {
            return Err(error);
        }
        // A sync that has failed since the claims returned has another cause than the accident.
        let claims = facts.claims.iter().filter(|claim| claim.namespace() == namespace);
        if let Some(returned_s) = claims.filter_map(Value::created_s).max() {
            syncs.include_stalled(returned_s);
        }
        deployed.insert(namespace, Deployed { syncs, objects });
    }
    Ok(deployed)
}

fn read_namespace(cluster: &Cluster, name: &str) -> Result<Vec<Value>, Error> {
    let mut found = Vec::new();
    if let Some(resource) = cluster.built_in("", "namespaces") {
        // A list, because the command needs that permission anyway.
        let query = ListQuery { name, ..ListQuery::default() };
        cluster.client.list_selected(resource, query, &mut |namespace| found.push(namespace))?;
    }
    Ok(found)
}

/// Adds the owners at any depth to these objects of one namespace.
fn with_owners(cluster: &Cluster, namespace: &str, mut marked: Vec<Value>) -> Result<Vec<Value>, Error> {
    let mut seen = BTreeSet::new();
    let mut reached = Vec::new();
    while let Some(object) = marked.pop() {
        if has_storage(&object) {
            for owner in object.owners() {
                if seen.insert(owner.text("uid").to_owned()) {
                    marked.extend(read_whole_owner(cluster, owner, namespace)?);
                }
            }
        }
        reached.push(object);
    }
    Ok(reached)
}

fn has_storage(object: &Value) -> bool {
    object.kind() != "Pod" || !claims_of(object).is_empty()
}

/// Replaces what `facts` say about claims and pods by the present state around `disks`.
pub(super) fn read_claims(cluster: &Cluster, facts: &mut Facts, disks: &[&Disk]) -> Result<(), Error> {
    let namespaces = disks.iter().map(|disk| disk.namespace.clone()).filter(|it| !it.is_empty()).collect();
    facts.pods = cluster.list_in("", "pods", &namespaces)?;
    facts.claims = cluster.list_in("", "persistentvolumeclaims", &namespaces)?;
    let mut staying_namespaces = BTreeSet::new();
    if let Some(resource) = cluster.built_in("", "namespaces") {
        cluster.client.list(resource, "", &mut |namespace| {
            staying_namespaces.extend((!namespace.being_deleted).then(|| namespace.name.to_owned()));
        })?;
    }
    let read = |reference: &Value, namespace: &str| read_whole_owner(cluster, reference, namespace);
    facts.find_endangered_claims(disks, &staying_namespaces, &read)?;
    facts.staying_namespaces = staying_namespaces;
    let mut namespaces = facts.namespaces_of_operators(disks);
    namespaces.retain(|namespace| may_have_terminating_resource(cluster, namespace));
    facts.cleaning_namespaces = namespaces;
    Ok(())
}

fn may_have_terminating_resource(cluster: &Cluster, namespace: &str) -> bool {
    let mut resources = Vec::from_iter(&cluster.discovery.resources);
    resources.retain(|resource| can_have_operator(resource));
    let is_found = AtomicBool::new(false);
    send_in_parallel(resources, |resource| {
        let mut has_terminating = false;
        let listed =
            cluster.client.list(resource, namespace, &mut |meta| has_terminating |= meta.being_deleted);
        // Whoever may not list a kind has not deleted its objects with the plugin either.
        let is_forbidden = matches!(&listed, Err(Error::Status(status)) if status.code == 403);
        let has_failed = cluster.noting(resource, listed).is_none() && !is_forbidden;
        is_found.fetch_or(has_terminating || has_failed, Ordering::Relaxed);
    });
    is_found.into_inner()
}

fn read_whole_owner(cluster: &Cluster, reference: &Value, namespace: &str) -> Result<Option<Value>, Error> {
    let owner = Reference::new(reference.group(), reference.kind(), namespace, reference.text("name"));
    let Ok(Target { resource, namespace, name }) = cluster.locate(&owner) else { return Ok(None) };
    match cluster.client.read_object(&resource, &namespace, &name) {
        Err(Error::Status(status)) if status.code == 404 => Ok(None),
        read => read.map(Some),
    }
}

//! Reads what rescues have left. Every failed request is an error, because a missing claim would pass for a deleted one.

use std::collections::BTreeSet;

use gc_client::Error;
use gc_restore::finish::{Disk, Facts, Scope, can_have_operator};
use gc_restore::storage::list_snapshot_api;

use super::owners::with_owners;
use super::syncs::{self, Advice};
use crate::cluster::{Cluster, map_in_parallel};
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

pub(super) fn facts(cluster: &Cluster, scope: &Scope) -> Result<(Facts, Advice), Error> {
    let mut facts = Facts {
        volumes: cluster.list_volumes(|_| true).needed()?,
        snapshots: list_snapshot_api(cluster, "volumesnapshots", &scope.namespace).needed()?,
        ..Facts::default()
    };
    facts.snapshots.extend(list_snapshot_api(cluster, "volumesnapshotcontents", "").needed()?);
    let disks = scope.disks(&facts);
    read_claims(cluster, &mut facts, &Vec::from_iter(&disks))?;
    let mut others: BTreeSet<String> =
        scope.own_snapshots(&facts).into_iter().map(|it| it.namespace).collect();
    others.retain(|namespace| disks.iter().all(|disk| disk.namespace != *namespace));
    facts.claims.extend(cluster.list_in("", "persistentvolumeclaims", &others).needed()?);
    let advice = syncs::read(cluster, scope, &mut facts)?;
    Ok((facts, advice))
}

/// Replaces what `facts` say about claims and pods by the present state around `disks`.
pub(super) fn read_claims(cluster: &Cluster, facts: &mut Facts, disks: &[&Disk]) -> Result<(), Error> {
    let namespaces = disks.iter().map(|disk| disk.namespace.clone()).filter(|it| !it.is_empty()).collect();
    facts.pods = cluster.list_in("", "pods", &namespaces).needed()?;
    facts.claims = cluster.list_in("", "persistentvolumeclaims", &namespaces).needed()?;
    let mut staying_namespaces = BTreeSet::new();
    if let Some(resource) = cluster.built_in("", "namespaces") {
        cluster
            .scan(resource, "", |namespace| {
                staying_namespaces.extend((!namespace.being_deleted).then(|| namespace.name.to_owned()));
            })
            .needed()?;
    }
    with_owners(cluster, |read_owner| facts.find_endangered_claims(disks, &staying_namespaces, read_owner))?;
    facts.staying_namespaces = staying_namespaces;
    let mut namespaces = facts.namespaces_of_operators(disks);
    namespaces.retain(|namespace| may_have_terminating_resource(cluster, namespace));
    facts.cleaning_namespaces = namespaces;
    Ok(())
}

fn may_have_terminating_resource(cluster: &Cluster, namespace: &str) -> bool {
    let mut resources = Vec::from_iter(&cluster.discovery.resources);
    resources.retain(|resource| can_have_operator(resource));
    let found = map_in_parallel(resources, |resource| {
        let mut has_terminating = false;
        let listed =
            cluster.scan(resource, namespace, |meta| has_terminating |= meta.being_deleted).optional();
        // A kind that the user may not list can have one too.
        has_terminating || listed.is_none()
    });
    found.contains(&true)
}

//! Reads the claims and volumes that `--keep-volumes` concerns.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_client::Error;
use gc_fence::{KeepVolumes, Storage};
use gc_volumes::{Volume, bound_claim};
use serde_json::Value;

use super::print::name_of;
use crate::cluster::{Cluster, ClusterView, Lookup, map_in_parallel};
use crate::output::failure::Failure;

/// The refusal if the promise of `--keep-volumes` cannot be kept. No other flag overrides it.
pub(crate) fn cannot_keep(names: &str, reason: &str) -> Failure {
    Failure::refused(format!("--keep-volumes cannot keep the data of {names}"))
        .because(reason)
        .hint("if the volumes are kept in another way, or may go, leave out --keep-volumes")
}

/// Also adds the claims to the inventory.
pub(super) fn storage(cluster: &mut ClusterView, rules: &KeepVolumes) -> Result<Storage, Failure> {
    storage_at(Phase::BeforeStage, cluster, rules)
}

/// When the storage is read, which decides what a denied list means.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    BeforeStage,
    /// The deletion may have removed the user's permissions. The plan had PVs if `has_volumes`, and they would count as
    /// lost if a denied list were taken for an empty one.
    AfterDeletion {
        has_volumes: bool,
    },
}

pub(super) fn storage_at(
    phase: Phase,
    cluster: &mut ClusterView,
    rules: &KeepVolumes,
) -> Result<Storage, Failure> {
    let needs_volumes = phase == Phase::AfterDeletion { has_volumes: true };
    let (volumes, is_forbidden) = match cluster.list_volumes(|volume| rules.concerns(volume)).needed() {
        Err(error) if is_denied(&error) && !needs_volumes => (Vec::new(), true),
        listed => (listed?, false),
    };
    let mut storage = Storage { volumes, ..Storage::default() };
    let Some(claims) = cluster.built_in("", "persistentvolumeclaims").cloned() else { return Ok(storage) };
    let of_volumes = storage.volumes.iter().filter_map(|volume| Some(Volume::new(volume).claim?.namespace));
    let of_volumes: BTreeSet<String> = of_volumes.map(String::from).collect();
    let namespaces = Vec::from_iter(rules.reach.namespaces.union(&of_volumes));
    let lists = map_in_parallel(namespaces.clone(), |it| cluster.list_whole(&claims, it).needed());
    for (namespace, listed) in namespaces.into_iter().zip(lists) {
        match listed {
            Err(error) if is_denied(&error) && phase == Phase::BeforeStage => {
                return Err(cannot_keep(
                    &format!("the claims in the namespace {namespace}"),
                    "you may not list them",
                ));
            }
            listed => storage.claims.extend(listed?),
        }
    }
    storage.claims.iter().for_each(|claim| cluster.observe_object(&claims, claim));
    let is_bound = |claim: &&Value| VolumeClaim::new(claim).volume.is_some();
    if let Some(claim) = storage.claims.iter().find(is_bound).filter(|_| is_forbidden) {
        return Err(cannot_keep(&name_of(claim, &cluster.namespace), "you may not read persistentvolumes"));
    }
    add_new_volumes(cluster, &mut storage);
    Ok(storage)
}

/// What was read about the namespaces of some volumes' claims.
#[derive(Default)]
pub(super) struct Namespaces {
    pub(super) terminating: BTreeSet<String>,
    /// Why one of them cannot be read.
    pub(super) failure: Option<Failure>,
}

/// Reads the namespaces of the claims in `storage`.
pub(super) fn terminating_namespaces(cluster: &Cluster, storage: &Storage) -> Namespaces {
    let mut namespaces = Namespaces::default();
    let Some(resource) = cluster.built_in("", "namespaces") else { return namespaces };
    let names: BTreeSet<&str> = storage.claims.iter().map(Value::namespace).collect();
    let reads =
        map_in_parallel(Vec::from_iter(&names), |name| cluster.find_metadata(resource, "", name).needed());
    for (name, read) in names.into_iter().zip(reads) {
        match read {
            Ok(Some(namespace)) if !namespace.being_deleted => {}
            Ok(_) => _ = namespaces.terminating.insert(name.into()),
            Err(error) => {
                namespaces.failure =
                    Some(Failure::new(format!("cannot read the namespace {name}")).because(error));
            }
        }
    }
    namespaces
}

/// Adds the volumes that were bound after their list.
fn add_new_volumes(cluster: &Cluster, storage: &mut Storage) {
    storage.volumes.retain(|volume| {
        bound_claim(volume).is_some()
            || !storage.claims.iter().any(|claim| VolumeClaim::new(claim).names(volume.name()))
    });
    let listed: BTreeSet<&str> = storage.volumes.iter().map(Value::name).collect();
    let named: BTreeSet<&str> =
        storage.claims.iter().filter_map(|claim| VolumeClaim::new(claim).volume).collect();
    let mut new = Vec::new();
    let unlisted = named.difference(&listed).collect();
    for read in map_in_parallel(unlisted, |name| cluster.look_up("", "persistentvolumes", "", name)) {
        match read {
            Lookup::Found(volume) => new.push(volume),
            // The failed read is recorded, and its claim counts as one whose volume is not retained.
            Lookup::Absent | Lookup::Unknown => {}
        }
    }
    storage.volumes.append(&mut new);
}

fn is_denied(error: &Error) -> bool {
    matches!(error, Error::Status(status) if status.code == 403)
}

//! Answers the needs of a [`Preparation`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use gc_api::{ObjectExt, Target};
use gc_client::{ApiResource, Error};
use gc_restore::{Answer, Need, Preparation, Prepared, Release, waits_for_controller};
use gc_threads::lock;
use gc_volumes::Volume;
use serde_json::Value;

use super::read::{read_each, request_error};
use super::{deployers, status};
use crate::cluster::objects::read_objects;
use crate::cluster::{Cluster, map_in_parallel};
use crate::output::failure::Failure;
use crate::safe_point::{Listed, list_classes, list_snapshots};
use crate::volumes::MountingPods;
use crate::volumes::disk_loss;

pub(super) fn run(cluster: &Cluster, mut preparation: Preparation<'_>) -> Result<Prepared, Failure> {
    let mut has_volumes = false;
    while let Some(need) = preparation.next_need() {
        let answer = answer(cluster, need, has_volumes)?;
        has_volumes |= matches!(&answer, Answer::Volumes(Ok(volumes)) if !volumes.is_empty());
        preparation.observe(answer);
    }
    preparation.finish().ok_or_else(|| Failure::new("bug: the restore is not prepared"))
}

/// `has_volumes` says whether an earlier answer has shown volumes that the restore can hand to claims.
fn answer(cluster: &Cluster, need: Need, has_volumes: bool) -> Result<Answer, Failure> {
    Ok(match need {
        Need::Objects(targets) => {
            Answer::Objects(targets.iter().cloned().zip(read_each(cluster, &targets)).collect())
        }
        Need::Volumes(namespaces) => Answer::Volumes(volumes(cluster, &namespaces).map_err(request_error)),
        Need::Deployers(resources) => Answer::Deployers(deployers::list(cluster, &resources)),
        Need::DiskLosses(volumes) => {
            let loss =
                |volume: &Value| Some((volume.name().to_owned(), disk_loss(cluster, &Volume::new(volume))?));
            Answer::DiskLosses(
                map_in_parallel(volumes.iter().collect(), loss).into_iter().flatten().collect(),
            )
        }
        Need::Applications(namespaces) => applications(cluster, &namespaces, has_volumes)?,
        Need::Releases(releases) => Answer::Releases(records(cluster, releases)),
        Need::StatusRights(targets) => Answer::StatusRights(status::forbidden(cluster, targets)),
        Need::Roles(namespaces) => roles(cluster, &namespaces),
        Need::Terminating { places, are_roles_known } => terminating(cluster, places, are_roles_known),
        Need::Snapshots(namespaces) => {
            let Listed { objects, has_failed } =
                list_snapshots(cluster, namespaces.iter().map(String::as_str));
            Answer::Snapshots { objects, has_failed }
        }
        Need::Pods(claims) => {
            let mounting_pods = MountingPods::new(cluster);
            let pods = map_in_parallel(claims.into_iter().collect(), |claim| {
                let live = cluster.look_up("", "persistentvolumeclaims", &claim.namespace, &claim.name);
                if !live.may_be_terminating() {
                    return None;
                }
                let pods = mounting_pods.of(&claim.namespace, &claim.name).unwrap_or_default();
                Some((claim, pods))
            });
            Answer::Pods(pods.into_iter().flatten().collect())
        }
        Need::SnapshotClasses => Answer::SnapshotClasses(list_classes(cluster)?),
    })
}

fn volumes(cluster: &Cluster, namespaces: &BTreeSet<String>) -> Result<Vec<Value>, Error> {
    if namespaces.is_empty() {
        return Ok(Vec::new());
    }
    cluster
        .list_volumes(|volume| {
            Volume::new(volume).claim.is_some_and(|claim| namespaces.contains(claim.namespace))
        })
        .needed()
}

/// The safeguards for disks depend on these lists. So only a user whose restore touches no volume can do without one.
fn applications(
    cluster: &Cluster,
    namespaces: &BTreeSet<String>,
    has_volumes: bool,
) -> Result<Answer, Failure> {
    let claims = list_applications(cluster, "", "persistentvolumeclaims", namespaces, has_volumes)?;
    let kinds = vec![("apps", "statefulsets"), ("apps", "deployments"), ("", "pods")];
    let lists = map_in_parallel(kinds, |(group, resource)| {
        list_applications(cluster, group, resource, namespaces, has_volumes)
    });
    let mut workloads = Vec::new();
    for listed in lists {
        workloads.extend(listed?.unwrap_or_default());
    }
    Ok(Answer::Applications { claims, workloads })
}

/// `None` if the list is forbidden, and not `is_needed`.
fn list_applications(
    cluster: &Cluster,
    group: &str,
    resource: &str,
    namespaces: &BTreeSet<String>,
    is_needed: bool,
) -> Result<Option<Vec<Value>>, Failure> {
    match cluster.list_in(group, resource, namespaces).needed() {
        Ok(objects) => Ok(Some(objects)),
        Err(Error::Status(status)) if status.code == 403 && !is_needed => Ok(None),
        Err(Error::Status(status)) if status.code == 403 => {
            let message = format!(
                "nothing was restored, because you may not list {resource}, which show who uses the disks"
            );
            Err(Failure::refused(message).hint("ask somebody who may list them to run the restore"))
        }
        Err(error) => {
            Err(Failure::new(format!("cannot list {resource}")).because(error).hint("run the restore again"))
        }
    }
}

fn records(cluster: &Cluster, releases: BTreeSet<Release>) -> BTreeMap<Release, Vec<Value>> {
    let records = map_in_parallel(releases.into_iter().collect(), |release| {
        let resource = cluster.kinds.resolve("v1", &release.kind)?;
        let mut live = Vec::new();
        let listed = cluster.list_each(resource, &release.namespace, |object| {
            if object.helm_release() == Some(&release.name) {
                live.push(object);
            }
        });
        listed.optional();
        Some((release, live))
    });
    records.into_iter().flatten().collect()
}

fn roles(cluster: &Cluster, namespaces: &BTreeSet<String>) -> Answer {
    let list =
        |(resource, namespace): (&ApiResource, &str)| cluster.list_whole(resource, namespace).optional();
    let names = ["roles", "rolebindings", "clusterroles", "clusterrolebindings"];
    let resources = names.iter().filter_map(|name| cluster.built_in("rbac.authorization.k8s.io", name));
    let everywhere = Vec::from_iter(resources.map(|resource| (resource, "")));
    let mut objects = Vec::new();
    let mut is_complete = true;
    let mut in_namespaces = Vec::new();
    for ((resource, _), listed) in everywhere.iter().zip(map_in_parallel(everywhere.clone(), list)) {
        is_complete &= listed.is_some();
        match listed {
            Some(listed) => objects.extend(listed),
            None if resource.namespaced => {
                in_namespaces.extend(namespaces.iter().map(|it| (*resource, &**it)));
            }
            None => {}
        }
    }
    objects.extend(map_in_parallel(in_namespaces, list).into_iter().flatten().flatten());
    Answer::Roles { objects, is_complete }
}

fn terminating(cluster: &Cluster, places: Vec<(ApiResource, String)>, are_roles_known: bool) -> Answer {
    let found = Mutex::new(BTreeMap::new());
    let unchecked = Mutex::new(BTreeSet::new());
    map_in_parallel(places, |(resource, namespace)| match list_terminating(cluster, &resource, &namespace) {
        Ok(objects) => {
            for object in objects {
                lock(&found).insert(object.reference(), (resource.resource.clone(), object));
            }
        }
        Err(Error::Status(status)) if status.code == 404 || status.code == 403 && !are_roles_known => {}
        Err(_) => _ = lock(&unchecked).insert(resource.to_string()),
    });
    let objects = std::mem::take(&mut *lock(&found)).into_values().collect();
    Answer::Terminating { objects, unchecked: std::mem::take(&mut lock(&unchecked)) }
}

/// The whole objects that wait for a controller.
fn list_terminating(cluster: &Cluster, resource: &ApiResource, namespace: &str) -> Result<Vec<Value>, Error> {
    let shared = Arc::new(resource.clone());
    let mut targets = Vec::new();
    cluster
        .scan(resource, namespace, |meta| {
            if meta.being_deleted && meta.finalizers.iter().any(|finalizer| waits_for_controller(finalizer)) {
                let resource = Arc::clone(&shared);
                targets.push(Target { resource, namespace: meta.namespace.into(), name: meta.name.into() });
            }
        })
        .needed()?;
    read_objects(cluster, &targets, |_, object| Some(object))
        .into_iter()
        .filter_map(Result::transpose)
        .collect()
}

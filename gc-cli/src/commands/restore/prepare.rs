//! Answers the needs of a [`Preparation`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use gc_api::ObjectExt;
use gc_client::{ApiResource, Error};
use gc_loss::volume::Volume;
use gc_restore::{Answer, Need, Preparation, Prepared, Release, waits_for_controller};
use gc_threads::lock;
use serde_json::Value;

use super::read::{read_each, request_error};
use super::{deployers, status};
use crate::cluster::{Cluster, send_in_parallel};
use crate::output::failure::Failure;
use crate::safe_point::{Listed, list_classes, list_snapshots};
use crate::volumes::disk_loss;
use crate::volumes::mounts::pods_of;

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
            Answer::DiskLosses(volumes.iter().filter_map(loss).collect())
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
        Need::Pods(mut claims) => {
            claims.retain(|it| {
                cluster.look_up("", "persistentvolumeclaims", &it.namespace, &it.name).may_be_terminating()
            });
            let pods = claims
                .iter()
                .map(|claim| pods_of(cluster, &claim.namespace, &claim.name).unwrap_or_default());
            Answer::Pods(claims.iter().cloned().zip(pods).collect())
        }
        Need::SnapshotClasses => Answer::SnapshotClasses(list_classes(cluster)?),
    })
}

fn volumes(cluster: &Cluster, namespaces: &BTreeSet<String>) -> Result<Vec<Value>, Error> {
    if namespaces.is_empty() {
        return Ok(Vec::new());
    }
    cluster.list_volumes(|volume| {
        Volume::new(volume).claim.is_some_and(|claim| namespaces.contains(claim.namespace))
    })
}

/// The safeguards for disks depend on these lists. So only a user whose restore touches no volume can do without one.
fn applications(
    cluster: &Cluster,
    namespaces: &BTreeSet<String>,
    has_volumes: bool,
) -> Result<Answer, Failure> {
    let claims = list_applications(cluster, "", "persistentvolumeclaims", namespaces, has_volumes)?;
    let mut workloads = Vec::new();
    for (group, resource) in [("apps", "statefulsets"), ("apps", "deployments"), ("", "pods")] {
        workloads.extend(
            list_applications(cluster, group, resource, namespaces, has_volumes)?.unwrap_or_default(),
        );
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
    match cluster.list_in(group, resource, namespaces) {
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
    let mut records = BTreeMap::new();
    for release in releases {
        let Some(resource) = cluster.kinds.resolve("v1", &release.kind) else { continue };
        let mut live = Vec::new();
        let listed = cluster.client.list_objects(resource, &release.namespace, &mut |object| {
            if object.helm_release() == Some(&release.name) {
                live.push(object);
            }
        });
        cluster.noting(resource, listed);
        records.insert(release, live);
    }
    records
}

fn roles(cluster: &Cluster, namespaces: &BTreeSet<String>) -> Answer {
    let mut objects = Vec::new();
    let mut is_complete = true;
    for name in ["roles", "rolebindings", "clusterroles", "clusterrolebindings"] {
        let Some(resource) = cluster.built_in("rbac.authorization.k8s.io", name) else { continue };
        if cluster.client.list_objects(resource, "", &mut |object| objects.push(object)).is_ok() {
            continue;
        }
        is_complete = false;
        for namespace in namespaces.iter().filter(|_| resource.namespaced) {
            let _ = cluster.client.list_objects(resource, namespace, &mut |object| objects.push(object));
        }
    }
    Answer::Roles { objects, is_complete }
}

fn terminating(cluster: &Cluster, places: Vec<(ApiResource, String)>, are_roles_known: bool) -> Answer {
    let found = Mutex::new(BTreeMap::new());
    let unchecked = Mutex::new(BTreeSet::new());
    send_in_parallel(places, |(resource, namespace)| {
        match list_terminating(cluster, &resource, &namespace) {
            Ok(objects) => {
                for object in objects {
                    lock(&found).insert(object.reference(), (resource.resource.clone(), object));
                }
            }
            Err(Error::Status(status)) if status.code == 404 || status.code == 403 && !are_roles_known => {}
            Err(_) => _ = lock(&unchecked).insert(resource.to_string()),
        }
    });
    let objects = std::mem::take(&mut *lock(&found)).into_values().collect();
    Answer::Terminating { objects, unchecked: std::mem::take(&mut lock(&unchecked)) }
}

/// The whole objects that wait for a controller.
fn list_terminating(cluster: &Cluster, resource: &ApiResource, namespace: &str) -> Result<Vec<Value>, Error> {
    let mut names = BTreeSet::new();
    cluster.client.list(resource, namespace, &mut |meta| {
        if meta.being_deleted && meta.finalizers.iter().any(|finalizer| waits_for_controller(finalizer)) {
            names.insert([meta.namespace.to_owned(), meta.name.to_owned()]);
        }
    })?;
    let mut objects = Vec::new();
    for [namespace, name] in names {
        match cluster.client.read_object(resource, &namespace, &name) {
            Err(Error::Status(status)) if status.code == 404 => {}
            read => objects.push(read?),
        }
    }
    Ok(objects)
}

//! The reads of [`prepare`](crate::prepare). Each function says what a failure of its requests means.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gc_api::{ApiResource, Error, ObjectExt, Reference, Target};
use gc_read::{Api, read_objects};
use gc_volumes::{DiskLoss, Volume};
use serde_json::{Value, json};

use crate::decide::terminating::waits_for_controller;
use crate::disks::storage::{disk_loss, list_snapshot_api, pods_by_claim};
use crate::key::Key;
use crate::saved::helm_history::Release;

/// A list has failed on which a safeguard for disks depends.
#[derive(Debug)]
pub enum PrepareError {
    /// The user may not list this resource, which shows who uses the disks.
    Forbidden(&'static str),
    /// The list of this resource, which shows who uses the disks, has failed for another reason.
    Unlisted(&'static str, Error),
    /// The list of VolumeSnapshotClasses has failed.
    SnapshotClasses(Error),
}

/// The PVs that name a PVC in one of these namespaces.
pub(super) fn volumes(api: &Api, namespaces: &BTreeSet<String>) -> Result<Vec<Value>, Error> {
    if namespaces.is_empty() {
        return Ok(Vec::new());
    }
    let is_wanted =
        |volume: &Value| Volume::new(volume).claim.is_some_and(|it| namespaces.contains(it.namespace));
    api.list_volumes(is_wanted).needed()
}

/// The names of the objects of resources such as `applications.argoproj.io`.
pub(super) fn deployers(api: &Api, resources: &BTreeSet<&str>) -> Vec<Reference> {
    let mut live = Vec::new();
    for resource in resources.iter().filter_map(|name| api.resource_named(name)) {
        let listed = api.scan(resource, "", |meta| {
            live.push(Reference::new(&resource.group, &resource.kind, meta.namespace, meta.name));
        });
        // The plan says of a deployer that was not found that it is unknown, and keeps its PVs retained.
        listed.for_advice();
    }
    live
}

/// The disks that their drivers have destroyed, by the name of the PV.
pub(super) fn disk_losses(api: &Api, volumes: &[Value]) -> BTreeMap<String, DiskLoss> {
    let losses = api.in_parallel(volumes.iter().collect(), |volume| {
        Some((volume.name().to_owned(), disk_loss(api, &Volume::new(volume))?))
    });
    losses.into_iter().flatten().collect()
}

/// The objects that show who uses the disks.
pub(super) struct DiskUsers {
    /// `None` if the user may not list PVCs.
    pub(super) claims: Option<Vec<Value>>,
    /// The StatefulSets, Deployments and pods.
    pub(super) workloads: Vec<Value>,
}

/// The safeguards for disks depend on these lists. So a list may be forbidden only if the restore touches no PV.
pub(super) fn disk_users(
    api: &Api,
    namespaces: &BTreeSet<String>,
    has_volumes: bool,
) -> Result<DiskUsers, PrepareError> {
    let list =
        |(group, resource): (&str, &'static str)| match api.list_in(group, resource, namespaces).needed() {
            Ok(objects) => Ok(Some(objects)),
            Err(Error::Status(status)) if status.code == 403 && has_volumes => {
                Err(PrepareError::Forbidden(resource))
            }
            Err(Error::Status(status)) if status.code == 403 => Ok(None),
            Err(error) => Err(PrepareError::Unlisted(resource, error)),
        };
    let claims = list(("", "persistentvolumeclaims"))?;
    let mut workloads = Vec::new();
    for listed in api.in_parallel(vec![("apps", "statefulsets"), ("apps", "deployments"), ("", "pods")], list)
    {
        workloads.extend(listed?.unwrap_or_default());
    }
    Ok(DiskUsers { claims, workloads })
}

/// The live records of each Helm release.
pub(super) fn helm_records(api: &Api, releases: BTreeSet<Release>) -> Vec<(Release, Vec<Value>)> {
    let records = api.in_parallel(releases.into_iter().collect(), |release| {
        let resource = api.kinds.resolve("v1", &release.kind)?;
        let mut live = Vec::new();
        let listed = api.list_each(resource, &release.namespace, |object| {
            if object.helm_release() == Some(&release.name) {
                live.push(object);
            }
        });
        listed.optional();
        Some((release, live))
    });
    records.into_iter().flatten().collect()
}

/// Objects of one kind and namespace whose subresource `status` the user may not patch.
pub(super) struct ForbiddenStatus {
    pub(super) targets: Vec<Target>,
    /// Whether the kind is known to have no such subresource.
    pub(super) is_inline: bool,
    /// The PVCs in the namespace.
    pub(super) claims: Vec<Value>,
}

pub(super) fn forbidden_statuses(api: &Api, targets: Vec<Target>) -> Vec<ForbiddenStatus> {
    let mut by_place: BTreeMap<String, Vec<Target>> = BTreeMap::new();
    for target in targets {
        by_place.entry(target.resource.path(&target.namespace, "")).or_default().push(target);
    }
    let forbidden =
        api.in_parallel(by_place.into_values().collect(), |targets| forbidden_status(api, targets));
    forbidden.into_iter().flatten().collect()
}

/// The `targets` have the same resource and namespace.
fn forbidden_status(api: &Api, targets: Vec<Target>) -> Option<ForbiddenStatus> {
    let first = targets.first().filter(|first| is_status_forbidden(api, first))?;
    let is_inline = has_status_subresource(api, &first.resource) == Some(false);
    let mut claims = Vec::new();
    if !is_inline && let Some(resource) = api.built_in("", "persistentvolumeclaims") {
        // Without this list, the user still gets the warning that the status is missing.
        claims = api.list_whole(resource, &first.namespace).optional().unwrap_or_default();
    }
    Some(ForbiddenStatus { targets, is_inline, claims })
}

/// If the review fails, the write itself shows the answer, still before a PVC gets its owner.
fn is_status_forbidden(api: &Api, Target { resource, namespace, name }: &Target) -> bool {
    let attributes = json!({
        "verb": "patch", "group": resource.group, "resource": resource.resource, "subresource": "status",
        "namespace": namespace, "name": name,
    });
    api.built_in("authorization.k8s.io", "selfsubjectaccessreviews").is_some()
        && api.is_allowed(&attributes).for_advice() == Some(false)
}

/// A tenant may not read the CRD, but discovery has the subresources too.
fn has_status_subresource(api: &Api, resource: &ApiResource) -> Option<bool> {
    let list = api.get_document(&format!("/apis/{}", resource.api_version())).for_advice()?;
    let name = format!("{}/status", resource.resource);
    Some(list["resources"].as_array()?.iter().any(|entry| entry["name"] == name))
}

/// The roles and bindings that the user may list.
#[derive(Default)]
pub(super) struct Roles {
    pub(super) objects: Vec<Value>,
    /// Whether these are all of the cluster.
    pub(super) is_complete: bool,
}

/// What cannot be listed in the whole cluster is listed in `namespaces`.
pub(super) fn roles(api: &Api, namespaces: &BTreeSet<String>) -> Roles {
    let names = ["roles", "rolebindings", "clusterroles", "clusterrolebindings"];
    let resources = names.iter().filter_map(|name| api.built_in("rbac.authorization.k8s.io", name));
    let lists =
        api.in_parallel(resources.collect(), |resource| (resource, api.list_whole(resource, "").optional()));
    let mut roles = Roles { objects: Vec::new(), is_complete: true };
    let mut places = Vec::new();
    for (resource, listed) in lists {
        roles.is_complete &= listed.is_some();
        match listed {
            Some(listed) => roles.objects.extend(listed),
            None if resource.namespaced => {
                places.extend(namespaces.iter().map(|namespace| (resource, namespace)));
            }
            None => {}
        }
    }
    let lists =
        api.in_parallel(places, |(resource, namespace)| api.list_whole(resource, namespace).optional());
    roles.objects.extend(lists.into_iter().flatten().flatten());
    roles
}

/// The terminating objects that wait for a controller's finalizer.
pub(super) struct Terminating {
    /// Each whole object, with the plural name of its resource.
    pub(super) objects: Vec<(String, Value)>,
    /// The resources that could not be listed.
    pub(super) unchecked: BTreeSet<String>,
}

/// Each of the `places` is a resource and a namespace, which is empty for all. Unless `are_roles_known`, every resource
/// is among them, and a refusal is to be expected.
pub(super) fn terminating(
    api: &Api,
    places: Vec<(&ApiResource, String)>,
    are_roles_known: bool,
) -> Terminating {
    let lists = api
        .in_parallel(places, |(resource, namespace)| (resource, terminating_in(api, resource, &namespace)));
    let mut found = BTreeMap::new();
    let mut unchecked = BTreeSet::new();
    for (resource, listed) in lists {
        match listed {
            Ok(objects) => {
                for object in objects {
                    found.insert(object.reference(), (resource.resource.clone(), object));
                }
            }
            Err(Error::Status(status)) if status.code == 403 && !are_roles_known => {}
            Err(error) if api.proves_undefined(resource, &error) => {}
            Err(_) => _ = unchecked.insert(resource.to_string()),
        }
    }
    Terminating { objects: found.into_values().collect(), unchecked }
}

fn terminating_in(api: &Api, resource: &ApiResource, namespace: &str) -> Result<Vec<Value>, Error> {
    let shared = Arc::new(resource.clone());
    let mut targets = Vec::new();
    let scanned = api.scan(resource, namespace, |meta| {
        if meta.being_deleted && meta.finalizers.iter().any(|finalizer| waits_for_controller(finalizer)) {
            let resource = Arc::clone(&shared);
            targets.push(Target { resource, namespace: meta.namespace.into(), name: meta.name.into() });
        }
    });
    scanned.needed()?;
    read_objects(api, &targets, |_, object| Some(object)).into_iter().filter_map(Result::transpose).collect()
}

/// The VolumeSnapshots of some namespaces and all VolumeSnapshotContents, as far as the user may list them.
#[derive(Default)]
pub(super) struct Snapshots {
    pub(super) objects: Vec<Value>,
    /// Whether a list has failed for another reason than a missing permission.
    pub(super) has_failed: bool,
}

pub(super) fn snapshots(api: &Api, namespaces: &BTreeSet<String>) -> Snapshots {
    let mut places =
        Vec::from_iter(namespaces.iter().map(|namespace| ("volumesnapshots", namespace.as_str())));
    places.push(("volumesnapshotcontents", ""));
    let lists = api.in_parallel(places, |(resource, namespace)| {
        match list_snapshot_api(api, resource, namespace).needed() {
            Err(Error::Status(status)) if status.code == 403 => Some(Vec::new()),
            listed => api.outcome(&resource, listed).optional(),
        }
    });
    Snapshots {
        has_failed: lists.iter().any(Option::is_none),
        objects: lists.into_iter().flatten().flatten().collect(),
    }
}

/// The running pods of each of these PVCs that may be terminating by now.
pub(super) fn pods_of_terminating(api: &Api, claims: Vec<Key>) -> Vec<(Key, Vec<Value>)> {
    let terminating = api.in_parallel(claims, |claim| {
        let live = api.look_up("", "persistentvolumeclaims", &claim.namespace, &claim.name);
        live.may_be_terminating().then_some(claim)
    });
    let terminating = Vec::from_iter(terminating.into_iter().flatten());
    let namespaces = BTreeSet::from_iter(terminating.iter().map(|claim| claim.namespace.clone()));
    let lists = api.in_parallel(namespaces.into_iter().collect(), |namespace| {
        let pods = pods_by_claim(api, &namespace).unwrap_or_default();
        (namespace, pods)
    });
    let mut by_namespace = BTreeMap::from_iter(lists);
    let mut found = Vec::new();
    for claim in terminating {
        let pods = by_namespace.get_mut(&claim.namespace).and_then(|pods| pods.remove(&claim.name));
        found.push((claim, pods.unwrap_or_default()));
    }
    found
}

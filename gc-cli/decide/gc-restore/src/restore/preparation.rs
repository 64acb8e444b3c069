//! Reads everything that the plan of a restore depends on, and draws the conclusions. It changes nothing.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{ApiResource, ObjectExt, is_built_in};
use gc_claims::VolumeClaim;
use gc_read::Api;
use gc_volumes::{Phase, Volume};
use serde_json::Value;

use super::gate::Gate;
use super::reads::{self, ForbiddenStatus, PrepareError, Roles, Snapshots};
use super::{Handover, Restore};
use crate::decide::access::Grant;
use crate::decide::hold::Hold;
use crate::decide::replace::Newcomer;
use crate::disks::claim_manifests::claims_of_templates;
use crate::disks::earlier_volumes::waiting_siblings;
use crate::disks::snapshots::class_for;
use crate::disks::storage;
use crate::live::cluster::RequestError;
use crate::options::Options;
use crate::saved::claims::{claim_of, volume_of};

/// A restore that can show its plan.
pub struct Prepared {
    /// The restore.
    pub restore: Restore,
    /// What `--replace` replaces.
    pub newcomers: Vec<Newcomer>,
    /// The deletions that a returning object may finish.
    pub holds: Vec<Hold>,
    /// The resources that can have such a deletion, and that could not be listed.
    pub unchecked: BTreeSet<String>,
    /// The rescued disks that an application gets.
    pub handovers: Vec<Handover>,
    /// The classes for their snapshots. Empty if the user declines those.
    pub snapshot_classes: Vec<Value>,
    /// The volumes that the claims are to get or may get, and whose earlier claims are gone or going.
    pub released: Vec<Value>,
    /// Those of them that other claims of the same names have had. One of these can be the original.
    pub namesakes: Vec<Value>,
    /// By the name of a volume that returns, the volumes of other replicas whose claims are in no file.
    pub siblings: BTreeMap<String, Vec<Value>>,
}

/// Prepares the restore of the saved `objects`. The custom resources at the paths `unused` are known to be empty.
///
/// A step that makes the restore depend on further live objects ends with `read_all`, which reads those that are new.
///
/// # Errors
///
/// If a list fails on which a safeguard for disks depends. Any other failed read becomes a part of the plan, or a gap.
pub fn prepare(
    api: &Api,
    mut objects: Vec<Value>,
    options: Options,
    unused: &BTreeSet<String>,
) -> Result<Prepared, PrepareError> {
    let namespaces = namespaces_of(objects.iter(), &options);

    // 1. The PVs come first. They show which PVCs a StatefulSet's templates had, and those PVCs can be in no file.
    let claim_namespaces = namespaces_of(objects.iter().filter(|it| may_have_claims(it)), &options);
    let listed_volumes = reads::volumes(api, &claim_namespaces).map_err(RequestError::from);
    let volumes = listed_volumes.as_deref().unwrap_or_default();
    objects.extend(claims_of_templates(&objects, volumes, &options.namespace));
    let volume_names =
        BTreeSet::from_iter(objects.iter().chain(volumes).filter_map(volume_name).map(String::from));
    let mut restore = Restore::new(objects, (&api.discovery.resources, &api.discovery.failed), options);

    // 2. Read the live state of the saved objects, of their owners, and of the Argo CD or Flux objects that deployed them.
    restore.match_deployers(&reads::deployers(api, &restore.deployer_resources()));
    restore.read_all(api);

    // 3. Choose a PV for each PVC, and check that the driver still has its disk.
    restore.match_volumes(listed_volumes.as_deref());
    restore.read_all(api);
    let losses = reads::disk_losses(api, &volumes_of_claims(&restore));
    restore.check_disks(|volume| losses.get(volume.name).cloned());

    // 4. Skip an application that would start on both old and empty disks, and find what `--replace` replaces.
    let users = reads::disk_users(api, &restore.namespaces_of_applications(), !volumes.is_empty())?;
    if let Some(claims) = users.claims {
        restore.match_claims(claims, volumes);
    }
    restore.match_workloads(users.workloads);
    restore.hold_mixed();
    let newcomers = if restore.options.replaces { replaceable(&mut restore, volumes) } else { Vec::new() };
    restore.read_all(api);

    // 5. Skip the records of a Helm release that has changed since, and find the statuses that the user may not write.
    for (release, records) in reads::helm_records(api, restore.releases()) {
        restore.match_release(&release, &records);
    }
    for forbidden in reads::forbidden_statuses(api, restore.status_targets()) {
        forbid_status(&mut restore, &forbidden);
    }

    // 6. Skip each object whose return could let a controller finish a deletion. The roles say what that can reach.
    let roles =
        if restore.may_start_controller() { reads::roles(api, &namespaces) } else { Roles::default() };
    let grants = restore.grants(&roles.objects, roles.is_complete);
    let places = places_of_deletions(&restore, &api.discovery.resources, &grants, unused);
    let terminating = reads::terminating(api, places, roles.is_complete);
    let mut holds = restore.hold_back(&grants, &terminating.objects);
    holds.sort_by(|a, b| a.object.cmp(&b.object));

    // 7. Find the snapshots that exist already. A PV stays retained as long as a snapshot may depend on it.
    let has_storage = !volume_names.is_empty() || restore.has_own_snapshots();
    let snapshots = if has_storage { reads::snapshots(api, &namespaces) } else { Snapshots::default() };
    restore.match_snapshots(&snapshots.objects);
    restore.match_own_snapshots(&snapshots.objects, volumes);
    if snapshots.has_failed {
        for volume in &volume_names {
            restore.guard_volume(volume);
        }
    }
    restore.read_all(api);

    // 8. If the user may not read a PV, the pods that still run protect its disk until an administrator has retained it.
    // A saved pod does not count, because it is a part of the same deletion and is about to stop.
    for (claim, pods) in reads::pods_of_terminating(api, restore.claims_with_hidden_volumes()) {
        if pods.iter().any(|pod| !restore.is_saved(&pod.reference())) {
            restore.leave_to_administrator(&claim);
        }
    }
    restore.hold_for_administrator();

    // 9. Plan a snapshot of each rescued disk that an application gets. Only now is it known which applications return.
    let handovers = restore.handovers();
    let mut snapshot_classes = Vec::new();
    if !handovers.is_empty() && !restore.options.declines_snapshots {
        snapshot_classes = storage::snapshot_classes(api).map_err(PrepareError::SnapshotClasses)?;
    }
    for Handover { volume, .. } in &handovers {
        if class_for(volume, &snapshot_classes).is_some() {
            restore.guard_volume(volume.name());
        }
    }
    restore.gate = Gate::new(&restore, &handovers, &snapshot_classes);

    let namesakes = namesakes(&restore, volumes);
    let mut released = released(&restore, volumes);
    released.extend(namesakes.iter().cloned());
    Ok(Prepared {
        siblings: siblings(&restore, volumes),
        restore,
        newcomers,
        holds,
        unchecked: terminating.unchecked,
        handovers,
        snapshot_classes,
        released,
        namesakes,
    })
}

/// The newer objects that `--replace` can replace. Each of the others is recorded as a failure.
fn replaceable(restore: &mut Restore, volumes: &[Value]) -> Vec<Newcomer> {
    let mut newcomers = restore.newcomers(volumes);
    for Newcomer { key, replacement, .. } in newcomers.extract_if(.., |it| it.replacement.is_err()) {
        restore.replaced(&key, replacement.map(drop));
    }
    newcomers
}

/// Where a deletion can wait for this restore: each resource with a namespace, which is empty for all.
fn places_of_deletions<'r>(
    restore: &Restore,
    resources: &'r [ApiResource],
    grants: &[Grant],
    unused: &BTreeSet<String>,
) -> Vec<(&'r ApiResource, String)> {
    let resources = Vec::from_iter(resources.iter().filter(|it| it.is_searched()));
    let mut places = restore.places_of_users(&resources);
    places.retain(|(resource, namespace)| !unused.contains(&resource.path(namespace, "")));
    for resource in resources {
        let covering = grants.iter().filter(|grant| grant.covers(&resource.group, &resource.resource));
        let namespaces: BTreeSet<&str> = covering.map(Grant::namespace).collect();
        if namespaces.contains("") {
            places.push((resource, String::new()));
        } else if resource.namespaced {
            places.extend(namespaces.into_iter().map(|namespace| (resource, namespace.into())));
        }
    }
    places.sort_by_cached_key(|(resource, namespace)| resource.path(namespace, ""));
    places.dedup_by_key(|(resource, namespace)| resource.path(namespace, ""));
    places
}

/// The PVs that the saved PVCs are to get or may get, and that still name an earlier PVC.
fn released(restore: &Restore, volumes: &[Value]) -> Vec<Value> {
    let needed = restore.needed_volumes();
    let undecided = restore.claims_with_undecided_volumes();
    let mut released = Vec::new();
    for object in volumes {
        let volume = Volume::new(object);
        // Retained, a terminating PV in the trash would be deleted at once, and no file would name its disk.
        let would_vanish = volume.is_in_trash && volume.is_terminating();
        let is_candidate =
            volume.is_in_trash && claim_of(object).is_some_and(|claim| undecided.contains(&claim));
        if (needed.contains(volume.name) || is_candidate) && volume.claim_uid().is_some() && !would_vanish {
            released.push(object.clone());
        }
    }
    released
}

/// The volumes that have lost another claim with the name of one that is to get its saved disk back.
fn namesakes(restore: &Restore, volumes: &[Value]) -> Vec<Value> {
    let view = restore.view();
    let mut found = Vec::new();
    for volume in volumes.iter().map(Volume::new).filter(|it| !it.is_terminating()) {
        let Some(claim) = claim_of(volume.object).filter(|claim| view.lacks_disk(claim)) else { continue };
        let is_saved_disk = restore.volume_of(&claim).as_deref() == Some(volume.name);
        let has_lost_claim =
            volume.claim_uid().is_some_and(|uid| view.staying(&claim).is_none_or(|live| live.uid() != uid));
        if has_lost_claim && !is_saved_disk && (volume.phase != Phase::Bound || view.is_going(&claim)) {
            found.push(volume.object.clone());
        }
    }
    found
}

fn siblings(restore: &Restore, volumes: &[Value]) -> BTreeMap<String, Vec<Value>> {
    let view = restore.view();
    let mut returning = Vec::new();
    let mut unsaved: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    for volume in volumes {
        let Some(claim) = claim_of(volume) else { continue };
        if view.archive.item(&claim).is_none() {
            unsaved.entry(claim.namespace).or_default().push(volume.clone());
        } else if view.lacks_disk(&claim) && restore.volume_of(&claim).as_deref() == Some(volume.name()) {
            returning.push((claim, volume));
        }
    }
    let found = returning.into_iter().filter_map(|(claim, volume)| {
        let waiting = waiting_siblings(volume, unsaved.get(&claim.namespace)?);
        (!waiting.is_empty()).then(|| (volume.name().to_owned(), waiting.into_iter().cloned().collect()))
    });
    found.collect()
}

fn forbid_status(restore: &mut Restore, ForbiddenStatus { targets, is_inline, claims }: &ForbiddenStatus) {
    for target in targets {
        if *is_inline {
            restore.store_status_inline(target);
        } else {
            restore.forbid_status(target, claims);
        }
    }
}

fn namespaces_of<'v>(objects: impl Iterator<Item = &'v Value>, options: &Options) -> BTreeSet<String> {
    objects
        .map(Value::namespace)
        .map(|own| if own.is_empty() { &options.namespace } else { own }.to_owned())
        .collect()
}

fn may_have_claims(object: &Value) -> bool {
    let may_be_operated = !is_built_in(object.group()) && !object.namespace().is_empty();
    may_be_operated || matches!(object.kind(), "PersistentVolumeClaim" | "StatefulSet")
}

/// The name of a volume, or of the one that a claim names.
fn volume_name(object: &Value) -> Option<&str> {
    match object.kind() {
        "PersistentVolume" => Some(object.name()),
        "PersistentVolumeClaim" => VolumeClaim::new(object).volume,
        _ => None,
    }
}

/// The volume of each saved claim, from the cluster or else from the files.
fn volumes_of_claims(restore: &Restore) -> Vec<Value> {
    let keys = restore.archive.items.iter().filter_map(volume_of);
    keys.filter_map(|key| {
        restore.live.object(&key).or(restore.archive.item(&key).map(|it| &it.object)).cloned()
    })
    .collect()
}

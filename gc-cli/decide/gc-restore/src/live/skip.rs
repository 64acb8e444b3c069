//! Decides which saved objects are left out.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::Json;
use gc_api::{Derived, ObjectExt};
use gc_claims::{Blocker, Copies, CopyFate, Snapshot};
use gc_volumes::Volume;
use serde_json::Value;

use crate::key::{
    API_SERVICE, CLAIM, DEPLOYMENT, ENDPOINTS, JOB, Key, POD, REPLICA_SET, REVISION, SECRET, SNAPSHOT,
    SNAPSHOT_CONTENT, VOLUME, is_custom, is_made_by,
};
use crate::live::cluster::{Live, Seen};
use crate::live::endpoints;
use crate::live::findings::{Remains, Skip};
use crate::live::kept_volumes::still_terminating;
use crate::object::is_same;
use crate::options::Options;
use crate::saved::archive::{Archive, Item};
use crate::saved::body::{GUARDED_VOLUME, is_plain_default_account, token_account};
use crate::saved::claims::{content_of, wanted_snapshot};
use crate::saved::completed_runs::final_phase;

/// The API group of VolumeGroupSnapshots.
const GROUP_SNAPSHOTS: &str = "groupsnapshot.storage.k8s.io";

/// For each item, why it is left out. `is_going` says whether the live object with a key is about to be deleted.
pub(crate) fn skips(
    archive: &Archive,
    live: &Live,
    options: &Options,
    is_going: &dyn Fn(&Key) -> bool,
) -> Vec<Option<Skip>> {
    let stays = |item: &Item| {
        live.object(&item.key).is_some_and(|it| is_same(&item.object, it)) && !is_going(&item.key)
    };
    let needed = needed(archive);
    let latest_revisions = latest_revisions(archive);
    let reason = |(index, item): (usize, &Item)| {
        let is_recreated = !needed.contains(&index)
            && is_recreated(archive, live, item, options)
            && !is_of_paused_deployment(live, item, &latest_revisions);
        let is_chosen = archive.chosen.contains(&item.key) && item.controller().is_some();
        let recreated = || match is_recreated {
            true if is_earlier_revision(item, &latest_revisions) => Some(Skip::EarlierRevision),
            true => Some(Skip::MadeByController { is_chosen }),
            false => None,
        };
        still_terminating(live, item)
            .or_else(|| of_its_own(archive, live, item, options))
            .or_else(recreated)
            .filter(|_| !stays(item))
    };
    let mut skips: Vec<Option<Skip>> = archive.items.iter().enumerate().map(reason).collect();
    let mut dependents = vec![Vec::new(); skips.len()];
    for (index, item) in archive.items.iter().enumerate() {
        item.owners
            .iter()
            .flatten()
            .filter_map(|it| archive.find(it))
            .for_each(|it| dependents[it].push(index));
    }
    let mut skipped: Vec<usize> = (0..skips.len()).filter(|index| skips[*index].is_some()).collect();
    while let Some(owner) = skipped.pop() {
        for index in dependents[owner].iter().copied() {
            let item = &archive.items[index];
            let is_left_out = |key: &Key| match archive.find(key) {
                Some(owner) => skips[owner].is_some() && !is_result_of(archive, item, key),
                None => matches!(live.get(key), Seen::Absent | Seen::Unserved),
            };
            if skips[index].is_none() && !stays(item) && item.owners.iter().flatten().all(is_left_out) {
                skips[index] = Some(Skip::OwnerSkipped { kind: archive.items[owner].key.kind.clone() });
                skipped.push(index);
            }
        }
    }
    skips
}

/// The items that a controller would recreate, but too late or under another name for the saved objects that need them.
/// What a Pod owns belongs to that one Pod.
fn needed(archive: &Archive) -> BTreeSet<usize> {
    let mut needed = BTreeSet::new();
    for item in &archive.items {
        let is_needed = |owner: &&Key| {
            matches!(owner.kind(), REPLICA_SET | REVISION | ("", "ServiceAccount"))
                && !is_made_by(item.key.kind(), owner.kind())
        };
        let account = token_account(item);
        needed.extend(
            item.owners.iter().flatten().filter(is_needed).chain(&account).filter_map(|it| archive.find(it)),
        );
    }
    needed
}

/// The number of a ReplicaSet or ControllerRevision in the history of its controller.
fn revision(item: &Item) -> Option<u64> {
    match item.key.kind() {
        REPLICA_SET => deployment_revision(&item.object),
        REVISION => item.object["revision"].as_u64(),
        _ => None,
    }
}

/// The highest saved revision of each controller.
fn latest_revisions(archive: &Archive) -> BTreeMap<&Key, u64> {
    let mut latest = BTreeMap::new();
    for item in &archive.items {
        if let Some((controller, revision)) = item.controller().zip(revision(item)) {
            let highest = latest.entry(controller).or_default();
            *highest = revision.max(*highest);
        }
    }
    latest
}

fn is_earlier_revision(item: &Item, latest: &BTreeMap<&Key, u64>) -> bool {
    let highest = item.controller().and_then(|controller| latest.get(controller));
    revision(item).zip(highest).is_some_and(|(revision, highest)| revision < *highest)
}

/// A paused Deployment makes no ReplicaSet. If it has a later revision than the files, it needs none of theirs.
fn is_of_paused_deployment(live: &Live, item: &Item, latest: &BTreeMap<&Key, u64>) -> bool {
    let Some(key) = item.controller().filter(|it| it.kind() == DEPLOYMENT) else { return false };
    let Some(deployment) = live.object(key).filter(|it| !it.is_terminating()) else { return false };
    let is_owner = item.object.controller().is_some_and(|it| it["uid"] == deployment.uid());
    let has_moved_on = latest.get(key).copied() < deployment_revision(deployment);
    is_owner && deployment["spec"]["paused"] == true && !has_moved_on
}

fn deployment_revision(object: &Value) -> Option<u64> {
    object.annotation("deployment.kubernetes.io/revision")?.parse().ok()
}

fn is_recreated(archive: &Archive, live: &Live, item: &Item, options: &Options) -> bool {
    let is_there = |key: &Key| archive.find(key).is_some() || live.object(key).is_some();
    let Some(controller) = item.controller() else {
        return item.owners.is_empty() && is_plain_default_account(&item.key, &item.object);
    };
    // `kubectl get deployments,pods` leaves out the ReplicaSets between them.
    let deployment = item
        .object
        .label("pod-template-hash")
        .and_then(|hash| controller.name.strip_suffix(hash)?.strip_suffix('-'))
        .map(|name| Key::new(DEPLOYMENT, &controller.namespace, name));
    // `kubectl create job --from` gives a Job the CronJob as its controller, which never makes it again.
    let is_manual = item.object.annotation("cronjob.kubernetes.io/instantiate") == Some("manual");
    !options.include_controlled
        && !is_manual
        && (item.key.kind() == POD || is_made_by(item.key.kind(), controller.kind()))
        && (is_there(controller) || deployment.is_some_and(|it| archive.find(&it).is_some()))
}

/// The reasons that do not depend on other skipped objects.
fn of_its_own(archive: &Archive, live: &Live, item: &Item, options: &Options) -> Option<Skip> {
    let Item { key, object, .. } = item;
    let account = token_account(item).filter(|it| archive.find(it).is_none());
    if is_record(live, key) {
        Some(Skip::Record)
    } else if key.kind() == VOLUME && item.is_from_snapshot() {
        Some(Skip::VolumeNotNeeded)
    } else if is_automatic(archive, live, item) {
        Some(Skip::MadeByController { is_chosen: false })
    } else if archive.finished.contains(key) && !options.include_finished {
        let is_named = archive.named.contains(key) || options.named_uids.contains(object.uid());
        Some(match final_phase(item) {
            _ if is_named => Skip::NamedFinished(key.clone()),
            Some(phase) => Skip::FinalPhase { order: key.clone(), phase: phase.into() },
            None => Skip::Finished { kind: key.kind.clone() },
        })
    } else if key.kind() == POD && item.controller().is_some_and(|it| it.kind() == JOB) {
        // A Job does not adopt Pods that have the UID of another Job in their labels.
        Some(Skip::PodOfJob)
    } else if let Some(loss) = live.lost_disks.get(key) {
        Some(Skip::DiskDestroyed(loss.clone()))
    } else if has_uncertain_disk(item) && !archive.named.contains(key) {
        let exists_again = live.object(key).is_some_and(|volume| !is_same(object, volume));
        Some(if exists_again {
            Skip::VolumeExistsAgain
        } else {
            Skip::DiskUncertain(Remains::of(&Volume::new(object)))
        })
    } else if key.kind() == VOLUME && Volume::new(object).can_expire() {
        Some(Skip::PolicyDestroysDisk)
    } else if object.annotation(GUARDED_VOLUME).is_some()
        && !item.is_from_snapshot()
        && key.group == SNAPSHOT_CONTENT.0
    {
        Some(Skip::EarlierSafePoint)
    } else if let Some(skip) = without_copy(archive, live, item) {
        Some(skip)
    } else if is_content_of_saved_snapshot(archive, item) {
        Some(Skip::ContentOfSnapshot)
    } else if would_be_taken_again(key, object) {
        Some(Skip::WouldTakeSnapshot)
    } else {
        account.filter(|it| matches!(live.get(it), Seen::Absent)).map(Skip::AccountMissing)
    }
}

/// Whether this is a saved volume whose policy does not tell what has become of its disk.
pub(crate) fn has_uncertain_disk(item: &Item) -> bool {
    let volume = Volume::new(&item.object);
    item.key.kind() == VOLUME && (volume.may_leave_disk() || volume.was_retained_late())
}

/// Why a user's own snapshot, which a cluster has had, gets no new content.
fn without_copy(archive: &Archive, live: &Live, item: &Item) -> Option<Skip> {
    let content = content_of(item).filter(|_| item.import.is_none() && !item.object.uid().is_empty())?;
    let seen = match live.get(&content) {
        Seen::Present(object) => Some(object),
        Seen::Absent | Seen::Unserved if Snapshot::new(&item.object).is_ready() => None,
        Seen::Absent | Seen::Unserved => return None,
        Seen::Unknown(_) => return Some(Skip::SnapshotNotImported(content)),
    };
    let mut wanted = wanted_snapshot(archive, item)?;
    // Only a content that stays can wait for the name.
    let can_wait = seen.is_some_and(|object| Snapshot::new(object).is_retained());
    wanted.present = live.object(&item.key).filter(|present| can_wait && !is_same(&item.object, present));
    Some(match Copies::new(seen).fate(&wanted) {
        CopyFate::Lost { handle } => Skip::SnapshotLost(handle.map(String::from)),
        CopyFate::Blocked(Blocker::InGroup) => Skip::SnapshotInGroup,
        CopyFate::Blocked(Blocker::NotRetained(_)) => Skip::SnapshotNotRetained(content),
        CopyFate::Blocked(Blocker::NameTaken) => Skip::SnapshotNameTaken(content),
        // The read of the plan has not allowed an import.
        CopyFate::Blocked(Blocker::NoHandle) | CopyFate::Import { .. } | CopyFate::Keep => {
            Skip::SnapshotNotImported(content)
        }
    })
}

/// A content cannot be bound a second time, so its snapshot gets a new one.
fn is_content_of_saved_snapshot(archive: &Archive, item: &Item) -> bool {
    let Some(reference) = Snapshot::new(&item.object).snapshot_reference() else { return false };
    let snapshot = archive.item(&Key::new(SNAPSHOT, reference.text("namespace"), reference.text("name")));
    snapshot
        .is_some_and(|it| content_of(it).is_some() && (it.import.is_some() || !it.object.uid().is_empty()))
}

/// Whether a snapshot, a group of snapshots or a content names disks as its source, and no existing copy.
fn would_be_taken_again(key: &Key, object: &Value) -> bool {
    let source = &object["spec"]["source"];
    if key.group == GROUP_SNAPSHOTS {
        return source["selector"].is_object() || source["volumeHandles"].is_array();
    }
    let snapshot = Snapshot::new(object);
    let names_copy = snapshot.source_copy().is_some() || snapshot.source_content().is_some();
    key.group == SNAPSHOT_CONTENT.0 && source.is_object() && !names_copy
}

/// Whether this is an Event, or an object that nobody can create, such as the metrics of a Pod.
pub(crate) fn is_record(live: &Live, key: &Key) -> bool {
    key.derived() == Some(Derived::Event) || live.target(key, "").is_some_and(|it| !it.resource.can_delete)
}

/// Whether Kubernetes derives the object from the present state of the cluster, so that a saved one is wrong.
fn is_automatic(archive: &Archive, live: &Live, item: &Item) -> bool {
    let Item { key, object, .. } = item;
    match key.kind() {
        ("discovery.k8s.io", "EndpointSlice") => object
            .label("endpointslice.kubernetes.io/managed-by")
            .is_some_and(|it| it.ends_with("-controller.k8s.io")),
        ENDPOINTS => endpoints::are_filled(archive, live, item) && endpoints::notes(object).is_empty(),
        POD => object.annotation("kubernetes.io/config.mirror").is_some(),
        API_SERVICE => object.label("kube-aggregator.kubernetes.io/automanaged").is_some(),
        _ => key.derived() == Some(Derived::Always),
    }
}

/// Whether `item` can be the result of a finished order, and so is needed without it.
fn is_result_of(archive: &Archive, item: &Item, owner: &Key) -> bool {
    is_custom(owner)
        && archive.finished.contains(owner)
        && matches!(item.key.kind(), CLAIM | SECRET | ("", "ConfigMap"))
}

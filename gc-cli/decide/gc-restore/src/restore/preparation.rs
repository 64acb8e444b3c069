//! The order in which a restore finds out what its plan depends on. [`Preparation::next_need`] has the questions from top
//! to bottom, and [`Preparation::observe`] what follows from each answer.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{ApiResource, ObjectExt, is_built_in};
use gc_claims::VolumeClaim;
use gc_volumes::{Phase, Volume};
use serde_json::Value;

use super::gate::Gate;
use super::questions::{Answer, ForbiddenStatus, Need};
use super::{Handover, Restore};
use crate::decide::access::Grant;
use crate::decide::hold::Hold;
use crate::decide::replace::Newcomer;
use crate::disks::claim_manifests::claims_of_templates;
use crate::disks::earlier_volumes::waiting_siblings;
use crate::disks::snapshots::class_for;
use crate::live::cluster::RequestError;
use crate::options::Options;
use crate::saved::claims::{claim_of, volume_of};

/// The answer that is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Volumes,
    Deployers,
    MatchVolumes,
    DiskLosses,
    Applications,
    Releases,
    StatusRights,
    Roles,
    Terminating,
    Snapshots,
    Pods,
    SnapshotClasses,
    Done,
}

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

/// Prepares one restore. The caller answers each [`Preparation::next_need`], and then calls [`Preparation::finish`].
pub struct Preparation<'a> {
    stage: Stage,
    resources: &'a [ApiResource],
    failed: &'a [(String, String)],
    /// The saved objects, until the volumes show which claims have to be added.
    objects: Vec<Value>,
    /// Their namespaces.
    namespaces: BTreeSet<String>,
    /// Each volume whose policy the restore could put back.
    volume_names: BTreeSet<String>,
    volumes: Result<Vec<Value>, RequestError>,
    grants: Vec<Grant>,
    are_roles_known: bool,
    /// The paths of the custom resources that are known to be empty.
    unused: &'a BTreeSet<String>,
    result: Prepared,
}

impl<'a> Preparation<'a> {
    /// The first arguments are those of [`Restore::new`]. The custom resources at the paths `unused` are known to be empty.
    pub fn new(
        objects: Vec<Value>,
        (resources, failed): (&'a [ApiResource], &'a [(String, String)]),
        options: Options,
        unused: &'a BTreeSet<String>,
    ) -> Preparation<'a> {
        Preparation {
            stage: Stage::Volumes,
            resources,
            failed,
            namespaces: namespaces(objects.iter(), &options),
            objects,
            volume_names: BTreeSet::new(),
            volumes: Ok(Vec::new()),
            grants: Vec::new(),
            are_roles_known: false,
            unused,
            result: Prepared {
                restore: Restore::new(Vec::new(), (&[], &[]), options),
                newcomers: Vec::new(),
                holds: Vec::new(),
                unchecked: BTreeSet::new(),
                handovers: Vec::new(),
                snapshot_classes: Vec::new(),
                released: Vec::new(),
                namesakes: Vec::new(),
                siblings: BTreeMap::new(),
            },
        }
    }

    /// What to read next. `None` if the restore is prepared.
    pub fn next_need(&mut self) -> Option<Need> {
        let restore = &mut self.result.restore;
        // Each answer can show more objects that matter, and no decision is valid before they are read.
        let unread = if Stage::Deployers < self.stage { restore.unread() } else { Vec::new() };
        if !unread.is_empty() {
            return Some(Need::Objects(unread));
        }
        Some(match self.stage {
            Stage::Volumes => Need::Volumes(namespaces(
                self.objects.iter().filter(|it| may_have_claims(it)),
                &restore.options,
            )),
            Stage::Deployers => Need::Deployers(restore.deployer_resources()),
            Stage::MatchVolumes => {
                restore.match_volumes(self.volumes.as_deref());
                self.stage = Stage::DiskLosses;
                return self.next_need();
            }
            Stage::DiskLosses => Need::DiskLosses(volumes_of_claims(restore)),
            Stage::Applications => Need::Applications(restore.namespaces_of_applications()),
            Stage::Releases => Need::Releases(restore.releases()),
            Stage::StatusRights => Need::StatusRights(restore.status_targets()),
            Stage::Roles if restore.may_start_controller() => Need::Roles(self.namespaces.clone()),
            Stage::Roles => return self.skip(Answer::Roles { objects: Vec::new(), is_complete: false }),
            Stage::Terminating => {
                Need::Terminating { places: self.places(), are_roles_known: self.are_roles_known }
            }
            Stage::Snapshots if !self.volume_names.is_empty() || restore.has_own_snapshots() => {
                Need::Snapshots(self.namespaces.clone())
            }
            Stage::Snapshots => {
                return self.skip(Answer::Snapshots { objects: Vec::new(), has_failed: false });
            }
            Stage::Pods => Need::Pods(restore.claims_with_hidden_volumes()),
            Stage::SnapshotClasses
                if !self.result.handovers.is_empty() && !restore.options.declines_snapshots =>
            {
                Need::SnapshotClasses
            }
            Stage::SnapshotClasses | Stage::Done => return None,
        })
    }

    fn skip(&mut self, empty: Answer) -> Option<Need> {
        self.observe(empty);
        self.next_need()
    }

    /// Records the answer to the last need. Any other answer is ignored, so the same need comes again.
    pub fn observe(&mut self, answer: Answer) {
        let restore = &mut self.result.restore;
        self.stage = match (self.stage, answer) {
            (stage, Answer::Objects(reads)) => {
                for (target, read) in reads {
                    restore.observe(&target, read);
                }
                stage
            }
            (Stage::Volumes, Answer::Volumes(volumes)) => {
                self.begin(volumes);
                Stage::Deployers
            }
            (Stage::Deployers, Answer::Deployers(live)) => {
                restore.match_deployers(&live);
                Stage::MatchVolumes
            }
            (Stage::DiskLosses, Answer::DiskLosses(losses)) => {
                restore.check_disks(|volume| losses.get(volume.name).cloned());
                Stage::Applications
            }
            (Stage::Applications, Answer::Applications { claims, workloads }) => {
                self.match_applications(claims, workloads);
                Stage::Releases
            }
            (Stage::Releases, Answer::Releases(records)) => {
                for (release, live) in &records {
                    restore.match_release(release, live);
                }
                Stage::StatusRights
            }
            (Stage::StatusRights, Answer::StatusRights(forbidden)) => {
                for group in &forbidden {
                    forbid_status(restore, group);
                }
                Stage::Roles
            }
            (Stage::Roles, Answer::Roles { objects, is_complete }) => {
                self.grants = restore.grants(&objects, is_complete);
                self.are_roles_known = is_complete;
                Stage::Terminating
            }
            (Stage::Terminating, Answer::Terminating { objects, unchecked }) => {
                self.result.holds = restore.hold_back(&self.grants, &objects);
                self.result.holds.sort_by(|a, b| a.object.cmp(&b.object));
                self.result.unchecked = unchecked;
                Stage::Snapshots
            }
            (Stage::Snapshots, Answer::Snapshots { objects, has_failed }) => {
                restore.match_snapshots(&objects);
                restore.match_own_snapshots(&objects, self.volumes.as_deref().unwrap_or_default());
                // Any of the volumes may have a safe point that was not seen.
                for volume in self.volume_names.iter().filter(|_| has_failed) {
                    restore.guard_volume(volume);
                }
                Stage::Pods
            }
            (Stage::Pods, Answer::Pods(by_claim)) => {
                // Pods that run on keep the disk until an administrator has retained it, so nothing waits for them.
                for (claim, pods) in &by_claim {
                    if pods.iter().any(|pod| !restore.is_saved(&pod.reference())) {
                        restore.leave_to_administrator(claim);
                    }
                }
                restore.hold_for_administrator();
                self.result.handovers = restore.handovers();
                Stage::SnapshotClasses
            }
            (Stage::SnapshotClasses, Answer::SnapshotClasses(classes)) => {
                let volumes = self.result.handovers.iter().map(|handover| &handover.volume);
                for volume in volumes.filter(|volume| class_for(volume, &classes).is_some()) {
                    restore.guard_volume(volume.name());
                }
                self.result.snapshot_classes = classes;
                Stage::Done
            }
            (stage, _) => stage,
        };
    }

    /// The prepared restore. `None` as long as there is a need.
    pub fn finish(mut self) -> Option<Prepared> {
        if self.next_need().is_some() {
            return None;
        }
        let needed = self.result.restore.needed_volumes();
        let undecided = self.result.restore.claims_with_undecided_volumes();
        let mut released = self.volumes.unwrap_or_default();
        let namesakes = namesakes(&self.result.restore, &released);
        let siblings = siblings(&self.result.restore, &released);
        released.retain(|object| {
            let volume = Volume::new(object);
            // Retained, a terminating volume in the trash would go at once, and no file would name its disk.
            let would_vanish = volume.is_in_trash && volume.is_terminating();
            let is_candidate =
                volume.is_in_trash && claim_of(object).is_some_and(|claim| undecided.contains(&claim));
            (needed.contains(volume.name) || is_candidate) && volume.claim_uid().is_some() && !would_vanish
        });
        released.extend(namesakes.iter().cloned());
        self.result.restore.gate =
            Gate::new(&self.result.restore, &self.result.handovers, &self.result.snapshot_classes);
        Some(Prepared { released, namesakes, siblings, ..self.result })
    }

    fn begin(&mut self, volumes: Result<Vec<Value>, RequestError>) {
        let options = self.result.restore.options.clone();
        let listed = volumes.as_deref().unwrap_or_default();
        let mut objects = std::mem::take(&mut self.objects);
        objects.extend(claims_of_templates(&objects, listed, &options.namespace));
        self.volume_names = objects.iter().chain(listed).filter_map(volume_name).map(String::from).collect();
        self.result.restore = Restore::new(objects, (self.resources, self.failed), options);
        self.volumes = volumes;
    }

    fn match_applications(&mut self, claims: Option<Vec<Value>>, workloads: Vec<Value>) {
        let Prepared { restore, newcomers, .. } = &mut self.result;
        let volumes = self.volumes.as_deref().unwrap_or_default();
        if let Some(claims) = claims {
            restore.match_claims(claims, volumes);
        }
        restore.match_workloads(workloads);
        restore.hold_mixed();
        if restore.options.replaces {
            *newcomers = restore.newcomers(volumes);
        }
        for Newcomer { key, replacement, .. } in newcomers.extract_if(.., |it| it.replacement.is_err()) {
            restore.replaced(&key, replacement.map(drop));
        }
    }

    /// Where a deletion can wait for this restore.
    fn places(&self) -> Vec<(ApiResource, String)> {
        let mut resources = Vec::from_iter(self.resources);
        resources.retain(|it| it.is_searched());
        let mut places = self.result.restore.places_of_users(&resources);
        places.retain(|(resource, namespace)| !self.unused.contains(&resource.path(namespace, "")));
        for resource in resources {
            let covering =
                self.grants.iter().filter(|grant| grant.covers(&resource.group, &resource.resource));
            let namespaces: BTreeSet<&str> = covering.map(Grant::namespace).collect();
            if namespaces.contains("") {
                places.push((resource, String::new()));
            } else if resource.namespaced {
                places.extend(namespaces.into_iter().map(|namespace| (resource, namespace.into())));
            }
        }
        places.sort_by_cached_key(|(resource, namespace)| resource.path(namespace, ""));
        places.dedup_by_key(|(resource, namespace)| resource.path(namespace, ""));
        places.into_iter().map(|(resource, namespace)| (resource.clone(), namespace)).collect()
    }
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

fn namespaces<'v>(objects: impl Iterator<Item = &'v Value>, options: &Options) -> BTreeSet<String> {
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

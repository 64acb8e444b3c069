//! What rescues have left of each disk, and what keeps its rescue open.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::Json;
use gc_api::{ObjectExt, Reference, claims_of};
use gc_claims::{Snapshot, VolumeClaim};
use gc_fence::Marks;
use gc_fence::rescue::{ClaimState, Occasion, has_unended_deletion, is_retained_by_others, returning_policy};
use gc_volumes::{Change, Phase, Reclaim, Volume};
use serde_json::Value;

use super::obstacle::{Obstacle, Verdict};
use crate::disks::snapshots::{claim_name, cut_time, guarded_volume, is_confirmed, is_import, is_original};
use crate::key::{CLAIM, Key};
use crate::object::{patch_for, set};
use crate::saved::claims::source_of;

/// Whole objects. The volumes must be read before the claims, so that a patch fails if a claim has gone in between.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// All PersistentVolumes.
    pub volumes: Vec<Value>,
    /// All VolumeSnapshots and VolumeSnapshotContents.
    pub snapshots: Vec<Value>,
    /// The claims in the namespaces of the disks.
    pub claims: Vec<Value>,
    /// The pods there.
    pub pods: Vec<Value>,
    /// The UIDs of the claims whose namespace or owner, or the owner of one of whose pods, is not known to stay.
    pub endangered_claims: BTreeSet<String>,
    /// The namespaces in which a custom resource may be terminating. Needed only where a disk
    /// was kept from an operator.
    pub cleaning_namespaces: BTreeSet<String>,
    /// The namespaces that exist, and are not terminating.
    pub staying_namespaces: BTreeSet<String>,
    /// The claims and snapshots whose sync has the plugin's pause, or has stalled.
    pub paused: BTreeSet<Reference>,
    /// Those that a sync may prune, or take along with another object.
    pub unwanted: BTreeSet<Reference>,
}

/// What a rescue has left of one disk.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// The name of its volume.
    pub name: String,
    /// The namespace of its claim.
    pub namespace: String,
    /// The name of its claim. Empty if nothing records it.
    pub claim: String,
    /// `None` if only snapshots are left.
    pub volume: Option<Value>,
    /// The snapshots of its safe points, and their contents.
    pub snapshots: Vec<Value>,
}

impl Facts {
    /// The disks of all open rescues. This needs only the volumes and the snapshots.
    pub fn disks(&self) -> Vec<Disk> {
        let mut disks: BTreeMap<&str, Disk> = BTreeMap::new();
        for object in &self.snapshots {
            let Some(name) = guarded_volume(object) else { continue };
            let snapshot = Snapshot::new(object).snapshot_reference().unwrap_or(&object["metadata"]);
            let disk = disks.entry(name).or_default();
            disk.namespace = snapshot.text("namespace").into();
            if let Some(claim) = claim_name(object) {
                disk.claim = claim.into();
            }
            disk.snapshots.push(object.clone());
        }
        for volume in self.volumes.iter().map(Volume::new) {
            if volume.retained_from().is_none() && !disks.contains_key(volume.name) {
                continue;
            }
            let disk = disks.entry(volume.name).or_default();
            disk.volume = Some(volume.object.clone());
            if let Some(claim) = volume.claim {
                disk.namespace = claim.namespace.into();
                disk.claim = claim.name.into();
            }
        }
        disks.into_iter().map(|(name, disk)| Disk { name: name.into(), ..disk }).collect()
    }

    /// The claim to which the disk is bound.
    pub fn claim_of(&self, disk: &Disk) -> Option<&Value> {
        let uid = Volume::new(disk.volume.as_ref()?).claim_uid()?;
        self.claims.iter().find(|claim| claim.uid() == uid)
    }

    /// What has become of the disk's claim.
    pub fn claim_state(&self, disk: &Disk) -> ClaimState {
        let is_bound = disk.volume.as_ref().is_some_and(|volume| Volume::new(volume).phase == Phase::Bound);
        match self.claim_of(disk) {
            Some(claim) if is_bound && self.stays(claim) => ClaimState::Stays,
            None if !is_bound => ClaimState::Gone,
            _ => ClaimState::Unsettled,
        }
    }

    fn stays(&self, claim: &Value) -> bool {
        !claim.is_terminating() && !self.endangered_claims.contains(claim.uid())
    }

    /// Whether the rescue of this disk can end now.
    pub fn verdict(&self, disk: &Disk) -> Verdict {
        self.obstacle(disk).map_or(Verdict::Safe, Obstacle::verdict)
    }

    fn obstacle(&self, disk: &Disk) -> Option<Obstacle> {
        if self.claims.iter().any(|claim| disk.is_awaited_by(claim)) {
            return Some(Obstacle::ClaimWaits);
        }
        if self.claims.iter().any(|claim| disk.is_source_of(claim) && !self.stays(claim)) {
            return Some(Obstacle::CopyIsGoing);
        }
        let Some(volume) = disk.volume.as_ref().map(Volume::new) else { return Some(Obstacle::OnlySnapshot) };
        let claim = Key::new(CLAIM, &disk.namespace, &disk.claim).reference();
        Some(match self.claim_state(disk) {
            _ if volume.is_terminating() => Obstacle::VolumeIsGoing,
            ClaimState::Unsettled => Obstacle::ClaimIsGoing,
            ClaimState::Stays if has_unended_deletion(volume.object) => Obstacle::UnendedDeletion,
            ClaimState::Stays
                if disk.was_kept_from_operator() && self.cleaning_namespaces.contains(&disk.namespace) =>
            {
                Obstacle::OperatorCleansUp
            }
            // If Git still lacks the claim, the resumed sync deletes it.
            ClaimState::Stays if self.paused.contains(&claim) => Obstacle::SyncPaused,
            ClaimState::Stays if self.unwanted.contains(&claim) => Obstacle::SyncPrunes,
            // The next step deletes the claim, and some storage systems destroy the snapshots with their disk.
            ClaimState::Stays if self.is_going_back(disk) => Obstacle::GoingBack,
            ClaimState::Stays => return None,
            ClaimState::Gone if volume.is_protected() => Obstacle::Protected,
            ClaimState::Gone if volume.claim.is_none() => Obstacle::MadeAvailable,
            ClaimState::Gone if self.shares_storage(&volume) => Obstacle::SharedStorage,
            ClaimState::Gone if self.has_claim_named_like(disk) => Obstacle::Replaced,
            ClaimState::Gone => Obstacle::Unclaimed,
        })
    }

    /// An import that is older than the claim is left from an earlier attempt.
    fn is_going_back(&self, disk: &Disk) -> bool {
        let claimed_s = self.claim_of(disk).and_then(Value::created_s);
        disk.snapshots.iter().any(|snapshot| is_import(snapshot) && claimed_s <= snapshot.created_s())
    }

    /// Whether a claim exists under the name of the disk's claim.
    pub fn has_claim_named_like(&self, disk: &Disk) -> bool {
        self.claims.iter().any(|claim| claim.namespace() == disk.namespace && claim.name() == disk.claim)
    }

    /// Whether a claim was made from one of the disk's snapshots. It can be bound before its copy has ended.
    pub fn has_claim_from_snapshot(&self, disk: &Disk) -> bool {
        self.claims.iter().any(|claim| disk.is_source_of(claim))
    }

    /// The pods that mount a claim.
    pub fn pods_of<'a>(&'a self, claim: &'a Value) -> impl Iterator<Item = &'a Value> {
        let neighbors = self.pods.iter().filter(|pod| pod.namespace() == claim.namespace());
        neighbors.filter(|pod| claims_of(pod).iter().any(|used| used.claim == claim.name()))
    }

    /// The claim or snapshot, with the pods and those of the StatefulSets `sets` that use it. An operator can delete a
    /// claim that it does not own, but it owns these.
    pub fn users_of(&self, object: &Value, sets: &[Value]) -> Vec<Value> {
        let neighbors = sets.iter().filter(|set| set.namespace() == object.namespace());
        let makers = neighbors.filter(|set| object.name().contains(&format!("-{}-", set.name())));
        makers.chain(self.pods_of(object)).chain([object]).cloned().collect()
    }

    fn shares_storage(&self, volume: &Volume<'_>) -> bool {
        self.volumes
            .iter()
            .map(Volume::new)
            .any(|other| other.uid != volume.uid && other.has_storage_of(volume))
    }
}

impl Disk {
    /// Whether `delete --keep-volumes` has retained it, because an operator may delete its claim.
    pub(crate) fn was_kept_from_operator(&self) -> bool {
        self.volume.as_ref().is_some_and(|volume| Marks::of(volume).has_deletion())
    }

    fn is_awaited_by(&self, claim: &Value) -> bool {
        if claim.namespace() != self.namespace {
            return false;
        }
        let is_bound = self.volume.as_ref().is_some_and(|volume| Volume::new(volume).phase == Phase::Bound);
        let wants_volume = match VolumeClaim::new(claim).volume {
            None => claim.name() == self.claim,
            Some(named) => named == self.name,
        };
        wants_volume && !is_bound || self.is_source_of(claim) && !VolumeClaim::new(claim).is_bound()
    }

    fn is_source_of(&self, claim: &Value) -> bool {
        claim.namespace() == self.namespace
            && self.snapshots.iter().any(|snapshot| snapshot.name() == source_of(claim))
    }

    /// The policy that its volume gets back.
    pub fn returning_policy(&self, claim: ClaimState, allows_data_loss: bool) -> Option<Reclaim> {
        returning_policy(self.volume.as_ref()?, claim, Occasion::Finish { allows_data_loss })
    }

    /// The patch that ends the rescue of its volume. It names the UID and the resourceVersion.
    pub fn volume_patch(&self, claim: ClaimState, allows_data_loss: bool) -> Option<Value> {
        let volume = Volume::new(self.volume.as_ref()?);
        let Some(policy) = self.returning_policy(claim, allows_data_loss) else {
            // Somebody else's Retain stays, and only the marks go.
            let has_stale_marks = volume.retained_from().is_some() && is_retained_by_others(volume.object);
            return has_stale_marks.then(|| volume.patch(Change::PutBack(Reclaim::Retain)));
        };
        let mut patch = volume.patch(Change::PutBack(policy));
        // Kubernetes releases a reserved volume only for a UID that no claim has.
        if volume.claim_uid().is_none() && !volume.is_in_trash {
            set(&mut patch, &["spec", "claimRef", "uid"], "freed");
        }
        Some(patch)
    }

    /// When its snapshots were cut, in order, without those that were not ready in time.
    pub fn cut_times(&self) -> Vec<String> {
        let mut times = Vec::from_iter(
            self.snapshots.iter().filter(|it| is_original(it) && is_confirmed(it)).filter_map(cut_time),
        );
        times.sort_unstable();
        times.iter().map(|time| format!("{time:.0}")).collect()
    }

    /// The number of its snapshots, without those that only name another's copy.
    pub fn snapshot_count(&self) -> usize {
        let contents = self.snapshots.iter().filter(|it| is_original(it));
        let taken = self.snapshots.iter().filter(|it| Snapshot::new(it).source_claim().is_some());
        let references = contents.map(|it| Snapshot::new(it).snapshot_reference());
        let names = references.map(|it| it.map_or("", |it| it.text("name"))).chain(taken.map(Value::name));
        BTreeSet::from_iter(names).len()
    }
}

/// The patch that a content needs before its deletion, or its copy would stay in the storage system.
pub fn release_patch(content: &Value) -> Option<Value> {
    let mut patch = patch_for(content);
    set(&mut patch, &["spec", "deletionPolicy"], "Delete");
    (is_original(content) && !Snapshot::new(content).deletes_copy()).then_some(patch)
}

//! `kubectl gc undo --finish`: finds what rescues have left in the cluster, and decides what may end.

mod overwritten;

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::Json;
use gc_api::{ObjectExt, claims_of};
use gc_fence::rescue::{ClaimState, Occasion, is_retained_by_others, returning_policy};
use gc_loss::volume::{Change, Phase, Reclaim, Volume};
use serde_json::Value;

use self::overwritten::may_be_overwritten;
use crate::object::set;
use crate::snapshots::{guarded_volume, is_cut, is_original, source_of};
use crate::unfinished::is_unfinished;
use crate::write::patch_for;

/// Whole objects. The volumes must be read before the claims, so that a patch fails if a claim has gone in between.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Facts {
    /// All PersistentVolumes.
    pub volumes: Vec<Value>,
    /// All VolumeSnapshots and VolumeSnapshotContents.
    pub snapshots: Vec<Value>,
    /// The claims in the namespaces of the disks.
    pub claims: Vec<Value>,
    /// The pods there.
    pub pods: Vec<Value>,
    /// The UIDs of the claims whose namespace or owner is not known to stay.
    pub endangered_claims: BTreeSet<String>,
}

/// What a rescue has left of one disk.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Disk {
    /// The name of its volume.
    pub name: String,
    /// The namespace of its claim.
    pub namespace: String,
    /// The name of its claim.
    pub claim: String,
    /// `None` if only snapshots are left.
    pub volume: Option<Value>,
    /// The snapshots of its safe points, and their contents.
    pub snapshots: Vec<Value>,
}

/// Whether the rescue of a disk can end. Each text is a clause that says why not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// Its claim has it, and stays.
    Safe,
    /// Ending it may destroy the last copy of some data.
    LastCopy(&'static str),
    /// It does not end, whatever the user allows.
    Open(&'static str),
}

impl Facts {
    /// The disks of all open rescues. This needs only the volumes and the snapshots.
    pub fn disks(&self) -> Vec<Disk> {
        let mut disks: BTreeMap<&str, Disk> = BTreeMap::new();
        for object in &self.snapshots {
            let Some(name) = guarded_volume(object) else { continue };
            let snapshot = object["spec"].get("volumeSnapshotRef").unwrap_or(&object["metadata"]);
            let disk = disks.entry(name).or_default();
            disk.namespace = snapshot.text("namespace").into();
            disk.claim = snapshot.text("name").rsplit_once("-safe-").unwrap_or_default().0.into();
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
        if self.claims.iter().any(|claim| disk.is_awaited_by(claim)) {
            return Verdict::Open("a claim still waits for the disk or its snapshot");
        }
        if self.claims.iter().any(|claim| disk.is_source_of(claim) && !self.stays(claim)) {
            return Verdict::Open("the claim from its snapshot is being deleted");
        }
        let Some(volume) = disk.volume.as_ref().map(Volume::new) else {
            return Verdict::LastCopy("only a snapshot is left of the disk");
        };
        if volume.is_terminating() {
            return Verdict::Open("the volume is being deleted");
        }
        match (self.claim_state(disk), self.claim_of(disk)) {
            (ClaimState::Stays, Some(claim)) => self.verdict_of_bound(disk, claim),
            (ClaimState::Gone, _) if volume.is_protected() => Verdict::Open("the volume is protected"),
            (ClaimState::Gone, _) if volume.claim.is_none() => {
                Verdict::Open("somebody has made the volume available")
            }
            (ClaimState::Gone, _) if self.shares_storage(&volume) => {
                Verdict::Open("another volume names the same storage")
            }
            (ClaimState::Gone, _)
                if self
                    .claims
                    .iter()
                    .any(|it| it.namespace() == disk.namespace && it.name() == disk.claim) =>
            {
                Verdict::LastCopy("the claim has another disk now")
            }
            (ClaimState::Gone, _) => {
                Verdict::LastCopy("the claim is gone, and only a restore brings it back")
            }
            _ => Verdict::Open("the claim, its owner or its namespace is being deleted"),
        }
    }

    fn verdict_of_bound(&self, disk: &Disk, claim: &Value) -> Verdict {
        let mut pods =
            self.pods.iter().filter(|pod| pod.namespace() == claim.namespace() && !pod.is_terminating());
        let is_used = pods.any(|pod| claims_of(pod).iter().any(|used| used.claim == claim.name()));
        let copies = disk.snapshots.iter().filter(|it| is_original(it) && is_cut(it)).count();
        if !is_used && is_unfinished(claim) {
            Verdict::LastCopy("the application is not restored yet")
        } else if !is_used && 0 < copies {
            Verdict::LastCopy("no pod uses the disk, which may lack the data of its snapshot")
        } else if 0 < copies && may_be_overwritten(self, disk, claim) {
            Verdict::LastCopy(
                "another replica may have overwritten the disk; if data is missing, restore --from-snapshots goes back to its snapshot",
            )
        } else if 1 < copies {
            Verdict::LastCopy("an earlier snapshot may have data that the disk lacks")
        } else {
            Verdict::Safe
        }
    }

    fn shares_storage(&self, volume: &Volume<'_>) -> bool {
        self.volumes
            .iter()
            .map(Volume::new)
            .any(|other| other.uid != volume.uid && other.has_storage_of(volume))
    }
}

impl Disk {
    fn is_awaited_by(&self, claim: &Value) -> bool {
        if claim.namespace() != self.namespace || claim["status"]["phase"] == "Bound" {
            return false;
        }
        let is_bound = self.volume.as_ref().is_some_and(|volume| Volume::new(volume).phase == Phase::Bound);
        let wants_volume = match claim.text("spec.volumeName") {
            "" => claim.name() == self.claim,
            named => named == self.name,
        };
        wants_volume && !is_bound || self.is_source_of(claim)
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

    /// The number of its snapshots, without those that only name another's copy.
    pub fn snapshot_count(&self) -> usize {
        let contents = self.snapshots.iter().filter(|it| is_original(it));
        let taken =
            self.snapshots.iter().filter(|it| it.at("spec.source.persistentVolumeClaimName").is_string());
        let names = contents.map(|it| it.text("spec.volumeSnapshotRef.name")).chain(taken.map(Value::name));
        BTreeSet::from_iter(names).len()
    }
}

/// The patch that a content needs before its deletion, or its copy would stay in the storage system.
pub fn release_patch(content: &Value) -> Option<Value> {
    let mut patch = patch_for(content);
    set(&mut patch, &["spec", "deletionPolicy"], "Delete");
    (is_original(content) && content["spec"]["deletionPolicy"] != "Delete").then_some(patch)
}

//! `kubectl gc undo --finish`: finds what rescues have left in the cluster, and decides what may end.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::Json;
use gc_api::{ObjectExt, claims_of};
use gc_fence::rescue::{ClaimState, Occasion, is_retained_by_others, returning_policy};
use gc_loss::volume::{Change, Phase, Reclaim, Volume};
use serde_json::Value;

use crate::applications::releases_differ;
use crate::object::set;
use crate::snapshots::{BESIDE_EMPTY, guarded_volume, is_cut, is_original, source_of};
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
        } else if 0 < copies && self.has_met_empty_disk(disk, claim) {
            Verdict::LastCopy(
                "another replica may have overwritten the disk, and restore --from-snapshots goes back",
            )
        } else if 1 < copies {
            Verdict::LastCopy("an earlier snapshot may have data that the disk lacks")
        } else {
            Verdict::Safe
        }
    }

    /// Whether the restore has known of an empty disk, or another replica has a disk that no rescue has brought back.
    fn has_met_empty_disk(&self, disk: &Disk, claim: &Value) -> bool {
        let has_safe_point = |name: &str| self.snapshots.iter().any(|it| guarded_volume(it) == Some(name));
        let mut others = self.volumes.iter().map(Volume::new);
        disk.snapshots.iter().any(|it| it.annotation(BESIDE_EMPTY).is_some())
            || others.any(|other| self.may_be_replica(&other, disk, claim) && !has_safe_point(other.name))
    }

    /// Whether `volume` may belong to the same application as `disk`, which `claim` has.
    fn may_be_replica(&self, volume: &Volume<'_>, disk: &Disk, claim: &Value) -> bool {
        let Some(other) = volume.claim.filter(|other| other.namespace == disk.namespace) else {
            return false;
        };
        let live = self.claims.iter().find(|it| Some(it.uid()) == volume.claim_uid());
        if live.is_some_and(|live| releases_differ(live, claim)) {
            return false;
        }
        let stem = |name: &str| name.replace(|it: char| it.is_ascii_digit(), "");
        let is_numbered = stem(other.name) != other.name;
        if volume.phase != Phase::Bound {
            return is_numbered && claim.created_s() <= volume.object.created_s();
        }
        // A master and its replica can be in two StatefulSets.
        let is_newer = disk.volume.as_ref().and_then(Value::created_s) <= volume.object.created_s();
        stem(other.name) == stem(claim.name()) || is_numbered && is_newer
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn snapshot_beside_a_replica_that_was_not_rescued_may_be_the_last_copy() {
        let metadata = |name: &str, year: u32| json!({"name": name, "uid": name, "namespace": "shop", "creationTimestamp": format!("{year}-01-01T00:00:00Z")});
        let volume = |name: &str, year| json!({"metadata": metadata(name, year), "spec": {"claimRef": metadata(name, year)}, "status": {"phase": "Bound"}});
        let claim = |name: &str| {
            let mut claim = json!({"metadata": metadata(name, 2022), "status": {"phase": "Bound"}});
            claim["metadata"]["labels"] = json!({"release": name});
            claim
        };
        let content = json!({
            "apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshotContent", "status": {"readyToUse": true},
            "metadata": {"labels": {"kubectl-gc/safe-point": "true"}, "annotations": {"kubectl-gc/volume": "data-1"}},
        });
        let mount = json!({"name": "data", "persistentVolumeClaim": {"claimName": "data-1"}});
        for (other, year, is_safe) in [
            ("data-0", 2021, false),
            ("master-0", 2023, false),
            ("master-0", 2021, false),
            ("cache-0", 2019, true),
            ("other-0", 2023, true),
            ("logs", 2023, true),
        ] {
            let facts = Facts {
                volumes: vec![volume("data-1", 2020), volume(other, year)],
                snapshots: vec![content.clone()],
                claims: vec![claim("data-1"), claim("other-0")],
                pods: vec![json!({"metadata": metadata("db-1", 2022), "spec": {"volumes": [mount]}})],
                ..Facts::default()
            };
            assert_eq!(facts.verdict(&facts.disks()[0]) == Verdict::Safe, is_safe, "{other}");
        }
    }
}

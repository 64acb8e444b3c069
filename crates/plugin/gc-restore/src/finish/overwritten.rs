//! Whether a replica with an empty disk may have overwritten a rescued one, so that only its snapshot has the data.

use gc_api::ObjectExt;
use gc_loss::volume::{Phase, Volume};
use serde_json::Value;

use super::{Disk, Facts};
use crate::applications::releases_differ;
use crate::snapshots::{BESIDE_EMPTY, TAKEN_FOR, guarded_volume};

/// Whether the restore has known of an empty disk, or another replica has a disk that this rescue has not brought back.
/// `claim` has the `disk`.
pub(super) fn may_be_overwritten(facts: &Facts, disk: &Disk, claim: &Value) -> bool {
    let mut others = facts.volumes.iter().map(Volume::new).filter(|volume| volume.name != disk.name);
    disk.snapshots.iter().any(has_met_empty_disk)
        || others.any(|other| {
            may_be_replica(facts, &other, disk, claim) && !is_rescued_with(facts, &other, disk, claim)
        })
}

fn has_met_empty_disk(snapshot: &Value) -> bool {
    snapshot.annotation(BESIDE_EMPTY).is_some()
}

fn claim_of<'a>(facts: &'a Facts, volume: &Volume<'_>) -> Option<&'a Value> {
    facts.claims.iter().find(|claim| Some(claim.uid()) == volume.claim_uid())
}

fn may_be_replica(facts: &Facts, volume: &Volume<'_>, disk: &Disk, claim: &Value) -> bool {
    let Some(other) = volume.claim.filter(|other| other.namespace == disk.namespace) else { return false };
    let live = claim_of(facts, volume);
    if live.is_some_and(|live| releases_differ(live, claim)) {
        return false;
    }
    let is_numbered = has_replica_number(other.name, claim.name());
    if volume.phase != Phase::Bound {
        return is_numbered && claim.created_s() <= volume.object.created_s();
    }
    // A master and its replica can be in two StatefulSets.
    let is_newer = disk.volume.as_ref().and_then(Value::created_s) <= volume.object.created_s();
    let has_same_controller =
        claim.controller().is_some() && claim.controller() == live.and_then(Value::controller);
    are_siblings(other.name, claim.name()) || is_newer && (is_numbered || has_same_controller)
}

/// Whether the claims belong to different custom resources. Some operators have one for each replica.
fn custom_owners_differ(first: &Value, second: &Value) -> bool {
    let controllers = first.controller().zip(second.controller());
    let is_custom = |controller: &Value| controller["kind"] != "StatefulSet";
    let differ = controllers.is_some_and(|(first, second)| {
        is_custom(first) && is_custom(second) && first["name"] != second["name"]
    });
    differ && !are_siblings(first.name(), second.name())
}

/// Whether its snapshots show that `volume` has come back with its data.
fn is_rescued_with(facts: &Facts, volume: &Volume<'_>, disk: &Disk, claim: &Value) -> bool {
    let snapshots =
        Vec::from_iter(facts.snapshots.iter().filter(|it| guarded_volume(it) == Some(volume.name)));
    if snapshots.is_empty() || snapshots.iter().copied().any(has_met_empty_disk) {
        return false;
    }
    if claim_of(facts, volume).is_some_and(|other| custom_owners_differ(other, claim)) {
        return true;
    }
    // The file of a later deletion has the disks of a newer application, which has started empty.
    let applications = Vec::from_iter(disk.snapshots.iter().map(application_of));
    snapshots.iter().any(|snapshot| applications.contains(&application_of(snapshot)))
}

/// The saved UID of the application that was to get the disk.
fn application_of(snapshot: &Value) -> Option<&str> {
    Some(snapshot.annotation(TAKEN_FOR)?.split_once(',')?.1)
}

/// Whether the names of two claims differ only in their digits, like `data0` and `data1`.
fn are_siblings(first: &str, second: &str) -> bool {
    first.replace(char::is_numeric, "") == second.replace(char::is_numeric, "")
}

/// Whether a claim's `name` is numbered like `data-0` or `data0`. A digit elsewhere may be part of a word, as in
/// `s3-cache`. It counts only if the `rescued` name also joins its number to a word, like `replica0-data`.
fn has_replica_number(name: &str, rescued: &str) -> bool {
    let rescued_has_joined_number = rescued.contains(char::is_numeric) && !has_separate_number(rescued);
    has_separate_number(name)
        || name.ends_with(char::is_numeric)
        || rescued_has_joined_number && name.contains(char::is_numeric)
}

fn has_separate_number(name: &str) -> bool {
    name.split('-').any(|part| part.parse::<u32>().is_ok())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::finish::Verdict;

    #[test]
    fn replica_number_needs_no_hyphen() {
        assert!(are_siblings("data0", "data1"));
        assert!(!are_siblings("data0", "logs0"));
        assert!(has_replica_number("master0-data", "replica0-data"));
        assert!(!has_replica_number("s3-cache", "data"));
    }

    #[test]
    fn only_custom_owners_of_unlike_claims_differ() {
        for (kind, other, differ) in
            [("Cluster", "blog-0", true), ("Cluster", "shop-1", false), ("StatefulSet", "blog-0", false)]
        {
            let claim = |name: &str| json!({"metadata": {"name": name, "ownerReferences": [{"kind": kind, "name": name, "controller": true}]}});
            assert_eq!(custom_owners_differ(&claim("shop-0"), &claim(other)), differ, "{kind} {other}");
        }
    }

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
            ("master0", 2023, false),
            ("cache-0", 2019, true),
            ("other-0", 2023, true),
            ("s3-cache", 2023, true),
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
        for (key, value, is_safe) in
            [("note", "", true), (BESIDE_EMPTY, "true", false), (TAKEN_FOR, "claim,newer", false)]
        {
            let mut other = content.clone();
            other["metadata"]["annotations"] = json!({"kubectl-gc/volume": "master-0", key: value});
            let facts = Facts {
                volumes: vec![volume("data-1", 2020), volume("master-0", 2020)],
                snapshots: vec![content.clone(), other],
                claims: vec![claim("data-1")],
                pods: vec![json!({"metadata": metadata("db-1", 2022), "spec": {"volumes": [mount]}})],
                ..Facts::default()
            };
            assert_eq!(facts.verdict(&facts.disks()[0]) == Verdict::Safe, is_safe, "{key}");
        }
    }
}

//! `restore pv/NAME...` without a file: a retained volume still names its claim.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_loss::volume::{Phase, Volume};
use gc_restore::{claim_for, waiting_siblings};
use serde_json::Value;

use super::choose::pairs;
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::select::manifests::Manifest;

/// A manifest for the claim of each volume in `words`. Empty unless all of them are volumes that name a claim.
pub(super) fn claims(cluster: &Cluster, words: &[String]) -> Result<Vec<Manifest>, Failure> {
    let mut names = BTreeSet::new();
    for (word, name) in pairs(words)? {
        let is_volume = cluster.resource(word).is_some_and(|it| it.resource == "persistentvolumes");
        let Some(name) = name.filter(|_| is_volume) else { return Ok(Vec::new()) };
        names.insert(name);
    }
    let all = if names.is_empty() { Vec::new() } else { cluster.list_volumes(|_| true)? };
    let mut chosen = Vec::from_iter(all.iter().filter(|volume| names.contains(volume.name())));
    // A deleted volume that is still bound is a case for `undo`.
    chosen.retain(|volume| Volume::new(volume).phase != Phase::Bound || !volume.is_terminating());
    let manifests = Vec::from_iter(chosen.iter().filter_map(|volume| manifest(volume)));
    if manifests.len() < names.len() {
        return Ok(Vec::new());
    }
    check_disks_are_unused(&chosen, &all)?;
    check_replicas(&chosen, &all)?;
    Ok(manifests)
}

fn manifest(volume: &Value) -> Option<Manifest> {
    Some(Manifest {
        source: format!("pv/{}", volume.name()),
        object: claim_for(volume)?,
        is_saved: false,
        has_contents: false,
    })
}

/// Kubernetes would let two claims write to one disk, even if each is meant to have it alone.
fn check_disks_are_unused(chosen: &[&Value], all: &[Value]) -> Result<(), Failure> {
    for volume in chosen.iter().map(|volume| Volume::new(volume)) {
        if volume.phase == Phase::Bound || volume.object.has("spec.accessModes", "ReadWriteMany") {
            continue;
        }
        let mut bound = all.iter().map(Volume::new).filter(|other| other.phase == Phase::Bound);
        if let Some(claim) = bound.find(|other| other.has_storage_of(&volume)).and_then(|other| other.claim) {
            let message =
                format!("nothing was restored, because the claim {claim} has the disk of pv/{}", volume.name);
            return Err(Failure::refused(message).hint("two claims on one disk can corrupt its data"));
        }
    }
    Ok(())
}

/// Each replica needs exactly one disk. Otherwise an empty one could be copied over the restored ones.
fn check_replicas(chosen: &[&Value], all: &[Value]) -> Result<(), Failure> {
    let claim_name = |volume: &Value| Volume::new(volume).claim.map(|claim| claim.to_string());
    let claims = BTreeSet::from_iter(chosen.iter().map(|volume| claim_name(volume)));
    if claims.len() < chosen.len() {
        return Err(Failure::new("two of these volumes name the same claim").hint("choose one of them"));
    }
    let siblings = chosen.iter().flat_map(|volume| waiting_siblings(volume, all));
    let missing = siblings.filter(|sibling| !claims.contains(&claim_name(sibling)));
    let missing = BTreeSet::from_iter(missing.map(|sibling| format!("pv/{}", sibling.name())));
    if missing.is_empty() {
        return Ok(());
    }
    Err(Failure::refused("nothing was restored, because what may be another replica lacks its disk too")
        .hint(format!("add {}", Vec::from_iter(missing).join(" "))))
}

//! `restore pv/NAME...` without a file: a retained volume still names its claim.

use gc_loss::volume::{Phase, Volume};
use gc_restore::claim_for;

use super::choose::pairs;
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::select::manifests::Manifest;

/// A manifest for the claim of each volume in `words`. Empty unless all of them are volumes that have lost a claim.
pub(super) fn claims(cluster: &Cluster, words: &[String]) -> Result<Vec<Manifest>, Failure> {
    let mut manifests: Vec<Manifest> = Vec::new();
    for (word, name) in pairs(words)? {
        let is_volume = cluster.resource(word).is_some_and(|it| it.resource == "persistentvolumes");
        let Some(name) = name.filter(|_| is_volume) else { return Ok(Vec::new()) };
        let volumes = cluster.list_volumes(|volume| Volume::new(volume).name == name)?;
        // A deleted volume that is still bound is a case for `undo`.
        let volume =
            volumes.iter().map(Volume::new).find(|it| it.phase != Phase::Bound || !it.is_terminating());
        let Some(object) = volume.and_then(|volume| claim_for(volume.object)) else { return Ok(Vec::new()) };
        if let Some(other) = manifests.iter().find(|other| other.object["metadata"] == object["metadata"]) {
            return Err(Failure::new(format!("{} and pv/{name} name the same claim", other.source))
                .hint("choose one of them"));
        }
        manifests.push(Manifest {
            source: format!("pv/{name}"),
            object,
            is_saved: false,
            has_contents: false,
        });
    }
    Ok(manifests)
}

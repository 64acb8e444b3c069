//! `restore pv/NAME...` without a file: a retained volume still names its claim.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_restore::{ChoiceError, check_chosen_volumes, claim_for};
use gc_volumes::{Phase, Volume};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::select::manifests::Manifest;
use crate::select::saved::pairs;

/// A manifest for the claim of each volume in `words`. Empty unless all of them are volumes that name a claim.
pub(super) fn claims(cluster: &Cluster, words: &[String]) -> Result<Vec<Manifest>, Failure> {
    let mut names = BTreeSet::new();
    for (word, name) in pairs(words)? {
        let is_volume = cluster.resource(word).is_some_and(|it| it.resource == "persistentvolumes");
        let Some(name) = name.filter(|_| is_volume) else { return Ok(Vec::new()) };
        names.insert(name);
    }
    let all = if names.is_empty() { Vec::new() } else { cluster.list_volumes(|_| true).needed()? };
    let mut chosen = Vec::from_iter(all.iter().filter(|volume| names.contains(volume.name())));
    // A deleted volume that is still bound is a case for `undo`.
    chosen.retain(|volume| Volume::new(volume).phase != Phase::Bound || !volume.is_terminating());
    let manifests = Vec::from_iter(chosen.iter().filter_map(|volume| manifest(volume)));
    if manifests.len() < names.len() {
        return Ok(Vec::new());
    }
    check_chosen_volumes(&chosen, &all).map_err(failure)?;
    Ok(manifests)
}

fn manifest(volume: &Value) -> Option<Manifest> {
    Some(Manifest {
        source: format!("pv/{}", volume.name()),
        object: claim_for(volume)?,
        is_saved: false,
        intact_at_s: None,
    })
}

fn failure(error: ChoiceError<'_>) -> Failure {
    match error {
        ChoiceError::DiskInUse { volume, claim } => Failure::refused(format!(
            "nothing was restored, because the claim {claim} has the disk of pv/{volume}"
        ))
        .hint("two claims on one disk can corrupt its data"),
        ChoiceError::SameClaim => {
            Failure::new("two of these volumes name the same claim").hint("choose one of them")
        }
        ChoiceError::MissingReplicas(volumes) => {
            let words = Vec::from_iter(volumes.iter().map(|name| format!("pv/{name}")));
            Failure::refused("nothing was restored, because what may be another replica lacks its disk too")
                .hint(format!("add {}", words.join(" ")))
        }
    }
}

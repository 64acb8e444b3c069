//! Finds the disks that are about to be destroyed, from the present alone. This takes three lists, and the search for
//! a deletion can take longer than a provisioner waits.

use gc_api::ObjectExt;
use gc_loss::volume::{Phase, Volume};
use jiff::Timestamp;
use serde_json::Value;

use crate::routine::is_routine;
use crate::selection::Selection;

/// A deletion that began earlier than this is stuck, and not the accident.
const RECENT_S: i64 = 3_600;

/// The live objects that say whether a disk is about to be destroyed.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct LiveStorage {
    /// The whole PersistentVolumes.
    pub volumes: Vec<Value>,
    /// The metadata of the claims.
    pub claims: Vec<Value>,
    /// The metadata of the namespaces.
    pub namespaces: Vec<Value>,
}

impl LiveStorage {
    /// The volumes in the selection's namespaces whose claims have recently begun to go, and will take the data along.
    pub(crate) fn endangered(self, selection: &Selection, now_s: i64) -> Vec<Value> {
        let is_recent = |time_s: Option<i64>| time_s.is_some_and(|time_s| now_s - time_s <= RECENT_S);
        let mut endangered = Vec::new();
        for object in self.volumes {
            let volume = Volume::new(&object);
            // Once retained, a terminating volume can go at any time. It has to be in a file before that.
            if !volume.goes_with_claim() || volume.is_terminating() || !is_in_reach(&volume, selection) {
                continue;
            }
            let claim = self.claims.iter().find(|claim| Some(claim.uid()) == volume.claim_uid());
            let home = volume.claim.map(|claim| claim.namespace);
            let namespace = self.namespaces.iter().find(|it| Some(it.name()) == home);
            let is_going = is_recent(claim.and_then(|claim| claim.deleted_s()))
                || is_recent(namespace.and_then(Value::deleted_s))
                || volume.phase == Phase::Released && is_recent(released_s(&object));
            if is_going && !claim.is_some_and(is_routine) {
                endangered.push(object);
            }
        }
        endangered
    }
}

fn released_s(volume: &Value) -> Option<i64> {
    volume["status"]["lastPhaseTransitionTime"].as_str()?.parse().ok().map(Timestamp::as_second)
}

fn is_in_reach(volume: &Volume<'_>, selection: &Selection) -> bool {
    let names_namespaces = selection.types.iter().any(|it| it.is_core("Namespace") && !it.name.is_empty());
    if names_namespaces {
        return is_named(volume, selection);
    }
    let namespaces = selection.namespaces().filter(|_| selection.is_namespaced());
    namespaces.is_none_or(|namespaces| volume.claim.is_some_and(|claim| namespaces.contains(claim.namespace)))
}

/// Whether the selection names the volume's claim or that claim's namespace. Only such a volume is retained before the
/// search without a question.
pub(crate) fn is_named(volume: &Volume<'_>, selection: &Selection) -> bool {
    let Some(claim) = volume.claim else { return false };
    selection.types.iter().any(|wanted| {
        let is_claim = wanted.name == claim.name && selection.namespace_of(wanted) == claim.namespace;
        wanted.is_core("Namespace") && wanted.name == claim.namespace
            || wanted.is_core("PersistentVolumeClaim") && is_claim
    })
}

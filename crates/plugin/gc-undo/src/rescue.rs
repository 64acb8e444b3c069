//! Finds the disks that are about to be destroyed, from the present alone. This takes three lists, and the search for
//! a deletion can take longer than a provisioner waits.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_loss::volume::{Copies, Phase, Volume};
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
    /// The whole VolumeSnapshotContents.
    pub contents: Vec<Value>,
}

/// A volume whose claim has recently begun to go, and will take the data along.
pub(crate) struct Endangered {
    pub(crate) volume: Value,
    /// Whether the arguments select its claim or namespace. Only then is it retained before the search if nobody can be
    /// asked.
    pub(crate) is_selected: bool,
    /// When its claim began to go, in seconds since the Unix epoch.
    pub(crate) since_s: i64,
}

impl LiveStorage {
    /// The contents that are about to go with the namespace of their snapshots. Unless `can_ask`, the arguments have to
    /// select that namespace.
    pub(crate) fn endangered_contents(&self, selection: &Selection, can_ask: bool, now_s: i64) -> Vec<Value> {
        let mut going = BTreeSet::new();
        for namespace in &self.namespaces {
            let is_recent = namespace.deleted_s().is_some_and(|since_s| now_s - since_s <= RECENT_S);
            let is_wanted = selects(selection, "Namespace", namespace) || can_ask;
            if is_recent && is_wanted && reaches(selection, namespace.name()) {
                going.insert(namespace.name());
            }
        }
        let terminating = self.namespaces.iter().filter(|namespace| namespace.is_terminating());
        let terminating = BTreeSet::from_iter(terminating.map(ObjectExt::name));
        let mut endangered = Vec::new();
        for copy in Copies::of(&self.contents, []).all() {
            if copy.contents.iter().any(|content| going.contains(content.namespace)) {
                // Each content of a copy can destroy it.
                let exposed = copy.contents.iter().filter(|content| content.view().goes_with_snapshot());
                let exposed = exposed.filter(|content| terminating.contains(content.namespace));
                endangered.extend(exposed.map(|content| content.object.clone()));
            }
        }
        endangered
    }

    /// The endangered volumes in the selection's namespaces.
    pub(crate) fn endangered(self, selection: &Selection, now_s: i64) -> Vec<Endangered> {
        let claims: BTreeMap<&str, &Value> = self.claims.iter().map(|it| (it.uid(), it)).collect();
        let namespaces: BTreeMap<&str, &Value> = self.namespaces.iter().map(|it| (it.name(), it)).collect();
        let mut endangered = Vec::new();
        for object in self.volumes {
            let volume = Volume::new(&object);
            // Once retained, a terminating volume can go at any time. It has to be in a file before that.
            if !volume.goes_with_claim() || volume.is_terminating() || !is_in_reach(&volume, selection) {
                continue;
            }
            let claim = volume.claim_uid().and_then(|uid| claims.get(uid).copied());
            let namespace = volume.claim.and_then(|claim| namespaces.get(claim.namespace).copied());
            let released_s = released_s(&object).filter(|_| volume.phase == Phase::Released);
            let latest_s =
                claim.and_then(Value::deleted_s).max(namespace.and_then(Value::deleted_s)).max(released_s);
            let Some(since_s) = latest_s else { continue };
            if RECENT_S < now_s - since_s || claim.is_some_and(is_routine) {
                continue;
            }
            let is_selected = is_named(&volume, selection)
                || claim.is_some_and(|claim| selects(selection, "PersistentVolumeClaim", claim))
                || namespace.is_some_and(|namespace| selects(selection, "Namespace", namespace));
            endangered.push(Endangered { volume: object, is_selected, since_s });
        }
        endangered
    }
}

/// Whether a terminating object of this kind is selected by its UID, its type, its labels or the time of its deletion.
fn selects(selection: &Selection, kind: &str, object: &Value) -> bool {
    let is_open =
        selection.types.is_empty() && selection.uids.is_empty() && selection.unknown_words.is_empty();
    let has_type =
        selection.types.iter().any(|it| it.is_core(kind) && ["", object.name()].contains(&&*it.name));
    (is_open || has_type || selection.uids.iter().any(|uid| uid == object.uid()))
        && object.deleted_s().is_some_and(|time_s| selection.since_s.unwrap_or(0) <= time_s)
        && selection.labels.as_ref().is_none_or(|labels| labels.matches(object))
        && selection
            .release
            .as_deref()
            .is_none_or(|it| object.annotation("meta.helm.sh/release-name") == Some(it))
}

fn released_s(volume: &Value) -> Option<i64> {
    volume["status"]["lastPhaseTransitionTime"].as_str()?.parse().ok().map(Timestamp::as_second)
}

fn is_in_reach(volume: &Volume<'_>, selection: &Selection) -> bool {
    volume.claim.is_some_and(|claim| reaches(selection, claim.namespace)) || is_named(volume, selection)
}

/// Whether the deletion that the user means can be in this namespace.
fn reaches(selection: &Selection, namespace: &str) -> bool {
    let mut named =
        selection.types.iter().filter(|it| it.is_core("Namespace") && !it.name.is_empty()).peekable();
    if named.peek().is_some() {
        return named.any(|wanted| wanted.name == namespace);
    }
    let namespaces = selection.namespaces().filter(|_| selection.is_namespaced());
    namespaces.is_none_or(|namespaces| namespaces.contains(namespace))
}

/// Whether the selection names the volume's claim or that claim's namespace.
fn is_named(volume: &Volume<'_>, selection: &Selection) -> bool {
    let Some(claim) = volume.claim else { return false };
    selection.types.iter().any(|wanted| {
        let is_claim = wanted.name == claim.name && selection.namespace_of(wanted) == claim.namespace;
        wanted.is_core("Namespace") && wanted.name == claim.namespace
            || wanted.is_core("PersistentVolumeClaim") && is_claim
    })
}

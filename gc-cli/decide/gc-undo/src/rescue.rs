//! Finds the disks that are about to be destroyed, from the present alone. This takes three lists, and the search for
//! a deletion can take longer than a provisioner waits.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_claims::{Blocker, Content, Copies, CopyFate, WantedSnapshot};
use gc_volumes::{Phase, Volume};
use jiff::Timestamp;
use serde_json::Value;

use crate::routine::is_routine;
use crate::selection::Selection;
use crate::source::Wanted;

/// A deletion that began earlier than this is stuck, and not the accident.
const RECENT_S: i64 = 3_600;

#[derive(Clone, Copy)]
struct Kind {
    group: &'static str,
    name: &'static str,
}

const CLAIM: Kind = Kind { group: "", name: "PersistentVolumeClaim" };
const NAMESPACE: Kind = Kind { group: "", name: "Namespace" };
const SNAPSHOT: Kind = Kind { group: "snapshot.storage.k8s.io", name: "VolumeSnapshot" };

/// The live objects that say whether a disk is about to be destroyed.
#[derive(Clone, Debug, Default)]
pub struct LiveStorage {
    /// The whole PersistentVolumes.
    pub volumes: Vec<Value>,
    /// The metadata of the claims.
    pub claims: Vec<Value>,
    /// The metadata of the namespaces.
    pub namespaces: Vec<Value>,
    /// The whole VolumeSnapshotContents.
    pub contents: Vec<Value>,
    /// The metadata of the VolumeSnapshots.
    pub snapshots: Vec<Value>,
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
    /// The contents whose copies are about to go with their snapshots, or with the namespace of those. Unless `can_ask`, the
    /// arguments have to select that deletion.
    pub(crate) fn endangered_contents(&self, selection: &Selection, can_ask: bool, now_s: i64) -> Vec<Value> {
        let namespaces: BTreeMap<&str, &Value> = self.namespaces.iter().map(|it| (it.name(), it)).collect();
        let is_recent =
            |object: &&Value| object.deleted_s().is_some_and(|since_s| now_s - since_s <= RECENT_S);
        let is_meant = |content: &Content<'_>| {
            let namespace = namespaces.get(content.namespace).copied().filter(is_recent);
            let snapshot = content.snapshot.filter(is_recent);
            let is_selected = namespace.is_some_and(|it| selects(selection, NAMESPACE, it))
                || snapshot
                    .is_some_and(|it| selects(selection, SNAPSHOT, it) || names_owner_of(selection, it));
            let is_going = namespace.is_some() || snapshot.is_some();
            (is_selected || can_ask && is_going) && reaches(selection, content.namespace)
        };
        let is_going = |content: &Content<'_>| {
            let namespace = namespaces.get(content.namespace).copied();
            namespace.into_iter().chain(content.snapshot).any(Value::is_terminating)
        };

        let copies = Copies::of(&self.contents, &self.snapshots);
        let mut endangered = Vec::new();
        // Each content of a copy can destroy it.
        for copy in copies.all().iter().filter(|copy| copy.contents.iter().any(is_meant)) {
            for content in copy.contents.iter().filter(|content| is_going(content)) {
                let fate = copies.fate(&WantedSnapshot::of_content(content, false));
                if content.view().goes_with_snapshot() || matches!(fate, CopyFate::Blocked(Blocker::InGroup))
                {
                    endangered.push(content.object.clone());
                }
            }
        }
        endangered
    }

    /// The IDs of the disks of which a content has a copy.
    pub(crate) fn copied_disks(&self) -> BTreeSet<String> {
        self.contents
            .iter()
            .filter_map(|content| Content::new(content).source_disk())
            .map(String::from)
            .collect()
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
                || claim.is_some_and(|claim| selects(selection, CLAIM, claim))
                || namespace.is_some_and(|namespace| selects(selection, NAMESPACE, namespace));
            endangered.push(Endangered { volume: object, is_selected, since_s });
        }
        endangered
    }
}

/// Whether a terminating object of this kind is selected by its UID, its type, its labels or the time of its deletion.
fn selects(selection: &Selection, kind: Kind, object: &Value) -> bool {
    let is_open =
        selection.types.is_empty() && selection.uids.is_empty() && selection.unknown_words.is_empty();
    let has_type = selection
        .types
        .iter()
        .any(|it| it.group == kind.group && it.kind == kind.name && ["", object.name()].contains(&&*it.name));
    (is_open || has_type || selection.uids.iter().any(|uid| uid == object.uid()))
        && object.deleted_s().is_some_and(|time_s| selection.since_s.unwrap_or(0) <= time_s)
        && selection.labels.as_ref().is_none_or(|labels| labels.matches(object))
        && selection
            .release
            .as_deref()
            .is_none_or(|it| object.annotation("meta.helm.sh/release-name") == Some(it))
}

/// Whether the arguments name an owner of the object.
fn names_owner_of(selection: &Selection, object: &Value) -> bool {
    object.owners().iter().any(|owner| {
        let is_named =
            |wanted: &Wanted| owner.is(&wanted.group, &wanted.kind) && owner["name"] == wanted.name.as_str();
        selection.types.iter().any(is_named) || selection.uids.iter().any(|uid| owner["uid"] == uid.as_str())
    })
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

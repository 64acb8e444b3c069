//! Ends the rescue of a user's own snapshots. One content is left of each, with its earlier policy.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_claims::{Content, Copies, CopyFate, Snapshot, StoredCopy, WantedSnapshot};
use gc_volumes::{Volume, keys};
use serde_json::Value;

use super::facts::Facts;
use super::scope::Scope;
use crate::disks::snapshots::waits_for_source;
use crate::key::{Key, SNAPSHOT};
use crate::object::{patch_for, set};
use crate::saved::claims::source_of;

/// A snapshot whose copy a rescue keeps.
#[derive(Clone, Debug)]
pub struct OwnSnapshot {
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
    /// The policy that its content gets. That is the earlier one, unless another snapshot has the same data.
    pub policy: String,
    /// The names of the contents of other snapshots with the same data.
    pub sharers: Vec<String>,
    /// What ends its rescue.
    pub step: OwnSnapshotStep,
}

/// The next write for an [`OwnSnapshot`]. After it, the caller reads everything again.
#[derive(Clone, Debug)]
pub enum OwnSnapshotStep {
    /// Deletes these versions of earlier contents. They have the policy Retain, so that destroys nothing.
    Remove(Vec<Value>),
    /// Sends a merge patch to this whole content: one that retains an earlier content again, or the last one of the rescue.
    Patch {
        /// The content.
        content: Value,
        /// The patch has both preconditions.
        patch: Value,
    },
    /// Reads again after a pause, because an earlier content is still terminating.
    Wait,
    /// Leaves the rescue open. The text is a clause that says why.
    Open(&'static str),
    /// Leaves the rescue open, because this whole claim has got no disk from the snapshot.
    Awaited(Value),
    /// Leaves the rescue open, because the snapshot is gone. These contents are left of it.
    Abandoned(Vec<String>),
    /// Leaves the rescue open. This content is not retained, and its snapshot is not known to stay.
    Exposed(String),
}

impl OwnSnapshotStep {
    /// A clause that says why the rescue stays open. `None` if it can end.
    pub fn obstacle(&self) -> Option<&'static str> {
        match self {
            OwnSnapshotStep::Open(cause) => Some(cause),
            OwnSnapshotStep::Awaited(_) => {
                Some("a claim has got no disk from it yet, so its data may be gone")
            }
            OwnSnapshotStep::Abandoned(_) => Some("the snapshot is gone"),
            OwnSnapshotStep::Exposed(_) => Some(
                "the snapshot is not bound, or is being deleted, and its content has the policy Delete again",
            ),
            OwnSnapshotStep::Remove(_) | OwnSnapshotStep::Patch { .. } | OwnSnapshotStep::Wait => None,
        }
    }
}

impl Scope {
    /// `pv/NAME` selects those in the namespace of its claim.
    pub fn own_snapshots(&self, facts: &Facts) -> Vec<OwnSnapshot> {
        let named = facts.volumes.iter().filter(|volume| self.volumes.contains(volume.name()));
        let homes =
            BTreeSet::from_iter(named.filter_map(|volume| Some(Volume::new(volume).claim?.namespace)));
        let mut found = Vec::new();
        let copies = Copies::new(&facts.snapshots);
        for copy in copies.all() {
            let mut marked = copy.contents.clone();
            marked.retain(|content| {
                let is_open = content.earlier_policy().is_some() && !content.object.is_terminating();
                is_open && self.selects_snapshot_of(content, &homes)
            });
            // Of the contents of one snapshot, the last one stays in the map.
            marked.sort_by_key(|content| (facts.is_bound(&copies, content), content.object.created_s()));
            let by_snapshot =
                BTreeMap::from_iter(marked.iter().map(|it| ([it.namespace, it.snapshot_name], it)));
            found.extend(by_snapshot.into_values().map(|content| facts.own_snapshot(&copies, copy, content)));
        }
        found.sort_by(|a, b| [&a.namespace, &a.name].cmp(&[&b.namespace, &b.name]));
        found
    }

    fn selects_snapshot_of(&self, content: &Content<'_>, homes: &BTreeSet<&str>) -> bool {
        let namespace = content.namespace;
        let is_saved = self.saved.iter().any(|object| {
            let own = Some(object.namespace()).filter(|own| !own.is_empty());
            object.kind() == "VolumeSnapshot"
                && object.name() == content.snapshot_name
                && own.unwrap_or(&self.default_namespace) == namespace
        });
        (self.namespace.is_empty() || self.namespace == namespace)
            && (is_saved || homes.contains(namespace) || self.volumes.is_empty() && self.saved.is_empty())
    }
}

impl Facts {
    /// `content` is the one of `copy` that stays.
    fn own_snapshot(&self, copies: &Copies<'_>, copy: &StoredCopy<'_>, content: &Content<'_>) -> OwnSnapshot {
        // These have belonged to an earlier snapshot of the same name.
        let (former, mut others): (Vec<Content<'_>>, Vec<Content<'_>>) =
            copy.contents.iter().partition(|other| other.is_for_name_of(content) && other.is_abandoned());
        others.retain(|other| other.name() != content.name());
        // A person or a sync may have set Delete meanwhile.
        let wants_delete = content.earlier_policy() == Some("Delete") || content.view().deletes_copy();
        let policy = if wants_delete && others.is_empty() { "Delete" } else { "Retain" };
        let step = if self.is_bound(copies, content) {
            self.step_for_bound(content, &former, policy)
        } else {
            step_for_unbound(content, &former)
        };
        OwnSnapshot {
            namespace: content.namespace.into(),
            name: content.snapshot_name.into(),
            policy: policy.into(),
            sharers: names(&others),
            step,
        }
    }

    /// Whether a snapshot that stays is bound to the content. Otherwise the policy Delete destroys the copy at once.
    fn is_bound(&self, copies: &Copies<'_>, content: &Content<'_>) -> bool {
        let wanted = WantedSnapshot::of_content(content, self.staying_namespaces.contains(content.namespace));
        let bound_content = wanted.present.and_then(|snapshot| Snapshot::new(snapshot).bound_content());
        bound_content == Some(content.name()) && matches!(copies.fate(&wanted), CopyFate::Keep)
    }

    fn step_for_bound(&self, content: &Content<'_>, former: &[Content<'_>], policy: &str) -> OwnSnapshotStep {
        // The earlier content is all that shows where the copy has come from.
        if !content.view().is_ready() || content.view().has_error() {
            return OwnSnapshotStep::Open(
                "the snapshot is not ready, so its data may be gone; kubectl describe shows the cause; if you give it up, \
                 delete it and finish again",
            );
        }
        // A driver without `ListSnapshots` calls every import ready.
        let mut waiting =
            self.claims.iter().filter(|it| it.namespace() == content.namespace && waits_for_source(it));
        if let Some(claim) = waiting.find(|claim| source_of(claim) == content.snapshot_name) {
            return OwnSnapshotStep::Awaited(claim.clone());
        }
        let snapshot = Key::new(SNAPSHOT, content.namespace, content.snapshot_name).reference();
        if self.paused.contains(&snapshot) {
            return OwnSnapshotStep::Open("its sync is paused or has stalled");
        }
        if self.unwanted.contains(&snapshot) {
            return OwnSnapshotStep::Open("a sync may prune it");
        }
        if let Some(exposed) = former.iter().find(|it| it.view().deletes_copy()) {
            return OwnSnapshotStep::Patch {
                content: exposed.object.clone(),
                patch: exposed.view().retain_patch(),
            };
        }
        let removable =
            Vec::from_iter(former.iter().map(|it| it.object).filter(|it| !it.is_terminating()).cloned());
        if !removable.is_empty() {
            return OwnSnapshotStep::Remove(removable);
        }
        if !former.is_empty() {
            return OwnSnapshotStep::Wait;
        }
        let mut patch = patch_for(content.object);
        set(&mut patch, &["metadata", "annotations", keys::EARLIER_DELETION_POLICY], Value::Null);
        set(&mut patch, &["spec", "deletionPolicy"], policy);
        OwnSnapshotStep::Patch { content: content.object.clone(), patch }
    }
}

fn step_for_unbound(content: &Content<'_>, former: &[Content<'_>]) -> OwnSnapshotStep {
    match former.iter().chain([content]).find(|it| it.view().goes_with_snapshot()) {
        Some(exposed) => OwnSnapshotStep::Exposed(exposed.name().into()),
        None if content.is_abandoned() => OwnSnapshotStep::Abandoned(names(former)),
        None => OwnSnapshotStep::Open("the snapshot is not bound, or is being deleted"),
    }
}

fn names(contents: &[Content<'_>]) -> Vec<String> {
    contents.iter().map(|content| content.name().to_owned()).collect()
}

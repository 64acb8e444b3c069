//! Which volumes a restore offers to retain, apart from those that it reserves.

use std::collections::{BTreeMap, BTreeSet};

use gc_claims::Snapshot;
use gc_undo::disks::needs_retain_for_restore;
use gc_volumes::Volume;
use serde_json::Value;

use super::Restore;
use crate::decide::replace::Newcomer;
use crate::decide::request::request;
use crate::decide::write::Write;
use crate::decide::{Next, decide};
use crate::disks::outcome::{made_from_snapshot, new_volume_of};
use crate::disks::sharers;
use crate::disks::snapshots::source_key;
use crate::key::{Key, VOLUME};
use crate::live::cluster::Seen;
use crate::saved::claims::content_of;

impl Restore {
    /// The volumes to retain before the question. The arguments are from [`Prepared`](crate::Prepared).
    pub fn endangered_volumes(&self, released: &[Value], newcomers: &[Newcomer]) -> Vec<Value> {
        let created = self.created().into_iter().map(|index| &self.archive.items[index].key);
        let returning = created.chain(newcomers.iter().map(|newcomer| &newcomer.key));
        let reserved: BTreeSet<String> = returning.filter_map(|claim| self.volume_of(claim)).collect();
        let mut endangered = released.to_vec();
        // Its reservation retains a volume too. One that is held back would expire in the trash.
        endangered.retain(|object| {
            let volume = Volume::new(object);
            needs_retain_for_restore(&volume, self.options.now_s)
                || volume.policy.destroys_data() && !reserved.contains(volume.name)
        });
        endangered
    }

    /// The contents with the copies of saved snapshots that have to be retained with these volumes.
    pub fn endangered_contents(&self) -> Vec<Value> {
        let view = self.view();
        let mut contents = BTreeMap::new();
        for snapshot in &self.archive.items {
            let own = content_of(snapshot).filter(|_| view.staying(&snapshot.key).is_none());
            let own = own.and_then(|key| self.live.object(&key));
            let own = own.filter(|content| Snapshot::new(content).goes_with_snapshot());
            let others = snapshot.sharers.iter().filter_map(|sharer| sharers::endangered(&view, sharer));
            contents.extend(own.into_iter().chain(others).map(|content| (Key::of(content), content.clone())));
        }
        contents.into_values().collect()
    }

    /// The patches for the VolumeSnapshotContents that have got the policy Delete again since the plan. Their
    /// preconditions make them safe even if other reads are missing or stale.
    pub(super) fn patches_that_retain_contents(&self) -> Vec<Write> {
        // Each read ends a chain, so no VolumeSnapshotContent has changed during one.
        if self.chain.is_some() || self.archive.items.iter().all(|item| item.import.is_none()) {
            return Vec::new();
        }
        let view = self.view();
        let mut writes = Vec::new();
        for (index, item) in self.archive.items.iter().enumerate() {
            if item.import.is_none() || self.live.needs_read(&item.key) {
                continue;
            }
            let history = &self.histories[index];
            let decision = decide(&view, index, history);
            if let Some(Next::PatchContent(_, _, patch)) = &decision.next
                && Snapshot::new(patch).is_retained()
            {
                writes.extend(request(&view, index, &decision, history));
            }
        }
        writes
    }

    /// The volumes that the run has not reserved, and that would therefore expire in the trash. Like the next two, it
    /// needs [`Restore::observe_storage`].
    pub fn expiring_volumes(&self) -> Vec<Value> {
        let mut expiring = Vec::new();
        for name in self.needed_volumes() {
            let key = Key::new(VOLUME, "", &name);
            let latest = match self.live.get(&key) {
                Seen::Present(live) => Some(live),
                // The patch that retains it names its resourceVersion, so an outdated copy does no harm.
                Seen::Unknown(_) => self.live.last_volumes.get(&key),
                Seen::Absent | Seen::Unserved => None,
            };
            let Some(volume) = latest.map(Volume::new) else { continue };
            if volume.is_in_trash && volume.policy.destroys_data() && !volume.is_terminating() {
                expiring.push(volume.object.clone());
            }
        }
        expiring
    }

    /// Whether a claim from a snapshot exists and has no volume yet, or cannot be read at the moment.
    pub fn awaits_new_volume(&self) -> bool {
        let view = self.view();
        let is_unread =
            |key: &Key| matches!(self.live.get(key), Seen::Unknown(error) if error.is_temporary());
        self.claims().filter(|claim| claim.is_from_snapshot()).any(|claim| {
            match new_volume_of(&view, claim) {
                Some(volume) => is_unread(&volume),
                None => is_unread(&claim.key) || made_from_snapshot(&view, claim).is_some(),
            }
        })
    }

    /// The errors of the snapshots for which such claims wait, by snapshot. A driver tries again for ever.
    pub fn errors_of_sources(&self) -> BTreeMap<&Key, &str> {
        let sources = self.claims().filter(|claim| claim.is_from_snapshot()).filter_map(source_key);
        let failing = sources.filter_map(|source| self.live.snapshot_errors.get_key_value(&source));
        failing.map(|(source, error)| (source, error.as_str())).collect()
    }

    /// The volumes of claims from snapshots that still have the policy of their class. They belong to the rescue too.
    pub fn unretained_new_volumes(&self) -> Vec<Value> {
        let view = self.view();
        let keys = self.claims().filter_map(|claim| new_volume_of(&view, claim));
        let volumes = keys.filter_map(|key| self.live.object(&key));
        volumes.filter(|volume| Volume::new(volume).policy.destroys_data()).cloned().collect()
    }
}

//! The steps of [`prepare`](crate::prepare) for a user's own snapshots, and for the other copies that a claim
//! without its volume can have.

use std::collections::BTreeSet;

use gc_claims::Copies;
use gc_volumes::Volume;
use serde_json::Value;

use super::Restore;
use crate::decide::findings::Finding;
use crate::disks::findings::DiskFinding;
use crate::disks::last_copy::Storage;
use crate::disks::own_snapshots::{Returning, returning};
use crate::disks::sharers;
use crate::disks::snapshots::GROUP;
use crate::key::{Key, VOLUME};
use crate::live::view::View;
use crate::saved::archive::Item;
use crate::saved::claims::{content_of, volume_of};

impl Restore {
    pub(super) fn has_own_snapshots(&self) -> bool {
        self.archive.items.iter().any(|item| content_of(item).is_some())
    }

    /// `snapshots` are the live snapshots and contents.
    pub(super) fn match_own_snapshots(&mut self, snapshots: &[Value], volumes: &[Value]) {
        self.hold_for_last_copies(&[snapshots, volumes].concat());
        let view = self.view();
        let copies = Copies::new(snapshots);
        let items = &self.archive.items;
        let returns = Vec::from_iter(items.iter().map(|item| returning(&view, item, &copies, snapshots)));
        let found = Vec::from_iter(items.iter().map(|item| sharers::find(&view, item, &copies)));
        for (item, found) in self.archive.items.iter_mut().zip(found) {
            item.sharers = found;
        }
        for (item, returning) in self.archive.items.iter_mut().zip(returns) {
            let Some(Returning { snapshot, import }) = returning else { continue };
            item.object = snapshot;
            item.import = Some(import);
        }
    }

    /// Holds back each claim that would start empty beside a snapshot of its disk, or beside the disk itself, and its
    /// application, unless the user has named one of them.
    fn hold_for_last_copies(&mut self, live: &[Value]) {
        let view = self.view();
        let saved =
            self.archive.items.iter().filter(|item| item.key.group == GROUP || item.key.kind() == VOLUME);
        let storage = Storage::new(saved.map(|item| &item.object).collect(), live);
        let mut holds = Vec::new();
        for claim in self.claims().filter(|claim| view.is_lost(&claim.key)) {
            let copies = storage.last_copies(&claim.object);
            let finding = match copies.split_first() {
                Some((best, older)) => {
                    // No list of snapshots would show these.
                    let unnamed = older.iter().filter(|copy| copy.snapshot.is_none());
                    let older_contents = unnamed.map(|copy| copy.content.name().to_owned()).collect();
                    DiskFinding::OnlyOwnSnapshot { snapshot: best.key(), cut: best.cut, older_contents }
                }
                None if may_have_left_disk(&view, claim) => DiskFinding::OnlyLeftDisk,
                None => continue,
            };
            let held =
                Vec::from_iter(view.applications_of(&claim.key).map(|(key, _)| key).chain([&claim.key]));
            if view.staying(&claim.key).is_some() || held.iter().any(|key| self.archive.named.contains(key)) {
                continue;
            }
            let missing = held.into_iter().filter(|key| view.staying(key).is_none());
            holds.extend(
                missing.filter_map(|key| self.archive.find(key)).map(|index| (index, finding.clone())),
            );
        }
        for (index, finding) in holds {
            self.histories[index].failure = Some(finding.into());
            self.histories[index].snapshot_finding = None;
        }
    }

    /// The claims and applications that are held back, because a claim without its volume may have another copy.
    pub fn held_for_copies(&self) -> BTreeSet<&Key> {
        self.held_with(|it| matches!(it, DiskFinding::OnlyOwnSnapshot { .. } | DiskFinding::OnlyLeftDisk))
    }

    /// Whether this item is held back, and can be made from a snapshot.
    pub(super) fn waits_for_snapshot(&self, index: usize) -> bool {
        matches!(self.histories[index].failure, Some(Finding::Disk(DiskFinding::OnlyOwnSnapshot { .. })))
    }

    /// Whether one of these copies is a snapshot.
    pub fn can_go_back(&self) -> bool {
        !self.held_with(|finding| matches!(finding, DiskFinding::OnlyOwnSnapshot { .. })).is_empty()
    }

    fn held_with(&self, is_meant: impl Fn(&DiskFinding) -> bool) -> BTreeSet<&Key> {
        let items = self.archive.items.iter().zip(&self.histories);
        let held =
            items.filter(|(_, it)| matches!(&it.failure, Some(Finding::Disk(finding)) if is_meant(finding)));
        held.map(|(item, _)| &item.key).collect()
    }
}

fn may_have_left_disk(view: &View<'_>, claim: &Item) -> bool {
    let saved = volume_of(claim).and_then(|key| view.archive.item(&key));
    saved.is_some_and(|saved| Volume::new(&saved.object).may_leave_disk())
}

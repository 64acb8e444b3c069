//! The account with which a restore ends. It says what a last read has shown, and not what was sent.

use std::collections::{BTreeMap, BTreeSet};

use gc_claims::{Copies, VolumeClaim};
use gc_volumes::Volume;
use serde_json::Value;

use super::{Entry, Restore};
use crate::decide::Action;
use crate::decide::findings::Finding;
use crate::disks::findings::DiskFinding;
use crate::disks::outcome::{Judgement, Outcome, judge, made_from_snapshot, new_volume_of};
use crate::disks::snapshots::{provisioning_error, source_key};
use crate::key::{CLAIM, Key, SNAPSHOT, VOLUME};
use crate::live::cluster::RequestError;
use crate::live::findings::Skip;
use crate::live::view::View;
use crate::saved::archive::Item;
use crate::saved::claims::volume_of;
use crate::wording::reason::Reason;
use crate::wording::remark::Remark;

/// One list of each kind, with whole objects. The volumes are read after the claims, because they show a loss first.
#[derive(Debug)]
pub struct StorageRead {
    /// The claims in [`Restore::namespaces_of_claims`].
    pub claims: Result<Vec<Value>, RequestError>,
    /// All PersistentVolumes.
    pub volumes: Result<Vec<Value>, RequestError>,
    /// All VolumeSnapshotContents.
    pub contents: Result<Vec<Value>, RequestError>,
    /// The Events beside the claims, as far as they could be read. Only a claim from a snapshot needs them.
    pub events: Vec<Value>,
}

/// What has become of one saved claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimAccount {
    /// The claim.
    pub claim: Key,
    /// The name of the volume with its data. Empty for a claim from a snapshot that has none yet.
    pub volume: String,
    /// What has become of that data.
    pub outcome: Outcome,
    /// Whether its volume is gone, and naming it would create it for a disk that may still exist.
    pub can_try_disk: bool,
    /// Whether it is made from a snapshot.
    pub is_from_snapshot: bool,
    /// Whether it is, and its new disk is not known to be retained.
    pub needs_retain: bool,
}

/// What has become of the saved objects.
#[derive(Clone, Debug)]
pub struct Account {
    /// Each claim that has had a disk.
    pub claims: Vec<ClaimAccount>,
    /// All objects. Their remarks [about disks](Reason::is_about_disk) agree with `claims`.
    pub entries: Vec<Entry>,
}

impl Restore {
    pub(super) fn claims(&self) -> impl Iterator<Item = &Item> {
        self.archive.items.iter().filter(|item| item.key.kind() == CLAIM)
    }

    /// If there is none, the restore needs no [`StorageRead`].
    pub fn namespaces_of_claims(&self) -> BTreeSet<String> {
        self.claims().map(|claim| claim.key.namespace.clone()).collect()
    }

    /// Replaces what is known about the claims, their volumes and their snapshots.
    pub fn observe_storage(&mut self, read: StorageRead) {
        let claims = self.claims().map(|claim| claim.key.clone()).collect();
        self.observe_list(claims, read.claims);
        let live_claims = self.claims().filter_map(|claim| self.live.object(&claim.key));
        let used = live_claims.filter_map(|live| Some(Key::new(VOLUME, "", VolumeClaim::new(live).volume?)));
        let volumes = self.claims().filter_map(volume_of).chain(used).collect();
        self.observe_list(volumes, read.volumes);
        let contents = read.contents.unwrap_or_default();
        self.match_snapshots(&contents);
        let mut errors = snapshot_errors(&Copies::of(&contents, []));
        let view = self.view();
        for claim in self.claims() {
            let error =
                made_from_snapshot(&view, claim).and_then(|live| provisioning_error(live, &read.events));
            if let Some((source, error)) = source_key(claim).zip(error) {
                errors.entry(source).or_insert_with(|| error.into());
            }
        }
        self.live.snapshot_errors = errors;
    }

    fn observe_list(&mut self, keys: BTreeSet<Key>, listed: Result<Vec<Value>, RequestError>) {
        let mut listed: Result<BTreeMap<Key, Value>, RequestError> =
            listed.map(|objects| objects.into_iter().map(|object| (Key::of(&object), object)).collect());
        for key in keys {
            let Some(target) = self.live.target(&key, "v1") else { continue };
            match &mut listed {
                Ok(objects) => self.observe(&target, Ok(objects.remove(&key))),
                // Whoever may only get the objects has done so after the last write.
                Err(error) if error.code == 403 && self.live.reads.contains_key(&key) => {}
                // A 404 for a list says nothing about one object.
                Err(error) => _ = self.live.reads.insert(key, Err(error.clone())),
            }
        }
    }

    /// Call it after [`Restore::observe_storage`]. `result` is `None` if the restore has not run to its end.
    pub fn account(&self, result: Option<Vec<Entry>>) -> Account {
        let view = self.view();
        let mut entries: BTreeMap<Key, Entry> = result
            .unwrap_or_else(|| self.plan())
            .into_iter()
            .map(|entry| (entry.key.clone(), entry))
            .collect();
        let mut claims = Vec::new();
        for (index, item) in self.archive.items.iter().enumerate() {
            let history = &self.histories[index];
            let is_wanted = matches!(view.skips[index], None | Some(Skip::ClaimLeftToOperator { .. }));
            if item.key.kind() != CLAIM || !is_wanted || item.is_spared {
                continue;
            }
            let Some(mut judgement) = judge(&view, item, history.volume_finding.as_ref()) else { continue };
            // The hold has the words, and its command may bring the data back.
            if judgement.outcome == Outcome::Lost && self.waits_for_snapshot(index) {
                judgement = Outcome::InDoubt.into();
            }
            if let Some(entry) = entries.get_mut(&item.key) {
                let is_settled = view.staying(&item.key).is_some() || entry.action == Action::Skip;
                self.correct(entry, &judgement, is_settled);
                let survivor = history.snapshot_finding.clone().filter(|_| view.is_lost(&item.key));
                self.add_remark(
                    entry,
                    survivor.filter(|it| matches!(it, DiskFinding::SnapshotSurvives { .. })),
                );
            }
            // The claim speaks for its volume.
            if let Some(entry) = volume_of(item).and_then(|key| entries.get_mut(&key)) {
                demote_disk_remarks(entry);
            }
            claims.push(account_of(&view, item, &judgement));
        }
        for snapshot in self.archive.items.iter().filter(|item| item.import.is_some()) {
            let error = self.live.snapshot_errors.get(&snapshot.key).cloned();
            if let Some((entry, error)) = entries.get_mut(&snapshot.key).zip(error) {
                let finding =
                    DiskFinding::SnapshotFails { snapshot: snapshot.key.clone(), error, is_claim: false };
                self.add_remark(entry, Some(finding));
            }
        }
        for claim in self.gate.missing_snapshots(&self.live.copied_volumes) {
            let has_disk = !view.lacks_disk(claim) && !view.is_lost(claim);
            // The files of a second `undo` lack the claims, so the application gets the remark.
            let speaker =
                self.gate.receivers_of(claim).chain([claim]).rfind(|key| entries.contains_key(*key));
            if let Some(entry) = speaker.and_then(|key| entries.get_mut(key)).filter(|_| has_disk) {
                self.add_remark(entry, Some(DiskFinding::NoSafePoint));
            }
        }
        Account { claims, entries: entries.into_values().collect() }
    }

    /// Removes what the last read contradicts. `is_settled` says whether the claim exists, or is left out.
    fn correct(&self, entry: &mut Entry, Judgement { outcome, cause }: &Judgement, is_settled: bool) {
        let remarks = &mut entry.remarks;
        match (outcome, cause) {
            (Outcome::Restored, _) => {
                remarks.retain(|remark| !remark.kind.is_loss() && remark.kind != Reason::VolumeUnbound);
            }
            (Outcome::Waiting, _) => {
                remarks.retain(|remark| !remark.kind.is_loss() && remark.kind != Reason::VolumeRebound);
            }
            // The run's own words say what the claim has got instead. The advice of a command may be outdated.
            (Outcome::Lost, _)
                if is_settled && remarks.iter().any(|it| it.kind.is_loss() && it.command.is_none()) =>
            {
                remarks.retain(|remark| remark.kind != Reason::VolumeRebound);
            }
            (Outcome::Lost | Outcome::InDoubt, Some(cause)) => {
                remarks.retain(|remark| !remark.kind.is_about_disk());
                remarks.push(Finding::from(cause.clone()).remark(&self.options));
            }
            (Outcome::Lost | Outcome::InDoubt, None) => {}
        }
        if *outcome == Outcome::InDoubt {
            for remark in remarks.iter_mut().filter(|remark| remark.kind.is_loss()) {
                *remark = remark.clone().unproven();
            }
        }
    }

    fn add_remark(&self, entry: &mut Entry, finding: Option<DiskFinding>) {
        let Some(remark) = finding.map(|finding| Finding::from(finding).remark(&self.options)) else {
            return;
        };
        if entry.remarks.iter().all(|known| known.kind != remark.kind) {
            entry.remarks.push(remark);
        }
    }
}

/// The errors of the contents that are not ready, by their snapshots.
fn snapshot_errors(copies: &Copies<'_>) -> BTreeMap<Key, String> {
    let mut errors = BTreeMap::new();
    for content in copies.all().iter().flat_map(|copy| &copy.contents) {
        if let Some(error) = content.view().error().filter(|_| !content.view().is_ready()) {
            errors.insert(Key::new(SNAPSHOT, content.namespace, content.snapshot_name), error.to_owned());
        }
    }
    errors
}

/// Leaves the remarks for scripts.
fn demote_disk_remarks(entry: &mut Entry) {
    for remark in entry.remarks.iter_mut().filter(|remark| remark.kind.is_about_disk()) {
        *remark = Remark { is_warning: false, is_routine: true, ..remark.clone() };
    }
}

fn account_of(view: &View<'_>, claim: &Item, judgement: &Judgement) -> ClaimAccount {
    let new_volume = new_volume_of(view, claim);
    let new_object = new_volume.as_ref().and_then(|key| view.live.object(key));
    let is_retained = new_object.is_some_and(|volume| !Volume::new(volume).policy.destroys_data());
    let volume = volume_of(claim).or(new_volume);
    let may_remain = matches!(judgement.cause, Some(DiskFinding::MayRemain(_)));
    let has_failing_source = matches!(judgement.cause, Some(DiskFinding::SnapshotFails { .. }));
    ClaimAccount {
        claim: claim.key.clone(),
        outcome: judgement.outcome,
        can_try_disk: may_remain && volume.as_ref().is_some_and(|key| view.archive.find(key).is_some()),
        is_from_snapshot: claim.is_from_snapshot(),
        needs_retain: made_from_snapshot(view, claim).is_some() && !is_retained && !has_failing_source,
        volume: volume.map(|key| key.name).unwrap_or_default(),
    }
}

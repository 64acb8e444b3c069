//! The *safe point* of a restore: the claims and Secrets are back, and nothing runs on them yet. After it, a program that
//! cannot be predicted has the only copy of the data.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_fence::Marks;
use gc_volumes::{Volume, keys};
use serde_json::Value;

use super::Restore;
use crate::decide::findings::{AdministratorsPart, Failure, Finding};
use crate::decide::stale_status::has_used_disk;
use crate::decide::status::has_status;
use crate::decide::write::Write;
use crate::decide::{Action, Next, moved_on};
use crate::disks::mixed::{self, MixedDisks};
use crate::disks::{snapshots, surviving_snapshots};
use crate::key::{CLAIM, Key, STATEFUL_SET, is_custom, kind_of};
use crate::live::cluster::ListedClaim;
use crate::live::view::View;
use crate::object::is_same;
use crate::saved::applications;
use crate::saved::archive::Item;
use crate::saved::claims::{is_labelled_for, own_claims, volume_of};
use crate::saved::progress_mark::is_unfinished;

/// A rescued disk that goes to a custom resource, or to StatefulSets with several replicas.
#[derive(Clone, Debug)]
pub struct Handover {
    /// The claim of the disk.
    pub claim: Key,
    /// Its whole volume. Null if that cannot be read.
    pub volume: Value,
    /// The objects that get the disk as soon as they are created.
    pub receivers: BTreeSet<Key>,
    /// The saved UID of one of them, which is the same in each run for one deletion.
    pub receiver_uid: String,
}

impl Handover {
    /// Whether this write lets a program use the disk.
    pub fn begins_with(&self, write: &Write) -> bool {
        write.starts.as_ref().is_some_and(|started| self.receivers.contains(started))
    }
}

impl Restore {
    /// The namespaces whose claims [`Restore::match_claims`] needs.
    pub(crate) fn namespaces_of_applications(&self) -> BTreeSet<String> {
        let created = self.created().into_iter().map(|index| &self.archive.items[index].key);
        let with_disks =
            self.archive.items.iter().filter(|item| {
                item.key.kind() == STATEFUL_SET || !own_claims(&self.archive, item).is_empty()
            });
        let mut namespaces: BTreeSet<String> = with_disks.map(|item| item.key.namespace.clone()).collect();
        for key in created {
            let claims = self.order.receivers.get(key).into_iter().flatten();
            namespaces.extend(claims.map(|claim| claim.namespace.clone()));
            if is_custom(key) && !key.namespace.is_empty() {
                namespaces.insert(key.namespace.clone());
            }
        }
        namespaces
    }

    /// Finds the disks that the files lack among the live `claims`. A second `undo` does not save the claims that the
    /// first one has brought back. `volumes` are as for [`Restore::match_volumes`].
    pub(crate) fn match_claims(&mut self, claims: Vec<Value>, volumes: &[Value]) {
        let mut listed = BTreeMap::new();
        for claim in claims.into_iter().filter(|claim| !claim.is_terminating()) {
            let key = Key::of(&claim);
            for item in self.archive.items.iter().filter(|it| it.key.namespace == key.namespace) {
                if is_custom(&item.key) && is_labelled_for(&claim, item) {
                    self.order.receivers.entry(item.key.clone()).or_default().insert(key.clone());
                }
            }
            let volume = volumes.iter().find(|volume| VolumeClaim::new(&claim).names(volume.name()));
            listed.insert(key, ListedClaim { volume: volume.cloned().unwrap_or_default(), claim });
        }
        self.live.claims = Some(listed);
    }

    /// Finds the applications that the restore does not create. `workloads` has the StatefulSets, Deployments and pods in
    /// the namespaces of applications. Call it after [`Restore::match_claims`].
    pub(crate) fn match_workloads(&mut self, workloads: Vec<Value>) {
        let sets = workloads.iter().filter(|object| kind_of(object) == STATEFUL_SET);
        let claims = self.live.claims.iter().flat_map(BTreeMap::values).map(|listed| &listed.claim);
        applications::add_others(
            &mut self.order.receivers,
            &self.archive,
            &Vec::from_iter(sets.chain(claims)),
        );
        self.live.workloads = Some(workloads);
    }

    /// The newer applications and claims that the user has to delete before the saved ones can return.
    pub fn newer_objects(&self) -> BTreeSet<&Key> {
        moved_on::newer_objects(&self.view())
    }

    /// Whether one of [these](Restore::newer_objects) has had an old disk. The saved status is then refused by default.
    pub fn has_outdated_status(&self) -> bool {
        let view = self.view();
        let mut newer = moved_on::newer_objects(&view).into_iter().filter_map(|key| self.archive.item(key));
        self.options.choose_status && newer.any(|holder| has_status(holder) && has_used_disk(&view, holder))
    }

    /// The claims of all applications that keep data in this claim.
    pub fn peers_of(&self, claim: &Key) -> BTreeSet<&Key> {
        self.view().applications_of(claim).flat_map(|(_, claims)| claims).collect()
    }

    /// The running applications that would get the disk of one of these claims.
    pub fn running_with<'c>(&self, claims: impl IntoIterator<Item = &'c Key>) -> Vec<&Key> {
        moved_on::running(&self.view(), claims).collect()
    }

    /// All claims of the applications in [`Restore::running_with`].
    pub fn claims_of_running<'c>(&self, claims: impl IntoIterator<Item = &'c Key>) -> BTreeSet<&Key> {
        let applications = self.running_with(claims).into_iter();
        applications.filter_map(|application| self.order.receivers.get(application)).flatten().collect()
    }

    /// The namespaces in which a saved claim has a retained volume or a safe point that only the user ends.
    pub fn open_rescues(&self) -> BTreeSet<&str> {
        let view = self.view();
        let is_open = |item: &&Item| match volume_of(item) {
            Some(key) => {
                let is_marked = view
                    .staying(&key)
                    .is_some_and(|it| Volume::new(it).retained_from().is_some() && !it.is_terminating());
                let is_back = !view.lacks_disk(&item.key) && !view.is_lost(&item.key);
                is_back && (is_marked || self.live.guarded_volumes.contains(&key.name))
            }
            None => {
                let unused = VolumeClaim::new(&item.object).volume;
                item.is_from_snapshot() || unused.is_some_and(|name| self.live.guarded_volumes.contains(name))
            }
        };
        let claims = self.archive.items.iter().filter(|item| item.key.kind() == CLAIM);
        let complete = claims.filter(|claim| view.postponed_receiver_of(&claim.key).is_none());
        let is_marked = |content: &Value| {
            let live = self.live.object(&Key::of(content));
            live.is_some_and(|live| live.annotation(keys::EARLIER_DELETION_POLICY).is_some())
        };
        let imported = self
            .archive
            .items
            .iter()
            .filter(|item| item.import.as_ref().is_some_and(|it| is_marked(&it.content)));
        complete.filter(is_open).chain(imported).map(|item| &*item.key.namespace).collect()
    }

    /// Holds back each application that would get both empty and rescued disks, unless the user has named it. A hold
    /// lasts for the whole run, because the plan has no safe point for that application.
    pub(crate) fn hold_mixed(&mut self) {
        if self.order.receivers.is_empty() || !mixed::is_possible(&self.view()) {
            return;
        }
        let returning = self.returning();
        let keys = returning.iter().map(|index| &self.archive.items[*index].key).collect();
        let found = mixed::find(&self.view(), &keys);
        for index in returning {
            self.histories[index].failure =
                mixed::objection(&found, &self.archive.items[index]).map(Finding::from);
        }
        self.mixed.extend(found.into_iter().map(|it| (it.application.clone(), it)));
    }

    /// Holds back each application whose disks only an administrator can bring back. It would start as soon as they
    /// are bound, and so before their snapshots.
    pub(super) fn hold_for_administrator(&mut self) {
        let mut hidden = self.claims_with_hidden_volumes();
        hidden.retain(|claim| {
            self.archive.item(claim).is_some_and(|saved| VolumeClaim::new(&saved.object).was_bound())
        });
        let unsaved = self.unsaved_waiting_claims();
        if hidden.is_empty() && unsaved.is_empty() {
            return;
        }
        for index in self.created() {
            let Some(claims) = self.order.receivers.get(&self.archive.items[index].key) else { continue };
            let part = if let Some(claim) = claims.intersection(&unsaved).next() {
                AdministratorsPart::UnsavedClaim(claim.clone())
            } else if claims.iter().any(|claim| hidden.contains(claim)) {
                AdministratorsPart::Application
            } else {
                continue;
            };
            self.histories[index].failure = Some(Failure::Administrator(part).into());
        }
    }

    /// The claims that an earlier run has created without their disks, and that these files lack.
    fn unsaved_waiting_claims(&self) -> BTreeSet<Key> {
        let mut waiting = BTreeSet::new();
        for (key, ListedClaim { claim, volume }) in self.live.claims.iter().flatten() {
            let is_saved = self.archive.item(key).and_then(volume_of).is_some();
            let parsed = VolumeClaim::new(claim);
            let is_pending = parsed.volume.is_some() && !parsed.is_bound();
            let may_be_released =
                volume.is_null() || Volume::new(volume).claim_uid().is_some_and(|uid| uid != claim.uid());
            if !is_saved && is_unfinished(claim) && is_pending && may_be_released {
                waiting.insert(key.clone());
            }
        }
        waiting
    }

    /// The items that are about to be created, and the live claims that are about to get their old disks.
    fn returning(&self) -> BTreeSet<usize> {
        let view = self.view();
        let mut returning = BTreeSet::new();
        for (index, decision) in self.decisions(&view).iter().enumerate() {
            let item = &self.archive.items[index];
            let returns = match decision.action {
                Action::Create => true,
                Action::Update => matches!(decision.next, Some(Next::Reserve(..))),
                Action::Keep => {
                    self.options.replaces
                        && view.lacks_disk(&item.key)
                        && moved_on::objection_to_replacing(&view, item).is_none()
                }
                Action::Skip | Action::Fail => false,
            };
            if returns {
                returning.insert(index);
            }
        }
        returning
    }

    /// The applications that are held back, because they would get both empty and rescued disks.
    pub fn mixed(&self) -> impl Iterator<Item = &MixedDisks> {
        self.mixed.values()
    }

    /// Records that a volume has the snapshot of a safe point.
    pub(crate) fn guard_volume(&mut self, name: &str) {
        self.live.guarded_volumes.insert(name.into());
    }

    /// The disks that the plan hands over. Their claims are created before their receivers, so the safe point is reached
    /// when a step has a write with which a handover [begins](Handover::begins_with). The caller can drop the writes of
    /// that step, take its time, and call [`Restore::resume`].
    pub(crate) fn handovers(&self) -> Vec<Handover> {
        let view = self.view();
        let mut handovers: Vec<Handover> = Vec::new();
        for receiver in self.created().into_iter().map(|index| &self.archive.items[index]) {
            let Some(claims) = self.order.receivers.get(&receiver.key) else { continue };
            // An application whose claims were never deleted only starts again.
            let is_rescued =
                self.mixed.contains_key(&receiver.key) || claims.iter().any(|it| is_rescued(&view, it));
            if !is_rescued {
                continue;
            }
            for claim in claims {
                if let Some(known) = handovers.iter_mut().find(|it| it.claim == *claim) {
                    known.receivers.insert(receiver.key.clone());
                } else if let Some(volume) = volume_with_data(&view, claim) {
                    handovers.push(Handover {
                        claim: claim.clone(),
                        volume,
                        receivers: [receiver.key.clone()].into(),
                        receiver_uid: receiver.object.uid().into(),
                    });
                }
            }
        }
        self.add_handovers_to_others(&view, &mut handovers);
        handovers
    }

    /// Adds the disks of applications that somebody else starts. No write begins these handovers, so their safe point
    /// is the end of the restore.
    fn add_handovers_to_others(&self, view: &View<'_>, handovers: &mut Vec<Handover>) {
        let returning = self.returning();
        for (index, item) in self.archive.items.iter().enumerate() {
            let Some(key) = volume_of(item) else { continue };
            let Some((application, claims)) = view.applications_of(&item.key).next() else { continue };
            let Some(volume) = volume_with_data(view, &item.key) else { continue };
            // An earlier run was interrupted before the snapshot.
            let is_rescued = Marks::of(&volume).has_rescue()
                || view.staying(&item.key).is_some_and(|it| !is_same(&item.object, it));
            let is_left = is_rescued
                && !view.lacks_disk(&item.key)
                && !self.live.copied_volumes.contains(&key.name)
                && !moved_on::runs(view, application, claims);
            // The claim of a deleted volume has to go and return too.
            let is_awaited = view.is_going(&key) && view.restored(&key).is_some();
            if (returning.contains(&index) || is_left || is_awaited)
                && handovers.iter().all(|it| it.claim != item.key)
            {
                let mut uids = self.archive.uids.iter();
                let uid = uids.find(|(_, key)| *key == application).map(|(uid, _)| uid.clone());
                let receiver_uid = uid.unwrap_or_default();
                handovers.push(Handover {
                    claim: item.key.clone(),
                    volume,
                    receivers: BTreeSet::new(),
                    receiver_uid,
                });
            }
        }
    }

    /// Goes on after a break. Everything is read again, and the break does not count towards the timeout.
    pub fn resume(&mut self) {
        self.live.reads.clear();
        self.progress_at = None;
    }

    /// Names the snapshots of saved disks, and guards the volumes of earlier safe points. `live` has the cluster's
    /// VolumeSnapshots and VolumeSnapshotContents.
    pub(crate) fn match_snapshots(&mut self, live: &[Value]) {
        let view = self.view();
        let findings: Vec<_> =
            self.archive.items.iter().map(|item| surviving_snapshots::of_claim(&view, item, live)).collect();
        for (history, finding) in self.histories.iter_mut().zip(findings) {
            history.snapshot_finding = finding;
        }
        for volume in live.iter().filter_map(snapshots::guarded_volume) {
            self.guard_volume(volume);
        }
        let copies = live.iter().filter(|object| snapshots::is_lasting_copy(object));
        self.live.copied_volumes = copies.filter_map(snapshots::guarded_volume).map(String::from).collect();
    }
}

fn listed<'a>(view: &View<'a>, claim: &Key) -> Option<&'a ListedClaim> {
    view.live.claims.as_ref()?.get(claim)
}

/// Whether the claim is saved with its volume, or an interrupted restore has brought it back.
fn is_rescued(view: &View<'_>, claim: &Key) -> bool {
    view.archive.item(claim).and_then(volume_of).is_some()
        || listed(view, claim).is_some_and(|live| {
            is_unfinished(&live.claim) || view.live.guarded_volumes.contains(live.volume.name())
        })
}

/// The whole volume, or null if that cannot be read. `None` if the claim has no data that needs a copy.
fn volume_with_data(view: &View<'_>, claim: &Key) -> Option<Value> {
    let saved = view.archive.item(claim);
    let Some(key) = saved.and_then(volume_of) else {
        let live = listed(view, claim)?;
        // The source that the user has chosen is a copy already.
        let has_copy = saved.is_some_and(|it| it.has_other_source);
        return (!has_copy && VolumeClaim::new(&live.claim).volume.is_some()).then(|| live.volume.clone());
    };
    if view.restored(claim).is_none() || view.is_lost(claim) {
        return None;
    }
    let saved = view.archive.item(&key).map(|volume| &volume.object);
    Some(view.live.object(&key).or(saved).cloned().unwrap_or_default())
}

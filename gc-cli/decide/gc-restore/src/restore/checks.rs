//! The single steps of [`prepare`](crate::prepare): volumes, deployers, permissions and deletions under way.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{ApiResource, ObjectExt, Reference, Target};
use gc_claims::VolumeClaim;
use gc_volumes::{DiskLoss, Volume};
use serde_json::Value;

use super::{Restore, key_of};
use crate::decide::access::{Access, Grant};
use crate::decide::findings::{AdministratorsPart, Failure, Finding, Irreplaceable};
use crate::decide::hold::{self, Hold};
use crate::decide::replace::{Newcomer, newcomer};
use crate::decide::status::{self, Status};
use crate::decide::{Action, moved_on, stale_status};
use crate::disks::binding::retain_volumes_of_lost_claims;
use crate::disks::earlier_volumes::{self, Found};
use crate::disks::findings::DiskFinding;
use crate::disks::snapshots::has_other_source;
use crate::key::{CLAIM, Key, is_custom};
use crate::live::cluster::{RequestError, Seen, StatusWrite};
use crate::live::deployers;
use crate::live::findings::Skip;
use crate::saved::body::FROM_TEMPLATE;
use crate::saved::claims::{self, source_of, volume_of};
use crate::saved::helm_history::{self, Release};

/// With more namespaces than this, one list of the whole cluster is faster.
const NAMESPACES_MAX: usize = 3;

impl Restore {
    /// The resources, such as `applications.argoproj.io`, that have to be listed to find the deployers of saved objects.
    pub(crate) fn deployer_resources(&self) -> BTreeSet<&'static str> {
        let unmatched = self.archive.items.iter().filter(|item| item.deployer.is_none());
        unmatched.filter_map(deployers::mark).map(|mark| mark.resource).collect()
    }

    /// Records the objects of [`Restore::deployer_resources`]. Afterwards there can be more to read.
    pub(crate) fn match_deployers(&mut self, live: &[Reference]) {
        deployers::assign(&mut self.archive, live);
    }

    /// The live objects that are deleting what they have deployed, and that concern this restore.
    pub fn pruning(&self) -> Vec<&Value> {
        self.pruning.iter().filter_map(|key| self.live.object(key)).collect()
    }

    /// The saved objects that still exist and are about to go, as they are in the cluster.
    pub fn going(&self) -> Vec<Value> {
        let view = self.view();
        let keys = self.archive.items.iter().map(|item| &item.key).filter(|key| view.is_going(key));
        keys.filter_map(|key| self.live.object(key)).cloned().collect()
    }

    /// Whether the files have an object of this name.
    pub fn is_saved(&self, object: &Reference) -> bool {
        let key = Key::of_reference(object);
        self.archive.find(&key).is_some() || self.archive.unselected.contains(&key)
    }

    /// The saved claims that are not known to be bound to their volume, which the user may not read.
    pub fn claims_with_hidden_volumes(&self) -> Vec<Key> {
        let view = self.view();
        let mut claims = Vec::new();
        for item in &self.archive.items {
            let Some(volume) = volume_of(item) else { continue };
            let is_hidden = matches!(self.live.get(&volume), Seen::Unknown(error) if !error.is_temporary());
            let live = self.live.object(&item.key).map(VolumeClaim::new);
            let is_bound = live.is_some_and(|live| live.names(&volume.name) && live.is_bound());
            if is_hidden && view.restored(&item.key).is_some() && (!is_bound || view.is_going(&item.key)) {
                claims.push(item.key.clone());
            }
        }
        claims
    }

    /// Gives up one of [`Restore::claims_with_hidden_volumes`], because its pods must go on running for now.
    pub(crate) fn leave_to_administrator(&mut self, claim: &Key) {
        if let Some(index) = self.archive.find(claim) {
            self.histories[index].failure =
                Some(Failure::Administrator(AdministratorsPart::ClaimInUse).into());
        }
    }

    /// Whether this saved object has to be created.
    pub fn is_missing(&self, key: &Key) -> bool {
        let view = self.view();
        view.restored(key).is_some_and(|index| !view.is_settled(index))
    }

    /// Whether a command line can select this object. The claim of a template is restored, but is in no file.
    pub fn is_in_files(&self, key: &Key) -> bool {
        let item = self.archive.item(key);
        item.is_some_and(|it| it.object.annotation(FROM_TEMPLATE).is_none())
            || self.archive.unselected.contains(key)
    }

    /// The objects whose status is about to be written.
    pub(crate) fn status_targets(&self) -> Vec<Target> {
        let view = self.view();
        let due = self.archive.items.iter().filter(|item| status::of(&view, item) == Status::Due);
        due.filter_map(|item| self.live.target(&item.key, item.api_version())).collect()
    }

    /// The custom resources with disks that are about to be created, and get their status only afterwards.
    pub fn racing_with_operators(&self) -> Vec<&Key> {
        let view = self.view();
        let created = self.created().into_iter().map(|index| &self.archive.items[index]);
        let with_disks = created.filter(|item| self.order.receivers.contains_key(&item.key));
        with_disks.filter(|item| status::of(&view, item) == Status::Due).map(|item| &item.key).collect()
    }

    /// Records that the kind has no subresource `status`, so that the status is stored with the object.
    pub(crate) fn store_status_inline(&mut self, target: &Target) {
        self.live.status_writes.insert(key_of(target), StatusWrite::Done);
    }

    /// Records that the user may not write this status. `claims` are the live ones in the object's namespace.
    pub(crate) fn forbid_status(&mut self, target: &Target, claims: &[Value]) {
        let key = key_of(target);
        let Some(item) = self.archive.item(&key) else { return };
        let is_unsaved = |claim: &&Value| self.archive.find(&Key::of(claim)).is_none();
        let has_live_claims =
            claims.iter().filter(is_unsaved).any(|claim| claims::is_labelled_for(claim, item));
        self.live.status_writes.insert(key, StatusWrite::Forbidden { has_live_claims });
    }

    /// Gives each claim that lacks a volume the one among `volumes` that belonged to a claim of its name. Call it once
    /// with all PersistentVolumes, when nothing is [unread](Restore::unread). Afterwards there can be more to read.
    pub fn match_volumes(&mut self, volumes: Result<&[Value], &RequestError>) {
        retain_volumes_of_lost_claims(&mut self.archive, &self.live);
        self.respect_other_sources();
        self.spare_running_applications();
        let stale = self.hold_stale_statuses(volumes.unwrap_or_default());
        let view = self.view();
        let mut found = Vec::new();
        for (index, item) in self.archive.items.iter().enumerate() {
            let is_searched = !item.has_other_source && !stale.contains(&index);
            found.push(if is_searched { earlier_volumes::search(&view, item, volumes) } else { None });
        }
        for ((item, history), found) in self.archive.items.iter_mut().zip(&mut self.histories).zip(found) {
            match found {
                Some(Found::Claim(claim)) => item.object = claim,
                Some(Found::Substitute(claim, finding)) => {
                    item.object = claim;
                    item.has_substitute_volume = true;
                    history.volume_finding = Some(finding.into());
                }
                Some(Found::Needless) => item.is_implied = true,
                Some(Found::Warning(finding)) => history.volume_finding = Some(finding),
                Some(Found::Failure(finding)) => history.failure = Some(finding.into()),
                None => {}
            }
        }
    }

    /// Holds back the items of each custom resource whose saved status may be older than its disks, and returns them.
    fn hold_stale_statuses(&mut self, volumes: &[Value]) -> BTreeSet<usize> {
        let view = self.view();
        let mut objections = BTreeMap::new();
        for (index, item) in self.archive.items.iter().enumerate().filter(|(_, item)| !item.has_other_source)
        {
            if let Some(objection) = stale_status::objection(&view, item, volumes) {
                objections.insert(index, objection);
            }
        }
        for (index, objection) in &objections {
            self.histories[*index].failure = Some(objection.clone().into());
        }
        objections.into_keys().collect()
    }

    /// Leaves a claim alone that the user has made again from a snapshot. Its old volume is neither reserved nor created
    /// again, because Kubernetes would bind that to the claim and ignore the source.
    fn respect_other_sources(&mut self) {
        let view = self.view();
        let mut skips = Vec::new();
        for (index, item) in self.archive.items.iter().enumerate() {
            let Some(live) = self.live.object(&item.key) else { continue };
            // As in `restore pv/NAME --replace`, the user asks for this very volume.
            let is_exchanged =
                self.options.replaces && item.object.uid().is_empty() && volume_of(item).is_some();
            if item.key.kind() != CLAIM
                || is_exchanged
                || item.is_from_snapshot()
                || view.is_going(&item.key)
                || !has_other_source(&item.object, live)
            {
                continue;
            }
            skips.push((index, Skip::OtherSource { source: source_of(live).into() }));
            if let Some(volume) = volume_of(item).and_then(|key| self.archive.find(&key)) {
                skips.push((volume, Skip::VolumeNotNeeded));
            }
        }
        for (index, finding) in skips {
            self.archive.items[index].has_other_source = true;
            self.histories[index].skip = Some(finding);
        }
    }

    /// Asks `loss_of` about the volume of each saved claim. Call it after [`Restore::match_volumes`], when nothing is
    /// [unread](Restore::unread).
    pub(crate) fn check_disks(&mut self, loss_of: impl Fn(&Volume<'_>) -> Option<DiskLoss>) {
        for (item, history) in self.archive.items.iter().zip(&mut self.histories) {
            let Some(key) = volume_of(item) else { continue };
            let saved = self.archive.item(&key).map(|volume| &volume.object);
            match self.live.object(&key).or(saved).and_then(|volume| loss_of(&Volume::new(volume))) {
                Some(loss) if loss.is_certain => _ = self.live.lost_disks.insert(key, loss),
                Some(loss) => {
                    history.volume_finding = Some(DiskFinding::MayBeDestroyed(loss));
                }
                None => {
                    let live = self.live.object(&key).map(Volume::new).filter(Volume::was_retained_late);
                    let doubt =
                        live.and_then(|volume| volume.possible_loss()).map(DiskFinding::MayBeDestroyed);
                    history.volume_finding = history.volume_finding.take().or(doubt);
                }
            }
        }
    }

    /// The Helm releases of which records are about to be created. Ask when nothing is [unread](Restore::unread).
    pub(crate) fn releases(&self) -> BTreeSet<Release> {
        self.created().into_iter().filter_map(|index| Release::of(&self.archive.items[index])).collect()
    }

    /// Leaves out the saved records of a release if its `live` records show that it was installed or changed since.
    pub(crate) fn match_release(&mut self, release: &Release, live: &[Value]) {
        if !helm_history::has_moved_on(&self.archive, release, live) {
            return;
        }
        for index in self.created() {
            if Release::of(&self.archive.items[index]).as_ref() == Some(release) {
                // The newer records are the right ones, so only somebody who wants nothing else misses these.
                let has_only_records =
                    self.archive.items.iter().all(|item| item.is_implied || Release::of(item).is_some());
                self.histories[index].skip =
                    Some(Skip::ReleaseChanged { release: release.name.clone(), has_only_records });
            }
        }
    }

    /// Whether this restore creates a workload or a binding, and so may let a controller work again.
    pub(crate) fn may_start_controller(&self) -> bool {
        self.created().into_iter().any(|index| Access::can_start(&self.archive.items[index]))
    }

    /// What the controllers that return may change. `rbac` has the live roles and bindings. Unless `is_complete`, the
    /// user may not read all of them.
    pub(crate) fn grants(&self, rbac: &[Value], is_complete: bool) -> Vec<Grant> {
        Access::new(&self.archive, &self.created(), rbac, is_complete).grants()
    }

    /// Where a terminating object can be that needs one of the created objects: each of these `resources` with a
    /// namespace, which is empty for all.
    pub(crate) fn places_of_users<'r>(
        &self,
        resources: &[&'r ApiResource],
    ) -> Vec<(&'r ApiResource, String)> {
        let created = self.created().into_iter().map(|index| &self.archive.items[index].key);
        let needed: Vec<&Key> = created.filter(|key| hold::can_be_needed(key)).collect();
        let groups: BTreeSet<&str> =
            needed.iter().copied().chain(&self.pruning).map(|key| &*key.group).collect();
        let namespaces: BTreeSet<&String> =
            needed.iter().map(|key| &key.namespace).filter(|it| !it.is_empty()).collect();
        let mut places = Vec::new();
        for &resource in resources.iter().filter(|it| is_custom(&Key::new((&it.group, &it.kind), "", ""))) {
            let is_one_list = NAMESPACES_MAX < namespaces.len() || !resource.namespaced;
            if groups.contains(&*resource.group) || is_one_list && !needed.is_empty() {
                places.push((resource, String::new()));
            }
            // A tenant may list only these.
            if !is_one_list {
                places.extend(namespaces.iter().map(|&namespace| (resource, namespace.clone())));
            }
        }
        places
    }

    /// Holds back the objects that could finish the deletion of one of the `terminating` objects. Each of these is
    /// whole, and comes with the plural name of its resource.
    pub(crate) fn hold_back(&mut self, grants: &[Grant], terminating: &[(String, Value)]) -> Vec<Hold> {
        let created = self.created();
        let holds =
            hold::holds(&self.archive, &self.live, &created, grants, terminating, self.options.intact_at_s);
        for (index, finding) in hold::failures(&self.archive, &self.live, &holds) {
            if created.contains(&index) {
                self.histories[index].failure = Some(finding.into());
            }
        }
        holds
    }

    /// The items that are about to be created.
    pub(super) fn created(&self) -> BTreeSet<usize> {
        let view = self.view();
        let decisions = self.decisions(&view).into_iter().enumerate();
        decisions.filter(|(_, decision)| decision.action == Action::Create).map(|(index, _)| index).collect()
    }

    /// The name of the volume that a claim of the files is to get, after [`Restore::match_volumes`].
    pub(crate) fn volume_of(&self, claim: &Key) -> Option<String> {
        let item = self.archive.items.get(self.archive.find(claim)?)?;
        Some(volume_of(item)?.name)
    }

    /// The names of the volumes that saved claims are to get, in this run or in a later one.
    pub(crate) fn needed_volumes(&self) -> BTreeSet<String> {
        let view = self.view();
        let claims = self.archive.items.iter().filter(|item| view.lacks_disk(&item.key));
        claims.filter_map(volume_of).map(|volume| volume.name).collect()
    }

    /// The claims for which earlier volumes were found, of which the user has yet to choose one.
    pub(super) fn claims_with_undecided_volumes(&self) -> BTreeSet<Key> {
        let mut claims = BTreeSet::new();
        for (item, history) in self.archive.items.iter().zip(&self.histories) {
            let has_warning = history.volume_finding.as_ref().is_some_and(DiskFinding::asks_for_choice);
            let has_failure =
                matches!(&history.failure, Some(Finding::Disk(finding)) if finding.asks_for_choice());
            if has_warning || has_failure {
                claims.insert(item.key.clone());
            }
        }
        claims
    }

    /// The Secrets, ConfigMaps and claims that have taken the place of saved ones. `volumes` are as for
    /// [`Restore::match_volumes`]. The restore itself leaves them alone.
    pub fn newcomers(&self, volumes: &[Value]) -> Vec<Newcomer> {
        let view = self.view();
        let items =
            self.archive.items.iter().zip(&self.histories).filter(|(_, history)| history.failure.is_none());
        items.filter_map(|(item, _)| newcomer(&view, item, volumes)).collect()
    }

    /// Makes the saved applications [unread](Restore::unread). A sync may have created one since the plan.
    pub fn forget_applications(&mut self) {
        let applications: BTreeSet<Key> = self.saved_applications().cloned().collect();
        self.live.reads.retain(|key, _| !applications.contains(key));
    }

    /// Why a newcomer must not be replaced, although the plan says so. Call this just before the first replacement, with
    /// the applications read again. Otherwise one that has started since the plan would get the old disk.
    pub fn late_objection(&self, newcomer: &Newcomer) -> Option<String> {
        let view = self.view();
        // A failed read does not show that the application is still missing.
        let is_unread =
            |key: &&Key| matches!(self.live.get(key), Seen::Unknown(error) if error.is_temporary());
        let mut applications = view.applications_of(&newcomer.key).map(|(key, _)| key);
        if let Some(application) = applications.find(is_unread) {
            return Some(Irreplaceable::ApplicationUnread(application.clone()).to_string());
        }
        let objection = moved_on::objection_to_replacing(&view, self.archive.item(&newcomer.key)?)?;
        Some(Irreplaceable::Objection(objection).to_string())
    }

    /// Records that the caller has sent the writes for a newcomer, or why it could not. Everything is read again.
    pub fn replaced(&mut self, key: &Key, result: Result<(), String>) {
        self.live.reads.clear();
        let Some(history) = self.archive.find(key).map(|index| &mut self.histories[index]) else { return };
        match result {
            Ok(()) => history.done = Some(Action::Update),
            Err(cause) => history.failure = Some(Failure::NotReplaced(cause).into()),
        }
    }
}

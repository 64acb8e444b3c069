//! The saved and the live objects side by side, and what has become of each owner.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_claims::VolumeClaim;
use gc_volumes::Volume;
use serde_json::Value;

use crate::key::{CLAIM, Key, VOLUME, is_custom};
use crate::live::claim_state::{LastStep, is_volume_gone, last_step};
use crate::live::cluster::{Live, Seen};
use crate::live::doomed::endangered;
use crate::live::findings::{OwnerFinding, Skip};
use crate::live::kept_volumes::still_terminating;
use crate::live::skip::skips;
use crate::object::{contains, is_empty, is_same, set};
use crate::options::Options;
use crate::saved::archive::{Archive, Item};
use crate::saved::claims::volume_of;
use crate::saved::order::Order;
use crate::saved::rollouts::{Rollout, template_of};

pub(crate) struct View<'a> {
    pub(crate) archive: &'a Archive,
    pub(crate) order: &'a Order,
    pub(crate) live: &'a Live,
    pub(crate) options: &'a Options,
    pub(crate) skips: Vec<Option<Skip>>,
    /// A saved object that is still being deleted. Its controller may yet delete any claim.
    pub(crate) still_deleting: Option<&'a Key>,
    pub(crate) searches: Searches,
    /// The live objects that will be deleted whatever the restore does.
    going: BTreeSet<&'a Key>,
    /// The same, and those that a garbage collector may delete until their owner references are repaired.
    at_risk: BTreeSet<&'a Key>,
}

/// The claims and applications in a certain state. They are searched once, because each StatefulSet of an application
/// asks about all its claims, and each claim about all its StatefulSets.
#[derive(Default)]
pub(crate) struct Searches {
    pub(crate) claims_on_newer_disks: OnceCell<BTreeSet<Key>>,
    pub(crate) newer_applications: OnceCell<Vec<Key>>,
    claims_awaiting_reservation: OnceCell<BTreeSet<Key>>,
    going_claims: OnceCell<BTreeSet<Key>>,
    /// One entry for each of [`Order::receivers`]: the index of its saved item, or `None` if it need not be created.
    missing_applications: OnceCell<Vec<Option<usize>>>,
}

/// An application that is yet to be created.
pub(crate) struct MissingApplication<'a> {
    pub(crate) index: usize,
    pub(crate) claims: &'a BTreeSet<Key>,
}

/// What becomes of a saved owner reference.
pub(crate) enum Owner {
    /// The reference, with the UID of a live object that stays.
    Ready(Value),
    /// This item has to be restored first.
    Saved(usize),
    /// The owner is not saved, and its fate is not known yet.
    Undecided(OwnerFinding),
    Dropped(OwnerFinding),
}

impl<'a> View<'a> {
    pub(crate) fn new(
        archive: &'a Archive,
        order: &'a Order,
        live: &'a Live,
        options: &'a Options,
    ) -> View<'a> {
        let first = skips(archive, live, options, &|key| live.object(key).is_some_and(Value::is_terminating));
        let is_restored = |key: &Key| archive.find(key).is_some_and(|index| first[index].is_none());
        let going = endangered(archive, live, &is_restored, &|_| true);
        let at_risk = endangered(archive, live, &|_| false, &|key| going.contains(key));
        let skips =
            if going.is_empty() { first } else { skips(archive, live, options, &|key| going.contains(key)) };
        let is_deleting = |item: &&Item| {
            going.contains(&item.key) && item.key.kind() != VOLUME && still_terminating(live, item).is_none()
        };
        let still_deleting = archive.items.iter().find(is_deleting).map(|item| &item.key);
        let searches = Searches::default();
        let mut view =
            View { archive, order, live, options, skips, still_deleting, searches, going, at_risk };
        view.include_revisions();
        for (index, item) in archive.items.iter().enumerate() {
            if let Some(skip) = view.left_to_operator(item) {
                view.skips[index].get_or_insert(skip);
            }
        }
        view
    }

    /// The view with the `skips` of an earlier one that [was calm](View::is_calm), if nothing can have changed these.
    pub(crate) fn calm(
        archive: &'a Archive,
        order: &'a Order,
        live: &'a Live,
        options: &'a Options,
        skips: Vec<Option<Skip>>,
    ) -> View<'a> {
        let (searches, going, at_risk) = Default::default();
        View { archive, order, live, options, skips, still_deleting: None, searches, going, at_risk }
    }

    /// Whether no live object is about to be deleted.
    pub(crate) fn is_calm(&self) -> bool {
        self.going.is_empty() && self.at_risk.is_empty()
    }

    /// A controller makes neither the revisions of a rollout again, nor the history for `kubectl rollout undo`. What they
    /// own stays left out.
    fn include_revisions(&mut self) {
        for (revision, workload) in self.order.rollouts.revisions() {
            let Item { key, object, .. } = &self.archive.items[revision];
            let rollout = self.order.rollouts.of(workload);
            let is_wanted = match self.skips[revision] {
                Some(Skip::MadeByController { .. }) => {
                    matches!(rollout, Some(Rollout::ByReplicaSets | Rollout::RolledBack(_)))
                }
                Some(Skip::EarlierRevision) => true,
                _ => false,
            };
            if !is_wanted || !self.gets_revisions(workload) {
                continue;
            }
            let has_pods = matches!(rollout, Some(Rollout::ByReplicaSets)) && object["spec"]["replicas"] != 0;
            // A workload does without history that the server refuses, or that its controller prunes.
            self.skips[revision] = match self.live.get(key) {
                _ if has_pods => None,
                Seen::Absent if self.live.created.contains(key) => continue,
                Seen::Absent => self.live.refused.get(key).cloned().map(Skip::HistoryRefused),
                Seen::Unknown(error) if !error.is_temporary() => Some(Skip::HistoryRefused(error.clone())),
                Seen::Present(_) | Seen::Unknown(_) | Seen::Unserved => None,
            };
        }
    }

    /// Whether a saved workload is yet to be created, or exists again and has not moved on to another template.
    fn gets_revisions(&self, workload: usize) -> bool {
        let item = &self.archive.items[workload];
        match self.staying(&item.key) {
            Some(live) => !is_same(&item.object, live) && self.has_saved_template(item, live),
            None => !self.is_settled(workload),
        }
    }

    /// Whether a live workload has a template that the saved one has had. The API server can add defaults.
    pub(crate) fn has_saved_template(&self, workload: &Item, live: &Value) -> bool {
        let template = &live["spec"]["template"];
        let Some(index) = self.archive.find(&workload.key) else { return false };
        let mut revisions = self.order.rollouts.revisions_of(index).iter();
        contains(template, &workload.object["spec"]["template"])
            || revisions.any(|index| contains(template, &template_of(&self.archive.items[*index].object)))
    }

    /// An operator would take its saved claim for one that it has initialized, although the new disk is empty.
    fn left_to_operator(&self, claim: &Item) -> Option<Skip> {
        let volume =
            volume_of(claim).filter(|_| self.is_lost(&claim.key) && !self.options.include_controlled)?;
        let controller = self.archive.item(claim.controller().filter(|key| is_custom(key))?)?;
        let live = self.live.object(&claim.key);
        let is_waiting = live.is_some_and(|live| VolumeClaim::new(live).names(&volume.name));
        (!is_empty(&controller.object["status"])).then_some(Skip::ClaimLeftToOperator { volume, is_waiting })
    }

    /// Whether the saved copy can be older than the deletion, and the files can lack its dependents.
    pub(crate) fn is_exported(&self, item: &Item) -> bool {
        self.options.exported.contains(item.object.uid())
    }

    /// Whether this is a saved claim whose data is gone.
    pub(crate) fn is_lost(&self, claim: &Key) -> bool {
        let Some(item) = self.archive.item(claim) else { return false };
        volume_of(item)
            .is_some_and(|key| self.restored(&key).is_none() && is_volume_gone(item, self.live.get(&key)))
    }

    /// The object of this name, unless it is about to go.
    pub(crate) fn staying(&self, key: &Key) -> Option<&'a Value> {
        self.live.object(key).filter(|_| !self.is_going(key))
    }

    /// Whether the disk of a saved claim may have survived, and no claim has it or is about to get it.
    pub(crate) fn lacks_disk(&self, claim: &Key) -> bool {
        let Some(volume) = self.archive.item(claim).and_then(volume_of) else { return false };
        if self.restored(claim).is_none() || self.is_lost(claim) {
            return false;
        }
        let Some(live) = self.staying(claim) else { return true };
        match VolumeClaim::new(live).volume {
            None => self.live.object(&volume).is_none_or(|volume| {
                let claim_uid = Volume::new(volume).claim_uid();
                claim_uid.is_some() && claim_uid != Some(live.uid())
            }),
            Some(used) => used != volume.name || self.awaits_reservation(claim),
        }
    }

    /// Whether a saved claim exists again, and its volume still belongs to the old one.
    /// A tenant's restore leaves claims in this state, because a tenant may not patch volumes.
    pub(crate) fn awaits_reservation(&self, claim: &Key) -> bool {
        let Some(item) = self.archive.item(claim) else { return false };
        let Some(key) = volume_of(item).filter(|_| !self.is_at_risk(claim)) else { return false };
        let (Some(live), Some(volume)) = (self.staying(claim), self.live.object(&key)) else { return false };
        matches!(last_step(item, live, &key, volume), Some(LastStep::Reserve))
    }

    /// The applications that keep data in a claim, each with all its claims.
    pub(crate) fn applications_of(&self, claim: &Key) -> impl Iterator<Item = (&'a Key, &'a BTreeSet<Key>)> {
        self.order.receivers.iter().filter(move |(_, claims)| claims.contains(claim))
    }

    /// Whether a custom resource has a disk that may have survived.
    pub(crate) fn has_data(&self, key: &Key) -> bool {
        self.order.disks.get(key).into_iter().flatten().any(|claim| !self.is_lost(claim))
    }

    /// The saved custom resources that keep data in a claim.
    pub(crate) fn holders_of(&self, claim: &Key) -> impl Iterator<Item = &'a Item> {
        let holders = self.order.disks.iter().filter(move |(_, claims)| claims.contains(claim));
        holders.filter_map(|(holder, _)| self.archive.item(holder))
    }

    /// The applications that get a claim's disk, and are yet to be created.
    pub(crate) fn missing_receivers_of(&self, claim: &Key) -> impl Iterator<Item = MissingApplication<'a>> {
        let applications = &self.order.receivers;
        let missing_item = |application| self.restored(application).filter(|index| !self.is_settled(*index));
        let search = || applications.keys().map(missing_item).collect();
        let items = self.searches.missing_applications.get_or_init(search);
        let missing = items.iter().zip(applications.values());
        let missing =
            missing.filter_map(|(index, claims)| Some(MissingApplication { index: (*index)?, claims }));
        missing.filter(move |application| application.claims.contains(claim))
    }

    /// The saved claims that [await a reservation](View::awaits_reservation).
    pub(crate) fn claims_awaiting_reservation(&self) -> &BTreeSet<Key> {
        let search = || self.saved_claims_where(|claim| self.awaits_reservation(claim));
        self.searches.claims_awaiting_reservation.get_or_init(search)
    }

    /// The claims that are restored when their live objects have gone.
    pub(crate) fn going_claims(&self) -> &BTreeSet<Key> {
        let search =
            || self.saved_claims_where(|claim| self.is_going(claim) && self.restored(claim).is_some());
        self.searches.going_claims.get_or_init(search)
    }

    pub(crate) fn saved_claims_where(&self, is_wanted: impl Fn(&Key) -> bool) -> BTreeSet<Key> {
        let keys = self.archive.items.iter().map(|item| &item.key);
        keys.filter(|key| key.kind() == CLAIM && is_wanted(key)).cloned().collect()
    }

    /// The application of a claim, if it is left for a later run. The rescue of the disk is not over until then.
    pub(crate) fn postponed_receiver_of(&self, claim: &Key) -> Option<&'a Key> {
        let receiver = self.archive.unselected_receivers.get(claim)?;
        self.live.object(receiver).is_none_or(Value::is_terminating).then_some(receiver)
    }

    /// Whether a saved volume is restored, and this run has not seen its old object. Its disk may have gone with that.
    pub(crate) fn is_made_again(&self, volume: &Item) -> bool {
        let uid = volume.object.uid();
        let is_gone = match self.live.get(&volume.key) {
            Seen::Present(live) => live.uid() != uid,
            Seen::Absent => true,
            Seen::Unserved | Seen::Unknown(_) => false,
        };
        is_gone
            && !uid.is_empty()
            && self.restored(&volume.key).is_some()
            && !self.live.seen_retained.contains(uid)
    }

    pub(crate) fn is_going(&self, key: &Key) -> bool {
        self.going.contains(key)
    }

    pub(crate) fn is_at_risk(&self, key: &Key) -> bool {
        self.at_risk.contains(key)
    }

    /// The item with this key, unless it is skipped.
    pub(crate) fn restored(&self, key: &Key) -> Option<usize> {
        self.archive.find(key).filter(|index| self.skips[*index].is_none())
    }

    /// Whether other items need not wait for this one.
    pub(crate) fn is_settled(&self, index: usize) -> bool {
        let item = &self.archive.items[index];
        self.skips[index].is_some()
            || match self.live.get(&item.key) {
                Seen::Present(_) => !self.is_going(&item.key),
                // Who may work in a namespace often may not read the Namespace.
                Seen::Unknown(error) => item.is_implied && !error.is_temporary(),
                Seen::Absent | Seen::Unserved => false,
            }
    }

    /// `key` is the object that `reference` names.
    pub(crate) fn owner(&self, reference: &Value, key: Option<&Key>) -> Owner {
        let Some(key) = key else {
            let kind = text(&reference["kind"]).into();
            let name = text(&reference["name"]).into();
            return Owner::Dropped(OwnerFinding::Invalid { kind, name });
        };
        let saved = self.archive.find(key).filter(|index| !self.archive.items[*index].is_implied);
        match (self.live.get(key), saved) {
            (_, Some(index)) if self.skips[index].is_some() && self.archive.finished.contains(key) => {
                Owner::Dropped(OwnerFinding::Finished(key.clone()))
            }
            (_, Some(index)) if self.skips[index].is_some() => {
                Owner::Dropped(OwnerFinding::Skipped(key.clone()))
            }
            (Seen::Present(owner), _) if !self.is_at_risk(key) => {
                Owner::Ready(self.pointing_to(key, owner, reference))
            }
            (_, Some(index)) => Owner::Saved(index),
            (Seen::Present(_), None) => Owner::Undecided(OwnerFinding::Terminating(key.clone())),
            (Seen::Unknown(error), None) if error.is_temporary() => {
                Owner::Undecided(OwnerFinding::Unreadable(key.clone(), error.clone()))
            }
            (Seen::Unknown(_), None) => Owner::Dropped(OwnerFinding::Forbidden(key.clone())),
            (Seen::Absent | Seen::Unserved, None) if self.archive.unselected.contains(key) => {
                Owner::Dropped(OwnerFinding::Unselected(key.clone()))
            }
            (Seen::Absent | Seen::Unserved, None) => Owner::Dropped(OwnerFinding::Missing(key.clone())),
        }
    }

    fn pointing_to(&self, key: &Key, owner: &Value, reference: &Value) -> Value {
        let mut reference = reference.clone();
        set(&mut reference, &["uid"], owner.uid());
        // A garbage collector cannot follow a reference to a version that is no longer served.
        if self.live.resource(key.kind(), text(&reference["apiVersion"])).is_none() {
            set(&mut reference, &["apiVersion"], owner["apiVersion"].clone());
        }
        reference
    }
}

//! Which volumes are set to Retain before a deletion, and which get their policy back after it.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_graph::{Graph, Node};
use gc_loss::is_ephemeral_claim;
use gc_volumes::managed_reason;
use gc_volumes::{Change, Phase, Volume, bound_claim, keys, placeholder_reason};
use serde_json::Value;

use crate::marks::{Mark, Marks};
use crate::reach::Reach;
use crate::rescue::{ClaimState, Occasion, returning_policy};
use crate::storage::{Pair, Storage};

/// Keeps the volumes that one delete command can affect at the reclaim policy Retain.
#[derive(Clone, Debug)]
pub struct KeepVolumes {
    /// The same in each run of one command line. It has no comma or colon.
    pub id: String,
    /// What the deletion can affect.
    pub reach: Reach,
}

/// A claim whose data cannot be kept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle<'a> {
    /// The whole claim, or its volume if the claim is gone.
    pub object: &'a Value,
    /// A clause that says why.
    pub reason: String,
}

/// The state of a retained volume after the deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Its claim is gone or going, as the plan said.
    Kept,
    /// Its claim is gone or going, although the plan did not have it.
    Caught,
    /// Its claim lives on.
    Standing,
}

/// What to say about one volume after the deletion, and what to do with it.
#[derive(Clone, Debug)]
pub struct Review<'a> {
    /// The whole volume.
    pub volume: &'a Value,
    /// What has become of its claim.
    pub outcome: Outcome,
    /// The patch that puts its policy back, or only changes the mark of this command.
    pub patch: Option<Value>,
}

impl KeepVolumes {
    /// Whether a whole volume can matter to this command.
    pub fn concerns(&self, volume: &Value) -> bool {
        self.covers(volume) || self.has_marked(volume)
    }

    /// Whether a run of this command has retained a whole volume, and has work left on it.
    pub fn has_marked(&self, volume: &Value) -> bool {
        self.mark_of(volume).is_some()
    }

    /// The volumes to retain and save, with their claims. Those of ephemeral claims in `graph` are left out.
    ///
    /// # Errors
    ///
    /// If setting the policy would not keep the data of a claim.
    pub fn plan<'a>(&self, storage: &'a Storage, graph: &Graph) -> Result<Vec<Pair<'a>>, Obstacle<'a>> {
        let has_data = |claim: &Value| !graph.get(&claim.graph_uid()).is_some_and(is_ephemeral_claim);
        let with_volume: BTreeSet<_> = storage.volumes.iter().filter_map(bound_claim).collect();
        let mut bound =
            storage.claims.iter().filter(|claim| VolumeClaim::new(claim).is_bound() && has_data(claim));
        if let Some(object) = bound.find(|claim| {
            self.reach.namespaces.contains(claim.namespace()) && !with_volume.contains(&claim.graph_uid())
        }) {
            return Err(Obstacle { object, reason: "its volume is not listed".into() });
        }
        let is_covered = |pair: &Pair<'_>| {
            self.covers(pair.volume) && pair.claim.map_or(self.expects_to_go(pair.volume), has_data)
        };
        let pairs: Vec<Pair<'_>> = storage.pairs().filter(is_covered).collect();
        let deleted: Vec<Node<'_>> = self.reach.deleted.iter().filter_map(|uid| graph.get(uid)).collect();
        for Pair { volume, claim } in &pairs {
            let managed =
                || managed_reason(volume, &deleted).filter(|_| Volume::new(volume).policy.destroys_data());
            if let Some(reason) = placeholder_reason(volume).map(String::from).or_else(managed) {
                return Err(Obstacle { object: claim.unwrap_or(volume), reason });
            }
        }
        Ok(pairs)
    }

    /// The patch that this version of a volume needs before the first DELETE, if any.
    pub fn retain_patch(&self, storage: &Storage, Pair { volume, claim }: Pair<'_>) -> Option<Value> {
        let earlier = self.mark_of(volume);
        let mark = if self.expects_loss(volume) || (earlier.is_none() && !storage.is_live(claim)) {
            Mark::Deleted
        } else if self.reach.has_operator {
            Mark::Running
        } else {
            Mark::Temporary
        };
        let own = self.own(earlier.map_or(mark, |earlier| earlier.max(mark)));
        let parsed = Volume::new(volume);
        if parsed.policy.destroys_data() {
            let mut patch = parsed.patch(Change::Retain);
            patch["metadata"]["annotations"][keys::COMMANDS] = own.to_value();
            return Some(patch);
        }
        // Without its annotation, a legacy volume is retained for good.
        if parsed.needs_retain() {
            return Some(parsed.patch(Change::Retain));
        }
        // The volume is retained already. It needs a mark only if an annotation records an earlier policy to put back.
        // If it has no marks, an earlier deletion has retained it, and only `undo --finish` may put that policy back.
        let marks = Marks::of(volume);
        let policy = parsed.retained_from()?;
        let marks = if marks.is_empty() { self.own(mark.max(Mark::Running)) } else { marks.with(own) };
        if parsed.earlier_policy().is_some() {
            return marks.patch(volume);
        }
        // A rescue has given the volume a new claim, and marks count only for the recorded one.
        let mut patch = parsed.patch(Change::Retain);
        let record = format!("{},{}", policy.as_str(), parsed.claim_uid()?);
        patch["metadata"]["annotations"][keys::EARLIER_POLICY] = record.into();
        patch["metadata"]["annotations"][keys::COMMANDS] = marks.with_rescue().to_value();
        Some(patch)
    }

    /// The volume and its claim as they are to be saved: as they will be once the volume is retained.
    pub fn saved_copies(&self, pair: Pair<'_>) -> Vec<Value> {
        let mut volume = pair.volume.clone();
        let parsed = Volume::new(pair.volume);
        if parsed.policy.destroys_data() {
            let record = parsed.patch(Change::Retain)["metadata"]["annotations"][keys::EARLIER_POLICY].take();
            volume["metadata"]["annotations"][keys::EARLIER_POLICY] = record;
            volume["spec"]["persistentVolumeReclaimPolicy"] = "Retain".into();
        }
        if volume.annotation(keys::EARLIER_POLICY).is_some() {
            // A restore removes the marks that its files have, so the copy has none of another command.
            volume["metadata"]["annotations"][keys::COMMANDS] = self.own(Mark::Kept).to_value();
        }
        let mut copies: Vec<Value> = [volume].into_iter().chain(pair.claim.cloned()).collect();
        for copy in copies.iter_mut().filter(|copy| !self.expects_to_go(copy)) {
            copy["metadata"]["annotations"][keys::PRECAUTION] = "true".into();
        }
        copies
    }

    /// What becomes of each volume that a run of this command has retained. `has_finished` says whether the deleted
    /// objects were seen to be gone. Until then, no volume is changed.
    pub fn review<'a>(&self, storage: &'a Storage, has_finished: bool) -> Vec<Review<'a>> {
        let marked: Vec<_> =
            storage.pairs().filter_map(|pair| Some((pair, self.mark_of(pair.volume)?))).collect();
        // Whoever has deleted a claim that was to stay may delete more.
        let no_unexpected_loss =
            marked.iter().all(|(pair, mark)| *mark != Mark::Temporary || storage.is_live(pair.claim));
        let review = |(Pair { volume, claim }, mark): (Pair<'a>, Mark)| {
            let outcome = match (storage.is_live(claim), mark) {
                _ if self.expects_loss(volume) => Outcome::Kept,
                (false, Mark::Deleted) => Outcome::Kept,
                (false, _) => Outcome::Caught,
                (true, _) => Outcome::Standing,
            };
            let others = Marks::of(volume).without(&self.own(mark));
            let patch = if claim.is_none() {
                others.patch(volume)
            } else if (outcome, mark) == (Outcome::Standing, Mark::Temporary)
                && no_unexpected_loss
                && Volume::new(volume).phase == Phase::Bound
            {
                match returning_policy(volume, ClaimState::Stays, Occasion::Planned(&self.own(mark))) {
                    Some(policy) => Some(Volume::new(volume).patch(Change::PutBack(policy))),
                    None => others.patch(volume),
                }
            } else {
                let ended = if mark == Mark::Deleted { Mark::Deleted } else { Mark::Kept };
                others.with(self.own(ended)).patch(volume)
            };
            Review { volume, outcome, patch: patch.filter(|_| has_finished) }
        };
        marked.into_iter().map(review).collect()
    }

    /// Whether the plan deletes a whole volume or its claim.
    pub fn expects_loss(&self, volume: &Value) -> bool {
        self.expects_to_go(volume)
            || bound_claim(volume).is_some_and(|claim| self.reach.deleted.contains(&claim))
    }

    fn expects_to_go(&self, object: &Value) -> bool {
        self.reach.deleted.contains(&object.graph_uid())
    }

    fn mark_of(&self, volume: &Value) -> Option<Mark> {
        Volume::new(volume).earlier_policy().and_then(|_| Marks::of(volume).0.remove(&*self.id))
    }

    fn own(&self, mark: Mark) -> Marks<'_> {
        Marks([(&*self.id, mark)].into())
    }

    fn covers(&self, volume: &Value) -> bool {
        let claim = Volume::new(volume).claim;
        claim.is_some_and(|claim| self.reach.namespaces.contains(claim.namespace))
            || self.expects_to_go(volume)
    }
}

//! Which volumes are set to Retain before a deletion, and which get their policy back after it.

use std::collections::BTreeSet;

use gc_graph::{Graph, Node};
use gc_loss::{KeptVolume, Reclaim, bound_claim, is_ephemeral_claim, managed_reason, placeholder_reason};
use serde_json::{Value, json};

use crate::reach::Reach;
use crate::storage::{Pair, Storage, text, uid_of};

/// The fence of one command.
#[derive(Clone, Debug)]
pub struct Fence {
    /// The same in each run of one command line. It has no comma.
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

/// The state of a fenced volume after the deletion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Its claim is gone or going, as the plan said.
    Kept,
    /// Its claim is gone or going, although the plan did not have it.
    Caught,
    /// Its claim lives on, but may still be deleted. The volume stays retained.
    Standing,
    /// Its claim lives on. This patch puts the policy back, or leaves that to another command that needs the fence too.
    Lift(Value),
}

impl Fence {
    /// Whether a whole volume can matter to this fence.
    pub fn concerns(&self, volume: &Value) -> bool {
        self.covers(volume) || self.has_marked(volume)
    }

    /// Whether an earlier run of the command has retained a whole volume that still has a claim.
    pub fn is_unfinished(&self, volume: &Value) -> bool {
        self.has_marked(volume) && volume["status"]["phase"] != "Released"
    }

    /// The volumes to retain and save, with their claims. Those of ephemeral claims in `graph` are left out.
    ///
    /// # Errors
    ///
    /// If setting the policy would not keep the data of a claim.
    pub fn plan<'a>(&self, storage: &'a Storage, graph: &Graph) -> Result<Vec<Pair<'a>>, Obstacle<'a>> {
        let has_data = |claim: &Value| !graph.get(&uid_of(claim)).is_some_and(is_ephemeral_claim);
        let with_volume: BTreeSet<_> = storage.volumes.iter().filter_map(bound_claim).collect();
        let mut bound =
            storage.claims.iter().filter(|claim| claim["status"]["phase"] == "Bound" && has_data(claim));
        if let Some(object) = bound
            .find(|claim| self.has_namespace(&claim["metadata"]) && !with_volume.contains(&uid_of(claim)))
        {
            return Err(Obstacle { object, reason: "its volume is not listed".into() });
        }
        let is_fenced = |pair: &Pair<'_>| {
            self.covers(pair.volume) && pair.claim.map_or(self.expects_to_go(pair.volume), has_data)
        };
        let pairs: Vec<Pair<'_>> = storage.pairs().filter(is_fenced).collect();
        let deleted: Vec<Node<'_>> = self.reach.deleted.iter().filter_map(|uid| graph.get(uid)).collect();
        for Pair { volume, claim } in &pairs {
            let managed = || managed_reason(volume, &deleted).filter(|_| Reclaim::of(volume).destroys_data());
            if let Some(reason) = placeholder_reason(volume).map(String::from).or_else(managed) {
                return Err(Obstacle { object: claim.unwrap_or(volume), reason });
            }
        }
        Ok(pairs)
    }

    /// The patch that this version of a volume needs before the first DELETE, if any.
    pub fn raise(&self, storage: &Storage, pair: Pair<'_>) -> Option<Value> {
        // A later run no longer sees the deleted objects, so the volume has to say that it must stay retained.
        let is_kept =
            self.reach.has_operator || self.expects_loss(pair.volume) || !storage.is_live(pair.claim);
        let entry = if is_kept { self.kept_entry() } else { self.id.clone() };
        if Reclaim::of(pair.volume).destroys_data() {
            let mut patch = KeptVolume::retain(pair.volume);
            patch["metadata"]["annotations"][KeptVolume::FENCE_ANNOTATION] = entry.into();
            return Some(patch);
        }
        let mut entries = entries(pair.volume);
        // Without entries, no command would put another policy back.
        if entries.is_empty() || entries.contains(&*entry) || entries.contains(&*self.kept_entry()) {
            return None;
        }
        entries.remove(&*self.id);
        entries.insert(&entry);
        Some(with_entries(pair.volume, entries))
    }

    /// The volume and its claim as they are to be saved: as they will be once the fence is raised.
    pub fn saved_copies(&self, pair: Pair<'_>) -> Vec<Value> {
        let mut volume = pair.volume.clone();
        if Reclaim::of(&volume).destroys_data() {
            let record =
                KeptVolume::retain(&volume)["metadata"]["annotations"][KeptVolume::ANNOTATION].take();
            volume["metadata"]["annotations"][KeptVolume::ANNOTATION] = record;
            volume["spec"]["persistentVolumeReclaimPolicy"] = "Retain".into();
        }
        let mut copies: Vec<Value> = [volume].into_iter().chain(pair.claim.cloned()).collect();
        for copy in copies.iter_mut().filter(|copy| !self.expects_to_go(copy)) {
            copy["metadata"]["annotations"][KeptVolume::PRECAUTION_ANNOTATION] = "true".into();
        }
        copies
    }

    /// What becomes of each volume that a run of this command has retained. `has_finished` says whether the deleted
    /// objects were seen to be gone.
    pub fn review<'a>(&self, storage: &'a Storage, has_finished: bool) -> Vec<(Pair<'a>, Outcome)> {
        let pairs: Vec<Pair<'_>> = storage.pairs().filter(|pair| self.has_marked(pair.volume)).collect();
        // Whoever has deleted a claim that was to stay may delete more.
        let is_surprise =
            |pair: &Pair<'_>| entries(pair.volume).contains(&*self.id) && !storage.is_live(pair.claim);
        let may_lift = has_finished && !pairs.iter().any(is_surprise);
        let outcome = |Pair { volume, claim }: Pair<'_>| {
            let mut entries = entries(volume);
            match earlier_policy(volume) {
                _ if self.expects_loss(volume) => Outcome::Kept,
                _ if !storage.is_live(claim) => Outcome::Caught,
                Some(policy)
                    if may_lift && volume["status"]["phase"] == "Bound" && entries.remove(&*self.id) =>
                {
                    Outcome::Lift(if entries.is_empty() {
                        KeptVolume::revert(volume, policy)
                    } else {
                        with_entries(volume, entries)
                    })
                }
                _ => Outcome::Standing,
            }
        };
        pairs.into_iter().map(|pair| (pair, outcome(pair))).collect()
    }

    /// Whether the plan deletes a whole volume or its claim.
    pub fn expects_loss(&self, volume: &Value) -> bool {
        self.expects_to_go(volume)
            || bound_claim(volume).is_some_and(|claim| self.reach.deleted.contains(&claim))
    }

    fn expects_to_go(&self, object: &Value) -> bool {
        self.reach.deleted.contains(&uid_of(object))
    }

    fn covers(&self, volume: &Value) -> bool {
        self.has_namespace(&volume["spec"]["claimRef"]) || self.expects_to_go(volume)
    }

    fn has_namespace(&self, reference: &Value) -> bool {
        self.reach.namespaces.contains(text(&reference["namespace"]))
    }

    fn has_marked(&self, volume: &Value) -> bool {
        let entries = entries(volume);
        earlier_policy(volume).is_some()
            && (entries.contains(&*self.id) || entries.contains(&*self.kept_entry()))
    }

    fn kept_entry(&self) -> String {
        format!("{}:kept", self.id)
    }
}

/// The policy that a volume had before it was retained for the claim that it still names.
fn earlier_policy(volume: &Value) -> Option<&str> {
    KeptVolume::earlier_policy(volume, text(&volume["spec"]["claimRef"]["uid"]))
}

fn entries(volume: &Value) -> BTreeSet<&str> {
    text(&volume["metadata"]["annotations"][KeptVolume::FENCE_ANNOTATION]).split_terminator(',').collect()
}

fn with_entries(volume: &Value, entries: BTreeSet<&str>) -> Value {
    let (metadata, list) = (&volume["metadata"], Vec::from_iter(entries).join(","));
    let annotations = json!({KeptVolume::FENCE_ANNOTATION: list});
    let (uid, version) = (&metadata["uid"], &metadata["resourceVersion"]);
    json!({"metadata": {"uid": uid, "resourceVersion": version, "annotations": annotations}})
}

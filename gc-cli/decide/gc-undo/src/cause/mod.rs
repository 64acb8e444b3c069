//! Why an object was deleted. `why`, `deleted` and the live page all print the result of [`Clues::cause`].

mod clues;
mod wording;

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use gc_journal::{Owner, OwnerState};

pub use self::clues::{Clues, JournalClues};

/// Why an object was deleted. `Display` says it in whole sentences.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cause {
    /// The object whose deletion has taken it along. `None` if it was the first to go.
    pub leader: Option<Leader>,
    /// Why the first object was deleted.
    pub trigger: Trigger,
    /// Whether the trigger is only inferred from the last state, because no journal has seen it.
    pub is_inferred: bool,
}

/// An object whose deletion has taken others along.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leader {
    /// The object.
    pub id: ObjectId,
    /// The Helm release whose uninstallation has begun with it.
    pub release: Option<String>,
}

/// Why the first object of a deletion went.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trigger {
    /// The garbage collector has found none of these owners.
    LostOwners(Vec<Owner>),
    /// It had finished, and its time to live was over.
    Expired,
    /// Kubernetes had ended the pod, with this reason and message.
    Disrupted(String),
    /// A user or a controller has deleted it. It had no owner, or one that did not cause this.
    Request,
    /// Its last state is unknown, or this owner cannot be read.
    Unknown(Option<ObjectId>),
}

impl Cause {
    /// Whether an owner reference has led to nothing. Unlike other causes, that is usually a surprise.
    pub fn is_wrong_reference(&self) -> bool {
        matches!(self.trigger, Trigger::LostOwners(_))
    }
}

impl Clues {
    /// The cause of the deletion.
    pub fn cause(&self) -> Cause {
        let trigger = self.trigger();
        let is_inferred = match trigger {
            Trigger::LostOwners(_) => self.absent_owner.is_none(),
            Trigger::Expired => !self.is_known_expired,
            Trigger::Disrupted(_) | Trigger::Request | Trigger::Unknown(_) => false,
        };
        Cause { leader: self.leader.clone(), trigger, is_inferred }
    }

    fn trigger(&self) -> Trigger {
        if self.is_known_expired {
            return Trigger::Expired;
        }
        if let Some(owner) = self.owners.iter().find(|it| Some(&it.id.uid) == self.absent_owner.as_ref()) {
            // The journal has seen the absence, whatever a read says now.
            let state = match &owner.state {
                OwnerState::Exists | OwnerState::Unknown => OwnerState::Missing,
                lost => lost.clone(),
            };
            return Trigger::LostOwners(vec![Owner { id: owner.id.clone(), state }]);
        }
        if let Some(reason) = disruption(&self.last_state) {
            return Trigger::Disrupted(reason);
        }
        if expiry_s(&self.last_state).is_some_and(|expiry_s| expiry_s <= self.deleted_by_s) {
            return Trigger::Expired;
        }
        if self.owners.iter().any(|owner| self.rules_out_collector(owner)) {
            return Trigger::Request;
        }
        match self.owners.iter().find(|owner| owner.state == OwnerState::Unknown) {
            Some(unread) => Trigger::Unknown(Some(unread.id.clone())),
            None if !self.owners.is_empty() => Trigger::LostOwners(self.owners.clone()),
            None if self.are_owners_known => Trigger::Request,
            None => Trigger::Unknown(None),
        }
    }

    fn rules_out_collector(&self, owner: &Owner) -> bool {
        // The graph of an observer links objects by their UIDs, also across namespaces.
        let is_elsewhere = matches!(owner.state, OwnerState::Elsewhere(_));
        owner.state == OwnerState::Exists || !is_elsewhere && self.cleared_owners.contains(&owner.id.uid)
    }
}

/// The reason and the message with which an eviction, a preemption or a kubelet has ended a pod.
fn disruption(pod: &Value) -> Option<String> {
    if !pod.is("", "Pod") {
        return None;
    }
    let condition = pod.condition("DisruptionTarget");
    let has_failed = pod.text("status.phase") == "Failed" && !pod.text("status.reason").is_empty();
    let source = if has_failed {
        pod.at("status")
    } else if condition["status"] == "True" {
        condition
    } else {
        return None;
    };
    Some(match source.text("message").trim().trim_end_matches('.') {
        "" => source.text("reason").into(),
        message => format!("{} ({message})", source.text("reason")),
    })
}

/// When the time to live of a finished Job was over.
fn expiry_s(job: &Value) -> Option<i64> {
    let ttl_s = job.at("spec.ttlSecondsAfterFinished").as_i64().filter(|_| job.is("batch", "Job"))?;
    let mut ends = ["Complete", "Failed"].into_iter().map(|name| job.condition(name));
    let end = ends.find(|condition| condition["status"] == "True")?;
    end.time_s("lastTransitionTime")?.checked_add(ttl_s)
}

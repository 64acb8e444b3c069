//! What a diagnosis can ask about a cluster, and the answers.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::collected::Collected;
use super::leftovers::Leftovers;
use super::losses::{Deletion, Losses};

/// The word of a [`Question::Log`] that stands for all lines which report a failure.
pub(crate) const ANY_FAILURE: &str = "*";

/// Something that the caller has to find out. No question changes the cluster. A resource is written as in kubectl,
/// such as `deployments.apps`. In a list, an empty namespace means all namespaces.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Question {
    /// One full object. The answer is [`Answer::Objects`] or [`Answer::Absent`].
    Get { resource: String, namespace: String, name: String },
    /// The objects that a label selector and a field selector match. The answer is [`Answer::Objects`]. Of Secrets, only
    /// the metadata is needed.
    List { resource: String, namespace: String, labels: String, fields: String },
    /// The end of the log of a container, or of its previous run, with timestamps. The answer is [`Answer::Lines`]. Only
    /// lines with one of `words` are kept, unless there are no words. `*` stands for the words that report a failure.
    Log { namespace: String, pod: String, container: String, is_previous: bool, words: Vec<String> },
    /// Whether the API server accepts an empty patch as a dry run. If so, the answer is [`Answer::Accepted`].
    Update { resource: String, namespace: String, name: String },
    /// What holds a terminating object. The answer is [`Answer::Holders`].
    Holders(ObjectId),
    /// What holds all terminating objects that the command covers. The answer is [`Answer::Holders`].
    Terminating,
    /// The objects that name this one as an owner. The answer is [`Answer::Dependents`].
    Dependents(ObjectId),
    /// The state of an object's owners. The answer is [`Answer::Owners`].
    Owners(ObjectId),
    /// What a deletion destroys. The answer is [`Answer::Losses`].
    Losses(Deletion),
    /// Whether the user may send a request. A subresource follows its resource after a slash, and an empty name means
    /// all. The answer is [`Answer::Allowed`].
    Allowed { verb: String, resource: String, namespace: String, name: String },
    /// What the garbage collector deletes once these objects are gone. The answer is [`Answer::Collected`].
    Collected(Vec<ObjectId>),
    /// What is left in this namespace, which does not exist. The answer is [`Answer::Leftovers`].
    Leftovers(String),
    /// The Deployments, StatefulSets and DaemonSets that were deleted. The answer is [`Answer::Objects`]. Each was
    /// deleted within the `deletionGracePeriodSeconds` before its `deletionTimestamp`, because most times are estimates.
    /// This question is never open; see [`crate::Facts::seeks_workloads_since_s`].
    DeletedWorkloads,
}

/// The answer to a [`Question`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Answer {
    /// Objects, each with `apiVersion` and `kind`.
    Objects(Vec<Value>),
    /// Lines of a log, the oldest first.
    Lines(Vec<String>),
    /// The dry run has succeeded.
    Accepted,
    /// See [`Holders`].
    Holders(Holders),
    /// Each dependent, and whether it is terminating.
    Dependents(Vec<(ObjectId, bool)>),
    /// See [`Owners`].
    Owners(Owners),
    /// The object does not exist.
    Absent,
    /// The HTTP status and the message of a request that has failed. The status is 0 if there was no response.
    Failed(u16, String),
    /// See [`Losses`].
    Losses(Losses),
    /// What the authorizers of the API server say.
    Allowed(bool),
    /// See [`Collected`].
    Collected(Collected),
    /// See [`Leftovers`].
    Leftovers(Leftovers),
}

/// What holds terminating objects, as far as the metadata of objects shows.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Holders {
    /// The number of terminating objects, for [`Question::Terminating`].
    pub terminating: usize,
    /// The objects at the ends of the chains.
    pub groups: Vec<Group>,
    /// The resources that the user may not list.
    pub forbidden: Vec<String>,
    /// The error for each API version that is not available, and for each resource whose list has failed.
    pub broken: BTreeMap<String, String>,
    /// How long ago one of the objects has gone, if that is known.
    pub last_gone_seconds: Option<u64>,
    /// Whether every list has succeeded. Only then does an object that was not found not exist.
    pub is_complete: bool,
}

/// Objects that still exist for the same reason.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Group {
    /// The reason.
    pub reason: Reason,
    /// The objects, or examples of them.
    pub objects: Vec<ObjectId>,
    /// The number of objects.
    pub count: usize,
    /// The object that the first object holds, the object that this one holds, and so on.
    pub holds: Vec<ObjectId>,
    /// An owner whose foreground deletion waits for an object, by that object's UID. It covers these owners too.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub waiting_owners: BTreeMap<String, ObjectId>,
}

impl Group {
    /// A group that names all its objects.
    pub fn new(reason: Reason, objects: Vec<ObjectId>, holds: Vec<ObjectId>) -> Group {
        Group { reason, count: objects.len(), objects, holds, waiting_owners: BTreeMap::new() }
    }

    /// Some of the objects, as a group of their own.
    pub(crate) fn part(&self, objects: Vec<ObjectId>) -> Group {
        let holds = objects.first().map(|first| self.chain_of(&first.uid)).unwrap_or_default();
        let mut part = Group::new(self.reason.clone(), objects, holds);
        for mut object in &part.objects {
            while let Some(owner) = self.waiting_owners.get(&object.uid) {
                let known = part.waiting_owners.insert(object.uid.clone(), owner.clone());
                if known.is_some() {
                    break;
                }
                object = owner;
            }
        }
        part
    }

    /// Like `holds`, for any of the objects.
    pub(crate) fn chain_of(&self, uid: &str) -> Vec<ObjectId> {
        let mut chain: Vec<ObjectId> = Vec::new();
        let mut known = BTreeSet::new();
        let mut next = self.waiting_owners.get(uid);
        while let Some(owner) = next.filter(|owner| owner.uid != uid && !known.contains(owner)) {
            known.insert(owner);
            chain.push(owner.clone());
            next = self.waiting_owners.get(&owner.uid);
        }
        // What follows the owners of the first object, such as a namespace, waits for all objects.
        let mut below = self.objects.first();
        for above in &self.holds {
            let is_owner = below.and_then(|it| self.waiting_owners.get(&it.uid)) == Some(above);
            if !is_owner && !known.contains(above) {
                known.insert(above);
                chain.push(above.clone());
            }
            below = Some(above);
        }
        chain
    }

    /// The objects that are read: up to ten, and one of each kind that is not among them.
    pub(crate) fn sampled(&self) -> impl Iterator<Item = &ObjectId> {
        const SAMPLE_MAX: usize = 10;
        let mut objects: Vec<&ObjectId> = self.objects.iter().collect();
        objects.sort_unstable();
        let step = objects.len().div_ceil(SAMPLE_MAX).max(1);
        let mut sample: Vec<&ObjectId> = objects.iter().copied().step_by(step).collect();
        for object in objects {
            if !sample.iter().any(|it| it.is(object.group(), &object.kind)) {
                sample.push(object);
            }
        }
        sample.into_iter()
    }
}

/// A [`gc_explain::Cause`] that can be stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Reason {
    /// The objects use an object that has this finalizer.
    InUse(String),
    /// The objects have this finalizer.
    Finalizer(String),
    /// The controller of this finalizer of their parent has not deleted the objects yet.
    NotDeleted(String),
    /// The objects are pods without finalizers, or pods that wait for a claim that they use.
    Containers,
    /// The objects are about to go.
    Nothing,
}

impl From<&gc_explain::Cause> for Reason {
    fn from(cause: &gc_explain::Cause) -> Reason {
        use gc_explain::Cause;
        match cause {
            Cause::InUse(finalizer) => Reason::InUse((*finalizer).into()),
            Cause::Finalizer(finalizer) => Reason::Finalizer(finalizer.clone()),
            Cause::NotDeleted(finalizer) => Reason::NotDeleted((*finalizer).into()),
            Cause::Containers => Reason::Containers,
            Cause::Nothing => Reason::Nothing,
        }
    }
}

/// The owners of an object that is not terminating, as the garbage collector sees them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Owners {
    /// Each owner, its class, and its state in words.
    pub owners: Vec<(ObjectId, OwnerClass, String)>,
    /// Whether the garbage collector should delete the object.
    pub is_garbage: bool,
    /// What deletes the object if it has no owners, such as "somebody deletes it".
    pub stays_until: String,
    /// The owners whose kind is not served, each with the owner that the reference may have meant.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unserved: Vec<(ObjectId, Option<ObjectId>)>,
}

/// A [`gc_core::Class`] that can be stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum OwnerClass {
    /// The owner exists, and keeps its dependents.
    Solid,
    /// The owner is in foreground deletion.
    Waiting,
    /// The owner is being deleted, and its dependents stay.
    Orphaning,
    /// The owner does not exist.
    Gone,
    /// The owner cannot be looked up.
    Unknown,
}

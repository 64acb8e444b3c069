//! What was read from the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, Error, Target};
use gc_graph::group_of;
use gc_volumes::{DiskLoss, Volume};
use serde_json::Value;

use crate::key::{Key, Kind};
use crate::saved::archive::ByKind;

/// Why a request has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestError {
    pub(crate) code: u16,
    pub(crate) message: String,
}

impl RequestError {
    /// The server has answered with this HTTP status.
    pub fn status(code: u16, message: String) -> RequestError {
        RequestError { code, message }
    }

    /// There is no answer. The server may have carried out the request.
    pub fn unanswered(message: String) -> RequestError {
        RequestError { code: 0, message }
    }

    /// Whether the same request may succeed later.
    pub(crate) fn is_temporary(&self) -> bool {
        // Admission refuses objects with these words until a controller has caught up.
        let waits_for_controller = ["status unknown for quota", "error looking up service account"];
        let is_in_deletion = ["because it is being terminated", "definition is terminating"];
        let says = |words: [&str; 2]| words.iter().any(|it| self.message.contains(it));
        matches!(self.code, 0 | 404 | 408 | 409 | 429 | 500..)
            || says(waits_for_controller)
            || says(is_in_deletion)
    }
}

impl From<Error> for RequestError {
    fn from(error: Error) -> RequestError {
        match error {
            Error::Status(status) if status.message.is_empty() => {
                RequestError::status(status.code, status.to_string())
            }
            Error::Status(status) => RequestError::status(status.code, status.message),
            // The request was not sent, and never will be.
            Error::Invalid { cause, .. } => RequestError::status(400, cause),
            other => RequestError::unanswered(other.to_string()),
        }
    }
}

/// What is known about a name.
#[derive(Clone, Copy)]
pub(crate) enum Seen<'a> {
    Present(&'a Value),
    Absent,
    /// The server has no such kind.
    Unserved,
    Unknown(&'a RequestError),
}

/// What has become of the request that gives a custom resource its saved status.
pub(crate) enum StatusWrite {
    /// This run has created the object, and the request is next.
    Due,
    /// The object has disks, and has just got its status, or needs none. The next step fills in the time.
    Recent(Option<Duration>),
    Done,
    /// The user lacks the permission. `has_live_claims` says whether claims in the cluster have the object's label.
    Forbidden {
        has_live_claims: bool,
    },
    /// With the server's message.
    Refused(String),
}

/// A claim that was in the cluster at the time of the plan, and was not terminating.
pub(crate) struct ListedClaim {
    pub(crate) claim: Value,
    /// Null if it has none, or that cannot be read.
    pub(crate) volume: Value,
}

pub(crate) struct Live {
    /// The time between the plan and the latest step.
    pub(crate) elapsed: Duration,
    /// The claims in the namespaces of applications, if they were listed.
    pub(crate) claims: Option<BTreeMap<Key, ListedClaim>>,
    /// The StatefulSets, Deployments and pods in these namespaces. `None` if they cannot be listed.
    pub(crate) workloads: Option<Vec<Value>>,
    /// The names of the volumes on which a safe point depends, or is about to.
    pub(crate) guarded_volumes: BTreeSet<String>,
    /// The UIDs of the volumes that this run has last seen with the policy Retain.
    pub(crate) seen_retained: BTreeSet<String>,
    /// Those of the guarded volumes whose safe point was seen ready in time.
    pub(crate) copied_volumes: BTreeSet<String>,
    /// Each volume as this run has last seen it.
    pub(crate) last_volumes: BTreeMap<Key, Value>,
    /// What a volume has shown of a late Retain, by its UID. Of a person's patch, it shows nothing once it is reserved.
    pub(crate) late_retains: BTreeMap<String, DiskLoss>,
    /// The volumes whose driver has destroyed the disk. They count as absent, so that no claim gets them.
    pub(crate) lost_disks: BTreeMap<Key, DiskLoss>,
    /// What the driver reports for each snapshot that was not ready at the last read of the storage.
    pub(crate) snapshot_errors: BTreeMap<Key, String>,
    /// The objects whose write the server has refused for good.
    pub(crate) refused: BTreeMap<Key, RequestError>,
    /// The objects that this run has created.
    pub(crate) created: BTreeSet<Key>,
    pub(crate) status_writes: BTreeMap<Key, StatusWrite>,
    /// The resources of each kind, the preferred version first.
    resources: ByKind<Vec<Arc<ApiResource>>>,
    /// The API groups whose discovery has failed.
    unavailable: BTreeMap<String, RequestError>,
    pub(crate) reads: BTreeMap<Key, Result<Option<Value>, RequestError>>,
}

impl Live {
    pub(crate) fn new() -> Live {
        Live {
            elapsed: Duration::ZERO,
            claims: None,
            workloads: None,
            guarded_volumes: BTreeSet::new(),
            seen_retained: BTreeSet::new(),
            copied_volumes: BTreeSet::new(),
            last_volumes: BTreeMap::new(),
            late_retains: BTreeMap::new(),
            lost_disks: BTreeMap::new(),
            snapshot_errors: BTreeMap::new(),
            refused: BTreeMap::new(),
            created: BTreeSet::new(),
            status_writes: BTreeMap::new(),
            resources: ByKind::new(),
            unavailable: BTreeMap::new(),
            reads: BTreeMap::new(),
        }
    }

    pub(crate) fn set_resources(&mut self, resources: &[ApiResource], failed: &[(String, String)]) {
        self.resources = ByKind::new();
        let (preferred, others): (Vec<_>, Vec<_>) = resources.iter().partition(|it| it.preferred);
        for resource in preferred.into_iter().chain(others) {
            self.resources
                .or_insert((&resource.group, &resource.kind), Vec::new())
                .push(resource.clone().into());
        }
        let unavailable = failed.iter().map(|(version, cause)| {
            let message = format!("the API {version} is not available: {cause}");
            (group_of(version).to_owned(), RequestError::status(503, message))
        });
        self.unavailable = unavailable.collect();
    }

    /// The resource for `kind` in exactly this version.
    pub(crate) fn resource(&self, kind: Kind<'_>, api_version: &str) -> Option<&Arc<ApiResource>> {
        let version = api_version.rsplit('/').next().unwrap_or_default();
        self.resources.get(kind)?.iter().find(|it| it.version == version)
    }

    /// Where an object is, in `api_version` if the server has it.
    pub(crate) fn target(&self, key: &Key, api_version: &str) -> Option<Target> {
        let resource =
            self.resource(key.kind(), api_version).or_else(|| self.resources.get(key.kind())?.first())?;
        Some(Target {
            resource: Arc::clone(resource),
            namespace: key.namespace.clone(),
            name: key.name.clone(),
        })
    }

    /// Remembers what a later read of this volume may no longer show.
    pub(crate) fn remember_volume(&mut self, key: &Key, object: &Value) {
        let volume = Volume::new(object);
        if volume.policy.destroys_data() {
            self.seen_retained.remove(volume.uid);
        } else {
            self.seen_retained.insert(volume.uid.into());
        }
        if volume.was_retained_late() {
            self.late_retains.extend(volume.possible_loss().map(|loss| (volume.uid.to_owned(), loss)));
        }
        self.last_volumes.insert(key.clone(), object.clone());
    }

    /// Whether the object's operator may still be making its first writes.
    pub(crate) fn is_settling(&self, key: &Key) -> bool {
        matches!(self.status_writes.get(key), Some(StatusWrite::Recent(_)))
    }

    pub(crate) fn needs_read(&self, key: &Key) -> bool {
        !self.reads.contains_key(key) && self.resources.get(key.kind()).is_some()
    }

    pub(crate) fn get(&self, key: &Key) -> Seen<'_> {
        match self.reads.get(key) {
            _ if self.resources.get(key.kind()).is_none() => {
                self.unavailable.get(&key.group).map_or(Seen::Unserved, Seen::Unknown)
            }
            _ if self.lost_disks.contains_key(key) => Seen::Absent,
            Some(Ok(Some(object))) => Seen::Present(object),
            Some(Ok(None)) | None => Seen::Absent,
            Some(Err(error)) => Seen::Unknown(error),
        }
    }

    pub(crate) fn object(&self, key: &Key) -> Option<&Value> {
        if let Seen::Present(object) = self.get(key) { Some(object) } else { None }
    }

    pub(crate) fn objects(&self) -> impl Iterator<Item = (&Key, &Value)> {
        self.reads.iter().filter_map(|(key, read)| Some((key, read.as_ref().ok()?.as_ref()?)))
    }
}

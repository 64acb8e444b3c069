//! Finds out whether the controller that has to remove a finalizer is running.
#![allow(deprecated, reason = "one deprecated type contains the other")]

use jiff::Timestamp;
use serde_json::Value;

use super::{FoundBy, KnownFinalizer};

/// A controller counts as working on a terminating object if it has changed the object within this many seconds.
const RECENT_S: i64 = 10 * 60;
/// A deletion is in progress if an object that blocked it was removed within this many seconds.
const PROGRESS_S: u64 = 2 * 60;
/// A Lease that was not renewed for this long counts as expired. Leases last only seconds; the margin allows
/// for clock skew.
const LEASE_EXPIRED_S: i64 = 5 * 60;

/// Whether a controller is running. Each variant has a human-readable explanation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Health {
    /// The controller has changed the object recently, after the deletion began.
    Working(String),
    /// The controller is running, but there is no evidence that it is working on this object.
    Running(String),
    /// The controller is not running.
    Stopped(String),
    /// The controller was not found. It may still be running under another name or outside the cluster.
    Missing(String),
    /// There is no conclusive evidence of whether the controller is running.
    Unknown(String),
}

/// Whether a deletion is likely to finish without intervention.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outlook {
    /// Some of the objects that block the deletion were removed within the last two minutes, or none are left.
    InProgress,
    /// The controller has changed the object within the last ten minutes, or a pod's grace period has not ended.
    Waiting,
    /// There is no evidence of whether a controller is working on the object. A long wait alone proves nothing.
    Unknown,
    /// A user has to act, for example because the controller is not running or a pod still uses a terminating claim.
    Stuck,
}

impl Outlook {
    /// The outlook of a whole deletion: the worst outlook among its causes. If no cause is stuck and a blocking object
    /// was removed recently (`last_gone_seconds` ago), the deletion counts as in progress instead.
    pub fn of_deletion(causes: impl Iterator<Item = Outlook>, last_gone_seconds: Option<u64>) -> Outlook {
        match causes.max() {
            Some(Outlook::Stuck) => Outlook::Stuck,
            Some(_) if last_gone_seconds.is_some_and(|seconds| seconds <= PROGRESS_S) => Outlook::InProgress,
            worst => worst.unwrap_or(Outlook::Unknown),
        }
    }
}

impl Health {
    /// The human-readable explanation.
    pub fn evidence(&self) -> &str {
        match self {
            Health::Working(evidence)
            | Health::Running(evidence)
            | Health::Stopped(evidence)
            | Health::Missing(evidence)
            | Health::Unknown(evidence) => evidence,
        }
    }

    /// The outlook for an object that waits for this controller.
    pub fn outlook(&self) -> Outlook {
        match self {
            Health::Working(_) => Outlook::Waiting,
            Health::Running(_) | Health::Missing(_) | Health::Unknown(_) => Outlook::Unknown,
            Health::Stopped(_) => Outlook::Stuck,
        }
    }
}

/// Who holds a controller's leader election Lease, and when the holder last renewed it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[deprecated = "gc_why::diagnose judges controllers, from more evidence"]
pub struct LeaseStatus {
    /// `NAMESPACE/NAME`.
    pub name: String,
    /// The identity of the holder. Empty if the last holder has released the Lease.
    pub holder: String,
    /// When the Lease was last renewed, in seconds since the Unix epoch.
    pub renewed_s: Option<i64>,
}

/// What is known about the controllers of a cluster.
#[derive(Clone, Debug, Default)]
#[deprecated = "gc_why::diagnose judges controllers, from more evidence"]
pub struct ControllerEvidence {
    /// The current time, in seconds since the Unix epoch.
    pub now_s: i64,
    /// All Leases in the cluster, or at least those that [`FoundBy::Leases`] names.
    pub leases: Vec<LeaseStatus>,
    /// All pods in the cluster, as `NAMESPACE/NAME`. `None` if they could not be listed.
    pub pods: Option<Vec<String>>,
}

impl ControllerEvidence {
    /// The health of the controller that has to remove a finalizer from an object.
    pub fn health(&self, finalizer: &str, object: &ObjectHistory) -> Health {
        let writer = object.writers.iter().find(|writer| writer.finalizers.iter().any(|it| it == finalizer));
        let last_write = writer.and_then(|writer| {
            let writes = object.writers.iter().filter(|it| it.name == writer.name);
            writes.filter_map(|it| it.written_s).max()
        });
        if let (Some(writer), Some(written), Some(deleted)) = (writer, last_write, object.deleted_s)
            && deleted < written
            && self.now_s - written < RECENT_S
        {
            let ago = age(self.now_s - written);
            return Health::Working(format!("{} changed the object {ago} ago", writer.name));
        }
        match KnownFinalizer::find(finalizer).map(|known| known.found_by) {
            Some(FoundBy::ApiServer) => Health::Running("the API server answers".into()),
            Some(FoundBy::Leases(names)) => self.holder(names),
            Some(FoundBy::Pods(words)) => self.pod(words),
            Some(FoundBy::Nothing) | None => Health::Unknown(match writer {
                Some(writer) => format!("{} has added the finalizer", writer.name),
                None => "nothing shows who has added the finalizer".into(),
            }),
        }
    }

    fn holder(&self, names: &str) -> Health {
        let belongs = |lease: &&LeaseStatus| names.split(',').any(|name| name == lease.name);
        let found: Vec<Health> = self.leases.iter().filter(belongs).map(|it| self.holder_of(it)).collect();
        let is_running = |it: &Health| matches!(it, Health::Running(_));
        // If only some of the Leases are held, the health is unknown, because the holder may not run this controller.
        // For example, kube-controller-manager still holds its Lease after gc-daemon has replaced its garbage
        // collector.
        if found.iter().any(is_running) && !found.iter().all(is_running) {
            let evidence: Vec<&str> = found.iter().map(Health::evidence).collect();
            return Health::Unknown(evidence.join(", but "));
        }
        let missing = || Health::Unknown(format!("no Lease {} was found", names.replace(',', " or ")));
        self.newest(belongs).map_or_else(missing, |lease| self.holder_of(lease))
    }

    fn pod(&self, words: &str) -> Health {
        let belongs = |name: &str| {
            let name = name.rsplit('/').next().unwrap_or_default();
            words.split(',').any(|word| format!("-{name}-").contains(&format!("-{word}-")))
        };
        let lease = self.newest(|lease| belongs(&lease.name)).map(|lease| self.holder_of(lease));
        if let Some(pod) = self.pods.iter().flatten().find(|pod| belongs(pod)) {
            return match lease {
                // A pod that does not renew its Lease may be in a crash loop, so the pod alone does not show that the
                // controller is running.
                Some(Health::Stopped(evidence)) => {
                    Health::Unknown(format!("there is a pod {pod}, but {evidence}"))
                }
                _ => Health::Running(format!("there is a pod {pod}")),
            };
        }
        // Without a pod, the Lease decides: an uninstalled controller leaves an expired Lease, and a controller outside
        // the cluster keeps renewing its Lease.
        match lease {
            Some(Health::Stopped(evidence)) if self.pods.is_some() => {
                Health::Stopped(format!("it has no pod, and {evidence}"))
            }
            Some(Health::Running(evidence)) => Health::Running(evidence),
            _ if self.pods.is_none() => Health::Unknown("the pods cannot be listed".into()),
            _ => Health::Missing(format!("no pod or Lease has {} in its name", words.replace(',', " or "))),
        }
    }

    /// The most recently renewed Lease for which `belongs` is true. Leases that are held take precedence. Otherwise,
    /// anybody could make a controller seem dead by creating a Lease with the same name in another namespace.
    fn newest(&self, belongs: impl Fn(&&LeaseStatus) -> bool) -> Option<&LeaseStatus> {
        let is_held = |lease: &LeaseStatus| matches!(self.holder_of(lease), Health::Running(_));
        self.leases.iter().filter(belongs).max_by_key(|lease| (is_held(lease), lease.renewed_s))
    }

    fn holder_of(&self, lease: &LeaseStatus) -> Health {
        let LeaseStatus { name, holder, .. } = lease;
        if holder.is_empty() {
            return Health::Stopped(format!("nobody holds the Lease {name}"));
        }
        match lease.renewed_s.map(|renewed_s| self.now_s - renewed_s) {
            Some(age_s) if age_s < LEASE_EXPIRED_S => {
                Health::Running(format!("{holder} holds the Lease {name}"))
            }
            Some(age_s) => Health::Stopped(format!("the Lease {name} was last renewed {} ago", age(age_s))),
            None => Health::Unknown(format!("the Lease {name} has no renewal time")),
        }
    }
}

/// What an object's metadata says about its deletion and about who has changed it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObjectHistory {
    /// When the object was created, in seconds since the Unix epoch.
    pub created_s: Option<i64>,
    /// When the object's deletion began, in seconds since the Unix epoch.
    pub deleted_s: Option<i64>,
    /// When the deletion's grace period ends (`metadata.deletionTimestamp`), in seconds since the Unix epoch.
    pub grace_ends_s: Option<i64>,
    /// The clients that have changed the object, from `metadata.managedFields`.
    pub writers: Vec<FieldManager>,
    /// The messages of status conditions that have changed since the deletion began, and the detach error of a
    /// VolumeAttachment.
    pub messages: Vec<String>,
}

/// An entry of `metadata.managedFields`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldManager {
    /// The name of the field manager, which the client chooses.
    pub name: String,
    /// When the manager last changed its fields, in seconds since the Unix epoch.
    pub written_s: Option<i64>,
    /// The finalizers that this manager has added.
    pub finalizers: Vec<String>,
}

impl ObjectHistory {
    /// Reads the history from the object's full JSON. Fields that are missing or invalid are ignored.
    pub fn new(object: &Value) -> ObjectHistory {
        let metadata = object.get("metadata").unwrap_or(&Value::Null);
        let grace = metadata["deletionGracePeriodSeconds"].as_i64().unwrap_or(0);
        let grace_ends_s = seconds(&metadata["deletionTimestamp"]);
        let deleted_s = grace_ends_s.map(|end| end.saturating_sub(grace));
        let writers = metadata["managedFields"].as_array().into_iter().flatten().map(|entry| {
            let finalizers = entry.pointer("/fieldsV1/f:metadata/f:finalizers").and_then(Value::as_object);
            let names =
                finalizers.into_iter().flat_map(|it| it.keys()).filter_map(|key| key.strip_prefix("v:"));
            FieldManager {
                name: entry["manager"].as_str().unwrap_or_default().into(),
                written_s: seconds(&entry["time"]),
                finalizers: names.filter_map(|name| serde_json::from_str(name).ok()).collect(),
            }
        });
        ObjectHistory {
            created_s: seconds(&metadata["creationTimestamp"]),
            deleted_s,
            grace_ends_s,
            writers: writers.collect(),
            messages: messages(object, deleted_s),
        }
    }
}

fn messages(object: &Value, deleted_s: Option<i64>) -> Vec<String> {
    let conditions = object.pointer("/status/conditions").and_then(Value::as_array);
    let is_new = |it: &&Value| deleted_s.is_some() && deleted_s <= seconds(&it["lastTransitionTime"]);
    let new = conditions.into_iter().flatten().filter(is_new);
    let messages = new.filter_map(|it| Some((it["type"].as_str()?, it["message"].as_str()?)));
    let detach_error = object.pointer("/status/detachError/message").and_then(Value::as_str);
    let all = messages.chain(detach_error.map(|message| ("detachError", message)));
    all.filter(|(_, message)| !message.is_empty())
        .map(|(kind, message)| format!("{kind}: {message}"))
        .collect()
}

fn seconds(time: &Value) -> Option<i64> {
    time.as_str()?.parse::<Timestamp>().ok().map(Timestamp::as_second)
}

/// A duration as kubectl prints it: `45s`, `2m30s`, `3h`, `5d`.
pub fn age(seconds: i64) -> String {
    let seconds = seconds.max(0);
    let (minutes, hours, days) = (seconds / 60, seconds / 3_600, seconds / 86_400);
    let with = |large: i64, unit, small: i64, small_unit| match small {
        0 => format!("{large}{unit}"),
        _ => format!("{large}{unit}{small}{small_unit}"),
    };
    match (minutes, hours, days) {
        (..2, ..) => format!("{seconds}s"),
        (..10, ..) => with(minutes, "m", seconds % 60, "s"),
        (..180, ..) => format!("{minutes}m"),
        (_, ..8, _) => with(hours, "h", minutes % 60, "m"),
        (_, ..48, _) => format!("{hours}h"),
        (_, _, ..8) => with(days, "d", hours % 24, "h"),
        (_, _, ..730) => format!("{days}d"),
        _ => with(days / 365, "y", days % 365, "d"),
    }
}

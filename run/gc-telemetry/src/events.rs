//! Posts Kubernetes Events about objects. Users see them in `kubectl describe`.
//!
//! Recording never blocks. If the API server is slow, or there are too many events, events are dropped and counted.
//!
//! client-go counts repeats by patching the original event. This recorder instead drops repeats within a window of ten
//! minutes, so the `count` of an event is always 1.

use std::hash::BuildHasher;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, bounded, select_biased};
use gc_api::shorten;
use gc_client::{Error, Writer};
use gc_graph::{Coordinate, InvalidOwnerReference, Uid};
use gc_threads::ThreadError;
use hashbrown::HashMap;
use jiff::Timestamp;
use prometheus_client::metrics::counter::Counter;
use serde_json::{Value, json};

use crate::metrics::Metrics;
use crate::text::is_dns_subdomain;

/// The source of the garbage collector's events, as in kube-controller-manager.
const COMPONENT: &str = "garbage-collector-controller";
/// The maximum number of events that wait to be posted, as in client-go.
const QUEUE_MAX: usize = 1_000;
/// The window for deduplication and rate limiting, which starts at an object's first event. Within it, identical events
/// on the object are dropped, and at most [`PER_OBJECT_MAX`] different ones are posted.
const WINDOW: Duration = Duration::from_secs(600);
/// The maximum number of different events on one object within [`WINDOW`], as in client-go.
const PER_OBJECT_MAX: usize = 25;
/// The maximum number of objects whose recent events are remembered for deduplication, as in client-go. At the limit,
/// the oldest entry is evicted. If events on new objects were dropped instead, one tenant could suppress the events of
/// all others.
const OBJECTS_MAX: usize = 4_096;
/// The delays before the first and the second retry, if posting an event fails with a temporary error.
const RETRY_AFTER: [Duration; 2] = [Duration::from_secs(2), Duration::from_secs(10)];
/// Messages are truncated to this size, the limit of `events.k8s.io/v1`. A message may quote metadata of any length,
/// such as the UID in an owner reference.
const MESSAGE_BYTES_MAX: usize = 1_024;

/// Posts events in a thread named `events`. Dropping the recorder stops the thread, and discards queued events.
#[derive(Debug)]
pub struct Recorder {
    queue: Sender<Note>,
    /// Counts the events that were dropped because of a limit or an error. Duplicates are not counted.
    dropped: Counter,
    /// The thread, and a sender that is dropped to stop it.
    thread: Option<(JoinHandle<()>, Sender<()>)>,
}

/// A queued event. It gets its timestamp when it is posted.
#[derive(Debug)]
struct Note {
    /// The controller that reports the event.
    component: &'static str,
    object: Coordinate,
    reason: &'static str,
    message: String,
}

impl Recorder {
    /// Starts the thread. Without a `writer`, as in a dry run, no events are posted.
    ///
    /// Dropping the recorder blocks until the request in flight has finished. To abort that request, call
    /// [`Client::shut_down`](gc_client::Client::shut_down) first.
    ///
    /// # Errors
    ///
    /// The thread cannot be started.
    pub fn start(writer: Option<Writer>, metrics: Arc<Metrics>) -> Result<Recorder, ThreadError> {
        Recorder::start_with(metrics.events_dropped.clone(), move |namespace, event| {
            let Some(writer) = writer.as_ref().filter(|it| it.namespaces().has_namespace(namespace)) else {
                return Ok(());
            };
            metrics.measure("POST", || writer.create_event(namespace, event))
        })
    }

    fn start_with(
        dropped: Counter,
        post: impl Fn(&str, &Value) -> Result<(), Error> + Send + 'static,
    ) -> Result<Recorder, ThreadError> {
        let (queue, notes) = bounded(QUEUE_MAX);
        let (stop, stopped) = bounded(0);
        let counter = dropped.clone();
        let thread = gc_threads::spawn("events", move || post_all(&notes, &stopped, &counter, post))?;
        Ok(Recorder { queue, dropped, thread: Some((thread, stop)) })
    }

    /// Records the warning `OwnerRefInvalidNamespace` on a dependent whose owner is in another namespace.
    pub fn invalid_owner_reference(&self, invalid: &InvalidOwnerReference) {
        let object = &invalid.dependent;
        // An owner reference implicitly uses the namespace of the dependent.
        let owner = invalid.reference.coordinate_in(&object.namespace);
        let message = format!(
            "ownerRef [{}/{}, namespace: {}, name: {}, uid: {}] does not exist in namespace {:?}",
            owner.api_version, owner.kind, owner.namespace, owner.name, owner.uid, object.namespace
        );
        self.warning(COMPONENT, object.clone(), "OwnerRefInvalidNamespace", &message);
    }

    /// Records the warning `OrphaningWaits` on an owner that keeps the finalizer `orphan`, because `kinds` cannot be
    /// listed and may contain its dependents.
    pub fn orphaning_waits(&self, owner: Coordinate, kinds: &[String]) {
        let message = format!(
            "the finalizer orphan stays until the objects of these kinds are known, or --orphan-wait-limit is over, \
             because some may have this owner: {}",
            kinds.join(", ")
        );
        self.warning(COMPONENT, owner, "OrphaningWaits", &message);
    }

    /// Records the warning `MalformedObject` on an object that cannot be read completely.
    pub fn malformed(&self, object: Coordinate, why: &str) {
        let message = format!(
            "The garbage collector cannot read this object in full: {why}. It never deletes or changes it, and the \
             object's owners wait for it. Correct the metadata or delete the object."
        );
        self.warning(COMPONENT, object, "MalformedObject", &message);
    }

    /// Records the warning `CascadeHeld` for a cascade that exceeds `--cascade-limit`. `object` is the owner, or
    /// the leader election Lease if the cascade has no single owner.
    pub fn cascade_held(&self, object: Coordinate, message: &str) {
        self.warning(COMPONENT, object, "CascadeHeld", message);
    }

    /// Records the warning `DeleteRefused` on garbage that the API server keeps refusing to delete. `kubectl gc why`
    /// reads it, also for users who cannot reach gc-daemon.
    pub fn delete_refused(&self, object: Coordinate, error: &str) {
        self.warning(COMPONENT, object, "DeleteRefused", error);
    }

    /// Records the warning `GarbageReturns` on garbage that is created again after each deletion.
    pub fn garbage_returns(&self, object: Coordinate, message: &str) {
        self.warning(COMPONENT, object, "GarbageReturns", message);
    }

    /// Records the warning `OrphaningFails` on an owner whose dependents cannot be released, or whose finalizer cannot
    /// be removed.
    pub fn orphaning_fails(&self, owner: Coordinate, error: &str) {
        self.warning(COMPONENT, owner, "OrphaningFails", error);
    }

    /// Records the warning `DeleteConflicts` on garbage that changes before each DELETE arrives. `kubectl gc why` reads
    /// it.
    pub fn delete_conflicts(&self, object: Coordinate, message: &str) {
        self.warning(COMPONENT, object, "DeleteConflicts", message);
    }

    /// Records a warning on an object. `component` is the name of the controller.
    pub fn warning(&self, component: &'static str, object: Coordinate, reason: &'static str, message: &str) {
        // Truncate the message before queuing it, because it may quote a megabyte of metadata.
        let message = shorten(message, MESSAGE_BYTES_MAX);
        // Drop the event if the channel is full, or disconnected during shutdown.
        if self.queue.try_send(Note { component, object, reason, message }).is_err() {
            self.dropped.inc();
        }
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        if let Some((thread, stop)) = self.thread.take() {
            drop(stop);
            // A panic in the thread was already logged.
            let _ = thread.join();
        }
    }
}

/// The body of the `events` thread: posts the queued events until `stopped` is disconnected.
fn post_all(
    notes: &Receiver<Note>,
    stopped: &Receiver<()>,
    dropped: &Counter,
    post: impl Fn(&str, &Value) -> Result<(), Error>,
) {
    let (mut recent, mut last_ns) = (Recent::default(), 0);
    let is_stopped_within = |delay| stopped.recv_timeout(delay) != Err(RecvTimeoutError::Timeout);
    while let Ok(note) = select_biased! { recv(stopped) -> _ => return, recv(notes) -> note => note } {
        match recent.admit(&note, Instant::now()) {
            Admission::Post => {
                let event = event(&note, Timestamp::now(), &mut last_ns);
                let posted = with_retries(|| post(event_namespace(&note.object), &event), is_stopped_within);
                let Err(error) = posted else { continue };
                let cause = match &error {
                    // Event names are unique, so an earlier try must have created this event, and only its response was
                    // lost.
                    Error::Status(status) if status.reason == "AlreadyExists" => continue,
                    Error::Status(status) => format!("the server answered {} {}", status.code, status.reason),
                    other => other.to_string(),
                };
                dropped.inc();
                // A tenant can cause this failure for many objects. The warning omits the object's name, so that the
                // lines are identical and the logger can suppress the repeats.
                log::warn!("an event {} was not posted: {cause}", note.reason);
                log::debug!("no event {} on {}: {error}", note.reason, note.object);
            }
            Admission::Repeat => {}
            Admission::TooMany => _ = dropped.inc(),
        }
    }
}

/// Calls `post`, and retries up to twice after temporary errors. `is_stopped_within` must sleep for the given delay,
/// and return true if the recorder is stopping.
fn with_retries(
    post: impl Fn() -> Result<(), Error>,
    is_stopped_within: impl Fn(Duration) -> bool,
) -> Result<(), Error> {
    for delay in RETRY_AFTER {
        match post() {
            Err(error) if is_temporary(&error) && !is_stopped_within(delay) => {}
            result => return result,
        }
    }
    post()
}

/// Whether the same request may succeed later.
fn is_temporary(error: &Error) -> bool {
    match error {
        // A 401 is worth a retry, because it makes the client renew its credentials.
        Error::Status(status) => matches!(status.code, 401 | 429) || status.code >= 500,
        Error::Transport { .. } | Error::Credentials { .. } => true,
        // `Decode` means that the server accepted the event, and only its response is unreadable.
        Error::Decode { .. } | Error::Invalid { .. } | Error::ShutDown => false,
    }
}

/// The recent events of each object, for deduplication and rate limiting; see [`WINDOW`].
#[derive(Default)]
struct Recent {
    objects: HashMap<Uid, Posted>,
}

struct Posted {
    since: Instant,
    /// A hash of the reason and message of each posted event. A collision is harmless: it only suppresses an event.
    messages: Vec<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Admission {
    Post,
    Repeat,
    TooMany,
}

impl Recent {
    fn admit(&mut self, note: &Note, now: Instant) -> Admission {
        let is_over = |posted: &Posted| now.saturating_duration_since(posted.since) >= WINDOW;
        if self.objects.get(&note.object.uid).is_some_and(is_over) {
            self.objects.remove(&note.object.uid);
        }
        if self.objects.len() >= OBJECTS_MAX && !self.objects.contains_key(&note.object.uid) {
            let oldest = self.objects.iter().min_by_key(|(_, posted)| posted.since);
            if let Some(oldest) = oldest.map(|(uid, _)| uid.clone()) {
                self.objects.remove(&oldest);
            }
        }
        let message = self.objects.hasher().hash_one((note.reason, &note.message));
        let posted = self.objects.entry(note.object.uid.clone());
        let posted = posted.or_insert_with(|| Posted { since: now, messages: Vec::new() });
        if posted.messages.contains(&message) {
            return Admission::Repeat;
        }
        if posted.messages.len() >= PER_OBJECT_MAX {
            return Admission::TooMany;
        }
        posted.messages.push(message);
        Admission::Post
    }
}

/// Events on cluster-scoped objects are in the namespace `default`, as in client-go.
fn event_namespace(object: &Coordinate) -> &str {
    if object.namespace.is_empty() { "default" } else { &object.namespace }
}

/// Builds a core `v1` Event. `last_ns` is the timestamp in the previous event's name. The new name gets a later
/// timestamp, so that names are unique even if the clock has not advanced.
fn event(note: &Note, now: Timestamp, last_ns: &mut i128) -> Value {
    *last_ns = now.as_nanosecond().max(*last_ns + 1);
    let Note { component, object, reason, message } = note;
    let time = format!("{now:.0}");
    let mut involved = json!(object);
    if let Some(fields) = involved.as_object_mut().filter(|_| object.namespace.is_empty()) {
        fields.remove("namespace");
    }
    json!({
        "apiVersion": "v1",
        "kind": "Event",
        "metadata": { "name": event_name(component, &object.name, *last_ns), "namespace": event_namespace(object) },
        "involvedObject": involved,
        "type": "Warning",
        "reason": reason,
        "message": message,
        "source": { "component": component },
        "reportingComponent": component,
        "reportingInstance": "",
        "firstTimestamp": time,
        "lastTimestamp": time,
        "count": 1,
    })
}

/// Returns the event name `<object>.<hex timestamp>`. Uses `component` instead of `object` if the name would be
/// invalid, for example for a cluster role with a colon in its name (kubernetes/kubernetes#127594).
fn event_name(component: &str, object: &str, nanoseconds: i128) -> String {
    let name = format!("{object}.{nanoseconds:x}");
    if is_dns_subdomain(&name) { name } else { format!("{component}.{nanoseconds:x}") }
}

#[cfg(test)]
mod tests;

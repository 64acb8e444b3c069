//! Handles watch requests. Each open watch tracks the resourceVersion up to which it has sent changes.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::Switches;
use super::list::parse_version;
use super::object;
use super::registry::Scope;
use super::render::{Form, WatchEvent};
use super::request::Request;
use super::select::Selector;
use super::status::ApiError;
use super::store::{Change, State, in_namespace};

/// The timeout of a watch without `timeoutSeconds`: the minimum that kube-apiserver would choose.
const DEFAULT_LIFE_S: i64 = 1800;
const BOOKMARK_INTERVAL: SignedDuration = SignedDuration::from_secs(60);
/// How long before the end of a watch its last bookmark is sent.
const BOOKMARK_BEFORE_END: SignedDuration = SignedDuration::from_secs(2);
/// The maximum number of events in one poll, so that a slow client does not get one huge response. The limit does not
/// apply to a watch's initial objects.
const EVENTS_PER_POLL: usize = 1_000;

/// The result of polling a watch.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WatchPoll {
    /// The new events.
    pub events: Vec<WatchEvent>,
    /// The new events, encoded according to the client's `Accept` header. Empty after `poll_watch_decoded`.
    pub bytes: Vec<u8>,
    /// Whether the watch has ended.
    pub ended: bool,
}

pub(crate) struct Watch {
    scope: Scope,
    selector: Selector,
    pub form: Form,
    /// The events that precede all changes: the objects that existed when the watch was opened and, with
    /// `sendInitialEvents`, a bookmark that marks their end.
    initial: Vec<WatchEvent>,
    /// Changes after this resourceVersion have not been sent yet.
    seen: u64,
    bookmarks: bool,
    next_bookmark: Timestamp,
    deadline: Timestamp,
    /// Whether the next event includes the column definitions of a Table.
    columns: bool,
    /// The error that the first poll returns as an `ERROR` event, unless `Switches::expired_watch_as_status` is set.
    pub initial_error: Option<ApiError>,
}

impl Watch {
    /// Opens a watch. Errors that kube-apiserver sends as an `ERROR` event are returned by the first poll.
    pub fn open(
        state: &State,
        scope: &Scope,
        request: &Request,
        form: Form,
        now: Timestamp,
    ) -> Result<Watch, ApiError> {
        let selector = Selector::parse(&scope.resource, request)?;
        let send_initial = request.query("sendInitialEvents").map(|v| v != "false" && v != "0");
        check_options(request, send_initial)?;
        let version = parse_version(&request.query("resourceVersion").unwrap_or_default())
            .map_err(|why| ApiError::status(500, "", &why, Value::Null))?;
        let bookmarks = request.query_flag("allowWatchBookmarks");
        let life_s: i64 = request.query("timeoutSeconds").and_then(|v| v.parse().ok()).unwrap_or(0);
        let life_s = if life_s <= 0 { DEFAULT_LIFE_S } else { life_s.min(86_400) };
        let deadline = now.saturating_add(SignedDuration::from_secs(life_s)).unwrap_or(now);
        let with_initial = send_initial.unwrap_or(version == 0);
        let mut watch = Watch {
            scope: scope.clone(),
            selector,
            form,
            initial: Vec::new(),
            seen: if version == 0 || with_initial { state.resource_version } else { version },
            bookmarks,
            next_bookmark: now,
            deadline,
            columns: true,
            initial_error: None,
        };
        watch.schedule_bookmark(now);
        if with_initial {
            if version > state.resource_version {
                return Err(ApiError::too_large_resource_version(version, state.resource_version));
            }
            let objects = state.list(&scope.resource, &scope.namespace);
            let objects = objects.into_iter().filter(|o| watch.selector.matches(o));
            watch.initial = objects.map(|object| WatchEvent { kind: "ADDED", object }).collect();
        }
        if send_initial == Some(true) && bookmarks {
            watch.initial.push(watch.bookmark(json!({"k8s.io/initial-events-end": "true"})));
        }
        watch.initial_error = watch.expired(state);
        Ok(watch)
    }

    /// Returns a 410 error if compaction has removed changes that this watch has not sent yet.
    fn expired(&self, state: &State) -> Option<ApiError> {
        let forgotten = state.stores.get(&self.scope.resource.store)?.compacted_to;
        (self.seen < forgotten)
            .then(|| ApiError::expired(&format!("too old resource version: {} ({forgotten})", self.seen)))
    }

    /// When this watch sends its next bookmark or times out.
    pub fn next_wake(&self) -> Timestamp {
        if self.bookmarks { self.next_bookmark.min(self.deadline) } else { self.deadline }
    }

    /// Returns the events since the last poll.
    pub fn poll(&mut self, state: &State, switches: &Switches, now: Timestamp) -> WatchPoll {
        let mut poll = WatchPoll::default();
        if let Some(error) = self.initial_error.take().or_else(|| self.expired(state)) {
            poll.events.push(WatchEvent { kind: "ERROR", object: Arc::new(error.status_object()) });
            poll.ended = true;
            return poll;
        }
        if self.deadline <= now && switches.drops_events_at_end {
            poll.ended = true;
            return poll;
        }
        let latest = switches.cache_at.unwrap_or(u64::MAX).min(state.resource_version);
        poll.events = std::mem::take(&mut self.initial);
        self.send_changes(state, latest, &mut poll);
        if self.bookmarks && now >= self.next_bookmark && now < self.deadline {
            // A bookmark promises that all changes up to `latest` were sent. So skip the bookmark if this poll has
            // reached `EVENTS_PER_POLL`, because changes may be left. Also skip it if the watch started at a
            // resourceVersion that the server has not reached yet.
            if poll.events.len() < EVENTS_PER_POLL && self.seen <= latest {
                self.seen = latest;
                poll.events.push(self.bookmark(Value::Null));
            }
            self.schedule_bookmark(now);
        }
        let served = state
            .find_qualified(&self.scope.resource.qualified())
            .is_some_and(|resource| resource.serves(&self.scope.version));
        poll.ended = now >= self.deadline || !served;
        poll
    }

    /// Adds the unsent changes up to the resourceVersion `latest` to `poll`. Stops early at `EVENTS_PER_POLL`.
    fn send_changes(&mut self, state: &State, latest: u64, poll: &mut WatchPoll) {
        let Some(store) = state.stores.get(&self.scope.resource.store) else { return };
        let start = store.events.partition_point(|c| c.resource_version <= self.seen);
        for change in store.events.range(start..) {
            if poll.events.len() >= EVENTS_PER_POLL || latest < change.resource_version {
                return;
            }
            self.seen = change.resource_version;
            poll.events.extend(self.event_for(change).map(|(kind, object)| WatchEvent { kind, object }));
        }
    }

    /// The event for a change. If the object no longer matches the selector, the event is `DELETED`.
    fn event_for(&self, change: &Change) -> Option<(&'static str, Arc<Value>)> {
        if !in_namespace(&change.key, &self.scope.namespace) {
            return None;
        }
        let before = change.before.as_ref().filter(|b| self.selector.matches(b));
        let after = !change.deleted && self.selector.matches(&change.object);
        match (before, after) {
            (None, true) => Some(("ADDED", change.object.clone())),
            (Some(_), true) => Some(("MODIFIED", change.object.clone())),
            (Some(_), false) if change.deleted => Some(("DELETED", change.object.clone())),
            (Some(before), false) => {
                let mut last = Value::clone(before);
                object::set_meta(&mut last, "resourceVersion", change.resource_version.to_string().into());
                Some(("DELETED", Arc::new(last)))
            }
            (None, false) => None,
        }
    }

    fn bookmark(&self, annotations: Value) -> WatchEvent {
        let resource = &self.scope.resource;
        let mut object = json!({
            "apiVersion": resource.stored_api_version(), "kind": resource.kind,
            "metadata": {"resourceVersion": self.seen.to_string()},
        });
        object::set_meta(&mut object, "annotations", annotations);
        WatchEvent { kind: "BOOKMARK", object: Arc::new(object) }
    }

    /// Encodes events in the form that the client accepts.
    pub fn encode(&mut self, events: &[WatchEvent], now: Timestamp) -> Vec<u8> {
        let encode =
            |event| self.form.watch_event(event, &self.scope, now, std::mem::take(&mut self.columns));
        events.iter().map(encode).collect::<Vec<_>>().concat()
    }

    fn schedule_bookmark(&mut self, now: Timestamp) {
        let regular = now.saturating_add(BOOKMARK_INTERVAL).unwrap_or(now);
        let last = self.deadline.saturating_sub(BOOKMARK_BEFORE_END).unwrap_or(self.deadline);
        self.next_bookmark = if last > now { regular.min(last) } else { regular };
    }
}

/// Checks that `sendInitialEvents` and `resourceVersionMatch` are consistent, like `validateWatchOptions` in
/// apimachinery.
fn check_options(request: &Request, send_initial: Option<bool>) -> Result<(), ApiError> {
    let expected = if send_initial.is_some() { "NotOlderThan" } else { "" };
    if request.query("resourceVersionMatch").unwrap_or_default() == expected {
        return Ok(());
    }
    let why = "sendInitialEvents requires resourceVersionMatch=NotOlderThan, and other watches forbid it";
    Err(ApiError::invalid("meta.k8s.io", "ListOptions", "", why))
}

//! Open watches. Each tracks the resourceVersion up to which it has sent changes.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::Switches;
use super::list::parse_version;
use super::object;
use super::registry::Scope;
use super::render::Form;
use super::request::Request;
use super::select::Selector;
use super::status::ApiError;
use super::store::{Change, State, in_namespace};

/// The timeout of a watch without `timeoutSeconds`: the minimum that kube-apiserver would choose.
const DEFAULT_LIFE_S: i64 = 1800;
/// How long before the end of a watch its last bookmark is sent.
const BOOKMARK_BEFORE_END: SignedDuration = SignedDuration::from_secs(2);
/// The maximum number of events in one poll, so that a slow client does not get one huge response. The limit does not
/// apply to a watch's initial objects.
const EVENTS_PER_POLL: usize = 1_000;

/// An event of a watch.
#[derive(Clone, Debug, PartialEq)]
pub struct WatchEvent {
    /// `ADDED`, `MODIFIED`, `DELETED`, `BOOKMARK` or `ERROR`.
    pub kind: &'static str,
    /// The full object, in its storage version. For `ERROR`, the `Status`.
    pub object: Arc<Value>,
}

/// The result of polling a watch.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WatchPoll {
    /// The new events.
    pub events: Vec<WatchEvent>,
    /// The new events, encoded according to the client's `Accept` header. A poll that skips encoding
    /// (`poll_watch_decoded`) leaves this empty, unless it returns an `ERROR` event.
    pub bytes: Vec<u8>,
    /// Whether the watch has ended.
    pub ended: bool,
}

pub(crate) struct Watch {
    scope: Scope,
    selector: Selector,
    form: Form,
    /// The objects that existed when the watch was opened. They are sent as `ADDED` events before any change.
    initial: VecDeque<Arc<Value>>,
    /// Whether the bookmark that follows the initial objects has yet to be sent.
    needs_end_bookmark: bool,
    /// Changes after this resourceVersion have not been sent yet.
    seen: u64,
    bookmarks: bool,
    bookmark_every: SignedDuration,
    next_bookmark: Timestamp,
    deadline: Timestamp,
    columns: bool,
    failed: Option<ApiError>,
    with_bytes: bool,
}

impl Watch {
    /// Opens a watch. Errors that kube-apiserver sends as an `ERROR` event are returned by the first poll.
    pub fn open(
        state: &State,
        scope: &Scope,
        request: &Request,
        form: Form,
        bookmark_every: Duration,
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
            initial: VecDeque::new(),
            needs_end_bookmark: send_initial == Some(true) && bookmarks,
            seen: if version == 0 || with_initial { state.resource_version } else { version },
            bookmarks,
            bookmark_every: SignedDuration::try_from(bookmark_every).unwrap_or(SignedDuration::MAX),
            next_bookmark: now,
            deadline,
            columns: true,
            failed: None,
            with_bytes: true,
        };
        watch.schedule_bookmark(now);
        if with_initial {
            if version > state.resource_version {
                return Err(ApiError::too_large_resource_version(version, state.resource_version));
            }
            let objects = state.list(&scope.resource, &scope.namespace);
            watch.initial = objects.into_iter().filter(|o| watch.selector.matches(o)).collect();
        }
        watch.failed = watch.expired(state);
        Ok(watch)
    }

    /// Returns a 410 error if changes that this watch has not sent yet were compacted.
    fn expired(&self, state: &State) -> Option<ApiError> {
        let forgotten = state.stores.get(&self.scope.resource.store)?.compacted_to;
        (self.seen < forgotten)
            .then(|| ApiError::expired(&format!("too old resource version: {} ({forgotten})", self.seen)))
    }

    /// The error that the first poll will return as an `ERROR` event. With `Switches::expired_watch_as_status`, the
    /// server returns this error as the HTTP status of the watch request instead.
    pub fn initial_error(&self) -> Option<ApiError> {
        self.failed.clone()
    }

    pub fn content_type(&self) -> &'static str {
        self.form.watch_content_type()
    }

    /// When this watch sends its next bookmark or times out.
    pub fn next_wake(&self) -> Timestamp {
        if self.bookmarks { self.next_bookmark.min(self.deadline) } else { self.deadline }
    }

    /// Returns the events since the last poll.
    pub fn poll(
        &mut self,
        state: &State,
        switches: &Switches,
        now: Timestamp,
        with_bytes: bool,
    ) -> WatchPoll {
        self.with_bytes = with_bytes;
        let mut poll = WatchPoll::default();
        if let Some(error) = self.failed.take().or_else(|| self.expired(state)) {
            poll.bytes = self.form.watch_error(&error);
            poll.events.push(WatchEvent { kind: "ERROR", object: Arc::new(error.status_object()) });
            poll.ended = true;
            return poll;
        }
        if self.deadline <= now && switches.drops_events_at_end {
            poll.ended = true;
            return poll;
        }
        let latest = switches.cache_at.unwrap_or(u64::MAX).min(state.resource_version);
        while let Some(object) = self.initial.pop_front() {
            self.emit(&mut poll, "ADDED", object, now);
        }
        if self.needs_end_bookmark {
            self.needs_end_bookmark = false;
            self.bookmark(&mut poll, json!({"k8s.io/initial-events-end": "true"}), now);
        }
        self.send_changes(state, latest, &mut poll, now);
        if self.bookmarks && now >= self.next_bookmark && now < self.deadline {
            // A bookmark promises that all changes up to `latest` were sent. So skip the bookmark if this poll has
            // reached `EVENTS_PER_POLL`, because changes may be left. Also skip it if the watch started at a
            // resourceVersion that the server has not reached yet.
            if poll.events.len() < EVENTS_PER_POLL && self.seen <= latest {
                self.seen = latest;
                self.bookmark(&mut poll, Value::Null, now);
            }
            self.schedule_bookmark(now);
        }
        let served = state
            .find_qualified(&self.scope.resource.qualified())
            .is_some_and(|resource| resource.serves(&self.scope.version));
        poll.ended = now >= self.deadline || !served;
        poll
    }

    /// Sends the changes up to the resourceVersion `latest`.
    fn send_changes(&mut self, state: &State, latest: u64, poll: &mut WatchPoll, now: Timestamp) {
        let Some(store) = state.stores.get(&self.scope.resource.store) else { return };
        let start = store.events.partition_point(|c| c.resource_version <= self.seen);
        for change in store.events.range(start..) {
            if poll.events.len() >= EVENTS_PER_POLL || latest < change.resource_version {
                return;
            }
            self.seen = change.resource_version;
            if let Some((kind, object)) = self.event_for(change) {
                self.emit(poll, kind, object, now);
            }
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

    fn bookmark(&mut self, poll: &mut WatchPoll, annotations: Value, now: Timestamp) {
        let resource = &self.scope.resource;
        let mut object = json!({
            "apiVersion": resource.stored_api_version(), "kind": resource.kind,
            "metadata": {"resourceVersion": self.seen.to_string()},
        });
        object::set_meta(&mut object, "annotations", annotations);
        self.emit(poll, "BOOKMARK", Arc::new(object), now);
    }

    fn emit(&mut self, poll: &mut WatchPoll, kind: &'static str, object: Arc<Value>, now: Timestamp) {
        if self.with_bytes {
            let bytes = self.form.watch_event(
                kind,
                &self.scope.resource,
                &self.scope.version,
                &object,
                now,
                std::mem::take(&mut self.columns),
            );
            poll.bytes.extend(bytes);
        }
        poll.events.push(WatchEvent { kind, object });
    }

    fn schedule_bookmark(&mut self, now: Timestamp) {
        let regular = now.saturating_add(self.bookmark_every).unwrap_or(now);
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

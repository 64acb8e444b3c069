//! Watches the whole objects of one resource. It never lists them: a list has no deleted object.

use std::io::{BufRead, BufReader, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use gc_api::is_built_in;
use gc_client::{ApiResource, Error, ListQuery, NamespaceFilter, watch_error};
use gc_threads::lock;
use gc_trash::{Cursor, Entry, Event, Gap, Selector, bucket};
use log::{Level, log};

use super::{PAUSE, TrashController, now_s};

pub(crate) const UNSERVED: &str = "the resource went away before its watch had caught up";
const EXPIRED: &str = "the API server no longer had the events, as after a restart or a downtime";
const NOT_BEGUN: &str = "its first watch had not begun";
const RESTORED: &str = "the API server went back to an earlier state";

/// A watch gets a bookmark every minute. After this time without one, it starts again.
const SILENCE_MAX: Duration = Duration::from_secs(150);
/// The server also ends a watch that is too slow. One that has waited this long for its end has missed nothing.
const CAUGHT_UP_AFTER: Duration = Duration::from_millis(500);
/// The usual time until a new trash has its key and its watches.
const START_WITHIN_S: i64 = 30;
const BACK_OFF_MAX: Duration = Duration::from_secs(20);
/// After this many expired watches in a row, the next begins in the present.
const EXPIRIES_MAX: u32 = 3;
const WARN_AFTER_FAILURES: u32 = 10;
/// A list of one name is a cheap way to the present version.
const PROBE_NAME: &str = "gc-daemon-probe";

pub(crate) struct Watcher {
    trash: Arc<TrashController>,
    resource: ApiResource,
    name: String,
    cursor: Cursor,
    /// Whether a first watch begins with the oldest event that the server has.
    replays: bool,
    selector: Selector,
    /// The server's version when the watch was opened. Events up to it are from the past.
    opened_at: u64,
}

impl Watcher {
    pub(crate) fn new(
        trash: Arc<TrashController>,
        resource: ApiResource,
        cursor: Cursor,
        replays: bool,
    ) -> Watcher {
        Watcher {
            trash,
            name: resource.to_string(),
            resource,
            cursor,
            replays,
            selector: Selector::default(),
            opened_at: 0,
        }
    }

    /// Returns when the resource is no longer served, or the daemon stops.
    pub(crate) fn run(mut self) {
        while lock(&self.trash.key).is_none() && self.trash.pause(PAUSE) {}
        let (mut failures, mut expiries, mut pause, mut is_caught_up) = (0, 0, Duration::ZERO, false);
        while self.trash.pause(pause) {
            let (began, result) = (Instant::now(), self.watch());
            if result.is_ok() || SILENCE_MAX < began.elapsed() {
                (failures, expiries) = (0, 0);
            }
            if result.is_err() {
                failures += 1;
                self.trash.set_watching(&self.name, false);
            }
            pause = PAUSE.saturating_mul(2_u32.saturating_pow(failures)).min(BACK_OFF_MAX);
            match &result {
                // With a cursor that stays, the supervisor records the gap, or continues in another version.
                Err(Error::Status(status)) if status.code == 404 => {
                    return lock(&self.trash.pending)
                        .cursors
                        .retain(|name, _| !is_caught_up || *name != self.name);
                }
                Err(Error::Status(status)) if status.code == 410 => {
                    // A busy cache can move on faster than this follows.
                    expiries += 1;
                    let oldest = status.oldest_version().filter(|_| expiries <= EXPIRIES_MAX);
                    self.skip_to(oldest.unwrap_or(self.opened_at), EXPIRED);
                    pause = if expiries <= EXPIRIES_MAX { Duration::ZERO } else { pause };
                }
                Err(error) => {
                    let level = if failures == WARN_AFTER_FAILURES { Level::Warn } else { Level::Debug };
                    log!(level, "the trash cannot watch {}; will retry: {error}", self.name);
                }
                Ok(_) => {}
            }
            is_caught_up = matches!(result, Ok(true));
        }
    }

    /// A new trash claims to reach back to its start, but it may have waited for its key or its permissions since.
    fn begin_in_the_present(&mut self) {
        if self.cursor.time_s + START_WITHIN_S < now_s() {
            let gap = Gap::of_resource(&self.name, self.cursor.time_s, now_s(), NOT_BEGUN);
            lock(&self.trash.pending).gaps.push(gap);
        }
        self.cursor.time_s = now_s();
        self.skip_to(self.opened_at, "");
    }

    fn skip_to(&mut self, version: u64, reason: &str) {
        let mut pending = lock(&self.trash.pending);
        if 1 < self.cursor.version {
            pending.gaps.push(Gap::of_resource(&self.name, self.cursor.time_s, now_s(), reason));
        }
        (self.cursor.version, self.selector, pending.has_new_cursor) = (version, Selector::default(), true);
        pending.cursors.insert(self.name.clone(), self.cursor);
    }

    /// Another version can lack fields. A change of the definition ends the watch, so this is asked before each.
    fn use_stored_version(&mut self) -> Result<(), Error> {
        if is_built_in(&self.resource.group) {
            return Ok(());
        }
        let mut stored = self.trash.context.client.stored_versions(&self.resource.group)?;
        if let Some(version) = stored.remove(&self.resource.resource) {
            self.resource.version = version;
        }
        Ok(())
    }

    /// Reads one watch to its end. Returns whether it had caught up.
    fn watch(&mut self) -> Result<bool, Error> {
        self.use_stored_version()?;
        let (client, collection) = (self.trash.context.client.clone(), self.resource.path("", ""));
        let invalid = |cause: String| Error::Decode { request: format!("GET {collection}"), cause };
        let probe = ListQuery { name: PROBE_NAME, is_metadata_enough: true, ..ListQuery::default() };
        let namespace = if self.resource.namespaced { "default" } else { "" };
        let present = client.list_selected(&self.resource, ListQuery { namespace, ..probe }, &mut drop)?;
        self.opened_at = present.ok_or_else(|| invalid("its resourceVersion is not a number".into()))?;
        match self.cursor.version {
            0 if self.replays => self.skip_to(1, ""),
            0 => self.begin_in_the_present(),
            version if self.opened_at < version => self.skip_to(self.opened_at, RESTORED),
            _ => {}
        }
        let path =
            format!("{collection}?watch=1&allowWatchBookmarks=true&resourceVersion={}", self.cursor.version);
        let mut stream = BufReader::new(client.open_watch(&path, "application/json", SILENCE_MAX)?);
        self.trash.set_watching(&self.name, true);
        loop {
            // A new buffer each time, so that an idle watch holds no memory.
            let (mut line, began) = (Vec::new(), Instant::now());
            match stream.read_until(b'\n', &mut line) {
                Ok(0) if began.elapsed() < CAUGHT_UP_AFTER => return Ok(false),
                Ok(0) => {
                    self.cursor.time_s = now_s();
                    return Ok(true);
                }
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::TimedOut => return Ok(false),
                Err(error) => return Err(invalid(error.to_string())),
            }
            // `managedFields` can have invalid UTF-8. The watch would end at such an event again and again.
            let line = String::from_utf8_lossy(&line);
            // The message of a JSON error can quote the object.
            let event: Event<'_> =
                serde_json::from_str(&line).map_err(|_| invalid("an event is not valid".into()))?;
            if event.kind == "ERROR" {
                return Err(watch_error(event.object.get()));
            }
            self.record(&event).ok_or_else(|| invalid("an object has invalid metadata".into()))?;
        }
    }

    fn record(&mut self, event: &Event<'_>) -> Option<()> {
        let (head, now_s, trash) = (event.head().ok()?, now_s(), &self.trash);
        let version = head.resource_version.parse().ok()?;
        let is_present = self.opened_at < version || event.kind == "BOOKMARK";
        let after_s = if is_present { now_s } else { self.cursor.time_s };
        if self.resource.resource == "customresourcedefinitions" && event.kind != "BOOKMARK" {
            trash.definition_changed_s.store(now_s, Ordering::Relaxed);
        }
        let namespace = if self.name == "namespaces" { &head.name } else { &head.namespace };
        let is_kept = self.selector.keeps(&self.resource, event.kind, &head)
            && (namespace.is_empty()
                || !NamespaceFilter::matches(&trash.settings.scratch_namespaces, namespace));
        let entry = Entry { kind: event.kind, after_s, time_s: now_s, object: event.object };
        let line = is_kept.then(|| serde_json::to_vec(&entry)).transpose().ok()?;
        while is_kept && lock(&trash.pending).is_full() && trash.pause(PAUSE) {}
        let mut pending = lock(&trash.pending);
        if let Some(line) = line {
            pending.add(bucket(&self.resource, &head.namespace, &head.name), after_s, &line);
        }
        self.cursor = Cursor { version, time_s: after_s };
        pending.cursors.insert(self.name.clone(), self.cursor);
        Some(())
    }
}

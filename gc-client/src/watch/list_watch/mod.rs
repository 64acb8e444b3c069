//! The state machine of a reflector, without I/O or a clock.
//!
//! The caller executes each [`Call`] and reports what the server answered. [`Reflector`](crate::Reflector) is the
//! caller in production, and the simulation is the caller in tests.

use std::ops::ControlFlow;
use std::time::Duration;

use gc_api::escape_into;

use super::ReflectorOptions;
use super::random::Random;
use crate::api::list::{PAGES_MAX, can_continue, is_cache_behind, is_cache_initializing, page_path};
use crate::api::read::{ACCEPT_METADATA, ACCEPT_METADATA_LIST};
use crate::http::ACCEPT_JSON;
use crate::wire::fields::need_full_objects;
use crate::wire::{ListEnd, WireEvent};
use crate::{ApiResource, Error, MetaRef, WatchEvent};

/// The limit for the exponential back-off. It bounds how long a reflector takes to notice that its resource is served
/// again.
const BACKOFF_MAX: Duration = Duration::from_secs(30);

/// A longer `Retry-After` from the server is capped at this value, before jitter adds up to a quarter.
pub(super) const RETRY_AFTER_MAX: Duration = Duration::from_secs(60);

/// When an outage has ended, each reflector retries after a random delay below this value, so that they do not all
/// retry at once.
const RETURN_SPREAD: Duration = Duration::from_secs(2);

/// A watch that ends sooner than this without an event counts as a failure (client-go's `VeryShortWatchError`).
const WATCH_MIN: Duration = Duration::from_secs(1);

/// A watch counts as ending on time if its duration is this close to the requested `timeoutSeconds`.
const WATCH_END_TOLERANCE: Duration = Duration::from_secs(2);

/// A watch that stays open this long counts as successful and resets the back-off, even if it had no event.
const WATCH_STABLE: Duration = Duration::from_secs(10);

/// After this many watches have timed out or failed without a bookmark, the reflector assumes that the server sends
/// none. Any bookmark resets the count.
const WATCHES_WITHOUT_BOOKMARK_MAX: u32 = 2;

/// After this many failures in a row, `ListWatch::keeps_failing` returns true. A non-transient watch error then
/// triggers a relist, since the server may be unable to serve the watch's resourceVersion.
const FAILURES_BEFORE_LIST: u32 = 3;

/// After this many watches in a row have failed to open, each failure triggers a relist. A proxy may buffer the
/// response headers of an idle watch until its first event, in which case relisting is the only way to find new
/// objects.
const UNOPENED_WATCHES_MAX: u32 = 3;

/// After this many watches in a row have ended early without an event, each further one triggers a relist.
/// kube-apiserver ends a watch without an error if it cannot encode an event, and resuming from the same
/// resourceVersion would hit that event again.
const SHORT_WATCHES_MAX: u32 = 3;

/// The server-side timeout for each page of a cluster-wide list, if a tenant's objects may make that list slow. With
/// the default timeout, the list would delay the per-namespace lists for a minute (S11).
const SHORT_TIMEOUT: &str = "&timeout=10s";

/// Receives the events. `Break` ends the reflector.
pub type Sink<'s> = &'s mut dyn FnMut(WatchEvent<MetaRef<'_>>) -> ControlFlow<()>;

/// What the caller must do next: wait or send a request. The caller reports a failed request to [`ListWatch::failed`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Call {
    /// Back off for this duration.
    Wait(Duration),
    /// Read a page of a list. The caller passes each object to [`ListWatch::item`], and then the page's metadata to
    /// [`ListWatch::page`].
    List {
        /// The path with its query.
        path: String,
        /// The `Accept` header.
        accept: &'static str,
    },
    /// Open a watch. The caller calls [`ListWatch::opened`] after the response headers, [`ListWatch::event`] with each
    /// event, and [`ListWatch::ended`] or [`ListWatch::timed_out`] at the end.
    Watch {
        /// The path with its query.
        path: String,
        /// The `Accept` header.
        accept: &'static str,
        /// How long the server was asked to keep the watch open.
        timeout: Duration,
    },
}

/// Why the caller must close a watch early.
#[derive(Clone, Debug)]
pub enum Close {
    /// The sink returned `Break`.
    Stopped,
    /// The server was restored from a backup. The sink has been notified, and [`ListWatch::next_call`] returns the next
    /// request.
    VersionDecreased,
    /// The server has sent an error, which the caller passes to [`ListWatch::failed`].
    Failed(Error),
}

/// The kind of request that is in flight, or will be sent next.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Phase {
    /// Read a page of a list.
    List(Listing),
    /// A page has failed: check the server's resourceVersion before retrying the page. If the server was restored from
    /// a backup since the previous page, the list would mix objects from before and after the restore (S7).
    ProbeList(Listing),
    /// Watch from `ListWatch::resource_version`.
    Watch,
    /// Check the server's resourceVersion with a list of one object (a probe). This follows a watch that failed, did
    /// not end on time or had no event. If the server was restored from a backup, a resumed watch would receive nothing
    /// until the server has passed the watch's resourceVersion (S7).
    Probe,
}

/// The progress of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Listing {
    /// Empty before the first page.
    continue_token: String,
    pages: u32,
    /// Whether the list is requested without pagination. This is the fallback if `can_continue` rejects a continue
    /// token, or if the server's watch cache is behind etcd.
    is_unpaged: bool,
    /// The resourceVersion of the list; empty before the first page.
    resource_version: String,
}

/// What an open watch has received.
#[derive(Clone, Copy, Debug, Default)]
struct OpenWatch {
    saw_event: bool,
    saw_bookmark: bool,
}

/// The state of a reflector.
#[derive(Debug)]
pub struct ListWatch {
    /// The path of the resource.
    root: String,
    options: ReflectorOptions,
    random: Random,
    phase: Phase,
    /// The resourceVersion from which the next watch starts; empty before the first list is complete. A lower
    /// resourceVersion from the server reveals a restore from a backup.
    resource_version: String,
    watch: Option<OpenWatch>,
    /// The requested duration of the current watch.
    watch_timeout: Duration,
    /// Whether a watch has ended normally and the sink has not been notified yet.
    has_ended: bool,
    /// Whether to request full objects in JSON, because the server refuses the metadata formats or fields are
    /// requested.
    plain_accept: bool,
    /// The number of failures in a row.
    failures: u32,
    /// Whether a watch has failed with 410 (expired resourceVersion) since the last successful watch.
    has_expired: bool,
    /// The number of watches that timed out or failed without a bookmark. Any bookmark resets it.
    watches_without_bookmark: u32,
    /// The number of watches in a row that failed before their response headers.
    unopened_watches: u32,
    /// The number of watches in a row that ended early and without an event.
    short_watches: u32,
    wait: Option<Duration>,
    /// Whether the last request failed with a transport error, which may indicate an outage.
    is_unanswered: bool,
    /// Whether lists have [`SHORT_TIMEOUT`]. It is set if the server's watch cache has not loaded the resource, or by
    /// [`ListWatch::shorten_timeout`]. Any other failure, or an open watch, resets it.
    has_short_timeout: bool,
}

impl ListWatch {
    /// Creates the state machine. Its first request is a list.
    pub fn new(resource: &ApiResource, options: &ReflectorOptions) -> ListWatch {
        ListWatch::at(resource.path("", ""), options)
    }

    /// Like [`ListWatch::new`], for the path of a collection.
    pub(crate) fn at(root: String, options: &ReflectorOptions) -> ListWatch {
        ListWatch {
            random: Random::new(options.seed, &root),
            root,
            plain_accept: need_full_objects(options.fields.as_ref()),
            options: options.clone(),
            phase: Phase::List(Listing::default()),
            resource_version: String::new(),
            watch: None,
            watch_timeout: Duration::ZERO,
            has_ended: false,
            failures: 0,
            has_expired: false,
            watches_without_bookmark: 0,
            unopened_watches: 0,
            short_watches: 0,
            wait: None,
            is_unanswered: false,
            has_short_timeout: false,
        }
    }

    /// Returns what the caller must do next. The previous call must have ended.
    pub fn next_call(&mut self, sink: Sink<'_>) -> ControlFlow<(), Call> {
        self.watch = None;
        if std::mem::take(&mut self.has_ended) {
            sink(WatchEvent::Ended)?;
        }
        if let Some(wait) = self.wait.take() {
            return ControlFlow::Continue(Call::Wait(wait));
        }
        let timeout_s = self.random.within(&self.options.watch_timeout_s);
        self.watch_timeout = Duration::from_secs(timeout_s);
        let accept = |metadata_only| if self.plain_accept { ACCEPT_JSON } else { metadata_only };
        let path = match &self.phase {
            Phase::List(list) => {
                if list.continue_token.is_empty() {
                    sink(WatchEvent::ListStarted)?;
                }
                let limit = if list.is_unpaged { 0 } else { self.options.page_size };
                let timeout = if self.has_short_timeout { SHORT_TIMEOUT } else { "" };
                page_path(&self.root, limit, &list.continue_token) + timeout
            }
            Phase::ProbeList(_) => page_path(&self.root, 1, ""),
            Phase::Probe => {
                sink(WatchEvent::Probing)?;
                page_path(&self.root, 1, "")
            }
            Phase::Watch => {
                let query = format!("watch=true&allowWatchBookmarks=true&timeoutSeconds={timeout_s}");
                let mut path = format!("{}?{query}&resourceVersion=", self.root);
                escape_into(&mut path, &self.resource_version);
                let (accept, timeout) = (accept(ACCEPT_METADATA), self.watch_timeout);
                return ControlFlow::Continue(Call::Watch { path, accept, timeout });
            }
        };
        ControlFlow::Continue(Call::List { path, accept: accept(ACCEPT_METADATA_LIST) })
    }

    /// Passes an object of a list to the sink. Ignores the object if the list was sent only to read the server's
    /// resourceVersion.
    pub fn item(&self, meta: MetaRef<'_>, sink: Sink<'_>) -> ControlFlow<()> {
        if matches!(self.phase, Phase::List(_)) {
            sink(WatchEvent::Listed(meta))
        } else {
            ControlFlow::Continue(())
        }
    }

    /// Handles the metadata at the end of a [`Call::List`] response, and decides which request follows.
    pub fn page(&mut self, end: ListEnd, sink: Sink<'_>) -> ControlFlow<()> {
        self.is_unanswered = false;
        let ListEnd { resource_version, continue_token } = end;
        let Phase::List(Listing { pages, .. }) = self.phase else {
            return self.probed(resource_version, sink);
        };
        if continue_token.is_empty() {
            self.phase = Phase::Watch;
            self.resource_version.clone_from(&resource_version);
            return sink(WatchEvent::ListDone(resource_version));
        }
        if is_older(&resource_version, &self.resource_version) {
            // A lower resourceVersion means that the server was restored from a backup. Report the restore now: if the
            // next page fails, the server's resourceVersion may catch up before the relist and hide the restore.
            self.resource_version.clone_from(&resource_version);
            sink(WatchEvent::VersionDecreased(resource_version.clone()))?;
        }
        let pages = pages + 1;
        if PAGES_MAX <= pages {
            self.back_off(None);
            self.start_list();
            let request = format!("GET {}", self.root);
            let cause = "the list has too many pages; starting a new list".to_owned();
            return sink(WatchEvent::Failed(Error::Decode { request, cause }));
        }
        self.phase = Phase::List(if !can_continue(&continue_token) {
            self.back_off(None);
            Listing { pages, is_unpaged: true, ..Listing::default() }
        } else {
            Listing { continue_token, pages, is_unpaged: false, resource_version }
        });
        ControlFlow::Continue(())
    }

    fn probed(&mut self, resource_version: String, sink: Sink<'_>) -> ControlFlow<()> {
        if self.is_behind(&resource_version) {
            return self.version_decreased(resource_version, sink);
        }
        if let Phase::ProbeList(list) = std::mem::replace(&mut self.phase, Phase::Watch) {
            self.phase = Phase::List(list);
            return ControlFlow::Continue(());
        }
        let root = &self.root;
        if UNOPENED_WATCHES_MAX <= self.unopened_watches {
            log::warn!(
                "{root}: cannot be watched, so changes are found only by listing; check the permission to watch, and \
                 whether a proxy in front of the API server holds back responses"
            );
            self.start_list();
        } else if SHORT_WATCHES_MAX <= self.short_watches {
            log::warn!(
                "{root}: the server ends each watch at once, so it is listed again; check the server's log"
            );
            self.start_list();
        }
        sink(WatchEvent::Resumed)
    }

    /// Reports that the server was restored from a backup, and starts a relist. The restore must be reported now: by
    /// the time the relist is complete, the server's resourceVersion may have caught up, which would hide the restore
    /// (S7).
    fn version_decreased(&mut self, resource_version: String, sink: Sink<'_>) -> ControlFlow<()> {
        // Use the lower resourceVersion as the new baseline, so that the restore is reported only once.
        self.resource_version.clone_from(&resource_version);
        self.is_unanswered = false;
        self.start_list();
        sink(WatchEvent::VersionDecreased(resource_version))
    }

    /// Handles the response headers of a watch.
    pub fn opened(&mut self, sink: Sink<'_>) -> ControlFlow<()> {
        self.watch = Some(OpenWatch::default());
        self.unopened_watches = 0;
        self.has_short_timeout = false;
        sink(WatchEvent::Watching)
    }

    /// Handles an event of a watch.
    pub fn event(&mut self, event: WireEvent<'_>, sink: Sink<'_>) -> ControlFlow<Close> {
        let Some(watch) = &mut self.watch else { return ControlFlow::Continue(()) };
        watch.saw_event = true;
        let flow = match event {
            WireEvent::Added(meta) | WireEvent::Modified(meta) => {
                self.record_version(meta.resource_version);
                sink(WatchEvent::Applied(meta))
            }
            WireEvent::Deleted(meta) => {
                self.record_version(meta.resource_version);
                sink(WatchEvent::Deleted(meta))
            }
            WireEvent::Bookmark("") => ControlFlow::Continue(()),
            WireEvent::Bookmark(resource_version) => {
                watch.saw_bookmark = true;
                self.watches_without_bookmark = 0;
                if self.is_behind(resource_version) {
                    let flow = self.version_decreased(resource_version.to_owned(), sink);
                    flow.map_break(|()| Close::Stopped)?;
                    return ControlFlow::Break(Close::VersionDecreased);
                }
                self.record_version(resource_version);
                sink(WatchEvent::Bookmark(resource_version.to_owned()))
            }
            WireEvent::Error(status) => return ControlFlow::Break(Close::Failed(status.into())),
        };
        flow.map_break(|()| Close::Stopped)
    }

    /// Advances the resourceVersion from which the watch resumes, and resets the back-off.
    fn record_version(&mut self, resource_version: &str) {
        self.reset_failures();
        if !resource_version.is_empty() && !is_older(resource_version, &self.resource_version) {
            resource_version.clone_into(&mut self.resource_version);
        }
    }

    /// Handles the normal end of a watch.
    pub fn ended(&mut self, lasted: Duration) {
        self.has_ended = true;
        let saw_event = self.watch.is_some_and(|watch| watch.saw_event);
        self.plan_after_watch(saw_event, lasted);
    }

    /// Handles the idle or total timeout of a watch. This is not a failure: kube-apiserver sends no bookmarks for a
    /// resource that has not changed since the watch began. But the connection may be dead, so the next request asks
    /// the server for its current resourceVersion.
    pub fn timed_out(&mut self, lasted: Duration) {
        self.count_missing_bookmark();
        self.plan_after_watch(false, lasted);
    }

    fn count_missing_bookmark(&mut self) {
        if self.watch.is_some_and(|watch| !watch.saw_bookmark) {
            self.watches_without_bookmark = self.watches_without_bookmark.saturating_add(1);
        }
    }

    fn plan_after_watch(&mut self, saw_event: bool, lasted: Duration) {
        self.is_unanswered = false;
        if saw_event || lasted >= WATCH_STABLE {
            self.reset_failures();
        } else if lasted + WATCH_END_TOLERANCE < self.watch_timeout {
            self.short_watches = self.short_watches.saturating_add(1);
        }
        // Check the server's resourceVersion next, unless the watch had events and ended on time (S7). An early end can
        // be a graceful server shutdown, and a late end means that this process was suspended. In both cases the server
        // may have been restored since.
        let is_on_time = lasted.abs_diff(self.watch_timeout) <= WATCH_END_TOLERANCE;
        if !saw_event || !is_on_time {
            self.phase = Phase::Probe;
        }
        if !saw_event && lasted < WATCH_MIN {
            self.back_off(None);
        }
    }

    /// Handles the failure of the current request.
    pub fn failed(&mut self, error: &Error, lasted: Duration, sink: Sink<'_>) -> ControlFlow<()> {
        if !matches!(error, Error::Status(_)) {
            self.count_missing_bookmark();
        }
        // The first few 429s do not count towards a relist, which would add load to an overloaded server. Persistent
        // 429s do count: a broken watch cache rejects watches indefinitely, so only relists can pick up changes.
        let is_overloaded =
            matches!(error, Error::Status(status) if status.code == 429) && !self.keeps_failing();
        if self.phase == Phase::Watch && self.watch.is_none() && !is_overloaded {
            self.unopened_watches = self.unopened_watches.saturating_add(1);
        }
        self.has_short_timeout = is_cache_initializing(error);
        let is_unanswered = matches!(error, Error::Transport { .. });
        if std::mem::replace(&mut self.is_unanswered, is_unanswered) && !is_unanswered {
            // The server is reachable again. Reset the back-off, because a starting server rejects requests only for a
            // few seconds.
            self.failures = 0;
        }
        self.plan_after_failure(error, lasted);
        sink(WatchEvent::Failed(error.clone()))
    }

    fn plan_after_failure(&mut self, error: &Error, lasted: Duration) {
        if self.phase == Phase::Watch && self.watch.is_some() && lasted >= WATCH_STABLE {
            self.reset_failures();
        }
        let (code, retry_after) = match error {
            Error::Status(status) if status.is_expired() => (410, None),
            Error::Status(status) => (status.code, status.retry_after),
            _ => (0, None),
        };
        if code == 406 && !self.plain_accept {
            self.plain_accept = true;
            return;
        }
        match self.phase.clone() {
            Phase::List(list) if !list.continue_token.is_empty() && is_cache_behind(error) => {
                self.phase =
                    Phase::List(Listing { pages: list.pages, is_unpaged: true, ..Listing::default() });
            }
            Phase::List(list) | Phase::ProbeList(list) => {
                self.back_off(retry_after);
                // Retry the page after a transient server or network error. Restart the list after any other error,
                // such as an invalid continue token (400 or 410) or invalid content.
                if !is_temporary(error) {
                    self.start_list();
                } else if !list.continue_token.is_empty() {
                    self.phase = Phase::ProbeList(list);
                }
            }
            // Relist without back-off after the first 410, which is normal after a server restart. Repeated 410s back
            // off, because immediate relists would only add load.
            Phase::Watch if code == 410 && !self.has_expired => {
                self.has_expired = true;
                self.start_list();
            }
            Phase::Watch if matches!(code, 400 | 404 | 405 | 410 | 422) => {
                self.back_off(retry_after);
                self.start_list();
            }
            // The server may be restored from a backup while no watch is open (S7), so check its resourceVersion before
            // resuming. After repeated non-transient errors, relist instead.
            Phase::Watch | Phase::Probe => {
                self.back_off(retry_after);
                self.phase = Phase::Probe;
                if !is_temporary(error) && self.keeps_failing() {
                    self.start_list();
                }
            }
        }
    }

    fn reset_failures(&mut self) {
        self.failures = 0;
        self.has_expired = false;
        self.short_watches = 0;
    }

    /// Whether requests have failed so often in a row that the cause is unlikely to be transient.
    pub(super) fn keeps_failing(&self) -> bool {
        FAILURES_BEFORE_LIST <= self.failures
    }

    /// Whether the current request only reads the server's resourceVersion, before the watch resumes.
    pub(super) fn is_probing(&self) -> bool {
        self.phase == Phase::Probe
    }

    /// Limits the back-off before the next request.
    pub(super) fn shorten_wait(&mut self, max: Duration) {
        self.wait = self.wait.map(|wait| wait.min(max));
    }

    /// Gives the next list `SHORT_TIMEOUT`.
    pub(super) fn shorten_timeout(&mut self) {
        self.has_short_timeout = true;
    }

    pub(super) fn start_list(&mut self) {
        self.phase = Phase::List(Listing::default());
    }

    /// Schedules a wait: exponential back-off with jitter, so that a hundred reflectors do not retry at once, or the
    /// server's `Retry-After` if that is longer.
    fn back_off(&mut self, retry_after: Option<Duration>) {
        self.failures = self.failures.saturating_add(1);
        let doublings = (self.failures - 1).min(16);
        let full = self.options.backoff_base.saturating_mul(1 << doublings).min(BACKOFF_MAX);
        let jittered = full / 2 + self.random.below(full / 2);
        let requested = retry_after.unwrap_or_default().min(RETRY_AFTER_MAX);
        let requested = requested + self.random.below(requested / 4);
        self.wait = Some(jittered.max(requested));
    }

    /// Handles the end of an outage that another reflector has detected. If the outage caused the current back-off,
    /// returns a short delay to use instead.
    pub fn outage_ended(&mut self) -> Option<Duration> {
        if !std::mem::take(&mut self.is_unanswered) {
            return None;
        }
        self.failures = 0;
        Some(self.random.below(RETURN_SPREAD))
    }

    /// Whether the server is assumed to send bookmarks, so that a silent watch may indicate a dead connection.
    pub(super) fn expects_bookmarks(&self) -> bool {
        self.watches_without_bookmark < WATCHES_WITHOUT_BOOKMARK_MAX
    }

    /// Whether `resource_version` is lower than one that this reflector has seen before, which means that the server
    /// was restored from a backup.
    pub fn is_behind(&self, resource_version: &str) -> bool {
        let is_behind_list = match &self.phase {
            Phase::List(list) | Phase::ProbeList(list) => is_older(resource_version, &list.resource_version),
            Phase::Watch | Phase::Probe => false,
        };
        is_behind_list || is_older(resource_version, &self.resource_version)
    }
}

/// Whether the same request may succeed later, because the error is not about the request itself.
fn is_temporary(error: &Error) -> bool {
    match error {
        Error::Transport { .. } | Error::Credentials { .. } | Error::ShutDown => true,
        Error::Status(status) => {
            !status.is_expired() && matches!(status.code, 401 | 403 | 408 | 429 | 502..=504)
        }
        Error::Decode { .. } | Error::Invalid { .. } => false,
    }
}

/// Whether `resource_version` is numerically lower than `than`. Returns false if either is not a number.
fn is_older(resource_version: &str, than: &str) -> bool {
    matches!((resource_version.parse::<u64>(), than.parse::<u64>()), (Ok(this), Ok(than)) if this < than)
}

#[cfg(test)]
mod tests;

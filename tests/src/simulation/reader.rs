//! A reader for one watched resource: gc-client's reflector without its thread, in virtual time. The reader buffers its
//! events until the simulation delivers them to the graph.

use std::collections::{BTreeSet, VecDeque};
use std::ops::ControlFlow;
use std::time::Duration;

use gc_api::MetaBatch;
use gc_client::list_watch::{Call, Close, ListWatch};
use gc_client::wire::{Format, ListEnd, WatchReader, WireEvent, read_list};
use gc_client::{ApiResource, Error, MetaRef, ReflectorOptions, WatchEvent, parse_status};
use gc_core::watches::MonitorId;

use super::Mistake;
use super::link::{Link, format_of, text, to_error};
use super::truth::{Violation, is_malformed};
use super::users::NAMESPACES;
use crate::sim::{self, WatchId, lend_meta};

/// A reader stops reading while it has this many undelivered events, as if its event channel were full. The limit is
/// small, so that the simulation also tests backpressure.
const CHANGES_MAX: usize = 16;
/// The longest back-off after a round of lists by namespace: gc-client's `ROUND_PAUSE_MIN`.
const ROUND_PAUSE: Duration = Duration::from_secs(2);

/// What the reader is waiting for.
#[derive(Debug)]
enum Activity {
    Nothing,
    Until(Duration),
    Watching { id: WatchId, began: Duration, polled: u64 },
    ListingByNamespace(Round),
    RoundEnded,
}

/// The progress of one pass over all namespaces (S11).
#[derive(Debug, Default)]
struct Round {
    /// An index into [`NAMESPACES`].
    next: usize,
    /// The namespaces whose lists were complete.
    listed: BTreeSet<String>,
}

/// The reader of one watched resource.
#[derive(Debug)]
pub(super) struct Reader {
    pub resource: ApiResource,
    pub id: MonitorId,
    /// Events are held back until this time, to simulate a slow connection.
    pub stalled_until: Duration,
    changes: VecDeque<Received>,
    /// How many events at the front of `changes` are stale. An event is stale if it predates a restore, or if it was
    /// received by the reader that this one replaced.
    outdated: usize,
    /// The value of `Link::restores` when this reader last received a page of a list.
    restores_at_last_list: u32,
    list_watch: ListWatch,
    activity: Activity,
}

impl Reader {
    pub(super) fn new(resource: ApiResource, id: MonitorId, options: &ReflectorOptions) -> Reader {
        Reader {
            list_watch: ListWatch::new(&resource, options),
            resource,
            id,
            stalled_until: Duration::ZERO,
            changes: VecDeque::new(),
            outdated: 0,
            restores_at_last_list: 0,
            activity: Activity::Nothing,
        }
    }

    /// Takes over the pending events of `other`, the reader that this one replaces. These events are delivered first.
    pub(super) fn take_over(&mut self, other: &mut Reader) {
        self.changes = std::mem::take(&mut other.changes);
        self.outdated = self.changes.len();
        self.stalled_until = other.stalled_until;
    }

    pub(super) fn has_changes(&self) -> bool {
        !self.changes.is_empty()
    }

    pub(super) fn can_deliver(&self, now: Duration) -> bool {
        self.has_changes() && self.stalled_until <= now
    }

    /// Returns the next pending event, and a flag that is false if the event is stale (see `outdated`).
    pub(super) fn next_change(&mut self) -> Option<(Received, bool)> {
        let received = self.changes.pop_front()?;
        let is_valid = self.outdated == 0;
        self.outdated = self.outdated.saturating_sub(1);
        Some((received, is_valid))
    }

    /// Marks the pending events as stale after a restore.
    pub(super) fn server_was_restored(&mut self) {
        self.outdated = self.changes.len();
    }

    /// Whether the reader has seen a resourceVersion newer than `version`. If so, the reader would detect that the
    /// server was restored to `version`.
    pub(super) fn is_ahead_of(&self, version: u64) -> bool {
        self.list_watch.is_behind(&version.to_string())
    }

    /// Whether the reader has received a page of a list since the last restore. Also true if there was no restore.
    pub(super) fn has_listed_since_restore(&self, link: &Link) -> bool {
        self.restores_at_last_list == link.restores
    }

    /// When the reader can take its next step. `None` while it has [`CHANGES_MAX`] undelivered events.
    pub(super) fn next_step_at(&self, link: &Link) -> Option<Duration> {
        if self.changes.len() >= CHANGES_MAX {
            return None;
        }
        match &self.activity {
            Activity::Nothing | Activity::ListingByNamespace(_) | Activity::RoundEnded => Some(link.now),
            Activity::Until(until) => Some((*until).max(link.now)),
            Activity::Watching { id, polled, .. } if *polled != link.version_shown_on(*id) => Some(link.now),
            Activity::Watching { id, .. } => Some(link.watch_wakes_at(*id).unwrap_or(link.now)),
        }
    }

    /// Whether the reader's watch is open, and there is nothing to receive or deliver.
    pub(super) fn is_quiet(&self, link: &Link) -> bool {
        let is_watching = matches!(&self.activity, Activity::Watching { polled, .. } if *polled == link.server.resource_version());
        is_watching && self.changes.is_empty() && self.has_listed_since_restore(link)
    }

    /// Whether the reader's watch is open. Only an open watch lets the reader detect a restore that happens while the
    /// collector is paused.
    pub(super) fn is_watching(&self) -> bool {
        matches!(self.activity, Activity::Watching { .. })
    }

    /// Closes the watch, because the connection breaks or the reader stops.
    pub(super) fn close_watch(&mut self, link: &mut Link) {
        if let Activity::Watching { id, .. } = &self.activity {
            link.server.close_watch(*id);
        }
    }

    /// Takes one step: starts a wait, sends a request, or receives events.
    pub(super) fn act(&mut self, link: &mut Link) -> Result<String, Violation> {
        if let Activity::Watching { id, began, .. } = self.activity {
            return self.receive_events(link, id, began);
        }
        let wait_max = match std::mem::replace(&mut self.activity, Activity::Nothing) {
            Activity::ListingByNamespace(round) => return self.continue_round(link, round),
            Activity::RoundEnded => ROUND_PAUSE,
            Activity::Nothing | Activity::Until(_) | Activity::Watching { .. } => Duration::MAX,
        };
        let call = self.list_watch.next_call(&mut into(&mut self.changes, self.id, link.now));
        let ControlFlow::Continue(call) = call else { return Ok(String::new()) };
        match call {
            Call::Wait(wait) => {
                let wait = wait.min(wait_max);
                self.activity = Activity::Until(link.now + wait);
                Ok(text!(link, "waits {} ms", wait.as_millis()))
            }
            Call::List { path, accept } => self.list(link, &path, accept),
            Call::Watch { path, accept, .. } => self.watch(link, &path, accept),
        }
    }

    fn list(&mut self, link: &mut Link, path: &str, accept: &str) -> Result<String, Violation> {
        let response = link.list(path, accept)?;
        if let Some(error) = to_error(&response, path) {
            // A relist must follow the round, because a resumed watch would replay older events. `ListWatch` plans
            // one after a failed list, but not after each failed probe.
            let is_list = self.changes.back().is_some_and(|it| matches!(it.event, WatchEvent::ListStarted));
            if is_list && response.code == 500 && link.has_unreadable(&self.resource) {
                self.activity = Activity::ListingByNamespace(Round::default());
            }
            return Ok(self.failed(link, &error, Duration::ZERO));
        }
        let mut count = 0;
        let mut is_refused = false;
        let read = {
            let mut sink = into(&mut self.changes, self.id, link.now);
            read_list(format_of(&response), response.body_bytes(), None, &mut |meta| {
                count += 1;
                is_refused |= meta.malformed.is_some() && link.mistake == Some(Mistake::MalformedFailsList);
                self.list_watch.item(meta, &mut sink)
            })
        };
        if is_refused {
            return Ok(self.failed_to_decode(link, path, "a malformed object".into()));
        }
        let end = match read {
            Ok(end) => end,
            Err(_) if link.mistake == Some(Mistake::HalfListIsWhole) && 0 < count => {
                let resource_version = link.server.resource_version().to_string();
                ListEnd { resource_version, ..ListEnd::default() }
            }
            Err(error) => return Ok(self.failed_to_decode(link, path, error.to_string())),
        };
        self.restores_at_last_list = link.restores;
        let text = text!(link, "{} -> {count} objects, v{}", query(path), end.resource_version);
        let _ = self.list_watch.page(end, &mut into(&mut self.changes, self.id, link.now));
        Ok(text)
    }

    /// Lists the next namespace, or ends the round. The events are those of gc-client's `Reflector::list_round`.
    fn continue_round(&mut self, link: &mut Link, mut round: Round) -> Result<String, Violation> {
        let mut sink = into(&mut self.changes, self.id, link.now);
        if round.next == 0 {
            let _ = sink(WatchEvent::ListStarted);
        }
        let Some(&namespace) = NAMESPACES.get(round.next) else {
            let _ = sink(WatchEvent::NamespacesListed(round.listed));
            self.activity = Activity::RoundEnded;
            return Ok("has tried each namespace".into());
        };
        let result =
            link.list_whole(&self.resource, namespace, |meta| _ = sink(WatchEvent::Listed(*meta)))?;
        if result.is_ok() || link.mistake == Some(Mistake::FailedNamespaceIsListed) {
            round.listed.insert(namespace.into());
        }
        round.next += 1;
        self.activity = Activity::ListingByNamespace(round);
        Ok(text!(link, "lists the namespace {namespace}: {result:?}"))
    }

    fn failed(&mut self, link: &Link, error: &Error, lasted: Duration) -> String {
        let _ = self.list_watch.failed(error, lasted, &mut into(&mut self.changes, self.id, link.now));
        format!("fails: {error}")
    }

    fn failed_to_decode(&mut self, link: &Link, path: &str, cause: String) -> String {
        self.failed(link, &Error::Decode { request: path.into(), cause }, Duration::ZERO)
    }

    fn watch(&mut self, link: &mut Link, path: &str, accept: &str) -> Result<String, Violation> {
        let response = link.get(path, accept)?;
        if let Some(error) = to_error(&response, path) {
            return Ok(self.failed(link, &error, Duration::ZERO));
        }
        let Some(id) = response.watch() else {
            return Ok(self.failed_to_decode(link, path, "not a watch".into()));
        };
        let _ = self.list_watch.opened(&mut into(&mut self.changes, self.id, link.now));
        self.activity = Activity::Watching { id, began: link.now, polled: u64::MAX };
        Ok(text!(link, "{}", query(path)))
    }

    fn receive_events(&mut self, link: &mut Link, id: WatchId, began: Duration) -> Result<String, Violation> {
        let poll = link.poll(id)?;
        let count = poll.events.len();
        let lasted = link.now.saturating_sub(began);
        let result = {
            let mut sink = into(&mut self.changes, self.id, link.now);
            let mut receive = |event: &_| wire_event(event, |event| self.list_watch.event(event, &mut sink));
            poll.events.iter().try_for_each(&mut receive)
        };
        self.activity = Activity::Nothing;
        match result {
            ControlFlow::Continue(()) if poll.ended => {
                self.list_watch.ended(lasted);
                Ok(text!(link, "receives {count} events and the end of the watch"))
            }
            ControlFlow::Continue(()) => {
                let polled = link.version_shown_on(id);
                self.activity = Activity::Watching { id, began, polled };
                Ok(text!(link, "receives {count} events"))
            }
            ControlFlow::Break(Close::Failed(error)) => Ok(self.failed(link, &error, lasted)),
            ControlFlow::Break(Close::VersionDecreased | Close::Stopped) => {
                link.server.close_watch(id);
                Ok("receives an older version than before".into())
            }
        }
    }
}

/// An event that the graph has not received yet.
#[derive(Debug)]
pub(super) struct Received {
    pub monitor: MonitorId,
    pub event: WatchEvent<MetaBatch>,
    pub at: Duration,
}

/// Returns a sink that appends events to `changes`, a reader's buffer of undelivered events.
fn into(
    changes: &mut VecDeque<Received>,
    monitor: MonitorId,
    at: Duration,
) -> impl FnMut(WatchEvent<MetaRef<'_>>) -> ControlFlow<()> {
    move |event| {
        changes.push_back(Received { monitor, event: event.map(|meta| MetaBatch::from(&meta)), at });
        ControlFlow::Continue(())
    }
}

/// Passes an event to `call` as gc-client would decode it. Encoding and decoding are slow, so only malformed objects go
/// through the real decoder.
fn wire_event(
    event: &sim::WatchEvent,
    call: impl FnOnce(WireEvent<'_>) -> ControlFlow<Close>,
) -> ControlFlow<Close> {
    let object = &event.object;
    if is_malformed(object) {
        let frame = sim::protobuf_event(event);
        return match WatchReader::new(Format::Protobuf, frame.as_slice(), None).next(call) {
            Ok(result) => result.unwrap_or(ControlFlow::Continue(())),
            Err(error) => {
                let error = Error::Decode { request: "a watch".into(), cause: error.to_string() };
                ControlFlow::Break(Close::Failed(error))
            }
        };
    }
    if event.kind == "ERROR" {
        return call(WireEvent::Error(parse_status(0, None, object.to_string().as_bytes())));
    }
    lend_meta(object, |meta| {
        call(match event.kind {
            "ADDED" => WireEvent::Added(meta),
            "MODIFIED" => WireEvent::Modified(meta),
            "DELETED" => WireEvent::Deleted(meta),
            _ => WireEvent::Bookmark(meta.resource_version),
        })
    })
}

/// The query string of `path`, for the trace.
fn query(path: &str) -> &str {
    path.split_once('?').map_or(path, |(_, query)| query)
}

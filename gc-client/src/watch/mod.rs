//! Lists a resource and watches it until the caller stops it.

mod by_namespace;
pub mod list_watch;
mod random;
mod slow_namespaces;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::ops::{ControlFlow, RangeInclusive};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError};
use gc_api::escape_into;

use crate::api::list::is_cache_behind;
use crate::api::read::ACCEPT_METADATA_LIST;
use crate::http::format_of;
use crate::http::timeout_reader::{TimeoutReader, is_stopped};
use crate::limits::gate::ListPermit;
use crate::wire::{ListEnd, WatchReader, WireError};
use crate::{ApiResource, Client, Error, Fields, MetaRef};
use list_watch::{Call, Close, ListWatch, Sink};
use slow_namespaces::SlowNamespaces;

/// How much longer than requested a watch may last before its connection counts as dead.
const WATCH_GRACE: Duration = Duration::from_secs(30);

/// The timeout for the response headers of a list, and for each read of its body. It exceeds the API server's default
/// timeout of 60 s, so that a slow but working server can answer with 504.
const LIST_WITHIN: Duration = Duration::from_secs(65);

/// The total timeout for reading one page of a list. The API server times out a request after one minute by default
/// (`--request-timeout`), but a slow network may need longer to deliver the data.
const LIST_MAX: Duration = Duration::from_secs(600);

/// How long kube-apiserver waits for its watch cache to catch up, before it reads a list from etcd instead.
const CACHE_WAIT: Duration = Duration::from_secs(3);

/// The options of a [`Reflector`].
#[derive(Clone, Debug)]
pub struct ReflectorOptions {
    /// The number of objects in each page of a list. The client decodes pages as a stream, so large pages cost memory
    /// only on the server.
    pub page_size: u32,
    /// The range from which the `timeoutSeconds` of each watch is picked at random. Load balancers drop idle
    /// connections after four minutes (Azure/kars#456), so the range should stay below that.
    pub watch_timeout_s: RangeInclusive<u64>,
    /// The timeout for the response headers of a watch, and the interval at which an idle watch checks its `stop`
    /// channel. A shutdown of the whole client does not wait for this check.
    pub watch_within: Duration,
    /// The idle timeout of a watch. When it expires, the connection may be dead, so the reflector reads the server's
    /// current resourceVersion and opens the watch again. kube-apiserver sends a bookmark about once a minute, but none
    /// for a resource that has not changed since the watch began. If two watches time out or fail without a bookmark,
    /// the reflector assumes that the server sends none, and disables this timeout until a bookmark arrives.
    pub bookmark_within: Duration,
    /// The back-off after the first failure. It doubles with each further failure, up to 30 s. Jitter shortens each
    /// wait by up to half.
    pub backoff_base: Duration,
    /// The seed for the jitter and the watch timeouts. It is combined with the resource's path, so reflectors of
    /// different resources can use the same seed.
    pub seed: u64,
    /// The fields to read from each object in addition to its metadata ([`MetaRef::fields`]). The server then sends
    /// full objects in JSON, which are many times as large.
    pub fields: Option<Fields>,
}

impl Default for ReflectorOptions {
    /// Reads only metadata, in pages of 5,000 objects. Watches last 120 to 200 s. `watch_within` is 15 s,
    /// `bookmark_within` is 75 s, `backoff_base` is 500 ms, and the seed is 0.
    fn default() -> ReflectorOptions {
        ReflectorOptions {
            page_size: 5_000,
            watch_timeout_s: 120..=200,
            watch_within: Duration::from_secs(15),
            bookmark_within: Duration::from_secs(75),
            backoff_base: Duration::from_millis(500),
            seed: 0,
            fields: None,
        }
    }
}

/// Lists one resource in all namespaces, watches it, and relists when necessary, like client-go's Reflector.
///
/// Lists are consistent reads. If a list has a lower resourceVersion than an earlier response, the server was restored
/// from a backup. After a failure the reflector waits with an exponential, jittered back-off of at most 30 s, or for
/// the server's `Retry-After` (capped at 60 s, plus jitter). It then resumes from the last resourceVersion, unless that
/// has expired. It detects a dead connection by a missing bookmark or, if the server sends none, 30 s after the
/// requested end of the watch. When the server answers again after an outage, all reflectors of a client try again
/// within three seconds.
///
/// Any number of reflectors can share a client. The client limits concurrent lists to sixteen, since a server answers
/// 429 to requests that it cannot queue. If all sixteen lists are slow, the client admits one more every six
/// milliseconds, so that slow resources do not delay the others. Beyond 128 slow lists, it admits one every 100 ms.
///
/// # Example
///
/// ```no_run
/// use std::ops::ControlFlow;
/// use gc_client::{ApiResource, Client, Config, Options, Reflector, ReflectorOptions, WatchEvent};
///
/// # fn example(pods: ApiResource) -> Result<(), Box<dyn std::error::Error>> {
/// let client = Client::new(&Config::plain("http://127.0.0.1:8080"), &Options::default())?;
/// let (stop, stopped) = crossbeam_channel::bounded(0);
/// Reflector::new(client, pods, ReflectorOptions::default()).run(&stopped, &mut |event| {
///     if let WatchEvent::Deleted(meta) = event {
///         println!("{} is gone", meta.name);
///     }
///     ControlFlow::Continue(())
/// });
/// drop(stop);
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct Reflector {
    client: Client,
    resource: ApiResource,
    options: ReflectorOptions,
    list_watch: ListWatch,
    /// The value of `Client::ended_outages` when this reflector sent its last request. If the client's count is higher
    /// now, the server has recovered from an outage since that request.
    ended_outages: u64,
    /// The namespaces that existed when the resource was last listed namespace by namespace (S11).
    previous_namespaces: BTreeSet<String>,
    slow_namespaces: SlowNamespaces,
    /// The total duration of the list requests since the last failure or watch. After a failure, `list_by_namespace`
    /// uses it to tell whether the list was slow.
    list_time: Duration,
    /// How often a cluster-wide list has failed slowly and triggered the fallback to per-namespace lists. A successful
    /// watch resets the count.
    slow_failures: u32,
    /// See [`Reflector::stall_flag`].
    is_stalled: Arc<AtomicBool>,
}

impl Reflector {
    /// Prepares a reflector. It sends nothing before [`run`](Reflector::run).
    pub fn new(client: Client, resource: ApiResource, options: ReflectorOptions) -> Reflector {
        let list_watch = ListWatch::at(resource.path(client.watched_namespace(), ""), &options);
        Reflector {
            client,
            resource,
            options,
            list_watch,
            ended_outages: 0,
            previous_namespaces: BTreeSet::new(),
            slow_namespaces: SlowNamespaces::default(),
            list_time: Duration::ZERO,
            slow_failures: 0,
            is_stalled: Arc::default(),
        }
    }

    /// A flag that is set while the server's watch cache of the resource is known to be stalled, so that the watch gets
    /// no events. The reflector checks this when a watch has been silent or has failed.
    pub fn stall_flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.is_stalled)
    }

    /// Lists and watches until the sender of `stop` is dropped, the sink returns `Break`, or the client is
    /// shut down.
    ///
    /// The sink is called on this thread, and nothing is read until it returns. A sink that blocks on a full channel
    /// therefore applies backpressure to the server.
    pub fn run(mut self, stop: &Receiver<()>, sink: Sink<'_>) {
        // Lists have their own limit, and all other work depends on them.
        self.client = self.client.urgent();
        let client = self.client.clone();
        // The permit counts against the client's limit on concurrent lists. Keep it until the watch that follows the
        // list is open. The first one is taken before `ListStarted`, from which the caller counts the time of that list.
        let Ok(first_permit) = client.gate().acquire_list() else { return };
        let mut permit = Some(first_permit);
        while !is_stopped(stop) {
            let ControlFlow::Continue(call) = self.list_watch.next_call(sink) else { return };
            if matches!(call, Call::Wait(_)) {
                permit = None;
            } else if permit.is_none() && needs_permit(&call) {
                match client.gate().acquire_list() {
                    Ok(taken) if !is_stopped(stop) => permit = Some(taken),
                    Ok(_) | Err(_) => return,
                }
            }
            let began = Instant::now();
            let result = match &call {
                Call::Wait(duration) => self.wait(*duration, stop),
                Call::List { path, accept } => self.list(path, accept, stop, sink),
                Call::Watch { path, accept, timeout } => {
                    self.watch(path, accept, *timeout, permit.take(), stop, sink)
                }
            };
            match call {
                Call::List { .. } => self.list_time += began.elapsed(),
                Call::Watch { .. } if result.is_ok() => {
                    (self.list_time, self.slow_failures) = (Duration::ZERO, 0);
                }
                Call::Watch { .. } => self.list_time = Duration::ZERO,
                Call::Wait(_) => {}
            }
            match result {
                Ok(()) => {}
                Err(Error::ShutDown) => return,
                Err(_) if is_stopped(stop) || self.client.is_shut_down() => return,
                Err(error) => {
                    log::debug!("{error}");
                    permit = None;
                    if self.list_watch.failed(&error, began.elapsed(), sink).is_break()
                        || self.list_by_namespace(&error, stop, sink).is_break()
                    {
                        return;
                    }
                }
            }
        }
    }

    /// Sleeps for `left`, or until `stop` is disconnected. Polls every half second for a client shutdown or the end of
    /// an outage, because neither signals `stop`.
    fn wait(&mut self, mut left: Duration, stop: &Receiver<()>) -> Result<(), Error> {
        while !left.is_zero() && !self.client.is_shut_down() {
            if self.client.ended_outages() != self.ended_outages
                && let Some(soon) = self.list_watch.outage_ended()
            {
                left = left.min(soon);
            }
            let slice = left.min(Duration::from_millis(500));
            match stop.recv_timeout(slice) {
                Err(RecvTimeoutError::Timeout) => left -= slice,
                Ok(()) | Err(RecvTimeoutError::Disconnected) => return Err(Error::ShutDown),
            }
        }
        Ok(())
    }

    fn list(&mut self, path: &str, accept: &str, stop: &Receiver<()>, sink: Sink<'_>) -> Result<(), Error> {
        self.ended_outages = self.client.ended_outages();
        let (limits, began) = ((LIST_WITHIN, LIST_MAX), Instant::now());
        let item = &mut |meta: MetaRef<'_>| self.list_watch.item(meta, sink);
        let end = self.client.read_page(path, accept, self.options.fields.as_ref(), limits, stop, item)?;
        let end = end.ok_or(Error::ShutDown)?;
        if self.list_watch.is_probing() {
            let is_stalled = CACHE_WAIT <= began.elapsed() && self.is_cache_stalled(&end);
            self.is_stalled.store(is_stalled, Ordering::Relaxed);
        }
        if self.list_watch.is_probing() && self.is_stalled.load(Ordering::Relaxed) {
            log::warn!(
                "{}: the API server's watch cache is stalled, so changes are not noticed; check the server's log, \
                 and look for an object that takes very long to read",
                self.resource
            );
        }
        or_stop(self.list_watch.page(end, sink))
    }

    /// Whether the server's watch cache is stuck behind the resourceVersion of `list`. Watches then stay open, but get
    /// no events. The reflector does not switch to periodic lists, because each list could make the server decode the
    /// slow object that stalled the cache.
    fn is_cache_stalled(&self, list: &ListEnd) -> bool {
        let mut path =
            self.resource.path("", "") + "?limit=1&resourceVersionMatch=NotOlderThan&resourceVersion=";
        escape_into(&mut path, &list.resource_version);
        self.client
            .open(&path, ACCEPT_METADATA_LIST, 2 * CACHE_WAIT)
            .is_err_and(|error| is_cache_behind(&error))
    }

    fn watch(
        &mut self,
        path: &str,
        accept: &str,
        timeout: Duration,
        permit: Option<ListPermit<'_>>,
        stop: &Receiver<()>,
        sink: Sink<'_>,
    ) -> Result<(), Error> {
        let began = Instant::now();
        self.ended_outages = self.client.ended_outages();
        let stream = self.client.open_watch(path, accept, self.options.watch_within)?;
        let format = format_of(stream.content_type(), || self.label())?;
        drop(permit);
        // A watch follows a complete list, so the resource is no longer listed by namespace.
        self.slow_namespaces = SlowNamespaces::default();
        or_stop(self.list_watch.opened(sink))?;
        let reading_max = timeout + WATCH_GRACE;
        let silence_max = Cell::new(Duration::ZERO);
        let reader = TimeoutReader::new(stream, stop, reading_max, &silence_max);
        let mut reader = WatchReader::new(format, reader, self.options.fields.clone());
        loop {
            let expects_bookmarks = self.list_watch.expects_bookmarks();
            silence_max.set(if expects_bookmarks { self.options.bookmark_within } else { reading_max });
            match reader.next(|event| self.list_watch.event(event, sink)) {
                Ok(Some(ControlFlow::Continue(()))) => self.is_stalled.store(false, Ordering::Relaxed),
                Ok(Some(ControlFlow::Break(Close::VersionDecreased))) => return Ok(()),
                Ok(Some(ControlFlow::Break(Close::Stopped))) => return Err(Error::ShutDown),
                Ok(Some(ControlFlow::Break(Close::Failed(error)))) => return Err(error),
                Ok(None) => break,
                Err(WireError::Io(error)) if error.kind() == ErrorKind::TimedOut && !is_stopped(stop) => {
                    log::debug!("{}: {error}; reading the current resourceVersion", self.label());
                    self.list_watch.timed_out(began.elapsed());
                    return Ok(());
                }
                // A proxy may close an idle connection without terminating the response. client-go treats this as a
                // normal end, too.
                Err(WireError::Io(error)) if error.kind() == ErrorKind::UnexpectedEof => break,
                Err(error) => return Err(self.client.stream_error(self.label(), error)),
            }
        }
        self.list_watch.ended(began.elapsed());
        Ok(())
    }

    fn label(&self) -> String {
        format!("GET {}", self.resource.path("", ""))
    }
}

/// Whether the call counts against the client's limit on concurrent lists. A watch never waits for a permit, because
/// that would delay its events.
fn needs_permit(call: &Call) -> bool {
    matches!(call, Call::List { .. })
}

/// Converts the sink's `Break` into `Error::ShutDown`, which ends the reflector.
fn or_stop(flow: ControlFlow<()>) -> Result<(), Error> {
    if flow.is_break() { Err(Error::ShutDown) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn s7_resumed_watches_need_no_list_permit() {
        let (path, accept) = (String::new(), "");
        let list = Call::List { path: path.clone(), accept };
        let watch = Call::Watch { path, accept, timeout: Duration::ZERO };
        assert!(needs_permit(&list) && !needs_permit(&watch));
    }
}

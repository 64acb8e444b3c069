//! Lists a resource one namespace at a time. This is the fallback when the API server cannot read one of the resource's
//! objects (S11).
//!
//! A tenant can store such an object, for example a custom resource that is nested too deeply. All watches of the
//! resource then fail, and so do all lists that would contain the object.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError};

use super::list_watch::{RETRY_AFTER_MAX, Sink};
use super::slow_namespaces::SLOW_AFTER;
use super::{LIST_WITHIN, Reflector};
use crate::api::list::{is_cache_behind, is_cache_initializing};
use crate::api::read::ACCEPT_METADATA_LIST;
use crate::wire::fields::need_full_objects;
use crate::{ApiResource, Error, WatchEvent};

/// The pause between the lists of two namespaces. Each list reads from etcd, and a cluster can have thousands of
/// namespaces.
const LIST_INTERVAL: Duration = Duration::from_millis(10);
/// The minimum pause between two rounds (passes over all namespaces) while some namespace keeps failing. The normal
/// back-off would be too long, because owners in foreground deletion wait for the next round.
const ROUND_PAUSE_MIN: Duration = Duration::from_secs(2);
/// A cluster-wide list can take a minute to fail, and blocks the per-namespace lists meanwhile. So while some namespace
/// keeps failing, the next cluster-wide list waits for a multiple of the time that the last one took. The factor begins
/// at 2, and doubles with each slow failure up to this limit.
const RETRY_FACTOR_MAX: u32 = 10;
/// A namespace that tenants cannot write to. If a resource cannot be listed even here, the cause is not a tenant's
/// object.
const TRUSTED_NAMESPACE: &str = "kube-system";

/// The result of listing each namespace once.
struct Round {
    /// The pause before the next round: the duration of this round without its slow lists, but at least
    /// `ROUND_PAUSE_MIN`. If a cluster-wide list comes next, this value caps the back-off before that list.
    pause: Duration,
    /// Whether all namespaces were listed, so that a list of the whole cluster may succeed.
    is_complete: bool,
}

impl Reflector {
    /// Lists each namespace separately, if requests keep failing with an error that one unreadable object can cause.
    pub(super) fn list_by_namespace(
        &mut self,
        error: &Error,
        stop: &Receiver<()>,
        sink: Sink<'_>,
    ) -> ControlFlow<()> {
        let list_time = std::mem::take(&mut self.list_time);
        let is_slow = SLOW_AFTER <= list_time;
        if !self.needs_fallback(error, is_slow) {
            return ControlFlow::Continue(());
        }
        let mut retry_at = Instant::now();
        if is_slow {
            self.slow_failures = self.slow_failures.saturating_add(1);
            let factor = 2_u32.saturating_pow(self.slow_failures).min(RETRY_FACTOR_MAX);
            retry_at += list_time.min(LIST_WITHIN) * factor;
        }
        let retry_after = if let Error::Status(status) = error { status.retry_after } else { None };
        // Ignore a `Retry-After` that came from the watch cache: the server reads the per-namespace lists from etcd.
        let requested_pause = retry_after.filter(|_| !is_cache_initializing(error)).unwrap_or_default();
        while let Some(Round { pause, is_complete }) = self.list_round(stop, sink)? {
            let pause = pause.max(requested_pause.min(RETRY_AFTER_MAX));
            if is_complete || retry_at <= Instant::now() + pause && self.may_list_cluster(sink)? {
                if !is_complete {
                    self.list_watch.shorten_timeout();
                }
                if retry_after.is_none() {
                    self.list_watch.shorten_wait(pause);
                }
                break;
            }
            if self.wait(pause, stop).is_err() || self.client.is_shut_down() {
                return ControlFlow::Break(());
            }
        }
        ControlFlow::Continue(())
    }

    /// Whether to list by namespace after `error`. `is_slow` says whether the list took at least [`SLOW_AFTER`].
    fn needs_fallback(&self, error: &Error, is_slow: bool) -> bool {
        if !self.resource.namespaced {
            return false;
        }
        if let Error::Transport { .. } = error {
            // Lists with `fields` return full objects, and one object can take minutes to encode. When the request
            // times out, the server has already sent the status 200. It cannot answer 504, so it closes the connection.
            return is_slow && need_full_objects(self.options.fields.as_ref());
        }
        // Do not wait for repeated failures if the list failed slowly and the server's watch cache cannot load the
        // resource either.
        let is_confirmed = || self.watch_cache_error().is_some_and(|it| may_be_unreadable_object(&it));
        may_be_unreadable_object(error) && (self.list_watch.keeps_failing() || is_slow && is_confirmed())
    }

    /// Whether to retry the cluster-wide list after a round that could not list every namespace. If the server's watch
    /// cache has not loaded the resource, the list would fail again. In that case, this passes the cache's error to
    /// `sink` and returns false.
    fn may_list_cluster(&self, sink: Sink<'_>) -> ControlFlow<(), bool> {
        match self.watch_cache_error() {
            Some(error) => sink(WatchEvent::Failed(error)).map_continue(|()| false),
            None => ControlFlow::Continue(true),
        }
    }

    /// Asks the server's watch cache for a list, and returns the error if the cache has not loaded the resource. The
    /// request has `resourceVersion=0` and no `limit`, so the server answers at once instead of reading from etcd.
    fn watch_cache_error(&self) -> Option<Error> {
        let path = format!("{}?resourceVersion=0", self.resource.path(TRUSTED_NAMESPACE, ""));
        self.client.open(&path, ACCEPT_METADATA_LIST, SLOW_AFTER).err().filter(is_cache_initializing)
    }

    /// Lists each namespace once. Returns `None` if listing the namespaces fails, or if the resource cannot be listed
    /// even in `TRUSTED_NAMESPACE`.
    fn list_round(&mut self, stop: &Receiver<()>, sink: Sink<'_>) -> ControlFlow<(), Option<Round>> {
        let Ok(namespaces) = self.namespaces() else { return ControlFlow::Continue(None) };
        // Schedule a relist, because resuming the watch would replay events that are older than the lists below.
        self.list_watch.start_list();
        sink(WatchEvent::ListStarted)?;
        let (mut listed, began, mut slow_time) = (BTreeSet::new(), Instant::now(), Duration::ZERO);
        self.slow_namespaces.begin_round(&namespaces, began);
        // A namespace that was deleted since the previous round is listed once more, so that the sink learns that its
        // objects are gone.
        for namespace in namespaces.union(&self.previous_namespaces) {
            let Some(timeout) = self.slow_namespaces.timeout(namespace, Instant::now()) else { continue };
            let (result, took) = self.list_namespace(namespace, timeout, sink)?;
            if self.slow_namespaces.record(namespace, took, Instant::now()) {
                slow_time += took;
            }
            match result {
                Ok(()) => _ = listed.insert(namespace.clone()),
                // Skip this namespace only if `kube-system` can still be listed. Otherwise stop: etcd may be unhealthy,
                // and more lists would add load.
                Err(error) if self.list_trusted_namespace().is_ok() => {
                    log::warn!("{} in the namespace {namespace} cannot be listed: {error}", self.resource);
                }
                Err(error) => return sink(WatchEvent::Failed(error)).map_continue(|()| None),
            }
            if stop.recv_timeout(LIST_INTERVAL) != Err(RecvTimeoutError::Timeout) {
                return ControlFlow::Break(());
            }
        }
        let pause = began.elapsed().saturating_sub(slow_time).max(ROUND_PAUSE_MIN);
        let round = Round { pause, is_complete: namespaces.is_subset(&listed) };
        self.previous_namespaces = namespaces;
        sink(WatchEvent::NamespacesListed(listed)).map_continue(|()| Some(round))
    }

    /// Lists one namespace. Returns the result and the duration, excluding the time spent in `sink`. The list fails if
    /// the server is silent for `timeout`, or if the duration exceeds twice `timeout`.
    fn list_namespace(
        &self,
        namespace: &str,
        timeout: Duration,
        sink: Sink<'_>,
    ) -> ControlFlow<(), (Result<(), Error>, Duration)> {
        let (mut flow, mut took, mut resumed_at) =
            (ControlFlow::Continue(()), Duration::ZERO, Instant::now());
        let (fields, time_max) = (self.options.fields.as_ref(), 2 * timeout);
        let mut result = self.client.list_within(&self.resource, namespace, fields, timeout, &mut |meta| {
            took += resumed_at.elapsed();
            flow = sink(WatchEvent::Listed(meta));
            resumed_at = Instant::now();
            if time_max < took { ControlFlow::Break(()) } else { flow }
        });
        flow?;
        if time_max < took {
            let request = format!("GET {}", self.resource.path(namespace, ""));
            result =
                Err(Error::Transport { request, cause: format!("the list takes more than {time_max:?}") });
        }
        ControlFlow::Continue((result, took + resumed_at.elapsed()))
    }

    /// Returns the names of all namespaces. Fails if the resource cannot be listed even in `TRUSTED_NAMESPACE`.
    fn namespaces(&self) -> Result<BTreeSet<String>, Error> {
        self.list_trusted_namespace()?;
        let resource = ApiResource::new("", "v1", "namespaces", "Namespace");
        let mut names = BTreeSet::new();
        self.client.list(&resource, "", &mut |meta| _ = names.insert(meta.name.to_owned()))?;
        Ok(names)
    }

    fn list_trusted_namespace(&self) -> Result<(), Error> {
        self.client.list(&self.resource, TRUSTED_NAMESPACE, &mut |_| {})
    }
}

/// Whether a single unreadable object could have caused `error`. Such an object makes lists fail with 500, 504 or an
/// undecodable response, and can make the server's watch cache answer 429. A 500 or 504 is not required to have a
/// particular message, because the message can quote the object, which a tenant controls.
fn may_be_unreadable_object(error: &Error) -> bool {
    match error {
        // "failed to list" means that the server's watch cache cannot load the resource. If Kubernetes changes this
        // wording, the problem is still detected when a later list fails.
        Error::Status(status) if status.code == 429 => status.message.contains("failed to list"),
        Error::Status(status) => matches!(status.code, 500 | 504) && !is_cache_behind(error),
        _ => matches!(error, Error::Decode { .. }),
    }
}

//! Applies watch events and discovery responses to the state, and decides when attempts may start.

use std::time::Duration;

use gc_api::expected::Defines;
use gc_api::{ApiResource, Discovery, Error, Malformed, MetaBatch, WatchEvent};
use gc_graph::{Node, Observation, Uid};
use hashbrown::HashSet;
use serde::{Deserialize, Serialize};

use super::monitors::{Monitor, MonitorId, Monitors};
use super::{DiscoveryTrigger, Notice, Output};
use crate::State;

/// How long collection waits for the list of a resource after it was sent, at startup (S4) and after a restore. It is
/// also how long collection waits for the watches to reconnect after an outage (S7). After this timeout, collection runs
/// with the resources that are available.
const FIRST_LISTS_WITHIN: Duration = Duration::from_secs(30);
/// The maximum number of CRDs that are read individually after each discovery response or list of CRDs. A CRD is read
/// if its kind is missing from discovery. When a server has just started, hundreds of kinds are missing for a few
/// seconds, and most reads would be wasted.
const DEFINITIONS_READ_MAX: usize = 8;
/// The delay before collection is started again, if the caller could not start any worker.
const TRY_AGAIN_AFTER: Duration = Duration::from_secs(1);

/// Whether attempts may start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Phase {
    /// Attempts wait for the initial lists (S4).
    #[default]
    Starting,
    /// Attempts may start.
    Collecting,
    /// Attempts are paused because a watch cannot reach the API server (S7). They resume when all watches have
    /// reconnected, or when [`FIRST_LISTS_WITHIN`] has passed since the server began to respond again.
    Lost,
    /// Attempts are paused because the server was restored from a backup. They continue when all resources have been
    /// listed again, or after a timeout (S7).
    Restored,
}

/// Applies the events of all watches to the [`State`]. See the [module](super).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct GraphBuilder {
    monitors: Monitors,
    phase: Phase,
    is_discovered: bool,
    first_lists_due: Option<Duration>,
    /// When collection entered [`Phase::Lost`]. Cleared as soon as any watch receives a response.
    silent_since: Option<Duration>,
}

impl GraphBuilder {
    /// Creates a builder that never watches the ignored resources, which are pairs of group and resource.
    pub fn new(ignored: HashSet<(String, String)>) -> GraphBuilder {
        GraphBuilder { monitors: Monitors::new(ignored), ..GraphBuilder::default() }
    }

    /// The watched resources.
    pub fn monitors(&self) -> &Monitors {
        &self.monitors
    }

    /// Whether attempts may start. When this becomes false, the caller must stop new attempts before it unlocks the
    /// state. Otherwise a worker could decide on stale data.
    pub fn is_collecting(&self) -> bool {
        self.phase == Phase::Collecting
    }

    /// When to call [`GraphBuilder::first_lists_due`].
    pub fn due(&self) -> Option<Duration> {
        self.first_lists_due
    }

    /// Applies a watch event. A deletion event proves that the object was absent at `received_at`, not at `now`. Events
    /// of a watch that was replaced or has ended are ignored.
    pub fn handle_event(
        &mut self,
        state: &mut State,
        now: Duration,
        received_at: Duration,
        monitor: MonitorId,
        event: &WatchEvent<MetaBatch>,
        out: &mut Output,
    ) {
        state.set_now(now);
        state.set_received_at(received_at);
        self.record_server(state, event);
        self.apply(state, monitor, event, out);
        state.set_now(now);
    }

    /// Restarts the [`FIRST_LISTS_WITHIN`] timeout if `event` is the server's first response during [`Phase::Lost`], so
    /// that the other watches have time to reconnect. An error status counts as a response; the end of a watch does
    /// not.
    fn record_server(&mut self, state: &mut State, event: &WatchEvent<MetaBatch>) {
        let is_answer = match event {
            WatchEvent::Failed(Error::Status(status)) => status.is_status,
            WatchEvent::Failed(_)
            | WatchEvent::Died
            | WatchEvent::Ended
            | WatchEvent::Probing
            | WatchEvent::ListStarted => false,
            _ => true,
        };
        if is_answer && self.silent_since.is_some_and(|since| since < state.clock.received_at()) {
            self.silent_since = None;
            state.watches.server_is_back(state.clock.now());
            state.orphan_record.outdate(state.clock.now());
            self.first_lists_due = Some(state.now() + FIRST_LISTS_WITHIN);
        }
    }

    fn apply(&mut self, state: &mut State, id: MonitorId, event: &WatchEvent<MetaBatch>, out: &mut Output) {
        self.update_expected_kinds(state, id, event, out);
        if matches!(event, WatchEvent::ListStarted) && self.may_follow_restore(state, id) {
            state.orphan_record.outdate(state.clock.now());
        }
        let Some(monitor) = self.monitors.get_mut(id) else { return };
        let (now, received_at) = (state.now(), state.clock.received_at());
        monitor.reader_is_active(received_at);
        match event {
            WatchEvent::ListStarted => state.begin_list(id.source),
            WatchEvent::Ended => state.watches.close(id.source, true, received_at),
            WatchEvent::Probing => state.watches.close(id.source, false, received_at),
            WatchEvent::Watching => state.open_watch(id.source),
            WatchEvent::Listed(objects) | WatchEvent::Applied(objects) => {
                state.watches.advance(id.source, received_at);
                objects.for_each_with_label(|meta, label| {
                    record_event(monitor, meta.resource_version, out);
                    let seen = monitor.observation(&meta);
                    if let Some(malformed) = meta.malformed {
                        report_malformed(state, &seen, malformed, out);
                    }
                    state.terminating.observe(received_at, &meta, matches!(event, WatchEvent::Listed(_)));
                    state.observe(&seen, &mut out.effects);
                    state.cascades.data_index.observe(&seen, meta.finalizers, &state.graph);
                    state.scratch.observe(&seen, label);
                });
            }
            WatchEvent::Deleted(objects) => {
                state.watches.advance(id.source, received_at);
                objects.for_each(|meta| {
                    record_event(monitor, meta.resource_version, out);
                    state.delete(&monitor.observation(&meta), &mut out.effects);
                });
            }
            WatchEvent::Bookmark(version) => {
                state.watches.advance(id.source, received_at);
                monitor.record_version(version);
            }
            WatchEvent::Died => {
                monitor.reader_ended();
                state.watches.close(id.source, false, received_at);
            }
            WatchEvent::ListDone(version) => self.list_done(state, id, version, out),
            WatchEvent::NamespacesListed(listed) => {
                monitor.listed_by_namespace();
                state.end_list_by_namespace(id.source, listed, &mut out.effects);
                self.collect_if_all_listed(out);
            }
            // Do not wait for the relist to show the decrease: until then, new writes (mostly by this program) could
            // raise the resourceVersion again and hide the restore.
            WatchEvent::VersionDecreased(version) => {
                if monitor.version_decreased(version, state.now(), &mut out.notices) {
                    self.start_again(state, id, version, out);
                }
            }
            WatchEvent::Resumed => {
                let were_all_lost = self.monitors.are_all_lost();
                if let Some(monitor) = self.monitors.get_mut(id) {
                    monitor.resumed();
                }
                self.resume_if_ready(now, were_all_lost, out);
            }
            WatchEvent::Failed(error) => self.failed(state, id, error, out),
        }
    }

    /// Whether a list that begins now replaces a watch of kube-apiserver. That is the only sign of a restore from a backup
    /// after which the resourceVersions do not go back.
    fn may_follow_restore(&self, state: &State, id: MonitorId) -> bool {
        let Some(Monitor { resource, .. }) = self.monitors.get(id) else { return false };
        state.watches.has_complete_list(id.source)
            && !self.monitors.expected.is_aggregated(&resource.group, &resource.version)
    }

    fn failed(&mut self, state: &mut State, id: MonitorId, error: &Error, out: &mut Output) {
        let Some(monitor) = self.monitors.get_mut(id) else { return };
        let (is_other, is_newly_lost) = monitor.failed(error);
        out.notices.push(Notice::Failed(id, error.clone(), is_other));
        state.watches.close(id.source, false, state.clock.received_at());
        state.watches.failed(id.source, state.clock.now());
        if self.monitors.record_stored_version(id, error, state.now()) {
            out.notices.push(Notice::Discover(DiscoveryTrigger::Changed));
        }
        // Do not pause collection for an unreachable aggregated API, because it has its own server (S3).
        let is_aggregated = self.monitors.get(id).is_some_and(|monitor| {
            self.monitors.expected.is_aggregated(&monitor.resource.group, &monitor.resource.version)
        });
        if is_newly_lost && !is_aggregated {
            self.pause_without_server(state.now(), out);
        }
    }

    /// Updates the expected kinds from a CRD or APIService watch event (S8).
    fn update_expected_kinds(
        &mut self,
        state: &mut State,
        id: MonitorId,
        event: &WatchEvent<MetaBatch>,
        out: &mut Output,
    ) {
        let Some(defines) = self.monitors.get(id).and_then(Monitor::defines) else { return };
        let monitors = &mut self.monitors;
        match event {
            WatchEvent::ListStarted => monitors.expected.begin_list(defines),
            WatchEvent::Listed(objects) | WatchEvent::Applied(objects) => objects.for_each(|meta| {
                let has_changed = monitors.expected.observe(defines, meta.name, meta.resource_version);
                if has_changed && defines == Defines::Resources {
                    monitors.add_missing(meta.name);
                    state.watches.set_missing_kinds(&monitors.missing, state.clock.now());
                }
            }),
            WatchEvent::Deleted(objects) => {
                objects.for_each(|meta| monitors.expected.delete(defines, meta.name));
                self.update_missing_kinds(state);
                self.collect_if_all_listed(out);
            }
            WatchEvent::ListDone(_) => {
                monitors.expected.end_list(defines);
                self.update_missing_kinds(state);
                self.look_up_definitions(out);
            }
            _ => {}
        }
    }

    /// Recomputes which expected kinds are missing from discovery (S8).
    fn update_missing_kinds(&mut self, state: &mut State) {
        self.monitors.find_missing();
        state.watches.set_missing_kinds(&self.monitors.missing, state.clock.now());
    }

    /// Asks the caller to read CRDs and APIServices in full, because the watches return only their metadata (S8).
    fn look_up_definitions(&self, out: &mut Output) {
        let expected = &self.monitors.expected;
        if let Some(api_services) = self.monitors.defining(Defines::GroupVersions)
            && expected.needs_api_services()
        {
            out.notices.push(Notice::ListApiServices(api_services.clone()));
        }
        let Some(definitions) = self.monitors.defining(Defines::Resources) else { return };
        let unread = self.monitors.missing().iter().filter(|name| expected.needs_read(name));
        let reads = unread.take(DEFINITIONS_READ_MAX);
        out.notices.extend(reads.map(|name| Notice::ReadDefinition(definitions.clone(), name.clone())));
    }

    /// Applies the result of [`Notice::ReadDefinition`]: the definition's name, its resourceVersion, and whether the
    /// server has accepted it and serves any of its versions.
    pub fn definition_read(
        &mut self,
        state: &mut State,
        (name, resource_version, is_served): (&str, &str, bool),
        out: &mut Output,
    ) {
        self.monitors.expected.record_served(name, resource_version, is_served);
        self.update_missing_kinds(state);
        self.collect_if_all_listed(out);
    }

    /// Applies the result of [`Notice::ListApiServices`]: the name of each APIService, and whether it belongs to an
    /// aggregated API.
    pub fn api_services_listed(
        &mut self,
        state: &mut State,
        api_services: &[(String, bool)],
        out: &mut Output,
    ) {
        self.monitors.record_api_services(api_services);
        self.update_missing_kinds(state);
        self.collect_if_all_listed(out);
    }

    fn list_done(&mut self, state: &mut State, id: MonitorId, version: &str, out: &mut Output) {
        state.end_list(id.source, &mut out.effects);
        let were_all_lost = self.monitors.are_all_lost();
        let Some(monitor) = self.monitors.get_mut(id) else { return };
        let is_first = !monitor.is_synced();
        let is_restore = monitor.record_list(version, state.now(), &mut out.notices);
        if is_restore {
            return self.start_again(state, id, version, out);
        }
        out.notices.push(Notice::Listed(id, is_first));
        self.resume_if_ready(state.now(), were_all_lost, out);
    }

    /// Handles a server that returned older data than before, as after a restore (S7). For kube-apiserver, all proofs
    /// of absence are discarded, and collection pauses until everything is relisted. An aggregated API has separate
    /// storage and often resets its resourceVersions, so only its own resources are relisted, without a pause.
    fn start_again(&mut self, state: &mut State, id: MonitorId, version: &str, out: &mut Output) {
        let Some(resource) = self.monitors.get(id).map(|monitor| monitor.resource.clone()) else { return };
        let (first, version) = (out.notices.len(), version.to_owned());
        let is_aggregated = self.monitors.expected.is_aggregated(&resource.group, &resource.version);
        state.begin_epoch(is_aggregated.then_some(&*resource.group), &mut out.effects);
        if is_aggregated {
            out.notices.push(Notice::ListingAgain(resource.clone(), version));
            let has_same_server =
                |other: &ApiResource| (&other.group, &other.version) == (&resource.group, &resource.version);
            self.monitors.restart(has_same_server, &mut out.notices);
        } else {
            out.notices.push(Notice::PausedAfterRestore(resource, version));
            if self.phase != Phase::Starting {
                self.phase = Phase::Restored;
            }
            self.monitors.restart(|_| true, &mut out.notices);
            self.monitors.await_lists();
            self.first_lists_due = Some(state.now() + FIRST_LISTS_WITHIN);
        }
        update_watches(state, first, out);
    }

    /// Replaces all readers. The new ones list their resources again.
    pub(super) fn relist_all(&mut self, state: &mut State, out: &mut Output) {
        let resources: Vec<ApiResource> =
            self.monitors.iter().map(|monitor| monitor.resource.clone()).collect();
        let first = out.notices.len();
        resources.into_iter().for_each(|resource| self.monitors.replace_reader(resource, &mut out.notices));
        update_watches(state, first, out);
    }

    /// Pauses collection because a watch cannot reach the API server (S7). The server may come back restored from a
    /// backup, and workers could reach it before the watches notice. Collection continues when the watches have
    /// reconnected, or after a timeout. A watch that never reconnects pauses collection only once, so it does not hold
    /// up other resources repeatedly (S3).
    fn pause_without_server(&mut self, now: Duration, out: &mut Output) {
        if self.phase == Phase::Collecting {
            self.phase = Phase::Lost;
            self.silent_since = Some(now);
            self.first_lists_due = Some(now + FIRST_LISTS_WITHIN);
            out.notices.push(Notice::PausedWithoutServer);
        }
    }

    /// Resumes collection if possible, after a watch has reconnected or completed a list.
    fn resume_if_ready(&mut self, now: Duration, were_all_lost: bool, out: &mut Output) {
        let is_back = were_all_lost && !self.monitors.are_all_lost();
        if is_back && self.phase != Phase::Collecting {
            // This is the first watch to reconnect after an outage. Restart the timeout, so that the other watches have
            // time to reconnect too: the timeout is as long as their maximum back-off.
            self.first_lists_due = Some(now + FIRST_LISTS_WITHIN);
        }
        self.collect_if_all_listed(out);
    }

    /// Processes a discovery response. A response without any resources changes nothing (kubernetes/kubernetes#60037).
    pub fn discovered(&mut self, state: &mut State, now: Duration, answer: &Discovery, out: &mut Output) {
        state.set_now(now);
        let first = out.notices.len();
        if answer.resources.is_empty() {
            return out.notices.push(Notice::NothingServed);
        }
        let (cascades, context) = state.split_cascades();
        let is_ignored = |resource: &ApiResource| self.monitors.is_ignored(resource);
        for resource in cascades.resources_to_relist(&answer.resources, is_ignored, &context) {
            self.monitors.relist(resource);
        }
        let kinds = self.monitors.update(answer, now, &mut out.notices);
        update_watches(state, first, out);
        match kinds {
            Some(kinds) => state.set_kinds(kinds, &mut out.effects),
            None => state.requeue_served(None, &mut out.effects),
        }
        state.watches.set_missing_kinds(&self.monitors.missing, state.clock.now());
        self.look_up_definitions(out);
        if !self.is_discovered {
            self.is_discovered = true;
            self.monitors.await_lists();
            self.first_lists_due = Some(now + FIRST_LISTS_WITHIN);
            out.notices.push(Notice::Discovered);
        }
        self.collect_if_all_listed(out);
    }

    /// Call this at the time that [`GraphBuilder::due`] returns. Collection then starts with the resources that have
    /// been listed. If no server responds or nothing is listed yet, the timeout starts again instead.
    pub fn first_lists_due(&mut self, now: Duration, out: &mut Output) {
        if self.first_lists_due.is_none_or(|due| now < due) {
            return;
        }
        let lists_due = self.monitors.last_awaited_list_at(now).map(|sent_at| sent_at + FIRST_LISTS_WITHIN);
        if lists_due.is_some_and(|due| now < due) {
            // The time in the client's own queue is no failure of a resource. If collection began without a healthy
            // one, owners in foreground deletion would go before their dependents of this kind.
            self.first_lists_due = lists_due;
        } else if self.monitors.are_all_lost() || self.silent_since.is_some() {
            // Keep waiting: the watches cannot reach a server, so workers could not either.
            self.first_lists_due = Some(now + FIRST_LISTS_WITHIN);
        } else if self.monitors.iter().all(|monitor| !monitor.is_synced()) {
            // There is nothing to collect, and the program must not report that it is ready.
            let error = self.monitors.iter().filter_map(Monitor::last_error).min();
            out.notices.push(Notice::NothingListed(error.unwrap_or("no list is complete").to_owned()));
            self.first_lists_due = Some(now + FIRST_LISTS_WITHIN);
        } else {
            self.collect("not everything is listed, but 30 s have passed", out);
        }
    }

    /// Call this if no worker could be started after [`Notice::Collecting`]. The notice is repeated a second later.
    pub fn could_not_collect(&mut self, now: Duration) {
        self.phase = Phase::Starting;
        self.first_lists_due = Some(now + TRY_AGAIN_AFTER);
    }

    /// Call this if the reader for [`Notice::Start`] could not be started. The next discovery response starts a new
    /// reader.
    pub fn could_not_start(&mut self, id: MonitorId) {
        if let Some(monitor) = self.monitors.get_mut(id) {
            monitor.reader_ended();
        }
    }

    fn collect_if_all_listed(&mut self, out: &mut Output) {
        let needs_all = match self.phase {
            Phase::Collecting => return,
            Phase::Starting | Phase::Restored => true,
            Phase::Lost => false,
        };
        let is_listed =
            |it: &Monitor| (it.is_synced() || it.is_listed_by_namespace || !needs_all) && !it.is_lost();
        let is_complete = self.monitors.missing().is_empty() || !needs_all;
        if self.is_discovered && is_complete && self.monitors.iter().all(is_listed) {
            let why = match needs_all {
                true if self.monitors.iter().all(Monitor::is_synced) => "everything is listed",
                true => "everything is listed, except in namespaces with unreadable objects",
                false => "the watches continue",
            };
            self.collect(why, out);
        }
    }

    fn collect(&mut self, why: &'static str, out: &mut Output) {
        (self.first_lists_due, self.silent_since) = (None, None);
        self.phase = Phase::Collecting;
        out.notices.push(Notice::Collecting(why));
    }
}

/// Registers and unregisters watches in `state`, according to `out.notices[first..]`. A watch is registered before it
/// opens, so that owners in foreground deletion already wait for it to catch up.
fn update_watches(state: &mut State, first: usize, out: &mut Output) {
    for notice in out.notices.iter().skip(first) {
        match notice {
            Notice::Start(id, resource) => state.begin_watch(id.source, resource.clone()),
            Notice::End(id, _) => state.unserve(id.source, &mut out.effects),
            _ => {}
        }
    }
}

/// Reports a malformed object, unless the graph already marks it as malformed.
fn report_malformed(state: &State, seen: &Observation<'_>, malformed: Malformed, out: &mut Output) {
    let is_known = state.graph().get(&Uid::new(seen.uid)).is_some_and(Node::is_malformed);
    if !seen.uid.is_empty() && !is_known {
        out.notices.push(Notice::Malformed(seen.coordinate(), malformed));
    }
}

/// Records the resourceVersion of an event, and triggers discovery if the event may change which resources are served
/// (S2).
fn record_event(monitor: &mut Monitor, version: &str, out: &mut Output) {
    monitor.record_version(version);
    if monitor.defines().is_some() {
        out.notices.push(Notice::Discover(DiscoveryTrigger::Changed));
    }
}

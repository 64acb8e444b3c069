//! The event loop of the garbage collector. Only this loop changes the graph.
//!
//! ```text
//! watches ──▶ ┐
//! workers ──▶ ├─ event loop ─▶ State (graph) ─effects─▶ queues ─▶ workers ─▶ API server
//! discovery ▶ ┘
//! ```

pub(crate) mod readers;
mod unserved;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, bounded, never, select, tick};
use gc_client::{ApiResource, Discovery, Error};
use gc_core::recording::Entry;
use gc_core::watches::{GraphBuilder, MonitorId, Notice, Output};
use gc_core::{CascadeCause, Finding, State};
use gc_graph::{Coordinate, Node};
use gc_queue::Snapshot;
use gc_telemetry::cascades;
use gc_telemetry::health::Health;
use gc_telemetry::sources::Sources;
use gc_telemetry::text::{list_names, shorten};
use gc_threads::{ThreadError, lock};
use hashbrown::{HashMap, HashSet};
use log::{debug, error, info, warn};

use crate::context::{Context, Controllers};
use crate::discovery::Question;
use crate::event_loop::readers::{Readers, Received};
use crate::leader_election::Election;
use crate::scheduling::Scheduling;
use crate::settings::Reloadable;
use crate::workers::{self, Shared};
use crate::{discovery, held_annotation};

/// The capacity of the channel from the event loop to the discovery thread. If it is full, a [`Question`] is dropped
/// and sent again after the next discovery.
const QUESTIONS_MAX: usize = 16;
/// The capacity of the channel in which workers send a [`Finding`] to the event loop, for example that an object is
/// absent.
const FINDINGS_MAX: usize = 1_024;
/// The event loop releases the state lock after it has applied this many objects, so that workers are not starved.
const OBJECTS_AT_ONCE: usize = 128;
/// Once this many effects are buffered, they are flushed to the queues before the next event (F3). A single event can
/// produce an effect for every dependent of its object.
const EFFECTS_AT_ONCE: usize = 4_096;
/// The interval of the heartbeat and of periodic checks.
const TICK: Duration = Duration::from_secs(1);
/// How long a watch must keep failing before a warning is logged. The delay avoids warnings after an API server
/// restart, when all watches fail briefly.
const UNWATCHED_WARNING_AFTER: Duration = Duration::from_secs(60);
/// Each tick reports at most this many blocked Orphan deletions, and this many held cascades. Later ticks report the
/// rest.
const REPORTED_WAITS_MAX: usize = 20;
/// Additional workers for each queue. The requests of one resource can occupy `--concurrent-gc-syncs` workers. If that
/// resource stops responding, the spare workers still serve the other resources (F1).
const SPARE_WORKERS: usize = 2;
/// The maximum number of malformed objects that the event loop remembers. `/readyz` and `/status` list them by name,
/// and a new leader posts their Events. `/metrics` reports the total number.
const NAMED_OBJECTS_MAX: usize = 20;
/// The size limit for the message that says why an object is malformed. The message can quote a megabyte of metadata.
const MALFORMED_REASON_BYTES_MAX: usize = 500;
/// The maximum number of kind names in a log line. `/metrics` reports all kinds.
const NAMED_KINDS_MAX: usize = 20;

/// Everything that can wake the event loop.
#[derive(Debug)]
enum Event {
    /// A watch has sent an event.
    Watch(Received),
    /// A worker has found that an object does not exist, or that an owner reference cannot be resolved because it is
    /// invalid or its kind is not served.
    Finding(Finding),
    /// The discovery thread has answered.
    Answer(Entry),
    /// This instance has gained or lost leadership.
    LeadershipChanged,
    /// The configuration file has changed.
    Reloaded(Box<Reloadable>),
    /// A second has passed.
    Tick,
    /// A required thread has ended.
    ThreadEnded(String),
    /// The program has received a signal, or the caller of `daemon` has asked it to stop.
    Stop,
}

/// Runs until `stop` receives a message or is disconnected. The loop also tells the TTL controllers which resources are
/// served. `watches_max` is the number of watches that the limit on open files allows.
///
/// # Errors
///
/// A one-line message if a required thread could not be started or has ended.
pub fn run(
    (sources, scheduling): (Sources, Arc<Scheduling>),
    context: Arc<Context>,
    watches_max: usize,
    reloads: &Receiver<Box<Reloadable>>,
    controllers: Controllers,
    election: Option<&Election>,
    stop: &Receiver<()>,
) -> Result<(), String> {
    let (readers, events) = Readers::new(context.client.clone(), sources.changes.clone(), watches_max);
    let (findings_in, findings) = bounded(FINDINGS_MAX);
    let shared = &Arc::new(Shared::new(sources, scheduling, context.clone(), findings_in));
    let (answers_in, answers) = bounded(1);
    let (questions, received_questions) = bounded(QUESTIONS_MAX);
    let discovery =
        gc_threads::spawn("discovery", move || discovery::run(&context, &received_questions, &answers_in))
            .map_err(|e| e.to_string())?;
    let (context, health) = (&*shared.context, &*shared.sources.health);
    let mut daemon = Loop {
        shared,
        context,
        health,
        builder: GraphBuilder::new(context.settings.ignored_resources.iter().cloned().collect()),
        readers,
        questions,
        workers: Vec::new(),
        unserved: Vec::new(),
        unchecked_names: context.settings.reloadable.named_resources.clone(),
        reported_kinds: HashSet::new(),
        unwatched_kinds: HashMap::new(),
        malformed: Vec::new(),
        controllers,
        election,
        lease_monitor: None,
        is_leader: election.is_none(),
        output: Output::default(),
    };
    let leadership_changes = election.map_or_else(never, |election| election.changes.clone());
    health.set_not_ready("waiting for discovery");
    daemon.continue_recording();
    let ticks = tick(TICK);
    let outcome = loop {
        let ended = |thread: &str| Event::ThreadEnded(thread.to_owned());
        let event = select! {
            recv(stop) -> _ => Event::Stop,
            recv(ticks) -> _ => daemon.ended_thread().map_or(Event::Tick, Event::ThreadEnded),
            recv(leadership_changes) -> change => change.map_or_else(|_| ended("election"), |()| Event::LeadershipChanged),
            recv(reloads) -> settings => settings.map_or_else(|_| ended("config"), Event::Reloaded),
            recv(answers) -> answer => answer.map_or_else(|_| ended("discovery"), Event::Answer),
            recv(findings) -> finding => finding.map_or_else(|_| ended("delete"), Event::Finding),
            recv(events) -> event => event.map_or_else(|_| ended("watch"), Event::Watch),
        };
        health.beat(Instant::now());
        match event {
            Event::Watch(first) => daemon.handle_events(first, &events),
            Event::Finding(finding) => daemon.handle_finding(finding),
            Event::Answer(answer) => daemon.handle_answer(answer),
            Event::LeadershipChanged => daemon.leadership_changed(),
            Event::Reloaded(settings) => daemon.reload(*settings),
            Event::Tick => daemon.tick(),
            Event::ThreadEnded(thread) => break Err(ThreadError::ended(&thread).to_string()),
            Event::Stop => break Ok(()),
        }
    };
    // Dropping the receivers unblocks the threads that are sending to the loop.
    drop((events, answers, findings));
    daemon.stop(discovery);
    outcome
}

/// Updates the queue metrics for a watch event with `count` objects.
fn record_metrics(received: &mut Snapshot, count: usize, waited: Duration, worked: Duration) {
    let each = worked / u32::try_from(count).unwrap_or(u32::MAX).max(1);
    received.queue_duration_seconds.observe(waited, count as u64);
    received.work_duration_seconds.observe(each, count as u64);
    received.adds_total += count as u64;
}

/// The state of the event loop.
struct Loop<'a> {
    shared: &'a Arc<Shared>,
    context: &'a Context,
    health: &'a Health,
    builder: GraphBuilder,
    readers: Readers,
    questions: Sender<Question>,
    workers: Vec<JoinHandle<()>>,
    /// Kinds for which a list or watch failure was logged as a warning. Their recovery is logged, too.
    reported_kinds: HashSet<String>,
    /// Kinds that were listed but whose watch is failing, and when the failures began.
    unwatched_kinds: HashMap<String, Instant>,
    /// Some of the malformed objects, and why they cannot be read.
    malformed: Vec<(Coordinate, String)>,
    controllers: Controllers,
    election: Option<&'a Election>,
    /// The watch on Leases. Through this watch, a standby notices at once that the leader has released the Lease.
    lease_monitor: Option<MonitorId>,
    /// Only the leader adds effects to the queues. A standby discards them.
    is_leader: bool,
    /// The resource names from the flags that still have to be checked against discovery, grouped by flag.
    unchecked_names: Vec<(&'static str, Vec<String>)>,
    /// Pending warnings, one for each resource in `unchecked_names` that the API server does not serve.
    unserved: Vec<String>,
    /// The effects and notices that have not been applied yet. The buffer is reused for all events.
    output: Output,
}

impl Loop<'_> {
    /// Applies `first` and a limited number of queued watch events, and takes the state lock only once for all of them.
    fn handle_events(&mut self, first: Received, events: &Receiver<Received>) {
        let mut state = self.shared.state();
        let mut received_metrics = lock(&self.shared.sources.changes.received);
        let mut last = Instant::now();
        let (mut next, mut objects) = (Some(first), 0);
        while let Some(received) = next {
            let (count, is_large) = (received.count(), received.is_large());
            let Received { at, monitor, event } = received;
            let waited = last.saturating_duration_since(at);
            self.context.metrics.watch_lag.observe(&event, last);
            if Some(monitor) == self.lease_monitor && !self.is_leader {
                self.election.iter().for_each(|election| election.handle_event(&event));
            }
            // Keep the events of a stopped watch out of the journal: another resource may have reused its source ID.
            if self.builder.monitors().get(monitor).is_some() {
                self.context.journal.observe(&state, monitor.source, &event);
            }
            let received_at = at.saturating_duration_since(self.context.journal.start());
            let entry = Entry::Watch { monitor, received_at, event };
            entry.apply(&mut state, &mut self.builder, &mut self.output);
            let began = std::mem::replace(&mut last, Instant::now());
            record_metrics(&mut received_metrics, count, waited, last.saturating_duration_since(began));
            if self.context.recording.is_some() {
                self.shared.record(&state, || entry);
            } else if let Entry::Watch { event, .. } = entry {
                self.readers.reuse(event);
            }
            if is_large {
                self.readers.release_large_event();
            }
            objects += count;
            let is_full = OBJECTS_AT_ONCE <= objects || EFFECTS_AT_ONCE <= self.output.effects.len();
            next = if is_full { None } else { events.try_recv().ok() };
        }
        drop(received_metrics);
        if !self.builder.is_collecting() {
            // Pause before unlocking the state, so that no worker decides on stale data (S7).
            self.shared.pause();
        }
        drop(state);
        self.apply_output();
    }

    /// Applies `entry` to the state, and adds it to the recording (R5d).
    fn change(&mut self, state: &mut State, entry: Entry) {
        entry.apply(state, &mut self.builder, &mut self.output);
        self.shared.record(state, || entry);
    }

    fn handle_finding(&mut self, finding: Finding) {
        debug!("{finding:?}");
        self.change(&mut self.shared.state(), Entry::Finding(finding));
        self.apply_output();
    }

    fn handle_answer(&mut self, answer: Entry) {
        if let Entry::Definition { name, is_served: false, .. } = &answer {
            info!(
                "the definition {name} is not accepted by the server or has no served version: it is ignored"
            );
        }
        match answer {
            Entry::Discovery(discovery) => self.handle_discovery(discovery),
            answer => self.change(&mut self.shared.state(), answer),
        }
        self.apply_output();
    }

    fn handle_discovery(&mut self, discovery: Discovery) {
        for (group_version, why) in &discovery.failed {
            debug!("discovery of {group_version} failed, its watches stay as they are: {why}");
        }
        self.controllers.discovered(&discovery);
        if !self.context.settings.collects_garbage {
            if self.health.state().not_ready.is_some() {
                self.health.set_not_ready("waiting for the first lists");
            }
            return;
        }
        // Start any workers that failed to start earlier. If there are no workers at all, garbage collection has not
        // begun yet, and `start_workers` will start them.
        if !self.workers.is_empty()
            && let Err(why) = self.start_missing_workers()
        {
            warn!("only {} of {} workers run: {why}", self.workers.len(), self.workers_wanted());
        }
        let unserved = |(flag, named): &(&str, Vec<String>)| unserved::unserved(flag, named, &discovery);
        self.unserved = self.unchecked_names.iter().flat_map(unserved).collect();
        if !self.workers.is_empty() {
            self.report_unserved_names();
        }
        self.change(&mut self.shared.state(), Entry::Discovery(discovery));
    }

    fn report_leader(&self) {
        let Some(election) = self.election else { return };
        self.health.state().leader = self.context.leadership.describe();
        self.context.metrics.set_leader(&election.lease.name, self.is_leader);
    }

    /// Handles gaining or losing leadership. A new leader queues all unfinished work from the graph, as after a restart
    /// (S6).
    fn leadership_changed(&mut self) {
        self.is_leader = self.context.leadership.is_leader();
        self.report_leader();
        if self.is_leader {
            self.inherit_cascades();
            self.shared.state().unfinished(&mut self.output.effects);
            info!("this instance leads and has {} objects to check", self.output.effects.len());
            self.apply_output();
            // Post the Events for the malformed objects that this instance found on standby. The graph builder does
            // not report these objects again.
            for (object, why) in &self.malformed {
                self.context.recorder.malformed(object.clone(), why);
            }
        }
    }

    /// Applies the effects and notices of the graph builder.
    fn apply_output(&mut self) {
        if self.is_leader {
            self.shared.apply(&mut self.output.effects);
        } else {
            self.output.effects.clear();
        }
        self.health.set_missing_kinds(self.builder.monitors().missing());
        for notice in std::mem::take(&mut self.output.notices) {
            match notice {
                Notice::Start(id, resource) => self.start_watch(id, &resource),
                Notice::End(id, resource) => self.end_watch(id, &resource),
                Notice::TooMany(resource) => {
                    warn!("{resource} is not watched: 65,536 resources are the limit");
                }
                Notice::Discover(trigger) => self.ask_discovery(Question::Discovery(trigger)),
                Notice::ReadDefinition(resource, name) => {
                    self.ask_discovery(Question::Definition(resource, name));
                }
                Notice::ListApiServices(resource) => self.ask_discovery(Question::ApiServices(resource)),
                Notice::Listed(id, is_first) => self.listed(id, is_first),
                Notice::Failed(id, error, is_new_error) => self.watch_failed(id, &error, is_new_error),
                Notice::Malformed(object, why) => self.report_malformed(object, &why.to_string()),
                Notice::VersionsKeepDecreasing(id) => self.versions_keep_decreasing(id),
                Notice::NothingServed => {
                    warn!("discovery returned no resources; continuing with the previous ones");
                    self.context.metrics.sync_errors.inc();
                }
                Notice::Discovered => {
                    info!("{} resources are watched", self.builder.monitors().iter().count());
                    self.health.set_not_ready("waiting for the first lists");
                }
                // In this arm and the next, update the health before logging, so that `/readyz` already agrees with the
                // log line.
                Notice::PausedWithoutServer => {
                    self.shared.pause();
                    self.health.set_not_ready("no API server responds");
                    warn!("no API server responds; nothing is processed until one does");
                }
                Notice::PausedAfterRestore(resource, version) => {
                    self.shared.pause();
                    self.health.set_not_ready("the server's data was restored: listing everything again");
                    warn!(
                        "{resource} is at version {version}, older than before: the server's data was restored"
                    );
                }
                Notice::ListingAgain(resource, version) => warn!(
                    "{resource} is at version {version}, older than before: its aggregated API was restored or has \
                     restarted, and is listed again"
                ),
                Notice::NothingListed(error) => {
                    self.health.set_not_ready(&format!("no resource can be listed: {error}"));
                    warn!("no resource can be listed yet, so nothing is deleted; will retry: {error}");
                }
                Notice::Collecting(why) => self.start_workers(why),
            }
        }
    }

    /// Sends a question to the discovery thread, or drops it if the channel is full; see [`QUESTIONS_MAX`].
    fn ask_discovery(&self, question: Question) {
        _ = self.questions.try_send(question);
    }

    fn start_watch(&mut self, id: MonitorId, resource: &ApiResource) {
        let name = resource.to_string();
        debug!("{name} is watched, as {}", resource.api_version());
        self.health.set_kind_listed(resource, false);
        if name == "leases.coordination.k8s.io" {
            self.lease_monitor = Some(id);
        }
        if !self.readers.start(id, resource) {
            self.change(&mut self.shared.state(), Entry::CouldNotStart(id));
        }
    }

    fn end_watch(&mut self, id: MonitorId, resource: &ApiResource) {
        let name = resource.to_string();
        info!("{name} is no longer served");
        self.readers.end(id);
        self.health.forget_kind(&name);
        self.reported_kinds.remove(&name);
    }

    fn watch_failed(&mut self, id: MonitorId, error: &Error, is_new_error: bool) {
        let Some(monitor) = self.builder.monitors().get(id) else { return };
        self.context.metrics.watch_failures.inc();
        let name = monitor.resource.to_string();
        if !monitor.is_synced() {
            self.health.set_kind_error(&name, &error.to_string());
        }
        if is_new_error && !monitor.is_synced() {
            warn!("{name} cannot be listed; will retry: {error}");
            self.reported_kinds.insert(name);
        } else {
            debug!("the watch of {name} failed and will be tried again: {error}");
        }
    }

    /// Reports an object that cannot be read in full (S9). A tenant can create many such objects, so the warning has a
    /// constant text, which the logger prints at most once a minute.
    fn report_malformed(&mut self, object: Coordinate, why: &str) {
        warn!(
            "an object is malformed: the garbage collector never deletes it, and its owners wait for it; see /status"
        );
        debug!("{object} is malformed: {why}");
        let why = shorten(why, MALFORMED_REASON_BYTES_MAX);
        if self.is_leader {
            self.context.recorder.malformed(object.clone(), &why);
        }
        if self.malformed.len() < NAMED_OBJECTS_MAX {
            self.malformed.push((object, why));
        }
        self.show_malformed();
    }

    fn show_malformed(&mut self) {
        let state = self.shared.state();
        let count = state.graph().malformed_len();
        self.malformed.retain(|(object, _)| state.graph().get(&object.uid).is_some_and(Node::is_malformed));
        drop(state);
        let name =
            |(object, _): &(Coordinate, _)| format!("{} {}/{}", object.kind, object.namespace, object.name);
        self.health.state().malformed = (count, self.malformed.iter().map(name).collect());
    }

    fn versions_keep_decreasing(&self, id: MonitorId) {
        let Some(monitor) = self.builder.monitors().get(id) else { return };
        let name = &monitor.resource;
        warn!("the resourceVersions of {name} keep decreasing, so this no longer counts as a restore");
    }

    fn listed(&mut self, id: MonitorId, is_first: bool) {
        let Some(monitor) = self.builder.monitors().get(id) else { return };
        let name = monitor.resource.to_string();
        if !is_first {
            debug!("{name} is listed again");
            self.context.metrics.watch_restarts.inc();
            return;
        }
        match self.reported_kinds.take(&name) {
            Some(_) => info!("{name} is listed now"),
            None => debug!("{name} is listed"),
        }
        self.health.set_kind_listed(&monitor.resource, true);
    }

    /// Starts the workers, or lets them continue after a pause (S4).
    fn start_workers(&mut self, why: &str) {
        self.report_missing_kinds();
        self.inherit_cascades();
        // Warn now about resources that the flags name but the server does not serve. An earlier warning could be
        // wrong, because an API server that has just started does not serve custom resources yet.
        self.report_unserved_names();
        // If only some of the workers can be started, the next discovery tries again.
        if let Err(error) = self.start_missing_workers()
            && self.workers.is_empty()
        {
            error!("{error}; trying again");
            return self.change(&mut self.shared.state(), Entry::CouldNotCollect);
        }
        let nodes = self.shared.state().graph().len();
        let resources = self.builder.monitors().iter().count();
        info!("collecting: {why}; {nodes} objects in {resources} resources");
        if self.builder.is_collecting() {
            self.shared.scheduling.permits.reset();
            self.health.set_ready();
            self.shared.resume();
        }
    }

    fn report_unserved_names(&mut self) {
        self.unchecked_names.clear();
        self.unserved.drain(..).for_each(|message| warn!("{message}"));
    }

    /// Logs one line with the kinds that are not listed or not served, or whose watch has lost its connection.
    fn report_missing_kinds(&mut self) {
        let monitors = self.builder.monitors();
        let unlisted = monitors.iter().filter(|monitor| !monitor.is_synced());
        self.reported_kinds.extend(unlisted.map(|monitor| monitor.resource.to_string()));
        let missing = monitors.iter().filter(|monitor| !monitor.is_synced() || monitor.is_lost());
        let mut names: BTreeSet<String> = missing.map(|monitor| monitor.resource.to_string()).collect();
        names.extend(monitors.missing().iter().cloned());
        if !names.is_empty() {
            self.context.metrics.sync_errors.inc_by(names.len() as u64);
            warn!("collecting without {}", list_names(&names, names.len(), NAMED_KINDS_MAX));
        }
    }

    /// Reports kinds that were listed, but cannot be watched any more. One cause is a conversion webhook that fails.
    fn report_unwatched_kinds(&mut self) {
        // Skip watches that cannot reach the API server, because an outage is reported separately.
        let monitors =
            self.builder.monitors().iter().filter(|monitor| monitor.is_synced() && !monitor.is_lost());
        let failing: BTreeMap<String, String> = monitors
            .filter_map(|monitor| Some((monitor.resource.to_string(), monitor.last_error()?.to_owned())))
            .collect();
        self.unwatched_kinds.retain(|kind, _| {
            let is_failing = failing.contains_key(kind);
            if !is_failing && self.reported_kinds.remove(kind) {
                info!("{kind} is watched again");
            }
            is_failing
        });
        for (kind, error) in &failing {
            let since = self.unwatched_kinds.entry(kind.clone()).or_insert_with(Instant::now);
            if UNWATCHED_WARNING_AFTER <= since.elapsed() && self.reported_kinds.insert(kind.clone()) {
                warn!("{kind} cannot be watched, so its new objects are not collected; will retry: {error}");
            }
        }
        self.health.set_watch_errors(&failing);
    }

    fn start_missing_workers(&mut self) -> Result<(), String> {
        let (wanted, shared) = (self.workers_wanted(), self.shared);
        workers::start_missing(&mut self.workers, wanted, |name, body| {
            let shared = Arc::clone(shared);
            gc_threads::spawn(name, move || body(&shared)).map_err(|e| e.to_string())
        })
    }

    /// The number of workers for both queues together.
    fn workers_wanted(&self) -> usize {
        2 * (self.context.settings.concurrent_gc_syncs + SPARE_WORKERS)
    }

    /// The name of a required thread that has ended, if any.
    fn ended_thread(&self) -> Option<String> {
        gc_threads::first_ended(&self.workers).or_else(|| self.controllers.ended_thread())
    }

    /// Logs the start and the end of a shortage of threads or file descriptors that leaves some kinds unwatched (F4).
    fn report_shortage(&mut self) {
        let served = self.builder.monitors().iter().count();
        let shortage = self.readers.shortage(served);
        let before = std::mem::replace(&mut self.health.state().shortage, shortage.clone());
        match (before, shortage) {
            (None, Some(shortage)) => warn!("{shortage}"),
            (Some(_), None) => info!("all {served} kinds are watched now"),
            _ => {}
        }
    }

    /// Reports owners whose Orphan deletion is blocked because some kinds cannot be listed (O3).
    fn report_long_waits(&mut self) {
        let mut state = self.shared.state();
        let waits = state.take_long_waits(REPORTED_WAITS_MAX);
        let (waiting, kinds) = (state.watches().orphaning_len(), state.watches().waited_for());
        drop(state);
        self.health.state().waiting_owners = (waiting, kinds.clone());
        let Some(first) = waits.first() else { return };
        warn!(
            "{first} keeps the finalizer orphan until these kinds have been listed, because they may hold its dependents: {}; \
             {} other owners wait too",
            kinds.join(", "),
            waiting.saturating_sub(1)
        );
        for owner in waits {
            self.context.recorder.orphaning_waits(owner, &kinds);
        }
    }

    /// Loads the cascading deletions that the previous leader held because of `--cascade-limit` and saved in the Lease
    /// (R5g).
    fn inherit_cascades(&mut self) {
        let cascades = held_annotation::from_annotation(&self.context.leadership.inherited_cascades());
        if self.is_leader && self.builder.is_collecting() && !cascades.is_empty() {
            let mut state = self.shared.state();
            self.change(&mut state, Entry::Inherited(cascades));
            self.context.leadership.save_cascades(&state.cascades().to_save());
        }
    }

    /// Reports the cascades that `--cascade-limit` holds, and resumes those that a user has released (R5).
    fn recheck_cascades(&mut self) {
        if !self.builder.is_collecting() {
            return;
        }
        self.inherit_cascades();
        // Only the leader resumes released cascades. A former leader still rechecks its held cascades, to drop any that
        // the new leader has completed.
        let releases = if self.is_leader { self.context.leadership.releases() } else { String::new() };
        let mut state = self.shared.state();
        if state.cascades().needs_recheck() || !releases.is_empty() {
            self.change(&mut state, Entry::Releases(releases));
        }
        if !self.is_leader {
            return;
        }
        let lease = self.election.map(|election| &election.lease);
        let held = state.take_held_cascades(REPORTED_WAITS_MAX);
        self.context.leadership.save_cascades(&state.cascades().to_save());
        drop(state);
        self.apply_output();
        for cascade in held {
            let message = cascades::describe(&cascade, lease);
            warn!("{message}");
            let object = match cascade.cause {
                CascadeCause::Owner(owner) => Some(owner),
                CascadeCause::Kind(_) | CascadeCause::Restored => lease.cloned(),
            };
            if let Some(object) = object {
                self.context.recorder.cascade_held(object, &message);
            }
        }
    }

    /// Applies the settings of a changed configuration file (R1b).
    fn reload(&mut self, settings: Reloadable) {
        self.change(&mut self.shared.state(), Entry::Options(settings.options));
        self.unchecked_names = settings.named_resources;
    }

    /// Makes readiness depend on the watches of the other controllers. Used only if the garbage collector is disabled.
    fn update_readiness(&mut self) {
        let is_ready = self.health.state().not_ready.is_none();
        if self.controllers.are_watched() {
            self.health.set_ready();
        } else if is_ready {
            self.health.set_not_ready("the resources cannot be watched");
        }
    }

    /// Begins a new recording file when one is due (R5d). This is postponed during a list, because the new file would
    /// miss the objects that were already listed.
    fn continue_recording(&self) {
        if let Some(recording) = self.context.recording.as_ref().filter(|it| it.needs_file()) {
            let state = self.shared.state();
            if !state.watches().is_listing() {
                recording.begin_file(&state, &self.builder);
            }
        }
    }

    fn tick(&mut self) {
        // While this process is suspended, its leadership can expire and then be renewed without a `LeadershipChanged`
        // event. Therefore, also check the leadership at each tick.
        if self.is_leader != self.context.leadership.is_leader() {
            self.leadership_changed();
        }
        self.report_leader();
        if self.builder.due().is_some_and(|due| due <= self.shared.now()) {
            self.change(&mut self.shared.state(), Entry::FirstListsDue);
        }
        self.apply_output();
        self.continue_recording();
        self.report_shortage();
        self.report_unwatched_kinds();
        self.report_long_waits();
        self.recheck_cascades();
        self.context.metrics.watch_lag.tick(Instant::now());
        self.context.metrics.deletion_log.tick(&self.context.journal);
        self.context.journal.tick();
        self.show_malformed();
        self.shared.drop_stale_items();
        self.shared.searches.start_next();
        self.controllers.tick();
        if !self.context.settings.collects_garbage {
            self.update_readiness();
        }
        let unsynced = self.builder.monitors().iter().filter(|monitor| !monitor.is_synced()).count();
        if 0 < unsynced {
            debug!("{unsynced} resources are not listed yet");
        }
    }

    /// Stops all threads (R6).
    fn stop(self, discovery: JoinHandle<()>) {
        self.health.set_not_ready("stopping");
        self.shared.stop();
        let (other_workers, mut others) = self.controllers.stop();
        let workers = self.workers.into_iter().chain(other_workers).collect();
        drop(self.questions);
        others.push(discovery);
        others.extend(self.readers.stop());
        self.context.end_stop(workers, others);
        let leadership = &self.context.leadership;
        // Save the held cascades in the Lease, unless this would overwrite cascades of the previous leader that this
        // instance has not loaded yet.
        if leadership.inherited_cascades().is_empty() {
            leadership.save_cascades(&self.shared.state().cascades().to_save());
        }
    }
}

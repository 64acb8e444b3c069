//! The event loop of the garbage collector. Only this loop changes the graph.
//!
//! ```text
//! watches ──▶ ┐
//! workers ──▶ ├─ event loop ─▶ State (graph) ─effects─▶ queues ─▶ workers ─▶ API server
//! discovery ▶ ┘
//! ```

mod held_cascades;
mod limit_names;
mod malformed;
mod notices;
mod readers;
mod reports;
mod silence;
mod unserved;
mod unserved_owners;
mod waiting_owners;
mod watch_events;
mod watch_report;

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, bounded, never, select, tick};
use gc_api::Finding;
use gc_client::Discovery;
use gc_core::State;
use gc_core::watches::{GraphBuilder, Input, MonitorId, Output};
use gc_telemetry::health::{Failure, Health};
use gc_telemetry::observer;
use gc_threads::ThreadError;
use log::{debug, info, warn};

use crate::context::Context;
use crate::controllers::Controllers;
use crate::discovery::{self, Question};
use crate::error::Error;
use crate::leader_election::{Election, Requests};
use crate::orphan_record::RecordKeeper;
use crate::settings::Reloadable;
use crate::state::ControllerState;
use crate::workers::{Shared, Workers, drop_stale_items};
use limit_names::LimitNames;
use malformed::MalformedObjects;
use readers::{Readers, Received};
use silence::Silence;
use unserved::NamedResources;
use unserved_owners::UnservedOwners;
use waiting_owners::report_long_waits;
use watch_report::WatchReport;

/// The capacity of the channel from the event loop to the discovery thread. If it is full, a [`Question`] is dropped
/// and sent again after the next discovery.
const QUESTIONS_MAX: usize = 16;
/// The capacity of the channel in which workers send a [`Finding`] to the event loop, for example that an object is
/// absent.
const FINDINGS_MAX: usize = 1_024;
/// The interval of the heartbeat and of periodic checks.
const TICK: Duration = Duration::from_secs(1);
/// How often an orderly stop checks whether the last sweep of the orphan record has ended.
const CLOSING_TICK: Duration = Duration::from_millis(10);
/// The time between two pings, which detect an API server that is frozen or has stopped.
const PING_INTERVAL: Duration = Duration::from_secs(2);

/// Everything that can wake the event loop.
#[derive(Debug)]
enum Event {
    /// A watch has sent an event.
    Watch(Received),
    /// A worker has found that an object does not exist, or that an owner reference cannot be resolved because it is
    /// invalid or its kind is not served.
    Finding(Finding),
    /// The discovery thread has answered.
    Answer(Input),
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
/// A required thread could not be started, or has ended.
pub fn run_event_loop(
    owned: ControllerState,
    context: Arc<Context>,
    watches_max: usize,
    reloads: &Receiver<Box<Reloadable>>,
    controllers: Controllers,
    election: Option<&Election>,
    stop: &Receiver<()>,
) -> Result<(), Error> {
    let (readers, events) = Readers::new(context.client.clone(), owned.reports.changes.clone(), watches_max);
    let (findings_in, findings) = bounded(FINDINGS_MAX);
    let shared = &Arc::new(Shared::new(owned, context.clone(), findings_in));
    let (answers_in, answers) = bounded(1);
    let (questions, received_questions) = bounded(QUESTIONS_MAX);
    let client = context.client.clone();
    let discovery =
        gc_threads::spawn("discovery", move || discovery::run(&context, &received_questions, &answers_in))?;
    let (context, health) = (&*shared.context, &*shared.health);
    let record_lease = election.filter(|_| context.settings.collects_garbage).map(|election| &election.lease);
    let mut daemon = Loop {
        shared,
        context,
        health,
        builder: GraphBuilder::new(context.settings.ignored_resources.iter().cloned().collect()),
        readers,
        questions,
        workers: Workers::new(Arc::clone(shared)),
        named_resources: NamedResources::new(context.settings.reloadable.named_resources.clone()),
        limit_names: LimitNames::new(context.settings.reloadable.options.clone()),
        watch_report: WatchReport::new(health, &context.metrics),
        silence: Silence::default(),
        malformed: MalformedObjects::default(),
        unserved_owners: UnservedOwners::default(),
        controllers,
        election,
        orphan_record: record_lease.map(|lease| RecordKeeper::start(shared, lease)).transpose()?,
        lease_monitor: None,
        is_leader: election.is_none(),
        output: Output::default(),
    };
    let ping = gc_threads::spawn("ping", move || client.ping_connections(PING_INTERVAL))?;
    let leadership_changes = election.map_or_else(never, |election| election.changes.clone());
    health.set_not_ready("waiting for discovery");
    daemon.report_role();
    daemon.tick_observers();
    let ticks = tick(TICK);
    let mut stop = stop.clone();
    let mut closing_ticks = never();
    let outcome = loop {
        let ended = |thread: &str| Event::ThreadEnded(thread.to_owned());
        let event = select! {
            recv(stop) -> _ => Event::Stop,
            recv(closing_ticks) -> _ => Event::Stop,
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
            Event::ThreadEnded(thread) => break Err(ThreadError::ended(&thread).into()),
            Event::Stop if daemon.close_record() => break Ok(()),
            Event::Stop => {
                stop = never();
                closing_ticks = tick(CLOSING_TICK);
            }
        }
    };
    // Dropping the receivers unblocks the threads that are sending to the loop.
    drop((events, answers, findings));
    daemon.stop([discovery, ping]);
    outcome
}

/// The state of the event loop.
struct Loop<'a> {
    shared: &'a Shared,
    context: &'a Context,
    health: &'a Health,
    builder: GraphBuilder,
    readers: Readers,
    questions: Sender<Question>,
    workers: Workers,
    watch_report: WatchReport<'a>,
    silence: Silence,
    malformed: MalformedObjects,
    unserved_owners: UnservedOwners,
    controllers: Controllers,
    election: Option<&'a Election>,
    /// `None` without leader election.
    orphan_record: Option<RecordKeeper>,
    /// The watch on Leases. Through this watch, a standby notices at once that the leader has released the Lease.
    lease_monitor: Option<MonitorId>,
    /// Only the leader adds effects to the queues. A standby discards them.
    is_leader: bool,
    named_resources: NamedResources,
    limit_names: LimitNames,
    /// The effects and notices that have not been applied yet. The buffer is reused for all events.
    output: Output,
}

impl Loop<'_> {
    /// Applies `input` to the state, and tells the observers.
    #[expect(clippy::needless_pass_by_value, reason = "each caller builds the input in place")]
    fn change(&mut self, state: &mut State, input: Input) {
        state.apply_input(&mut self.builder, &input, &mut self.output);
        self.shared.report_applied(state, &input);
    }

    fn handle_finding(&mut self, finding: Finding) {
        debug!("{finding:?}");
        self.change(&mut self.shared.state(), Input::Finding(finding));
        self.apply_output();
    }

    fn handle_answer(&mut self, answer: Input) {
        if let Input::Definition { name, is_served: false, .. } = &answer {
            info!(
                "the definition {name} is not accepted by the server or has no served version: it is ignored"
            );
        }
        match answer {
            Input::Discovery(discovery) => self.handle_discovery(discovery),
            answer => self.change(&mut self.shared.state(), answer),
        }
        self.apply_output();
    }

    fn handle_discovery(&mut self, discovery: Discovery) {
        for (group_version, why) in &discovery.failed {
            debug!("discovery of {group_version} failed, its watches stay as they are: {why}");
        }
        self.health.set_unavailable_apis(&discovery.failed);
        self.controllers.discovered(&discovery);
        if !self.context.settings.collects_garbage {
            if self.health.state().not_ready.is_some() {
                self.health.set_not_ready("waiting for the first lists");
            }
            return;
        }
        // Start any workers that failed to start earlier. If there are no workers at all, garbage collection has not
        // begun yet, and `start_workers` will start them.
        if !self.workers.threads.is_empty()
            && let Err(why) = self.workers.start_missing()
        {
            warn!("only {} of {} workers run: {why}", self.workers.threads.len(), self.workers.wanted());
        }
        self.named_resources.check(&discovery);
        if !self.workers.threads.is_empty() {
            self.named_resources.warn();
        }
        if let Some(options) = self.limit_names.discovered(&discovery) {
            self.change(&mut self.shared.state(), Input::Options(options));
        }
        self.change(&mut self.shared.state(), Input::Discovery(discovery));
    }

    fn report_role(&self) {
        let is_collecting =
            self.is_leader && !self.context.is_dry_run() && self.context.settings.collects_garbage;
        self.context
            .observers
            .notify(&observer::Event::RoleChanged { is_standby: !self.is_leader, is_collecting });
    }

    fn report_leader(&self) {
        let Some(election) = self.election else { return };
        let record = self.orphan_record.as_ref().filter(|_| self.is_leader);
        self.health.state().leader = match record.and_then(RecordKeeper::read_failure) {
            Some(failure) => Some(Err(Failure(failure))),
            None => self.context.leadership.describe(),
        };
        self.context.metrics.set_leader(&election.lease.name, self.is_leader);
    }

    /// Handles gaining or losing leadership. A new leader queues all unfinished work from the graph, as after a restart
    /// (S6).
    fn leadership_changed(&mut self) {
        let was_leader = std::mem::replace(&mut self.is_leader, self.context.leadership.is_leader());
        if was_leader && !self.is_leader {
            let cause = self.context.leadership.cause_of_loss();
            warn!("this instance no longer leads, and deletes nothing until it is elected again: {cause}");
        }
        self.report_leader();
        self.report_role();
        if self.is_leader {
            self.inherit_cascades();
            self.shared.state().unfinished(&mut self.output.effects);
            info!("this instance leads and has {} objects to check", self.output.effects.len());
            self.apply_output();
            self.malformed.post_events(self.shared);
        }
    }

    /// The name of a required thread that has ended, if any.
    fn ended_thread(&self) -> Option<String> {
        gc_threads::first_ended(&self.workers.threads)
            .or_else(|| self.controllers.ended_thread())
            .or_else(|| self.orphan_record.as_ref()?.ended_thread())
    }

    /// The orphan record, if this instance may sweep it now.
    fn active_record(&mut self) -> Option<&mut RecordKeeper> {
        self.orphan_record.as_mut().filter(|_| self.is_leader && self.builder.is_collecting())
    }

    /// Returns whether the program may stop. Until then it goes on collecting, while the orphan record is swept.
    fn close_record(&mut self) -> bool {
        self.active_record().is_none_or(RecordKeeper::close)
    }

    /// Applies the settings of a changed configuration file (R1b).
    fn reload(&mut self, settings: Reloadable) {
        let options = self.limit_names.reloaded(settings.options);
        self.change(&mut self.shared.state(), Input::Options(options));
        self.named_resources.unchecked = settings.named_resources;
        self.apply_output();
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

    fn tick_observers(&self) {
        let lock_state = &|| self.shared.state();
        self.context.observers.notify(&observer::Event::Tick { lock_state, builder: &self.builder });
    }

    fn tick(&mut self) {
        // While this process is suspended, its leadership can expire and then be renewed without a `LeadershipChanged`
        // event. Therefore, also check the leadership at each tick.
        if self.is_leader != self.context.leadership.is_leader() {
            self.leadership_changed();
        }
        self.report_leader();
        if self.builder.due().is_some_and(|due| due <= self.shared.now()) {
            self.change(&mut self.shared.state(), Input::FirstListsDue);
        }
        self.shared.state().prune_late_dependents();
        self.apply_output();
        if let Some(record) = self.active_record() {
            record.tick();
        }
        self.silence.report(&self.context.client, self.health);
        self.watch_report.shortage(self.builder.monitors(), &self.readers);
        self.watch_report.unwatched_kinds(self.builder.monitors());
        report_long_waits(self.shared);
        self.unserved_owners.warn(self.shared);
        if let Some(held) = self.recheck_cascades() {
            self.apply_output();
            self.report_held_cascades(held);
        }
        self.context.metrics.watch_lag.tick(Instant::now());
        self.context.deletion_log.tick(&self.context.observers);
        self.tick_observers();
        self.update_reports();
        self.malformed.show(self.shared);
        self.health.set_workers_stuck_for(self.shared.workers_stuck_for());
        drop_stale_items(self.shared);
        gc_workers::queue_probes(self.shared);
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
    fn stop(self, threads: [JoinHandle<()>; 2]) {
        self.context.observers.notify(&observer::Event::Stopping);
        self.health.set_not_ready("stopping");
        self.shared.stop();
        let (other_workers, mut others) = self.controllers.stop();
        let workers = self.workers.threads.into_iter().chain(other_workers).collect();
        drop(self.questions);
        others.extend(threads);
        others.extend(self.orphan_record.map(RecordKeeper::stop).unwrap_or_default());
        others.extend(self.readers.stop());
        self.context.end_stop(workers, others);
        let leadership = &self.context.leadership;
        // Save the held cascades in the Lease, unless this would overwrite cascades of the previous leader that this
        // instance has not loaded yet.
        if leadership.inherited_cascades().is_empty() {
            leadership.save_cascades(self.shared.state().cascades(), Requests::new());
        }
    }
}

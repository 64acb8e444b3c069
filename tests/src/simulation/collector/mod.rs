//! A single-threaded garbage collector, which runs the work of gc-daemon's threads one step at a time.
//!
//! The decisions (gc-core), the graph, the graph builder (`gc_core::watches`), the queues, the workers (gc-workers), their
//! scheduler (gc-fair), the client's limit on requests in flight, the schedule of discovery and the list-and-watch logic
//! are the real code. Only the code that runs them in threads is replaced.

mod host;
pub(super) mod worker;

use std::collections::VecDeque;
use std::rc::Rc;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use gc_api::{Finding, MetaBatch};
use gc_client::{ApiResource, Discovery, Error, MetaRef, ReflectorOptions, WatchEvent};
use gc_core::orphan_record::RecordEvent;
use gc_core::watches::{DiscoveryResult, GraphBuilder, MonitorId, Notice, Output, Schedule};
use gc_core::{DependentSearch, State};
use gc_fair::Job;
use gc_graph::fixture::print;
use gc_graph::{Coordinate, Uid};
use gc_replay::{Entry, Line, Replay, Start};
use gc_workers::{Host, Mode};
use hashbrown::{HashMap, HashSet};

use self::host::Process;
use self::worker::{History, Worker};
use super::kinds::JOB;
use super::left_alone::LeftAlone;
use super::link::{Link, text};
use super::reader::{Reader, Received};
use super::record::Keeper;
use super::truth::{Cause, Violation, short_uid};
use super::ttl::TtlController;

/// Runs whose seed is a multiple of this number also test recording (R5d). Before each discovery result is applied,
/// they serialize the collector's state and continue with the deserialized copy.
const RECORDED_SEEDS: u64 = 8;

/// The period of the event loop's timer in gc-daemon.
const TICK: Duration = Duration::from_secs(1);

/// The configuration of the collector.
#[derive(Clone, Debug)]
pub(super) struct Setup {
    pub seed: u64,
    /// The value of `--concurrent-gc-syncs`.
    pub concurrent_syncs: usize,
    /// The job of each worker.
    pub workers: Vec<Job>,
    pub reflector: ReflectorOptions,
    /// The group and name of each resource that is not watched, to keep simulations short.
    pub ignored: HashSet<(String, String)>,
    pub core: gc_core::Options,
    pub has_jobs: bool,
    /// 0 if the collector has no orphan record.
    pub record_capacity: usize,
}

pub(super) struct Collector {
    pub process: Arc<Process>,
    pub builder: GraphBuilder,
    /// One reader (a simulated reflector) per watched resource, in the order in which the watches were started.
    pub readers: Vec<Reader>,
    pub findings: VecDeque<Finding>,
    pub workers: Vec<Worker>,
    pub left_alone: LeftAlone,
    pub keeper: Keeper,
    /// Whether an orderly stop has begun.
    pub is_closing: bool,
    /// `None` in runs without Jobs.
    pub expirer: Option<TtlController>,
    pub next_discovery: Duration,
    /// When discovery last ran, successfully or not.
    pub last_discovery: Duration,
    /// When to ask for the next search. `None` if no owner waits for one.
    pub next_search: Option<Duration>,
    /// The attempts that wait for a search.
    parked: HashMap<Uid, History>,
    was_collecting: bool,
    schedule: Schedule,
    answer: Option<Result<Rc<Discovery>, Error>>,
    runs: u64,
    setup: Setup,
    out: Output,
}

impl Collector {
    pub(super) fn start(setup: &Setup, now: Duration) -> Collector {
        // With a rate limit, each attempt begins with a trial step.
        let mode = Mode { is_rate_limited: setup.seed.is_multiple_of(3), ..Mode::default() };
        let state = State::new(setup.core.clone());
        Collector {
            process: Arc::new(Process::new(state, setup.concurrent_syncs, setup.workers.len(), mode)),
            builder: GraphBuilder::new(setup.ignored.clone()),
            readers: Vec::new(),
            findings: VecDeque::new(),
            workers: setup.workers.iter().map(|&job| Worker { job, attempt: None }).collect(),
            left_alone: LeftAlone::default(),
            keeper: Keeper::default(),
            is_closing: false,
            expirer: if setup.has_jobs { TtlController::new(now) } else { None },
            next_discovery: now,
            last_discovery: now,
            next_search: None,
            parked: HashMap::new(),
            was_collecting: false,
            schedule: Schedule::default(),
            answer: None,
            runs: 0,
            setup: setup.clone(),
            out: Output::default(),
        }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.process.state()
    }

    /// Sets the clock of the state and of the workers. Call this before each step.
    pub(super) fn set_now(&self, now: Duration) {
        self.process.parts().now = now;
    }

    /// Makes this instance the leader.
    pub(super) fn elect(&mut self, link: &mut Link) {
        self.set_now(link.now);
        self.process.state().unfinished(&mut self.out.effects);
        self.apply_record_event(&RecordEvent::Elected { capacity: self.setup.record_capacity }, link);
        if self.setup.record_capacity == 0 {
            link.truth.older_builds.insert(link.truth.life);
        }
    }

    pub(super) fn apply_record_event(&mut self, event: &RecordEvent, link: &mut Link) -> String {
        self.set_now(link.now);
        self.process.state().apply_record_event(event, &mut self.out.effects);
        let text = match event {
            RecordEvent::Swept(sweep) => text!(link, "swept, {} lists have failed", sweep.unfinished().len()),
            event => text!(link, "{event:?}"),
        };
        text + &self.carry_out(link)
    }

    /// Ends the connections of the requests that are on their way. The requests may still arrive.
    pub(super) fn cut_requests(&mut self, link: &mut Link) {
        link.late_records.extend(self.keeper.cut());
        self.for_each_request(|traffic, since| {
            let life = link.truth.life;
            link.late
                .extend(traffic.sent().map(|request| (request.clone(), Cause::of(request, since, life))));
            traffic.fail_in_flight(false);
        });
    }

    /// Applies the graph builder's effects and notices. Returns a description for the trace.
    fn carry_out(&mut self, link: &mut Link) -> String {
        let mut text = String::new();
        gc_workers::queue_effects(&*self.process, &self.out.effects);
        for effect in self.out.effects.drain(..) {
            text += &text!(link, "; {effect}");
        }
        let is_collecting = self.builder.is_collecting();
        if !std::mem::replace(&mut self.was_collecting, is_collecting) && is_collecting {
            self.process.scheduler().reset_breaker();
        }
        for notice in std::mem::take(&mut self.out.notices) {
            match notice {
                Notice::Start(id, resource) => {
                    text += &text!(link, "; watches {}", resource.resource);
                    self.start_reader(id, resource, link);
                }
                Notice::End(id, resource) => {
                    text += &text!(link, "; {} is no longer watched", resource.resource);
                    if let Some(expirer) = self.expirer.as_mut().filter(|_| is_jobs(&resource)) {
                        expirer.stop();
                    }
                    let Some(at) = self.position(id) else { continue };
                    self.readers.remove(at).close_watch(link);
                }
                Notice::Discover(trigger) => {
                    self.next_discovery =
                        self.next_discovery.min(link.now + self.schedule.triggered(trigger));
                }
                Notice::Failed(..) => {}
                other => text += &text!(link, "; {other:?}"),
            }
        }
        text
    }

    fn position(&self, id: MonitorId) -> Option<usize> {
        self.readers.iter().position(|reader| reader.id.source == id.source)
    }

    /// Starts a reader for `resource`. If the resource already has a reader, the new one replaces it and takes over its
    /// pending events.
    fn start_reader(&mut self, id: MonitorId, resource: ApiResource, link: &mut Link) {
        self.runs += 1;
        let options = ReflectorOptions { seed: self.setup.seed ^ self.runs, ..self.setup.reflector.clone() };
        let mut reader = Reader::new(resource, id, &options);
        match self.position(id) {
            Some(at) => {
                let old = &mut self.readers[at];
                old.close_watch(link);
                reader.take_over(old);
                *old = reader;
            }
            None => self.readers.push(reader),
        }
    }

    /// Whether new writes have hidden the last restore from one of the readers. A reader detects a restore by a
    /// decrease in the server's resourceVersion. The decrease is hidden if the server catches up with the reader's last
    /// resourceVersion before the reader lists again.
    pub(super) fn is_overtaken(&self, link: &Link) -> bool {
        let version = link.server.resource_version();
        self.readers.iter().any(|reader| {
            !reader.has_listed_since_restore(link)
                && reader.is_ahead_of(link.restored_to)
                && !reader.is_ahead_of(version)
        })
    }

    /// Delivers a reader's next event to the graph.
    pub(super) fn deliver(&mut self, at: usize, link: &mut Link) -> String {
        let Some((received, is_valid)) = self.readers[at].next_change() else { return String::new() };
        let Received { monitor, event, at: received_at } = received;
        if let (true, WatchEvent::Listed(objects) | WatchEvent::Applied(objects)) = (is_valid, &event) {
            objects.for_each(|meta| link.truth.note_shown(meta.uid, meta.resource_version));
        }
        if let WatchEvent::Listed(objects) | WatchEvent::Applied(objects) = &event {
            objects.for_each(|meta| self.left_alone.note_shown(self.process.state().graph(), &meta));
        }
        if let (true, WatchEvent::Deleted(objects)) = (is_valid, &event) {
            objects.for_each(|meta| {
                for dependent in self.known_dependents(&Uid::new(meta.uid)) {
                    link.truth.note_lost_owner(dependent.to_string(), meta.uid.to_owned());
                }
            });
        }
        if let Some(expirer) = &mut self.expirer
            && is_jobs(&self.readers[at].resource)
            && self.builder.monitors().get(monitor).is_some()
        {
            expirer.handle_event(link, &event);
        }
        let text = text!(link, "{}", describe(&event));
        self.builder.handle_event(
            &mut self.process.state(),
            link.now,
            received_at,
            monitor,
            &event,
            &mut self.out,
        );
        text + &self.carry_out(link)
    }

    /// Applies the next queued finding to the graph. A finding is a fact that a worker has learned, for example that an
    /// owner is absent.
    pub(super) fn take_finding(&mut self, link: &mut Link) -> String {
        let Some(finding) = self.findings.pop_front() else { return String::new() };
        let text = match &finding {
            Finding::Absent(coordinate, _) => text!(link, "absent {}", show_coordinate(coordinate)),
            Finding::Impossible(coordinate) => text!(link, "impossible {}", show_coordinate(coordinate)),
        };
        self.process.state().apply(&finding, &mut self.out.effects);
        text + &self.carry_out(link)
    }

    /// Runs discovery once, like gc-daemon's discovery thread, and stores the result for `apply_discovery`.
    pub(super) fn run_discovery(&mut self, link: &mut Link) -> Result<String, Violation> {
        let answer = link.discover()?;
        self.next_discovery = link.now + self.schedule.next(DiscoveryResult::of(answer.as_deref()));
        self.last_discovery = link.now;
        if let Ok(discovery) = &answer {
            link.truth.note_announced(discovery.resources.iter().map(ApiResource::api_version));
        }
        let text = match &answer {
            Ok(discovery) => {
                text!(link, "{} resources, {} failed", discovery.resources.len(), discovery.failed.len())
            }
            Err(error) => error.to_string(),
        };
        self.answer = Some(answer);
        Ok(text)
    }

    pub(super) fn has_answer(&self) -> bool {
        self.answer.is_some()
    }

    /// Whether discovery is idle: no result is waiting to be applied, and nothing requires an early rerun.
    pub(super) fn is_discovery_quiet(&self) -> bool {
        let is_missing = self.builder.monitors().iter().any(|monitor| monitor.is_missing());
        self.answer.is_none() && self.schedule.is_quiet() && !is_missing
    }

    /// Passes the result of discovery to the graph builder (S1 to S3).
    pub(super) fn apply_discovery(&mut self, link: &mut Link) -> String {
        let Some(Ok(discovery)) = self.answer.take() else {
            return "failed: nothing changes".into();
        };
        if self.setup.seed.is_multiple_of(RECORDED_SEEDS) {
            let restored = recorded(&self.state(), &self.builder);
            assert!(restored.is_some(), "the state cannot be recorded");
            restored.into_iter().for_each(|restored| (*self.process.state(), self.builder) = restored);
        }
        self.builder.discovered(&mut self.process.state(), link.now, &discovery, &mut self.out);
        let text = self.carry_out(link);
        text!(link, "{} watches{text}", self.readers.len())
    }

    /// Starts garbage collection if the wait for the initial lists has timed out (S4).
    pub(super) fn wake(&mut self, link: &mut Link) -> String {
        self.process.state().prune_late_dependents();
        self.builder.first_lists_due(link.now, &mut self.out);
        self.carry_out(link)
    }

    /// The dependents of `owner` that the watches have shown, and that may be written to.
    fn known_dependents(&self, owner: &Uid) -> Vec<Uid> {
        let state = self.state();
        let dependents = state.graph().get(owner).into_iter().flat_map(|it| it.dependents());
        dependents.filter(|it| !it.is_malformed()).map(|it| it.uid()).collect()
    }

    /// When the event loop's timer next has a probe to queue.
    pub(super) fn next_probe(&self) -> Option<Duration> {
        self.process.scheduler().next_probe_at().map(|at| Duration::from_secs(at.as_secs()) + TICK)
    }

    /// Runs the next search for dependents that the schedule allows.
    pub(super) fn search(&mut self, link: &mut Link) -> Result<String, Violation> {
        let (parts, now) = (&mut *self.process.parts(), link.now);
        if parts.searches.start_round(now).is_some() {
            parts.searches.end_round(&HashSet::new(), 0, now);
        }
        let Some(search) = parts.searches.start(usize::MAX, now) else {
            self.next_search = (0 < parts.searches.waiting_len()).then_some(now + TICK);
            return Ok("none may start".into());
        };
        let mut found = Vec::new();
        for owner in &search.owners {
            let (namespace, resources) = (search.namespace.clone(), search.resources.clone());
            found.push(link.search(&DependentSearch { owner: owner.clone(), namespace, resources })?);
            parts.to_orphan.add(now, owner.clone());
        }
        let text = text!(link, "{found:?}");
        let mut found: HashMap<_, _> = search.owners.iter().zip(found).collect();
        parts.searches.end(&search, now, |owner, attempt| {
            let found = found.remove(owner)?;
            let has_dependents = !found.dependents.is_empty();
            attempt.searched(found);
            Some(has_dependents)
        });
        Ok(text)
    }
}

/// Serializes the state as a recording (R5d), reads it back and returns the copy. Panics if the copy differs.
fn recorded(state: &State, builder: &GraphBuilder) -> Option<(State, GraphBuilder)> {
    let (start, at) = (Start::new("", state.clone(), builder.clone()), state.now());
    let graph: Vec<Entry> = start.graph().collect();
    let mut replay = Replay::default();
    for what in [Entry::Start(Box::new(start))].into_iter().chain(graph) {
        let line = serde_json::to_string(&Line { at, what }).ok()?;
        replay.apply(serde_json::from_str(&line).ok()?);
    }
    let (restored, builder) = replay.into_state()?;
    assert_eq!(print(restored.graph()), print(state.graph()));
    assert_eq!(restored.print_memory(), state.print_memory());
    Some((restored, builder))
}

fn is_jobs(resource: &ApiResource) -> bool {
    resource.group == JOB.group && resource.resource == JOB.plural
}

fn describe(event: &WatchEvent<MetaBatch>) -> String {
    match event {
        WatchEvent::ListStarted => "a list begins".into(),
        WatchEvent::Listed(objects) | WatchEvent::Applied(objects) => join_descriptions(objects, |meta| {
            let deleting = if meta.being_deleted { " deleting" } else { "" };
            format!("{} {} v{}{deleting}", meta.name, short_uid(meta.uid), meta.resource_version)
        }),
        WatchEvent::Deleted(objects) => {
            join_descriptions(objects, |meta| format!("{} {} is gone", meta.name, short_uid(meta.uid)))
        }
        WatchEvent::ListDone(version) => format!("the list is complete at v{version}"),
        WatchEvent::NamespacesListed(namespaces) => format!("the list is complete for {namespaces:?}"),
        WatchEvent::Bookmark(version) => format!("nothing else up to v{version}"),
        WatchEvent::VersionDecreased(version) => format!("the server went back to v{version}"),
        WatchEvent::Ended => "the watch has ended".into(),
        WatchEvent::Probing => "the watch is not open".into(),
        WatchEvent::Watching => "the watch is open".into(),
        WatchEvent::Resumed => "goes on".into(),
        WatchEvent::Failed(error) => format!("failed: {error}"),
        WatchEvent::Died => "the reader died".into(),
    }
}

fn join_descriptions(objects: &MetaBatch, describe: impl Fn(&MetaRef<'_>) -> String) -> String {
    let mut text = Vec::new();
    objects.for_each(|meta| text.push(describe(&meta)));
    text.join(", ")
}

fn show_coordinate(coordinate: &Coordinate) -> String {
    let Coordinate { kind, api_version, namespace, name, uid } = coordinate;
    format!("{api_version} {kind} {namespace}/{name} {}", short_uid(&uid.to_string()))
}

//! A single-threaded garbage collector, which runs the work of gc-daemon's threads one step at a time.
//!
//! The decisions (gc-core), the graph, the graph builder (`gc_core::watches`), the queues, the schedule of discovery
//! and the list-and-watch logic are the real code. Only the code that runs them in threads is replaced.

pub(super) mod worker;

use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use gc_api::{Finding, MetaBatch, Outcome};
use gc_client::{ApiResource, Discovery, Error, MetaRef, ReflectorOptions, WatchEvent};
use gc_core::State;
use gc_core::orphan_record::RecordEvent;
use gc_core::recording::{Entry, Line, Replay, Start};
use gc_core::watches::{DiscoveryResult, GraphBuilder, MonitorId, Notice, Output, Schedule};
use gc_graph::fixture::print;
use gc_graph::{Coordinate, Effect, Uid};
use gc_queue::WorkQueue;
use hashbrown::HashSet;

use self::worker::Worker;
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

/// The configuration of the collector.
#[derive(Clone, Debug)]
pub(super) struct Setup {
    pub seed: u64,
    pub delete_workers: u32,
    pub orphan_workers: u32,
    pub reflector: ReflectorOptions,
    /// The group and name of each resource that is not watched, to keep simulations short.
    pub ignored: HashSet<(String, String)>,
    pub core: gc_core::Options,
    pub has_jobs: bool,
    /// 0 if the collector has no orphan record.
    pub record_capacity: usize,
}

pub(super) struct Collector {
    pub state: State,
    pub builder: GraphBuilder,
    pub to_delete: WorkQueue<Uid>,
    pub to_orphan: WorkQueue<Uid>,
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
    schedule: Schedule,
    answer: Option<Result<Rc<Discovery>, Error>>,
    runs: u64,
    setup: Setup,
    out: Output,
}

impl Collector {
    pub(super) fn start(setup: &Setup, now: Duration) -> Collector {
        let deleters = (0..setup.delete_workers).map(|_| Worker { is_orphan: false, job: None });
        let orphaners = (0..setup.orphan_workers).map(|_| Worker { is_orphan: true, job: None });
        Collector {
            state: State::new(setup.core.clone()),
            builder: GraphBuilder::new(setup.ignored.clone()),
            to_delete: WorkQueue::default(),
            to_orphan: WorkQueue::default(),
            readers: Vec::new(),
            findings: VecDeque::new(),
            workers: deleters.chain(orphaners).collect(),
            left_alone: LeftAlone::default(),
            keeper: Keeper::default(),
            is_closing: false,
            expirer: if setup.has_jobs { TtlController::new(now) } else { None },
            next_discovery: now,
            last_discovery: now,
            schedule: Schedule::default(),
            answer: None,
            runs: 0,
            setup: setup.clone(),
            out: Output::default(),
        }
    }

    /// Makes this instance the leader.
    pub(super) fn elect(&mut self, link: &mut Link) {
        self.state.unfinished(&mut self.out.effects);
        self.apply_record_event(&RecordEvent::Elected { capacity: self.setup.record_capacity }, link);
        if self.setup.record_capacity == 0 {
            link.truth.older_builds.insert(link.truth.life);
        }
    }

    pub(super) fn apply_record_event(&mut self, event: &RecordEvent, link: &mut Link) -> String {
        self.state.set_now(link.now);
        self.state.apply_record_event(event, &mut self.out.effects);
        let text = match event {
            RecordEvent::Swept(sweep) => text!(link, "swept, {} lists have failed", sweep.unfinished().len()),
            event => text!(link, "{event:?}"),
        };
        text + &self.carry_out(link)
    }

    /// Ends the connections of the requests that are on their way. The requests may still arrive.
    pub(super) fn cut_requests(&mut self, link: &mut Link) {
        link.late_records.extend(self.keeper.cut());
        for job in self.workers.iter_mut().filter_map(|worker| worker.job.as_mut()) {
            let since = job.since;
            let life = link.truth.life;
            for traffic in job.all_traffic() {
                link.late
                    .extend(traffic.sent().map(|request| (request.clone(), Cause::of(request, since, life))));
                traffic.fail_in_flight(false);
            }
        }
    }

    /// Applies the graph builder's effects and notices. Returns a description for the trace.
    fn carry_out(&mut self, link: &mut Link) -> String {
        let mut text = String::new();
        for effect in std::mem::take(&mut self.out.effects) {
            text += &text!(link, "; {effect}");
            match effect {
                Effect::AttemptToDelete(uid) => _ = self.to_delete.add(link.now, uid),
                Effect::AttemptToOrphan(uid) => _ = self.to_orphan.add(link.now, uid),
                Effect::AttemptToDeleteRateLimited(uid) => _ = self.to_delete.add_rate_limited(link.now, uid),
                Effect::InvalidOwnerReference(_) | Effect::Absent(_) => {}
            }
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
        self.state.set_now(link.now);
        if let (true, WatchEvent::Listed(objects) | WatchEvent::Applied(objects)) = (is_valid, &event) {
            objects.for_each(|meta| link.truth.note_shown(meta.uid, meta.resource_version));
        }
        if let WatchEvent::Listed(objects) | WatchEvent::Applied(objects) = &event {
            objects.for_each(|meta| self.left_alone.note_shown(self.state.graph(), &meta));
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
        self.builder.handle_event(&mut self.state, link.now, received_at, monitor, &event, &mut self.out);
        text + &self.carry_out(link)
    }

    /// Applies the next queued finding to the graph. A finding is a fact that a worker has learned, for example that an
    /// owner is absent.
    pub(super) fn take_finding(&mut self, link: &mut Link) -> String {
        let Some(finding) = self.findings.pop_front() else { return String::new() };
        self.state.set_now(link.now);
        let text = match &finding {
            Finding::Absent(coordinate, _) => text!(link, "absent {}", show_coordinate(coordinate)),
            Finding::Impossible(coordinate) => text!(link, "impossible {}", show_coordinate(coordinate)),
        };
        self.state.apply(&finding, &mut self.out.effects);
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
        self.state.set_now(link.now);
        if self.setup.seed.is_multiple_of(RECORDED_SEEDS) {
            let restored = recorded(&self.state, &self.builder);
            assert!(restored.is_some(), "the state cannot be recorded");
            restored.into_iter().for_each(|restored| (self.state, self.builder) = restored);
        }
        self.builder.discovered(&mut self.state, link.now, &discovery, &mut self.out);
        let text = self.carry_out(link);
        text!(link, "{} watches{text}", self.readers.len())
    }

    /// Starts garbage collection if the wait for the initial lists has timed out (S4).
    pub(super) fn wake(&mut self, link: &mut Link) -> String {
        self.state.set_now(link.now);
        self.state.prune_late_dependents();
        self.builder.first_lists_due(link.now, &mut self.out);
        self.carry_out(link)
    }

    /// The dependents of `owner` that the watches have shown, and that may be written to.
    fn known_dependents(&self, owner: &Uid) -> Vec<Uid> {
        let dependents = self.state.graph().get(owner).into_iter().flat_map(|it| it.dependents());
        dependents.filter(|it| !it.is_malformed()).map(|it| it.uid()).collect()
    }

    /// Handles the outcome of an attempt, like a worker of gc-daemon.
    pub(super) fn settle(&mut self, now: Duration, uid: &Uid, is_orphan: bool, outcome: Outcome) {
        let queue = if is_orphan { &mut self.to_orphan } else { &mut self.to_delete };
        match &outcome {
            Outcome::Retry(_) => _ = queue.add_rate_limited(now, uid.clone()),
            Outcome::RetryAfter(delay, _) => _ = queue.add_after(now, uid.clone(), *delay),
            Outcome::Forget(_) | Outcome::Enqueue(_) | Outcome::Found(_) | Outcome::WaitForKind { .. } => {
                queue.forget(uid);
            }
        }
        queue.done(now, uid);
        match outcome {
            Outcome::Found(finding) => self.findings.push_back(finding),
            Outcome::Enqueue(uids) => uids.into_iter().for_each(|uid| _ = self.to_delete.add(now, uid)),
            _ => {}
        }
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

//! One controller: its tracker, two watches, queue and workers, in place of the threads of gc-controllers.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use gc_api::{ObjectMeta, Request, WatchEvent};
use gc_protection::{Answer, Attempt, Controller, Key, Outcome, Step, Tracker};

use super::Cluster;
use super::checks::Times;
use crate::sim::{ApiServer, object_meta};
use crate::simulation::{Mistake, Violation};

const WORKERS: usize = 2;

pub(super) struct Running {
    controller: Controller,
    tracker: Tracker,
    /// The watch of the objects, and that of their blockers.
    watches: [Watch; 2],
    /// The names of the blockers that the tracker has got since the last list began.
    shown_blockers: BTreeSet<String>,
    queue: BTreeSet<Key>,
    workers: [Option<Worker>; WORKERS],
}

#[derive(Default)]
struct Watch {
    /// The resourceVersion up to which events were received. `None` before the list.
    version: Option<u64>,
    /// The events that the tracker has not got yet.
    received: VecDeque<WatchEvent<ObjectMeta>>,
}

struct Worker {
    key: Key,
    attempt: Attempt,
    times: Times,
    /// The request that is on its way to the server.
    sent: Option<Step>,
    /// The answer that is on its way back.
    answer: Option<Answer>,
}

impl Running {
    pub(super) fn new(controller: Controller) -> Running {
        Running {
            controller,
            tracker: Tracker::new(controller),
            watches: Default::default(),
            shown_blockers: BTreeSet::new(),
            queue: BTreeSet::new(),
            workers: Default::default(),
        }
    }

    pub(super) fn restart(&mut self) -> String {
        *self = Running::new(self.controller);
        format!("{:?} restarts", self.controller)
    }

    /// A watch loses its events, and lists again.
    pub(super) fn lose_watch(&mut self, cluster: &mut Cluster<'_>) -> String {
        let watch = cluster.random.below(2);
        self.watches[watch] = Watch::default();
        format!("{:?} loses watch {watch}", self.controller)
    }

    pub(super) fn is_idle(&mut self, server: &ApiServer) -> bool {
        (0..2).for_each(|watch| self.receive(watch, server));
        self.queue.is_empty()
            && self.workers.iter().all(Option::is_none)
            && self.watches.iter().all(|watch| watch.received.is_empty())
    }

    /// Lets a watch or a worker take one step, and describes it. The text is empty if nothing has happened.
    pub(super) fn step(&mut self, cluster: &mut Cluster<'_>) -> Result<String, Violation> {
        let text = match cluster.random.below(2 + 2 * WORKERS) {
            watch @ (0 | 1) => self.deliver(watch, &cluster.server),
            number => self.work(number % WORKERS, cluster)?,
        };
        Ok(if text.is_empty() { text } else { format!("{:?}: {text}", self.controller) })
    }

    fn receive(&mut self, watch: usize, server: &ApiServer) {
        let resource =
            if watch == 0 { self.controller.resource() } else { self.controller.blocker_resource() };
        let Watch { version, received } = &mut self.watches[watch];
        let Some(since) = version.replace(server.resource_version()) else {
            received.push_back(WatchEvent::ListStarted);
            let objects = server.objects(&resource.resource);
            received.extend(objects.iter().map(|object| WatchEvent::Listed(object_meta(object))));
            return received.push_back(WatchEvent::ListDone(server.resource_version().to_string()));
        };
        let new = server
            .writes()
            .filter(|write| since < write.resource_version && write.resource == resource.resource);
        received.extend(new.filter_map(|write| match &write.after {
            Some(object) => Some(WatchEvent::Applied(object_meta(object))),
            None => Some(WatchEvent::Deleted(object_meta(write.before.as_ref()?))),
        }));
    }

    fn deliver(&mut self, watch: usize, server: &ApiServer) -> String {
        self.receive(watch, server);
        let Some(event) = self.watches[watch].received.pop_front() else { return String::new() };
        let object = event.objects().cloned().unwrap_or_default();
        let (keys, name) = object.lend(&[], |&meta| {
            let (event, name) = match event {
                WatchEvent::Listed(_) => (WatchEvent::Listed(meta), "lists"),
                WatchEvent::Applied(_) => (WatchEvent::Applied(meta), "shows"),
                WatchEvent::Deleted(_) => (WatchEvent::Deleted(meta), "shows the end of"),
                WatchEvent::ListDone(version) => (WatchEvent::ListDone(version), "ends a list"),
                _ => (WatchEvent::ListStarted, "begins a list"),
            };
            if watch == 0 {
                return (Vec::from_iter(self.tracker.observe(&event)), name);
            }
            match event {
                WatchEvent::ListStarted => self.shown_blockers.clear(),
                WatchEvent::Deleted(_) => _ = self.shown_blockers.remove(meta.name),
                _ => _ = self.shown_blockers.insert(meta.name.to_owned()),
            }
            (self.tracker.observe_blocker(&event), name)
        });
        self.queue.extend(keys);
        format!("watch {watch} {name} {} {}", object.name, object.resource_version)
    }

    fn work(&mut self, number: usize, cluster: &mut Cluster<'_>) -> Result<String, Violation> {
        let Some(mut worker) = self.workers[number].take().or_else(|| self.begin(cluster)) else {
            return Ok(String::new());
        };
        let answer = match worker.sent.take() {
            Some(Step::Read(target, paths)) => {
                // No controller can doubt a 404 for a blocker that its watch has not shown.
                let may_deny = !paths.is_empty() || self.is_shown_for_good(&target.name, &cluster.server);
                Answer::Reply(cluster.read(&Request::Read(target), paths, may_deny))
            }
            Some(Step::List(resource, _, paths)) => cluster.list(&resource, paths, &mut worker.attempt),
            Some(Step::Write(write)) => Answer::Reply(cluster.write(&write, worker.times)?),
            Some(Step::Done(_)) | None => return Ok(self.decide(number, worker, cluster)),
        };
        let text = format!("{}: {answer:?}", worker.key);
        worker.answer = Some(answer);
        self.workers[number] = Some(worker);
        Ok(text)
    }

    /// Whether the tracker has a blocker with this name, and no event is on its way. The deletion of an earlier
    /// Node with this name would seem to confirm a false 404, which is a known gap in docs/gaps.md.
    fn is_shown_for_good(&self, name: &str, server: &ApiServer) -> bool {
        let Watch { version, received } = &self.watches[1];
        let mut unsent =
            server.writes().filter(|write| version.is_some_and(|it| it < write.resource_version));
        let is_replaced =
            unsent.any(|write| write.resource == "nodes" && write.key == name && write.after.is_none());
        self.shown_blockers.contains(name) && received.is_empty() && !is_replaced
    }

    fn begin(&mut self, cluster: &Cluster<'_>) -> Option<Worker> {
        let is_free = |key: &&Key| self.workers.iter().flatten().all(|worker| worker.key != **key);
        let key = self.queue.iter().find(is_free)?.clone();
        self.queue.remove(&key);
        let times = Times { began_at_version: cluster.server.resource_version(), decided_at: cluster.now };
        let attempt = Attempt::new(self.controller, &key);
        self.tracker.begin(&key).then_some(Worker { key, attempt, times, sent: None, answer: None })
    }

    fn decide(&mut self, number: usize, mut worker: Worker, cluster: &Cluster<'_>) -> String {
        let mistake = cluster.options.mistake;
        let now = if mistake == Some(Mistake::ReleaseWithOldProof) { Duration::ZERO } else { cluster.now };
        let mut blind = Tracker::new(self.controller);
        blind.observe_blocker(&WatchEvent::ListDone(String::new()));
        let tracker = if mistake == Some(Mistake::ReleaseDeniedOnce) { &blind } else { &self.tracker };
        let step = worker.attempt.step(now, tracker, worker.answer.take());
        let text = match &step {
            Step::Read(target, _) => format!("{}: reads {target}", worker.key),
            Step::List(resource, ..) => format!("{}: lists {resource}", worker.key),
            Step::Write(write) => format!("{}: sends {}", worker.key, write.request),
            Step::Done(outcome) => format!("{}: {outcome:?}", worker.key),
        };
        match step {
            Step::Done(Outcome::Retry(_)) => _ = self.queue.insert(worker.key),
            Step::Done(Outcome::Finished(waits)) => _ = self.tracker.finish(&worker.key, waits),
            step => {
                (worker.sent, worker.times.decided_at) = (Some(step), cluster.now);
                self.workers[number] = Some(worker);
            }
        }
        text
    }
}

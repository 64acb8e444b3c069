//! A minimal collector with one worker, and a simple server. The collector does what gc-daemon does in a cascade and
//! little else, so the tests count only the work of the cascade.

use std::collections::VecDeque;
use std::time::Duration;

use gc_api::{
    FOREGROUND_FINALIZER, Finding, Kinds, ORPHAN_FINALIZER, ObjectMeta, Outcome, OwnerReference, Propagation,
    Reply, Request, Step,
};
use gc_core::{DeleteAttempt, FoundDependents, Options, OrphanAttempt, OrphanStep, State};
use gc_graph::{Effect, Observation, OwnerReferenceRef, SourceId, Uid};
use gc_queue::WorkQueue;
use gc_tests::experiment::config_maps;
use serde_json::Value;

/// An object, which is identified by its index in `World::objects`. All objects have the same kind and namespace.
#[derive(Clone, Default)]
pub struct Object {
    /// The owner references. Each has the index of the owner and the value of `blockOwnerDeletion`.
    pub owners: Vec<(usize, bool)>,
    pub finalizers: Vec<&'static str>,
    pub being_deleted: bool,
    /// Whether the object needs time to terminate, like a Pod. After the collector has deleted such an object, the
    /// object remains until [`World::settle`] has nothing else to do.
    pub terminates: bool,
    /// Whether the server rejects every attempt to delete the object.
    pub is_denied: bool,
    pub is_gone: bool,
    pub version: u64,
}

pub struct World {
    pub objects: Vec<Object>,
    pub requests: u64,
    state: State,
    to_delete: WorkQueue<Uid>,
    to_orphan: WorkQueue<Uid>,
    terminating: VecDeque<usize>,
    effects: Vec<Effect>,
    version: u64,
    now: Duration,
}

/// The cost of an operation.
#[derive(Clone, Copy, Debug)]
pub struct Work {
    /// How many owner references the graph has read.
    pub edges_read: u64,
    pub allocations: u64,
    /// The peak additional memory that the operation used.
    pub bytes_max: u64,
    pub requests: u64,
}

impl World {
    /// Creates a world with these objects, adds them to the graph, and runs the collector until it is idle.
    pub fn new(objects: Vec<Object>) -> World {
        let mut world = World {
            objects,
            requests: 0,
            state: State::new(Options::default()),
            to_delete: WorkQueue::default(),
            to_orphan: WorkQueue::default(),
            terminating: VecDeque::new(),
            effects: Vec::new(),
            version: 1,
            now: Duration::ZERO,
        };
        world.state.set_kinds(Kinds::new([config_maps()]), &mut world.effects);
        for number in 0..world.objects.len() {
            world.objects[number].version = 1;
            world.show(number);
        }
        world.settle();
        world
    }

    /// Measures the cost of an operation.
    pub fn count(&mut self, work: impl FnOnce(&mut World)) -> Work {
        let (edges, requests) = (gc_graph::edges_read(), self.requests);
        let memory = allocation_counter::measure(|| work(self));
        Work {
            edges_read: gc_graph::edges_read() - edges,
            allocations: memory.count_total,
            bytes_max: memory.bytes_max,
            requests: self.requests - requests,
        }
    }

    pub fn delete(&mut self, number: usize, policy: Propagation) {
        let finalizer = match policy {
            Propagation::Background => None,
            Propagation::Foreground => Some(FOREGROUND_FINALIZER),
            Propagation::Orphan => Some(ORPHAN_FINALIZER),
        };
        self.objects[number].finalizers.extend(finalizer);
        self.objects[number].being_deleted = true;
        self.record_write(number);
    }

    /// Deletes the objects that match `is_gone` without sending watch events. Then relists, so that the collector finds
    /// them missing.
    pub fn list_without(&mut self, is_gone: impl Fn(usize) -> bool) {
        self.state.begin_list(SourceId(0));
        for number in 0..self.objects.len() {
            self.objects[number].is_gone |= is_gone(number);
            if !self.objects[number].is_gone {
                self.show(number);
            }
        }
        self.state.end_list(SourceId(0), &mut self.effects);
        self.apply();
    }

    /// Runs until no queued item is ready and no object is terminating. Does not wait for delayed retries.
    pub fn settle(&mut self) {
        loop {
            if let Some(uid) = self.to_orphan.get(self.now) {
                let outcome = self.attempt_to_orphan(&uid);
                assert!(matches!(outcome, Outcome::Forget(_)), "{outcome:?}");
                self.to_orphan.done(self.now, &uid);
            } else if let Some(uid) = self.to_delete.get(self.now) {
                let mut attempt = DeleteAttempt::new(uid.clone());
                let outcome = self.drive(|state, now, reply| attempt.step(state, now, reply));
                self.end(&uid, outcome);
            } else if let Some(number) = self.terminating.pop_front() {
                self.objects[number].finalizers.clear();
                self.record_write(number);
            } else {
                return;
            }
        }
    }

    /// Runs an attempt to its end, and serves its requests.
    fn drive(&mut self, mut step: impl FnMut(&mut State, Duration, Option<Reply>) -> Step) -> Outcome {
        let mut reply = None;
        loop {
            match step(&mut self.state, self.now, reply.take()) {
                Step::Call(request) => reply = Some(self.serve(&request)),
                Step::Done(outcome) => return outcome,
            }
        }
    }

    fn attempt_to_orphan(&mut self, uid: &Uid) -> Outcome {
        let mut attempt = OrphanAttempt::new(uid.clone());
        let mut reply = None;
        loop {
            match attempt.step(&mut self.state, self.now, reply.take()) {
                OrphanStep::Call(request) => reply = Some(self.serve(&request)),
                OrphanStep::Search(_) => attempt.searched(FoundDependents::default()),
                OrphanStep::Done(outcome) => return outcome,
                OrphanStep::Release(releases) => {
                    for mut release in releases {
                        let outcome = self.drive(|state, now, reply| release.step(state, now, reply));
                        attempt.released(release.uid(), outcome);
                    }
                }
            }
        }
    }

    fn end(&mut self, uid: &Uid, outcome: Outcome) {
        match outcome {
            Outcome::Retry(_) => _ = self.to_delete.add_rate_limited(self.now, uid.clone()),
            Outcome::RetryAfter(delay, _) => _ = self.to_delete.add_after(self.now, uid.clone(), delay),
            Outcome::Forget(_) => self.to_delete.forget(uid),
            Outcome::Enqueue(uids) => uids.into_iter().for_each(|uid| _ = self.to_delete.add(self.now, uid)),
            Outcome::Found(finding @ Finding::Absent(..)) => {
                self.state.apply(&finding, &mut self.effects);
                self.apply();
            }
            Outcome::Found(_) | Outcome::WaitForKind { .. } => panic!("{outcome:?}"),
        }
        self.to_delete.done(self.now, uid);
    }

    /// Handles a request, and delivers the resulting watch event immediately.
    fn serve(&mut self, request: &Request) -> Reply {
        self.requests += 1;
        self.now += Duration::from_millis(1);
        let number: usize = request.target().name.trim_start_matches("object-").parse().unwrap();
        if self.objects[number].is_gone {
            return Reply::NotFound { proof: true };
        }
        match request {
            Request::Read(_) => return Reply::Object(self.live(number)),
            Request::Delete { resource_version, .. } => {
                let object = &self.objects[number];
                if object.is_denied {
                    return Reply::Failed("admission webhook denied the request".into());
                }
                assert_eq!(*resource_version, object.version.to_string());
                self.objects[number].being_deleted = true;
                if self.objects[number].terminates {
                    self.objects[number].finalizers.push("example.com/kubelet");
                    self.terminating.push_back(number);
                }
                self.record_write(number);
                return Reply::Deleted;
            }
            Request::Patch { body, .. } => {
                let patch: Value = serde_json::from_str(body).unwrap();
                let object = &mut self.objects[number];
                if let Some(operations) = patch.as_array() {
                    let [_, _, operation] = &operations[..] else { panic!("{body}") };
                    let index = operation["path"].as_str().unwrap().strip_prefix("/metadata/finalizers/");
                    object.finalizers.remove(index.unwrap().parse().unwrap());
                } else {
                    let gone = patch["metadata"]["ownerReferences"].as_array().unwrap();
                    assert!(gone.iter().all(|reference| reference["$patch"] == "delete"), "{body}");
                    let gone: Vec<&str> = gone.iter().filter_map(|r| r["uid"].as_str()).collect();
                    object.owners.retain(|(owner, _)| !gone.contains(&uid(*owner).as_str()));
                }
            }
        }
        let live = self.live(number);
        self.record_write(number);
        Reply::Object(live)
    }

    /// Gives the object a new version, removes it if it is terminating without finalizers, and sends the watch event.
    fn record_write(&mut self, number: usize) {
        self.version += 1;
        let object = &mut self.objects[number];
        object.version = self.version;
        object.is_gone = object.being_deleted && object.finalizers.is_empty();
        self.show(number);
    }

    fn show(&mut self, number: usize) {
        let object = &self.objects[number];
        let owners: Vec<(String, String, bool)> =
            object.owners.iter().map(|&(owner, blocks)| (uid(owner), name(owner), blocks)).collect();
        let references: Vec<OwnerReferenceRef<'_>> = owners
            .iter()
            .map(|(uid, name, blocks)| OwnerReferenceRef {
                api_version: "v1",
                kind: "ConfigMap",
                name,
                uid,
                controller: None,
                block_owner_deletion: Some(*blocks),
            })
            .collect();
        let name = name(number);
        let uid = uid(number);
        let seen = Observation {
            resource_version: &object.version.to_string(),
            being_deleted: object.being_deleted,
            has_foreground_finalizer: object.finalizers.contains(&FOREGROUND_FINALIZER),
            has_orphan_finalizer: object.finalizers.contains(&ORPHAN_FINALIZER),
            owner_references: &references,
            ..Observation::new(SourceId(0), "v1", "ConfigMap", "ns", &name, &uid)
        };
        if object.is_gone {
            self.state.delete(&seen, &mut self.effects);
        } else {
            self.state.observe(&seen, &mut self.effects);
        }
        self.apply();
    }

    fn apply(&mut self) {
        for effect in self.effects.drain(..) {
            match effect {
                Effect::AttemptToDelete(uid) => _ = self.to_delete.add(self.now, uid),
                Effect::AttemptToDeleteRateLimited(uid) => {
                    _ = self.to_delete.add_rate_limited(self.now, uid);
                }
                Effect::AttemptToOrphan(uid) => _ = self.to_orphan.add(self.now, uid),
                Effect::InvalidOwnerReference(_) | Effect::Absent(_) => panic!("{effect}"),
            }
        }
        if self.effects.capacity() > 4_096 {
            self.effects = Vec::new();
        }
    }

    fn live(&self, number: usize) -> ObjectMeta {
        let object = &self.objects[number];
        let reference = |&(owner, blocks): &(usize, bool)| OwnerReference {
            api_version: "v1".into(),
            kind: "ConfigMap".into(),
            name: name(owner),
            uid: uid(owner),
            controller: None,
            block_owner_deletion: Some(blocks),
        };
        ObjectMeta {
            name: name(number),
            namespace: "ns".into(),
            uid: uid(number),
            resource_version: object.version.to_string(),
            being_deleted: object.being_deleted,
            finalizers: object.finalizers.iter().map(|&finalizer| finalizer.to_owned()).collect(),
            owner_references: object.owners.iter().map(reference).collect(),
            malformed: None,
        }
    }
}

fn uid(number: usize) -> String {
    format!("0a1b2c3d-0000-4000-8000-{number:012x}")
}

fn name(number: usize) -> String {
    format!("object-{number}")
}

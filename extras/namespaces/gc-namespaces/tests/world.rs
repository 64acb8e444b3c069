//! A fake API server with one terminating namespace `ns`, and a log of the requests that it receives.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, Discovery, MetaRef, Request, Target};
use gc_graph::Uid;
use gc_graph::fixture::{Fixture, Object};
use gc_namespaces::{Listing, Namespace, NamespacedKinds, Outcome, Reply, Step, Termination};
use serde_json::{Value, json};

use crate::resource;

/// A change that another client makes.
type Change = Box<dyn Fn(&mut World)>;

pub struct World {
    pub now: Duration,
    pub namespace: Value,
    pub objects: Vec<Object>,
    pub definitions: Vec<String>,
    pub api_services: Vec<(String, bool)>,
    pub discovery: Discovery,
    /// The names of the resources that cannot be listed, and of the objects that cannot be deleted.
    pub failing: Vec<String>,
    /// If true, the server answers 404 to reads and updates of the namespace.
    pub is_hidden: bool,
    /// How long the server takes for each step.
    pub latency: Duration,
    /// The change to apply before each step, by step number.
    changes: BTreeMap<usize, Change>,
    steps: usize,
    pub termination: Termination,
}

/// Parses fixture objects. The server lists all of them in `ns`.
pub fn objects(text: &str) -> Vec<Object> {
    Fixture::new().objects(text).unwrap()
}

impl World {
    pub fn new(text: &str) -> World {
        let resources = vec![
            resource("", "configmaps", "ConfigMap"),
            resource("", "pods", "Pod"),
            resource("example.com", "widgets", "Widget"),
            ApiResource { can_list: false, ..resource("", "bindings", "Binding") },
        ];
        World {
            now: Duration::from_secs(1_767_268_800),
            namespace: json!({
                "kind": "Namespace",
                "metadata": {"name": "ns", "uid": "n", "resourceVersion": "7", "deletionTimestamp": "2026-01-01T12:00:00Z"},
                "spec": {"finalizers": ["kubernetes", "example.com/own"]},
            }),
            objects: objects(text),
            definitions: vec!["widgets.example.com".into()],
            api_services: vec![("v1.".into(), false), ("v1.example.com".into(), false)],
            discovery: Discovery { resources, ..Discovery::default() },
            failing: Vec::new(),
            is_hidden: false,
            latency: Duration::from_millis(1),
            changes: BTreeMap::new(),
            steps: 0,
            termination: Termination::new("ns", Uid::new("n"), Duration::ZERO),
        }
    }

    /// Schedules `change` to run just before step number `step`.
    pub fn before(mut self, step: usize, change: impl Fn(&mut World) + 'static) -> World {
        self.changes.insert(step, Box::new(change));
        self
    }

    /// Runs one attempt. Returns a log of its numbered steps and its outcome.
    pub fn attempt(&mut self) -> String {
        let (mut log, mut reply) = (String::new(), None);
        loop {
            let step = self.termination.step(self.now, reply.take());
            if let Step::Done(outcome) = step {
                _ = match outcome {
                    Outcome::Wait(delay, reason) => writeln!(log, "= wait {delay:?}: {reason}"),
                    outcome => writeln!(log, "= {outcome:?}"),
                };
                return crate::fill(&log) + "\n";
            }
            self.steps += 1;
            assert!(self.steps < 1_000, "the attempt does not end");
            if let Some(change) = self.changes.remove(&self.steps) {
                change(self);
            }
            _ = write!(log, "{} ", self.steps);
            reply = Some(self.answer(&step, &mut log));
            self.now += self.latency;
        }
    }

    fn answer(&mut self, step: &Step, log: &mut String) -> Reply {
        match step {
            Step::Read => {
                _ = writeln!(log, "read");
                self.read()
            }
            Step::FindKinds => {
                _ = writeln!(log, "find kinds");
                Reply::Kinds(NamespacedKinds::new(&self.discovery, &self.definitions, &self.api_services))
            }
            Step::List(resources) => {
                let names: Vec<String> = resources.iter().map(ToString::to_string).collect();
                _ = writeln!(log, "list {}", names.join(" "));
                Reply::Listed(resources.iter().map(|resource| self.list(resource)).collect())
            }
            Step::Delete(requests, before) => {
                assert!(self.now < *before);
                let reply = |request: &Request| (request.clone(), self.delete(request));
                let replies: Vec<_> = requests.iter().map(reply).collect();
                let names: Vec<String> = requests.iter().map(describe).collect();
                _ = writeln!(log, "delete {}", names.join(", "));
                Reply::Deleted(replies)
            }
            Step::UpdateStatus(namespace) => {
                let conditions = namespace.object()["status"]["conditions"].as_array().unwrap();
                let problems = conditions.iter().filter(|it| it["status"] == "True");
                let problems: Vec<String> = problems
                    .map(|it| format!("\n{}: {}", it["reason"], it["message"]).replace('"', ""))
                    .collect();
                _ = writeln!(log, "status {}{}", conditions.len(), problems.join(""));
                self.update(namespace)
            }
            Step::Finalize(namespace) => {
                _ = writeln!(log, "finalize, leaving {}", namespace.object()["spec"]["finalizers"]);
                self.update(namespace)
            }
            Step::Done(_) => unreachable!(),
        }
    }

    fn read(&self) -> Reply {
        if self.is_hidden {
            return Reply::NotFound;
        }
        Namespace::new(self.namespace.clone()).map_or(Reply::NotFound, Reply::Namespace)
    }

    fn update(&mut self, namespace: &Namespace) -> Reply {
        let metadata = |object: &Value| {
            (object["metadata"]["uid"].clone(), object["metadata"]["resourceVersion"].clone())
        };
        if self.is_hidden {
            return Reply::NotFound;
        }
        if metadata(namespace.object()) != metadata(&self.namespace) {
            return Reply::Failed("409 Conflict".into());
        }
        self.namespace = namespace.object().clone();
        self.touch();
        self.read()
    }

    /// Changes the resourceVersion of the namespace.
    pub fn touch(&mut self) {
        let version = &mut self.namespace["metadata"]["resourceVersion"];
        *version = format!("{version}1").replace('"', "").into();
    }

    fn list(&self, resource: &Arc<ApiResource>) -> Listing {
        let mut listing = Listing::new(Arc::clone(resource));
        if self.failing.contains(&resource.to_string()) {
            listing.fail(format!("{resource} cannot be listed"));
        }
        for object in self.objects.iter().filter(|it| it.coordinate.kind == resource.kind) {
            let finalizers: Vec<&str> = object.finalizers.iter().map(String::as_str).collect();
            listing.add(&MetaRef {
                name: &object.coordinate.name,
                namespace: "ns",
                uid: &object.coordinate.uid.to_string(),
                resource_version: &object.resource_version,
                being_deleted: object.being_deleted,
                finalizers: &finalizers,
                ..MetaRef::default()
            });
        }
        listing
    }

    fn delete(&mut self, request: &Request) -> gc_api::Reply {
        let Target { name, resource, .. } = request.target();
        if self.failing.contains(name) {
            return gc_api::Reply::Failed("a webhook refuses it".into());
        }
        let is_it = |it: &Object| it.coordinate.name == *name && it.coordinate.kind == resource.kind;
        let Some(at) = self.objects.iter().position(is_it) else {
            return gc_api::Reply::NotFound { proof: true };
        };
        let object = &mut self.objects[at];
        let uid = object.coordinate.uid.to_string();
        match request {
            Request::Delete { uid: given, resource_version, .. }
                if given.to_string() == uid && *resource_version == object.resource_version =>
            {
                object.being_deleted = true;
            }
            Request::Patch { body, .. } => {
                let operations: Vec<Value> = serde_json::from_str(body).unwrap();
                let [test, replace, remove] = &operations[..] else { panic!("{body}") };
                assert_eq!(*test, json!({"op": "test", "path": "/metadata/uid", "value": uid}));
                assert_eq!(replace["value"], object.resource_version);
                let path = remove["path"].as_str().unwrap();
                let index = path.strip_prefix("/metadata/finalizers/").unwrap().parse().unwrap();
                object.finalizers.remove(index);
            }
            _ => return gc_api::Reply::Conflict,
        }
        if object.finalizers.is_empty() {
            self.objects.remove(at);
        }
        gc_api::Reply::Deleted
    }
}

fn describe(request: &Request) -> String {
    match request {
        Request::Delete { target, uid, resource_version, policy } => {
            format!("{target} uid={uid} rv={resource_version} {policy}")
        }
        Request::Patch { target, body, .. } => format!("{target} {body}"),
        Request::Read(_) => panic!("{request:?} changes nothing"),
    }
}

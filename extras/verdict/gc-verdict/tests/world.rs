//! A dry run with the real attempts of gc-core, and a cluster that scripts change.
//!
//! Each line of a script is `later SECONDS`, `relist TYPE` (a list that finds nothing), `lag TYPE`, `catch-up`, or an
//! event: `put`, `deleting` or `gone`, then `TYPE/NAME`, and optionally `@NAMESPACE`, `finalizer=NAME`,
//! several `owner=TYPE/NAME`, and `version=API_VERSION` or `blocking` for these references.
//! The UID is the name. `deleting` and `gone` keep what
//! the last event had. After `lag`, the events of that type are delivered only at `catch-up`.
#![allow(clippy::unwrap_used, clippy::panic, reason = "this is test code")]

use std::collections::BTreeMap;
use std::time::Duration;

use gc_api::{
    ApiResource, Kinds, MetaBatch, ObjectMeta, Outcome, OwnerReference, Reply, Request, Step, WatchEvent,
};
use gc_core::cascades::CascadeLimit;
use gc_core::{DeleteAttempt, Options, State};
use gc_fair::Ending;
use gc_graph::{SourceId, Uid};
use gc_verdict::{Comparison, Conditions, Verdict};

const TYPES: [[&str; 3]; 4] = [
    ["cm", "configmaps", "ConfigMap"],
    ["secret", "secrets", "Secret"],
    ["pvc", "persistentvolumeclaims", "PersistentVolumeClaim"],
    ["ns", "namespaces", "Namespace"],
];

fn resource(short: &str) -> (SourceId, ApiResource) {
    let number = TYPES.iter().position(|it| it[0] == short).unwrap();
    let [_, plural, kind] = TYPES[number];
    (
        SourceId(number as u16),
        ApiResource { namespaced: short != "ns", ..ApiResource::new("", "v1", plural, kind) },
    )
}

struct Event {
    short: String,
    meta: ObjectMeta,
    is_gone: bool,
}

pub struct World {
    state: State,
    pub comparison: Comparison,
    pub conditions: Conditions,
    now: Duration,
    version: u64,
    /// The objects on the API server, by name.
    objects: BTreeMap<String, ObjectMeta>,
    lagging: Option<String>,
    late_events: Vec<Event>,
}

impl World {
    pub fn new(holds_data: bool) -> World {
        let cascade_limits = if holds_data { vec![CascadeLimit::data()] } else { Vec::new() };
        let mut state = State::new(Options { cascade_limits, ..Options::default() });
        state.set_kinds(Kinds::new(TYPES.map(|it| resource(it[0]).1)), &mut Vec::new());
        for (source, resource) in TYPES.map(|it| resource(it[0])) {
            state.begin_watch(source, resource);
            state.begin_list(source);
            state.end_list(source, &mut Vec::new());
            state.open_watch(source);
        }
        let mut world = World {
            state,
            comparison: Comparison::default(),
            conditions: Conditions { limit: 9, ..Conditions::default() },
            now: Duration::ZERO,
            version: 0,
            objects: BTreeMap::new(),
            lagging: None,
            late_events: Vec::new(),
        };
        world.run("put cm/first");
        (0..10).for_each(|number| world.run(&format!("put cm/first-{number} owner=cm/first")));
        world.run("gone cm/first");
        (0..10).for_each(|number| world.run(&format!("gone cm/first-{number}")));
        world.run("later 60");
        world
    }

    pub fn run(&mut self, script: &str) {
        for line in script.lines() {
            self.line(line);
            self.attempt_all();
        }
    }

    pub fn verdict(&mut self) -> Verdict {
        self.conditions.duration = self.now;
        self.comparison.verdict(self.now, &self.state, &self.conditions)
    }

    pub fn text(&mut self) -> String {
        self.verdict().lines().join("\n") + "\n"
    }

    pub fn fail(&mut self, name: &str, reason: &str) {
        let ending = Ending::new(Outcome::Retry(reason.into()), None);
        self.comparison.attempt_ended(self.now, &self.state, &Uid::new(name), &ending);
    }

    /// Runs one line without the attempts that would follow it.
    pub fn line(&mut self, line: &str) {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["later", seconds] => (0..seconds.parse().unwrap()).for_each(|_: u32| self.tick()),
            ["lag", short] => self.lagging = Some(short.into()),
            ["catch-up"] => {
                self.lagging = None;
                std::mem::take(&mut self.late_events).iter().for_each(|event| self.deliver(event));
            }
            ["relist", short] => {
                let (source, _) = resource(short);
                self.state.begin_list(source);
                self.comparison.observe(self.now, &self.state, source, &WatchEvent::ListDone("1".into()));
                self.state.end_list(source, &mut Vec::new());
            }
            [verb, object, ref options @ ..] => self.change(verb, object, options),
            _ => panic!("{line}"),
        }
    }

    fn tick(&mut self) {
        self.now += Duration::from_secs(1);
        self.state.set_now(self.now);
        self.state.set_received_at(self.now);
        self.comparison.tick(self.now, &self.state);
    }

    fn change(&mut self, verb: &str, object: &str, options: &[&str]) {
        let option = |prefix| options.iter().find_map(|it| it.strip_prefix(prefix));
        let (short, name) = object.split_once('/').unwrap();
        let mut meta = if verb == "put" {
            let owners = options.iter().filter_map(|it| it.strip_prefix("owner=")).map(|owner| {
                let (short, name) = owner.split_once('/').unwrap();
                let api_version = option("version=").unwrap_or("v1").into();
                let kind = resource(short).1.kind;
                OwnerReference {
                    api_version,
                    kind,
                    name: name.into(),
                    uid: name.into(),
                    block_owner_deletion: options.contains(&"blocking").then_some(true),
                    ..Default::default()
                }
            });
            ObjectMeta {
                name: name.into(),
                namespace: option("@").unwrap_or(if short == "ns" { "" } else { "shop" }).into(),
                uid: name.into(),
                owner_references: owners.collect(),
                ..ObjectMeta::default()
            }
        } else {
            self.objects.remove(name).unwrap()
        };
        self.version += 1;
        meta.resource_version = self.version.to_string();
        meta.being_deleted |= verb == "deleting";
        meta.finalizers.extend(option("finalizer=").map(str::to_owned));
        if verb != "gone" {
            self.objects.insert(name.into(), meta.clone());
        }
        let event = Event { short: short.into(), meta, is_gone: verb == "gone" };
        if self.lagging.as_deref() == Some(short) {
            self.late_events.push(event);
        } else {
            self.deliver(&event);
        }
    }

    fn deliver(&mut self, Event { short, meta, is_gone }: &Event) {
        let (source, resource) = resource(short);
        meta.lend(&[], |meta| {
            let event = if *is_gone { WatchEvent::Deleted } else { WatchEvent::Applied };
            self.comparison.observe(self.now, &self.state, source, &event(MetaBatch::from(meta)));
            let apply = if *is_gone { State::delete } else { State::observe };
            apply(&mut self.state, &meta.observation(source, "v1", &resource.kind), &mut Vec::new());
        });
    }

    fn attempt_all(&mut self) {
        let nodes = self.state.graph().nodes().filter(|node| !node.is_being_deleted());
        let uids: Vec<Uid> = nodes.map(|node| node.uid()).collect();
        uids.iter().for_each(|uid| self.attempt(uid));
    }

    pub fn attempt(&mut self, uid: &Uid) {
        let mut attempt = DeleteAttempt::new(uid.clone());
        let mut reply = None;
        let outcome = loop {
            reply = Some(match attempt.step(&mut self.state, self.now, reply) {
                Step::Done(outcome) => break outcome,
                Step::Call(Request::Read(target)) => {
                    let found = self.objects.get(&target.name).filter(|it| it.namespace == target.namespace);
                    found.cloned().map_or(Reply::NotFound { proof: true }, Reply::Object)
                }
                Step::Call(Request::Delete { target, uid, .. }) => {
                    self.comparison.would_delete(self.now, &self.state, &target.resource, &uid);
                    Reply::DryRun
                }
                Step::Call(Request::Patch { uid, .. }) => {
                    self.comparison.would_patch(self.now, &uid, attempt.reason());
                    Reply::DryRun
                }
            });
        };
        if let Outcome::Found(finding) = &outcome {
            self.state.apply(finding, &mut Vec::new());
        }
        self.comparison.attempt_ended(self.now, &self.state, uid, &Ending::new(outcome, None));
    }
}
